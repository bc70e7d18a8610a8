// Package federation makes an instance a PeerTube-compatible member of the fediverse. It assembles
// and runs the components in its subpackages.
//
// Exported names in these packages use some older terms:
//
//   - At builds this instance's URLs, and a Place is a parsed local URL.
//   - News is the change log. A Teller renders its entries as activities.
//   - A letter is an activity for a single inbox, and Letters is the queue for such activities.
//   - Remarks are comments and ratings, and Faces are avatars and banners.
//   - Facts is the catalog or the replicated state.
//   - Elsewhere means remote. World fetches remote objects, and Shelf stores them.
//   - Take handles an incoming activity, and Sane reports whether the system clock is set.
package federation

import (
	"context"
	"crypto/x509"
	"image/color"
	"log/slog"
	"net/http"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/federation/actors"
	"shoal/federation/delivery"
	"shoal/federation/discussion"
	"shoal/federation/flows"
	"shoal/federation/follows"
	"shoal/federation/inbox"
	"shoal/federation/intake"
	"shoal/federation/interest"
	"shoal/federation/links"
	"shoal/federation/mirrors"
	"shoal/federation/moderation"
	"shoal/federation/publish"
	"shoal/federation/selections"
	"shoal/federation/views"
	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/comments"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/subscriptions"
	"shoal/internal/network/fetch"
	"shoal/internal/network/nodes"
)

// setDomainTimeout bounds the attempt to record the instance's domain at start-up.
const setDomainTimeout = 5 * time.Second

// State is the replicated state and its leadership. *cluster.Node implements it.
type State interface {
	state.Proposer
	state.Reader
	delivery.Leader
	Now() time.Time
}

// Edge serves mirrored videos of remote instances. *edge.Edge implements it.
type Edge interface {
	http.Handler
	// Path returns the local playlist path of a mirrored video, or "".
	Path(uuid string) string
	CachedBytes() int64
	Close()
}

// Options configures a Service.
type Options struct {
	// BaseURL is the instance's public https URL. If it is empty, the Service contacts no remote
	// instance and provides only local comments, subscriptions, playlists and moderation.
	BaseURL string
	// URLIsProvisional means that BaseURL comes from a configuration change that may be rolled
	// back. The domain is then not saved in the replicated state, where other nodes would adopt it,
	// until ConfirmDomain is called.
	URLIsProvisional bool
	Version          string
	Roots            *x509.CertPool // nil for the system's roots
	Private          []netip.Prefix // private networks in which remote instances may be contacted

	State   State
	Catalog *catalog.Catalog
	Faces   *avatars.Store // avatars and banners

	// EarliestTime returns a lower bound for the true time. Nothing is signed while the system
	// clock is far behind that bound.
	EarliestTime func() time.Time
	// Busy reports whether the node is serving live streams, in which case deliveries slow down.
	Busy func() bool
	// Zones, if set, gives the time zones in which streams are announced.
	Zones publish.Zones
	// FinishedUntil is publish.Publisher.FinishedUntil.
	FinishedUntil func(ctx context.Context, stream int64) (time.Time, error)
	// SafetyDelay, if set, returns how far a running stream's remote viewers are behind its source.
	SafetyDelay func(video string) time.Duration
	// ListedSegments returns the number of segments in a running stream's playlist, and whether
	// that number is known.
	ListedSegments func(ctx context.Context, video string) (int, bool)
	// Viewers counts a stream's current viewers on all nodes and remote instances.
	Viewers func(video string) int
	// AddViews records views that a remote instance reported.
	AddViews func(video string, n int64)
	// FileSizes returns the sizes in bytes of a video's download and of its audio-only download, or
	// 0 if unknown.
	FileSizes func(*catalog.Video) (main, audio int64)
	// Qualities lists the downloads of a video's lower qualities.
	Qualities func(*catalog.Video) []links.Quality
	// IsMP3 reports whether a video's audio is MP3.
	IsMP3 func(*catalog.Video) bool
	// MP3Size returns the size of a video's audio as an MP3 file, or 0 if there is none.
	MP3Size func(*catalog.Video) int64
	// PodcastExclusions returns the IDs of the videos to leave out of a channel's podcast feed.
	PodcastExclusions func(ctx context.Context, channel int64) ([]int64, error)
	// Icon and Accent become the Service's fields of those names. They may be nil.
	Icon   func(context.Context) string
	Accent func() (color.RGBA, bool)

	// NewEdge creates the server for mirrored videos, which is mounted at EdgePrefix.
	NewEdge    func(*fetch.Client, *mirrors.Mirrors) (Edge, error)
	EdgePrefix string

	Log     *slog.Logger
	Metrics prometheus.Registerer
}

// Service connects an instance to the fediverse, and holds the stores for comments, subscriptions,
// playlists and moderation.
type Service struct {
	// Icon returns the path of the instance's logo for feeds, or "". It may be set before Mount.
	Icon func(context.Context) string
	// Accent returns the colour of generated podcast artwork, and whether one is set. It may be set
	// before Mount.
	Accent func() (color.RGBA, bool)

	o             Options
	comments      *comments.Store
	moderation    *moderation.Moderation
	subscriptions *subscriptions.Subscriptions
	playlists     *playlists.Playlists
	follows       *follows.Follows

	// suspendedReason explains why federation is suspended, or is "". Federation is suspended when
	// followers know the instance by another domain. It resumes at the next start after an admin
	// has restored that domain or removed all follows.
	suspendedReason string

	// The remaining fields are zero if federation is disabled.
	addrs           activitypub.Addresses
	rules           activitypub.Rules
	client          *fetch.Client
	edgeClient      *fetch.Client // separate, so that a slow segment cannot delay deliveries
	publisher       *publish.Publisher
	actors          *actors.Actors
	discussion      *discussion.Discussion // federates comments and ratings
	mirrors         *mirrors.Exchange
	delivery        *delivery.Delivery
	mirrorAnnouncer *mirrors.Announcer
	views           *views.Views       // exchanges viewer counts
	intake          *intake.Intake     // imports remote videos
	selections      *selections.Syncer // imports remote playlists
	flows           *flows.Flows       // handles incoming activities
	interest        *interest.Syncer   // follows the channels that users subscribe to
	inbox           *inbox.Inbox
	edge            Edge
}

// New builds a Service. The caller must call Run, and call Close after Run has returned.
func New(ctx context.Context, o Options) (*Service, error) {
	s := &Service{
		Icon:          o.Icon,
		Accent:        o.Accent,
		o:             o,
		comments:      comments.New(o.State, o.State),
		moderation:    moderation.New(o.State, o.State),
		subscriptions: subscriptions.New(o.State, o.State),
		playlists:     playlists.New(o.State, o.State),
		follows:       follows.New(o.State, o.State),
	}
	if !s.enabled() {
		return s, nil
	}
	if err := s.buildIdentity(ctx); err != nil {
		return nil, err
	}
	if err := s.buildOutbound(); err != nil {
		s.Close()
		return nil, err
	}
	s.buildInbound()
	return s, nil
}

func (s *Service) enabled() bool { return s.o.BaseURL != "" }

// Run delivers activities and refreshes remote content. It returns nil when ctx ends.
func (s *Service) Run(ctx context.Context) error {
	if !s.enabled() {
		<-ctx.Done()
		return nil
	}
	loops := []func(context.Context) error{s.intake.Run}
	if s.suspendedReason == "" {
		loops = append(loops, s.views.Run, s.delivery.Run, s.selections.Run, s.interest.Run, s.mirrorAnnouncer.Run)
	}
	g, ctx := errgroup.WithContext(ctx)
	for _, loop := range loops {
		g.Go(func() error { return loop(ctx) })
	}
	return g.Wait()
}

// Close closes the connections to remote instances.
func (s *Service) Close() {
	if s.edge != nil {
		s.edge.Close()
	}
	if s.enabled() {
		s.client.Close()
		s.edgeClient.Close()
	}
}

// RemoteViewers returns the viewer counts that remote instances have reported to this node.
func (s *Service) RemoteViewers() []nodes.RemoteViewerCount {
	if !s.enabled() {
		return nil
	}
	return s.views.SharedViewerCounts()
}
