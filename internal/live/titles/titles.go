// Package titles keeps the current and recent track titles of live streams.
//
// Titles change every few minutes for as long as a station runs, so they stay out of the Raft log
// and off the disk. A stream's ingest node is their only writer, and sends them to the other nodes.
package titles

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"shoal/internal/catalog"
	"shoal/internal/media"
)

const (
	// MaxLength is the maximum length of a title in characters. Longer titles are truncated.
	MaxLength = 250
	// maxRecent is how many titles a stream keeps. It also keeps up to that many jingles.
	maxRecent = 10
)

// Title is a track and the time at which it started.
type Title struct {
	Text  string    `json:"text"`
	At    time.Time `json:"at"`
	Track Track     `json:"track,omitzero"`

	received time.Time // by this node, whose clock may differ from the ingest node's
}

// Track describes a stored track. It is zero for the titles of a live source.
type Track struct {
	Artist string `json:"artist,omitempty"`
	Title  string `json:"title,omitempty"`
	Album  string `json:"album,omitempty"`
	Jingle bool   `json:"jingle,omitempty"`
	Cover  Cover  `json:"cover,omitzero"`
	Source Source `json:"source,omitzero"`
}

// Source identifies a track's video as it was when the track played. Like a Cover, it must not be
// sent to listeners.
type Source struct {
	Video   string          `json:"video"`
	Name    string          `json:"name"`
	Privacy catalog.Privacy `json:"privacy"`
}

// Cover identifies a track's cover art as it was when the track played. It must not be sent to
// listeners, because its UUID is enough to download an unlisted track.
type Cover struct {
	Video   string          `json:"video"`
	Version int64           `json:"version"`
	Privacy catalog.Privacy `json:"privacy"`
}

// IsWithdrawn reports whether the cover's video now has another poster, or is less public than when
// it played.
func (c Cover) IsWithdrawn(v *catalog.Video) bool {
	return v.Poster != c.Version || c.Privacy.MorePublicThan(v.Privacy)
}

// Program names the show and the presenter that are on the air. Either may be empty.
type Program struct {
	Show      string `json:"show,omitempty"`
	Presenter string `json:"presenter,omitempty"`
}

// history is the state of one stream. It is replaced, never modified.
type history struct {
	Broadcast string  `json:"broadcast"` // the session to which the titles belong
	Version   int64   `json:"version"`   // the history with the higher version wins
	Current   string  `json:"current"`
	Recent    []Title `json:"recent"` // newest first
	Program   Program `json:"program,omitzero"`
}

// Delays tells which title a stream with a safety delay is playing. *delay.Delays implements it.
type Delays interface {
	// Title returns the title that is playing, if this node delays the stream.
	Title(media.LiveID) (title string, ok bool)
	// Lag returns how far a stream is behind its ingest node if Title does not know the title, as
	// when another node delays the stream for this one.
	Lag(media.LiveID) time.Duration
}

// Options holds the dependencies of a Store. The functions other than Owner, Peers and Open
// are optional.
type Options struct {
	Self string // this node's ID
	// Owner returns the ingest node of a stream, and whether the stream is live.
	Owner func(media.LiveID) (node string, live bool)
	// Paused reports whether a stream is paused. During a pause, the source feeds the stream's
	// rehearsal (its private preview) instead.
	Paused func(media.LiveID) bool
	Delays Delays // may be nil
	// Program returns what is on the air on a stream that this node ingests.
	Program func(context.Context, media.LiveID) Program
	// IsWithdrawn reports whether the title of a stored track must no longer be shown.
	IsWithdrawn func(Source) bool
	// Peers returns the other nodes that are online.
	Peers func() []string
	// Open opens a stream to a service of another node.
	Open func(ctx context.Context, node, service string) (net.Conn, error)
	Log  *slog.Logger
	// OnSet is called on the ingest node for each title that takes effect. It must not block.
	OnSet func(id media.LiveID, title string)
}

// Store holds a node's titles. It is safe for concurrent use.
type Store struct {
	opts Options
	wake chan struct{}

	mu      sync.Mutex
	streams map[media.LiveID]history
	pending []update // updates that Run has not distributed yet
}

// New returns an empty store. Titles take effect only while Run is running.
func New(o Options) *Store {
	return &Store{opts: o, wake: make(chan struct{}, 1), streams: map[media.LiveID]history{}}
}

// Begin clears the current title when an encoder connects to this node. For a new broadcast, which
// may have a less restrictive privacy setting than the previous broadcast, it also clears the
// recent titles. An encoder that continues from its rehearsal keeps its current title, but not its
// earlier titles. Begin does not block.
func (s *Store) Begin(id media.LiveID, broadcast string, fromRehearsal bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.streams[id]
	if h.Broadcast != broadcast {
		h.Broadcast, h.Recent = broadcast, nil
	}
	h.Current, h.Program = "", Program{}
	if fromRehearsal {
		h = h.withCurrent(s.streams[catalog.RehearsalID(id)].Current, Track{})
	}
	s.streams[id] = h.withNextVersion()
	s.enqueue(update{Stream: id})
}

// Continue makes Begin keep the recent titles of a broadcast that has rolled over to a new session.
func (s *Store) Continue(id media.LiveID, session string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.streams[id]
	h.Broadcast = session
	s.streams[id] = h
}

// Set changes the current title of a live stream on any node, or of its rehearsal; "" clears it.
// It does not block.
func (s *Store) Set(id media.LiveID, text string) { s.SetTrack(id, text, Track{}) }

// SetTrack is like Set, for a stored track that this node plays.
func (s *Store) SetTrack(id media.LiveID, text string, track Track) {
	text = Clean(text)
	track.Artist, track.Title, track.Album = Clean(track.Artist), Clean(track.Title), Clean(track.Album)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.enqueue(update{Stream: id, Title: &text, track: track})
}

// Get returns the current title, and the recent titles with the newest first. If there is a current
// title, it is also the first of the recent titles. The caller must not modify the slice.
func (s *Store) Get(id media.LiveID) (current string, recent []Title) {
	h := s.audibleHistory(id)
	if !slices.ContainsFunc(h.Recent, s.isWithdrawn) {
		return h.Current, h.Recent
	}
	if s.isWithdrawn(h.Recent[0]) { // the first recent title is the current one
		h.Current = ""
	}
	return h.Current, slices.DeleteFunc(slices.Clone(h.Recent), s.isWithdrawn)
}

func (s *Store) isWithdrawn(t Title) bool {
	isStoredTrack := t.Track.Source != Source{}
	return isStoredTrack && s.opts.IsWithdrawn != nil && s.opts.IsWithdrawn(t.Track.Source)
}

// audibleHistory returns a stream's history up to the title that this node's listeners hear.
func (s *Store) audibleHistory(id media.LiveID) history {
	s.mu.Lock()
	h := s.streams[id]
	s.mu.Unlock()
	if s.opts.Delays == nil {
		return h
	}
	if title, ok := s.opts.Delays.Title(id); ok {
		// Hide the titles that are newer than the one that this node's listeners hear.
		playing := slices.IndexFunc(h.Recent, func(t Title) bool { return t.Text == title })
		h.Recent = h.Recent[max(0, playing):] // playing is -1 if the title is not listed
		h = h.withCurrent(title, Track{})
	} else {
		h = h.before(s.opts.Delays.Lag(id))
	}
	return h
}

// Program returns a stream's show and presenter. Without a new source or title, a change can take
// resendInterval to appear.
func (s *Store) Program(id media.LiveID) Program {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.streams[id].Program
}

// refreshProgram updates the program of a stream that this node ingests, and returns its history.
func (s *Store) refreshProgram(ctx context.Context, id media.LiveID) history {
	var program Program
	if s.opts.Program != nil {
		program = s.opts.Program(ctx, id)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if h := s.streams[id]; h.Program != program {
		h.Program = program
		s.streams[id] = h.withNextVersion()
	}
	return s.streams[id]
}

// enqueue replaces any pending update of the stream, which bounds the queue. The caller holds mu.
func (s *Store) enqueue(u update) {
	s.pending = append(slices.DeleteFunc(s.pending, func(old update) bool { return old.Stream == u.Stream }), u)
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

func (s *Store) apply(id media.LiveID, text string, track Track) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.streams[id] = s.streams[id].withCurrent(text, track).withNextVersion()
}

// withCurrent returns h with text as its current title.
func (h history) withCurrent(text string, track Track) history {
	h.Current = text
	// Sources repeat the title when they reconnect, and some do so every few seconds.
	sameText := len(h.Recent) > 0 && h.Recent[0].Text == text
	isFromLiveSource := track == Track{}
	repeated := sameText && (isFromLiveSource || track == h.Recent[0].Track)
	if text == "" || repeated {
		return h
	}
	all := append([]Title{{Text: text, At: time.Now().UTC(), Track: track}}, h.Recent...)
	counts := map[bool]int{} // jingles and other titles are limited separately
	h.Recent = slices.DeleteFunc(all, func(t Title) bool {
		counts[t.Track.Jingle]++
		return counts[t.Track.Jingle] > maxRecent
	})
	return h
}

// before returns h as it was lag ago: without the titles that this node has received since then.
func (h history) before(lag time.Duration) history {
	for len(h.Recent) > 0 && time.Since(h.Recent[0].received) < lag {
		h.Current, h.Recent = "", h.Recent[1:]
		if len(h.Recent) > 0 {
			h.Current = h.Recent[0].Text
		}
	}
	return h
}

// markReceived sets the time at which this node received each title of h, which has just arrived to
// replace old. Titles that old already had keep their earlier time.
func (h history) markReceived(old history) {
	for i, title := range h.Recent {
		h.Recent[i].received = time.Now()
		for _, known := range old.Recent {
			if known.Text == title.Text && known.At.Equal(title.At) {
				h.Recent[i].received = known.received
			}
		}
	}
}

// withNextVersion raises the version. The version follows the clock, so that it keeps increasing
// after this node restarts.
func (h history) withNextVersion() history {
	h.Version = max(h.Version+1, time.Now().UnixNano())
	return h
}

// Clean returns text as one trimmed line of valid UTF-8.
func Clean(text string) string {
	words := strings.FieldsFunc(strings.ToValidUTF8(text, ""), func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r) || r == '\ufeff'
	})
	runes := []rune(strings.Join(words, " "))
	return strings.TrimSpace(string(runes[:min(len(runes), MaxLength)]))
}

// OnAir reports whether a stream is live. The titles of a stream that has ended stay in the store
// for up to 20 s, and must not be shown.
func (s *Store) OnAir(id media.LiveID) bool {
	_, live := s.opts.Owner(id)
	return live
}

// Accepts reports whether Set has an effect: the stream is live or in rehearsal.
func (s *Store) Accepts(id media.LiveID) bool {
	_, _, ok := s.target(id)
	return ok
}

// target returns the stream that receives the titles sent for id, and its ingest node. A rehearsal
// is a private stream of its own, so its titles stay private.
func (s *Store) target(id media.LiveID) (stream media.LiveID, owner string, ok bool) {
	// The titles go to the rehearsal if the stream is not live or is paused.
	owner, ok = s.opts.Owner(id)
	if !ok || s.opts.Paused != nil && s.opts.Paused(id) {
		id = catalog.RehearsalID(id)
		owner, ok = s.opts.Owner(id)
	}
	return id, owner, ok
}
