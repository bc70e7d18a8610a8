package moderation

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"shoal/cluster/state"
)

// Registration says who may have an account here.
type Registration string

// The ways to register.
const (
	Closed   Registration = "closed"
	Approval Registration = "approval" // a moderator decides
	Open     Registration = "open"
)

// Rules are what an admin sets about moderation.
type Rules struct {
	Registration Registration
	MostUsers    int  // beyond so many users nobody registers without a moderator
	NewHosts     bool // videos from hosts that are new wait for a moderator
}

// DefaultRules hold until an admin sets others.
var DefaultRules = Rules{Registration: Closed, MostUsers: 100}

// Registers says whether strangers may make themselves an account, or ask for one.
func (m *Moderation) Registers(ctx context.Context) (bool, error) {
	rules, err := m.Rules(ctx)
	return rules.Registration != Closed, err
}

// Rules reads them.
func (m *Moderation) Rules(ctx context.Context) (Rules, error) {
	rules := DefaultRules
	err := m.read(ctx, func(q state.Querier) error {
		body, err := value[string](ctx, q, `SELECT coalesce((SELECT body FROM moderation_rules), '{}')`)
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

// setRules writes them.
type setRules struct {
	Body string `json:"body"` // JSON
}

func (setRules) Kind() string { return "moderation.rules.set/1" }

// SetRules sets them. ErrInvalid.
func (m *Moderation) SetRules(ctx context.Context, r Rules) error {
	if r.Registration != Closed && r.Registration != Approval && r.Registration != Open || r.MostUsers < 0 {
		return ErrInvalid
	}
	body, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("encode moderation policy: %w", err)
	}
	_, err = propose[bool](ctx, m, setRules{string(body)})
	return err
}

func (s setRules) Apply(tx *state.Tx) (any, error) {
	_, err := tx.Exec(`INSERT INTO moderation_rules (one, body) VALUES (1, ?) ON CONFLICT (one) DO UPDATE SET body = excluded.body`, s.Body)
	return true, err
}

// mostHosts bounds the hosts that wait: whose videos are taken at all is decided before.
const mostHosts = 1000

// Host is an instance whose videos wait, or do not any more.
type Host struct {
	Host    string
	State   State
	Created time.Time
}

// Admits says whether videos of a host, by some accounts there, may be shown: it is not Muted, nor waits. While new hosts wait for a
// moderator, one that has not come before is put on the list of those.
func (m *Moderation) Admits(ctx context.Context, host string, accounts ...string) (bool, error) {
	host = strings.ToLower(host)
	if muted, err := m.Muted(ctx, host, accounts...); err != nil || muted {
		return false, err
	}
	rules, err := m.Rules(ctx)
	if err != nil {
		return false, err
	}
	s := State(0)
	if err := m.read(ctx, func(q state.Querier) (err error) {
		s, err = value[State](ctx, q, `SELECT coalesce((SELECT state FROM moderation_host WHERE host = ?), 0)`, host)
		return err
	}); err != nil {
		return false, err
	}
	if s != 0 || !rules.NewHosts {
		return s == Accepted || s == 0 || !rules.NewHosts && s == Pending, nil
	}
	_, err = propose[bool](ctx, m, seeHost{host})
	return false, err
}

// seeHost notes a host that waits.
type seeHost struct {
	Host string `json:"host"`
}

func (seeHost) Kind() string { return "moderation.host.see/1" }

func (s seeHost) Apply(tx *state.Tx) (any, error) {
	n, err := tx.Exec(`INSERT INTO moderation_host (host, state, created) SELECT ?, ?, ? WHERE (SELECT count(*) FROM moderation_host WHERE state = ?2) < ?4
		ON CONFLICT (host) DO NOTHING`, s.Host, Pending, tx.Now().UnixMilli(), mostHosts)
	return n > 0, err
}

// judgeHost says whether a host's videos may be shown.
type judgeHost struct {
	Host  string `json:"host"`
	State State  `json:"state"`
}

func (judgeHost) Kind() string { return "moderation.host.judge/1" }

// Admit accepts or rejects a host, whether it waits or not.
func (m *Moderation) Admit(ctx context.Context, host string, s State) error {
	if host == "" || len(host) > maxURL {
		return ErrInvalid
	}
	_, err := propose[bool](ctx, m, judgeHost{strings.ToLower(host), s})
	return err
}

func (j judgeHost) Apply(tx *state.Tx) (any, error) {
	_, err := tx.Exec(`INSERT INTO moderation_host (host, state, created) VALUES (?, ?, ?) ON CONFLICT (host) DO UPDATE SET state = excluded.state`,
		j.Host, j.State, tx.Now().UnixMilli())
	return true, err
}

// Hosts lists the hosts of a state, by name; 0 for all.
func (m *Moderation) Hosts(ctx context.Context, s State) (all []Host, err error) {
	err = m.read(ctx, func(q state.Querier) (err error) {
		all, err = many(ctx, q, func(s scanner) (h Host, err error) {
			var created int64
			err = s.Scan(&h.Host, &h.State, &created)
			h.Created = moment(created)
			return h, err
		}, `SELECT host, state, created FROM moderation_host WHERE ?1 IN (0, state) ORDER BY host LIMIT ?2`, s, mostHosts)
		return err
	})
	return all, err
}
