package delay

import (
	"context"
	"errors"
	"slices"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
)

// A stream's backlog is the media that waits for its safety delay to pass. A session is one
// recording of a broadcast. maxDelayedSessions is how many of a stream's latest sessions
// ReadSegment searches for that media.
const maxDelayedSessions = 8

// MaxBytes returns one stream's share of memory for its backlog. A third of the memory budget is
// divided among the delayed streams that are in memory. The audio of interpreted languages is too
// small to count.
func (d *Delays) MaxBytes() int64 {
	delayed := slices.DeleteFunc(d.opts.Hub.Streams(), func(s *live.Stream) bool { return d.settings.get(s.ID()) == 0 })
	return d.opts.Memory / 3 / int64(max(1, len(delayed)))
}

// Describe implements peer.Delays. It returns a local broadcast's notes (its break, privacy and
// title), and whether its recording covers the delay. It also remembers the broadcast's session, so
// that ReadSegment can find that recording.
func (d *Delays) Describe(ctx context.Context, id media.LiveID) (notes live.Notes, recorded bool) {
	if e, err := d.opts.Catalog.Event(ctx, string(id)); err == nil {
		notes.OnBreak, notes.BreakMessage = e.Paused, e.BreakMessage
	}
	if v, ok := d.opts.Library.Video(string(id)); ok {
		notes.Privacy = uint8(v.Privacy)
	}
	notes.Title, _ = d.opts.Titles.Get().Get(id)
	s, _ := d.opts.Lives.Get().Get(id)
	d.rememberSession(id, s.Session)
	isRecording := s.Recording.On && s.Recording.Err == nil
	// A recording that is only for rewind (Keep > 0) must keep at least twice the delay.
	return notes, isRecording && (s.Keep == 0 || s.Keep >= 2*d.Setting(id))
}

// rememberSession adds a session to the front of a stream's recent sessions. A backlog can span
// several sessions, because a new one begins with each broadcast, and when a long recording is
// split. The list is kept here because the catalog does not learn of new sessions without quorum.
func (d *Delays) rememberSession(id media.LiveID, session string) {
	known := d.recentSessions(id)
	if session == "" || slices.Contains(known, session) {
		return
	}
	known = known[:min(len(known), maxDelayedSessions-1)]
	d.sessions.Store(id, append([]string{session}, known...))
}

func (d *Delays) recentSessions(id media.LiveID) []string {
	stored, _ := d.sessions.Load(id)
	sessions, _ := stored.([]string)
	return sessions
}

// ReadSegment implements peer.Delays. It reads a chunk's segment from the recordings of the stream's
// recent sessions.
func (d *Delays) ReadSegment(_ context.Context, r media.RenditionID, c *media.Chunk) ([]byte, error) {
	const segmentCount = 1
	name := m3u8.SegmentName(r, c.Epoch, c.Segment, segmentCount)
	for _, session := range d.recentSessions(c.Live) {
		data, found, err := d.opts.ReadRecorded(session, name)
		if found {
			return data, err
		}
	}
	return nil, errors.New("the segment was not recorded")
}
