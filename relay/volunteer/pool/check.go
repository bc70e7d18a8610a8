package pool

import (
	"context"
	"slices"
	"time"

	"shoal/internal/media"
	"shoal/internal/sys/health"
	"shoal/relay/volunteer/link"
)

// relayLost is a warning, because the relay's viewers return to the servers.
var relayLost = &health.Reason{
	Code:        "relay_lost",
	Warning:     true,
	Grace:       10 * time.Second,
	Dismissible: true,
	Page:        "/admin/internet#relays",
}

// Broadcasts lists the broadcasts that a node ingests.
type Broadcasts interface {
	LocalStreams() []media.LiveID
}

// Check reports the relays that forward this node's broadcasts. A volunteer's machine is often off, so
// a relay is reported as lost only if it disappears during a broadcast that it was forwarding.
func (p *Pool) Check(local Broadcasts) health.Check {
	c := &checker{pool: p, local: local}
	return health.Check{Name: "relays", Scope: health.OfBroadcast, Reasons: []*health.Reason{relayLost}, Observe: c.observe}
}

// checker remembers which relays have forwarded each open broadcast.
type checker struct {
	pool      *Pool
	local     Broadcasts
	forwarded map[forwarding]bool
}

type forwarding struct {
	stream media.LiveID
	relay  string
}

func (c *checker) observe(ctx context.Context) ([]health.Result, error) {
	streams := c.local.LocalStreams()
	if len(streams) == 0 {
		c.forwarded = nil
		return nil, nil
	}
	invited, err := c.pool.setting(ctx)
	if err != nil {
		return nil, err
	}
	if invited == nil {
		return nil, nil
	}
	reports := map[string]*link.Report{}
	for _, s := range c.pool.list() {
		reports[s.id] = s.report.Load()
	}
	var results []health.Result
	forwarded := map[forwarding]bool{}
	for _, stream := range streams {
		for _, relay := range invited.Relays {
			key := forwarding{stream: stream, relay: relay.ID}
			report := reports[relay.ID] // nil if the relay is not connected
			var r health.Result
			switch {
			case report == nil && c.forwarded[key]:
				r = relayLost.Broken(string(stream), "")
			case report != nil && receivesStream(report, stream):
				r = health.Kept(string(stream)) // the result for "all is well"
			default:
				continue
			}
			forwarded[key] = true
			r.Item, r.Detail = relay.ID, relay.Name // only administrators see a relay's name
			results = append(results, r)
		}
	}
	c.forwarded = forwarded
	return results, nil
}

// receivesStream reports whether a relay lists a stream among those that it receives.
func receivesStream(report *link.Report, stream media.LiveID) bool {
	return slices.ContainsFunc(report.Places, func(p link.Place) bool { return p.Stream == stream })
}
