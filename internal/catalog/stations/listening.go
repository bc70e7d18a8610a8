package stations

import (
	"shoal/cluster/state"
)

// RegisterListening adds the totals that Listening reads. Package attendance must be registered first.
func RegisterListening(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "listening", Steps: []string{listeningTable}})
	reg.AddSchema(state.Schema{Package: "listened", Steps: []string{listenedTable}})
}

// listeningTable sums up the table attendance, which has the viewers of each minute, by the hour.
// The sums are stored separately because attendance rows are deleted with their replay, which on a
// small disk happens before the month is over.
//
// A long broadcast is recorded as several sessions, which session_continuation links. The minute in
// which one session follows another has a count in both. It is taken from the session that ends, so
// the SQL skips the first minute of a session that continues another.
const listeningTable = `
CREATE TABLE listening (
	video_id INTEGER NOT NULL REFERENCES video ON DELETE CASCADE,
	hour INTEGER NOT NULL, -- since 1970
	minutes INTEGER NOT NULL, -- of all listeners
	peak INTEGER NOT NULL,
	PRIMARY KEY (video_id, hour)
) STRICT, WITHOUT ROWID;

INSERT INTO listening SELECT s.video_id, a.minute / 60, sum(a.viewers), max(a.viewers)
	FROM attendance a JOIN session s ON s.uuid = a.session
	WHERE a.minute <> s.start_at / 60000 OR s.uuid NOT IN (SELECT session FROM session_continuation)
	GROUP BY 1, 2;

CREATE TRIGGER listening_counted AFTER INSERT ON attendance BEGIN
	INSERT INTO listening SELECT video_id, NEW.minute / 60, NEW.viewers, NEW.viewers` + addListening + `
CREATE TRIGGER listening_recounted AFTER UPDATE OF viewers ON attendance BEGIN
	INSERT INTO listening SELECT video_id, NEW.minute / 60, NEW.viewers - OLD.viewers, NEW.viewers` + addListening

// addListening is the shared end of both triggers. It adds the selected row to its hour's totals.
const addListening = ` FROM session
		WHERE uuid = NEW.session AND (NEW.minute <> start_at / 60000 OR uuid NOT IN (SELECT session FROM session_continuation))
		ON CONFLICT DO UPDATE SET minutes = minutes + excluded.minutes, peak = max(peak, excluded.peak);
END;`
