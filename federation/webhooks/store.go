// Package webhooks sends events to URLs that administrators configure. Requests use the Standard
// Webhooks format.
//
// The queue is in the replicated state and only the leader sends, so an event is sent once per
// cluster and survives restarts. If the leader fails after sending a request but before recording
// the result, the next leader repeats the request with the same webhook-id.
//
// Secrets and URLs, which often contain a token, are never logged or listed.
package webhooks

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/cluster/state"
)

// Event types.
const (
	StreamStarted = "stream.started"
	StreamEnded   = "stream.ended"
	DeadAir       = "stream.dead_air" // a radio station has no source or is silent
	ReplayReady   = "replay.ready"
	ReportCreated = "report.created"
	NodeLost      = "node.lost"
	Test          = "webhook.test" // needs no subscription, and is not retried
)

// Events lists the event types available to webhooks.
var Events = []string{StreamStarted, StreamEnded, ReplayReady, DeadAir, ReportCreated, NodeLost}

// States of a delivery.
const (
	Pending   = "pending"
	Delivered = "delivered"
	Failed    = "failed"
)

const (
	secretPrefix     = "whsec_"
	listedDeliveries = 20
)

// Errors of Create and Update.
var (
	ErrURL    = errors.New("must be an http:// or https:// URL")
	ErrEvents = errors.New("must list one or more of " + strings.Join(Events, ", "))
)

// Store reads and changes webhooks. It is safe for concurrent use. Changes return state.ErrNotYet
// until all nodes support webhooks, and catalog.ErrNotFound for an unknown ID.
type Store struct {
	proposer state.Proposer
	reader   state.Reader
}

// New returns a Store for the replicated state.
func New(p state.Proposer, r state.Reader) *Store {
	return &Store{p, state.TableReader(r, "webhook")}
}

// Webhook is a webhook without its secrets.
type Webhook struct {
	ID         string
	Name       string
	Host       string // the URL's scheme and host
	Events     []string
	Enabled    bool
	Deliveries []Delivery // the latest deliveries, newest first
}

// Delivery is the status of one event for one webhook.
type Delivery struct {
	ID       int64
	Event    string
	At       time.Time // when the event occurred; may be zero before the first attempt
	State    string    // Pending, Delivered or Failed
	Attempts int
	Next     time.Time // zero unless a retry is scheduled
	Status   int       // HTTP status of the last attempt, or 0
	Reason   string    // why there is no status: timeout, dns, tls, refused, connection or disabled
}

// Change holds the fields to change. Nil fields keep their value.
type Change struct {
	Name, URL *string
	Events    []string
	Enabled   *bool
}

// Create adds a webhook and returns its signing secret. The origin argument is the base URL for
// links in payloads.
func (s *Store) Create(ctx context.Context, name, target string, events []string, origin string) (id, secret string, err error) {
	c := createWebhook{ID: strings.ToLower(rand.Text()), Name: name, Secret: newSecret(), Origin: origin}
	if c.URL, err = cleanURL(target); err != nil {
		return "", "", err
	}
	if c.Events, err = joinEvents(events); err != nil {
		return "", "", err
	}
	return c.ID, c.Secret, s.propose(ctx, c)
}

// Update changes a webhook. Disabling it cancels its pending deliveries.
func (s *Store) Update(ctx context.Context, id string, change Change) (err error) {
	c := updateWebhook{ID: id, Name: change.Name, Enabled: change.Enabled}
	if change.URL != nil {
		c.URL = new(string)
		if *c.URL, err = cleanURL(*change.URL); err != nil {
			return err
		}
	}
	if change.Events != nil {
		c.Events = new(string)
		if *c.Events, err = joinEvents(change.Events); err != nil {
			return err
		}
	}
	return s.propose(ctx, c)
}

// RotateSecret replaces a webhook's signing secret and returns the new one.
func (s *Store) RotateSecret(ctx context.Context, id string) (string, error) {
	secret := newSecret()
	return secret, s.propose(ctx, updateWebhook{ID: id, Secret: &secret})
}

// Delete removes a webhook and its deliveries.
func (s *Store) Delete(ctx context.Context, id string) error {
	return s.propose(ctx, removeWebhook{id})
}

// SendTest queues a test event, even for a disabled webhook.
func (s *Store) SendTest(ctx context.Context, id string) error { return s.propose(ctx, sendTest{id}) }

// ReportDeadAir queues a dead air event. It writes nothing unless a webhook subscribes to it.
func (s *Store) ReportDeadAir(ctx context.Context, stream, reason string) error {
	ok, err := s.hasSubscriber(ctx, DeadAir)
	if err != nil {
		return err
	}
	if !ok {
		return nil
	}
	return s.propose(ctx, reportDeadAir{stream, reason})
}

// List returns the webhooks, oldest first.
func (s *Store) List(ctx context.Context) ([]Webhook, error) {
	all, err := query(ctx, s, scanWebhook, `SELECT id, name, url, events, enabled FROM webhook ORDER BY created`)
	for i := 0; i < len(all) && err == nil; i++ {
		all[i].Deliveries, err = query(ctx, s, scanDelivery, `SELECT id, event, at, state, attempts, next_at, status, reason
			FROM webhook_delivery WHERE webhook = ? ORDER BY id DESC LIMIT ?`, all[i].ID, listedDeliveries)
	}
	return all, err
}

func scanWebhook(r state.Row) (w Webhook, err error) {
	var target, events string
	err = r.Scan(&w.ID, &w.Name, &target, &events, &w.Enabled)
	// Keep only the scheme and host, because the rest of the URL may contain a token.
	if u, parseErr := url.Parse(target); parseErr == nil {
		w.Host = u.Scheme + "://" + u.Host
	}
	w.Events = strings.Fields(events)
	return w, err
}

func scanDelivery(r state.Row) (d Delivery, err error) {
	var at, next int64
	err = r.Scan(&d.ID, &d.Event, &at, &d.State, &d.Attempts, &next, &d.Status, &d.Reason)
	if at != 0 {
		d.At = time.UnixMilli(at)
	}
	if next != 0 && d.State == Pending {
		d.Next = time.UnixMilli(next)
	}
	return d, err
}

func scanString(r state.Row) (s string, err error) {
	err = r.Scan(&s)
	return s, err
}

// hasSubscriber reports whether any enabled webhook subscribes to an event.
func (s *Store) hasSubscriber(ctx context.Context, event string) (bool, error) {
	lists, err := query(ctx, s, scanString, `SELECT events FROM webhook WHERE enabled`)
	return slices.Contains(strings.Fields(strings.Join(lists, " ")), event), err
}

func (s *Store) propose(ctx context.Context, c state.Command) error {
	_, err := s.proposer.Propose(ctx, c)
	return err
}

func query[T any](ctx context.Context, s *Store, scan func(state.Row) (T, error), sql string, args ...any) (rows []T, err error) {
	err = s.reader.Read(ctx, func(q state.Querier) error {
		rows, err = state.List(ctx, q, "webhooks", scan, sql, args...)
		return err
	})
	return rows, err
}

func newSecret() string {
	key := make([]byte, 32)
	_, _ = rand.Read(key) // never fails
	return secretPrefix + base64.StdEncoding.EncodeToString(key)
}

// cleanURL validates a webhook's URL and returns its normalized form, or ErrURL.
func cleanURL(text string) (string, error) {
	u, err := url.Parse(strings.TrimSpace(text))
	if err != nil {
		return "", ErrURL
	}
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	if !isHTTP || u.Hostname() == "" || strings.Contains(u.RawQuery, " ") {
		return "", ErrURL
	}
	if u.Port() == "" {
		return u.String(), nil
	}
	port, err := strconv.ParseUint(u.Port(), 10, 16)
	if err != nil {
		return "", ErrURL
	}
	if port == 0 {
		return "", ErrURL
	}
	return u.String(), nil
}

// joinEvents validates events and returns their stored form: in the order of Events, separated by
// spaces.
func joinEvents(events []string) (string, error) {
	if len(events) == 0 || slices.ContainsFunc(events, func(e string) bool { return !slices.Contains(Events, e) }) {
		return "", ErrEvents
	}
	chosen := slices.DeleteFunc(slices.Clone(Events), func(e string) bool { return !slices.Contains(events, e) })
	return strings.Join(chosen, " "), nil
}
