package station

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"shoal/cluster/state"
	"shoal/ingest/internal/playout"
	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

const (
	// saveInterval is the minimum time between two writes for a live source, to reduce wear on the
	// SD card. A power cut therefore loses at most the last minute of that source's titles. A
	// stored track is always saved when it starts, together with the station's position in its
	// playlists.
	saveInterval = time.Minute
	saveTimeout  = 2 * time.Second
	// maxUnsavedEntries bounds a stream's entries while the cluster cannot save them.
	maxUnsavedEntries = 1000
	// A stream may log titleBurst titles at once and then one per titleInterval, so that a broken
	// source does not push a year of entries out of the log in a weekend.
	titleBurst, titleInterval = 100, 10 * time.Second
	queueSize                 = 256
)

// PlayLog records what the stations on this node play, and adds track lists to the descriptions of
// their replays. Its exported event methods do not block. They only queue work, which Run performs.
type PlayLog struct {
	store   *stations.Store
	catalog *catalog.Catalog
	status  func(media.LiveID) (broadcast.Status, bool)
	now     func() time.Time
	log     *slog.Logger
	queue   chan func(context.Context)

	// Owned by Run.
	listeners func(video string) int
	streams   map[media.LiveID]*streamLog
	saveTimer <-chan time.Time // nil if the next entry may be saved at once
}

// streamLog holds one station's entries in the log.
type streamLog struct {
	last      stations.Play   // the newest entry
	lastSince time.Time       // when that entry started, by the monotonic clock; zero once it has ended
	unsaved   []stations.Play // entries that are not in the store yet; the last one is a copy of last
	ended     []stations.Play // saved entries whose length is not saved yet
	limiter   *rate.Limiter   // limits the rate of entries
	deck      *playout.Deck   // the station's position in its playlists; nil until a track has played
}

// end sets the length of the last entry, unless it has one.
func (s *streamLog) end(played time.Duration) {
	if s.lastSince.IsZero() {
		return
	}
	s.last.Played, s.lastSince = played.Seconds(), time.Time{}
	if n := len(s.unsaved); n > 0 {
		s.unsaved[n-1] = s.last
	} else {
		s.ended = append(s.ended, s.last)
	}
}

// NewPlayLog returns a PlayLog. now returns the cluster's time.
func NewPlayLog(
	store *stations.Store,
	c *catalog.Catalog,
	status func(media.LiveID) (broadcast.Status, bool),
	now func() time.Time,
	log *slog.Logger,
) *PlayLog {
	return &PlayLog{
		store: store, catalog: c, status: status, now: now, log: log,
		queue: make(chan func(context.Context), queueSize), streams: map[media.LiveID]*streamLog{},
	}
}

// Connected logs that a source has connected, so that the log also lists sources that never send a
// title.
func (l *PlayLog) Connected(id media.LiveID) {
	const noTitle, connected = "", true
	l.sourceEvent(id, noTitle, connected)
}

// TitleSet logs a title that a source has sent, unless it only repeats the last one.
func (l *PlayLog) TitleSet(id media.LiveID, title string) {
	const connected = false
	l.sourceEvent(id, title, connected)
}

// sourceEvent logs a live source's connection or title. The fallback.Player causes the same events,
// but its tracks are logged by trackStarted.
func (l *PlayLog) sourceEvent(id media.LiveID, title string, connected bool) {
	l.enqueueEvent(id, func(ctx context.Context, s *streamLog, at time.Time) {
		status, _ := l.status(id)
		play := stations.Play{Title: title, Source: sourceOf(&status), Name: status.SourceName}
		followsTrack := !isLive(s.last.Source)
		repeated := !connected && play.Source == s.last.Source && play.Name == s.last.Name && title == s.last.Title
		if !isLive(play.Source) || repeated {
			return
		}
		added := l.add(id, s, play, at)
		// Save at once unless a save is already scheduled. A live source that takes over from a
		// stored track is always saved at once.
		if added && (l.saveTimer == nil || followsTrack) {
			l.save(ctx)
		}
	})
}

// sourceLeft ends the last entry if it belongs to a live source that is no longer on the air. It is
// needed when nothing follows that source, because normally the next entry ends the previous one.
func (l *PlayLog) sourceLeft(id media.LiveID) {
	l.enqueueEvent(id, func(_ context.Context, s *streamLog, at time.Time) {
		isOpenLiveEntry := isLive(s.last.Source) && !s.lastSince.IsZero()
		played := at.Sub(s.lastSince)
		if !isOpenLiveEntry || played <= 0 {
			return
		}
		status, _ := l.status(id)
		isStillOnAir := sourceOf(&status) == s.last.Source && status.SourceName == s.last.Name
		if !isStillOnAir {
			s.end(played)
			l.saveLater()
		}
	})
}

// trackStarted logs a track of the schedule or the fallback, even if it repeats the previous track.
func (l *PlayLog) trackStarted(id media.LiveID, p playout.Playing, deck *playout.Deck) {
	t := p.Track
	play := stations.Play{
		Title:  t.Name,
		Source: stations.SourceSchedule,
		Name:   p.Program,
		Artist: t.Artist,
		Track:  t.Title,
		Album:  t.Album,
		ISRC:   t.ISRC,
	}
	if p.Program == "" {
		play.Source = stations.SourceFallback
	}
	l.enqueueEvent(id, func(ctx context.Context, s *streamLog, at time.Time) {
		s.deck = deck
		// A stored track is saved at once. A relayed title waits if a save is already scheduled.
		if l.add(id, s, play, at) && (!p.Relay || l.saveTimer == nil) {
			l.save(ctx)
		}
	})
}

// trackEnded logs how much of the last track was sent.
func (l *PlayLog) trackEnded(id media.LiveID, played time.Duration) {
	l.enqueueEvent(id, func(_ context.Context, s *streamLog, _ time.Time) {
		if !isLive(s.last.Source) {
			s.end(played)
			l.saveLater()
		}
	})
}

// positionChanged saves a station's position in its playlists, which includes its queue.
func (l *PlayLog) positionChanged(id media.LiveID, deck *playout.Deck) {
	l.enqueueEvent(id, func(ctx context.Context, s *streamLog, _ time.Time) {
		s.deck = deck
		l.save(ctx)
	})
}

// ReplaySaved adds the titles and their times to the description of a station's new replay.
func (l *PlayLog) ReplaySaved(video string) {
	l.enqueue(func(ctx context.Context) {
		if err := l.listTitles(ctx, video); err != nil && !errors.Is(err, catalog.ErrNotFound) {
			l.log.Warn("failed to list titles in replay", "video", video, "error", err)
		}
	})
}

// flush waits until the entries queued so far have been saved, or until saving them has failed.
func (l *PlayLog) flush(ctx context.Context) {
	done := make(chan struct{})
	select {
	case l.queue <- func(ctx context.Context) { l.save(ctx); close(done) }:
	case <-ctx.Done():
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// enqueueEvent has Run call f with the time of this call, if the stream is a station.
func (l *PlayLog) enqueueEvent(id media.LiveID, f func(context.Context, *streamLog, time.Time)) {
	at := time.Now()
	l.enqueue(func(ctx context.Context) {
		if stream, err := l.store.Get(context.WithoutCancel(ctx), id); stream.Station == nil {
			// Forget a stream that is no longer a station, but not after a failure to read it.
			if err == nil {
				delete(l.streams, id)
			}
			return
		}
		if l.streams[id] == nil {
			l.streams[id] = &streamLog{limiter: rate.NewLimiter(rate.Every(titleInterval), titleBurst)}
		}
		f(ctx, l.streams[id], at)
	})
}

func (l *PlayLog) enqueue(f func(context.Context)) {
	select {
	case l.queue <- f:
	default: // only a flood of titles fills the queue, and the rate limit would drop them anyway
	}
}

// Run processes and saves the entries until ctx ends. The listeners function returns the number
// of a stream's listeners on all nodes.
func (l *PlayLog) Run(ctx context.Context, listeners func(liveID string) int) error {
	l.listeners = listeners
	for {
		select {
		case f := <-l.queue:
			f(ctx)
		case <-l.saveTimer:
			l.saveTimer = nil
			l.save(ctx)
		case <-ctx.Done():
			for _, s := range l.streams {
				s.end(time.Since(s.lastSince))
			}
			l.save(context.WithoutCancel(ctx))
			return nil
		}
	}
}

// add ends the last entry and adds one that started at the given time. It returns false if the rate
// limit is exceeded.
func (l *PlayLog) add(id media.LiveID, s *streamLog, play stations.Play, at time.Time) bool {
	s.end(at.Sub(s.lastSince))
	if !s.limiter.Allow() {
		return false
	}
	status, _ := l.status(id)
	play.At, play.Listeners = l.now().Add(-time.Since(at)), l.listeners(string(id))
	play.Session, play.Position = status.Session, status.Recording.Duration
	if play.Track == "" { // radio software sends "Artist - Title"
		var found bool
		play.Artist, play.Track, found = strings.Cut(play.Title, " - ")
		if !found {
			play.Artist, play.Track = "", play.Title
		}
	}
	s.last, s.lastSince = play, at
	excess := max(len(s.unsaved)-maxUnsavedEntries+1, 0) // the oldest entries make room
	s.unsaved = append(s.unsaved[excess:], play)
	return true
}

func (l *PlayLog) saveLater() {
	if l.saveTimer == nil {
		l.saveTimer = time.After(saveInterval)
	}
}

// save commits the unsaved entries of all streams. Entries that cannot be saved are kept for the
// next call.
func (l *PlayLog) save(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	for id, s := range l.streams {
		l.saveStream(ctx, id, s)
	}
}

// saveStream commits one stream's unsaved entries and its deck's position, if it has any.
func (l *PlayLog) saveStream(ctx context.Context, id media.LiveID, s *streamLog) {
	var position *stations.Position
	markPositionSaved := func() {}
	if s.deck != nil {
		position, markPositionSaved = s.deck.Unsaved()
	}
	if len(s.unsaved)+len(s.ended) == 0 && position == nil {
		return
	}
	l.saveTimer = time.After(saveInterval)
	complete, err := l.store.SavePlayout(ctx, id, s.unsaved, s.ended, position)
	if err != nil {
		if !errors.Is(err, state.ErrNotYet) {
			l.log.Warn("failed to save play log; retrying", "live", id, "error", err)
		}
		return
	}
	s.unsaved, s.ended = nil, nil
	// Until all nodes are upgraded, the store does not save the deck's position, and complete is
	// false. The position then stays unsaved.
	if complete {
		markPositionSaved()
	}
}
