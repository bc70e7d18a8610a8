package calendar

import (
	"context"
	"errors"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/media"
	"shoal/internal/sys/health"
)

// noticeTime is how long before a start its preconditions are checked. It covers a weekly event.
const noticeTime = 8 * 24 * time.Hour

// The reasons for which a start will fail unless something changes.
var (
	startDisabled   = startWarning("start_disabled")
	startOverLimit  = startWarning("start_over_limit")
	startUnrecorded = startWarning("start_unrecorded")
)

func startWarning(code string) *health.Reason {
	return &health.Reason{
		Code:         code,
		Warning:      true,
		Audience:     health.Owners,
		Page:         health.StudioPage,
		EmailedSince: health.Release070,
	}
}

// facts caches what the catalog says about the scheduled streams, until the catalog changes.
type facts struct {
	index    uint64 // the catalog's Index when they were read
	settings catalog.Settings
	open     []catalog.Session
	streams  map[media.LiveID]streamFacts
}

type streamFacts struct {
	catalog.Video
	start        time.Time // for which isQuotaFull was computed
	ownerBlocked bool
	isQuotaFull  bool
}

func (f streamFacts) owner() int64 { return f.Channel.Account.UserID }

// refresh reloads the settings and the open sessions, and forgets the cached streams, if the catalog
// has changed since the last call.
func (f *facts) refresh(ctx context.Context, c *catalog.Catalog) error {
	index := c.Index()
	if f.streams != nil && f.index == index {
		return nil
	}
	settings, err := c.Settings(ctx)
	if err != nil {
		return err
	}
	open, err := c.OpenSessions(ctx)
	if err != nil {
		return err
	}
	*f = facts{index: index, settings: settings, open: open, streams: map[media.LiveID]streamFacts{}}
	return nil
}

// stream returns the facts of a stream. The quota is predicted for start, unless that is zero.
func (f *facts) stream(ctx context.Context, c *catalog.Catalog, id media.LiveID, start time.Time) (streamFacts, error) {
	if known, ok := f.streams[id]; ok && (start.IsZero() || known.start.Equal(start)) {
		return known, nil
	}
	video, err := c.Video(ctx, string(id))
	if err != nil {
		return streamFacts{}, err
	}
	stream := streamFacts{Video: video, start: start}
	if stream.owner() != 0 && !start.IsZero() {
		owner, err := c.User(ctx, stream.owner())
		if err != nil {
			return streamFacts{}, err
		}
		// The quota is full if not even one more byte fits.
		err = c.CheckQuota(ctx, owner.ID, 1, start)
		if err != nil && !errors.Is(err, catalog.ErrQuota) {
			return streamFacts{}, err
		}
		stream.ownerBlocked, stream.isQuotaFull = owner.Blocked, err != nil
	}
	f.streams[id] = stream
	return stream, nil
}

// nextStart reports whether a stream's next broadcast will be admitted and recorded. It predicts the
// decisions of register.Register. The map all holds the calendars of the streams that can still start.
func (c *checker) nextStart(ctx context.Context, id media.LiveID, all map[media.LiveID]*view) (health.Result, error) {
	v, subject := all[id], string(id)
	start := v.coming[0].Start
	stream, err := c.facts.stream(ctx, c.opts.Catalog.Catalog, id, start)
	if err != nil {
		return health.Result{}, err
	}
	if stream.Live == nil { // a one-time stream has become its replay
		return health.NotDue(subject), nil
	}
	if start.Before(v.now) { // the period has begun, so the streams that are on the air now count
		start = v.now
	}
	total, own, err := c.countOnAir(ctx, stream, start, all)
	if err != nil {
		return health.Result{}, err
	}
	limits := c.facts.settings.Live
	switch {
	case stream.Live.Declared: // a stream from the configuration file is exempt from the other cases
	case !limits.Enabled:
		return startDisabled.Broken(subject, "Live streaming is turned off."), nil
	case stream.ownerBlocked:
		return startDisabled.Broken(subject, "The stream's owner is blocked."), nil
	case isReached(limits.MaxLives, total):
		return startOverLimit.Broken(subject, catalog.ErrLimitLives.Text), nil
	case isReached(limits.MaxUser, own):
		return startOverLimit.Broken(subject, catalog.ErrLimitUserLives.Text), nil
	}
	return c.nextRecording(id, stream), nil
}

// nextRecording reports whether a broadcast that will be admitted will also get its replay, if it is
// to have one.
func (c *checker) nextRecording(id media.LiveID, stream streamFacts) health.Result {
	subject := string(id)
	if !stream.Live.SaveReplay || !c.facts.settings.Replays.Allowed {
		return health.Kept(subject)
	}
	if stream.isQuotaFull {
		return startUnrecorded.Broken(subject, catalog.ErrQuota.Text)
	}
	// This node's disk matters only if this node will record. In a cluster, that is known only once
	// the source has connected here, and rehearses.
	if c.recorder.IsOnlyNode() || c.opts.Lives.IsLocal(catalog.RehearsalID(id)) {
		if err := c.recorder.DiskErr(); err != nil {
			return startUnrecorded.Broken(subject, err.Error())
		}
	}
	return health.Kept(subject)
}

func isReached(limit, count int) bool { return limit != catalog.Unlimited && count >= limit }

// countOnAir counts the other streams that will be on the air at a stream's start. It returns their
// total, and how many of them have the same owner. The map all holds the calendars of the streams
// that can still start.
func (c *checker) countOnAir(
	ctx context.Context, stream streamFacts, start time.Time, all map[media.LiveID]*view,
) (total, own int, err error) {
	var others []media.LiveID
	for id, v := range all {
		if id != stream.LiveID() && v.isOnAirAt(start) {
			others = append(others, id)
		}
	}
	// Nobody knows when a broadcast without a calendar will end, so it counts only shortly before the start.
	if all[stream.LiveID()].isDueWithin(sourceLeadTime) {
		for _, session := range c.facts.open {
			if id := media.LiveID(session.Video); all[id] == nil {
				others = append(others, id)
			}
		}
	}
	for _, id := range others {
		// Only the owner is needed, so the zero time skips the prediction of the quota.
		other, err := c.facts.stream(ctx, c.opts.Catalog.Catalog, id, time.Time{})
		if err != nil {
			return 0, 0, err
		}
		total++
		if other.owner() == stream.owner() {
			own++
		}
	}
	return total, own, nil
}

// isOnAirAt reports whether the current or a coming period contains t.
func (v *view) isOnAirAt(t time.Time) bool {
	if p, onAir := v.current(); onAir && p.Contains(t) {
		return true
	}
	for _, p := range v.coming {
		if p.Contains(t) {
			return true
		}
	}
	return false
}
