package talks

import "shoal/cluster/state"

// screeningTables completes the tables of reviews.
const screeningTables = `
-- The sessions that were next to a refused talk while they ran. catalog.Cutoff keeps viewers from
-- rewinding them. What they may contain is stored at their end, because the program can still change.
CREATE TABLE talk_no_rewind (
	session TEXT PRIMARY KEY REFERENCES session (uuid) ON DELETE CASCADE
) STRICT, WITHOUT ROWID;

-- The entries that had Do not record or a doubt before this step. The replays up to last_session keep
-- the audience that their owner has left them with.
CREATE TABLE talk_before_reviews (
	video_id INTEGER NOT NULL REFERENCES video ON DELETE CASCADE,
	talk TEXT NOT NULL,
	speakers TEXT NOT NULL,
	last_session INTEGER NOT NULL,
	PRIMARY KEY (video_id, talk)
) STRICT, WITHOUT ROWID;

INSERT INTO talk_before_reviews
SELECT video_id, talk, max(speakers), (SELECT coalesce(max(id), 0) FROM session s WHERE s.video_id = e.video_id AND end_at <> 0)
FROM (
	SELECT p.video_id, e.value ->> 'id' AS talk, e.value ->> 'speakers' AS speakers
		FROM talk_program p CROSS JOIN json_each(p.talks) e WHERE e.value ->> 'doNotRecord'
	UNION ALL SELECT video_id, talk, '' FROM talk_in_doubt
	UNION ALL SELECT video_id, talk, '' FROM talk_mark WHERE unrecorded
	UNION ALL SELECT v.id, r.talk, '' FROM talk_refusal r CROSS JOIN video v ON v.uuid = r.room
) e GROUP BY video_id, talk;`

const beforeReviewsTable = "talk_before_reviews"

// RegisterScreening adds the tables and commands that find the replays next to a refused talk, and that
// record breaks. RegisterRefusals and RegisterReviews must be called too.
func RegisterScreening(reg *state.Registry) {
	reg.AddStep(state.StepScreening, screeningTables+currentBreakTables)
	reg.AddSince(state.CommandSet080, suspect{}, setCurrentBreak{})
}

// suspect stores what screening has found. It may wait in an offline queue, and is never refused.
type suspect struct {
	Suspicions []Suspicion `json:"suspicions,omitempty"`
	Running    string      `json:"running,omitempty"` // a session that viewers may not rewind
}

func (suspect) Kind() string { return "talks.replays.suspect/1" }

func (c suspect) isEmpty() bool { return len(c.Suspicions) == 0 && c.Running == "" }

func (c suspect) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable(beforeReviewsTable); err != nil {
		return nil, err
	}
	for _, s := range c.Suspicions {
		if err := suspectTx(tx, s); err != nil {
			return nil, err
		}
	}
	_, err := tx.Exec(`INSERT OR IGNORE INTO talk_no_rewind SELECT uuid FROM session WHERE uuid = ?`, c.Running)
	return nil, err
}
