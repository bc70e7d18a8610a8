package views

import (
	"context"
	"crypto/rsa"
	"log/slog"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/live/audience"
	"shoal/internal/network/fetch"
	"shoal/internal/sys/retry"
)

// Videos looks up local and remote videos. catalog.Catalog implements it.
type Videos interface {
	Video(ctx context.Context, ref string) (catalog.Video, error)
	// VideoElsewhere returns the stored remote video with the given URL.
	VideoElsewhere(ctx context.Context, url string) (catalog.Video, error)
}

// Actors looks up the owners of remote videos. actors.Actors implements it.
type Actors interface {
	Get(ctx context.Context, id string, refresh bool) (*activitypub.Actor, error)
}

// Client sends HTTP requests. fetch.Client implements it.
type Client interface {
	Do(ctx context.Context, r fetch.Request) (*fetch.Response, error)
}

// Options configures a Views.
type Options struct {
	At     activitypub.Addresses // this instance's URLs
	Videos Videos
	Actors Actors
	Client Client
	// Sign signs a request as the local actor with the given URL. Key returns the key of all local
	// actors.
	Sign func(r *http.Request, body []byte, actor string) error
	Key  func(context.Context) (*rsa.PrivateKey, error)
	// Add records views of a local video that a remote instance reported.
	Add func(video string, n int64)
	// Muted, if not nil, reports whether a host is blocked and must not get reports.
	Muted func(ctx context.Context, host string) (bool, error)
	// Now returns the time.
	Now func() time.Time
	// Sane reports whether the system clock is set. Nothing is sent until it is set.
	Sane func() bool
	Log  *slog.Logger
}

// Views exchanges viewer counts with remote instances. It is safe for concurrent use.
type Views struct {
	o            Options
	local        *audience.Audience // local viewers of remote videos
	remote       remoteCounts
	reports      map[string]*report   // by UUID; owned by Run
	backoffUntil map[string]time.Time // when each failing host may be contacted again
}

// New returns a Views.
func New(o Options) *Views {
	return &Views{
		// Use a throwaway registry, because the exported metrics cover only local videos.
		o: o, local: audience.New(audience.DefaultConfig(), prometheus.NewRegistry()),
		remote: newRemoteCounts(), reports: map[string]*report{}, backoffUntil: map[string]time.Time{},
	}
}

// Watch records a heartbeat from a local viewer of a remote video.
func (v *Views) Watch(s audience.Heartbeat) { v.local.Watch(s, v.o.Now()) }

// Run reports local viewers to the origins of remote videos until ctx ends.
func (v *Views) Run(ctx context.Context) error {
	for range retry.Every(ctx, audience.HeartbeatInterval) {
		if v.o.Sane() {
			v.sendReports(ctx)
		}
	}
	return nil
}
