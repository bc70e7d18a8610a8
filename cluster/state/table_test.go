package state_test

import (
	"errors"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
)

var errNoBook = &state.Refusal{Code: "no_book", Text: "Book not found."}

type removeBook struct{ Table, Title string }

func (removeBook) Kind() string { return "shelf.book.remove/1" }

func (c removeBook) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable(c.Table); err != nil {
		return nil, err
	}
	return nil, tx.Change(errNoBook, `DELETE FROM book WHERE title = ?`, c.Title)
}

func TestTablesThatMayNotExist(t *testing.T) {
	ctx := t.Context()
	db := fsmtest.New(t, func(r *state.Registry) {
		r.Add(removeBook{})
		r.AddSchema(state.Schema{Package: "shelf", Steps: []string{`CREATE TABLE book (title TEXT PRIMARY KEY) STRICT, WITHOUT ROWID; INSERT INTO book VALUES ('Emma')`}})
	})
	first := func(q state.Querier) (string, error) {
		return state.One(ctx, q, "book", errNoBook, state.ScanColumn[string], `SELECT title FROM book`)
	}
	if title, err := state.Get(ctx, state.TableReader(db, "later"), first); title != "" || err != nil {
		t.Errorf("Get without the table: %q, %v", title, err)
	}
	if _, err := state.Find(ctx, state.TableReader(db, "later"), errNoBook, first); !errors.Is(err, errNoBook) {
		t.Errorf("Find without the table: %v", err)
	}
	if title, err := state.Find(ctx, state.TableReader(db, "book"), errNoBook, first); title != "Emma" || err != nil {
		t.Errorf("Find with the table: %q, %v", title, err)
	}
	for _, tc := range []struct {
		proposerTable, commandTable string
		want                        error
	}{
		{"later", "book", state.ErrNotYet},
		{"book", "later", state.ErrNotYet},
		{"book", "book", nil},
		{"book", "book", errNoBook},
	} {
		if _, err := state.TableProposer(db, db, tc.proposerTable).Propose(ctx, removeBook{tc.commandTable, "Emma"}); !errors.Is(err, tc.want) {
			t.Errorf("%+v: got %v", tc, err)
		}
	}
	if _, err := state.Get(ctx, db, first); !errors.Is(err, errNoBook) {
		t.Errorf("Get without a row: %v", err)
	}
}
