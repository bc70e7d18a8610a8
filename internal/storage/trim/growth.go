package trim

import (
	"context"
	"fmt"
	"time"

	"shoal/cluster/state"
	"shoal/internal/storage/recording"
	"shoal/internal/sys/effect/precondition"
)

// growthTolerance covers the slightly different durations of complete replicas.
const growthTolerance = 500 * time.Millisecond

// followGrowth updates the times of a trim that was set while the recording was incomplete, as on
// a public server while the venue's node was offline. The trim still selects the same segments,
// but media may have arrived before, between or after its cuts. The times only increase, so that a
// node with a partial replica cannot undo the correction.
func (s *Splitter) followGrowth(ctx context.Context, session string) error {
	current, err := s.Get(ctx, session)
	if err != nil {
		return err
	}
	if current.Start == 0 && current.End == 0 {
		return nil // the catalog corrects the duration of an untrimmed video
	}
	v, err := s.Catalog.VideoOfRecording(ctx, session)
	if err != nil {
		return err
	}
	start, end, duration, err := s.measure(session)
	if err != nil {
		return fmt.Errorf("measure trimmed replay: %w", err)
	}
	if max(start-current.Start, end-current.End, duration-v.Duration) <= growthTolerance {
		return nil
	}

	section := recording.Section{From: current.Section.From, To: current.Section.To, Format: current.Section.Format}
	cmd := setTrim{
		Session:         session,
		Section:         storedSection{Section: section, Gaps: current.Gaps, Origin: current.Origin}.encode(),
		Start:           max(start, current.Start),
		End:             max(end, current.End),
		Duration:        max(duration, v.Duration),
		BaseDescription: current.description,
	}
	cmd.BaseStart = current.descriptionStart + cmd.Start - current.Start // the chapters stay where they are
	ctx, release := precondition.Require(ctx, isUnchanged(session, current))
	defer release()
	_, err = s.proposer.Propose(ctx, cmd)
	return err
}

// measure returns a trim's Start and End in this node's replica, and the duration that viewers see.
func (s *Splitter) measure(session string) (start, end, duration time.Duration, err error) {
	section, err := s.Section(session)
	if err != nil {
		return 0, 0, 0, err
	}
	rec, err := s.Replicas.Open(session)
	if err != nil {
		return 0, 0, 0, err
	}
	visible, err := rec.Section(section)
	if err != nil {
		return 0, 0, 0, err
	}
	original, err := Trim{Section: section}.original(rec)
	if err != nil {
		return 0, 0, 0, err
	}
	points, _, err := original.CutPoints()
	if err != nil {
		return 0, 0, 0, err
	}
	start, end = timeline{points: points}.bounds(section)
	return start, end, visible.Summary().Duration, nil
}

// isUnchanged returns a check that keeps a correction from replacing a newer trim, which may hide more.
func isUnchanged(session string, t Trim) precondition.Check {
	return func(ctx context.Context, q state.Querier) ([]precondition.Rows, error) {
		const query = `SELECT modified FROM trim WHERE session = ?`
		modified, err := state.One(ctx, q, "trim", errTrimChanged, state.ScanColumn[int64], query, session)
		if err != nil {
			return nil, err
		}
		if modified != t.Section.Modified {
			return nil, errTrimChanged
		}
		return []precondition.Rows{{Table: "trim", Columns: []string{"modified"}, Where: "session", Value: session}}, nil
	}
}
