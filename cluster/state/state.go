package state

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
)

// Propose can return these errors, in addition to *Refusal and context errors.
var (
	// ErrUnavailable means that the command was not applied and never will be, for example because
	// there is no leader, the disk is full or the node is stopping. It is safe to propose it again.
	ErrUnavailable = errors.New("node cannot accept changes right now")
	// ErrDiskFull is wrapped together with ErrUnavailable when the cause is a full disk.
	ErrDiskFull = errors.New("disk is full")
	// ErrDiskFailed is wrapped together with ErrUnavailable or ErrUnknownOutcome when the cause is this
	// node's own disk, which hangs or refuses writes.
	ErrDiskFailed = errors.New("the disk of this node does not accept writes")
	// ErrUnknownOutcome means that the command may have been applied, or may be applied later.
	ErrUnknownOutcome = errors.New("the change may or may not have been applied")
	// ErrNoQuorum is wrapped together with ErrUnavailable or ErrUnknownOutcome when the node cannot
	// reach a majority of the voters.
	ErrNoQuorum = errors.New("no quorum: this node cannot reach a majority of the cluster")
)

// Proposer commits commands to the log; cluster.Node implements it. It must be safe for concurrent
// use.
type Proposer interface {
	// Propose returns the command's result once it is on disk on a majority of the nodes and has
	// been applied. If the context ends while the command is in flight, the error is
	// ErrUnknownOutcome.
	Propose(context.Context, Command) (any, error)
}

// Do proposes a command whose result has the type R.
func Do[R any](ctx context.Context, p Proposer, c Command) (R, error) {
	var zero R
	v, err := p.Propose(ctx, c)
	if err != nil {
		return zero, err
	}
	r, ok := v.(R)
	if !ok {
		return zero, fmt.Errorf("%s returned %T, expected %T", c.Kind(), v, zero)
	}
	return r, nil
}

// Querier runs SELECT statements, in a read transaction or a Tx.
type Querier interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

// Reader reads this node's copy of the state. It must be safe for concurrent use.
type Reader interface {
	// Read calls f with a consistent view of the state. The Querier is valid until f returns. The
	// function must not propose commands.
	Read(ctx context.Context, f func(Querier) error) error
	// Index returns the index of the last command that a new Read would see. It is cheap, so
	// results can be cached until it changes.
	Index() uint64
}

// IsTemporary reports whether a proposal that failed with err may succeed if it is repeated.
func IsTemporary(err error) bool {
	return errors.Is(err, ErrUnavailable) || errors.Is(err, ErrUnknownOutcome)
}
