package moderation

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/memo"
)

// Registration is the policy for new accounts.
type Registration string

// The registration policies.
const (
	Closed   Registration = "closed"
	Approval Registration = "approval" // a moderator decides
	Open     Registration = "open"
)

// Rules are the admin's moderation settings.
type Rules struct {
	Registration Registration
	MostUsers    int  // maximum number of users; registration closes when it is reached
	NewHosts     bool // videos from new hosts need a moderator's approval
}

// DefaultRules apply until an admin changes them.
var DefaultRules = Rules{Registration: Closed, MostUsers: 100}

// Registers reports whether registration is enabled, so that visitors may register or request an
// account.
func (m *Moderation) Registers(ctx context.Context) (bool, error) {
	rules, err := m.Rules(ctx)
	return rules.Registration != Closed, err
}

// Rules returns the current settings.
func (m *Moderation) Rules(ctx context.Context) (Rules, error) {
	// The cache holds a single value, so its key is empty. The value is read again when the index
	// of the replicated state changes.
	return memo.Load(m.rules, m.reader.Index(), struct{}{}, func() (Rules, error) { return m.readRules(ctx) })
}

func (m *Moderation) readRules(ctx context.Context) (Rules, error) {
	rules := DefaultRules
	err := m.reader.Read(ctx, func(q state.Querier) error {
		body, err := state.Value[string](ctx, q, "moderation data", `SELECT coalesce((SELECT body FROM moderation_rules), '{}')`)
		if err != nil {
			return err
		}
		if err := json.Unmarshal([]byte(body), &rules); err != nil {
			return fmt.Errorf("read moderation policy: %w", err)
		}
		return nil
	})
	return rules, err
}

// setRules stores the settings.
type setRules struct {
	Body string `json:"body"` // JSON
}

func (setRules) Kind() string { return "moderation.rules.set/1" }

// SetRules stores the settings, or returns ErrInvalid.
func (m *Moderation) SetRules(ctx context.Context, r Rules) error {
	isKnownPolicy := r.Registration == Closed || r.Registration == Approval || r.Registration == Open
	if !isKnownPolicy || r.MostUsers < 0 {
		return ErrInvalid
	}
	body, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("encode moderation policy: %w", err)
	}
	_, err = state.Do[bool](ctx, m.proposer, setRules{string(body)})
	return err
}

func (s setRules) Apply(tx *state.Tx) (any, error) {
	_, err := tx.Exec(`INSERT INTO moderation_rules (one, body) VALUES (1, ?) ON CONFLICT (one) DO UPDATE SET body = excluded.body`, s.Body)
	return true, err
}

// maxHosts limits the hosts awaiting review. While that many are pending, queueHost adds no more.
const maxHosts = 1000

// Host is a remote instance with the review state of its videos.
type Host struct {
	Host    string
	State   State
	Created time.Time
}

// Admits reports whether videos from a host and the given accounts may be shown. The result is
// false if the host or any of the accounts is blocked, or if the host is rejected or awaiting
// review. If Rules.NewHosts is set, Admits queues an unknown host for review.
func (m *Moderation) Admits(ctx context.Context, host string, accounts ...string) (bool, error) {
	host = strings.ToLower(host)
	blocked, err := m.Muted(ctx, host, accounts...)
	if err != nil {
		return false, err
	}
	if blocked {
		return false, nil
	}
	rules, err := m.Rules(ctx)
	if err != nil {
		return false, err
	}
	reviewState := State(0) // 0 means that the host has no review state
	if err := m.reader.Read(ctx, func(q state.Querier) (err error) {
		query := `SELECT coalesce((SELECT state FROM moderation_host WHERE host = ?), 0)`
		reviewState, err = state.Value[State](ctx, q, "moderation data", query, host)
		return err
	}); err != nil {
		return false, err
	}
	if reviewState != 0 || !rules.NewHosts {
		// While reviews are off, an unknown host is admitted. So is a host that was queued for
		// review before they were turned off.
		isUndecided := reviewState == 0 || reviewState == Pending
		return reviewState == Accepted || !rules.NewHosts && isUndecided, nil
	}
	// Reviews are on and the host is unknown, so queue it and do not admit it yet.
	_, err = state.Do[bool](ctx, m.proposer, queueHost{host})
	return false, err
}

// queueHost queues a host for review.
type queueHost struct {
	Host string `json:"host"`
}

func (queueHost) Kind() string { return "moderation.host.see/1" }

func (s queueHost) Apply(tx *state.Tx) (any, error) {
	// Add the host as pending, unless it is already known or maxHosts hosts are pending.
	n, err := tx.Exec(`INSERT INTO moderation_host (host, state, created)
		SELECT ?, ?, ? WHERE (SELECT count(*) FROM moderation_host WHERE state = ?2) < ?4
		ON CONFLICT (host) DO NOTHING`, s.Host, Pending, tx.Now().UnixMilli(), maxHosts)
	return n > 0, err
}

// decideHost sets a host's review state.
type decideHost struct {
	Host  string `json:"host"`
	State State  `json:"state"`
}

func (decideHost) Kind() string { return "moderation.host.judge/1" }

// Admit accepts or rejects a host, whether or not it is awaiting review.
func (m *Moderation) Admit(ctx context.Context, host string, s State) error {
	if host == "" || len(host) > maxURL {
		return ErrInvalid
	}
	_, err := state.Do[bool](ctx, m.proposer, decideHost{strings.ToLower(host), s})
	return err
}

func (cmd decideHost) Apply(tx *state.Tx) (any, error) {
	_, err := tx.Exec(`INSERT INTO moderation_host (host, state, created) VALUES (?, ?, ?)
		ON CONFLICT (host) DO UPDATE SET state = excluded.state`,
		cmd.Host, cmd.State, tx.Now().UnixMilli())
	return true, err
}

// Hosts lists the hosts in state s, or all hosts if s is 0, sorted by name. It returns at most
// maxHosts. In the SQL, "?1 IN (0, state)" is true if s is 0 or equals the host's state.
func (m *Moderation) Hosts(ctx context.Context, s State) ([]Host, error) {
	return state.Get(ctx, m.reader, func(q state.Querier) ([]Host, error) {
		return queryMany(ctx, q, func(s scanner) (h Host, err error) {
			var created int64
			err = s.Scan(&h.Host, &h.State, &created)
			h.Created = state.Time(created)
			return h, err
		}, `SELECT host, state, created FROM moderation_host WHERE ?1 IN (0, state) ORDER BY host LIMIT ?2`, s, maxHosts)
	})
}
