package shape

import (
	"time"

	"shoal/internal/api/payload"
)

// Node is the server information that the web UI needs.
type Node struct {
	Name     string    `json:"name" doc:"The instance's name."`
	Short    string    `json:"short" doc:"A short description of the instance."`
	Version  string    `json:"version"`
	Source   string    `json:"source,omitempty" doc:"URL of the source code of the running version (AGPL-3.0, section 13)."`
	RTMPPort int       `json:"rtmpPort,omitempty"`
	Language string    `json:"language"`
	SetUp    bool      `json:"setUp" doc:"Whether the initial setup is complete."`
	Avatar   string    `json:"avatar,omitempty" doc:"Path of the instance's avatar."`
	Banner   string    `json:"banner,omitempty" doc:"Path of the instance's banner."`
	Sharing  string    `json:"sharing,omitempty" enum:"local,on,auto" doc:"Scope of peer-to-peer sharing: the same network, all viewers, or those who agree once the Internet line is filling. Peers can see each other's IP addresses."`
	Encoder  []Encoder `json:"encoder,omitempty" doc:"Encoder settings. Present only in demo mode. The keys are empty except for administrators."`
	Host     string    `json:"host,omitempty" doc:"The instance's federation hostname; absent if federation is disabled."`
	Hosts    []string  `json:"hosts,omitempty" doc:"Addresses at which other devices can reach the server. Present only for requests from the server itself."`

	ShareOrigin string `json:"shareOrigin,omitempty" doc:"Origin for links that other devices open. Present if they should not use the request's, such as with a floating IP, a local name or a private certificate."`

	SecureOrigin string `json:"secureOrigin,omitempty" doc:"Origin at which the pages are served over HTTPS, if one is known."`
}

// Encoder is a stream's UUID and stream key.
type Encoder struct {
	Live string `json:"live" format:"uuid"`
	Key  string `json:"key"`
}

// Lives is a list of live streams.
type Lives struct {
	Lives []Live `json:"lives"`
}

// Live is a video as the web UI's player shows it. Despite the name, it can be a live stream, a
// replay or an upload. Alias is the short name in links to a stream from the configuration file.
// Permanent is true for a stream that can be broadcast repeatedly. ClassicURL is the
// regular-latency HLS playlist, and VODURL is the playlist of a replay or an upload.
type Live struct {
	UUID         string     `json:"uuid" format:"uuid"`
	ShortUUID    string     `json:"shortUUID"`
	Alias        string     `json:"alias"`
	Name         string     `json:"name"`
	Description  string     `json:"description"`
	Channel      ChannelRef `json:"channel"`
	Privacy      int64      `json:"privacy" enum:"1,2,3,4,5" doc:"1 public, 2 unlisted, 3 private, 4 internal, 5 password protected."`
	Tags         []string   `json:"tags"`
	NSFW         bool       `json:"nsfw"`
	State        string     `json:"state" enum:"waiting,live,interrupted,ended,replay"`
	IsLive       bool       `json:"isLive"`
	Permanent    bool       `json:"permanent"`
	StartedAt    *time.Time `json:"startedAt" doc:"Start of the current or last broadcast, or a replay's publication time; null before the first broadcast."`
	ScheduledAt  *time.Time `json:"scheduledAt,omitempty" doc:"The next start time of a waiting stream. It is in the past if the stream is late."`
	OnBreak      bool       `json:"onBreak,omitempty" doc:"The stream is interrupted, and allows breaks."`
	BreakMessage string     `json:"breakMessage,omitempty" doc:"The owner's message to viewers during a break."`
	Viewers      int        `json:"viewers"`
	Views        int64      `json:"views"`
	Full         bool       `json:"full,omitempty" doc:"Whether this node has no room for another viewer. Not set in lists."`
	Exempt       bool       `json:"exempt,omitempty" doc:"Whether the caller is admitted even by a full node. Not set in lists."`
	Line         string     `json:"line,omitempty" enum:"filling,sharing,continuing" doc:"Set while viewers on the Internet are asked to share: sharing once some do. It is continuing while those who agreed still share, but nobody is asked. When it changes, so may mesh, swarm and full."`
	Uploaded     bool       `json:"uploaded,omitempty" doc:"Whether the video was uploaded rather than streamed. Not set in lists."`
	Host         string     `json:"host,omitempty" doc:"Origin hostname of a remote video. Its playlists are absolute URLs on that instance."`
	URL          string     `json:"url,omitempty" doc:"URL of a remote video's page on its origin instance."`
	Poster       string     `json:"poster" doc:"Path of the preview image (850 x 480)."`
	Duration     float64    `json:"duration" doc:"Duration in seconds; 0 for a live stream."`

	EndedAt    *time.Time `json:"endedAt,omitempty" doc:"When the last broadcast ended, if the stream has ended or is permanent and off the air."`
	SourceLost bool       `json:"sourceLost,omitempty" doc:"Set with onBreak if the source has stopped and nobody has announced a break."`
	Order      int64      `json:"order,omitempty" doc:"Rooms are shown in ascending order of this number. Only in lists."`
	Lineup     *Lineup    `json:"lineup,omitempty" doc:"Set if the stream has a program of talks. Only in lists."`

	Talk *RecordedTalk `json:"talk,omitempty" doc:"Set for the replay of a talk."`

	DatedTitle *DatedTitle `json:"datedTitle,omitempty" doc:"Set while a replay has a generated title with a date."`

	Languages bool `json:"languages,omitempty" doc:"The stream offers interpretation or listening in the room. Not set in lists."`

	Credit *payload.Credit `json:"credit,omitempty" doc:"Set if the stream is relayed from another server. Not set in lists."`

	MediaMissing bool `json:"mediaMissing,omitempty" doc:"Set while the video cannot be played because no reachable node or bucket has its media."`
	Partial      bool `json:"partial,omitempty" doc:"Set while a part of the replay is only on a node that cannot be reached. Not set in lists."`

	Captions []string `json:"captions,omitempty" doc:"Languages of the live captions at /captions/UUID/events. Not set in lists."`

	LatencyMode int64 `json:"latencyMode,omitempty" enum:"1,2,3" doc:"How much the player buffers a local stream: 1 automatic, 2 smoothest, 3 lowest delay."`

	WHEPURL string `json:"whepUrl,omitempty" doc:"Path of the WHEP endpoint. Absent if this node cannot serve the stream over WebRTC now."`
	MoQ     *MoQ   `json:"moq,omitempty" doc:"Absent if this node cannot push the stream now."`
	Push    *Push  `json:"push,omitempty" doc:"Set if this node pushes changes to these details, also while the stream is not live. Not set in lists."`
	Node    string `json:"node,omitempty" doc:"ID of the node that replied, if the cluster has others. See listServers. Not set in lists."`

	CDN string `json:"cdn,omitempty" doc:"URL at a caching proxy that replaces /static/streaming-playlists/hls/ in the playlist paths. Only for public and unlisted videos. Not set in lists."`

	LowLatencyURL string `json:"lowLatencyUrl" doc:"Path of the low-latency playlist. Media paths are empty if unavailable and include a token if required."`
	ClassicURL    string `json:"classicUrl"`
	AudioURL      string `json:"audioUrl"`
	DVRURL        string `json:"dvrUrl"`
	DVRSeconds    int64  `json:"dvrSeconds" doc:"Rewind (DVR) window in seconds; 0 if unavailable."`
	NextRef       string `json:"nextRef,omitempty" doc:"The latest replay of an offline permanent stream, if the caller can view it."`
	Rooms         []Room `json:"rooms,omitempty" doc:"The channel's listed streams that are live or could start within 12 hours, if this is one of several."`
	VODURL        string `json:"vodUrl"`
	FileURL       string `json:"fileUrl,omitempty" doc:"File URL of a remote video that has no HLS playlist."`
	DownloadURL   string `json:"downloadUrl"`

	Mesh  *Mesh  `json:"mesh,omitempty" doc:"Set if the caller may share this stream with other viewers. Not set in lists."`
	Swarm *Swarm `json:"swarm,omitempty" doc:"Set if the caller may share this replay or upload with other viewers. Not set in lists."`

	Plugins bool `json:"plugins,omitempty" doc:"Set if any player plugin is enabled. Not set in lists."`

	Width      int     `json:"width" doc:"Pixels; 0 if unknown or audio-only."`
	Height     int     `json:"height"`
	FrameRate  float64 `json:"frameRate"`
	VideoCodec string  `json:"videoCodec"`
	AudioCodec string  `json:"audioCodec"`
	Bitrate    int     `json:"bitrate" doc:"Average bit rate of the main rendition in bit/s; 0 if unknown."`

	Heights []int `json:"heights,omitempty" doc:"Heights of a running stream's additional video renditions."`

	WithheldHeights []int `json:"withheldHeights,omitempty" doc:"Heights of the renditions, including the main one, whose video does not reach this server because the line is too slow."`

	FromVenue bool `json:"fromVenue,omitempty" doc:"Whether the stream reaches this server over a venue's uplink without a safety delay, so that media may be several seconds late."`

	Downloads []Download `json:"downloads,omitempty" doc:"A replay's downloads in other resolutions, largest first. Not set in lists."`

	Discussion *Discussion `json:"discussion,omitempty" doc:"Omitted in lists."`
}

// Discussion has the counts of a video's ratings and comments.
type Discussion struct {
	Likes           int  `json:"likes"`
	Dislikes        int  `json:"dislikes"`
	Comments        int  `json:"comments"`
	CommentsEnabled bool `json:"commentsEnabled"`
}

// Push describes the moq-lite (Media over QUIC) endpoint over which the node sends changes to a
// stream's playback details, in the track state.json. A player that uses it need not poll.
type Push struct {
	MoQ     MoQ  `json:"moq"`
	Partial bool `json:"partial,omitempty" doc:"The caller is logged in, and may see more than the track, which is for guests."`
}

// Download is a replay's file in one resolution.
type Download struct {
	Height int    `json:"height"`
	URL    string `json:"url"`
}

// Mesh describes how to join a stream's viewer mesh, in which browsers share the stream peer to
// peer.
type Mesh struct {
	URL       string `json:"url" doc:"Path of the mesh WebSocket. Append a slash and the rendition."`
	Preferred bool   `json:"preferred" doc:"Whether to join unless the viewer has chosen otherwise."`
	Ask       bool   `json:"ask,omitempty" doc:"The line is filling. Ask the viewer, and join only after they agree."`
	Full      bool   `json:"full,omitempty" doc:"There is no room even for a newcomer who agrees. Otherwise such a newcomer adds share=1 to the playlist's URL."`
	Prefill   bool   `json:"prefill,omitempty" doc:"Fill the buffer from peers instead of the node."`
}

// Swarm describes how viewers share a replay peer to peer, using the p2p-media-loader library.
type Swarm struct {
	ID         string `json:"id" doc:"The loader's swarmId. As in PeerTube, it is the public URL of the playlist."`
	TrackerURL string `json:"trackerUrl" doc:"Path of the tracker's WebSocket."`
	HashesURL  string `json:"hashesUrl" doc:"Path of the segments' SHA-256 hashes."`
	STUN       string `json:"stun,omitempty" doc:"URI of the node's STUN server."`
	Preferred  bool   `json:"preferred" doc:"Whether to join unless the viewer has chosen otherwise."`
	Ask        bool   `json:"ask,omitempty" doc:"The line is filling. Ask the viewer, and join only after they agree."`
	Full       bool   `json:"full,omitempty" doc:"There is no room even for a newcomer who agrees. Otherwise such a newcomer adds share=1 to the playlist's URL."`
}

// ChannelRef is the summary of a channel or account.
type ChannelRef struct {
	Name        string `json:"name"`
	DisplayName string `json:"displayName"`
	Avatar      string `json:"avatar,omitempty" doc:"Path of the avatar."`
}

// Unlock exchanges a video's password for a media token.
type Unlock struct {
	Password string `json:"password" rule:"required,min=1,max=255"`
}

// LogIn is the web UI's login request.
type LogIn struct {
	Username string `json:"username" rule:"required,min=1,max=320"`
	Password string `json:"password" rule:"required,min=1,max=255"`
}

// Me is the current user. MustChange is true if the user must change a password that someone else
// set.
type Me struct {
	ID         int64       `json:"id"`
	Username   string      `json:"username"`
	Role       int64       `json:"role" enum:"0,1,2" doc:"0 admin, 1 moderator, 2 user."`
	MustChange bool        `json:"mustChange"`
	Account    MyAccount   `json:"account"`
	Channels   []MyChannel `json:"channels"`
	Quota      int64       `json:"quota" doc:"Bytes; -1 for no limit."`
	DailyQuota int64       `json:"dailyQuota" doc:"Bytes per 24 hours; -1 for no limit."`
	Used       int64       `json:"used" doc:"Bytes."`
	UsedToday  int64       `json:"usedToday" doc:"Bytes used in the last 24 hours."`

	Stations []MyStation  `json:"stations,omitempty" doc:"The radio stations that the user owns or is in the crew of."`
	Crews    []Membership `json:"crews,omitempty"`
	Sections []string     `json:"sections,omitempty" doc:"The optional parts of the navigation that have content: rooms, subscriptions, playlists, moderation."`

	CrewAccount bool `json:"crewAccount,omitempty" doc:"The account came from a crew invitation, and cannot have streams of its own."`

	UnsynchronizedTime *time.Time `json:"unsynchronizedTime,omitempty" doc:"The system clock. Present only for administrators of an appliance that has no time server."`
	Appliance          bool       `json:"appliance,omitempty" doc:"Whether the node runs the appliance image. Present only for administrators."`
	UpdateCheck        bool       `json:"updateCheck,omitempty" doc:"Whether the node can check for updates. Present only for administrators."`
	ReviewPending      bool       `json:"reviewPending,omitempty" doc:"Whether parts of a restored backup wait for an administrator's review."`
	NoQuorum           bool       `json:"noQuorum,omitempty" doc:"Whether the node is cut off from its cluster, so that most changes fail."`
	QueuesChanges      bool       `json:"queuesChanges,omitempty" doc:"Whether the node accepts new streams and their settings while it is cut off."`
}

// MyAccount is the current user's account.
type MyAccount struct {
	ChannelRef
	Description string `json:"description"`
}

// MyStation is one of the current user's radio stations.
type MyStation struct {
	UUID string `json:"uuid"`
	Name string `json:"name"`
}

// MyChannel is one of the current user's channels.
type MyChannel struct {
	ID int64 `json:"id"`
	ChannelRef
	Banner      string `json:"banner,omitempty" doc:"Path of the banner."`
	Description string `json:"description"`
}

// Membership is the caller's place in a channel's crew, or an invitation to it.
type Membership struct {
	ID       int64     `json:"id" doc:"The collaborator ID."`
	Accepted bool      `json:"accepted"`
	Channel  MyChannel `json:"channel"`
	Owner    string    `json:"owner" doc:"Username of the channel's owner."`
}

// Room is one of the streams that a channel runs at the same time.
type Room struct {
	UUID string `json:"uuid"`
	Name string `json:"name"`
	Live bool   `json:"live"`
}

// Lineup has a room's current and next talk.
type Lineup struct {
	Event    string      `json:"event,omitempty" doc:"The name of the event between start and end, if it has one."`
	Revision int64       `json:"revision" doc:"Changes when the program is edited."`
	Start    time.Time   `json:"start" doc:"The planned start of the current, next or last event. A pause of over 48 hours separates events."`
	End      time.Time   `json:"end"`
	Now      *LineupTalk `json:"now,omitempty" doc:"Absent between talks and while the stream is off the air."`
	Next     *LineupTalk `json:"next,omitempty"`
}

// DatedTitle holds the parts of a generated title, so that a page can write the date in its reader's
// language and time zone.
type DatedTitle struct {
	Name  string     `json:"name" doc:"The title without the date."`
	Start *time.Time `json:"start,omitempty" doc:"When the recording began. Absent if the server's clock was not set."`
}

// RecordedTalk describes the talk in a replay.
type RecordedTalk struct {
	Speakers string    `json:"speakers"`
	Room     string    `json:"room"`
	Date     time.Time `json:"date" doc:"When the talk began."`
	Abstract string    `json:"abstract,omitempty" doc:"The description without the speakers and the room. Only in the playback details."`
}

// LineupTalk is the part of a talk that a room's card shows.
type LineupTalk struct {
	ID          string    `json:"id"`
	Title       string    `json:"title"`
	Speakers    string    `json:"speakers"`
	Start       time.Time `json:"start"`
	DoNotRecord bool      `json:"doNotRecord"`
	Break       bool      `json:"break,omitempty" doc:"It is saved privately, although it has doNotRecord."`
}

// Password is the request to change the caller's password.
type Password struct {
	Current string `json:"current" rule:"required,max=255"`
	New     string `json:"new" rule:"required,min=6,max=255"`
}

// SetUp is the request that completes the initial setup. Short is the instance's short description.
type SetUp struct {
	InstanceName string        `json:"instanceName" rule:"required,line,min=1,max=50"`
	Short        string        `json:"short" rule:"line,max=250"`
	Channel      *SetUpChannel `json:"channel"`
	Password     *string       `json:"password" rule:"min=6,max=255" doc:"A new password for the administrator who runs the setup."`
	Replays      bool          `json:"replays" doc:"Whether to save replays of live streams."`
	Sharing      *string       `json:"sharing" enum:"off,local,on,auto" doc:"Peer-to-peer sharing between viewers. Unchanged if omitted."`
	Events       bool          `json:"events" doc:"Remove the limits on simultaneous streams, so that only the node's capacity limits an event's rooms."`
}

// SetUpChannel names the first channel.
type SetUpChannel struct {
	Name        string `json:"name" rule:"required,line,min=1,max=50"`
	DisplayName string `json:"displayName" rule:"required,line,min=1,max=120"`
}

// Poster is the reply to setting a video's thumbnail.
type Poster struct {
	Poster  string `json:"poster" doc:"Path of the thumbnail."`
	Changed bool   `json:"changed" doc:"false if auto was set and the frame was ignored."`
}

// AccessLink opens a password-protected video without the password. It stays valid until the
// video's passwords are changed.
type AccessLink struct {
	// Fragment is appended to the URL of the video's watch or embed page.
	Fragment string `json:"fragment"`
}
