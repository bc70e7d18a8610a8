package talks

import (
	"context"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// A press is the crew's request to start or finish a talk. It is stored as a mark, which has the talk
// and its first segment. The ingest node then cuts the recording there: it ends the session and rolls
// over to a new one. A mark is late if its talk became Do not record only after it had started, so
// that some of the talk may have been recorded.

// Position is how far a broadcast has come. It is zero for a stream that is not live.
type Position struct {
	Session string `json:"session,omitempty"`
	// Current is the first segment that can still receive media, and Next is the first that has none
	// yet. They are equal while no media arrives.
	Current uint64 `json:"current,omitempty"`
	Next    uint64 `json:"next,omitempty"`
	// CutsOffline is set if the node rolls over without quorum, as a venue's board does.
	CutsOffline bool `json:"-"`
}

// markSegment returns the first segment of a talk that starts at p. The segment in progress goes to
// whichever side of the cut is not recorded.
func (p Position) markSegment(startsUnrecorded, endsUnrecorded bool) uint64 {
	switch {
	case startsUnrecorded:
		return p.Current
	case endsUnrecorded && p.Next > p.Current:
		return p.Next + 1 // its last words may still be in the encoder or the segmenter
	}
	return p.Next
}

// segmentAfter is like markSegment for a press that follows another mark. If at most one segment lies
// between the two, as after a double press, the new talk takes that segment too, so that it does not
// become a replay of its own.
func (p Position) segmentAfter(previous Mark, talk Talk) uint64 {
	isDoublePress := previous.Segment > 0 && p.Next > 0 && p.Next <= previous.Segment+1
	if isDoublePress && !previous.Unrecorded && !talk.DoNotRecord {
		return previous.Segment
	}
	return p.markSegment(talk.DoNotRecord, previous.Unrecorded)
}

// Start makes a talk the current one, or finishes the current talk if talk is zero or a break. Repeating
// the call has no effect, so two crew members who press at once do not skip a talk.
func (s *Store) Start(ctx context.Context, stream *catalog.Video, talk Talk, at Position) error {
	if talk.ID != "" && !talk.IsBreak() {
		return s.addMark(ctx, stream, talk, at)
	}
	if err := s.addMark(ctx, stream, Talk{}, at); err != nil {
		return err
	}
	return s.nameBreak(ctx, stream.ID, stream.UUID, talk.ID)
}

func (s *Store) addMark(ctx context.Context, stream *catalog.Video, talk Talk, at Position) error {
	current, err := s.CurrentMark(ctx, stream.ID)
	if err != nil {
		return err
	}
	command := startTalkV2{
		UUID:        stream.UUID,
		Talk:        talk,
		Session:     at.Session,
		Segment:     at.segmentAfter(current, talk),
		Follows:     current,
		CutsOffline: at.CutsOffline,
	}
	// Newest proposes the fallback if the cluster does not support the newer command yet.
	fallback := startTalk{Stream: stream.ID, Talk: talk.ID, At: at}
	_, err = state.Newest(ctx, s.proposer, command, fallback)
	return err
}

// startTalkV2 adds a mark. It may wait for days in a node's offline queue, so it carries everything
// that the mark needs and is never refused.
type startTalkV2 struct {
	UUID        string `json:"uuid"` // of the stream
	Talk        Talk   `json:"talk"`
	Session     string `json:"session,omitempty"`
	Segment     uint64 `json:"segment"`
	Follows     Mark   `json:"follows"`               // the mark that the crew saw as current
	CutsOffline bool   `json:"cutsOffline,omitempty"` // see Position
}

func (startTalkV2) Kind() string { return "talks.talk.start/2" }

func (c startTalkV2) Apply(tx *state.Tx) (any, error) {
	err := tx.RequireTable(lateMarksTable)
	if err != nil {
		return nil, err
	}
	ctx := context.Background()
	stream, err := state.One(ctx, tx, "stream", nil, state.ScanColumn[int64],
		`SELECT v.id FROM video v JOIN live l ON l.video_id = v.id WHERE v.uuid = ?`, c.UUID)
	if err != nil {
		return nil, err
	}
	if stream == 0 { // it was deleted, or is no longer a stream
		return nil, nil
	}
	planned, err := c.plannedTalk(tx, stream)
	if err != nil {
		return nil, err
	}
	current, err := currentMark(ctx, tx, stream)
	if err != nil {
		return nil, err
	}
	unrecorded := c.Talk.DoNotRecord || planned.DoNotRecord
	// A repeated press changes nothing.
	if current.Talk == c.Talk.ID && current.Unrecorded == unrecorded {
		return nil, nil
	}
	mustResumeCurrent, err := c.interruptsUnrecorded(tx, stream, current)
	if err != nil {
		return nil, err
	}
	mark, err := c.mark(tx)
	if err != nil {
		return nil, err
	}
	err = addPossiblyLateMark(tx, stream, mark, planned.Title, unrecorded)
	if err == nil && mustResumeCurrent {
		err = resumeUnrecorded(tx, stream, current)
	}
	// A node that cuts without quorum has made the cut itself, so its replay needs no withdrawal.
	if err == nil && !c.CutsOffline {
		err = c.withdrawIfEnded(tx)
	}
	if err != nil {
		return nil, err
	}
	return nil, limitRewind(tx, stream, c.Session)
}

// mark returns the Mark to store for the command. A broadcast that began without quorum is committed
// after its marks, so its session may be unknown. The mark then gets segment 0, like that of a stream
// that is not live, and applies to the next session.
func (c startTalkV2) mark(tx *state.Tx) (Mark, error) {
	m := Mark{Talk: c.Talk.ID, Unrecorded: c.Talk.DoNotRecord}
	known, err := state.Value[bool](context.Background(), tx, "session",
		`SELECT EXISTS (SELECT 1 FROM session WHERE uuid = ?)`, c.Session)
	if known {
		m.Segment = c.Segment
	}
	return m, err
}

// plannedTalk returns the program's version of the talk. A talk that was removed meanwhile is added
// again, because it has taken place, and the crew needs it in the program to finish it.
func (c startTalkV2) plannedTalk(tx *state.Tx, stream int64) (Talk, error) {
	p, err := loadProgram(tx, stream)
	if err != nil {
		return Talk{}, err
	}
	if c.Talk.ID == "" {
		return Talk{}, nil
	}
	i := p.index(c.Talk.ID)
	if i >= 0 {
		return p.Talks[i], nil
	}
	all := append(p.Talks, c.Talk)
	slices.SortStableFunc(all, func(a, b Talk) int { return a.Start.Compare(b.Start) })
	_, err = saveProgram{Stream: stream, Revision: p.Revision, Talks: all}.Apply(tx)
	return c.Talk, err
}

// interruptsUnrecorded reports whether an unrecorded talk is on the air that the crew did not know
// of, because it was started on another node. Apply then makes that talk current again, so that this
// press cannot cause it to be recorded.
func (c startTalkV2) interruptsUnrecorded(tx *state.Tx, stream int64, current Mark) (bool, error) {
	wasSeen := current.Talk == c.Follows.Talk && current.Segment == c.Follows.Segment
	if !current.Unrecorded || wasSeen {
		return false, nil
	}
	return isLive(tx, stream)
}

// addPossiblyLateMark adds the mark m. unrecorded says whether the talk must not be recorded by now.
// If so, and m still allows recording, the mark is changed in a second step, as saving the program would
// do. That update makes a trigger flag the mark as late, which keeps what was recorded private.
func addPossiblyLateMark(tx *state.Tx, stream int64, m Mark, title string, unrecorded bool) error {
	err := addMark(tx, stream, m, title)
	if err != nil {
		return err
	}
	if m.Unrecorded == unrecorded {
		return nil
	}
	_, err = tx.Exec(`UPDATE talk_mark SET unrecorded = 1
		WHERE video_id = ?1 AND number = (SELECT number FROM talk_current WHERE video_id = ?1)`, stream)
	return err
}

// resumeUnrecorded makes an unrecorded talk current again. The node that did not know of it has
// kept recording, so the new mark counts as a late one.
func resumeUnrecorded(tx *state.Tx, stream int64, m Mark) error {
	// Adding the mark as recorded makes addPossiblyLateMark change it afterwards, which is what flags
	// it as late.
	m.Unrecorded = false
	const noTitle, isUnrecordedNow = "", true
	return addPossiblyLateMark(tx, stream, m, noTitle, isUnrecordedNow)
}

// withdrawIfEnded makes the session's replay private if the session has ended without a rollover. The
// cluster has then ended it while its node was unreachable. The cut at this mark was never made, so
// the recording continues into the next talk.
func (c startTalkV2) withdrawIfEnded(tx *state.Tx) error {
	ended, err := state.Value[bool](context.Background(), tx, "ended session", `SELECT EXISTS (
		SELECT 1 FROM session WHERE uuid = ?1 AND end_at <> 0
			AND NOT EXISTS (SELECT 1 FROM session_continuation WHERE previous = ?1))`, c.Session)
	if err != nil {
		return err
	}
	if !ended {
		return nil
	}
	return catalog.WithdrawReplayTx(tx, c.Session)
}
