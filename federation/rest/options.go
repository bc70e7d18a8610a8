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
	"shoal/internal/catalog/faces"
	"shoal/internal/catalog/offline"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/plugins"
	"shoal/internal/catalog/podcasts"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/catalog/subscriptions"
	"shoal/internal/live/audience"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/network/nodes"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/trim"
)

// Options are what an API is made of. All must be given but those that say otherwise.
type Options struct {
	Catalog *catalog.Catalog
	Auth    *auth.Auth
	// Full reports whether this node would refuse a new viewer of a video. May be nil.
	Full      func(*catalog.Video) bool
	Audience  *audience.Audience
	Lives     Lives
	Posters   Posters
	Storage   Storage
	Remarks   Remarks
	Faces     *faces.Faces
	Playlists *playlists.Playlists
	Podcasts  *podcasts.Store
	Trims     *trim.Store // may be nil
	Plugins   *plugins.Store
	Webhooks  *webhooks.Store
	// Offline keeps Go live working while Isolated reports that there is no quorum. Both may be nil.
	Offline  *offline.Store
	Isolated func() bool
	// FirstAdmin is nil unless the node is an appliance.
	FirstAdmin FirstAdmin
	// Subscriptions keeps which channels users follow.
	Subscriptions *subscriptions.Subscriptions
	Notices       *notices.Notices
	// Downloads knows the files of replays.
	Downloads Downloads
	Node      Node
	Log       *slog.Logger

	Version string
	Source  string // where the source of this version is, a URL; "" if it is not told
	// PublicURL is the instance's own address, as "https://live.example.org"; "" to go by the Host of each request.
	PublicURL string
	RTMPPort  int // where encoders connect; 0 if this node takes none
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
	// Hosts gives addresses under which other devices reach this node, the best first. May be nil.
	Hosts func() []string
	// FloatingIP returns the cluster's floating IP, or the zero Addr unless a node holds it. May be nil.
	FloatingIP func() netip.Addr
	// Board may be nil. BoardControl is nil unless the node is an appliance, and requires Board.
	Board        Board
	BoardControl BoardControl
	// Mesh may be nil.
	Mesh Mesh
	// Nodes tells how the nodes are, Cluster changes which there are. May be nil, on a node that is alone.
	Nodes   Nodes
	Cluster Cluster
	// Ways lists the nodes for media that are not to be left. May be nil, and gives none on a node that is alone.
	Ways func() []Way
	// Servers may be nil.
	Servers Servers
	// WHEP returns the path of a stream's WHEP endpoint, or the reason why it has none. May be nil.
	WHEP func(media.LiveID) (path, unavailable string)
	// MoQ returns where a viewer can have a stream pushed, or nil. May be nil.
	MoQ func(r *http.Request, id media.LiveID, query string) *shape.MoQ
	// Delivery returns a stream's viewers by transport, on all nodes. May be nil.
	Delivery func(media.LiveID) nodes.Delivery
	// Elsewhere knows more of other instances' videos, Assets has their pictures and captions. May be nil, where there are none.
	Elsewhere Elsewhere
	// Views counts who watches those videos here. May be nil.
	Views  Views
	Assets Assets
	// Finder brings what people look for by its address. May be nil, where there are no other instances.
	Finder Finder
	// SearchIndex searches the fediverse. May be nil.
	SearchIndex SearchIndex
	// FindPlaylist imports the remote playlist at a URL. May be nil.
	FindPlaylist func(ctx context.Context, url string) error
	// InboxStats counts received activities, and MirrorBytes the cached bytes of mirrored videos.
	// Both may be nil.
	InboxStats  func() inbox.Stats
	MirrorBytes func() int64
	// Follows knows who follows whom between instances, Flows does what an admin wants about that, and Deliveries tells whom it
	// cannot reach. Nil for an instance that others do not know.
	Follows    Follows
	Flows      Flows
	Deliveries Deliveries
	// Stranded says, for admins, why others are told nothing though the instance is to meet them; "" if they are.
	Stranded string
	// Mirrors are copies of videos on other instances. Nil for an instance that others do not know.
	Mirrors *mirrors.Mirrors
	// Carried gives the path of a playlist by which this node serves another instance's video, "" if that is better had from there. May be
	// nil.
	Carried func(uuid string) string
	// Moderator is what moderators work with.
	Moderator Moderator
	// Uploads take files. May be nil: then none are taken.
	Uploads Uploads
	// Updates installs appliance updates. It is nil on a standalone node that is not an appliance.
	Updates Updates
	// Declared are the lives of the configuration.
	Declared []media.LiveID
	// Encoders are told, keys and all, to whoever asks. Fill it only on a node that is there to be tried out.
	Encoders []Encoder
}

// Encoder is the way in for one live.
type Encoder struct {
	Live media.LiveID
	Key  string
}

// Lives are the lives on the air. broadcast.Lives is one.
type Lives interface {
	// Get says how a live stands; false for one that has not been on the air for a while.
	Get(media.LiveID) (broadcast.Status, bool)
	// Running lists the lives that an encoder feeds or may come back to.
	Running() []broadcast.Status
	// End ends a broadcast and returns when that is written down. broadcast.ErrNotRunning if there is none.
	End(context.Context, media.LiveID) error
	// EndInterrupted ends a broadcast if there is one and its encoder has disconnected.
	EndInterrupted(context.Context, media.LiveID) error
	// Expel sends an encoder away; the broadcast waits for another.
	Expel(media.LiveID)
}

// Posters keep the pictures of videos. gallery.Gallery is one.
type Posters interface {
	// Get gives a version of a video's picture as JPEG, 280 x 157 or, as preview, 850 x 480; a drawn card if the version is 0
	// or gone.
	Get(v *catalog.Video, version int64, preview bool) ([]byte, error)
	// Put keeps a JPEG or PNG in both sizes under a new version. poster.ErrFormat or poster.ErrSize if it is no good.
	Put(uuid string, picture io.Reader) (version int64, err error)
}

// Storage is where recordings and pictures lie. blob.Store is one.
type Storage interface {
	Disk() blob.Disk
	Usage() int64 // bytes that recordings take
	Remove(session string) error
	RemovePosters(video string) error
}

// Elsewhere is what comes in from other instances. intake.Intake is one.
type Elsewhere interface {
	// Look says that somebody looks at a video. It returns at once.
	Look(v *catalog.Video)
}

// Views tells other instances who watches their videos here. views.Views is one.
type Views interface {
	// Watch takes a player's sign.
	Watch(audience.Sign)
}

// Assets are small files of other instances. assets.Assets is one.
type Assets interface {
	// Picture gives the one at a URL, and its type.
	Picture(ctx context.Context, url string) (data []byte, kind string, err error)
	// Caption gives those at a URL as WebVTT that is safe to show.
	Caption(ctx context.Context, url string) ([]byte, error)
}

// Downloads are replays as one file each.
type Downloads interface {
	// Size is the length in bytes of a replay's file, as a client gets it who asks this node, wherever the recording is; 0 if it is
	// not known. It is called for each video that is shown, so it should answer from memory.
	Size(v *catalog.Video) int64
}

// Follows knows who follows whom. follows.Follows is one.
type Follows interface {
	// Followers and Following list a part, and say how many there are in all.
	Followers(context.Context, follows.Filter) ([]follows.Follow, int, error)
	Following(context.Context, follows.Filter) ([]follows.Follow, int, error)
	// Count says how many follow one of our actors, and how many it follows.
	Count(ctx context.Context, local string) (followers, following int, err error)
	// HowMany says how many follow each of some channels of ours, and Stands how far it is with following others', by their ids.
	HowMany(ctx context.Context, locals ...string) (map[string]int, error)
	Stands(ctx context.Context, actors ...string) (map[string]follows.State, error)
	// Unfollowed forgets a follower of one of ours.
	Unfollowed(ctx context.Context, remote, local, activity string) error
}

// Flows changes who follows whom, and tells the other side. flows.Flows is one. A *state.Refusal says why something is not done.
type Flows interface {
	FollowHost(ctx context.Context, host string) (follows.Follow, error)
	FollowActor(ctx context.Context, handle string) (follows.Follow, error)
	Unfollow(ctx context.Context, id int64) error
	Accept(ctx context.Context, id int64) error
	Reject(ctx context.Context, id int64) error
}

// Deliveries are what is told to other instances.
type Deliveries interface {
	// Health lists the inboxes.
	Health(context.Context) ([]Inbox, error)
}

// Inbox is where another instance takes what it is told.
type Inbox struct {
	Host     string
	Failures int // one after another; 0 if all is well, and then the rest does not matter
	Since    time.Time
	Next     time.Time // when it is tried again
	Error    string    // the last one, for people
}

// Node is this node of the cluster.
type Node interface {
	Status() NodeStatus
}

// NodeStatus is how a node's copy of the state stands.
type NodeStatus struct {
	Node     string
	Leader   string // "" while there is none
	Term     uint64
	Applied  uint64
	DiskFull bool
	Error    string // why the node takes no changes; "" if it does
	Started  time.Time
}
