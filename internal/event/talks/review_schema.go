package talks

import (
	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// ReviewsTable exists once every node keeps the replays next to a refused talk for a review.
const ReviewsTable = catalog.ReviewsTable

// RegisterReviews adds the suspicions, and the commands that need no trim. RegisterDetails,
// RegisterRefusals and RegisterParts must be called too.
func RegisterReviews(reg *state.Registry) {
	reg.AddStep(state.StepReviews, reviewTables+reviewViews+reviewTriggers+earlierSuspicions)
	reg.AddSince(state.CommandSet080, restoreSuspicion{})
	catalog.RegisterReviews(reg)
}

// reviewTables stores each Suspicion under the UUID of a recording (recording.session), so that it
// can be stored before the replay exists, and outlasts the room. Package catalog reads these tables too.
const reviewTables = `
CREATE TABLE replay_review (
	recording TEXT NOT NULL,
	talk TEXT NOT NULL,
	edge TEXT NOT NULL,
	reviewed INTEGER NOT NULL DEFAULT 0,
	origin TEXT, -- the recording that has the place on the timeline, if this one was split off by codec
	PRIMARY KEY (recording, talk)
) STRICT, WITHOUT ROWID;

-- See catalog.WithheldAudience.
CREATE TABLE withheld_audience (
	recording TEXT PRIMARY KEY REFERENCES recording ON DELETE CASCADE ON UPDATE CASCADE,
	privacy INTEGER NOT NULL,
	passwords TEXT NOT NULL, -- hashes as JSON
	only_suspected INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
`

// reviewViews defines the mark. Privacy 3 is catalog.Private.
const reviewViews = `
-- Each suspicion with its recording's room (NULL once that is deleted) and own talk. It is lifted if the
-- program now allows the talk, and nobody has started it as a refused one. The video is marked while one
-- of its suspicions marks it. A review counts only while the video stays published.
CREATE VIEW replay_suspicion AS
SELECT *, NOT lifted AND (NOT reviewed OR coalesce(is_private, talk <> '' AND talk = own_talk)) AS marks FROM (
	SELECT x.recording, x.talk, x.edge, x.reviewed, s.video_id AS room, coalesce(p.placement ->> 'talk', m.talk, '') AS own_talk,
		(SELECT v.privacy = 3 FROM recording r CROSS JOIN video v ON v.id = r.video_id WHERE r.session = x.recording) AS is_private,
		EXISTS (SELECT 1 FROM talk_program g CROSS JOIN json_each(g.talks) e
			WHERE g.video_id = s.video_id AND e.value ->> 'id' = x.talk AND NOT e.value ->> 'doNotRecord')
		AND NOT EXISTS (SELECT 1 FROM talk_mark WHERE video_id = s.video_id AND talk = x.talk AND unrecorded
			AND (video_id, number) NOT IN talk_marked_late)
		AND NOT EXISTS (SELECT 1 FROM video v CROSS JOIN talk_refusal r ON r.channel_id = v.channel_id
			WHERE v.id = s.video_id AND r.room = v.uuid AND r.talk = x.talk)
		AND NOT EXISTS (SELECT 1 FROM talk_in_doubt WHERE video_id = s.video_id AND talk = x.talk) AS lifted
	FROM replay_review x LEFT JOIN replay_part p ON p.recording = coalesce(x.origin, x.recording)
	LEFT JOIN session s ON s.uuid = coalesce(p.session, x.origin, x.recording)
	LEFT JOIN talk_session t ON t.session = s.uuid LEFT JOIN talk_mark m ON m.video_id = s.video_id AND m.number = t.mark);

-- A room's share of catalog.ReviewBasis: its audience, the order of its talks, and which are refused.
CREATE VIEW room_review_basis AS SELECT v.id AS room, json_array(v.privacy,
	(SELECT replay_privacy FROM live WHERE video_id = v.id),
	(SELECT json_group_array(hash ORDER BY position) FROM video_password WHERE video_id = v.id),
	(SELECT json_group_array(json_array(e.value ->> 'id', iif(e.value ->> 'doNotRecord', e.value ->> 'start', '')) ORDER BY e.key)
		FROM talk_program g CROSS JOIN json_each(g.talks) e WHERE g.video_id = v.id),
	(SELECT json_group_array(talk ORDER BY talk) FROM talk_refusal WHERE channel_id = v.channel_id AND room = v.uuid),
	(SELECT json_group_array(talk ORDER BY talk) FROM talk_in_doubt WHERE video_id = v.id)) AS basis
FROM video v;
`

// reviewTriggers turns what released commands store into suspicions, and removes those whose media is
// gone. Those commands make the replays private themselves.
const reviewTriggers = `
CREATE TRIGGER review_session_held AFTER UPDATE OF held ON talk_session WHEN NEW.held BEGIN
	INSERT INTO replay_review (recording, talk, edge) VALUES (NEW.session, '', 'anywhere') ON CONFLICT DO UPDATE SET reviewed = 0;
END;

CREATE TRIGGER review_marked_late AFTER INSERT ON talk_marked_late BEGIN
	INSERT INTO replay_review (recording, talk, edge) SELECT session, talk, 'anywhere' FROM talk_late_session
		WHERE room = NEW.video_id AND mark = NEW.number AND has_ended AND session NOT IN (SELECT recording FROM replay_part)
		ON CONFLICT DO UPDATE SET edge = 'anywhere', reviewed = 0;
END;
CREATE TRIGGER review_marked_late_ended AFTER UPDATE OF end_at ON session WHEN OLD.end_at = 0 AND NEW.end_at <> 0 BEGIN
	INSERT INTO replay_review (recording, talk, edge) SELECT session, talk, 'anywhere' FROM talk_late_session
		WHERE session = NEW.uuid ON CONFLICT DO UPDATE SET edge = 'anywhere', reviewed = 0;
END;
CREATE VIEW talk_late_session AS SELECT s.uuid AS session, s.video_id AS room, t.mark, m.talk, s.end_at <> 0 AS has_ended
	FROM session s CROSS JOIN talk_session t ON t.session = s.uuid
	CROSS JOIN talk_marked_late l ON l.video_id = s.video_id AND l.number = t.mark
	CROSS JOIN talk_mark m ON m.video_id = l.video_id AND m.number = l.number
	WHERE m.talk NOT IN (SELECT talk FROM talk_break WHERE video_id = s.video_id);

-- Without its room, a refused talk's own recording could not be told from one that waits for a review.
CREATE TRIGGER review_room_deleted BEFORE DELETE ON video WHEN OLD.is_live BEGIN
	DELETE FROM withheld_audience WHERE recording IN (
		SELECT recording FROM replay_suspicion WHERE room = OLD.id AND talk <> '' AND talk = own_talk AND NOT lifted);
END;

-- A session keeps its suspicions, or they would be found again.
CREATE TRIGGER review_recording_deleted AFTER INSERT ON deleted_recording WHEN NEW.session NOT IN (SELECT uuid FROM session) BEGIN
	DELETE FROM replay_review WHERE recording = NEW.session;
END;
CREATE TRIGGER review_session_deleted AFTER DELETE ON session WHEN OLD.uuid IN deleted_recording BEGIN
	DELETE FROM replay_review WHERE recording = OLD.uuid;
END;
`

// earlierSuspicions stores what earlier releases knew about refused talks in their recordings. A video
// that its owner has published since counts as reviewed.
const earlierSuspicions = `
WITH of_session (session, talk) AS (
	SELECT session, '' FROM talk_session WHERE held
	UNION SELECT session, talk FROM talk_late_session
	UNION SELECT s.uuid, d.talk FROM talk_in_doubt d CROSS JOIN talk_mark m ON m.video_id = d.video_id AND m.talk = d.talk
		CROSS JOIN session s ON s.video_id = d.video_id CROSS JOIN talk_session t ON t.session = s.uuid AND t.mark = m.number
), found (recording, talk) AS (
	-- Before 0.7.0, a moved cut gave a session's replay a new recording without a placement.
	SELECT coalesce(r.session, o.session), o.talk FROM of_session o LEFT JOIN session s ON s.uuid = o.session
		LEFT JOIN video v ON v.uuid = s.replay LEFT JOIN recording r ON r.video_id = v.id
		WHERE coalesce(r.session, o.session) NOT IN (SELECT recording FROM replay_part)
	UNION SELECT p.recording, u.value FROM replay_part p CROSS JOIN json_each(p.placement, '$.unrecorded') u
	-- A break's part is not in talk_replay.
	UNION SELECT p.recording, p.placement ->> 'talk' FROM replay_part p CROSS JOIN session s ON s.uuid = p.session
		CROSS JOIN recording r ON r.session = p.recording
		WHERE r.video_id IN (SELECT video_id FROM talk_replay) AND p.placement ->> 'talk' IN (
			SELECT e.value ->> 'id' FROM talk_program g CROSS JOIN json_each(g.talks) e
				WHERE g.video_id = s.video_id AND e.value ->> 'doNotRecord'
			UNION ALL SELECT talk FROM talk_in_doubt WHERE video_id = s.video_id)
)
INSERT INTO replay_review (recording, talk, edge, reviewed)
SELECT f.recording, f.talk, 'anywhere', coalesce(v.privacy <> 3, 0)
FROM found f LEFT JOIN recording r ON r.session = f.recording LEFT JOIN video v ON v.id = r.video_id;
`
