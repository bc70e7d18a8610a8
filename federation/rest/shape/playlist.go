package shape

import (
	"time"

	"shoal/internal/api/schema"
)

// Playlist is an account's playlist.
type Playlist struct {
	ID            int64     `json:"id"`
	UUID          string    `json:"uuid" format:"uuid"`
	ShortUUID     string    `json:"shortUUID"`
	URL           string    `json:"url" format:"uri"`
	DisplayName   string    `json:"displayName"`
	Description   *string   `json:"description"`
	Privacy       Constant  `json:"privacy"`
	Type          Constant  `json:"type"`
	VideosLength  int       `json:"videosLength"`
	ThumbnailPath *string   `json:"thumbnailPath" doc:"Path of the first video's thumbnail."`
	ThumbnailURL  *string   `json:"thumbnailUrl"`
	EmbedPath     string    `json:"embedPath"`
	OwnerAccount  Actor     `json:"ownerAccount"`
	VideoChannel  *Actor    `json:"videoChannel"`
	IsLocal       bool      `json:"isLocal"`
	CreatedAt     time.Time `json:"createdAt"`
	UpdatedAt     time.Time `json:"updatedAt"`
}

// PlaylistElement is a video in a playlist.
type PlaylistElement struct {
	ID       int64  `json:"id"`
	Position int    `json:"position"`
	Start    *int64 `json:"startTimestamp" doc:"Seconds."`
	Stop     *int64 `json:"stopTimestamp"`
	Type     int    `json:"type" doc:"0 available, 2 private, 3 hidden by the caller's preferences."`
	Video    *Video `json:"video"`
}

// CreatedPlaylist identifies a new playlist.
type CreatedPlaylist struct {
	VideoPlaylist struct {
		ID        int64  `json:"id"`
		UUID      string `json:"uuid"`
		ShortUUID string `json:"shortUUID"`
	} `json:"videoPlaylist"`
}

// NewPlaylistElement is the request to add a video to a playlist.
type NewPlaylistElement struct {
	VideoID schema.Ref `json:"videoId" rule:"required,line,min=1,max=50" doc:"Video ID, UUID or short UUID. Unlisted videos require a UUID or short UUID."`
	Start   *int64     `json:"startTimestamp" rule:"min=0,max=10000000"`
	Stop    *int64     `json:"stopTimestamp" rule:"min=0,max=10000000"`
}

// PlaylistElementCut sets the start and stop times of a playlist element, in seconds.
type PlaylistElementCut struct {
	Start *int64 `json:"startTimestamp" rule:"min=0,max=10000000"`
	Stop  *int64 `json:"stopTimestamp" rule:"min=0,max=10000000"`
}

// CreatedPlaylistElement identifies a new playlist element.
type CreatedPlaylistElement struct {
	Element struct {
		ID int64 `json:"id"`
	} `json:"videoPlaylistElement"`
}

// PlaylistOrder is the request to move elements within a playlist.
type PlaylistOrder struct {
	From  int  `json:"startPosition" rule:"required,min=1,max=1000000" doc:"Position of the first element to move, starting at 1."`
	After *int `json:"insertAfterPosition" rule:"required,min=0,max=1000000" doc:"Position after which to insert the elements; 0 moves them to the start."`
	Count int  `json:"reorderLength" rule:"min=1,max=1000000" default:"1"`
}

// PlaylistPlace is an occurrence of a video in one of the caller's playlists.
type PlaylistPlace struct {
	PlaylistID  int64  `json:"playlistId"`
	ElementID   int64  `json:"playlistElementId"`
	DisplayName string `json:"playlistDisplayName"`
	ShortUUID   string `json:"playlistShortUUID"`
	Start       *int64 `json:"startTimestamp"`
	Stop        *int64 `json:"stopTimestamp"`
}
