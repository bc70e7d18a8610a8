package talks

import (
	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// RegisterEndings adds the rules by which the end of a broadcast finishes its talk. Register and
// catalog.RegisterOutcomes must be called first.
func RegisterEndings(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "talk_endings", Steps: []string{endings, unrecordedEndings}})
}

// endings finishes a talk in the transaction that ends or begins a session, so that the next
// broadcast starts between talks and is saved privately. A row of talk_mark records the start of a
// talk, and a trigger finishes the talk by adding a row with an empty talk ID. In the SQL, m is a
// stream's latest mark, s is a session, and t names the mark under which s began.
//
// A clean stop of the encoder may be the end of the day or a restart in the middle of a talk. Each
// kind of talk gets the reading that publishes nothing by mistake: a recorded talk is finished, and
// an unrecorded one continues as after an outage.
const endings = `
-- Each stream's current talk, with the stream's latest session. A talk that the crew started after
-- that session is left out, because it waits for the next broadcast.
CREATE VIEW talk_on_air AS
	SELECT m.video_id, m.number, m.unrecorded, s.uuid AS session, s.start_at, s.end_at, t.mark = m.number AS began_session
	FROM talk_current m
	CROSS JOIN session s ON s.id = (SELECT max(id) FROM session WHERE video_id = m.video_id)
	CROSS JOIN talk_session t ON t.session = s.uuid
	WHERE m.talk <> '' AND (t.mark = m.number OR m.segment > 0);

-- The reason can arrive long after the end, from a node that was unreachable.
CREATE TRIGGER talk_finished_by_end AFTER UPDATE OF reason ON session_outcome WHEN NEW.reason <> OLD.reason BEGIN
	INSERT INTO talk_mark (video_id, number, segment, talk, title, unrecorded)
	SELECT video_id, number + 1, 0, '', '', 0 FROM talk_on_air
	WHERE video_id = (SELECT video_id FROM session WHERE uuid = NEW.session) AND session = NEW.session
		AND (NEW.reason = '` + string(catalog.EndByOrganizer) + `'
			OR NEW.reason = '` + string(catalog.EndEncoderStopped) + `' AND NOT unrecorded);
END;

-- No talk continues after half an hour off the air. Two reasons leave that time unknown: an
-- unreachable node may still be broadcasting the talk, and a node that lost power ends its session
-- only when it starts again. Such a talk continues for at most 8 hours after its session began.
CREATE TRIGGER talk_finished_by_absence BEFORE INSERT ON session BEGIN
	INSERT INTO talk_mark (video_id, number, segment, talk, title, unrecorded)
	SELECT a.video_id, a.number + 1, 0, '', '', 0 FROM talk_on_air a CROSS JOIN session_outcome o ON o.session = a.session
	WHERE a.video_id = NEW.video_id AND (
		o.reason <> '` + string(catalog.EndNodeUnreachable) + `' AND NEW.start_at > max(a.start_at, a.end_at) + o.overrun + 30 * 60000
		OR o.reason IN ('` + string(catalog.EndNodeUnreachable) + `', '` + string(catalog.EndSourceLost) + `')
			AND a.began_session AND NEW.start_at > a.start_at + 8 * 3600000);
END;`

// unrecordedEndings is schema version 2. Of all ends of a broadcast, only a person's End stream
// finishes an unrecorded talk, because nothing else shows that the speaker has stopped.
const unrecordedEndings = `
DROP TRIGGER talk_finished_by_end;
CREATE TRIGGER talk_finished_by_end AFTER UPDATE OF reason ON session_outcome WHEN NEW.reason <> OLD.reason BEGIN
	INSERT INTO talk_mark (video_id, number, segment, talk, title, unrecorded)
	SELECT video_id, number + 1, 0, '', '', 0 FROM talk_on_air
	WHERE video_id = (SELECT video_id FROM session WHERE uuid = NEW.session) AND session = NEW.session
		AND (NEW.reason = '` + string(catalog.EndByOrganizer) + `'
			OR NEW.reason IN ('` + string(catalog.EndEncoderStopped) + `', '` + string(catalog.EndAutomatic) + `') AND NOT unrecorded);
END;

DROP TRIGGER talk_finished_by_absence;
CREATE TRIGGER talk_finished_by_absence BEFORE INSERT ON session BEGIN
	INSERT INTO talk_mark (video_id, number, segment, talk, title, unrecorded)
	SELECT a.video_id, a.number + 1, 0, '', '', 0 FROM talk_on_air a CROSS JOIN session_outcome o ON o.session = a.session
	WHERE a.video_id = NEW.video_id AND NOT a.unrecorded AND (
		o.reason <> '` + string(catalog.EndNodeUnreachable) + `' AND NEW.start_at > max(a.start_at, a.end_at) + o.overrun + 30 * 60000
		OR o.reason IN ('` + string(catalog.EndNodeUnreachable) + `', '` + string(catalog.EndSourceLost) + `')
			AND a.began_session AND NEW.start_at > a.start_at + 8 * 3600000);
END;`
