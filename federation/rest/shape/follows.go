package shape

import "time"

// Follow is a follow relationship between actors on two instances.
type Follow struct {
	ID        int64       `json:"id"`
	Follower  FollowActor `json:"follower"`
	Following FollowActor `json:"following"`
	Score     int         `json:"score"`
	State     string      `json:"state" enum:"pending,accepted,rejected"`
	CreatedAt time.Time   `json:"createdAt"`
	UpdatedAt time.Time   `json:"updatedAt"`
}

// FollowActor is an instance, an account or a channel in a Follow.
type FollowActor struct {
	ID                    int64     `json:"id"`
	URL                   string    `json:"url" format:"uri"`
	Name                  string    `json:"name"`
	Host                  string    `json:"host"`
	HostRedundancyAllowed bool      `json:"hostRedundancyAllowed"`
	FollowingCount        int       `json:"followingCount"`
	FollowersCount        int       `json:"followersCount"`
	Avatars               []Image   `json:"avatars"`
	CreatedAt             time.Time `json:"createdAt"`
	UpdatedAt             time.Time `json:"updatedAt"`
}

// NewFollows lists the instances, accounts and channels to follow.
type NewFollows struct {
	Hosts   []string `json:"hosts" rule:"max=50" item:"line,min=1,max=255"`
	Handles []string `json:"handles" rule:"max=50" item:"line,min=1,max=255" doc:"Account or channel handles (name@host)."`
}

// Federation is the instance's federation status. Trouble is the reason why delivery is paused.
type Federation struct {
	On      bool    `json:"on" doc:"Whether federation is enabled."`
	Host    string  `json:"host" doc:"The hostname that remote instances follow; empty if federation is disabled."`
	Trouble string  `json:"trouble" doc:"The reason outgoing delivery is paused; empty if it is running."`
	Inboxes []Inbox `json:"inboxes" doc:"Up to 1,000 unreachable inboxes. Their activities remain queued."`
}

// Inbox is the delivery status of an unreachable remote inbox.
type Inbox struct {
	Host     string     `json:"host"`
	Failures int        `json:"failures" doc:"Number of consecutive failed attempts."`
	Since    *time.Time `json:"since"`
	Next     *time.Time `json:"next" doc:"Time of the next attempt."`
	Error    string     `json:"error"`
}
