package talks

import (
	"context"
	"slices"
	"time"

	"shoal/cluster/state"
)

const consentTable = "talk_unclear_consent"

// RegisterConsent adds the table and the command for talks whose consent is unclear. RegisterRefusals
// must be called first.
func RegisterConsent(reg *state.Registry) {
	reg.AddStep(state.StepConsent, consentTables)
	reg.AddSince(state.CommandSet080, changeUnclearConsents{})
}

// consentTables stores each UnclearConsent, and adds the open ones to the view of refusalTables.
const consentTables = `
CREATE TABLE talk_unclear_consent (
	video_id INTEGER NOT NULL REFERENCES video ON DELETE CASCADE,
	talk TEXT NOT NULL,
	title TEXT NOT NULL,
	speakers TEXT NOT NULL,
	start TEXT NOT NULL, -- RFC 3339 in UTC
	remark TEXT NOT NULL,
	allowed INTEGER NOT NULL,
	PRIMARY KEY (video_id, talk)
) STRICT, WITHOUT ROWID;

-- refusal is NULL if only the talk's consent is unclear, and remark if only a refusal may be about it.
DROP VIEW talk_in_doubt;
CREATE VIEW talk_in_doubt AS SELECT * FROM (
	SELECT p.video_id, e.key AS position, e.value ->> 'id' AS talk,
		CASE WHEN NOT coalesce(d.settled AND d.title = e.value ->> 'title' AND d.speakers = e.value ->> 'speakers', 0) THEN coalesce(
			(SELECT key FROM talk_refusal WHERE key = d.refusal),
			(SELECT min(r.key) FROM talk_refusal r
				WHERE r.channel_id = v.channel_id AND r.title = e.value ->> 'title' AND r.speakers = e.value ->> 'speakers'
					AND e.value ->> 'start' BETWEEN r.event_from AND r.event_until)) END AS refusal,
		u.remark
	FROM talk_program p CROSS JOIN video v ON v.id = p.video_id CROSS JOIN json_each(p.talks) e
	LEFT JOIN talk_doubt d ON d.video_id = p.video_id AND d.talk = e.value ->> 'id'
	LEFT JOIN talk_unclear_consent u ON u.video_id = p.video_id AND u.talk = e.value ->> 'id' AND NOT u.allowed
	WHERE (v.channel_id IN (SELECT channel_id FROM talk_refusal) OR v.id IN (SELECT video_id FROM talk_doubt)
			OR EXISTS (SELECT 1 FROM talk_unclear_consent WHERE video_id = v.id AND NOT allowed))
		AND NOT e.value ->> 'doNotRecord'
) WHERE refusal IS NOT NULL OR remark IS NOT NULL;`

// UnclearConsent says that an imported file has something about recording a talk, other than a clear
// yes or no. The talk is in doubt until a person allows it. Title, Speakers and Start are the file's,
// and identify the talk in a later import.
type UnclearConsent struct {
	Room     string    `json:"room"` // UUID
	Talk     string    `json:"talk"` // it may have left the room's program
	Title    string    `json:"title"`
	Speakers string    `json:"speakers"`
	Start    time.Time `json:"start"` // in UTC and whole seconds
	Remark   string    `json:"remark"`
	Allowed  bool      `json:"allowed,omitempty"`
}

func readUnclearConsents(ctx context.Context, q state.Querier, channel int64) ([]UnclearConsent, error) {
	scan := func(row state.Row) (u UnclearConsent, err error) {
		var start string
		err = row.Scan(&u.Room, &u.Talk, &u.Title, &u.Speakers, &start, &u.Remark, &u.Allowed)
		if err != nil {
			return u, err
		}
		u.Start, err = time.Parse(time.RFC3339, start)
		return u, err
	}
	return state.List(ctx, q, "unclear consents", scan, `SELECT v.uuid, u.talk, u.title, u.speakers, u.start, u.remark, u.allowed
		FROM video v CROSS JOIN talk_unclear_consent u ON u.video_id = v.id WHERE v.channel_id = ? ORDER BY v.id, u.talk`, channel)
}

// RestrictConsents stores those of the planned consents that put a talk in doubt, so it is safe before
// the programs are saved. If there are any, it returns state.ErrNotYet until every node is upgraded.
func (s *Store) RestrictConsents(ctx context.Context, stored Event, planned []UnclearConsent) error {
	c := changeUnclearConsents{Channel: stored.Channel}
	for _, u := range without(planned, stored.UnclearConsents) {
		if !u.Allowed {
			c.Set = append(c.Set, u)
		}
	}
	if len(c.Set) > 0 && !stored.KeepsConsents {
		return state.ErrNotYet
	}
	return s.proposeConsents(ctx, c)
}

// RelaxConsents stores what RestrictConsents has left out: it allows and removes.
func (s *Store) RelaxConsents(ctx context.Context, stored Event, planned []UnclearConsent) error {
	if !stored.KeepsConsents {
		return nil
	}
	added := without(planned, stored.UnclearConsents)
	c := changeUnclearConsents{Channel: stored.Channel}
	for _, old := range without(stored.UnclearConsents, planned) {
		replaces := func(u UnclearConsent) bool { return !u.Allowed && u.Room == old.Room && u.Talk == old.Talk }
		if !slices.ContainsFunc(added, replaces) {
			c.Clear = append(c.Clear, remarkOfTalk{Room: old.Room, Talk: old.Talk, Remark: old.Remark})
		}
	}
	c.Set = slices.DeleteFunc(added, func(u UnclearConsent) bool { return !u.Allowed })
	return s.proposeConsents(ctx, c)
}

// without returns the elements of all that others lacks.
func without(all, others []UnclearConsent) []UnclearConsent {
	isOther := make(map[UnclearConsent]bool, len(others))
	for _, u := range others {
		isOther[u] = true
	}
	return slices.DeleteFunc(slices.Clone(all), func(u UnclearConsent) bool { return isOther[u] })
}

// proposeConsents splits a change, because that of a whole conference could exceed the size of a command.
func (s *Store) proposeConsents(ctx context.Context, c changeUnclearConsents) error {
	const batchSize = 100
	for len(c.Clear)+len(c.Set) > 0 {
		cleared := min(len(c.Clear), batchSize)
		set := min(len(c.Set), batchSize-cleared)
		_, err := s.proposer.Propose(ctx, changeUnclearConsents{Channel: c.Channel, Clear: c.Clear[:cleared], Set: c.Set[:set]})
		if err != nil {
			return err
		}
		c.Clear, c.Set = c.Clear[cleared:], c.Set[set:]
	}
	return nil
}

type remarkOfTalk struct {
	Room   string `json:"room"` // UUID
	Talk   string `json:"talk"`
	Remark string `json:"remark"`
}

// changeUnclearConsents may have waited on a node without quorum. It therefore ignores a deleted room, and
// neither removes nor allows a remark other than the one that its sender has seen.
type changeUnclearConsents struct {
	Channel int64            `json:"channel"`
	Clear   []remarkOfTalk   `json:"clear,omitempty"` // applied first
	Set     []UnclearConsent `json:"set,omitempty"`
}

func (changeUnclearConsents) Kind() string { return "talks.consent.change/1" }

func (c changeUnclearConsents) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable(consentTable); err != nil {
		return nil, err
	}
	return nil, withdrawingDoubts(tx, c.Channel, func() error { return c.store(tx) })
}

func (c changeUnclearConsents) store(tx *state.Tx) error {
	for _, r := range c.Clear {
		_, err := tx.Exec(`DELETE FROM talk_unclear_consent
			WHERE video_id = (SELECT id FROM video WHERE uuid = ?) AND talk = ? AND remark = ?`, r.Room, r.Talk, r.Remark)
		if err != nil {
			return err
		}
	}
	for _, u := range c.Set {
		_, err := tx.Exec(`INSERT INTO talk_unclear_consent SELECT id, ?, ?, ?, ?, ?, ? FROM video WHERE uuid = ?
			ON CONFLICT DO UPDATE SET title = excluded.title, speakers = excluded.speakers, start = excluded.start,
				remark = excluded.remark, allowed = excluded.allowed
			WHERE NOT excluded.allowed OR remark = excluded.remark`,
			u.Talk, u.Title, u.Speakers, formatTime(u.Start), u.Remark, u.Allowed, u.Room)
		if err != nil {
			return err
		}
	}
	return nil
}
