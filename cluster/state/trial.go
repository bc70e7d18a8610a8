package state

import "context"

// Trial is a view of the state in which commands can be tried without being committed.
type Trial interface {
	// Querier reads the state without the tried command, except during a call of Try.
	Querier
	// Try applies a command, calls f with the rows that it has changed, and undoes it. While f runs, the
	// Querier reads the changed state. A command that fails changes no rows.
	Try(c Command, f func(ChangedRows) error) error
}

// ChangedRows lists the rows that a command has deleted or updated, also through triggers and foreign keys.
// The keys are tables, and the values are rowids, which are meaningless for a table WITHOUT ROWID.
type ChangedRows struct {
	Deleted, Updated map[string][]int64
}

// Deletes reports whether a row of one of the tables was deleted.
func (c ChangedRows) Deletes(tables ...string) bool {
	for _, table := range tables {
		if len(c.Deleted[table]) > 0 {
			return true
		}
	}
	return false
}

// ReaderOf returns a Reader of the state that q reads. Its index is constant, so a store that is built on
// it must be discarded before that state changes.
func ReaderOf(q Querier) Reader { return fixedReader{q} }

type fixedReader struct{ q Querier }

func (r fixedReader) Read(_ context.Context, f func(Querier) error) error { return f(r.q) }
func (fixedReader) Index() uint64                                         { return 1 }
