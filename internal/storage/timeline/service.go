package timeline

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/storage/aircheck"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/replica"
	"shoal/internal/storage/trim"
)

const maxParts = 500

// Values of Part.Locked.
const (
	lockedRecording   = "recording"
	lockedUnavailable = "unavailable"
	lockedCodecs      = "codecs"
	lockedMoved       = "moved"
)

// Service reads and edits timelines. All fields but Archive and Copies are required.
type Service struct {
	Editor   *trim.Editor
	Talks    *talks.Store
	State    state.Reader // with the changes that wait for quorum
	Replicas *replica.Manager
	Files    *blob.Store
	Now      func() time.Time
	Archive  *aircheck.Archive
	// Copies names the accounts on other servers at which viewers can watch a video.
	Copies func(ctx context.Context, video string) ([]string, error)
}

// Access reports whether the user may manage a video.
type Access func(*catalog.Video) bool

// view is a stream's state for one request. It opens recordings only when they are needed.
type view struct {
	*Service
	stream    catalog.Video
	mayManage Access
	parts     []*entry
	program   []talks.Talk
	// refused has the IDs of the breaks and the "unrecorded" talks. An unrecorded talk is or may be
	// marked Do not record. A recording can contain it all the same.
	refused []string
	presses []talks.Mark // each time that the crew started or ended a talk
}

// entry is a part (one of the stream's replays, or its running recording), with the results of
// view.open.
type entry struct {
	talks.Part
	opened bool
	source *trim.Source // nil if it cannot be played
	locked string       // see Part.Locked
}

// load reads a stream's parts, program and presses. It opens no recording.
func (s *Service) load(ctx context.Context, stream *catalog.Video, mayManage Access) (*view, error) {
	p, err := s.Talks.Get(ctx, stream.ID)
	if err != nil {
		return nil, err
	}
	var parts []talks.Part
	var refused []string
	var presses []talks.Mark
	err = s.State.Read(ctx, func(q state.Querier) error {
		ready, err := state.HasTable(ctx, q, talks.PartsTable)
		if err != nil {
			return err
		}
		if !ready {
			return state.ErrNotYet
		}
		if parts, err = talks.Parts(ctx, q, stream.ID); err != nil {
			return err
		}
		if refused, err = talks.Refused(ctx, q, stream.ID); err != nil {
			return err
		}
		presses, err = talks.Presses(ctx, q, stream.ID)
		return err
	})
	var entries []*entry
	for _, part := range parts {
		// A part without a video is still being recorded, so it lasts until now.
		if now := s.Now().UTC().Truncate(time.Millisecond); part.Video == "" && now.After(part.Start) {
			part.End = now
		}
		entries = append(entries, &entry{Part: part})
	}
	return &view{
		Service:   s,
		stream:    *stream,
		mayManage: mayManage,
		parts:     entries,
		program:   p.Talks,
		refused:   refused,
		presses:   presses,
	}, err
}

// open opens a part's recording, or finds out why it is locked. It moves the part's end to that of its media.
func (v *view) open(ctx context.Context, e *entry) error {
	if e.opened {
		return nil
	}
	e.opened = true
	if e.Video == "" {
		e.locked = lockedRecording
		return nil
	}
	video, err := v.Editor.Catalog.Video(ctx, e.Video)
	if err != nil {
		return changedIfMissing(err)
	}
	if e.InOtherAccount || !v.mayManage(&video) {
		e.locked = lockedMoved
		return nil
	}
	source, err := v.Editor.OpenSource(ctx, e.Part, v.Replicas.Open)
	if errors.Is(err, catalog.ErrNotFound) {
		return errChanged
	}
	// One recording that cannot be read must not hide the others.
	if err != nil {
		e.locked = lockedUnavailable
		return ctx.Err()
	}
	e.source, e.End = source, source.Spans[len(source.Spans)-1].End
	if v.Replicas.Truncated(e.Recording) {
		e.locked = lockedUnavailable
	} else if !source.HasOneFormat() {
		e.locked = lockedCodecs
	}
	return nil
}

func changedIfMissing(err error) error {
	if errors.Is(err, catalog.ErrNotFound) {
		return errChanged
	}
	return err
}

// between returns the last maxParts parts that overlap a range, either end of which may be zero.
func (v *view) between(from, to time.Time) []*entry {
	selected := slices.DeleteFunc(slices.Clone(v.parts), func(e *entry) bool {
		return !e.End.After(from) || !to.IsZero() && !e.Start.Before(to)
	})
	return selected[max(len(selected)-maxParts, 0):]
}

// version returns a digest of the finished parts, by which an outdated Edit is recognized. It must
// be the same on every node, so it covers only the replicated state.
func (v *view) version() string {
	digest := sha256.New()
	for _, e := range v.parts {
		if e.Video != "" {
			fmt.Fprintln(digest, e.Recording, e.Start.UnixMilli(), e.Visible, e.Manual, e.Talk)
		}
	}
	return fmt.Sprintf("%.12x", digest.Sum(nil))
}

// indexOf returns a talk's position in the program, or -1.
func (v *view) indexOf(talk string) int {
	return slices.IndexFunc(v.program, func(t talks.Talk) bool { return t.ID == talk })
}

func (v *view) isBreak(talk string) bool {
	i := v.indexOf(talk)
	return i >= 0 && v.program[i].IsBreak()
}

// isRefusal reports whether a talk is unrecorded: its speaker has refused to be recorded, or may have.
func (v *view) isRefusal(talk string) bool {
	return slices.Contains(v.refused, talk) && !v.isBreak(talk)
}

func (v *view) wasStarted(talk string) bool {
	return slices.ContainsFunc(v.presses, func(m talks.Mark) bool { return m.Talk == talk })
}

// unrecordedIn lists the unrecorded talks that the period p of a part may contain. estimates has the
// talks' estimated times.
func (v *view) unrecordedIn(e *entry, p Period, estimates []slot) []string {
	found := []string{}
	if v.isRefusal(e.Talk) {
		found = append(found, e.Talk)
	}
	for _, s := range estimates {
		if v.isRefusal(s.talk) && s.overlap(p) > trim.MinGap {
			found = append(found, s.talk)
		}
	}
	found = slices.DeleteFunc(found, func(talk string) bool { return slices.Contains(e.Reviewed, talk) })
	found = append(found, e.Unrecorded...)
	slices.Sort(found)
	return slices.Compact(found)
}

// overlap returns the time that two periods share.
func (p Period) overlap(o Period) time.Duration {
	return max(min(p.length(), o.length(), p.End.Sub(o.Start), o.End.Sub(p.Start)), 0)
}

func (p Period) length() time.Duration { return p.End.Sub(p.Start) }

func (e *entry) period() Period { return Period{Start: e.Start, End: e.End} }

// Progress describes a stream's last edit on this node.
func (s *Service) Progress(stream string) Progress {
	p := s.Editor.Recuts.Progress(stream)
	reply := Progress{State: StateIdle, Done: p.Done, Total: p.Total}
	switch {
	case p.Running:
		reply.State = StateRunning
	case errors.Is(p.Err, trim.ErrNoSpace):
		reply.State = StateNoSpace
	case errors.Is(p.Err, trim.ErrChanged):
		reply.State = StateChanged
	case p.Err != nil:
		reply.State = StateFailed
	}
	return reply
}
