package moq

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"shoal/internal/media"
	"shoal/internal/sys/retry"
	"shoal/relay"
)

// stateTrack is the name of the track that pushes a stream's State to a page, which would otherwise
// have to poll for it. Each group of frames starts with State.Details, and its other frames are
// State.Figures.
const stateTrack = "state.json"

const (
	// stateInterval is how often a stream's state is read. The state is polled because no single
	// event signals a change: it depends on the catalog, the encoder, other nodes and the clock.
	stateInterval = retry.Grid
	// figuresInterval is the least time between two frames that only update the figures.
	figuresInterval = 5 * time.Second
	// keepAliveInterval is the longest time between two frames. It lets a page that receives no media
	// notice a dead connection.
	keepAliveInterval = 10 * time.Second
	// maxStateFrames limits the frames with figures in one group, because a new subscriber receives
	// the whole latest group.
	maxStateFrames = 12
	// mediaTimeout is how long viewers are not told that a stream has started while it has no media.
	mediaTimeout = 5 * time.Second
	// mediaPollInterval is how often that media is looked for.
	mediaPollInterval = 25 * time.Millisecond
)

// State is what every viewer with access to a stream may know about it.
type State struct {
	// Details is a JSON object that is sent as soon as it changes.
	Details []byte
	// Figures is a JSON object with the values that change all the time, such as the viewer count.
	Figures []byte
	// Live is true if Details tells viewers to request media.
	Live bool
}

// UseState enables the state track, and lets up to maxWaiting sessions wait for their streams. The
// read function is called several times a second for each stream with subscribers, and an error
// ends their subscriptions. UseState must be called before the first request.
func (s *Server) UseState(read func(context.Context, media.LiveID) (State, error), maxWaiting int) {
	s.readState, s.maxWaiting = read, maxWaiting
}

// stateFeed reads one stream's state for all its subscribers. Unlike a broadcast, it also runs
// while the stream is not live.
type stateFeed struct {
	server *Server
	id     media.LiveID
	track  *track

	// Guarded by server.mu.
	members  map[*session]int // the number of subscriptions
	nextRead chan struct{}    // closed when the next read of the state, not one in progress, has finished

	// Owned by run.
	sent        State
	sentAt      time.Time
	groupFrames int // frames with figures in the current group
}

// joinState returns a stream's feed, starting it for the first subscriber. The caller must call
// leave. The channel is closed once the feed has completed a read that began after this call.
// Waiting for that ensures that the viewer gets no state older than one it has already polled.
func (s *Server) joinState(sess *session) (f *stateFeed, current <-chan struct{}) {
	id := sess.viewer.Stream
	s.mu.Lock()
	defer s.mu.Unlock()
	f = s.feeds[id]
	if f == nil {
		ctx, stop := context.WithCancel(s.ctx)
		f = &stateFeed{
			server:   s,
			id:       id,
			track:    &track{key: trackKey{name: stateTrack}, stop: stop},
			members:  map[*session]int{},
			nextRead: make(chan struct{}),
		}
		s.feeds[id] = f
		s.running.Go(func() { f.run(ctx) })
	}
	f.members[sess]++
	return f, f.nextRead
}

func (f *stateFeed) leave(sess *session) {
	f.server.mu.Lock()
	defer f.server.mu.Unlock()
	f.members[sess]--
	if f.members[sess] == 0 {
		delete(f.members, sess)
	}
	if len(f.members) == 0 {
		f.drop()
	}
}

// drop stops the feed, so that the next subscriber starts a new one. The caller holds server.mu.
func (f *stateFeed) drop() {
	f.track.stop()
	if f.server.feeds[f.id] == f {
		delete(f.server.feeds, f.id)
	}
}

func (f *stateFeed) sessions() []*session {
	f.server.mu.Lock()
	defer f.server.mu.Unlock()
	return slices.Collect(maps.Keys(f.members))
}

func (f *stateFeed) run(ctx context.Context) {
	defer f.finish()
	reads := 0
	for range retry.Poll(ctx, stateInterval) {
		if err := f.update(ctx); err != nil {
			f.server.opts.Log.Debug("stream state is no longer pushed", "live", f.id, "reason", err)
			return
		}
		reads++
		if reads%int(checkInterval/stateInterval) == 0 { // once per checkInterval
			f.checkWaiting()
		}
	}
}

func (f *stateFeed) finish() {
	f.track.finish()
	f.server.mu.Lock()
	f.drop()
	close(f.nextRead)
	f.server.mu.Unlock()
	for _, s := range f.sessions() {
		s.notify()
	}
}

// update reads the state, and publishes what is due.
func (f *stateFeed) update(ctx context.Context) error {
	f.server.mu.Lock()
	// Subscribers who have joined so far wait for this read. Later ones must wait for the next.
	done := f.nextRead
	f.nextRead = make(chan struct{})
	f.server.mu.Unlock()
	defer close(done)

	state, err := f.server.readState(ctx, f.id)
	if err == nil && state.Live && !f.sent.Live {
		// The stream has just started. Do not tell viewers until they can get media, and then read the
		// state again, because it may have changed during the wait.
		f.awaitMedia(ctx)
		state, err = f.server.readState(ctx, f.id)
	}
	if err != nil {
		f.track.finish()
		return err
	}
	f.publish(state)
	return nil
}

// awaitMedia returns once requests for media would be accepted. A stream is live from the encoder's
// handshake on, which can be seconds before its first frame.
func (f *stateFeed) awaitMedia(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, mediaTimeout)
	defer cancel()
	sessions := f.sessions()
	if len(sessions) == 0 {
		return
	}
	for range retry.Poll(ctx, mediaPollInterval) {
		// Probe with any subscriber's request. Success ends the wait, and so does an error that waiting
		// cannot cure.
		if _, err := f.server.opts.Source.Find(ctx, sessions[0].viewer); !errors.Is(err, relay.ErrNotLive) {
			return
		}
	}
}

// publish adds the state to the track if its details have changed, or if the figures or a
// keep-alive are due. New details, or a full group, start a new group.
func (f *stateFeed) publish(state State) {
	changed := !bytes.Equal(state.Details, f.sent.Details)
	interval := keepAliveInterval
	if !bytes.Equal(state.Figures, f.sent.Figures) {
		interval = figuresInterval
	}
	if !changed && time.Since(f.sentAt) < interval {
		return
	}
	if changed || f.groupFrames >= maxStateFrames {
		details := newFrame(0, state.Details) // state frames have no timestamps
		details.startsGroup = true
		f.track.add(details)
		f.groupFrames = 0
	}
	f.track.add(newFrame(0, state.Figures))
	f.groupFrames++
	f.sent, f.sentAt = state, time.Now()
	for _, s := range f.sessions() {
		if changed || s.waiting.Load() {
			s.notify()
		} else {
			// Figures are not worth a write of their own, so they go out with the next batch of media.
			s.broadcast.pacer.deferFrame(0) // 0 means that the frame is not audio
		}
	}
}

// checkWaiting checks the sessions that still wait for the stream for stalls and lost access. Once
// a session has joined a broadcast, broadcast.runTimers does that.
func (f *stateFeed) checkWaiting() {
	if f.server.waitingSessions() == 0 {
		return
	}
	public := f.server.isPublic(f.id)
	for _, s := range f.sessions() {
		if !s.waiting.Load() {
			continue
		}
		s.checkStall()
		if !public {
			s.authorize()
		}
	}
}

// subscribeState answers a request for the state track.
func (s *session) subscribeState(ctx context.Context, stream Stream, id uint64) error {
	feed, current := s.server.joinState(s)
	select {
	case <-current:
	case <-ctx.Done():
	}
	return s.subscribe(ctx, &subscription{
		request: stream,
		id:      id,
		track:   feed.track,
		cursor:  feed.track.latestGroup(),
		release: func() {
			feed.leave(s)
			if s.waiting.Load() {
				// Only the feed checks a waiting session for stalls and lost access, so the session
				// must not outlive its subscription.
				s.fail(errNoState)
			}
		},
	})
}
