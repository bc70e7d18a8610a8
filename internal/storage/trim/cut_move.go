package trim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"shoal/internal/catalog"
	"shoal/internal/media/captions"
	"shoal/internal/storage/recording"
)

// move is a request to move a cut. The target's time is relative to the cut.
type move struct {
	*cut
	target recording.CutPoint
}

// moveCut moves the boundary between two replays by copying their segments into two new
// recordings. If the node crashes after the command is committed, but before the new recordings
// are renamed into place, package lifecycle copies them again from the old ones.
func (s *Splitter) moveCut(ctx context.Context, m move) error {
	if err := s.checkSpace(ctx, m.earlier.rec.Summary().Bytes+m.later.rec.Summary().Bytes); err != nil {
		return err
	}
	from, to := m.direction(m.target.Time)
	cmd := moveCutV2{moveCut: moveCut{Version: m.version, From: from.video.UUID, To: to.video.UUID}}
	// plan returns the new recording of a replay, which gets the segments in [first, end). Its
	// write function runs later, in createRecordings, and then fills in cmd.Replacements and
	// *moved.
	plan := func(old *side, moved *movedReplay, first, end uint64, offset time.Duration) newRecording {
		session := uuid.NewString()
		write := func(dir string) error {
			replacements, err := s.copyRange(ctx, m.cut, dir, session, first, end)
			if err != nil {
				return err
			}
			cmd.Replacements = append(cmd.Replacements, replacements...)
			*moved, err = s.describe(ctx, old, dir, session, offset, old == from)
			return err
		}
		return newRecording{session: session, write: write}
	}
	// The earlier replay keeps its start, so its offset is 0. The later one starts at the target.
	earlier := plan(&m.earlier, &cmd.Earlier, 0, m.target.Number, 0)
	later := plan(&m.later, &cmd.Later, m.target.Number, catalog.NoEndSegment, m.target.Time)

	defer s.Replicas.Wake()
	err := s.createRecordings([]newRecording{earlier, later}, func() (err error) {
		cmd.Earlier.Captions, cmd.Later.Captions, err = s.moveCaptions(ctx, m)
		if err != nil {
			return err
		}
		return s.propose(ctx, cmd, later.session)
	})
	if err != nil {
		return err
	}
	s.Thumbnails.Want(from.video.UUID)
	s.Thumbnails.Want(to.video.UUID)
	err = errors.Join(s.Replicas.Remove(m.earlier.session()), s.Replicas.Remove(m.later.session()))
	if err != nil {
		s.Log.Warn("failed to delete unused recordings after moving a cut", "error", err)
	}
	return nil
}

// copyRange copies the segments in [from, to) on both sides of a cut into dir, which is to become the
// given session's recording.
func (s *Splitter) copyRange(ctx context.Context, c *cut, dir, session string, from, to uint64) ([]catalog.Replacement, error) {
	// During the copy, check that no more than the spare disk space has been used.
	check := func() error { return s.checkSpace(ctx, 0) }
	var replacements []catalog.Replacement
	for _, old := range []*side{&c.earlier, &c.later} {
		end := min(to, old.end)
		if from >= end {
			continue
		}
		if err := old.rec.CopyRange(dir, from, end, check); err != nil {
			return nil, err
		}
		replacements = append(replacements, catalog.Replacement{Session: old.session(), Successor: session, From: from, To: end})
	}
	return replacements, nil
}

// describe returns a replay's state once it uses the recording in dir, which starts later by offset.
// A trim at the replay's other end stays at the same frame.
func (s *Splitter) describe(
	ctx context.Context,
	old *side,
	dir, session string,
	offset time.Duration,
	losesMedia bool,
) (r movedReplay, err error) {
	rec, err := recording.Open(dir)
	if err != nil {
		return r, err
	}
	section := recording.Section{From: old.trim.Section.From, To: old.trim.Section.To}
	view, err := rec.Section(section)
	if err != nil {
		return r, err
	}
	trim := setTrim{
		Session: session, Section: storedSection{Section: section}.encode(), Start: old.trim.Start,
		Duration: view.Summary().Duration, OldDescription: old.video.Description, BaseStart: old.trim.Start,
	}
	if old.trim.End > 0 {
		trim.End = old.trim.End - offset
	}
	trim.NewDescription = shiftChapters(old.video.Description, -offset, trim.Duration, old.length)
	trim.BaseDescription = trim.NewDescription
	if losesMedia && old.video.Recordings[0].HasVideo {
		// nil selects the default: keep an uploaded thumbnail, and drop a captured frame.
		trim.DropThumbnails, err = s.applyThumbnailChoice(ctx, &old.video, nil)
		if err != nil {
			return r, err
		}
	}
	whole := rec.Summary()
	return movedReplay{
		Video:      old.video.UUID,
		OldSession: old.session(),
		Trim:       trim,
		Duration:   whole.Duration,
		Bytes:      whole.Bytes,
		Tracks:     tracksOf(whole),
	}, nil
}

// moveCaptions returns the compressed captions of both replays after a move, by language. It joins
// the two replays' captions into one track, and splits that track at the new cut.
func (s *Splitter) moveCaptions(ctx context.Context, m move) (earlier, later map[string][]byte, err error) {
	joined := map[string][]byte{}
	at := m.earlier.length + m.target.Time // the new cut, from the start of the earlier replay
	var start time.Duration
	for _, side := range []*side{&m.earlier, &m.later} {
		tracks, err := s.Catalog.Captions(ctx, side.video.UUID)
		if err != nil {
			return nil, nil, err
		}
		for _, t := range tracks {
			text, err := s.Catalog.Caption(ctx, side.video.UUID, t.Language)
			if err == nil {
				text, err = captions.Decompress(text)
			}
			if err != nil {
				return nil, nil, fmt.Errorf("read captions: %w", err)
			}
			// A live caption that spans the cut could show words of the more private replay in the
			// other one, so it is dropped.
			if m.earlier.video.Privacy != m.later.video.Privacy {
				text = captions.DropLiveAcross(text, at-start)
			}
			// If either side has live captions, mark the joined track as live.
			if bytes.HasPrefix(text, []byte(captions.LiveHeader)) {
				joined[t.Language] = append([]byte(captions.LiveHeader+"\n\n"), joined[t.Language]...)
			}
			// Each side brings its own WEBVTT header. That is no cue, so shiftTracks drops it.
			joined[t.Language] = fmt.Appendf(joined[t.Language], "%s\n", captions.Shift(text, start, start+side.length))
		}
		start += side.length
	}
	earlier, err = shiftTracks(joined, 0, at)
	if err != nil {
		return nil, nil, err
	}
	later, err = shiftTracks(joined, -at, 0)
	return earlier, later, err
}

// shiftTracks adds offset to the times of each track and cuts it at end, unless that is 0. It
// compresses the tracks that still have cues.
func shiftTracks(tracks map[string][]byte, offset, end time.Duration) (map[string][]byte, error) {
	shifted := map[string][]byte{}
	for language, text := range tracks {
		isLive := bytes.HasPrefix(text, []byte(captions.LiveHeader))
		text = captions.Shift(text, offset, end)
		if !bytes.Contains(text, []byte("-->")) { // every cue has this arrow between its times
			continue
		}
		// Shift has written a plain header, so restore the mark of live captions.
		if isLive {
			text = bytes.Replace(text, []byte("WEBVTT"), []byte(captions.LiveHeader), 1)
		}
		packed, err := captions.Compress(text)
		if err != nil {
			return nil, err
		}
		if len(packed) > catalog.MaxCaptionBytes || len(text) > captions.MaxTrackSize {
			return nil, fmt.Errorf("captions in %s would be too large", language)
		}
		shifted[language] = packed
	}
	return shifted, nil
}
