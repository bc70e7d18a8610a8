package streammon

import (
	"context"
	"encoding/json"

	"shoal/cluster/state"
	"shoal/internal/live/vitals"
)

// Register adds the table and the command. The catalog must be registered first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "status", Steps: []string{tables}})
	reg.AddSince(state.CommandSet040, putReport{})
}

// tables is schema version 1. Reports are deleted with their recording, or with their session if it
// has none. A replay can outlive its session, so there is no foreign key.
const tables = `
CREATE TABLE status_report (
	session TEXT NOT NULL,
	id TEXT NOT NULL,
	report TEXT NOT NULL, -- JSON
	PRIMARY KEY (session, id)
) STRICT, WITHOUT ROWID;

CREATE TRIGGER status_report_recording AFTER DELETE ON recording BEGIN
	DELETE FROM status_report WHERE session = OLD.session;
END;
CREATE TRIGGER status_report_session AFTER DELETE ON session WHEN NOT EXISTS (SELECT 1 FROM recording WHERE session = OLD.uuid) BEGIN
	DELETE FROM status_report WHERE session = OLD.uuid;
END;`

// report is what one process saw of a broadcast. A restart or a failover starts another report.
type report struct {
	Session  string           `json:"session"`
	ID       string           `json:"id"`
	Problems []vitals.Problem `json:"problems,omitempty"`
	// Final is set once the ingest node has seen the broadcast end.
	Final bool `json:"final,omitempty"`
	// LostNode is the unreachable ingest node for which the process held the broadcast open.
	LostNode string `json:"lostNode,omitempty"`
}

// putReport is the command that stores or replaces a report, unless its session is unknown.
type putReport struct {
	Session string `json:"session"`
	ID      string `json:"id"`
	Report  string `json:"report"`
}

func (putReport) Kind() string { return "status.report.put/1" }

const sessionExists = `(EXISTS (SELECT 1 FROM session WHERE uuid = ?1) OR EXISTS (SELECT 1 FROM recording WHERE session = ?1))`

func (c putReport) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("status_report"); err != nil {
		return nil, err
	}
	_, err := tx.Exec(`INSERT OR REPLACE INTO status_report SELECT ?1, ?2, ?3 WHERE `+sessionExists, c.Session, c.ID, c.Report)
	return nil, err
}

func hasSession(ctx context.Context, r state.Reader, session string) (bool, error) {
	return state.Get(ctx, r, func(q state.Querier) (found bool, err error) {
		err = q.QueryRowContext(ctx, `SELECT `+sessionExists, session).Scan(&found)
		return found, err
	})
}

func loadReports(ctx context.Context, r state.Reader, session string) (all []report, err error) {
	err = state.TableReader(r, "status_report").Read(ctx, func(q state.Querier) error {
		all, err = state.List(ctx, q, "problem reports", func(row state.Row) (r report, err error) {
			var text []byte
			err = row.Scan(&text)
			if err == nil {
				err = json.Unmarshal(text, &r)
			}
			return r, err
		}, `SELECT report FROM status_report WHERE session = ? ORDER BY id`, session)
		return err
	})
	return all, err
}
