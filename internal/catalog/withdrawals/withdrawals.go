// Package withdrawals carries withdrawals of content from a newer state of a site to an older one,
// such as a restored backup.
//
// Each feature declares a Kind beside its tables. A node writes the lines of all kinds to a list
// outside the database, and a restore, a join or a promotion applies that list. Keys, links and
// roles are declared in package grants instead. See docs/design/storage.md.
package withdrawals

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// A list is a file with one JSON line for each item that a Kind tracks. A node rewrites its list
// from its current state and its previous lists. When an older state comes into use, each Kind
// compares it with the newer list, and plans the steps (changes) that withdraw the same content
// again.

// Kind is a Content, an Audiences or a Fields.
type Kind interface {
	About() Info
	// write lists the current state, given the kind's lines in the previous lists.
	write(ctx context.Context, q state.Querier, previous []json.RawMessage, out *json.Encoder) error
	// plan returns the steps that bring the current state in line with a newer state's lines.
	plan(ctx context.Context, q state.Querier, newer []json.RawMessage) ([]step, error)
}

type step func(context.Context) error

// Info describes a Kind.
type Info struct {
	Name string // stored in lists, so it must never change
	// Commands names the Raft commands, without versions, whose withdrawals the kind carries. The
	// commands that store settings are not listed, because each setting has its own declaration.
	Commands []string
	// Table is the newest table that the kind reads. The kind is empty while that table is missing,
	// as during an upgrade from an early release.
	Table string
	// NotAfterJoin leaves the kind out when a node applies its lists to the cluster that it has joined.
	NotAfterJoin bool
}

// About implements Kind.
func (i Info) About() Info { return i }

// Lines holds the lines of a list by the name of their kind.
type Lines map[string][]json.RawMessage

// Registry holds all kinds, in the order in which they are applied.
type Registry []Kind

// AfterJoin returns the kinds that a node applies to the cluster that it has joined.
func (r Registry) AfterJoin() Registry {
	return slices.DeleteFunc(slices.Clone(r), func(k Kind) bool { return k.About().NotAfterJoin })
}

// Write writes one JSON object per line. The state keeps no trace of most withdrawals, so Write finds
// them by comparing it with the previous lines.
func (r Registry) Write(ctx context.Context, w io.Writer, q state.Querier, previous Lines) error {
	out := json.NewEncoder(w)
	return r.eachKind(ctx, q, func(k Kind) error { return k.write(ctx, q, previous[k.About().Name], out) })
}

// Apply withdraws what a newer state's lines have withdrawn. It never widens an audience and erases
// no media. It continues after an error, and can be repeated.
func (r Registry) Apply(ctx context.Context, reader state.Reader, newer Lines, log *slog.Logger) (err error) {
	for _, k := range r {
		name := k.About().Name
		steps, readErr := planSteps(ctx, reader, k, newer[name])
		err = errors.Join(err, readErr)
		err = errors.Join(err, runSteps(ctx, steps, name, log))
	}
	return err
}

// planSteps returns a kind's steps for a newer state's lines, or none if its table does not exist.
func planSteps(ctx context.Context, reader state.Reader, k Kind, newer []json.RawMessage) (steps []step, err error) {
	err = reader.Read(ctx, func(q state.Querier) error {
		return Registry{k}.eachKind(ctx, q, func(k Kind) (err error) {
			steps, err = k.plan(ctx, q, newer)
			return err
		})
	})
	return steps, err
}

// runSteps runs all steps of the named kind, and returns the first error that is worth a retry.
func runSteps(ctx context.Context, steps []step, name string, log *slog.Logger) (firstErr error) {
	for _, run := range steps {
		err := catalog.IgnoreNotFound(run(ctx))
		if state.IsRefusal(err) && !errors.Is(err, state.ErrNotYet) {
			// A retry would be refused again, so the refusal is only logged.
			log.Error("failed to repeat a withdrawal", "kind", name, "error", err)
		} else if err != nil && firstErr == nil {
			firstErr = fmt.Errorf("withdraw %s: %w", name, err)
		}
	}
	return firstErr
}

// eachKind visits the kinds whose tables exist.
func (r Registry) eachKind(ctx context.Context, q state.Querier, visit func(Kind) error) error {
	for _, k := range r {
		exists, err := state.HasTable(ctx, q, k.About().Table)
		if exists {
			err = visit(k)
		}
		if err != nil {
			return fmt.Errorf("list %s: %w", k.About().Name, err)
		}
	}
	return nil
}

// decode skips lines that do not fit T, because a damaged line must not hold back the others.
func decode[T any](lines []json.RawMessage) []T {
	all := make([]T, 0, len(lines))
	for _, line := range lines {
		var v T
		if json.Unmarshal(line, &v) == nil {
			all = append(all, v)
		}
	}
	return all
}

// Select returns those of the given strings that a query selects. The query reads them from the
// table "given", whose column is "value".
func Select(ctx context.Context, q state.Querier, query string, given []string) (map[string]bool, error) {
	found := map[string]bool{}
	if len(given) == 0 {
		return found, nil
	}
	array, err := json.Marshal(given)
	if err != nil {
		return nil, err
	}
	deletions, err := catalog.DeletionTables(ctx, q)
	if err != nil {
		return nil, err
	}
	add := func(row state.Row) error {
		value, err := state.ScanColumn[string](row)
		found[value] = true
		return err
	}
	query = `WITH given AS (SELECT value FROM json_each(?)), ` + deletions + ` ` + query
	return found, state.Each(ctx, q, "listed items", add, query, string(array))
}
