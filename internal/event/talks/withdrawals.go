package talks

import (
	"context"
	"slices"
	"strings"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/withdrawals"
)

// programEntries is a FROM clause with a row for each talk of each program p. v is the stream,
// e.value is the talk's JSON, and e.key is its position. The queries below select the talk's key
// ("stream UUID/talk ID"), the stream's UUID and the talk's JSON.
const programEntries = ` FROM talk_program p CROSS JOIN video v ON v.id = p.video_id CROSS JOIN json_each(p.talks) e`

// Withdrawals declares the changes that must survive the restore of an older backup: a talk that was
// removed or edited, a talk's Do not record flag, an unrecorded talk that is running, and the event's
// refusals and open doubts. Each Apply gets an item as it is in the backup (old), and as it was just
// before the restore (newer). Either is nil where the item did not exist.
func (s *Store) Withdrawals() []withdrawals.Kind {
	return []withdrawals.Kind{
		withdrawals.Content[Talk]{
			Info: withdrawals.Info{Name: "talk", Table: "talk_program", Commands: []string{"talks.program.save", "talks.program.edit"}},
			List: withdrawals.Query(`SELECT v.uuid || '/' || (e.value ->> 'id'), v.uuid, e.value` + programEntries + `
				ORDER BY v.id, e.key`),
			Apply: s.replaceTalk,
		},
		withdrawals.Content[Talk]{
			Info: withdrawals.Info{
				Name:     "unrecorded talk",
				Table:    "talk_program",
				Commands: []string{"talks.program.save", "talks.program.edit"},
			},
			Additive: true,
			List: withdrawals.Query(`SELECT v.uuid || '/' || (e.value ->> 'id'),
				v.uuid, json_remove(e.value, '$.abstract')` + programEntries + `
				WHERE e.value ->> 'doNotRecord' ORDER BY v.id, e.key`),
			Apply: s.forbidRecording,
		},
		withdrawals.Content[Talk]{
			Info:     withdrawals.Info{Name: "unrecorded talk on the air", Table: "talk_program", Commands: []string{"talks.talk.start"}},
			Additive: true,
			// m is the stream's latest mark, which names the talk that is running.
			List: withdrawals.Query(`SELECT v.uuid || '/' || m.talk, v.uuid, json_remove(e.value, '$.abstract')` + programEntries + `
				CROSS JOIN talk_mark m ON m.video_id = v.id AND m.number = (SELECT max(number) FROM talk_mark WHERE video_id = v.id)
				WHERE m.unrecorded AND m.talk = e.value ->> 'id' ORDER BY v.id`),
			Apply: s.resumeUnrecordedTalk,
		},
		withdrawals.Content[Refusal]{
			Info:     withdrawals.Info{Name: "refusal", Table: doubtsTable, Commands: []string{"talks.refusals.change"}},
			Additive: true,
			List: withdrawals.Query(`SELECT c.name || '/' || r.key, '', json_object('key', r.key, 'room', r.room, 'talk', r.talk,
					'title', r.title, 'speakers', r.speakers, 'start', r.start)
				FROM talk_refusal r CROSS JOIN channel c ON c.id = r.channel_id ORDER BY c.id, r.key`),
			Apply: s.restoreRefusal,
		},
		withdrawals.Content[Doubt]{
			Info:     withdrawals.Info{Name: "talk in doubt", Table: doubtsTable, Commands: []string{"talks.refusals.change"}},
			Additive: true,
			List: withdrawals.Query(`SELECT v.uuid || '/' || d.talk, v.uuid,
					json_object('room', v.uuid, 'talk', d.talk, 'refusal', d.refusal)
				FROM talk_doubt d CROSS JOIN video v ON v.id = d.video_id WHERE NOT d.settled ORDER BY v.id, d.talk`),
			Apply: s.restoreDoubt,
		},
		withdrawals.Content[UnclearConsent]{
			Info:     withdrawals.Info{Name: "unclear consent", Table: consentTable, Commands: []string{"talks.consent.change"}},
			Additive: true,
			List: withdrawals.Query(`SELECT v.uuid || '/' || u.talk, v.uuid, json_object('room', v.uuid, 'talk', u.talk,
					'title', u.title, 'speakers', u.speakers, 'start', u.start, 'remark', u.remark)
				FROM talk_unclear_consent u CROSS JOIN video v ON v.id = u.video_id WHERE NOT u.allowed ORDER BY v.id, u.talk`),
			Apply: s.restoreUnclearConsent,
		},
	}
}

// programOf returns the stream and the program that a listed talk belongs to.
func (s *Store) programOf(ctx context.Context, key string) (*catalog.Video, Program, error) {
	stream := &catalog.Video{}
	stream.UUID, _, _ = strings.Cut(key, "/")
	p, err := state.Find(ctx, s.reader, catalog.ErrNotFound, func(q state.Querier) (p Program, err error) {
		stream.ID, err = state.One(ctx, q, "stream", catalog.ErrNotFound, state.ScanColumn[int64],
			`SELECT id FROM video WHERE uuid = ? AND is_live`, stream.UUID)
		if err != nil {
			return p, err
		}
		return readProgram(ctx, q, stream.ID)
	})
	return stream, p, err
}

func (s *Store) saveSorted(ctx context.Context, stream int64, p Program) error {
	slices.SortStableFunc(p.Talks, func(a, b Talk) int { return a.Start.Compare(b.Start) })
	return s.Save(ctx, stream, p.Revision, p.Talks)
}

// replaceTalk replaces a restored talk with its newer version, or removes it if newer is nil. It never
// clears Do not record. The current talk only loses its speakers and abstract instead of being
// removed, because the crew needs it in the program to finish it.
func (s *Store) replaceTalk(ctx context.Context, key string, old, newer *Talk) error {
	stream, p, err := s.programOf(ctx, key)
	i := p.index(old.ID)
	switch {
	case err != nil:
		return err
	case i < 0:
		return nil
	case newer != nil:
		newer.DoNotRecord = newer.DoNotRecord || old.DoNotRecord
		p.Talks[i] = *newer
	case p.Now != nil && p.Now.ID == old.ID:
		p.Talks[i].Speakers, p.Talks[i].Abstract = "", ""
	default:
		p.Talks = slices.Delete(p.Talks, i, i+1)
	}
	return s.saveSorted(ctx, stream.ID, p)
}

// forbidRecording sets Do not record on a talk. If the restored program lacks the talk, it is added,
// because it would otherwise be recorded as a part of another.
func (s *Store) forbidRecording(ctx context.Context, key string, _, newer *Talk) error {
	stream, p, err := s.programOf(ctx, key)
	if err != nil {
		return err
	}
	if newer == nil {
		return nil
	}
	if i := p.index(newer.ID); i >= 0 {
		p.Talks[i].DoNotRecord = true
	} else {
		p.Talks = append(p.Talks, *newer)
	}
	return s.saveSorted(ctx, stream.ID, p)
}

// resumeUnrecordedTalk starts an unrecorded talk again after a backup was restored, because its
// encoder may still be sending. It does nothing if the room already has an open session, because the
// list of withdrawals is then too old to say which talk is running.
func (s *Store) resumeUnrecordedTalk(ctx context.Context, key string, _, newer *Talk) error {
	stream, _, err := s.programOf(ctx, key)
	if err != nil {
		return err
	}
	if newer == nil {
		return nil
	}
	isOnAir, err := state.Get(ctx, s.reader, func(q state.Querier) (bool, error) {
		return state.Value[bool](ctx, q, "open session",
			`SELECT EXISTS (SELECT 1 FROM session WHERE video_id = ? AND end_at = 0)`, stream.ID)
	})
	if err != nil {
		return err
	}
	if isOnAir {
		return nil
	}
	newer.DoNotRecord = true
	return s.Start(ctx, stream, *newer, Position{}) // no position, because the stream is not live
}

// restoreRefusal adds a refusal to a restored event. One that was lifted since the backup remains.
func (s *Store) restoreRefusal(ctx context.Context, key string, _, newer *Refusal) error {
	if newer == nil {
		return nil
	}
	name, _, _ := strings.Cut(key, "/")
	channel, err := s.findChannel(ctx, `SELECT id FROM channel WHERE name = ?`, name)
	if err != nil {
		return err
	}
	return s.proposeRefusals(ctx, changeRefusals{Channel: channel, Refuse: []Refusal{*newer}})
}

// restoreDoubt makes a restored talk wait for a decision again.
func (s *Store) restoreDoubt(ctx context.Context, _ string, _, newer *Doubt) error {
	if newer == nil {
		return nil
	}
	channel, err := s.findChannel(ctx, `SELECT channel_id FROM video WHERE uuid = ?`, newer.Room)
	if err != nil {
		return err
	}
	return s.proposeRefusals(ctx, changeRefusals{Channel: channel, Doubts: []Doubt{*newer}})
}

// restoreUnclearConsent is like restoreDoubt for a talk whose consent is unclear.
func (s *Store) restoreUnclearConsent(ctx context.Context, _ string, _, newer *UnclearConsent) error {
	if newer == nil {
		return nil
	}
	channel, err := s.findChannel(ctx, `SELECT channel_id FROM video WHERE uuid = ?`, newer.Room)
	if err != nil {
		return err
	}
	return s.proposeConsents(ctx, changeUnclearConsents{Channel: channel, Set: []UnclearConsent{*newer}})
}

// findChannel returns the channel ID that a query selects, or catalog.ErrNotFound.
func (s *Store) findChannel(ctx context.Context, query, arg string) (int64, error) {
	return state.Find(ctx, s.reader, catalog.ErrNotFound, func(q state.Querier) (int64, error) {
		return state.One(ctx, q, "channel", catalog.ErrNotFound, state.ScanColumn[int64], query, arg)
	})
}
