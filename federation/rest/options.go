package rest

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"time"

	"shoal/federation/follows"
	"shoal/federation/inbox"
	"shoal/federation/mirrors"
	"shoal/federation/notices"
	"shoal/federation/rest/shape"
	"shoal/federation/webhooks"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/offline"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/plugins"
	"shoal/internal/catalog/podcasts"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/catalog/subscriptions"
	"shoal/internal/live/audience"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/jobs"
	"shoal/internal/live/listing"
	"shoal/internal/media"
	"shoal/internal/network/nodes"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/trim"
)

// Options configures an API. Fields are required unless noted otherwise.
type Options struct {
	Catalog *catalog.Catalog
	Auth    *auth.Auth
	// Full reports whether this node would refuse a new viewer of a video. May be nil.
	Full     func(*catalog.Video) bool
	Audience *audience.Audience // viewer counts
	Lives    Lives              // running broadcasts of live streams
	Posters  ThumbnailStore     // thumbnails
	Storage  Storage            // disk usage and file deletion
	// Broadcasts reports which broadcasts have ended, even before the catalog has recorded their
	// end. May be nil.
	Broadcasts listing.Broadcasts
	// Remarks stores comments and ratings, and Faces stores avatars and banners.
	Remarks   CommentStore
	Faces     *avatars.Store
	Playlists *playlists.Playlists
	Podcasts  *podcasts.Store // channels' podcast settings
	Trims     *trim.Store     // trim points of recordings; may be nil
	Plugins   *plugins.Store  // web UI plugins and themes
	Webhooks  *webhooks.Store
	// Offline lets users go live while the node is cut off from the cluster's quorum. Isolated
	// reports whether the node is currently cut off. Both may be nil.
	Offline  *offline.Store
	Isolated func() bool
	// FirstAdmin lets the first visitor claim the admin account. It is nil unless the node is an
	// appliance.
	FirstAdmin FirstAdmin
	// Subscriptions stores users' channel subscriptions.
	Subscriptions *subscriptions.Subscriptions
	// Notices stores users' notifications.
	Notices *notices.Notices
	// Downloads reports the sizes of replay files.
	Downloads Downloads
	Node      Node
	Log       *slog.Logger

	Version string
	Source  string // URL of this version's source code, or ""
	// PublicURL is the instance's URL, such as "https://live.example.org". If it is "", each
	// request's Host is used.
	PublicURL string
	RTMPPort  int // 0 if this node accepts no RTMP
	// RTMPAddr is the address that RTMP listens on. It is zero or unspecified for all addresses.
	RTMPAddr netip.Addr
	// Endpoints returns the enabled protocols other than RTMP. May be nil.
	Endpoints func() []Endpoint
	// Settings, SiteConfig and Jobs are needed only by API.Mount.
	Settings   *streamconfig.Store
	SiteConfig *siteconfig.Store
	Jobs       Jobs
	// CaptureDevices lists the sound cards and cameras of every node. May be nil.
	CaptureDevices func(context.Context) []shape.CaptureNode
	// RTMPSPort is the port of RTMP over TLS, or 0 if it is off.
	RTMPSPort int
	// Hosts returns the addresses at which other devices can reach this node, in order of
	// preference. May be nil.
	Hosts func() []string
	// FloatingIP returns the cluster's floating IP, or the zero Addr if no node holds it. May be
	// nil.
	FloatingIP func() netip.Addr
	// Board reports the status of the machine, and may be nil. BoardControl changes the machine's
	// settings. BoardControl is nil unless the node is an appliance, and requires Board.
	Board        Board
	BoardControl BoardControl
	// Mesh lets viewers share streams peer to peer. May be nil.
	Mesh Mesh
	// Nodes reports the cluster's status and Cluster changes its membership. Both may be nil on a
	// standalone node.
	Nodes   Nodes
	Cluster Cluster
	// Ways returns the addresses at which encoders and viewers reach the cluster's nodes. It omits
	// nodes that handle no media or are draining, and returns an empty list on a standalone node.
	// May be nil.
	Ways func() []NodeAddresses
	// Servers assigns viewers to the cluster's nodes. May be nil.
	Servers Servers
	// WHEP returns the path of a stream's WHEP endpoint, or the reason why WHEP (WebRTC playback)
	// is unavailable. May be nil.
	WHEP func(media.LiveID) (path, unavailable string)
	// MoQ returns a stream's moq-lite (Media over QUIC) endpoints for a viewer, or nil if there are
	// none. The function may be nil.
	MoQ func(r *http.Request, id media.LiveID, query string) *shape.MoQ
	// AtVenue, if set, reports whether the given node is at a venue while this node is outside that
	// venue.
	AtVenue func(node string) bool
	// Delivery returns a stream's viewers by transport, on all nodes. May be nil.
	Delivery func(media.LiveID) nodes.Delivery
	// Elsewhere refreshes the metadata of videos from remote instances. May be nil.
	Elsewhere VideoRefresher
	// Views counts local viewers of remote videos, and Assets proxies their images and captions.
	// Both may be nil.
	Views  Views
	Assets Assets
	// Finder imports the remote videos and channels that users look up. May be nil.
	Finder Finder
	// SearchIndex searches the fediverse. May be nil.
	SearchIndex SearchIndex
	// FindPlaylist imports the remote playlist at a URL. May be nil.
	FindPlaylist func(ctx context.Context, url string) error
	// InboxStats counts received activities, and MirrorBytes returns the cached bytes of mirrored
	// videos. Both may be nil.
	InboxStats  func() inbox.Stats
	MirrorBytes func() int64
	// Follows lists follow relationships, Flows changes them, and Deliveries reports unreachable
	// inboxes. They are nil if federation is disabled.
	Follows    Follows
	Flows      Flows
	Deliveries Deliveries
	// Stranded is the reason why federation is suspended, as shown to admins. It is "" if
	// federation is not suspended.
	Stranded string
	// Mirrors manages video mirrors. It is nil if federation is disabled.
	Mirrors *mirrors.Mirrors
	// Carried returns the local playlist path of a mirrored video, or "" if the video must be
	// played from its origin. May be nil.
	Carried   func(uuid string) string
	Moderator Moderator
	// Uploads accepts video files. If it is nil, uploads are disabled.
	Uploads Uploads
	// Updates installs appliance updates. It is nil on a standalone node that is not an appliance.
	Updates Updates
	// Declared lists the streams defined in the configuration file.
	Declared []media.LiveID
	// Encoders lists streams whose keys are shown to administrators. Set it only in demo mode.
	Encoders []Encoder
}

// Encoder is a stream's ID and stream key.
type Encoder struct {
	Live media.LiveID
	Key  string
}

// Lives tracks and controls the broadcasts of live streams. broadcast.Lives implements it.
type Lives interface {
	// Get returns a stream's status, or false if it has not been live recently.
	Get(media.LiveID) (broadcast.Status, bool)
	// Running lists the streams that have an encoder or are waiting for it to reconnect.
	Running() []broadcast.Status
	// End ends a broadcast and returns when that is committed. It returns broadcast.ErrNotRunning
	// if no broadcast is running.
	End(context.Context, media.LiveID) error
	// EndInterrupted ends a broadcast if there is one and its encoder has disconnected.
	EndInterrupted(context.Context, media.LiveID) error
	// Expel disconnects the encoder. The broadcast stays open and waits for another encoder.
	Expel(media.LiveID)
}

// Jobs reports the status of the background jobs that run for stream settings. jobs.Supervisor
// implements it.
type Jobs interface {
	Status(ctx context.Context, stream media.LiveID, name string) []jobs.Status
}

// ThumbnailStore stores video thumbnails. gallery.Gallery implements it.
type ThumbnailStore interface {
	// Get returns a version of a video's thumbnail (280 x 157) or preview (850 x 480) as JPEG. It
	// returns a generated placeholder if version is 0 or no longer exists.
	Get(v *catalog.Video, version int64, preview bool) ([]byte, error)
	// Put stores an image in both sizes under a new version. It returns poster.ErrFormat or
	// poster.ErrSize for an invalid image.
	Put(uuid string, img io.Reader) (version int64, err error)
}

// Storage holds recordings and thumbnails. blob.Store implements it.
type Storage interface {
	Disk() blob.Disk
	Usage() int64 // bytes used by recordings
	Remove(session string) error
	RemovePosters(video string) error
}

// VideoRefresher refreshes the metadata of videos from remote instances. intake.Intake implements
// it.
type VideoRefresher interface {
	// Look records that a video is being viewed, and queues a refresh if its metadata is stale. It
	// does not block.
	Look(v *catalog.Video)
}

// Views reports local viewers to the origins of remote videos. views.Views implements it.
type Views interface {
	// Watch records a player's heartbeat.
	Watch(audience.Heartbeat)
}

// Assets proxies remote images and captions. assets.Assets implements it.
type Assets interface {
	// Picture returns the image at url and its content type.
	Picture(ctx context.Context, url string) (data []byte, kind string, err error)
	// Caption returns the captions at url as sanitized WebVTT.
	Caption(ctx context.Context, url string) ([]byte, error)
}

// Downloads describes replays as single MP4 files.
type Downloads interface {
	// Size returns the size in bytes of a replay's file as this node serves it, or 0 if the size is
	// unknown. The recording may be stored on any node. Size is called for every video in a reply,
	// so it should answer from memory.
	Size(v *catalog.Video) int64
}

// Follows stores follow relationships. follows.Follows implements it.
type Follows interface {
	// Followers and Following return a page and the total number of matches.
	Followers(context.Context, follows.Filter) ([]follows.Follow, int, error)
	Following(context.Context, follows.Filter) ([]follows.Follow, int, error)
	// Count returns a local actor's numbers of followers and follows.
	Count(ctx context.Context, local string) (followers, following int, err error)
	// HowMany returns the follower counts of local channels, by name.
	HowMany(ctx context.Context, locals ...string) (map[string]int, error)
	// Stands returns the state of this instance's follow of each remote actor, by actor ID.
	Stands(ctx context.Context, actors ...string) (map[string]follows.State, error)
	// Unfollowed removes a remote follower of a local actor.
	Unfollowed(ctx context.Context, remote, local, activity string) error
}

// Flows runs the ActivityPub follow protocol: it changes a follow and notifies the remote actor.
// flows.Flows implements it. A rejected request returns a *state.Refusal.
type Flows interface {
	FollowHost(ctx context.Context, host string) (follows.Follow, error)
	FollowActor(ctx context.Context, handle string) (follows.Follow, error)
	Unfollow(ctx context.Context, id int64) error
	Accept(ctx context.Context, id int64) error
	Reject(ctx context.Context, id int64) error
}

// Nodes reports the status of the cluster's nodes. nodes.Board implements it.
type Nodes interface {
	// Picture returns a snapshot of the status of all nodes.
	Picture(context.Context) (nodes.Picture, error)
	// Watching returns a video's viewers on all nodes and remote instances, given the number of
	// viewers on this node. Watching is called for every video in a reply, so it should answer from
	// memory.
	Watching(video string, local int) int
}

// Node reports the status of this cluster node.
type Node interface {
	Status() NodeStatus
}

// NodeStatus is the status of a node's replicated state.
type NodeStatus struct {
	Node     string // this node's ID
	Leader   string // the leader's ID, or "" while there is no leader
	Term     uint64 // current Raft term
	Applied  uint64 // index of the last applied Raft log entry
	DiskFull bool
	Error    string // why the node cannot accept writes, or ""
	Started  time.Time
	// CommandSet is the newest command set that every node supports, such as state.CommandSet050.
	CommandSet int
}
