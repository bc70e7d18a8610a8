package delivery

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/federation/publish"
	"shoal/internal/catalog"
	"shoal/internal/network/fetch"
)

// maxURL is the maximum length of a URL, as in PeerTube's validators.
const maxURL = 2000

// Leader reports whether this node leads the cluster. cluster.Node implements it.
type Leader interface {
	// Leads reports whether this node is the leader.
	Leads() bool
	// Changed returns a channel that is closed when leadership may have changed.
	Changed() <-chan struct{}
	// Consistent waits until this node has applied every write acknowledged before the call.
	Consistent(ctx context.Context) error
}

// Catalog is the part of the catalog that delivery uses.
type Catalog interface {
	// News returns the change log entries after the given sequence number.
	News(ctx context.Context, after int64, limit int) ([]catalog.News, error)
	// LastNews returns the latest sequence number in the change log.
	LastNews(ctx context.Context) (int64, error)
	Videos(ctx context.Context, f catalog.VideoFilter) (videos []catalog.Video, total int, err error)
}

// Follows lists the followers that receive public changes. follows.Follows implements it.
type Follows interface {
	// Audience lists the inboxes of all accepted followers.
	Audience(ctx context.Context) ([]follows.Receiver, error)
	// Followers returns a page of incoming follows and the total number of matches.
	Followers(ctx context.Context, by follows.Filter) ([]follows.Follow, int, error)
	// Forget removes all follows that involve a remote actor.
	Forget(ctx context.Context, remoteActor string) error
}

// Teller builds the activities that announce a change. Tell renders a change log entry as zero or
// more messages, using the current state. The cursor is the receiving inbox's position in the log.
// The inbox does not know the changed object yet if n.Since > cursor. Tell must use the cursor only
// for that comparison, because the messages are cached and shared between inboxes. Tell may be
// slow. publish.Publisher implements it.
type Teller interface {
	Tell(ctx context.Context, n catalog.News, cursor int64) ([]publish.Message, error)
}

// Client sends HTTP requests. fetch.Client implements it.
type Client interface {
	Do(ctx context.Context, r fetch.Request) (*fetch.Response, error)
}

// Options configures a Delivery.
type Options struct {
	Proposer state.Proposer
	Facts    state.Reader // the replicated state
	Leader   Leader
	Catalog  Catalog
	Follows  Follows
	Teller   Teller
	Client   Client
	// Sign signs a request as the local actor with the given URL.
	Sign func(r *http.Request, body []byte, actor string) error
	// Actor, if not nil, builds the local actor with the given name. Followers are then sent the
	// new signing key after it is replaced. Facts must include the catalog and the comments.
	Actor func(ctx context.Context, name string) (*activitypub.Actor, error)
	// IsWithdrawn, if not nil, is asked before each attempt to send a direct activity. If it returns
	// true, the activity is dropped.
	IsWithdrawn func(ctx context.Context, body []byte) (bool, error)
	// Now returns the time.
	Now func() time.Time
	// Sane reports whether the system clock is set. Nothing is sent until it is set.
	Sane func() bool
	// Random returns numbers from 0 to 1 for retry jitter.
	Random func() float64
	// Busy, if not nil, reports whether this node has live streams, in which case delivery slows
	// down.
	Busy func() bool
	// Hosts is the number of hosts contacted concurrently. The default is 32.
	Hosts int

	// Viewers, if not nil, counts a stream's current viewers on all nodes. The count is sent to
	// followers.
	Viewers func(video string) int
	// At builds this instance's URLs.
	At activitypub.Addresses

	Log     *slog.Logger
	Metrics prometheus.Registerer
}

// Delivery sends activities to remote instances. It is safe for concurrent use.
type Delivery struct {
	o        Options
	metrics  *metrics
	contacts *lru.Cache[string, time.Time] // when RetryOnContact last retried each host
}

// New returns a Delivery. Register must have been called on the registry behind o.Proposer.
func New(o Options) (*Delivery, error) {
	if o.Hosts == 0 {
		o.Hosts = 32
	}
	m, err := newMetrics(o.Metrics)
	if err != nil {
		return nil, err
	}
	contacts, _ := lru.New[string, time.Time](maxContacts) // the size is positive
	return &Delivery{o, m, contacts}, nil
}

// Post queues a direct activity, which goes to a single inbox and is signed by a local actor. It
// returns when the activity is committed. Direct activities to an inbox are delivered in order and
// dropped after a week of failures. Post returns ErrInvalid or ErrFull if it cannot queue the
// activity.
func (d *Delivery) Post(ctx context.Context, inbox, actor string, body []byte) error {
	_, err := d.o.Proposer.Propose(ctx, queueDirect{activitypub.HostOf(inbox), inbox, actor, body})
	return err
}

// Run delivers activities whenever this node is the leader. It returns when ctx ends.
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
