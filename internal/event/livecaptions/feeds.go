package livecaptions

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"sort"
	"strconv"
	"sync"
	"time"

	"shoal/internal/media"
	"shoal/internal/network/httpd"
	"shoal/internal/sys/retry"
)

// A feed is one stream's recent caption lines, which are numbered in order. A reader is a viewer's or
// a relay's connection to a feed. On a node, the lines come from Feeds.publish. On a relay, which is
// a volunteer's machine outside the cluster, Feeds.fill fetches them from a node. Lines are timed by
// the feed's own clock, which counts the milliseconds that the stream has been on the air.

// FeedPattern is the route on which Feeds serves a stream's captions as server-sent events.
const FeedPattern = "GET /captions/{id}/events"

const (
	// maxLines and maxFeedBytes bound a stream's history: about an hour, if it is sent word by word.
	maxLines, maxFeedBytes = 10_000, 512 << 10
	// maxBatch is the most cues in a message, and the default length of a new reader's history.
	maxBatch        = 100
	maxMessageBytes = 1 << 20
	// recheckInterval is how often an idle reader's access is checked.
	recheckInterval   = 2 * time.Second
	heartbeatInterval = 10 * time.Second
	// writeInterval limits the writes that a fast source causes for each reader.
	writeInterval = 100 * time.Millisecond
)

// line is a cue as viewers get it.
type line struct {
	Number   int64  `json:"n"` // within the feed
	ID       string `json:"id"`
	At       int64  `json:"at"` // on the feed's clock
	Language string `json:"language"`
	Text     string `json:"text"`
	Embedded bool   `json:"embedded,omitempty"`

	Corrections []correction `json:"corrections,omitempty"`

	source  entry // not set on a relay
	shownAt time.Time
}

// update is one message to a reader.
type update struct {
	// Clock counts the milliseconds on the air. Like a recording, it stops during breaks.
	Clock   int64   `json:"clock"`
	Running bool    `json:"running"`
	First   int64   `json:"first"` // a relay must drop the lines with lower numbers
	Lines   []*line `json:"lines,omitempty"`
}

// feed holds the published lines of one stream. Feeds.mu guards it.
type feed struct {
	lines   []*line // readers share the array, so elements are only appended
	bytes   int
	next    int64
	clock   int64 // at clockAt
	clockAt time.Time
	running bool
	changed chan struct{}
	readers int

	ctx  context.Context // ends the readers
	stop context.CancelFunc
}

func (f *feed) now() int64 {
	if f.running {
		return f.clock + time.Since(f.clockAt).Milliseconds()
	}
	return f.clock
}

func (f *feed) notify() {
	close(f.changed)
	f.changed = make(chan struct{})
}

func (f *feed) append(l *line) {
	f.lines = append(f.lines, l)
	f.bytes += textSize(l.Text, l.Corrections)
	f.next = l.Number + 1
	f.dropBefore(0) // only enforces the limits
}

// dropBefore drops the lines with lower numbers, and those that exceed the limits.
func (f *feed) dropBefore(number int64) {
	isOverLimit := func() bool { return len(f.lines) > maxLines || f.bytes > maxFeedBytes }
	for len(f.lines) > 0 && (f.lines[0].Number < number || isOverLimit()) {
		f.bytes -= textSize(f.lines[0].Text, f.lines[0].Corrections)
		f.lines = f.lines[1:]
	}
}

// Feeds pushes captions to viewers, on a node or a relay. It is safe for concurrent use.
type Feeds struct {
	maxReaders int
	admit      func(context.Context, media.LiveID, url.Values) error
	isVisible  func(*line) bool          // false if the line has expired or is withheld; see Service.isVisible
	fill       func(media.LiveID, *feed) // on a relay, runs while a feed has readers
	filling    sync.WaitGroup

	mu      sync.Mutex
	feeds   map[media.LiveID]*feed
	readers int
	closed  bool
}

func newFeeds(maxReaders int, admit func(context.Context, media.LiveID, url.Values) error, isVisible func(*line) bool) *Feeds {
	return &Feeds{maxReaders: maxReaders, admit: admit, isVisible: isVisible, feeds: map[media.LiveID]*feed{}}
}

// Close disconnects all readers and refuses new ones.
func (fs *Feeds) Close() {
	fs.mu.Lock()
	fs.closed = true
	for _, f := range fs.feeds {
		f.stop()
	}
	fs.mu.Unlock()
	fs.filling.Wait()
}

// feed returns a stream's feed, which it creates if necessary. The caller must hold fs.mu.
func (fs *Feeds) feed(id media.LiveID) *feed {
	if f := fs.feeds[id]; f != nil && f.ctx.Err() == nil {
		return f
	}
	f := &feed{changed: make(chan struct{}), running: true, clockAt: time.Now()}
	f.ctx, f.stop = context.WithCancel(context.Background())
	fs.feeds[id] = f
	if fs.fill != nil {
		fs.filling.Go(func() { fs.fill(id, f) })
	}
	return f
}

// publish appends an entry to its stream's feed, dated back by the entry's age, and wakes the
// readers.
func (fs *Feeds) publish(e entry) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	f, c := fs.feed(e.Stream), &e.Cue
	f.append(&line{
		Number:      f.next,
		ID:          c.ID,
		At:          f.now() - e.Age.Milliseconds(),
		Language:    c.Language,
		Text:        c.Text,
		Embedded:    c.Embedded,
		Corrections: c.Corrections,
		source:      e,
		shownAt:     time.Now().Add(-e.Age),
	})
	f.notify()
}

func (fs *Feeds) hasLines(id media.LiveID) bool {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	f := fs.feeds[id]
	return f != nil && len(f.lines) > 0
}

func (fs *Feeds) setRunning(id media.LiveID, running bool) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if f := fs.feeds[id]; f != nil && f.running != running {
		f.clock = f.now()
		f.clockAt, f.running = time.Now(), running
		f.notify()
	}
}

func (fs *Feeds) forget(id media.LiveID) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if f := fs.feeds[id]; f != nil {
		f.stop()
		delete(fs.feeds, id)
	}
}

// join adds a reader, and returns nil if there is no room.
func (fs *Feeds) join(id media.LiveID) *feed {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if fs.closed || fs.readers >= fs.maxReaders {
		return nil
	}
	f := fs.feed(id)
	f.readers++
	fs.readers++
	return f
}

// leave removes a reader, and discards the feed if nothing needs it anymore.
func (fs *Feeds) leave(id media.LiveID, f *feed) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	fs.readers--
	f.readers--
	// A relay can fetch the lines again, but a node cannot. A node therefore keeps a feed with lines
	// after its last reader has left.
	holdsOnlyCopy := fs.fill == nil && len(f.lines) > 0
	if f.readers == 0 && !holdsOnlyCopy && fs.feeds[id] == f {
		f.stop()
		delete(fs.feeds, id)
	}
}

// snapshot returns the feed's state with all lines from the first visible one on, and drops the
// earlier lines from the feed. The channel is closed at the feed's next change.
func (fs *Feeds) snapshot(f *feed) (update, <-chan struct{}) {
	fs.mu.Lock()
	u, changed := update{Clock: f.now(), Running: f.running, First: f.next, Lines: f.lines}, f.changed
	fs.mu.Unlock()
	for len(u.Lines) > 0 && !fs.isVisible(u.Lines[0]) {
		u.Lines = u.Lines[1:]
	}
	if len(u.Lines) > 0 {
		u.First = u.Lines[0].Number
	}
	fs.mu.Lock()
	defer fs.mu.Unlock()
	f.dropBefore(u.First)
	return u, changed
}

// read passes a stream's last history lines to send, and then each new line, until ctx ends, the feed
// is stopped or the reader loses access. It also sends an update when the feed's state changes, and
// as a heartbeat.
func (fs *Feeds) read(ctx context.Context, id media.LiveID, query url.Values, history int, send func(update) error) error {
	if err := fs.admit(ctx, id, query); err != nil {
		return err
	}
	f := fs.join(id)
	if f == nil {
		return errUnavailable
	}
	defer fs.leave(id, f)
	recheck := retry.NewTicker(recheckInterval)
	var sent update
	var sentAt time.Time
	var next int64 // the number of the first line that this reader has not had
	for {
		u, changed := fs.snapshot(f)
		firstUnsent := sort.Search(len(u.Lines), func(i int) bool { return u.Lines[i].Number >= next })
		firstWanted := len(u.Lines) - history
		history = maxLines // the requested history limits only the first round
		unsent := u.Lines[max(firstWanted, firstUnsent):]
		batch, consumed := fs.nextBatch(unsent)
		if consumed > 0 {
			next = unsent[consumed-1].Number + 1
		}
		u.Lines, unsent = batch, unsent[consumed:]
		// Access is checked after the lines are chosen, so that no line that was published after the
		// reader lost access can be sent.
		if err := fs.admit(ctx, id, query); err != nil {
			return err
		}
		hasNews := len(u.Lines) > 0 || u.Running != sent.Running || u.First != sent.First
		if hasNews || time.Since(sentAt) >= heartbeatInterval {
			if err := send(u); err != nil {
				return err
			}
			sent, sentAt = u, time.Now()
		}
		if len(unsent) > 0 {
			continue
		}
		select {
		case <-changed:
			_ = retry.Sleep(ctx, writeInterval-time.Since(sentAt))
		case <-recheck.Next():
		case <-ctx.Done():
			return nil
		case <-f.ctx.Done():
			return nil
		}
	}
}

// nextBatch returns the first visible lines, as many as fit in a message. consumed also counts the
// hidden lines that it has passed.
func (fs *Feeds) nextBatch(lines []*line) (batch []*line, consumed int) {
	for consumed < len(lines) && len(batch) < maxBatch {
		if l := lines[consumed]; fs.isVisible(l) {
			batch = append(batch, l)
		}
		consumed++
	}
	return batch, consumed
}

// ServeHTTP serves FeedPattern. The history parameter is the number of earlier lines to start with.
func (fs *Feeds) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Access-Control-Allow-Origin", "*") // players move between nodes
	query, history, started := r.URL.Query(), maxBatch, false
	if query.Has("history") {
		history, _ = strconv.Atoi(query.Get("history"))
		if history < 1 || history > maxLines {
			httpd.WriteError(w, badRequest(fmt.Sprintf("history must be between 1 and %d", maxLines)))
			return
		}
	}
	err := fs.read(r.Context(), media.LiveID(r.PathValue("id")), query, history, func(u update) error {
		if !started {
			started = true
			w.Header().Set("Content-Type", "text/event-stream")
			w.Header().Set("Cache-Control", "no-store, no-transform")
			w.Header().Set("X-Accel-Buffering", "no")
		}
		if r.Method == http.MethodHead {
			return http.ErrBodyNotAllowed // ends the reading, because HEAD needs only the headers
		}
		data, err := json.Marshal(u)
		if err != nil {
			return err
		}
		if _, err := fmt.Fprintf(w, "data: %s\n\n", data); err != nil {
			return err
		}
		return http.NewResponseController(w).Flush()
	})
	// Once the event stream has started, an error can no longer be sent as a response.
	if !started {
		httpd.WriteError(w, err)
	}
}
