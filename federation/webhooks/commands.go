package webhooks

import (
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// Raft commands enforce these limits, so changing one requires a new command.
const (
	maxWebhooks     = 10
	deadAirInterval = time.Minute // an identical dead air event within this interval is dropped
)

// ErrLimit is returned when the maximum number of webhooks already exists.
var ErrLimit = &state.Refusal{Code: "webhook_limit", Text: "You can have at most 10 webhooks. Delete one first."}

// execChange runs a statement. If the statement affects no row, it returns the given refusal, which
// may be nil.
func execChange(tx *state.Tx, refusal error, query string, args ...any) error {
	if err := tx.RequireTable("webhook"); err != nil {
		return err
	}
	return tx.Change(refusal, query, args...)
}

// createWebhook is the command that adds a webhook, or fails with ErrLimit.
type createWebhook struct {
	ID     string `json:"id"`
	Name   string `json:"name"`
	URL    string `json:"url"`
	Secret string `json:"secret"`
	Events string `json:"events"`
	Origin string `json:"origin"`
}

func (createWebhook) Kind() string { return "webhooks.create/1" }

func (c createWebhook) Apply(tx *state.Tx) (any, error) {
	// Repeating the command must succeed. The count therefore leaves out this webhook, and the
	// conflict clause touches the existing row, so that the statement still affects a row.
	return nil, execChange(tx, ErrLimit, `INSERT INTO webhook (id, name, url, secret, events, enabled, origin, created)
		SELECT ?1, ?2, ?3, ?4, ?5, 1, ?6, ?7 WHERE (SELECT count(*) FROM webhook WHERE id <> ?1) < ?8
		ON CONFLICT DO UPDATE SET name = ?2`,
		c.ID, c.Name, c.URL, c.Secret, c.Events, c.Origin, tx.Now().UnixMilli(), maxWebhooks)
}

// updateWebhook is the command that updates a webhook. Nil fields are left unchanged.
type updateWebhook struct {
	ID      string  `json:"id"`
	Name    *string `json:"name,omitempty"`
	URL     *string `json:"url,omitempty"`
	Secret  *string `json:"secret,omitempty"`
	Events  *string `json:"events,omitempty"`
	Enabled *bool   `json:"enabled,omitempty"`
}

func (updateWebhook) Kind() string { return "webhooks.update/1" }

func (c updateWebhook) Apply(tx *state.Tx) (any, error) {
	if err := execChange(tx, catalog.ErrNotFound, `UPDATE webhook SET name = coalesce(?, name), url = coalesce(?, url),
		secret = coalesce(?, secret), events = coalesce(?, events), enabled = coalesce(?, enabled) WHERE id = ?`,
		c.Name, c.URL, c.Secret, c.Events, c.Enabled, c.ID); err != nil {
		return nil, err
	}
	switch {
	case c.Enabled != nil && !*c.Enabled: // disabling cancels the pending deliveries
		return nil, execChange(tx, nil, `UPDATE webhook_delivery SET state = 'failed', status = 0, reason = 'disabled'
			WHERE webhook = ? AND state = 'pending'`, c.ID)
	case c.URL != nil: // a corrected URL need not wait for the next retry
		return nil, execChange(tx, nil, `UPDATE webhook_delivery SET next_at = 0 WHERE webhook = ? AND state = 'pending'`, c.ID)
	}
	return nil, nil
}

// removeWebhook is the command that deletes a webhook.
type removeWebhook struct {
	ID string `json:"id"`
}

func (removeWebhook) Kind() string { return "webhooks.remove/1" }

func (c removeWebhook) Apply(tx *state.Tx) (any, error) {
	return nil, execChange(tx, catalog.ErrNotFound, `DELETE FROM webhook WHERE id = ?`, c.ID)
}

// sendTest is the command that queues a test event for one webhook.
type sendTest struct {
	ID string `json:"id"`
}

func (sendTest) Kind() string { return "webhooks.test/1" }

// Apply inserts a delivery with the next free ID. Its payload is the webhook's name, and the
// current time (?2) fills both "at" and "version".
func (c sendTest) Apply(tx *state.Tx) (any, error) {
	return nil, execChange(tx, catalog.ErrNotFound, `INSERT INTO webhook_delivery (id, webhook, event, data, at, version)
		SELECT 1 + `+lastDeliveryID+`, id, ?1, json_object('name', name), ?2, ?2 FROM webhook WHERE id = ?3`,
		Test, tx.Now().UnixMilli(), c.ID)
}

// reportDeadAir is the command that queues a dead air event, which means that a radio station has
// no source or is silent.
type reportDeadAir struct {
	Stream string `json:"stream"`
	Reason string `json:"reason"`
}

func (reportDeadAir) Kind() string { return "webhooks.deadair/1" }

// Apply queues the event for each webhook (w) that subscribes to it. It skips a webhook that
// already has a delivery (d) with the same payload from the last deadAirInterval. The parameters
// are the current time (?1), the UUID (?2) of the stream (v), the reason (?3) and the interval
// (?4).
func (c reportDeadAir) Apply(tx *state.Tx) (any, error) {
	data := videoDataSQL("v", `, 'reason', ?3`)
	return nil, execChange(tx, nil, enqueueSQL(DeadAir, `?1`, data, `, video v`, ` AND v.uuid = ?2 AND NOT EXISTS
		(SELECT 1 FROM webhook_delivery d WHERE d.webhook = w.id AND d.at > ?1 - ?4 AND d.data = `+data+`)`),
		tx.Now().UnixMilli(), c.Stream, c.Reason, deadAirInterval.Milliseconds())
}

// setNodeState records that a node is lost or has recovered. Only the transition to the lost state
// emits an event, so a new leader does not report the same outage again.
type setNodeState struct {
	ID   string `json:"id"`
	Name string `json:"name,omitempty"`
	Lost bool   `json:"lost,omitempty"`
}

func (setNodeState) Kind() string { return "webhooks.node/1" }

func (c setNodeState) Apply(tx *state.Tx) (any, error) {
	if !c.Lost {
		return nil, execChange(tx, nil, `DELETE FROM webhook_lost_node WHERE id = ?`, c.ID)
	}
	// Queue the event unless webhook_lost_node already lists the node, and then add the node to
	// that table. The empty argument means that no other table is joined.
	if err := execChange(tx, nil, enqueueSQL(NodeLost, `?1`, `json_object('id', ?2, 'name', ?3, 'url', '/admin/nodes')`, ``,
		` AND NOT EXISTS (SELECT 1 FROM webhook_lost_node WHERE id = ?2)`), tx.Now().UnixMilli(), c.ID, c.Name); err != nil {
		return nil, err
	}
	return nil, execChange(tx, nil, `INSERT OR IGNORE INTO webhook_lost_node (id) VALUES (?)`, c.ID)
}

// attempt is the command that records the result of one attempt to deliver an event. Repeating it
// has no effect.
type attempt struct {
	Delivery int64  `json:"delivery"`
	Number   int    `json:"number"`
	At       int64  `json:"at"` // the event's time, as it was sent
	State    string `json:"state"`
	Next     int64  `json:"next,omitempty"`
	Status   int    `json:"status,omitempty"`
	Reason   string `json:"reason,omitempty"`
}

func (attempt) Kind() string { return "webhooks.attempt/1" }

// Apply updates a delivery that is still pending. It also records a success for one that was
// canceled while its request was in flight.
func (c attempt) Apply(tx *state.Tx) (any, error) {
	return nil, execChange(tx, nil, `UPDATE webhook_delivery SET attempts = ?2, at = ?3, state = ?4, next_at = ?5, status = ?6, reason = ?7
		WHERE id = ?1 AND attempts < ?2 AND (state = 'pending' OR ?4 = 'delivered')`,
		c.Delivery, c.Number, c.At, c.State, c.Next, c.Status, c.Reason)
}
