package trim

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/storage/recording"
	"shoal/internal/sys/retry"
)

// This file carries out an order, which is a queued edit that replaces some replays (the sources) with
// others (the targets), made of pieces of the same media. It copies the targets' media into new
// recordings, and then proposes the Raft command. See recut.go for the other terms.

const (
	// While a stream is on the air, a copy rests restFactor times as long as it has worked, at most for
	// maxRest at a time. It therefore takes a quarter of any disk and CPU, however slow they are.
	restFactor = 3
	maxRest    = 2 * time.Second
	minWork    = 20 * time.Millisecond // between two rests

	// After a restart, an edit waits up to resumeTimeout for the disk and the other nodes.
	resumeTimeout, resumeInterval = 2 * time.Minute, 2 * time.Second
)

// runOrder carries out a stored Recut, and records how it has ended.
func (s *Splitter) runOrder(ctx context.Context, o order) {
	err := s.recut(ctx, o)
	if err != nil && ctx.Err() != nil {
		return // the next start repeats it
	}
	if err != nil {
		s.Log.Warn("failed to edit replays", "stream", o.Stream, "error", err)
	}
	// An edit may make media private. Wait until that is on disk, where the restore of an older backup
	// will find it, before the edit counts as done.
	if s.Restrictions != nil {
		s.Restrictions.SyncDisk(ctx)
	}
	if err := s.Recuts.finish(o, err); err != nil {
		s.Log.Warn("failed to save the list of edits", "error", err)
	}
}

// recut copies the sources' segments into new recordings, and proposes the command that replaces them.
// If the node crashes after the command is committed, but before the new recordings are renamed into
// place, package lifecycle copies them again from the old ones.
func (s *Splitter) recut(ctx context.Context, o order) error {
	if s.isCommitted(ctx, o) {
		return nil // an attempt before a restart has succeeded
	}
	sources, err := s.awaitSources(ctx, o)
	if err != nil {
		return err
	}
	if o.Bytes > 0 {
		if err := s.checkSpace(ctx, o.Bytes); err != nil {
			return err
		}
	}
	c := &copier{Splitter: s, order: o, sources: sources, command: newRecut(o, sources), restedAt: time.Now()}
	copies := c.newRecordings(ctx)
	defer s.Replicas.Wake()
	err = s.createRecordings(ctx, copies, func() error {
		var command state.Command = c.command
		if o.KeepsHistory {
			command = c.withHistory()
		}
		err := s.proposeRecut(ctx, command, o.Move != nil, c.olderCommand())
		if err != nil && s.isCommitted(context.WithoutCancel(ctx), o) {
			return nil // only the reply was lost
		}
		return err
	})
	// Once the command is committed, the edit has succeeded, and a later error is only logged.
	if err != nil && !s.isCommitted(ctx, o) {
		return err
	}
	if err := errors.Join(err, s.cleanUp(ctx, o)); err != nil {
		s.Log.Warn("failed to delete the old recordings of edited replays; retrying later", "error", err)
	}
	return nil
}

// isCommitted reports whether the state has an order's new recordings, or has had them.
func (s *Splitter) isCommitted(ctx context.Context, o order) bool {
	for _, source := range o.Sources {
		all, _ := s.Catalog.Replacements(ctx, source.Session) // after an error, the command decides
		if slices.ContainsFunc(all, func(r catalog.Replacement) bool { return slices.Contains(o.Sessions, r.Successor) }) {
			return true
		}
	}
	return false
}

// cleanUp asks for new thumbnails, and deletes the recordings that were replaced.
func (s *Splitter) cleanUp(ctx context.Context, o order) (failure error) {
	for _, session := range o.Sessions {
		if v, err := s.Catalog.VideoOfRecording(ctx, session); err == nil {
			s.Thumbnails.Want(v.UUID)
		}
	}
	for _, source := range o.Sources {
		if _, err := s.Catalog.Recording(ctx, source.Session); errors.Is(err, catalog.ErrNotFound) {
			failure = errors.Join(failure, s.Replicas.Remove(source.Session))
		}
	}
	return failure
}

// awaitSources is like openSources. For an order that a restart has interrupted (Attempts > 0), it
// also waits up to resumeTimeout for the disk and the other nodes.
func (s *Splitter) awaitSources(ctx context.Context, o order) ([]*Source, error) {
	deadline := time.Now().Add(resumeTimeout)
	for {
		sources, err := s.openSources(ctx, o)
		if err == nil && o.Attempts > 0 {
			err = s.checkReady(ctx, o)
		}
		mayRecover := IsUnavailable(err) || state.IsTemporary(err)
		if !mayRecover || o.Attempts == 0 || time.Now().After(deadline) {
			return sources, err
		}
		if err := retry.Sleep(ctx, resumeInterval); err != nil {
			return nil, err
		}
	}
}

// openSources opens an order's sources. It returns ErrChanged if one is not as it was.
func (s *Splitter) openSources(ctx context.Context, o order) (sources []*Source, err error) {
	parts, err := state.Get(ctx, s.reader, func(q state.Querier) ([]talks.Part, error) {
		stream, err := talks.StreamOf(ctx, q, o.Stream)
		if err != nil {
			return nil, catalog.IgnoreNotFound(err)
		}
		return talks.Parts(ctx, q, stream)
	})
	if err != nil {
		return nil, err
	}
	open := func(session string) (*recording.Recording, error) { return s.Replicas.OpenFullLength(ctx, session) }
	for i, planned := range o.Sources {
		j := slices.IndexFunc(parts, func(p talks.Part) bool { return p.Recording == planned.Session })
		if j < 0 {
			return nil, errCutChanged
		}
		source, err := s.OpenSource(ctx, parts[j], open)
		if err != nil {
			return nil, err
		}
		version, err := s.versionOf(ctx, source)
		if err != nil {
			return nil, err
		}
		if version != planned.Version || (source.Duration-o.Lengths[i]).Abs() > growthTolerance {
			return nil, errCutChanged
		}
		sources = append(sources, source)
	}
	return sources, nil
}

// newRecut returns an order's command, without the media of its targets.
func newRecut(o order, sources []*Source) recut {
	c := recut{Sources: o.Sources}
	if o.Move != nil {
		c.Move = &[2]int{o.Move.From, 1 - o.Move.From} // a moved cut has exactly two sources
	}
	for i := range o.Targets {
		t := &o.Targets[i]
		target := recutTarget{Labels: t.Labels, Keeps: t.Keeps, NewVideo: uuid.NewString(), Placement: t.placement(sources)}
		for _, p := range t.Pieces {
			target.From = append(target.From, p.Source)
		}
		if t.Undo.Returns != nil {
			target.NewVideo = t.Undo.Returns.Video
		}
		if t.Undo.Base != nil && !t.IsCopied() {
			source := sources[t.Pieces[0].Source]
			target.Description = new(t.Undo.Base.shown(source.Trim.Start, source.Video.Duration))
		}
		c.Targets = append(c.Targets, target)
	}
	for source := range sources {
		if i := JoinedInto(o.Targets, source); i >= 0 {
			c.Targets[i].Joins = append(c.Targets[i].Joins, source)
		}
	}
	return c
}

// JoinedInto returns the index of the target that has the most of a source, or -1 if a target keeps the
// source's video.
func JoinedInto(targets []Target, source int) int {
	into, longest := -1, time.Duration(-1)
	for i, t := range targets {
		if t.Keeps == source {
			return -1
		}
		for _, p := range t.Pieces {
			if p.Source == source && p.End-p.Start > longest {
				into, longest = i, p.End-p.Start
			}
		}
	}
	return into
}

// copier writes an order's new recordings, and completes its command.
type copier struct {
	*Splitter
	order    order
	sources  []*Source
	command  recut
	restedAt time.Time
}

// newRecordings returns a recording to create for each target whose media must be copied.
func (c *copier) newRecordings(ctx context.Context) (all []newRecording) {
	for i := range c.order.Targets {
		if !c.order.Targets[i].IsCopied() {
			continue
		}
		write := func(dir string) error { return c.write(ctx, i, dir) }
		all = append(all, newRecording{session: c.order.Sessions[i], write: write})
	}
	return all
}

// write copies the target with the given index into dir.
func (c *copier) write(ctx context.Context, index int, dir string) error {
	t, result := &c.order.Targets[index], &c.command.Targets[index]
	session := c.order.Sessions[index]
	for _, p := range t.Pieces {
		source := c.sources[p.Source]
		options := recording.CopyOptions{
			From: p.From,
			To:   min(p.To, source.end),
			Step: func(bytes int64) error { return c.step(ctx, bytes) },
		}
		if err := source.rec.Copy(dir, options); err != nil {
			return err
		}
		result.Replacements = append(result.Replacements,
			catalog.Replacement{Session: source.Part.Recording, Successor: session, From: options.From, To: options.To})
	}
	media, err := c.describe(ctx, t, dir, session)
	result.Media = &media
	if t.Undo.Base != nil {
		result.Description = &media.Trim.NewDescription
	}
	return err
}

// step counts some work, rests if a stream is on the air, and fails if the copy has taken the disk space
// that streams need.
func (c *copier) step(ctx context.Context, bytes int64) error {
	c.Recuts.advance(bytes)
	if worked := time.Since(c.restedAt); worked >= minWork {
		if c.OnAir() {
			if err := retry.Sleep(ctx, min(restFactor*worked, maxRest)); err != nil {
				return err
			}
		}
		c.restedAt = time.Now()
	}
	const furtherBytes = 0 // check only that the space for streams is still free
	return c.checkSpace(ctx, furtherBytes)
}

// describe returns the state of a target's video once it uses the recording in dir.
func (c *copier) describe(ctx context.Context, t *Target, dir, session string) (r movedReplay, err error) {
	rec, err := recording.Open(dir)
	if err != nil {
		return r, err
	}
	starts, err := c.pieceStarts(t, rec)
	if err != nil {
		return r, err
	}
	trim, err := c.carryTrim(t, rec, starts)
	if err != nil {
		return r, err
	}
	trim.Session = session
	if t.Keeps != NewVideo {
		kept := c.sources[t.Keeps]
		r.Video, r.OldSession = kept.Video.UUID, kept.Part.Recording
		losesMedia := !slices.ContainsFunc(t.Pieces, func(p Piece) bool { return p.Source == t.Keeps && p.IsWhole() })
		if losesMedia && kept.Part.HasVideo {
			// nil selects the default: keep an uploaded thumbnail, and drop a captured frame.
			trim.DropThumbnails, err = c.applyThumbnailChoice(ctx, &kept.Video, nil)
		}
		if err != nil {
			return r, err
		}
	}
	whole := rec.Summary()
	r.Trim, r.Duration, r.Bytes, r.Tracks = trim, whole.Duration, whole.Bytes, tracksOf(whole)
	r.Captions, err = c.carryCaptions(ctx, t, starts)
	return r, err
}

// pieceStarts returns the times at which a target's pieces start in its new recording.
func (c *copier) pieceStarts(t *Target, rec *recording.Recording) ([]time.Duration, error) {
	stretches, err := rec.Stretches() // the recording's runs of segments, with their playback times
	if err != nil {
		return nil, err
	}
	starts := []time.Duration{0}
	// Every piece but the first begins at the start of its source.
	for _, p := range t.Pieces[1:] {
		first := c.sources[p.Source].stretches[0].First
		i := slices.IndexFunc(stretches, func(s recording.Stretch) bool { return s.First == first })
		if i < 0 {
			return nil, recording.ErrDamaged
		}
		starts = append(starts, stretches[i].Begin)
	}
	return starts, nil
}

// carryTrim returns the trim of a target's new recording, with the description's chapters at their frames.
// starts has the time at which each piece starts in that recording.
func (c *copier) carryTrim(t *Target, rec *recording.Recording, starts []time.Duration) (trim setTrim, err error) {
	ends := t.trim(c.sources, starts[len(starts)-1])
	section := recording.Section{From: ends.From, To: ends.To}
	view, err := rec.Section(section)
	if err != nil {
		return trim, err
	}
	trim = setTrim{Section: storedSection{Section: section}.encode(), Start: ends.Start, End: ends.End, Duration: view.Summary().Duration}

	// The description comes from the kept video, or else from the first source.
	keptPiece := slices.IndexFunc(t.Pieces, func(p Piece) bool { return p.Source == t.Keeps })
	own := max(keptPiece, 0)
	source := c.sources[t.Pieces[own].Source]
	trim.OldDescription = source.Video.Description
	if t.Description != nil {
		trim.NewDescription, trim.BaseDescription, trim.BaseStart = *t.Description, *t.Description, trim.Start
		return trim, nil
	}
	base := source.Trim.base(trim.OldDescription, source.Video.Duration, source.Duration)
	base.Start += starts[own] - t.Pieces[own].Start
	if t.Undo.Base != nil {
		base = *t.Undo.Base
	}
	trim.NewDescription, trim.BaseDescription, trim.BaseStart = base.shown(trim.Start, trim.Duration), base.Text, base.Start
	return trim, nil
}

// olderCommand returns a moved cut's command in the form of Shoal 0.6.0.
func (c *copier) olderCommand() moveCutV2 {
	m := c.order.Move
	if m == nil {
		return moveCutV2{}
	}
	earlier, later := &c.command.Targets[0], &c.command.Targets[1]
	return moveCutV2{
		moveCut: moveCut{
			Version: m.Version,
			From:    c.order.Sources[m.From].Video,
			To:      c.order.Sources[1-m.From].Video,
			Earlier: *earlier.Media,
			Later:   *later.Media,
		},
		Replacements: slices.Concat(earlier.Replacements, later.Replacements),
	}
}
