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
)

// Videos knows what is watched. catalog.Catalog is one.
type Videos interface {
	Video(ctx context.Context, ref string) (catalog.Video, error)
	VideoElsewhere(ctx context.Context, url string) (catalog.Video, error)
}

// Actors knows whose the videos are. actors.Actors is one.
type Actors interface {
	Get(ctx context.Context, id string, fresh bool) (*activitypub.Actor, error)
}

// Client makes requests. fetch.Client is one.
type Client interface {
	Do(ctx context.Context, r fetch.Request) (*fetch.Response, error)
}

// Options are what a Views is made of.
type Options struct {
	At     activitypub.Addresses // this instance's
	Videos Videos
	Actors Actors
	Client Client
	// Sign signs a request in the name of one of our actors, by its URL; Key is that of all of them.
	Sign func(r *http.Request, body []byte, actor string) error
	Key  func(context.Context) (*rsa.PrivateKey, error)
	// Add has views of a video of ours kept that others have counted.
	Add func(video string, n int64)
	// Muted, which may be nil, says whether a host is told nothing.
	Muted func(ctx context.Context, host string) (bool, error)
	// Now is the time, and Sane whether it can be relied upon: until then nothing is told.
	Now  func() time.Time
	Sane func() bool
	Log  *slog.Logger
}

// Views knows who watches across instances. Safe for concurrent use.
type Views struct {
	o       Options
	here    *audience.Audience // who watches others' videos here
	ledger  ledger
	reports map[string]*report // Run's, by UUID
	rests   map[string]time.Time
}

// New makes a Views.
func New(o Options) *Views {
	return &Views{
		o: o, here: audience.New(audience.DefaultConfig(), prometheus.NewRegistry()), // the metrics are of those who watch what is here
		ledger: newLedger(), reports: map[string]*report{}, rests: map[string]time.Time{},
	}
}

// Watch takes a sign of somebody who watches another instance's video here.
func (v *Views) Watch(s audience.Sign) { v.here.Watch(s, v.o.Now()) }

// Run tells others who watches their videos here, until ctx ends.
func (v *Views) Run(ctx context.Context) error {
	tick := time.NewTicker(audience.Beat)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if ctx.Err() == nil && v.o.Sane() {
			v.round(ctx)
		}
	}
}
