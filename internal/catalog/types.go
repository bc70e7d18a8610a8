package catalog

import (
	"time"

	"shoal/internal/media"
)

// Role is a user's permission level. The values are those of PeerTube's API
// (packages/models/src/users/user-role.ts).
type Role int

// The roles.
const (
	Admin       Role = 0 // may do everything
	Moderator   Role = 1 // manages others' videos and streams, but not settings or staff accounts
	RegularUser Role = 2 // manages only their own content
)

// Privacy determines who may see a video. The values are those of PeerTube's API
// (packages/models/src/videos/video-privacy.enum.ts).
type Privacy int

// The privacy settings.
const (
	Public            Privacy = 1
	Unlisted          Privacy = 2 // anyone with the link
	Private           Privacy = 3 // its owner, moderators and admins
	Internal          Privacy = 4 // anyone logged in to this instance
	PasswordProtected Privacy = 5 // anyone with one of its passwords
	// RemotePublic marks a public video of a remote instance. It is a separate value so that no
	// rule for local public videos applies to it.
	RemotePublic Privacy = 9
)

// Locality selects local or remote items in a list.
type Locality int

// The values of Locality.
const (
	LocalOnly  Locality = iota // the default
	RemoteOnly                 // videos and channels of other instances
	LocalAndRemote
)

// VideoState is a video's lifecycle state. The values are those of PeerTube's API
// (packages/models/src/videos/video-state.enum.ts).
type VideoState int

// The states that Shoal uses.
const (
	Published        VideoState = 1 // playable: a replay, an upload, or a stream that is live
	Processing       VideoState = 2 // uploaded and being processed
	WaitingForLive   VideoState = 4
	LiveEnded        VideoState = 5
	ProcessingFailed VideoState = 7 // processing failed; see Upload.Error
)

// Latency is a live stream's latency mode. The values are those of PeerTube's API. Shoal's own
// player sizes its buffer by it.
type Latency int

// The latency modes.
const (
	DefaultLatency Latency = 1
	HighLatency    Latency = 2
	SmallLatency   Latency = 3
)

// Takeover determines what happens when a second encoder connects with a key that is in use.
type Takeover int

// The takeover policies.
const (
	RefuseSecond Takeover = 0 // reject it, unless the first encoder has stopped sending
	NewestWins   Takeover = 1 // disconnect the first encoder
)

// Unlimited disables a limit or quota, as in PeerTube's API.
const Unlimited = -1

// User is someone who can log in. Every user has one account with the same name.
type User struct {
	ID         int64
	Name       string // also the account's name
	Email      string // "" if none was given
	Role       Role
	Blocked    bool
	Reason     string // why the user is blocked
	Quota      int64  // bytes of videos, or Unlimited
	DailyQuota int64  // bytes in the last 24 hours, or Unlimited
	// MustChange means that someone else set the password, and the user must change it.
	MustChange bool
	Created    time.Time
	Account    Account
	// Crew holds the channels in whose crew the user is. Only User, UserByName and TokenByAccess
	// set it.
	Crew ChannelSet `json:"-"`
}

// Account is the public identity that owns channels and videos. Names are unique across accounts
// and channels. A remote account's name has the form "name@host".
type Account struct {
	ID          int64
	Name        string
	DisplayName string
	Description string
	UserID      int64
	Created     time.Time
	Updated     time.Time
	URL         string `json:",omitempty"` // ActivityPub ID, if remote
	// Avatar is a URL, if the account is remote. Package avatars stores the images of local ones.
	Avatar string `json:",omitempty"`
}

// Channel is a collection of an account's videos. Every account has at least one. Its name follows
// the same rules as an account's.
type Channel struct {
	ID          int64
	Name        string
	DisplayName string
	Description string
	Support     string // how viewers can support the owner, such as a donation link
	Account     Account
	Created     time.Time
	Updated     time.Time
	URL         string `json:",omitempty"` // ActivityPub ID, if remote
	Avatar      string `json:",omitempty"` // URL, if remote; the same applies to Banner
	Banner      string `json:",omitempty"`
}

// Video is an uploaded video, a live stream or a replay.
type Video struct {
	ID          int64
	UUID        string
	Alias       string // short name in links; set for streams from a configuration file
	Name        string
	Description string
	Support     string // how viewers can support the owner, such as a donation link
	Category    int64  // PeerTube's ID; 0 for none
	Licence     int64  // PeerTube's ID; 0 for none
	Language    string
	Tags        []string
	NSFW        bool
	Privacy     Privacy
	Comments    int  // PeerTube's commentsPolicy: 1 on, 2 off, 3 with approval
	Download    bool // viewers may download the video
	State       VideoState
	IsLive      bool
	Duration    time.Duration // 0 for a live stream
	Views       int64
	// Access is the access version, which increases with each change to the video's privacy or
	// passwords. Media tokens issued for an earlier version are invalid.
	Access  int64
	Channel Channel
	// Live holds the settings of a local live stream, and is nil for other videos.
	Live *Live
	// Recordings lists the recordings that make up the video, in order. It is empty if there are
	// none.
	Recordings []Recording
	// Aspect is the aspect ratio (width / height) times 10,000, or 0 if unknown.
	Aspect int64
	// Poster is the version of the thumbnail, or 0 if the video has none of its own.
	Poster    int64
	Created   time.Time
	Updated   time.Time
	Published time.Time
	Original  time.Time // original publication date; zero for none
	// Remote holds the extra fields of a remote video, and is nil for a local one. A remote video
	// never has Live or Recordings.
	Remote *Remote `json:",omitempty"`
	// MayContainRefusedTalk marks a private replay that must not leave the site without a person's review.
	MayContainRefusedTalk bool `json:",omitempty"`
}

// LiveID returns the UUID as the type that the media packages use.
func (v *Video) LiveID() media.LiveID { return media.LiveID(v.UUID) }

// OnAir reports whether v is a stream that is currently live.
func (v *Video) OnAir() bool { return v.IsLive && v.State == Published }

// Live holds the settings that only live streams have.
type Live struct {
	Key           string // the stream key, a secret that allows publishing
	Permanent     bool   // the stream can go live again after a broadcast ends
	SaveReplay    bool
	ReplayPrivacy Privacy
	Latency       Latency
	Takeover      Takeover
	// Declared means that the stream is defined in a configuration file and is changed only there.
	Declared bool
	// ReplayExplicit is true if the owner chose ReplayPrivacy, and false if the replay inherits the
	// stream's privacy (see InheritPrivacy). It is omitted from JSON, because the encoded results
	// of Raft commands must stay the same as in earlier releases.
	ReplayExplicit bool `json:"-"`
}

// Remote holds the fields that only remote videos have.
type Remote struct {
	URL       string // ActivityPub ID
	Host      string // in lower case, with a port if it has one
	Page      string // URL of the watch page
	Playlist  string // HLS URL; "" if there is none
	Thumbnail string // image URL
	Preview   string // URL of a larger image
	Permanent bool   // a stream that can go live again
	Fetched   time.Time
	RemoteFiles
	// Found means that the video is stored because a user searched for it, not because of a follow.
	// VideoElsewhere is the only read method that sets this field.
	Found bool
	// Schedules are a stream's start times, as input to PutElsewhere. Read methods leave them
	// empty; use Catalog.Event.
	Schedules []time.Time `json:"-"`
}

// Recording describes the media of one session, which is stored under the session's UUID.
type Recording struct {
	Session  string // UUID
	Duration time.Duration
	Bytes    int64
	Width    int // of the largest rendition; 0 without video
	Height   int
	Rate     int // frames per second, rounded; 0 if unknown
	HasVideo bool
	HasAudio bool
}

// Session is one broadcast of a stream, from the first encoder connection to the end. PeerTube
// calls it a live session. A rollover splits a long broadcast into consecutive sessions, each with
// its own recording (see Catalog.RollOver).
type Session struct {
	ID            int64
	UUID          string
	Video         string // the stream's UUID
	Start         time.Time
	End           time.Time // zero while it runs
	SaveReplay    bool
	ReplayPrivacy Privacy
	Replay        string // the replay's UUID; "" for none
	Error         string // why the replay is missing or incomplete, or ""
}

// Settings holds the instance-wide settings that administrators change. They are replicated.
// Settings for one machine are in its configuration file.
type Settings struct {
	Name        string `narrow:"kind=site details"` // of the instance
	Short       string `narrow:"kind=site details"` // one-sentence description
	Description string `narrow:"kind=site details"` // Markdown
	Terms       string `narrow:"kind=site details"` // Markdown
	// SetUp means that the first-run setup has been completed.
	SetUp bool `narrow:"none"`

	Live     LiveLimits
	Replays  ReplayLimits
	Users    UserDefaults
	Follows  FollowRules
	Sharing  Sharing `narrow:"prefer=off<local"`
	Language string  `narrow:"none"` // the instance's language, such as "en"
}

// Sharing determines which viewers may exchange media peer to peer. Viewers who do so learn each
// other's IP addresses.
type Sharing string

// The sharing modes.
const (
	SharingOff   Sharing = "off"
	SharingLocal Sharing = "local" // only within one network, so addresses stay inside it
	SharingOn    Sharing = "on"
)

// FollowRules determines how follow requests from remote instances are handled. Its field names are
// stored as JSON keys.
type FollowRules struct {
	Approve bool `narrow:"prefer=true"`  // an administrator must approve new followers
	Back    bool `narrow:"prefer=false"` // follow back instances that follow this one
}

// LiveLimits limits live streaming.
type LiveLimits struct {
	Enabled     bool          `narrow:"prefer=false"` // streams may be created and published
	MaxLives    int           `narrow:"none"`         // simultaneous broadcasts, or Unlimited
	MaxUser     int           `narrow:"none"`         // simultaneous broadcasts per user, or Unlimited
	MaxDuration time.Duration `narrow:"none"`         // of a broadcast; 0 for no limit
	MaxBitRate  int64         `narrow:"none"`         // bit/s; 0 to use the configuration file's value
}

// ReplayLimits limits replays and rewind.
type ReplayLimits struct {
	Allowed  bool          `narrow:"prefer=false"` // streams may save replays
	MaxBytes int64         `narrow:"none"`         // total size, or Unlimited; the oldest replays are deleted to fit
	MaxAge   time.Duration `narrow:"none"`         // of a replay; 0 for no limit
	DVR      time.Duration `narrow:"lower"`        // rewind window of live streams
}

// UserDefaults holds the quotas of new users.
type UserDefaults struct {
	Quota      int64 `narrow:"none"`
	DailyQuota int64 `narrow:"none"`
}

// Token is a login session. Only hashes of its secrets are stored.
type Token struct {
	ID             int64
	User           User
	AccessExpires  time.Time
	RefreshExpires time.Time
}
