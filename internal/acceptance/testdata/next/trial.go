package app

import (
	"errors"
	"fmt"
	"io"
	"net/http"

	"shoal/cluster/state"
)

// note is a command of the next command set, which stores text in a new table. TestUpgrade adds
// this file to the program to simulate the next release.
type note struct {
	Text string `json:"text"`
}

func (note) Kind() string { return "trial.note.add/1" }

func (n note) Apply(tx *state.Tx) (any, error) {
	id, err := tx.NextID("trial note")
	if err != nil {
		return nil, err
	}
	_, err = tx.Exec(`INSERT INTO trial_note (id, text, at) VALUES (?, ?, ?)`, id, n.Text, tx.Now().UnixMilli())
	return id, err
}

// registerTrial registers the command and its table.
func registerTrial(reg *state.Registry) {
	reg.AddSince(reg.Versions().Commands+1, note{})
	next := state.Step(reg.Versions().Schemas[state.SharedSchema] + 1)
	reg.AddStep(next, `CREATE TABLE trial_note (id INTEGER PRIMARY KEY, text TEXT NOT NULL, at INTEGER NOT NULL) STRICT`)
}

func attachTrial(n *site) error {
	n.mux.Handle("/trial", n.trial())
	return nil
}

// trial stores a note on POST and lists the notes, one per line, on GET.
func (n *site) trial() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		err := n.answerTrial(w, r)
		var no *state.Refusal
		switch {
		case errors.As(err, &no):
			http.Error(w, no.Text, http.StatusConflict)
		case err != nil:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
}

func (n *site) answerTrial(w http.ResponseWriter, r *http.Request) error {
	if r.Method == http.MethodPost {
		text, err := io.ReadAll(io.LimitReader(r.Body, 1<<10))
		if err != nil {
			return err
		}
		_, err = n.cluster.Propose(r.Context(), note{string(text)})
		return err
	}
	return n.cluster.Read(r.Context(), func(q state.Querier) error {
		rows, err := q.QueryContext(r.Context(), `SELECT text FROM trial_note ORDER BY id`)
		if err != nil {
			return err
		}
		defer func() { _ = rows.Close() }()
		for rows.Next() {
			var text string
			if err := rows.Scan(&text); err != nil {
				return err
			}
			fmt.Fprintln(w, text)
		}
		return rows.Err()
	})
}
