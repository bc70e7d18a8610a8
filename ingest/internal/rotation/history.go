package rotation

import (
	"maps"
	"slices"
	"time"
)

const (
	// artistDistance is how many other tracks a shuffle tries to put between two of one artist.
	artistDistance = 8
	// maxCursors exceeds the number of playlists in a schedule.
	maxCursors = 128
	pageSize   = 256
)

// History is what a station remembers of its past. Its methods never change shared memory, so a
// copy is a snapshot. It is stored as JSON, together with the result of TurnsAfter.
// A turn is the sequence number of a chosen track, counted from 1.
type History struct {
	Turn        uint32    // how many tracks have been chosen
	At          time.Time // when the last one started
	SinceJingle int       // tracks since the last jingle
	Artists     []uint32  // of the last tracks, newest first
	Cursors     []Cursor  // most recently used first
	Airing      Airing    `json:",omitzero"`
	Queue       []Request `json:",omitempty"`

	turns turns
}

// Cursor is the last track that was chosen from a list.
type Cursor struct {
	List  string // the ID of the list's Source
	Video int64
	Index int    // of Video in the list
	Round uint32 // the last turn before the current shuffled pass through the list
	Count uint64 // how many tracks the shuffle has picked; seeds the next pick
}

// Airing is the progress of the most recent show. A show is a scheduled playlist that plays its
// tracks once.
type Airing struct {
	ID     string
	Turn   uint32 // the last turn before the show's first track
	Cursor Cursor
	Began  time.Time // when the cursor's track started; zero once it has ended
}

// Request is a track that a user wants to be played next.
type Request struct {
	Track
	// Permission is the caller's record of why the track may be played.
	Permission string
}

func (h *History) cursor(list string) Cursor {
	if i := slices.IndexFunc(h.Cursors, func(c Cursor) bool { return c.List == list }); i >= 0 {
		return h.Cursors[i]
	}
	return Cursor{List: list}
}

// Start records that a track started at now.
func (h *History) Start(c Choice, now time.Time) {
	h.advance(c)
	h.At = now
	if c.Kind == Jingle {
		h.SinceJingle = 0
		return
	}
	h.SinceJingle++
	h.Artists = prepend(c.Artist, h.Artists, artistDistance)
}

// Finish records that a track was played to its end, or that a user skipped the rest.
func (h *History) Finish(c Choice) {
	if c.Kind == Show {
		h.Airing.Began = time.Time{}
	}
}

// Omit records that a track cannot be played.
func (h *History) Omit(c Choice) {
	h.advance(c)
	h.Finish(c)
}

// Dequeue removes a video from the queue.
func (h *History) Dequeue(video int64) {
	h.Queue = slices.DeleteFunc(slices.Clone(h.Queue), func(r Request) bool { return r.Video == video })
}

// advance records that a track was chosen, whether or not it could be played. It gives the track
// the next turn, moves the cursor of its list, and updates the show's progress or the queue.
func (h *History) advance(c Choice) {
	h.SetTurns(map[int64]uint32{c.Video: h.Turn + 1})
	// Save the position in the track's list, whose ID is c.source. That ID is empty for a request,
	// and for an unshuffled show, whose position is in its Airing.
	if c.source != "" {
		others := slices.DeleteFunc(slices.Clone(h.Cursors), func(old Cursor) bool { return old.List == c.source })
		h.Cursors = prepend(c.cursor, others, maxCursors)
	}
	switch c.Kind {
	case Show:
		h.Airing = c.airing
	case Requested:
		h.Dequeue(c.Video)
	}
}

func prepend[T any](first T, rest []T, limit int) []T {
	return append([]T{first}, rest[:min(len(rest), limit-1)]...)
}

// turns holds the last turn of each video, or 0, in pages of consecutive IDs. Unlike a plain map,
// it is cheap to copy and to read in the order of a playlist.
type turns map[int64]*[pageSize]uint32

// SetTurns records the turns in which videos were last played. It also raises h.Turn to the highest
// of them.
func (h *History) SetTurns(byVideo map[int64]uint32) {
	next := make(turns, len(h.turns)+1)
	maps.Copy(next, h.turns)
	for video, turn := range byVideo {
		n := video / pageSize
		// Copies of the History share pages, so copy a page before its first change.
		if page := next[n]; page == nil {
			next[n] = new([pageSize]uint32)
		} else if page == h.turns[n] {
			next[n] = new(*page)
		}
		next[n][video%pageSize], h.Turn = turn, max(h.Turn, turn)
	}
	h.turns = next
}

// TurnsAfter returns the last turn of each video that was played after the given turn.
func (h *History) TurnsAfter(after uint32) map[int64]uint32 {
	byVideo := map[int64]uint32{}
	for n, page := range h.turns {
		for i, turn := range page {
			if turn > after {
				byVideo[n*pageSize+int64(i)] = turn
			}
		}
	}
	return byVideo
}

// turnReader remembers the last page that it has looked up.
type turnReader struct {
	turns   turns
	pageKey int64 // the page's number plus one, so that 0 means no page
	page    *[pageSize]uint32
}

func (r *turnReader) of(video int64) uint32 {
	if n := video / pageSize; n+1 != r.pageKey {
		r.pageKey, r.page = n+1, r.turns[n]
	}
	if r.page == nil {
		return 0
	}
	return r.page[video%pageSize]
}
