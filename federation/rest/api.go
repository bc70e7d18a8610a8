package rest

import (
	"context"
	"log/slog"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"shoal/federation/delivery"
	"shoal/internal/api"
	"shoal/internal/api/appliance"
	"shoal/internal/api/cdn"
	"shoal/internal/api/cluster"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/offline"
	"shoal/internal/catalog/sharing"
	"shoal/internal/event/collections"
	"shoal/internal/live/audience"
	"shoal/internal/media"
	"shoal/internal/network/nodes"
	"shoal/internal/sys/memo"
)

// API serves the HTTP API. It is safe for concurrent use.
type API struct {
	Options
	catalog  *catalog.Catalog
	auth     *auth.Auth
	audience *audience.Audience
	log      *slog.Logger
	server   *api.Server
	cdn      *cdn.CDN // nil without Options.SiteConfig

	talks       talkSource                    // nil without UseTalks
	schedules   scheduleSource                // nil without UsePlans
	programs    programSource                 // nil without UsePlans
	collections *collections.Store            // nil without UseCollections
	sessionEnds memo.Cache[string, time.Time] // by session UUID

	listeners    atomic.Pointer[Listeners]
	certified    certifiedNames
	liveCaptions captionLanguages // nil without UseLiveCaptions
	updateCheck  bool             // see UseUpdateCheck
	grants       *grants.Registry // has no kinds without UseGrants
	awaitCut     cutFinder        // nil without UseCuts
	line         LineFunc         // nil without UseLine
	sharing      *sharing.Store

	passwordHashSlots *api.Slots // limits concurrent hashing of video passwords
	signupLimiter     addressLimiter
	commentLimiter    *userLimiter // limits comments, ratings and reports
	lookupLimiter     *userLimiter // limits remote lookups
	avatarLimiter     *userLimiter // limits avatar and banner uploads
	createLimiter     *userLimiter // limits creating streams, channels, playlists and captions
}

// MaxBody is the largest body in bytes that an operation accepts, apart from uploads (see
// IsUpload). The HTTP server must allow this size.
const MaxBody = api.MaxTextBytes + 2*api.MaxImageBytes + api.FormOverhead

// passwordSlots is the number of requests that may hash video passwords at the same time. Logins
// share package auth's hashing queue with these requests. Each request hashes one password at a
// time, so this limit keeps the rest of the queue free for logins.
const passwordSlots = 2

// cachedSessionEnds is the number of broadcasts whose end times are cached. A list of upcoming
// streams needs one end time per stream, and has at most 100 streams.
const cachedSessionEnds = 128

// Prefixes are the paths at which an API must be mounted.
var Prefixes = []string{"/api/v1/", "/lazy-static/"}

// New returns an API. It fails if the public URL is invalid.
func New(o Options) (*API, error) {
	a := &API{
		Options:           o,
		catalog:           o.Catalog,
		auth:              o.Auth,
		audience:          o.Audience,
		log:               o.Log,
		sharing:           sharing.New(o.Catalog, o.SiteConfig),
		grants:            &grants.Registry{},
		sessionEnds:       memo.New[string, time.Time](cachedSessionEnds),
		passwordHashSlots: api.NewSlots(passwordSlots, "The server is busy processing other video passwords. Try again in a moment."),
		commentLimiter:    newUserLimiter(commentBurst, commentInterval),
		lookupLimiter:     newUserLimiter(lookupBurst, lookupInterval),
		avatarLimiter:     newUserLimiter(avatarBurst, avatarInterval),
		createLimiter:     newUserLimiter(createBurst, createInterval),
	}
	if o.SiteConfig != nil {
		a.cdn = cdn.New(o.SiteConfig)
	}
	if a.Offline == nil {
		// Without a file path, the store keeps its changes in memory.
		a.Offline = offline.Open(o.Catalog, "", o.Log)
	}
	if a.Isolated == nil {
		a.Isolated = func() bool { return false }
	}
	var err error
	a.server, err = api.New(api.Options{
		Catalog: o.Catalog, Auth: o.Auth, Settings: o.Settings, JobStatus: a.jobStatus, SiteConfig: o.SiteConfig,
		PublicURL: o.PublicURL, Version: o.Version, Errors: errorMap, Log: o.Log,
		CommandSet: func() int { return a.Node.Status().CommandSet },
		NewState:   func(c *api.Call) any { return &call{Call: c, api: a} },
		Audit:      func(c *api.Call) error { return callOf(c).audit() },
	})
	if err != nil {
		return nil, err
	}
	a.server.Add(a.allOperations()...)
	return a, nil
}

// Mount adds the routes of features under /api/v1/shoal. Despite its name, AnySetting is the
// interface api.Routes, so any feature that lists operations can be mounted. Mount must be called
// before the API serves requests.
func (a *API) Mount(settings ...AnySetting) { a.server.Mount(settings...) }

// ServeHTTP answers a request.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) { a.server.ServeHTTP(w, r) }

func (a *API) nodeID() string { return a.Node.Status().Node }

// clusterStatus returns the status of all nodes. A standalone node reports only itself.
func (a *API) clusterStatus(ctx context.Context) (nodes.Picture, error) {
	if a.Nodes != nil {
		return a.Nodes.Picture(ctx)
	}
	s := a.Node.Status()
	return nodes.Picture{
		Self: s.Node, Leader: s.Leader, Quorum: s.Error == "",
		Nodes: []nodes.Node{{
			Member: nodes.Member{ID: s.Node, Role: nodes.Media, Version: a.Version},
			Vote:   nodes.Voter, Leader: s.Leader == s.Node, Alive: true,
		}},
	}, nil
}

// jobStatus returns the status of the background jobs that run for one of a stream's settings.
func (a *API) jobStatus(ctx context.Context, stream media.LiveID, name string) (all []api.JobStatus) {
	for _, j := range a.Jobs.Status(ctx, stream, name) {
		all = append(all, api.JobStatus{
			Part: j.Part, State: string(j.State), Since: api.OptionalTime(j.Since), Node: j.Node, Reason: j.Reason, Error: j.Error,
		})
	}
	return all
}

// allOperations lists all routes that the API serves by itself. The function peertube puts routes
// under /api/v1, and api.Native puts them under /api/v1/shoal.
func (a *API) allOperations() []api.Operation {
	return slices.Concat(
		peertube(a.oauthOperations()...),
		peertube(a.meOperations()...),
		peertube(a.subscriptionOperations()...),
		peertube(a.notificationOperations()...),
		peertube(a.userOperations()...),
		peertube(a.videoOperations()...),
		peertube(a.uploadOperations()...),
		peertube(a.captionOperations()...),
		peertube(a.liveOperations()...),
		peertube(a.commentOperations()...),
		peertube(a.channelOperations()...),
		peertube(a.accountOperations()...),
		peertube(a.avatarOperations()...),
		peertube(a.playlistOperations()...),
		peertube(a.instanceOperations()...),
		peertube(a.followOperations()...),
		peertube(a.redundancyOperations()...),
		peertube(a.abuseOperations()...),
		peertube(a.blockOperations()...),
		peertube(a.registrationOperations()...),
		api.Native(a.moderationOperations()...),
		peertube(a.searchOperations()...),
		peertube(a.collaboratorOperations()...),
		api.Native(appliance.BoardRoutes{Node: a.nodeID, Board: a.Board, BoardControl: a.BoardControl}.Operations()...),
		api.Native(appliance.CaptureOperations(a.CaptureDevices)...),
		api.Native(a.nodeOperations()...),
		api.Native(a.playbackOperations()...),
		api.Native(a.sessionOperations()...),
		api.Native(a.studioOperations()...),
		api.Native(a.adminOperations()...),
		api.Native(cluster.Routes{Node: a.nodeID, Snapshot: a.clusterStatus, Manager: a.Cluster}.Operations()...),
		api.Native(delivery.Routes{Federated: a.Flows != nil, Stranded: a.Stranded, Deliveries: a.Deliveries}.Operations()...),
		api.Native(a.Mirrors.Operations()...),
		api.Native(appliance.ClaimRoutes{FirstAdmin: a.FirstAdmin}.Operations()...),
		api.Native(a.eventOperations()...),
		api.Native(cluster.ServerOperations(a.Servers)...),
		api.Native(appliance.UpdateRoutes{Node: a.nodeID, Updates: a.Updates}.Operations()...),
		api.Native(a.Podcasts.Operations()...),
		// The function applies the per-user rate limit for creating content.
		api.Native(a.Plugins.Operations(func(c *api.Call) error { return a.createLimiter.allow(c.User.ID, c.Now) })...),
		api.Native(a.Webhooks.Operations()...),
		a.thumbnailOperations(),
		a.captionFileOperations(),
		a.avatarFileOperations(),
		a.searchImageOperations(),
	)
}
