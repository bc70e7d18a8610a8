package talks

import (
	"context"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// maxReplays limits the result of Replays.
const maxReplays = 300

var (
	errNoCut    = &state.Refusal{Code: "cut_missing", Text: "This replay does not directly follow another recording of its room."}
	errAudience = &state.Refusal{
		Code: "cut_audience",
		Text: "That would move part of a replay into one that more people can watch. Give both the same privacy first.",
	}
	errUnrecorded = &state.Refusal{
		Code: "cut_unrecorded",
		Text: "That replay may contain a talk that must not be recorded, so nothing can be moved out of it. Trim it instead.",
	}
)

// Replay is the recording of a talk, or of the time between two talks.
type Replay struct {
	UUID     string
	Talk     string // "" between talks
	Name     string
	Privacy  catalog.Privacy
	Duration time.Duration
	HasCut   bool // it directly follows another replay
}

// followsReplay is Replay.HasCut for session s.
const followsReplay = `EXISTS (SELECT 1 FROM session_continuation k CROSS JOIN session p ON p.uuid = k.previous
	WHERE k.session = s.uuid AND p.replay <> '')`

// Replays lists a stream's latest replays, oldest first.
func (s *Store) Replays(ctx context.Context, stream int64) ([]Replay, error) {
	all, err := state.Get(ctx, s.reader, func(q state.Querier) ([]Replay, error) {
		return state.List(ctx, q, "replays of talks", func(row state.Row) (r Replay, err error) {
			err = row.Scan(&r.UUID, &r.Talk, &r.Name, &r.Privacy, &r.Duration, &r.HasCut)
			return r, err
		}, `SELECT v.uuid, coalesce(m.talk, ''), v.name, v.privacy, v.duration, `+followsReplay+
			sessionTables+` CROSS JOIN video v ON v.uuid = s.replay
			WHERE s.video_id = ?1 AND v.account_id = (SELECT account_id FROM video WHERE id = ?1)
			ORDER BY s.id DESC LIMIT ?2`,
			stream, maxReplays)
	})
	slices.Reverse(all)
	return all, err
}

// PreviousReplay returns the UUID of the replay that ends where the given one starts.
func PreviousReplay(ctx context.Context, q state.Querier, replay string) (string, error) {
	if ok, err := state.HasTable(ctx, q, "talk_session"); err != nil {
		return "", err
	} else if !ok {
		return "", errNoCut
	}
	return state.One(ctx, q, "previous replay", errNoCut, state.ScanColumn[string], `SELECT p.replay FROM session s
		CROSS JOIN session_continuation k ON k.session = s.uuid CROSS JOIN session p ON p.uuid = k.previous
		CROSS JOIN talk_session t ON t.session = p.uuid WHERE s.replay = ? AND s.replay <> '' AND p.replay <> ''`, replay)
}

// audience describes who may watch a replay.
type audience struct {
	privacy    catalog.Privacy
	account    int64
	passwords  string
	unrecorded bool
}

// audienceOf returns a replay's audience. The time between talks is private only because it is of no
// interest, so it has the audience of the room's other replays until someone changes its privacy.
func audienceOf(ctx context.Context, q state.Querier, replay string) (audience, error) {
	isInterval := `coalesce(m.talk, '') = '' AND v.access = 0`
	session, err := state.One(ctx, q, "session of a replay", errNoCut, state.ScanColumn[string],
		`SELECT uuid FROM session WHERE replay = ? AND replay <> ''`, replay)
	if err != nil {
		return audience{}, err
	}
	isClosed, err := catalog.IsEarlierPart(ctx, q, session)
	if err != nil {
		return audience{}, err
	}
	if isClosed { // the room had a smaller audience than it has at the session's end
		isInterval = `false`
	}
	return state.One(ctx, q, "audience of a replay", errNoCut, func(r state.Row) (a audience, err error) {
		err = r.Scan(&a.privacy, &a.account, &a.passwords, &a.unrecorded)
		return a, err
	}, `SELECT iif(`+isInterval+`, t.privacy, v.privacy), v.account_id,
			iif(`+isInterval+`, t.passwords, (SELECT json_group_array(hash ORDER BY hash) FROM video_password WHERE video_id = v.id)),
			coalesce(m.unrecorded, 0) OR t.held`+sessionTables+` CROSS JOIN video v ON v.uuid = s.replay
			WHERE s.replay = ? AND s.replay <> ''`,
		replay)
}

// CheckMove refuses to move media from one replay to another if that would widen its audience. A Raft
// command calls it, so its result must not change once it is released.
func CheckMove(ctx context.Context, q state.Querier, from, to string) error {
	source, err := audienceOf(ctx, q, from)
	if err != nil {
		return err
	}
	if source.unrecorded {
		return errUnrecorded
	}
	target, err := audienceOf(ctx, q, to)
	if err != nil {
		return err
	}
	bothProtected := source.privacy == catalog.PasswordProtected && target.privacy == source.privacy
	otherPasswords := bothProtected && target.passwords != source.passwords
	if source.account != target.account || otherPasswords || target.privacy.MorePublicThan(source.privacy) {
		return errAudience
	}
	return nil
}
