package servers

import (
	"context"
	"fmt"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/sys/health"
)

const (
	// maxLateness is how long a node that follows a stream may receive none of its media.
	maxLateness = 6 * time.Second
	// inspectTimeout limits the question to the ingest node whether the stream has media at all.
	inspectTimeout = time.Second
)

// deliveryFailed is a warning, because viewers move to another server. It is not emailed, because an
// unreachable server has its own alert.
var deliveryFailed = &health.Reason{
	Code:        "delivery_failed",
	Warning:     true,
	Grace:       10 * time.Second,
	Dismissible: true,
	Page:        "/admin/nodes",
}

// observeDelivery reports whether each node receives the broadcasts that its viewers watch. The ingest
// node reports the nodes that it cannot reach, and expects the others to report themselves.
func (c Cluster) observeDelivery(ctx context.Context) ([]health.Result, error) {
	if !c.Agent.Several() || !c.Agent.Carries() {
		return nil, nil
	}
	var results []health.Result
	for _, s := range c.Lives.Running() {
		switch {
		case s.RehearsalOf != "": // rehearsals are not checked
		case s.Node == c.Agent.ID():
			results = append(results, c.expectedDeliveries(&s)...)
		case c.Agent.Alive(s.Node):
			results = append(results, c.reception(ctx, &s).For(c.Agent.ID(), c.Agent.Name()))
		}
	}
	return results, nil
}

// expectedDeliveries returns a result for each other node that could serve a local broadcast. An
// offline node has failed. An online node gets a placeholder (health.Expected) for its own report.
func (c Cluster) expectedDeliveries(s *broadcast.Status) (results []health.Result) {
	online, offline := c.Agent.MediaNodes()
	for _, node := range online {
		if node.ID != c.Agent.ID() {
			results = append(results, health.Expected(string(s.ID)).For(node.ID, node.Name))
		}
	}
	for _, node := range offline {
		// Skip a node that has never connected (node.Expected), a venue's node that may be switched
		// off, and the public server, whose Internet connection has its own check.
		mayBeSwitchedOff := c.Agent.AtVenue(node.ID) && !c.Agent.AtVenue(c.Agent.ID())
		if node.Expected || mayBeSwitchedOff || node.ID == c.Streams.PublicServer() {
			continue
		}
		results = append(results, deliveryFailed.Broken(string(s.ID), "The server is unreachable.").For(node.ID, node.Name))
	}
	return results
}

// reception judges how this node receives another node's broadcast.
func (c Cluster) reception(ctx context.Context, s *broadcast.Status) health.Result {
	id := string(s.ID)
	_, isFollowed := c.Relay.Following()[s.ID]
	if !isFollowed || s.Info.Updated.IsZero() || c.Lives.IsPaused(s.ID) {
		return health.NotDue(id)
	}
	sinceLastMedia := time.Since(s.Info.Updated)
	if sinceLastMedia < maxLateness {
		r := health.Kept(id)
		r.Values = map[string]float64{"lateSeconds": sinceLastMedia.Round(100 * time.Millisecond).Seconds()}
		return r
	}
	// Do not judge a stream that this node plays with a safety delay (Playout is set), or that
	// reaches it from a venue while it is not at one itself.
	if s.Playout != nil || !c.Agent.AtVenue(c.Agent.ID()) && c.Agent.AtVenue(s.Node) {
		return health.NotDue(id) // the venue's board checks its line to this server
	}
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	// Ask the ingest node whether there is any media to deliver. Without an answer, the source
	// counts as not running.
	source, _ := c.Controller.Inspect(ctx, s.ID)
	if source.State != broadcast.Running || source.Vitals.BitRate == 0 && !source.Fallback {
		return health.NotDue(id) // the source has its own check
	}
	return deliveryFailed.Broken(id, fmt.Sprintf("The server has received nothing for %.0f s.", sinceLastMedia.Seconds()))
}
