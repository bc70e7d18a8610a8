package loss

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"shoal/cluster/state"
	"shoal/internal/sys/effect"
)

// Guard holds what the author of a request has agreed to lose.
type Guard struct {
	// Inventories are compared for the request's commands. Without any, only calls of Confirm are checked.
	Inventories []Inventory
	// IsNamed reports whether the request itself names an item, which then needs no confirmation.
	IsNamed func(Item) bool
	// Token is the Token of the losses that the author has confirmed. Force confirms any losses.
	Token string
	Force bool

	released  atomic.Bool
	mu        sync.Mutex
	confirmed map[itemKey]bool // so that a later step of the request may lose a part of the list
}

type (
	guardKey  struct{}
	dryRunKey struct{}
)

// Require returns a context in which a change needs g's confirmation, until release is called.
func Require(ctx context.Context, g *Guard) (_ context.Context, release func()) {
	return context.WithValue(ctx, guardKey{}, g), func() { g.released.Store(true) }
}

// Without returns a context in which no command is checked.
func Without(ctx context.Context) context.Context { return context.WithValue(ctx, guardKey{}, nil) }

func guardOf(ctx context.Context) *Guard {
	g, _ := ctx.Value(guardKey{}).(*Guard)
	if g == nil || g.released.Load() {
		return nil
	}
	return g
}

// Confirm returns an *Error unless the request has confirmed the losses. It is for a handler whose losses do not
// follow from one command. Outside a request, nothing is confirmed. The refusal may be nil.
func Confirm(ctx context.Context, items []Item, refusal *state.Refusal) error {
	g := guardOf(ctx)
	if g == nil {
		g = &Guard{}
	}
	if !g.accepts(items) {
		return &Error{Items: items, Refusal: refusal}
	}
	return nil
}

func (g *Guard) accepts(items []Item) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	hasNew := slices.ContainsFunc(items, func(item Item) bool { return !g.confirmed[item.key()] })
	if g.Force || !hasNew {
		return true
	}
	if g.Token != Token(items) {
		return false
	}
	g.confirmed = map[itemKey]bool{}
	for _, item := range items {
		g.confirmed[item.key()] = true
	}
	return true
}

// Applies reports whether Check would try a command.
func Applies(ctx context.Context, c state.Command) bool { return guardFor(ctx, c) != nil }

func guardFor(ctx context.Context, c state.Command) *Guard {
	g := guardOf(ctx)
	if g == nil || len(g.Inventories) == 0 || isExempt(effect.Of(c)) {
		return nil
	}
	return g
}

// isExempt reports whether a command is never tried, and so never delayed.
func isExempt(d effect.Declaration) bool {
	switch d.Subject {
	case effect.Log, effect.Session, effect.Queue, effect.Cluster, effect.Federation:
		return true // they record what has happened
	case effect.Stream, effect.Moderation, effect.Comment:
		return true // such as Do not record, a new key or a block, which must work at once
	case effect.Trim:
		return true // an edit can be undone
	case effect.Video, effect.Channel:
		return d.Withdraws != effect.Always // an edit, which may restrict who can watch
	}
	return false
}

// Check returns an *Error if a command has losses that the request has not confirmed. A state.Proposer calls it
// before it accepts the command. The function begin provides the state to which the command would be applied.
func Check(ctx context.Context, c state.Command, begin func(func(state.Trial) error) error) error {
	g := guardFor(ctx, c)
	if g == nil {
		return nil
	}
	var items []Item
	err := begin(func(t state.Trial) (err error) {
		items, err = find(ctx, t, c, g.Inventories)
		return err
	})
	if err != nil {
		return err
	}
	if items = slices.DeleteFunc(items, g.IsNamed); !g.accepts(items) {
		return &Error{Items: items}
	}
	if ctx.Value(dryRunKey{}) != nil {
		return errDryRun
	}
	return nil
}

var errDryRun = errors.New("the command was only checked")

// CheckAhead checks the one command that propose proposes, without committing it. It is for a handler that changes
// something else before that command. The handler continues in the returned context, in which nothing is checked, so
// that it is not refused halfway. The command must not be exempt from checks.
func CheckAhead(ctx context.Context, propose func(context.Context) error) (context.Context, error) {
	g := guardOf(ctx)
	if g == nil || len(g.Inventories) == 0 {
		return ctx, nil
	}
	if err := propose(context.WithValue(ctx, dryRunKey{}, true)); !errors.Is(err, errDryRun) {
		return ctx, err
	}
	return Without(ctx), nil
}
