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

	MayContainRefusedTalk bool // see catalog.Video
}

// followsReplay is the SQL for Replay.HasCut of session s. The row k links s to the session p that
// rolled over into it. The replay column holds a video's UUID, or is empty if there is no replay.
const followsReplay = `EXISTS (SELECT 1 FROM session_continuation k CROSS JOIN session p ON p.uuid = k.previous
	WHERE k.session = s.uuid AND p.replay <> '')`

// Replays lists a stream's latest replays, oldest first. It leaves out those that belong to another
// account than the stream.
func (s *Store) Replays(ctx context.Context, stream int64) ([]Replay, error) {
	parts, err := state.Get(ctx, s.reader, func(q state.Querier) ([]Part, error) { return Parts(ctx, q, stream) })
	var all []Replay
	for i := range parts {
		if p := &parts[i]; p.isOfProgram() && !p.InOtherAccount {
			all = append(all, p.replay())
		}
	}
	return all[max(len(all)-maxReplays, 0):], err
}

// isOfProgram reports whether the part is a replay that was recorded with a program, or cut since.
func (p *Part) isOfProgram() bool { return p.Video != "" && (p.hadProgram || p.Manual) }

func (p *Part) replay() Replay {
	return Replay{
		UUID:                  p.Video,
		Talk:                  p.Talk,
		Name:                  p.Name,
		Privacy:               p.Privacy,
		Duration:              p.Visible,
		HasCut:                p.Follows,
		MayContainRefusedTalk: p.MayContainRefusedTalk(),
	}
}

// MayContainRefusedTalk reports whether the part's video is marked; see catalog.Video.
func (p *Part) MayContainRefusedTalk() bool {
	return p.Privacy == catalog.Private && len(p.Unrecorded) > 0
}

// PartsAtCut returns the replay that ends where the given one starts, that one, and their stream.
func PartsAtCut(ctx context.Context, q state.Querier, replay string) (earlier, later Part, stream int64, err error) {
	ok, err := state.HasTable(ctx, q, "talk_session")
	if err != nil {
		return earlier, later, 0, err
	}
	if !ok {
		return earlier, later, 0, errNoCut
	}
	stream, err = StreamOf(ctx, q, replay)
	if catalog.IgnoreNotFound(err) != nil {
		return earlier, later, 0, err
	}
	parts, err := Parts(ctx, q, stream)
	if err != nil {
		return earlier, later, 0, err
	}
	i := slices.IndexFunc(parts, func(p Part) bool { return p.Video == replay })
	if i < 0 || !parts[i].Follows || !parts[i-1].isOfProgram() {
		return earlier, later, 0, errNoCut
	}
	return parts[i-1], parts[i], stream, nil
}

// audience describes who may watch a replay, and who owns it.
type audience struct {
	catalog.Viewers
	account    int64
	unrecorded bool // the replay may contain a talk that must not be recorded
}

// audienceOf returns a replay's audience, which is normally that of its video.
//
// A replay of the time between talks is an exception. It is private only because it is of no interest,
// so it counts as having the audience of the room's other replays until someone changes its privacy.
func audienceOf(ctx context.Context, q state.Querier, replay string) (audience, error) {
	placement, err := manualPlacement(ctx, q, replay)
	if err != nil {
		return audience{}, err
	}
	if placement != nil {
		return audienceOfPart(ctx, q, replay, placement)
	}
	session, err := state.One(ctx, q, "session of a replay", errNoCut, state.ScanColumn[string],
		`SELECT uuid FROM session WHERE replay = ? AND replay <> ''`, replay)
	if err != nil {
		return audience{}, err
	}
	hadEarlierAudience, err := catalog.IsEarlierPart(ctx, q, session)
	if err != nil {
		return audience{}, err
	}
	// In the SQL, v is the replay and m is the mark that started its talk; m.talk is '' between talks.
	// v.access counts the changes to the video's privacy and passwords. The session's talk_session row t
	// has the room's audience at the session's end, and t.held means that the session may contain an
	// unrecorded talk that has no mark.
	usesRoomAudience := `coalesce(m.talk, '') = '' AND v.access = 0`
	if hadEarlierAudience {
		// Some of the session's media was meant for a smaller audience than the one in t, so only
		// the replay's own privacy is safe to use.
		usesRoomAudience = `false`
	}
	return state.One(ctx, q, "audience of a replay", errNoCut, func(r state.Row) (a audience, err error) {
		// The hashes are a sorted JSON array, so two lists are equal if their encodings are.
		var hashes string
		err = r.Scan(&a.Privacy, &a.account, &hashes, &a.unrecorded)
		a.Passwords = []string{hashes}
		return a, err
	}, `SELECT iif(`+usesRoomAudience+`, t.privacy, v.privacy), v.account_id,
			iif(`+usesRoomAudience+`, t.passwords, (SELECT json_group_array(hash ORDER BY hash) FROM video_password WHERE video_id = v.id)),
			coalesce(m.unrecorded, 0) OR t.held`+sessionTables+` CROSS JOIN video v ON v.uuid = s.replay
			WHERE s.replay = ? AND s.replay <> ''`,
		replay)
}

// audienceOfPart returns the audience of a replay that a person has cut, which is that of its video.
func audienceOfPart(ctx context.Context, q state.Querier, replay string, p *Placement) (a audience, err error) {
	var hashes string
	var stream int64
	err = q.QueryRowContext(ctx, `SELECT v.privacy, v.account_id,
			(SELECT json_group_array(hash ORDER BY hash) FROM video_password WHERE video_id = v.id), s.video_id
		FROM video v, session s WHERE v.uuid = ? AND s.uuid = ?`, replay, p.Session).Scan(&a.Privacy, &a.account, &hashes, &stream)
	if err != nil {
		return a, state.RowError(err, "audience of a replay", errNoCut)
	}
	refused, err := Refused(ctx, q, stream)
	if err != nil {
		return a, err
	}
	hasSuspicions, err := state.HasTable(ctx, q, ReviewsTable) // which then replace p.Unrecorded
	a.Passwords, a.unrecorded = []string{hashes}, len(p.Unrecorded) > 0 && !hasSuspicions || slices.Contains(refused, p.Talk)
	return a, err
}

// passesMark reports whether media would move from a marked replay into one that is not private.
func passesMark(ctx context.Context, q state.Querier, from, to string) (bool, error) {
	migrated, err := state.HasTable(ctx, q, ReviewsTable)
	if !migrated {
		return false, err
	}
	return state.Value[bool](ctx, q, "mark of a replay", `SELECT EXISTS (
		SELECT 1 FROM video v CROSS JOIN recording r ON r.video_id = v.id CROSS JOIN replay_suspicion x ON x.recording = r.session
		WHERE v.uuid = ? AND x.marks) AND EXISTS (SELECT 1 FROM video WHERE uuid = ? AND privacy <> ?)`, from, to, catalog.Private)
}

// CheckMove refuses to move media from one replay to another if that would widen its audience. A Raft
// command calls it, and all nodes must reach the same result, so its rules must not change once they
// are in a release.
func CheckMove(ctx context.Context, q state.Querier, from, to string) error {
	source, err := audienceOf(ctx, q, from)
	if err != nil {
		return err
	}
	wouldPassMark, err := passesMark(ctx, q, from, to)
	if err != nil {
		return err
	}
	if source.unrecorded || wouldPassMark {
		return errUnrecorded
	}
	target, err := audienceOf(ctx, q, to)
	if err != nil {
		return err
	}
	if source.account != target.account || target.Exceeds(source.Viewers) {
		return errAudience
	}
	return nil
}
