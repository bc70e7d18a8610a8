package follows

import (
	"context"
	"fmt"

	"shoal/cluster/state"
)

// Domain returns the instance's recorded domain (see RecordDomain), or "" if there is none. The
// unconfirmed result is true if the domain may belong to another instance (see UnconfirmDomain).
func (f *Follows) Domain(ctx context.Context) (host string, unconfirmed bool, err error) {
	err = f.reader.Read(ctx, func(q state.Querier) (err error) {
		if host, err = state.Value[string](ctx, q, "follows", `SELECT coalesce((SELECT host FROM follow_domain), '')`); err == nil {
			unconfirmed, err = state.Value[bool](ctx, q, "follows", `SELECT EXISTS (SELECT 1 FROM follow_domain WHERE doubtful = 1)`)
		}
		return err
	})
	return host, unconfirmed, err
}

// CanChangeDomain reports whether RecordDomain would accept any host, because no follow exists.
func (f *Follows) CanChangeDomain(ctx context.Context) (canChange bool, err error) {
	err = f.reader.Read(ctx, func(q state.Querier) (err error) {
		canChange, err = state.Value[bool](ctx, q, "follows", `SELECT NOT EXISTS (SELECT 1 FROM follow)`)
		return err
	})
	return canChange, err
}

// UnconfirmDomain marks the recorded host name as unconfirmed until the next RecordDomain. It is
// used when the replicated state may have been copied from another instance that still uses the
// name.
func (f *Follows) UnconfirmDomain(ctx context.Context) error {
	_, err := state.Do[bool](ctx, f.proposer, markDomainUnconfirmed{})
	return err
}

// markDomainUnconfirmed marks the host name as unconfirmed. Its result reports whether a host name
// is recorded.
type markDomainUnconfirmed struct{}

func (markDomainUnconfirmed) Kind() string { return "follows.domain.doubt/1" }

func (markDomainUnconfirmed) Apply(tx *state.Tx) (any, error) {
	n, err := tx.Exec(`UPDATE follow_domain SET doubtful = 1`)
	return n > 0, err
}

// RecordDomain records the instance's domain. The domain is the host, including any port, by which
// remote instances know this instance. Remote instances keep this instance's URLs forever, so the
// domain cannot change while any follow exists. In that case RecordDomain returns ErrDomain with an
// explanation.
func (f *Follows) RecordDomain(ctx context.Context, host string) error {
	// Skip the write if this domain is already recorded and confirmed (doubtful = 0).
	unchanged := false
	if err := f.reader.Read(ctx, func(q state.Querier) (err error) {
		query := `SELECT EXISTS (SELECT 1 FROM follow_domain WHERE host = ? AND doubtful = 0)`
		unchanged, err = state.Value[bool](ctx, q, "follows", query, host)
		return err
	}); err != nil {
		return err
	}
	if unchanged {
		return nil
	}
	_, err := state.Do[string](ctx, f.proposer, setDomain{host})
	return err
}

// setDomain records a host name. Its result is the previously recorded host name, or "".
type setDomain struct {
	Host string `json:"host"`
}

func (setDomain) Kind() string { return "follows.domain.settle/1" }

func (s setDomain) Apply(tx *state.Tx) (any, error) {
	ctx := context.Background()
	previous, err := state.Value[string](ctx, tx, "follows", `SELECT coalesce((SELECT host FROM follow_domain), '')`)
	if err != nil {
		return nil, err
	}
	hasFollows, err := state.Value[bool](ctx, tx, "follows", `SELECT EXISTS (SELECT 1 FROM follow)`)
	switch {
	case err != nil:
		return nil, err
	case hasFollows && previous != "" && previous != s.Host:
		text := fmt.Sprintf("This instance already federates as %[1]s. "+
			"Changing its hostname to %[2]s would break its remote videos and followers. "+
			"Set public_url back to https://%[1]s, or first remove all followers and follows.", previous, s.Host)
		return nil, &state.Refusal{Code: ErrDomain.Code, Text: text}
	}
	// The table has a single row, whose key "one" is always 1. Recording a domain also confirms it.
	_, err = tx.Exec(`INSERT INTO follow_domain (one, host, doubtful) VALUES (1, ?, 0)
		ON CONFLICT (one) DO UPDATE SET host = excluded.host, doubtful = 0`, s.Host)
	return previous, err
}
