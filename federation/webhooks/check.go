package webhooks

import (
	"context"
	"fmt"
	"slices"
	"time"

	"shoal/internal/network/outage"
	"shoal/internal/sys/health"
)

// webhookFailed is the health warning for a webhook that does not receive its events.
var webhookFailed = &health.Reason{
	Code:         "webhook_failed",
	Warning:      true,
	Page:         "/admin/automation#webhook-list",
	EmailedSince: health.Release070,
	EmailDelay:   15 * time.Minute,
}

// outageReasons lists the results of failureReason that a missing Internet connection can cause.
var outageReasons = []string{"dns", "timeout", "tls", "connection"}

// attemptsQuery selects a webhook's attempted deliveries, from the newest back to the latest success.
const attemptsQuery = `SELECT id, event, at, state, attempts, next_at, status, reason FROM webhook_delivery
	WHERE webhook = ?1 AND attempts > 0 AND reason <> 'disabled' AND id >=
		coalesce((SELECT id FROM webhook_delivery WHERE webhook = ?1 AND state = 'delivered' ORDER BY id DESC LIMIT 1), 0)
	ORDER BY id DESC`

// Check reports whether each enabled webhook has received its latest event. The attempts are
// replicated, so all nodes report the same.
func (s *Store) Check() health.Check {
	c := &checker{store: s}
	return health.Check{Name: "webhooks", Reasons: []*health.Reason{webhookFailed}, Observe: c.observe}
}

// checker caches its results. It computes them again only when index, which is the version of the
// replicated state, has changed.
type checker struct {
	store   *Store
	index   uint64
	results []health.Result
}

func (c *checker) observe(ctx context.Context) ([]health.Result, error) {
	index := c.store.reader.Index()
	if index == c.index {
		return c.results, nil
	}
	enabled, err := query(ctx, c.store, scanWebhook, `SELECT id, name, url, events, enabled FROM webhook WHERE enabled`)
	if err != nil {
		return nil, err
	}
	var results []health.Result
	for _, w := range enabled {
		attempted, err := query(ctx, c.store, scanDelivery, attemptsQuery, w.ID)
		if err != nil {
			return nil, err
		}
		results = append(results, resultOf(w.ID, attempted).Named(w.Name))
	}
	c.index, c.results = index, results
	return results, nil
}

// resultOf judges a webhook by the rows of attemptsQuery.
func resultOf(id string, attempted []Delivery) health.Result {
	switch {
	case len(attempted) == 0:
		return health.NotDue(id) // nothing has been sent yet
	case attempted[0].State == Delivered:
		return health.Kept(id) // the latest event has arrived
	case slices.ContainsFunc(attempted, needsAttention):
		return webhookFailed.Broken(id, describeFailure(attempted[0]))
	}
	// The latest attempt has failed, but no failure needs attention yet, so report it as waiting.
	return outage.Waiting(id, describeFailure(attempted[0]))
}

// needsAttention reports whether a delivery's failures deserve a warning. Normally that is so once
// the delivery has been given up (state Failed), or has failed more than once. If an Internet
// outage could be the cause, it is so only once the delivery has been given up, and never for a
// test event.
func needsAttention(d Delivery) bool {
	if slices.Contains(outageReasons, d.Reason) {
		return d.State == Failed && d.Event != Test
	}
	return d.State == Failed || d.State == Pending && d.Attempts > 1
}

func describeFailure(d Delivery) string {
	if d.Status != 0 {
		return fmt.Sprintf("%s: HTTP %d", d.Event, d.Status)
	}
	return fmt.Sprintf("%s: no response (%s)", d.Event, d.Reason)
}
