package shape

import "time"

// Settings are the instance-wide settings. Short is the instance's short description.
type Settings struct {
	Name        string         `json:"name" rule:"required,line,min=1,max=50"`
	Short       string         `json:"short" rule:"required,line,max=250"`
	Description string         `json:"description" rule:"required,max=50000" doc:"Markdown."`
	Terms       string         `json:"terms" rule:"required,max=50000" doc:"Markdown."`
	SetUp       bool           `json:"setUp" rule:"required" doc:"Whether the initial setup is complete."`
	Language    string         `json:"language" rule:"required,line,min=2,max=10"`
	Live        LiveSettings   `json:"live" rule:"required"`
	Replays     ReplayLimits   `json:"replays" rule:"required"`
	Users       UserSettings   `json:"users" rule:"required"`
	Follows     FollowSettings `json:"follows" rule:"required"`
	Sharing     string         `json:"sharing" rule:"required" enum:"off,local,on,auto" doc:"Peer-to-peer sharing between viewers: disabled, within the same network, between all viewers, or between those who agree once the Internet line is filling."`
}

// FollowSettings control how follow requests from remote instances are handled.
type FollowSettings struct {
	Approve bool `json:"approve" rule:"required" doc:"Whether new followers require an administrator's approval."`
	Back    bool `json:"back" rule:"required" doc:"Whether to automatically follow back instances that follow this one."`
}

// LiveSettings limit live streams.
type LiveSettings struct {
	Enabled     bool  `json:"enabled" rule:"required"`
	MaxLives    int   `json:"maxLives" rule:"required,min=-1,max=1000" doc:"Maximum simultaneous live streams; -1 for no limit."`
	MaxUser     int   `json:"maxUser" rule:"required,min=-1,max=1000" doc:"Maximum simultaneous live streams per user; -1 for no limit."`
	MaxDuration int64 `json:"maxDuration" rule:"required,min=0,max=31536000" doc:"Maximum broadcast duration in seconds; 0 for no limit."`
	MaxBitRate  int64 `json:"maxBitRate" rule:"required,min=0,max=1000000000" doc:"Maximum bit rate in bit/s; 0 uses the value in the configuration file."`
}

// ReplayLimits limit recording and its retention.
type ReplayLimits struct {
	Allowed  bool  `json:"allowed" rule:"required"`
	MaxBytes int64 `json:"maxBytes" rule:"required,min=-1" doc:"Maximum total size of recordings in bytes, above which the oldest replays are deleted, starting with the music of stations; -1 for no limit."`
	MaxAge   int64 `json:"maxAge" rule:"required,min=0,max=3153600000" doc:"Replay retention in seconds; 0 for no limit."`
	DVR      int64 `json:"dvr" rule:"required,min=0,max=86400" doc:"Rewind (DVR) window in seconds."`
}

// UserSettings are the defaults for new users.
type UserSettings struct {
	Quota      int64 `json:"quota" rule:"required,min=-1" doc:"Bytes; -1 for no limit."`
	DailyQuota int64 `json:"dailyQuota" rule:"required,min=-1" doc:"Bytes per 24 hours; -1 for no limit."`
}

// Storage reports disk usage.
type Storage struct {
	Recordings int64         `json:"recordings" doc:"Bytes used by recordings."`
	Free       int64         `json:"free" doc:"Bytes."`
	Total      int64         `json:"total" doc:"Bytes."`
	Reserve    int64         `json:"reserve" doc:"Minimum free space in bytes."`
	Low        bool          `json:"low" doc:"Whether recording is suspended because free space is below the reserve."`
	Videos     []StoredVideo `json:"videos" doc:"The oldest replays, which are deleted first."`
}

// StoredVideo is a replay with its size.
type StoredVideo struct {
	UUID      string    `json:"uuid" format:"uuid"`
	Name      string    `json:"name"`
	Bytes     int64     `json:"bytes"`
	Published time.Time `json:"published"`
}

// Status reports the health of a node's replicated state.
type Status struct {
	Node     string  `json:"node"`
	Leader   string  `json:"leader" doc:"The current leader; empty if there is none."`
	Term     uint64  `json:"term"`
	Applied  uint64  `json:"applied" doc:"Index of the last log entry applied by this node."`
	DiskFull bool    `json:"diskFull"`
	Error    string  `json:"error" doc:"The reason the node cannot accept writes; empty if it is healthy."`
	Uptime   float64 `json:"uptime" doc:"Seconds."`
	Version  string  `json:"version"`
}
