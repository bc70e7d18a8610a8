// Package rotation decides what a station plays next. Next is a pure function of the plan, the
// history and the time, so the same code plays a track, predicts the following ones, and continues
// after a restart.
package rotation

import (
	"slices"
	"time"
)

// A Plan lists the playlists (sources) that may play now, and the History says what has played.
// Music repeats endlessly. A show is a scheduled playlist that overrides the music and plays its
// tracks once; one occurrence of it is an airing. A cursor is the position in one playlist, and a
// turn is the sequence number of a played track.

// minRemainder is the shortest end of an interrupted track that a show still plays.
const minRemainder = time.Second

// Track is a range of a video.
type Track struct {
	Video       int64
	Start, Stop time.Duration // a Stop of 0 is the video's end
	Length      time.Duration // of the range
	Artist      uint32        // see ArtistKey
}

// Source is a playlist and the way to play it.
type Source struct {
	ID string
	// List returns the tracks. It is a function because most sources are rarely needed.
	List    func() *List
	Shuffle bool
	// Show identifies an airing of a show, which plays its tracks once.
	Show string
	// Jingles is set if the tracks are played between those of the other sources.
	Jingles *Jingles
}

// Jingles says when a jingle is due.
type Jingles struct {
	Every     int  // tracks; 0 for never
	OnTheHour bool // before the first track that starts in each hour of Zone
	Zone      *time.Location
}

// Plan lists the sources for a moment, in order of preference. Only the first can be a show.
type Plan []Source

// Kind is the reason for a Choice.
type Kind uint8

// The kinds.
const (
	Music Kind = iota
	Show
	Jingle
	Requested // the head of History.Queue
)

// Choice is a track to play.
type Choice struct {
	Track
	Kind Kind
	// Source is the index in the Plan of the track's source, or -1 for a requested track.
	Source int
	// Program is the index of the source that is on the air, which a jingle or a requested track
	// only interrupts. It is -1 if no source has music.
	Program int
	// Offset is how much of the track's start is left out, because a show resumes.
	Offset time.Duration

	// What the History stores once the track has been chosen.
	source string // ID of the Source that cursor belongs to, or "" if no cursor is stored
	cursor Cursor
	airing Airing // the show's progress, if Kind is Show
}

// Next returns the track to start at now, if there is any. A show comes first, then a requested
// track, a jingle that is due, and music.
func Next(plan Plan, h History, now time.Time) (Choice, bool) {
	if len(plan) > 0 && plan[0].Show != "" {
		if c, ok := nextInShow(&plan[0], &h, now); ok {
			return c, true
		}
	}
	hasMusic := func(s Source) bool { return s.Show == "" && s.Jingles == nil && s.List().Len() > 0 }
	program := slices.IndexFunc(plan, hasMusic)
	if len(h.Queue) > 0 {
		return Choice{Track: h.Queue[0].Track, Kind: Requested, Source: -1, Program: program}, true
	}
	if program < 0 {
		return Choice{}, false
	}
	kind, index := Music, program
	hasDueJingle := func(s Source) bool { return s.Jingles.due(&h, now) && s.List().Len() > 0 }
	if i := slices.IndexFunc(plan, hasDueJingle); i >= 0 {
		kind, index = Jingle, i
	}
	s := &plan[index]
	list, cursor := s.List(), h.cursor(s.ID)
	if s.Shuffle {
		// This cannot fail: the list is not empty, and a new round that starts at the current turn
		// includes every track.
		cursor, _ = list.shuffle(&h, cursor, h.Turn)
	} else {
		cursor = list.moveTo(cursor, list.after(cursor)%list.Len())
	}
	return Choice{Track: list.tracks[cursor.Index], Kind: kind, Source: index, Program: program, source: s.ID, cursor: cursor}, true
}

// due reports whether a jingle should play next. j may be nil. A jingle never directly follows
// another one.
func (j *Jingles) due(h *History, now time.Time) bool {
	if j == nil || h.SinceJingle == 0 {
		return false
	}
	if j.Every > 0 && h.SinceJingle >= j.Every {
		return true
	}
	const hour = "2006010215-0700" // a time layout of date, hour and UTC offset
	return j.OnTheHour && now.In(j.Zone).Format(hour) != h.At.In(j.Zone).Format(hour)
}

// nextInShow returns a show's next track. After an interruption it continues where the show would
// have been without it, so that it still ends on time.
func nextInShow(s *Source, h *History, now time.Time) (c Choice, ok bool) {
	list, a := s.List(), h.Airing
	// If the History has another airing, this one is just starting.
	if a.ID != s.Show {
		a = Airing{ID: s.Show, Turn: h.Turn}
	}
	c = Choice{Kind: Show}
	if s.Shuffle {
		// A new round includes only the tracks that were last played before the airing began. The
		// show therefore ends (ok is false) once it has played each track.
		c.cursor, ok = list.shuffle(h, h.cursor(s.ID), a.Turn)
		if ok {
			c.Track, c.source, c.airing = list.tracks[c.cursor.Index], s.ID, a
		}
		return c, ok
	}
	i := list.after(a.Cursor)
	// a.Began is cleared when a track finishes, so if it is set, the previous track was
	// interrupted. Go back to that track, and skip the time that has passed since it began, which
	// may cover further tracks.
	if !a.Began.IsZero() && i > 0 && list.tracks[i-1].Video == a.Cursor.Video {
		elapsed := max(now.Sub(a.Began), 0)
		i, c.Offset = list.seek(i-1, elapsed)
	}
	if i == list.Len() {
		return c, false
	}
	a.Cursor, a.Began = list.moveTo(a.Cursor, i), now.Add(-c.Offset)
	c.Track, c.airing = list.tracks[i], a
	return c, true
}

// seek returns the position that lies offset after the start of track i, as a track's index and an
// offset into that track. It skips a track that would have less than minRemainder left. The index
// is Len at the end of the list.
func (l *List) seek(i int, offset time.Duration) (int, time.Duration) {
	for i < l.Len() && offset > 0 && offset+minRemainder > l.tracks[i].Length {
		offset = max(offset-l.tracks[i].Length, 0)
		i++
	}
	return i, offset
}
