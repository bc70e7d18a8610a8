package talks

import "shoal/cluster/state"

// Register adds the tables and commands. The catalog and its withheld replays must be registered
// first.
func Register(reg *state.Registry) {
	registerPrograms(reg)
	reg.AddSchema(state.Schema{Package: "unwritten", Steps: []string{unwrittenTables}})
	reg.AddSince(state.CommandSet050, saveProgram{}, startTalkV2{})
	reg.AddSince(state.CommandSet060, editProgram{})
}

// registerPrograms adds the part of the state that Shoal 0.4.0 has.
func registerPrograms(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "talks", Steps: []string{tables}})
	reg.AddSince(state.CommandSet040, saveProgramV1{}, startTalk{}, holdSession{})
}

// noRewind is the value of talk_session.rewind_from during a talk that is not recorded. It is the
// largest integer, so viewers cannot rewind to any segment.
const noRewind = `9223372036854775807`

// tables is the schema. Triggers assign each session to its talk in the transaction that opens it, so
// no crash or failover can separate the two. catalog.Cutoff also reads these tables.
//
// A mark is a row of talk_mark. A rollover, or cut, ends a session at a segment and continues the
// broadcast in a new one; session_continuation links the two. A session in withheld_session gets a
// private replay. A session is held if it may contain an unrecorded talk that has no mark.
//
// In the triggers, m is a mark, s is a session, t is its talk_session row, and p is that row of the
// previous session. An end_at of 0 means that a session is open. 1800000 is half an hour in
// milliseconds, and privacy 3 is catalog.Private.
const tables = `
CREATE TABLE talk_program (
	video_id INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE,
	revision INTEGER NOT NULL,
	talks TEXT NOT NULL -- JSON
) STRICT;

-- One row for each time that the crew starts or finishes a talk. The last row is current.
CREATE TABLE talk_mark (
	video_id INTEGER NOT NULL REFERENCES video ON DELETE CASCADE,
	number INTEGER NOT NULL,
	segment INTEGER NOT NULL, -- first media sequence number; 0 if the stream was not live
	talk TEXT NOT NULL, -- '' between talks
	title TEXT NOT NULL,
	unrecorded INTEGER NOT NULL,
	PRIMARY KEY (video_id, number)
) STRICT, WITHOUT ROWID;

-- A row outlives its stream for as long as the recording exists.
CREATE TABLE talk_session (
	session TEXT PRIMARY KEY,
	mark INTEGER NOT NULL, -- talk_mark.number at the session's start; 0 before the first
	saves INTEGER NOT NULL, -- session.save_replay, had the talk allowed recording
	hidden_from INTEGER, -- this segment and later ones must not be served
	rewind_from INTEGER NOT NULL, -- earlier segments must not be rewound to
	held INTEGER NOT NULL DEFAULT 0, -- an unrecorded talk may come before hidden_from
	-- The audience that the replay would have had if it had not been withheld. Set at the end.
	privacy INTEGER NOT NULL DEFAULT 3,
	passwords TEXT NOT NULL DEFAULT '[]'
) STRICT, WITHOUT ROWID;

CREATE VIEW talk_current AS SELECT * FROM talk_mark m
	WHERE number = (SELECT max(number) FROM talk_mark WHERE video_id = m.video_id);

CREATE TRIGGER talk_session_begun AFTER INSERT ON session WHEN NEW.video_id IN (SELECT video_id FROM talk_program) BEGIN
	-- A recorded talk continues after an outage, but not after half an hour off the air.
	INSERT INTO talk_mark SELECT video_id, number + 1, 0, '', '', 0 FROM talk_current m
		WHERE video_id = NEW.video_id AND talk <> '' AND NOT unrecorded AND NEW.start_at - 1800000 > (
			SELECT max(s.end_at) FROM session s CROSS JOIN talk_session t ON t.session = s.uuid
			WHERE s.video_id = m.video_id AND t.mark = m.number);
	INSERT OR REPLACE INTO talk_session (session, mark, saves, hidden_from, rewind_from) VALUES (NEW.uuid, 0, NEW.save_replay, NULL,
		CASE WHEN (SELECT unrecorded FROM talk_current WHERE video_id = NEW.video_id) THEN ` + noRewind + ` ELSE 0 END);
	UPDATE talk_session SET mark = coalesce((SELECT number FROM talk_current WHERE video_id = NEW.video_id), 0) WHERE session = NEW.uuid;
END;

-- After a rollover the segment decides, because the crew may have moved on before the commit.
CREATE TRIGGER talk_session_continued AFTER INSERT ON session_continuation BEGIN
	UPDATE talk_session SET (mark, rewind_from) = (
		SELECT coalesce((SELECT max(number) FROM talk_mark m ` +
	`WHERE m.video_id = s.video_id AND m.number > p.mark AND m.segment <= NEW.segment), p.mark),
			p.rewind_from
		FROM talk_session p CROSS JOIN session s ON s.uuid = p.session WHERE p.session = NEW.previous)
	WHERE session = NEW.session AND NEW.previous IN (SELECT session FROM talk_session);
	-- An overdue cut can fall before the mark that ended a hold.
	UPDATE talk_session SET held = 1 WHERE session = NEW.session
		AND (SELECT held AND NEW.segment < hidden_from FROM talk_session WHERE session = NEW.previous);
	INSERT INTO withheld_session SELECT session FROM talk_session WHERE session = NEW.session AND held;
END;

CREATE TRIGGER talk_session_assigned AFTER UPDATE OF mark ON talk_session WHEN NEW.saves BEGIN
	UPDATE session SET save_replay = NOT EXISTS (SELECT 1 FROM talk_mark m ` +
	`WHERE m.video_id = session.video_id AND m.number = NEW.mark AND m.unrecorded)
		WHERE uuid = NEW.session;
	UPDATE talk_session SET hidden_from = (SELECT min(m.segment) FROM session s CROSS JOIN talk_mark m ON m.video_id = s.video_id
		WHERE s.uuid = NEW.session AND m.number >= NEW.mark AND m.unrecorded) WHERE session = NEW.session;
END;

CREATE TRIGGER talk_session_ended AFTER UPDATE OF end_at ON session WHEN OLD.end_at = 0 AND NEW.end_at <> 0 BEGIN
	UPDATE talk_session SET privacy = coalesce(nullif(NEW.replay_privacy, 0), (SELECT privacy FROM video WHERE id = NEW.video_id)),
		passwords = (SELECT json_group_array(hash ORDER BY hash) FROM video_password WHERE video_id = NEW.video_id)
	WHERE session = NEW.uuid;
END;

CREATE TRIGGER talk_session_deleted AFTER DELETE ON session WHEN NOT EXISTS (SELECT 1 FROM recording WHERE session = OLD.uuid) BEGIN
	DELETE FROM talk_session WHERE session = OLD.uuid;
END;
CREATE TRIGGER talk_recording_deleted AFTER DELETE ON recording WHEN NOT EXISTS (SELECT 1 FROM session WHERE uuid = OLD.session) BEGIN
	DELETE FROM talk_session WHERE session = OLD.session;
END;`

// lateMarksTable exists once every node leaves unrecorded talks out of its recordings.
const lateMarksTable = "talk_marked_late"

// unwrittenTables extends the schema once every node leaves unrecorded talks out of its recordings.
// New sessions then get no hidden_from, because any media that a recording has after an unrecorded
// talk's mark is from after that talk. Older sessions keep their hidden_from.
const unwrittenTables = `
-- Marks whose talk became unrecorded after it had started, so that some node may have written it.
CREATE TABLE talk_marked_late (
	video_id INTEGER NOT NULL,
	number INTEGER NOT NULL,
	PRIMARY KEY (video_id, number),
	FOREIGN KEY (video_id, number) REFERENCES talk_mark ON DELETE CASCADE
) STRICT, WITHOUT ROWID;

CREATE TRIGGER talk_mark_unrecorded AFTER UPDATE OF unrecorded ON talk_mark WHEN NEW.unrecorded AND NOT OLD.unrecorded BEGIN
	INSERT INTO talk_marked_late VALUES (NEW.video_id, NEW.number);
END;

-- The session of an unrecorded talk saves no replay, unless the talk was marked late.
DROP TRIGGER talk_session_assigned;
CREATE TRIGGER talk_session_assigned AFTER UPDATE OF mark ON talk_session WHEN NEW.saves BEGIN
	UPDATE session SET save_replay = NOT EXISTS (
		SELECT 1 FROM talk_mark m WHERE m.video_id = session.video_id AND m.number = NEW.mark AND m.unrecorded
			AND (m.video_id, m.number) NOT IN talk_marked_late)
	WHERE uuid = NEW.session;
END;

-- That replay is private, even if the node that ends the session does not know why.
CREATE TRIGGER talk_marked_late_ended AFTER UPDATE OF end_at ON session WHEN OLD.end_at = 0 AND NEW.end_at <> 0 BEGIN
	INSERT INTO withheld_session SELECT session FROM talk_session
		WHERE session = NEW.uuid AND (NEW.video_id, mark) IN talk_marked_late ON CONFLICT DO NOTHING;
END;

-- The session of an unrecorded talk is withheld if it has recorded other talks, which must be kept.
CREATE TRIGGER talk_session_withheld AFTER INSERT ON withheld_session BEGIN
	UPDATE session SET save_replay = 1 WHERE uuid = NEW.session
		AND EXISTS (SELECT 1 FROM talk_session WHERE session = NEW.session AND saves AND hidden_from IS NULL);
END;`
