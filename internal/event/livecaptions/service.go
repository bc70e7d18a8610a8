// Package livecaptions carries the captions of live streams from their sources to viewers and
// replays.
//
// Text is posted over HTTP or decoded from the video's CEA-608 data. The stream's ingest node
// stamps it with a position in the media and sends it to all other nodes, outside Raft. Each node
// pushes it to its viewers beside the media, so it works with every transport, and keeps a journal
// from which the replay's WebVTT is made. See docs/design/captions.md.
package livecaptions

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/library"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/event/talks"
	"shoal/internal/live"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
	"shoal/internal/network/rpc"
	"shoal/internal/sys/retry"
)

const (
	// activeInterval is the precision of embedded and delayed captions.
	activeInterval = 100 * time.Millisecond
	idleInterval   = time.Second
	// drainTime is how long text stays available even if its broadcast has ended, for viewers who
	// are still playing the last seconds.
	drainTime = 15 * time.Second
	// forgetAfter is how long a stream's state outlives its broadcast.
	forgetAfter = 3 * time.Minute
)

// cue is a piece of text, from a word to a few sentences. Empty text clears the screen.
type cue struct {
	ID       string        `json:"i"`
	Epoch    media.Epoch   `json:"e"`
	Segment  uint64        `json:"s"`
	Offset   time.Duration `json:"o"` // from the start of the segment; may be negative
	Language string        `json:"l"`
	Text     string        `json:"t"`
	Embedded bool          `json:"v,omitempty"` // it came from the video
	// Corrections change earlier cues. A cue that only corrects has noText.
	Corrections []correction `json:"c,omitempty"`
}

// noText is the text of a cue that only corrects earlier cues. It is a space, because empty text
// would make a reader that ignores corrections clear its screen.
const noText = " "

// correction replaces the text of an earlier cue. Empty text removes it.
type correction struct {
	ID   string `json:"id"`
	Text string `json:"text"`
}

// textSize returns the bytes of a text and its corrections.
func textSize(text string, corrections []correction) int {
	size := len(text)
	for _, c := range corrections {
		size += len(c.ID) + len(c.Text)
	}
	return size
}

// entry is a cue with the circumstances in which the ingest node accepted it.
type entry struct {
	Cue     cue             `json:"cue"`
	Stream  media.LiveID    `json:"stream"`
	Session string          `json:"session"`
	Privacy catalog.Privacy `json:"privacy"`
	Save    bool            `json:"save"` // the session is recorded
	Age     time.Duration   `json:"age"`  // when it was sent; nodes' clocks need not agree
	// Unrecorded is set if the text may belong to a talk that must not be recorded. It is only shown live.
	Unrecorded bool `json:"unrecorded,omitempty"`
}

// Broadcasts is the part of broadcast.Lives that a Service uses.
type Broadcasts interface {
	Get(media.LiveID) (broadcast.Status, bool)
	IsLocal(media.LiveID) bool
	LocalStreams() []media.LiveID
	IsPaused(media.LiveID) bool
}

// Options holds the dependencies of a Service. All are required.
type Options struct {
	Dir        string // for the journals
	MaxReaders int
	Hub        *live.Hub
	Lives      Broadcasts
	Catalog    *catalog.Catalog
	Library    *library.Library
	Settings   *streamconfig.Store
	Talks      *talks.Store
	// Delayed reports whether a stream may have a safety delay on this node.
	Delayed func(media.LiveID) bool
	// Follow keeps a stream's media coming to this node for a few seconds.
	Follow func(context.Context, media.LiveID)
	// Timeline reads a finished recording. It returns nil if this node has no copy.
	Timeline func(ctx context.Context, session string) (*Timeline, error)
	Peers    func() []string // the other nodes that are online
	Open     rpc.Open
	Log      *slog.Logger
}

// Service handles a node's live captions. It is safe for concurrent use.
type Service struct {
	*Feeds
	opts     Options
	journals journals
	outbox   outbox
	links    atomic.Pointer[linkCache]
	losses   atomic.Pointer[[]Loss]
	wake     chan struct{} // the outbox has grown
	saveNow  chan struct{}

	mu      sync.Mutex // taken before the locks of the feeds, journals and outbox
	streams map[media.LiveID]*stream
	cursors map[string]cursor // what each other node has sent
}

// stream is the state of a stream that has had captions.
type stream struct {
	session   string // the open one, or ""
	activeAt  time.Time
	languages []string
	embedded  string  // the language of the CEA-608 captions
	held      []entry // waiting for delayed media
	input     input
}

// New returns a Service. It needs Run.
func New(o Options) *Service {
	s := &Service{
		opts: o, journals: journals{dir: o.Dir}, wake: make(chan struct{}, 1), saveNow: make(chan struct{}, 1),
		streams: map[media.LiveID]*stream{}, cursors: map[string]cursor{},
	}
	s.outbox.process = newID()
	s.Feeds = newFeeds(o.MaxReaders, s.admit, s.isVisible)
	return s
}

// Run decodes, distributes and saves captions until ctx ends, and then disconnects the viewers.
func (s *Service) Run(ctx context.Context) error {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	defer s.Close()
	tasks.Go(func() { s.runSaver(ctx) })
	decoders := map[*live.Stream]*decoder{}
	for idle := retry.NewTicker(idleInterval); ; {
		s.decodeEmbedded(ctx, decoders)
		var soon <-chan time.Time
		if holding := s.updateStreams(); holding || len(decoders) > 0 {
			soon = time.After(activeInterval)
		}
		s.replicate(ctx, &tasks)
		select {
		case <-ctx.Done():
			return nil
		case <-s.wake:
		case <-soon:
		case <-idle.Next():
		}
	}
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// stream returns a stream's state, which it creates if necessary. The caller must hold s.mu.
func (s *Service) stream(id media.LiveID) *stream {
	st := s.streams[id]
	if st == nil {
		st = &stream{input: newInput()}
		s.streams[id] = st
	}
	st.activeAt = time.Now()
	return st
}

// add takes an entry from this node or another one. It records the entry's language, adds the cue to
// the journal if the session is recorded, and publishes it to viewers. delayed says that this node
// plays the stream's media late, under a safety delay. The caller must hold s.mu.
func (s *Service) add(e entry, delayed bool) {
	st := s.stream(e.Stream)
	if !slices.Contains(st.languages, e.Cue.Language) {
		st.languages = append(st.languages, e.Cue.Language)
	}
	if e.Cue.Embedded {
		st.embedded = e.Cue.Language
		s.opts.Hub.ExpectClosedCaptions(e.Stream, e.Cue.Language)
	}
	if e.Save {
		s.journals.add(e.Session, e.Cue)
	}
	// Under a safety delay, the entry waits until its media has played. It also waits behind any
	// earlier entries, to keep their order. The oldest one beyond maxLines is dropped.
	if delayed || len(st.held) > 0 {
		st.held = append(st.held[max(0, len(st.held)+1-maxLines):], e)
	} else {
		s.publish(e)
	}
	signal(s.wake)
}

// updateStreams copies each broadcast's state to its captions: whether it runs, its session, and its
// position in the media. It publishes the held entries whose delayed media has now played, and
// forgets streams that have been inactive for forgetAfter. It reports whether any entry is still
// held.
func (s *Service) updateStreams() (holding bool) {
	s.mu.Lock()
	ids := slices.Collect(maps.Keys(s.streams))
	s.mu.Unlock()
	for _, id := range ids {
		status, _ := s.opts.Lives.Get(id)
		edge, delayed := s.liveEdge(id), s.opts.Delayed(id)
		s.setRunning(id, status.ViewerState() == broadcast.Running)
		now, isLocal := s.positionOf(id, &status)
		s.mu.Lock()
		st := s.streams[id]
		if isLocal {
			st.input.positions = st.input.positions.add(now)
		}
		st.input.activity.follow(status.Session)
		st.session = ""
		if status.State.IsOpen() {
			st.session, st.activeAt = status.Session, time.Now()
		}
		s.publishHeld(st, edge, delayed)
		holding = holding || len(st.held) > 0
		if time.Since(st.activeAt) > forgetAfter {
			delete(s.streams, id)
			s.forget(id)
			s.opts.Hub.ExpectClosedCaptions(id, "") // no language: none are expected anymore
		}
		s.mu.Unlock()
	}
	return holding
}

// publishHeld publishes the held entries whose media has played by the end of the segment edge, which
// may be nil. Without a delay, it publishes all of them. The caller must hold s.mu.
func (s *Service) publishHeld(st *stream, edge *media.Segment, delayed bool) {
	for len(st.held) > 0 && (!delayed || st.held[0].Cue.playedBy(edge)) {
		e := st.held[0]
		// The text's age is estimated from the whole segments that have played since its own.
		e.Age = 0
		if edge != nil && edge.Number > e.Cue.Segment {
			e.Age = time.Duration(edge.Number-e.Cue.Segment-1) * live.TargetDuration
		}
		s.publish(e)
		st.held = st.held[1:]
	}
}

// liveEdge returns the newest segment that this node's viewers can have, or nil.
func (s *Service) liveEdge(id media.LiveID) *media.Segment {
	if stream, ok := s.opts.Hub.Stream(id); ok {
		if w := stream.Window(media.Main); w != nil {
			return w.Last()
		}
	}
	return nil
}

// playedBy reports whether the media up to the end of the segment edge includes the cue's position.
func (c *cue) playedBy(edge *media.Segment) bool {
	return edge != nil &&
		cmp.Or(c.Epoch.Compare(edge.Init.Epoch), cmp.Compare(c.Segment, edge.Number), cmp.Compare(c.Offset, edge.Duration)) <= 0
}

// admit applies the access rules of the stream's media to a reader.
func (s *Service) admit(ctx context.Context, id media.LiveID, query url.Values) error {
	switch s.opts.Library.Admit(id, query.Get(media.TokenKey)) {
	case library.Open, library.Admitted:
		// Under a safety delay, text is released when its media has played on this node. The media
		// must therefore keep coming, even if nobody watches it.
		if s.opts.Delayed(id) {
			s.opts.Follow(ctx, id)
		}
		return nil
	case library.Unknown:
		return errNoStream
	case library.Unavailable:
		return errUnavailable
	}
	return &httpd.Error{Status: http.StatusForbidden, Message: "stream is not public and the access token is missing or invalid"}
}

// isVisible reports whether admitted readers may get a line. Text is withheld whenever its media
// is, and also if it was written for a smaller audience than the stream has now.
func (s *Service) isVisible(l *line) bool {
	e := &l.source
	session := s.openSession(e.Stream)
	// A line stays available for drainTime in any case, and after that only while its broadcast is
	// open. The broadcast may have rolled over to its next session.
	recent := time.Since(l.shownAt) < drainTime
	isCurrent := session != "" && (e.Session == session || broadcast.NextSession(e.Session) == session)
	if !recent && !isCurrent {
		return false
	}
	if session == "" { // the broadcast may have started since updateStreams
		if status, _ := s.opts.Lives.Get(e.Stream); status.State.IsOpen() {
			session = status.Session
		}
	}
	hasEnded := session == ""
	return s.mayServe(e, recent, hasEnded)
}

// openSession returns a stream's open session as of the last updateStreams, or "".
func (s *Service) openSession(id media.LiveID) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if st := s.streams[id]; st != nil {
		return st.session
	}
	return ""
}

// mayServe applies the stream's privacy and the rules for its media to an entry. recent says that the
// entry was shown within drainTime, and hasEnded that the stream has no open broadcast.
func (s *Service) mayServe(e *entry, recent, hasEnded bool) bool {
	v, ok := s.opts.Library.Video(string(e.Stream))
	// These are the first segments that the stream may serve from memory and from its recordings.
	firstBuffered, firstRecorded := s.opts.Library.FirstSegment(e.Stream)
	// Anyone with the link could read an unlisted stream's text, so making that public widens nothing.
	wasWidened := ok && e.Privacy != catalog.Unlisted && v.Privacy.MorePublicThan(e.Privacy)
	if !ok || wasWidened || e.Cue.Segment < firstBuffered {
		return false
	}
	if !s.opts.Library.AdmitEpoch(e.Stream, e.Cue.Epoch, hasEnded) {
		return false
	}
	// Text that may belong to an unrecorded talk is only shown live. afterTalk is the first segment
	// after the last such talk, or 0 if there was none.
	afterTalk := s.opts.Library.FirstKept(e.Stream)
	if e.Unrecorded || afterTalk > 0 && e.Cue.mayPrecede(afterTalk) {
		return recent
	}
	// An older line is served only if the recording may serve its segment too.
	return recent || e.Cue.Segment >= firstRecorded
}

// Languages lists the languages in which a stream or its rehearsal has or expects captions.
func (s *Service) Languages(ctx context.Context, id media.LiveID) (all []string) {
	s.mu.Lock()
	if st := s.streams[id]; st != nil {
		all = slices.Clone(st.languages)
	}
	s.mu.Unlock()
	if link := s.linkOf(ctx, id); link != nil && len(all) == 0 {
		return []string{link.Language}
	}
	return all
}
