package shape

import "time"

// Image is one size of an avatar or banner.
type Image struct {
	Path      string    `json:"path"`
	FileURL   string    `json:"fileUrl" format:"uri"`
	Width     int       `json:"width"`
	Height    int       `json:"height"`
	CreatedAt time.Time `json:"createdAt"`
	UpdatedAt time.Time `json:"updatedAt"`
}

// Avatars is the reply to an avatar upload.
type Avatars struct {
	Avatars []Image `json:"avatars"`
}

// Banners is the reply to a banner upload.
type Banners struct {
	Banners []Image `json:"banners"`
}

// Actor is the summary of an account or channel, as used in video lists.
type Actor struct {
	ID          int64   `json:"id"`
	DisplayName string  `json:"displayName"`
	Name        string  `json:"name"`
	URL         string  `json:"url" format:"uri"`
	Host        string  `json:"host"`
	Avatars     []Image `json:"avatars"`
}

// Account is the full form of an account.
type Account struct {
	Actor
	HostRedundancyAllowed bool      `json:"hostRedundancyAllowed"`
	FollowingCount        int       `json:"followingCount"`
	FollowersCount        int       `json:"followersCount"`
	CreatedAt             time.Time `json:"createdAt"`
	UpdatedAt             time.Time `json:"updatedAt"`
	Description           *string   `json:"description"`
	UserID                int64     `json:"userId"`
}

// Channel is the full form of a channel.
type Channel struct {
	Actor
	HostRedundancyAllowed bool      `json:"hostRedundancyAllowed"`
	FollowingCount        int       `json:"followingCount"`
	FollowersCount        int       `json:"followersCount"`
	CreatedAt             time.Time `json:"createdAt"`
	UpdatedAt             time.Time `json:"updatedAt"`
	Banners               []Image   `json:"banners"`
	Description           *string   `json:"description"`
	Support               *string   `json:"support"`
	IsLocal               bool      `json:"isLocal"`
	OwnerAccount          *Account  `json:"ownerAccount,omitempty"`
}

// NewChannel is the request to create a channel.
type NewChannel struct {
	Name        string `json:"name" rule:"required,line,min=1,max=50" doc:"The handle used in URLs. Unique across accounts and channels."`
	DisplayName string `json:"displayName" rule:"required,line,min=1,max=120"`
	Description string `json:"description" rule:"max=1000"`
	Support     string `json:"support" rule:"max=1000"`
}

// CreatedChannel identifies a new channel.
type CreatedChannel struct {
	VideoChannel struct {
		ID int64 `json:"id"`
	} `json:"videoChannel"`
}
