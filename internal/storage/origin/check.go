package origin

import (
	"context"
	"errors"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/storage/recording"
	"shoal/internal/sys/memo"
)

// cacheSize covers the thumbnails of many pages, in less than 1 MB.
const cacheSize = 1024

// ErrWithdrawn means that an item must not be sent, because of what has happened to its origin.
var ErrWithdrawn = errors.New("its source was withdrawn")

// Sections returns the part of a recording that viewers may see. trim.Store implements it.
type Sections interface {
	Section(session string) (recording.Section, error)
}

// Checker decides whether an item, such as a thumbnail, may still be sent, given its origin: the
// media or the details from which it was derived. It is safe for concurrent use.
type Checker struct {
	reader   state.Reader
	catalog  *catalog.Catalog
	sections Sections
	allowed  memo.Cache[Origin, bool]
}

// NewChecker returns a Checker. All arguments must read the same state, which on a node includes the
// offline queue.
func NewChecker(r state.Reader, c *catalog.Catalog, s Sections) *Checker {
	return &Checker{reader: r, catalog: c, sections: s, allowed: memo.New[Origin, bool](cacheSize)}
}

// Check returns nil if an item with the given origin may be sent now. Otherwise it returns
// ErrWithdrawn, or the error that prevented a decision. It does not check who receives the item. The
// decision is cached until the state changes.
func (c *Checker) Check(ctx context.Context, o Origin) error {
	allowed, err := memo.Load(c.allowed, c.reader.Index(), o, func() (bool, error) {
		allowed, err := c.decide(ctx, o)
		if errors.Is(err, catalog.ErrNotFound) {
			return false, nil // the video, the session or the recording was deleted
		}
		return allowed, err
	})
	if err != nil {
		return err
	}
	if !allowed {
		return ErrWithdrawn
	}
	return nil
}

func (c *Checker) decide(ctx context.Context, o Origin) (bool, error) {
	switch o.Kind {
	case Details:
		return c.allowsDetails(ctx, o)
	case Recording:
		return c.allowsRecording(ctx, o)
	case Broadcast:
		return c.allowsBroadcast(ctx, o)
	case Still:
		return c.allowsStill(ctx, o)
	}
	return false, nil // Untraceable, or a kind of a later release
}

// allowsDetails requires that the video has been neither renamed nor restricted.
func (c *Checker) allowsDetails(ctx context.Context, o Origin) (bool, error) {
	v, err := c.catalog.Video(ctx, o.Video)
	if err != nil {
		return false, err
	}
	return v.Name == o.Name && !o.Privacy.MorePublicThan(v.Privacy), nil
}

// allowsRecording requires that the same video still shows the whole span.
func (c *Checker) allowsRecording(ctx context.Context, o Origin) (bool, error) {
	v, err := c.videoShowing(ctx, o.Session, o.Span)
	if err != nil {
		return false, err
	}
	return v.UUID == o.Video, nil
}

// allowsStill judges a live frame that is repeated while its broadcast has no video. The frame's
// segment must still be available to viewers, and come after any talk that must not be recorded.
func (c *Checker) allowsStill(ctx context.Context, o Origin) (bool, error) {
	cutoff, err := c.catalog.Cutoff(ctx, o.Video)
	if err != nil {
		return false, err
	}
	firstAvailable, _ := cutoff.FirstSegment()
	firstAfterUnrecorded := cutoff.FirstKept()
	if o.Span.From.Number < max(firstAvailable, firstAfterUnrecorded) {
		return false, nil
	}
	// The frame's epoch, which identifies its broadcast, must not be withheld either. Delayed allows
	// for a safety delay, with which this node may still play a broadcast whose successor has started.
	const hasEnded = false
	return cutoff.Delayed().Allows(o.Span.From.Epoch, hasEnded), nil
}

// allowsBroadcast requires that the frame cannot show an unrecorded talk, and that nobody has taken
// it out of the broadcast's replay or restricted that replay.
func (c *Checker) allowsBroadcast(ctx context.Context, o Origin) (bool, error) {
	cutoff, err := c.catalog.Cutoff(ctx, o.Video)
	if err != nil {
		return false, err
	}
	if cutoff.ForbidsThumbnail() {
		return false, nil
	}
	if o.Session == "" {
		return true, nil // nothing else is known about the frame
	}
	// The segments before AudienceStart keep their old audience, even if the stream has become more
	// public.
	if o.Span.From.Number < cutoff.AudienceStart() {
		return false, nil
	}
	session, err := c.sessionOf(ctx, o)
	if err != nil {
		return false, err
	}
	withheld, err := c.isWithheld(ctx, session.UUID)
	if err != nil {
		return false, err
	}
	if withheld {
		return false, nil
	}
	return c.allowsReplay(ctx, o, session)
}

// sessionOf returns the session to which a live frame belongs. A long broadcast rolls over into new
// sessions. That is committed after the fact, so the result can be a later session than the origin
// names.
func (c *Checker) sessionOf(ctx context.Context, o Origin) (catalog.Session, error) {
	uuid := o.Session
	for {
		next, err := state.Get(ctx, state.TableReader(c.reader, "session_continuation"), func(q state.Querier) (string, error) {
			return state.Value[string](ctx, q, "next session",
				`SELECT coalesce((SELECT session FROM session_continuation WHERE previous = ? AND segment <= ?), '')`,
				uuid, int64(o.Span.From.Number))
		})
		if err != nil {
			return catalog.Session{}, err
		}
		if next == "" {
			return c.catalog.Session(ctx, uuid)
		}
		uuid = next
	}
}

// isWithheld reports whether a session's replay must be private (see Catalog.WithholdReplay).
func (c *Checker) isWithheld(ctx context.Context, session string) (bool, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (bool, error) { return catalog.IsWithheld(ctx, q, session) })
}

// allowsReplay judges a live frame by what has become of its session's replay.
func (c *Checker) allowsReplay(ctx context.Context, o Origin, session catalog.Session) (bool, error) {
	status, err := c.catalog.RecordingStatus(ctx, session.UUID)
	if err != nil {
		return false, err
	}
	hasNoReplayYet := status.State == catalog.RecordingOpen || status.State == catalog.RecordingAwaited
	if !session.SaveReplay || hasNoReplayYet {
		return true, nil // without a replay, nobody can have trimmed or restricted it
	}
	span := o.Span
	if !hasEnd(span) { // the frame is somewhere in the rest of the session
		span.Limited, span.Limit = true, status.EndSegment
	}
	replay, err := c.videoShowing(ctx, session.UUID, span)
	if err != nil {
		return false, err
	}
	stream, err := c.catalog.Video(ctx, o.Video)
	if err != nil {
		return false, err
	}
	return !isRestrictedSince(o, &stream, &replay), nil
}

// isRestrictedSince reports whether a replay has come to exclude some of its stream's viewers since a
// frame was captured. A replay that was always meant to be private does not count, because its owner
// has not taken anything back.
func isRestrictedSince(o Origin, stream, replay *catalog.Video) bool {
	if replay.UUID == stream.UUID {
		return false // a one-time stream has become its replay
	}
	// Access counts the changes to a video's privacy and passwords. Without any, the replay has the
	// audience that was planned when the frame was captured.
	replayChanged := replay.Access > 0
	if !replayChanged && stream.Access == o.Access {
		return false
	}
	return stream.ExceedsReplay(replay.Privacy, replayChanged)
}

// videoShowing returns the video that shows all of a recording's span, or catalog.ErrNotFound.
func (c *Checker) videoShowing(ctx context.Context, session string, span recording.Section) (catalog.Video, error) {
	v, err := c.catalog.VideoOfRecording(ctx, session)
	if errors.Is(err, catalog.ErrNotFound) {
		return c.videoShowingMoved(ctx, session, span)
	}
	if err != nil {
		return catalog.Video{}, err
	}
	visible, err := c.sections.Section(session)
	if err != nil {
		return catalog.Video{}, err
	}
	if !covers(visible, span) {
		return catalog.Video{}, catalog.ErrNotFound
	}
	return v, nil
}

// videoShowingMoved is like videoShowing, for a recording that no video has. An edit of the
// timeline may have moved its segments to other recordings, one of which must then have the whole
// span.
func (c *Checker) videoShowingMoved(ctx context.Context, session string, span recording.Section) (catalog.Video, error) {
	all, err := c.catalog.Replacements(ctx, session)
	if err != nil {
		return catalog.Video{}, err
	}
	i := slices.IndexFunc(all, func(r catalog.Replacement) bool { return r.From <= span.From.Number && endOf(span) <= r.To })
	if i < 0 {
		return catalog.Video{}, catalog.ErrNotFound
	}
	return c.videoShowing(ctx, all[i].Successor, span)
}
