package mirrors

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"shoal/cluster/state"
	"shoal/internal/network/httpd"
)

// Accept is the policy for accepting mirrors. Except for Chosen, the values are PeerTube's
// (remote_redundancy.videos.accept_from).
type Accept string

// The policies.
const (
	Nobody     Accept = "nobody"
	Followings Accept = "followings" // instances that this instance follows
	Chosen     Accept = "chosen"     // the hosts in Rules.Hosts
	Anybody    Accept = "anybody"
)

// Rules are the admin's mirror settings.
type Rules struct {
	Accept Accept
	Hosts  []string // for Chosen; in lower case
}

// Rules returns the current settings.
func (m *Mirrors) Rules(ctx context.Context) (r Rules, err error) {
	r.Accept = Nobody
	err = m.reader.Read(ctx, func(q state.Querier) error {
		return readRules(ctx, q, &r)
	})
	return r, err
}

// Wanted reports whether remote instances may mirror local videos, which is true for every policy
// except Nobody.
func (m *Mirrors) Wanted(ctx context.Context) (bool, error) {
	r, err := m.Rules(ctx)
	return err == nil && r.Accept != Nobody, err
}

func readRules(ctx context.Context, q state.Querier, r *Rules) error {
	var hosts string
	query := `SELECT coalesce((SELECT accept FROM mirror_rules), ?), coalesce((SELECT hosts FROM mirror_rules), '[]')`
	if err := q.QueryRowContext(ctx, query, Nobody).Scan(&r.Accept, &hosts); err != nil {
		return fmt.Errorf("read mirror policy: %w", err)
	}
	if err := json.Unmarshal([]byte(hosts), &r.Hosts); err != nil {
		return fmt.Errorf("read mirror policy: %w", err)
	}
	return nil
}

// admits reports whether mirrors are accepted from host.
func (m *Mirrors) admits(ctx context.Context, host string) (ok bool, err error) {
	err = m.reader.Read(ctx, func(q state.Querier) error {
		var r Rules
		if err := readRules(ctx, q, &r); err != nil {
			return err
		}
		switch r.Accept {
		case Anybody:
			ok = true
		case Chosen:
			ok = slices.Contains(r.Hosts, host)
		case Followings:
			// Look for an outgoing (ours = 1), accepted (state = 1) follow of an actor on the host.
			query := `SELECT EXISTS (SELECT 1 FROM follow WHERE ours = 1 AND state = 1 AND host = ?)`
			ok, err = state.Value[bool](ctx, q, "mirrors", query, host)
			return err
		}
		return nil
	})
	return ok, err
}

// SetRules stores the settings and removes the mirrors that they no longer allow. It returns
// ErrRules if r is invalid.
func (m *Mirrors) SetRules(ctx context.Context, r Rules) error {
	if !slices.Contains([]Accept{Nobody, Followings, Chosen, Anybody}, r.Accept) || len(r.Hosts) > maxHosts {
		return ErrRules
	}
	hosts := make([]string, 0, len(r.Hosts))
	for _, h := range r.Hosts {
		if h = strings.ToLower(strings.TrimSpace(h)); !httpd.IsHost(h) {
			return ErrRules
		}
		hosts = append(hosts, h)
	}
	slices.Sort(hosts)
	text, err := json.Marshal(slices.Compact(hosts))
	if err != nil {
		return fmt.Errorf("encode mirror policy: %w", err)
	}
	_, err = state.Do[bool](ctx, m.proposer, setRules{r.Accept, string(text)})
	return err
}

// setRules writes the rules.
type setRules struct {
	Accept Accept `json:"accept"`
	Hosts  string `json:"hosts"` // JSON
}

func (setRules) Kind() string { return "mirrors.rules.set/1" }

func (s setRules) Apply(tx *state.Tx) (any, error) {
	// The table has a single row, whose key "one" is always 1.
	if _, err := tx.Exec(`INSERT INTO mirror_rules (one, accept, hosts) VALUES (1, ?, ?)
		ON CONFLICT (one) DO UPDATE SET accept = excluded.accept, hosts = excluded.hosts`, s.Accept, s.Hosts); err != nil {
		return nil, err
	}
	// This SQL condition selects the mirrors that the new policy forbids. The condition 1 selects
	// all of them. Anybody forbids none, so it has no entry.
	unwanted := map[Accept]string{
		Nobody:     `1`,
		Chosen:     `host NOT IN (SELECT value FROM json_each((SELECT hosts FROM mirror_rules)))`,
		Followings: `host NOT IN (SELECT host FROM follow WHERE ours = 1 AND state = 1)`,
	}[s.Accept]
	if unwanted == "" {
		return true, nil
	}
	_, err := tx.Exec(`DELETE FROM mirror WHERE ` + unwanted)
	return true, err
}
