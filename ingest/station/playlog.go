package station

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"golang.org/x/time/rate"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

const (
	// saveInterval is the minimum time between two writes, to reduce wear on the SD card. An entry
	// is normally saved as soon as the song starts. A power cut loses only entries that were added
	// within this time after the previous write.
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
	last    stations.Play
	unsaved []stations.Play
	limiter *rate.Limiter // limits the rate of entries
}

// playEvent is something that may add an entry to the log.
type playEvent int

const (
	eventConnected playEvent = iota // a source connected
	eventTitleSet                   // a source sent a title
	eventPlayed                     // the schedule or the fallback started a track
)

// NewPlayLog returns a PlayLog. now returns the cluster's time.
func NewPlayLog(store *stations.Store, c *catalog.Catalog, status func(media.LiveID) (broadcast.Status, bool), now func() time.Time, log *slog.Logger) *PlayLog {
	return &PlayLog{
		store: store, catalog: c, status: status, now: now, log: log,
		queue: make(chan func(context.Context), queueSize), streams: map[media.LiveID]*streamLog{},
	}
}

// Connected logs that a source has connected, so that the log also lists sources that never send a
// title.
func (l *PlayLog) Connected(id media.LiveID) { l.enqueueEvent(id, eventConnected, "") }

// TitleSet logs a title that a source has sent, unless it only repeats the last one.
func (l *PlayLog) TitleSet(id media.LiveID, title string) { l.enqueueEvent(id, eventTitleSet, title) }

// trackPlayed logs a track of the schedule or the fallback, even if it repeats the previous track.
func (l *PlayLog) trackPlayed(id media.LiveID, title string) { l.enqueueEvent(id, eventPlayed, title) }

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

func (l *PlayLog) enqueueEvent(id media.LiveID, event playEvent, title string) {
	occurredAt := time.Now()
	l.enqueue(func(ctx context.Context) { l.add(ctx, id, event, title, occurredAt) })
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
			l.save(context.WithoutCancel(ctx))
			return nil
		}
	}
}

// add logs an event that happened at the given time. It ignores the event if the stream is not a
// station, if the entry is a duplicate, or if the rate limit is exceeded.
func (l *PlayLog) add(ctx context.Context, id media.LiveID, event playEvent, title string, occurredAt time.Time) {
	if stream, _ := l.store.Get(ctx, id); stream.Station == nil {
		delete(l.streams, id)
		return
	}
	status, _ := l.status(id)
	play := stations.Play{
		At: l.now().Add(-time.Since(occurredAt)), Title: title, Source: sourceOf(&status), Name: status.SourceName,
		Listeners: l.listeners(string(id)), Session: status.Session, Position: status.Recording.Duration,
	}
	// Each track of fallback.Player causes both eventPlayed and eventTitleSet. To avoid duplicates,
	// accept only eventPlayed while the Player is on the air, and only the other events while a
	// live source is on the air.
	if isLiveSource := play.Source == stations.SourcePresenter || play.Source == stations.SourceEncoder; play.Source == "" || isLiveSource == (event == eventPlayed) {
		return
	}
	entries := l.streams[id]
	if entries == nil {
		entries = &streamLog{limiter: rate.NewLimiter(rate.Every(titleInterval), titleBurst)}
		l.streams[id] = entries
	}
	sameSource := play.Source == entries.last.Source && play.Name == entries.last.Name
	repeated := event == eventTitleSet && sameSource && play.Title == entries.last.Title
	if repeated || !entries.limiter.Allow() {
		return
	}
	entries.last, entries.unsaved = play, append(entries.unsaved[max(len(entries.unsaved)-maxUnsavedEntries+1, 0):], play)
	if l.saveTimer == nil {
		l.save(ctx)
	}
}

// save commits the unsaved entries of all streams. Entries that cannot be saved are kept for the
// next call.
func (l *PlayLog) save(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	for id, s := range l.streams {
		if len(s.unsaved) == 0 {
			continue
		}
		l.saveTimer = time.After(saveInterval)
		if err := l.store.AddPlays(ctx, id, s.unsaved); err == nil {
			s.unsaved = nil
		} else if !errors.Is(err, state.ErrNotYet) {
			l.log.Warn("failed to save play log; retrying", "live", id, "error", err)
		}
	}
}
