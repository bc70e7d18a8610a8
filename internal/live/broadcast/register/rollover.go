package register

import (
	"context"
	"fmt"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

// Default lengths of a replay, for permanent and one-off streams. Only the last replay of a one-off
// stream keeps the stream's URL, so such a stream is split only when it is clearly not a single
// event.
const (
	DefaultRollover       = 6 * time.Hour
	DefaultOneOffRollover = 24 * time.Hour
)

// maxShowLength is longer than a show can be, even with a change to or from daylight saving time.
const maxShowLength = 48 * time.Hour

// RolloverCatalog is what Rollovers needs in addition to Catalog.
type RolloverCatalog interface {
	CanRollOver(ctx context.Context) (bool, error)
	AudienceCut(ctx context.Context, session string) (uint64, error)
	RollOver(ctx context.Context, r catalog.Rollover) (*catalog.Video, error)
	Session(ctx context.Context, uuid string) (catalog.Session, error)
}

// Rollovers splits a long broadcast into several replays. It implements broadcast.Rollovers.
type Rollovers struct {
	Register *Register
	Catalog  RolloverCatalog
	// Length returns the replay length chosen for a stream, or 0 for the default.
	Length func(context.Context, media.LiveID) (time.Duration, error)
	// OnReplay is called with the UUID of each new replay. It must not block.
	OnReplay func(video string)
}

// Policy implements broadcast.Rollovers.
// It returns the zero policy, which never rolls over, if the stream saves no replay or the catalog
// does not allow rollovers now.
func (r *Rollovers) Policy(ctx context.Context, id media.LiveID) (policy broadcast.RolloverPolicy, err error) {
	v, err := r.Register.catalog.Video(ctx, string(id))
	if err != nil {
		return policy, err
	}
	if v.Live == nil || !v.Live.SaveReplay {
		return policy, nil
	}
	settings, err := r.Register.catalog.Settings(ctx)
	if err != nil {
		return policy, err
	}
	ok, err := r.Catalog.CanRollOver(ctx)
	if err != nil {
		return policy, err
	}
	if !ok {
		return policy, nil
	}
	if policy.Length, err = r.Length(ctx, id); err != nil {
		return policy, err
	}
	policy.MaxBytes = settings.Replays.MaxReplayBytes()
	var isShow, mustRollOver bool
	if r.Register.Shows != nil {
		if isShow, mustRollOver, err = r.Register.Shows.Recording(ctx, id); err != nil {
			return policy, err
		}
	}
	switch {
	case mustRollOver:
		policy.Length = time.Second // roll over as soon as possible
	case isShow:
		policy.Length = maxShowLength
	case policy.Length > 0: // the stream has its own setting
	case v.Live.Permanent:
		policy.Length = DefaultRollover
	default:
		policy.Length = DefaultOneOffRollover
		// Keep a one-off event in one replay: raise the size limit from one replay's share to the
		// total for all replays (0 if unlimited). v.Published is when the broadcast started.
		if time.Since(r.Register.monotonicTime(v.Published)) < DefaultOneOffRollover {
			policy.MaxBytes = max(settings.Replays.MaxBytes, 0)
		}
	}
	return policy, nil
}

// PendingCut implements broadcast.Rollovers. A recording is cut at each talk, and where its stream
// became more public.
func (r *Rollovers) PendingCut(ctx context.Context, session string) (*broadcast.Cut, error) {
	var cut *broadcast.Cut
	if talks := r.Register.Talks; talks != nil {
		atTalk, err := talks.PendingCut(ctx, session)
		if err != nil {
			return nil, err
		}
		cut = (*broadcast.Cut)(atTalk)
	}
	// AudienceCut returns the segment at which the stream became more public, or 0. The earlier of
	// the two cuts comes first.
	segment, err := r.Catalog.AudienceCut(ctx, session)
	if segment > 0 && (cut == nil || segment < cut.Segment) {
		cut = &broadcast.Cut{Segment: segment}
	}
	return cut, err
}

// SeparatesFallback implements broadcast.SourceCuts.
func (r *Rollovers) SeparatesFallback(ctx context.Context, id media.LiveID) bool {
	return r.Register.Shows != nil && r.Register.Shows.SeparatesFallback(ctx, id)
}

// ShowEnded implements broadcast.SourceCuts.
func (r *Rollovers) ShowEnded(ctx context.Context, id media.LiveID, session string) bool {
	return r.Register.Shows.ShowEnded(ctx, id, session)
}

// AwaitsSource implements broadcast.SourceCuts.
func (r *Rollovers) AwaitsSource(ctx context.Context, id media.LiveID, session string) bool {
	return r.Register.Shows.AwaitsSource(ctx, id, session)
}

// RollOver implements broadcast.Rollovers.
func (r *Rollovers) RollOver(ctx context.Context, l *broadcast.Live, split *broadcast.Split) (broadcast.OpenBroadcast, error) {
	settings, err := r.Register.catalog.Settings(ctx)
	if err != nil {
		return broadcast.OpenBroadcast{}, fmt.Errorf("read settings: %w", err)
	}
	if err := r.Register.resumeSaving(ctx, split.Session); err != nil {
		return broadcast.OpenBroadcast{}, err
	}
	at := r.Register.clusterTime(split.At)
	if err := r.Register.withholdReplay(ctx, ending{session: split.Session, at: at, recorded: split.Recorded}); err != nil {
		return broadcast.OpenBroadcast{}, err
	}
	recorded := &split.Recorded
	rollover := catalog.Rollover{
		Session:    split.Session,
		Next:       broadcast.NextSession(split.Session),
		Segment:    split.Segment,
		At:         at,
		NoReplay:   !settings.Replays.Allowed,
		ReplayName: r.Register.ReplayName(ctx, split.Session),
		Recording: catalog.Recording{
			Duration: recorded.Duration,
			Bytes:    recorded.Bytes,
			Width:    recorded.Width,
			Height:   recorded.Height,
			Rate:     recorded.FrameRate,
			HasVideo: recorded.Video,
			HasAudio: recorded.Audio,
		},
	}
	if recorded.Lost > 0 {
		rollover.Fault, rollover.Error = catalog.FaultDisk, lostMediaText(recorded.Lost)
	}
	replay, err := r.Catalog.RollOver(ctx, rollover)
	if err != nil {
		return broadcast.OpenBroadcast{}, err
	}
	r.Register.recordings.Wake()
	if replay != nil {
		r.OnReplay(replay.UUID)
	}
	_ = r.Register.resumeSaving(ctx, rollover.Next) // it is tried again while the session runs
	next, err := r.Catalog.Session(ctx, rollover.Next)
	if err != nil {
		return broadcast.OpenBroadcast{}, fmt.Errorf("read next session: %w", err)
	}
	return r.Register.withContinuation(ctx, toOpen(&next, *l, &settings))
}

// withContinuation fills in o.Previous and o.Segment if o follows a rollover. It then also sets
// o.Start to the start of the whole broadcast, because the duration limit applies to the whole
// broadcast. It also turns recording on if the session's talk requires that.
func (r *Register) withContinuation(ctx context.Context, o broadcast.OpenBroadcast) (broadcast.OpenBroadcast, error) {
	continuation, err := r.catalog.Continuation(ctx, o.Session)
	if err != nil {
		return broadcast.OpenBroadcast{}, err
	}
	if continuation.Previous != "" {
		o.Previous, o.Segment, o.Start = continuation.Previous, continuation.Segment, continuation.FirstStart
	}
	o.Start = r.monotonicTime(o.Start)
	// RollsOver means that the stream saves replays, even if this talk gets none. The recorder then
	// keeps running, so that the next talk loses nothing.
	talk, err := r.talk(ctx, o.Session)
	if talk != nil && talk.RollsOver {
		o.Live.Record, o.Live.Keep = true, 0 // a Keep of 0 keeps the whole recording
	}
	return o, err
}
