package delivery

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/federation/publish"
	"shoal/internal/catalog"
	"shoal/internal/network/fetch"
)

// maxURL is how long an address may be, as in the field's validators.
const maxURL = 2000

// Leader says whether this node leads the cluster. cluster.Node is one.
type Leader interface {
	Leads() bool
	// Changed is closed when that may have changed.
	Changed() <-chan struct{}
	// Consistent waits until this node's state holds everything that was acknowledged before.
	Consistent(ctx context.Context) error
}

// Catalog is what delivery needs of the catalog.
type Catalog interface {
	News(ctx context.Context, after int64, limit int) ([]catalog.News, error)
	LastNews(ctx context.Context) (int64, error)
	Videos(ctx context.Context, f catalog.VideoFilter) (videos []catalog.Video, total int, err error)
}

// Follows is who gets news. follows.Follows is one.
type Follows interface {
	Audience(ctx context.Context) ([]follows.Receiver, error)
	Followers(ctx context.Context, by follows.Filter) ([]follows.Follow, int, error)
	Forget(ctx context.Context, remoteActor string) error
}

// Teller makes the messages of a piece of news, from the facts of now, for an inbox that has had the news up to a cursor; there may
// be none. They depend on whether n.Since is after the cursor, and not else on it. Tell may take a while. publish.Publisher is one.
type Teller interface {
	Tell(ctx context.Context, n catalog.News, cursor int64) ([]publish.Message, error)
}

// Client makes requests. fetch.Client is one.
type Client interface {
	Do(ctx context.Context, r fetch.Request) (*fetch.Response, error)
}

// Options are what Delivery is made of.
type Options struct {
	Proposer state.Proposer
	Facts    state.Reader
	Leader   Leader
	Catalog  Catalog
	Follows  Follows
	Teller   Teller
	Client   Client
	// Sign signs a request in the name of one of our actors, by its URL.
	Sign func(r *http.Request, body []byte, actor string) error
	// Now is the time, and Sane whether it can be relied upon: until then nothing is sent.
	Now  func() time.Time
	Sane func() bool
	// Random gives numbers from 0 to 1, by which attempts are spread.
	Random func() float64
	// Busy, which may be nil, says whether there are lives on this node: others are told more slowly then.
	Busy func() bool
	// Hosts is how many hosts are talked to at once; 0 for 32.
	Hosts int

	// Viewers, which may be nil, counts who watches a live now, on all nodes: its followers are told. At makes the addresses for that.
	Viewers func(video string) int
	At      activitypub.Addresses

	Log     *slog.Logger
	Metrics prometheus.Registerer
}

// Delivery tells other instances. Safe for concurrent use.
type Delivery struct {
	o       Options
	metrics *metrics
}

// New makes one. The commands of Register must be known to whoever takes the proposals.
func New(o Options) (*Delivery, error) {
	if o.Hosts == 0 {
		o.Hosts = 32
	}
	m, err := newMetrics(o.Metrics)
	if err != nil {
		return nil, err
	}
	return &Delivery{o, m}, nil
}

// Post has a letter delivered: an activity for one inbox alone, signed in the name of one of our actors. It returns when the letter
// is in the state. Letters to an inbox are delivered in their order, and given up after a week. ErrInvalid, or ErrFull.
func (d *Delivery) Post(ctx context.Context, inbox, actor string, body []byte) error {
	_, err := d.o.Proposer.Propose(ctx, post{activitypub.HostOf(inbox), inbox, actor, body})
	return err
}

// Run delivers while this node leads, until ctx ends.
func (d *Delivery) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		changed := d.o.Leader.Changed()
		if d.o.Leader.Leads() {
			d.lead(ctx)
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return nil
}
