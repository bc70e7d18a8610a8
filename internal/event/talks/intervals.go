package talks

import (
	"context"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog/library"
	"shoal/internal/media"
)

// sameDay is how near a talk must be for its program to apply to a broadcast that has had no press.
const sameDay = 12 * time.Hour

// Intervals recognizes the time between talks. It implements speech.Program. Its methods return false
// after an error, so that no problem is hidden.
type Intervals struct {
	Store   *Store
	Library *library.Library
	// StartsByItself reports whether a stream goes live without a crew. Only ExpectsSilence needs it.
	StartsByItself func(media.LiveID) bool
}

// IsBetweenTalks reports whether a stream has a program, and none of its talks is running.
func (i Intervals) IsBetweenTalks(ctx context.Context, id media.LiveID) bool {
	_, program := i.program(ctx, id)
	return program.isBetweenTalks()
}

// ExpectsSilence is like IsBetweenTalks, but returns false for a program that nobody uses, which would
// otherwise hide a dead microphone for a whole broadcast.
func (i Intervals) ExpectsSilence(ctx context.Context, id media.LiveID) bool {
	stream, program := i.program(ctx, id)
	if !program.isBetweenTalks() {
		return false
	}
	if program.Now != nil || program.awaitsFirstPress(time.Now(), i.StartsByItself(id)) {
		return true
	}
	hasPress, _ := i.Store.hasPressInBroadcast(ctx, stream)
	return hasPress
}

// program returns a stream's video ID and its program, which is zero after an error.
func (i Intervals) program(ctx context.Context, id media.LiveID) (int64, Program) {
	v, ok := i.Library.Video(string(id))
	if !ok {
		return 0, Program{}
	}
	program, err := i.Store.Get(ctx, v.ID)
	if err != nil {
		return 0, Program{}
	}
	return v.ID, program
}

func (p *Program) isBetweenTalks() bool { return len(p.Talks) > 0 && (p.Now == nil || p.Now.IsBreak()) }

// awaitsFirstPress reports whether the day's first talk is yet to begin. A crew may begin it late, but
// on a stream that starts by itself there may be no crew, so the plan counts.
func (p *Program) awaitsFirstPress(now time.Time, startsByItself bool) bool {
	first := slices.IndexFunc(p.Talks, func(t Talk) bool { return !t.IsBreak() && now.Sub(t.Start).Abs() < sameDay })
	if first < 0 {
		return false
	}
	return !startsByItself || now.Before(p.Talks[first].Start)
}

// hasPressInBroadcast reports whether a stream has got a mark since its open broadcast began.
func (s *Store) hasPressInBroadcast(ctx context.Context, stream int64) (bool, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) (bool, error) {
		// t belongs to the first session of the broadcast. It is missing if the program is newer.
		return state.Value[bool](ctx, q, "presses", `SELECT EXISTS (SELECT 1 FROM session s
			CROSS JOIN talk_current m ON m.video_id = s.video_id
			LEFT JOIN session_continuation k ON k.session = s.uuid
			LEFT JOIN talk_session t ON t.session = coalesce(k.first, s.uuid)
			WHERE s.video_id = ? AND s.end_at = 0 AND m.number > coalesce(t.mark, 0))`, stream)
	})
}
