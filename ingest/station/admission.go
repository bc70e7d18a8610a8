package station

import (
	"context"
	"errors"
	"slices"
	"time"

	"shoal/ingest"
	"shoal/internal/catalog/stations"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

// Only one live source can be on a station's air at a time. This file decides which one. A live
// source is a presenter, who connects with a personal password, or an encoder that uses the stream
// key. An airing is one occurrence of a slot in the schedule, and a show's airing may name its
// presenters.
//
// Encoders reconnect automatically, so a source that is taken off the air is also blocked for a
// while. The block records its reason: the source was silent (reasonSilent), was disconnected by a
// user (reasonDisconnected), was still on the air when someone else's show began (reasonOverrun),
// or was replaced by a newer connection (reasonReplaced).

const (
	// yieldSilence is how long a source must have been silent for any other to replace it.
	yieldSilence = 10 * time.Second
	// minTakeoverSilence is how long a source must have been silent for the music to take over. The
	// silence alert may be set to fire sooner, but that must not cut off a presenter's pause.
	minTakeoverSilence = 45 * time.Second
)

var (
	errReserved = &broadcast.Refusal{Reason: "key_in_use", Text: "a presenter of the current show is on the air"}
	errBlocked  = &broadcast.Refusal{
		Reason: "key_in_use",
		Text:   "the station has taken this source off the air; wait a minute before you connect again",
	}
)

// Admit passes a request to open, after applying a station's rules on who may be on the air.
func (s *Service) Admit(ctx context.Context, r broadcast.Request, open ingest.Open) (ingest.Session, error) {
	session, err := s.admit(ctx, r, open)
	if err != nil {
		return nil, err
	}
	return s.convertWebRTC(ctx, r, session), nil
}

// admit decides whether a source may go on the air, and opens its session. A source is identified
// by its presenter's name, which is "" for the stream key. A source that was taken off the air is
// blocked for a while, so that its automatic reconnects do not undo that; see refusals.
func (s *Service) admit(ctx context.Context, r broadcast.Request, open ingest.Open) (ingest.Session, error) {
	live, err := s.opts.Lives.Register.ByKey(ctx, r.Key)
	if err != nil {
		return nil, err
	}
	stream, _ := s.opts.Store.Get(ctx, live.ID)
	if stream.Station == nil || r.Fallback {
		return open(ctx, r)
	}
	id, name, st := live.ID, live.Presenter, s.state(live.ID)
	select {
	case st.admitting <- struct{}{}:
		defer func() { <-st.admitting }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	// Each attempt to connect extends the source's block, if it has one.
	airing, block := stream.Schedule.At(s.opts.Now()), st.refusals.renew(name)
	show := airing.EpisodeName()      // identifies this occurrence of a show; "" outside shows
	if block.Reason == reasonSilent { // accept the connection, but keep it off the air until it sends sound
		return s.audition(ctx, st, name, r, open), nil
	}
	source := candidate{name: name, airing: airing, block: block, newestWins: live.NewestWins}
	if source.isBlocked() {
		return nil, errBlocked
	}
	current, _ := s.opts.Broadcasts.Inspect(ctx, id)
	outcome, err := s.resolveConflict(ctx, st, source, &current, &r)
	if err != nil {
		return nil, err
	}
	session, err := open(ctx, r)
	// Record the refusal, except for a source that yields, whose reasonReplaced block would be
	// overwritten.
	if errors.Is(err, broadcast.ErrKeyInUse) && !r.Yield {
		st.refusals.add(refusal{Name: name, At: s.opts.Now(), Reason: reasonInUse}, show)
	}
	if err != nil {
		return nil, err
	}
	st.refusals.unblock(name)
	if outcome.blocksCurrent {
		s.block(ctx, id, current.SourceName, outcome.reason)
	}
	st.show = show
	select {
	case s.admitted <- struct{}{}: // wakes Run, which watches the new source
	default:
	}
	return session, nil
}

// candidate is a source that asks to go on the air.
type candidate struct {
	name       string           // the presenter's; "" for the stream key
	airing     *stations.Airing // the current one, or nil
	block      refusalEntry     // zero unless the source is blocked
	newestWins bool             // a new connection replaces an older one with the same password
}

// isBlocked reports whether a source must stay off the air after it was disconnected or overran.
func (c candidate) isBlocked() bool {
	if c.block.Reason != reasonDisconnected && c.block.Reason != reasonOverrun {
		return false
	}
	// The stream key may be a permanent link to a studio, which must return after the show.
	returnsAfterShow := c.name == "" && c.block.Reason == reasonOverrun
	mayReturn := presents(c.airing, c.name) || returnsAfterShow
	// The block holds during the show in which it began. In another, some sources may return.
	return c.block.show == c.airing.EpisodeName() || !mayReturn
}

// takeover says what happens to the source on the air if a candidate's session opens.
type takeover struct {
	blocksCurrent bool
	reason        string // of that block
}

// resolveConflict decides between a candidate and the source that is on the air, if there is one.
// It returns an error if the candidate loses. Otherwise opening the session makes the final decision.
// For that, it may set r.Replace, which forces the replacement, or r.Yield, which waives newestWins.
func (s *Service) resolveConflict(
	ctx context.Context,
	st *streamState,
	c candidate,
	current *broadcast.Status,
	r *broadcast.Request,
) (takeover, error) {
	if !isLive(sourceOf(current)) {
		return takeover{}, nil
	}
	isOtherSource := current.SourceName != c.name
	candidatePresents := presents(c.airing, c.name)
	currentPresents := presents(c.airing, current.SourceName)
	wasReplaced := c.block.Reason == reasonReplaced
	switch {
	case candidatePresents && !currentPresents:
		// A presenter of the current show replaces anyone who is not.
		r.Replace = true
		return takeover{blocksCurrent: isOtherSource, reason: reasonOverrun}, nil
	case s.isSilent(ctx, current):
		r.Replace = true
		return takeover{blocksCurrent: isOtherSource, reason: reasonSilent}, nil
	case currentPresents && !candidatePresents:
		st.refusals.add(refusal{Name: c.name, At: s.opts.Now(), Reason: reasonReserved}, c.airing.EpisodeName())
		return takeover{}, errReserved
	case isOtherSource && wasReplaced:
		// This source was itself replaced, and must not take the air back by reconnecting.
		return takeover{}, broadcast.ErrKeyInUse
	case !isOtherSource && c.newestWins:
		// Two encoders may share this password. After one has replaced the other, only a stalled
		// connection is replaced.
		r.Yield = wasReplaced
		return takeover{blocksCurrent: true, reason: reasonReplaced}, nil
	}
	return takeover{blocksCurrent: isOtherSource, reason: reasonReplaced}, nil
}

// presents reports whether an airing, which may be nil, names a presenter.
func presents(a *stations.Airing, name string) bool {
	return a != nil && slices.Contains(a.Presenters, name)
}

// hasShow reports whether any show of a schedule, which may be nil, names a presenter.
func hasShow(schedule *stations.Schedule, name string) bool {
	hasPresenter := func(slot stations.Slot) bool { return slices.Contains(slot.Presenters, name) }
	return schedule != nil && slices.ContainsFunc(schedule.Slots, hasPresenter)
}

// isLive reports whether a result of sourceOf is a presenter or an encoder.
func isLive(source string) bool {
	return source == stations.SourcePresenter || source == stations.SourceEncoder
}

func (s *Service) isSilent(ctx context.Context, status *broadcast.Status) bool {
	reply, _ := s.call(ctx, status.Node, request{Op: opSilent, Stream: status.ID})
	return reply.Done
}

// block keeps a source from coming back by itself, to any node.
func (s *Service) block(ctx context.Context, id media.LiveID, name, reason string) {
	s.callAll(ctx, request{Op: opBlock, Stream: id, Refusal: refusal{
		Name:    name,
		At:      s.opts.Now(),
		Reason:  reason,
		Blocked: true,
	}})
}

// takeOffAir disconnects and blocks the stream's live source, and reports whether it did. It does
// nothing unless a live source is connected to this node and mustLeave returns true. No source can
// connect while it runs.
func (s *Service) takeOffAir(
	ctx context.Context,
	id media.LiveID,
	reason string,
	mustLeave func(*streamState, *broadcast.Status) bool,
) bool {
	st := s.state(id)
	select {
	case st.admitting <- struct{}{}:
		defer func() { <-st.admitting }()
	case <-ctx.Done():
		return false
	}
	status, _ := s.opts.Lives.Get(id)
	if !s.opts.Lives.IsLocal(id) || !isLive(sourceOf(&status)) || !mustLeave(st, &status) {
		return false
	}
	s.opts.PlayLog.log.Info("taking source off the air", "live", id, "reason", reason)
	s.block(ctx, id, status.SourceName, reason)
	return s.opts.Lives.Expel(ctx, id) == nil
}

// SilenceDetected lets the music take over from a source or relay on this node that has been silent
// for the given time.
func (s *Service) SilenceDetected(ctx context.Context, id media.LiveID, length time.Duration) {
	if stream, _ := s.opts.Store.Get(ctx, id); stream.Station == nil || length < minTakeoverSilence || !s.hasMusic(&stream) {
		return
	}
	deck := s.state(id).deck
	if _, playing := deck.State(); playing != nil && playing.Relay {
		deck.Skip(playing)
	}
	s.takeOffAir(ctx, id, reasonSilent, func(_ *streamState, status *broadcast.Status) bool {
		return time.Since(status.Since) >= minTakeoverSilence // or the silence was somebody else's
	})
}

// Run watches the live sources of this node's stations until ctx ends.
func (s *Service) Run(ctx context.Context) {
	for {
		now := s.opts.Now()
		delay := now.Truncate(time.Minute).Add(time.Minute).Sub(now) // slots start on the minute
		for _, id := range s.activeStreams() {
			if s.watchSource(ctx, id) {
				delay = min(delay, time.Second)
			}
		}
		select {
		case <-time.After(delay):
		case <-s.admitted:
		case <-ctx.Done():
			return
		}
	}
}

// watchSource reports whether a station has a live source on this node. When a show starts that
// does not name that source as a presenter, watchSource may disconnect the source. If there is no
// live source, it ends the last source's entry in the play log.
func (s *Service) watchSource(ctx context.Context, id media.LiveID) (live bool) {
	// takeOffAir calls the function only if a live source is on this node. Otherwise live stays false.
	s.takeOffAir(ctx, id, reasonOverrun, func(st *streamState, status *broadcast.Status) bool {
		stream, _ := s.opts.Store.Get(ctx, id)
		live = stream.Station != nil
		if !live {
			return false
		}
		airing, previous := stream.Schedule.At(s.opts.Now()), st.show
		st.show = airing.EpisodeName()
		if st.show == "" || st.show == previous || presents(airing, status.SourceName) {
			return false
		}
		hasOwnProgram := airing.Playlist != "" || airing.URL != ""
		// A show without presenters takes the air only to play its own playlist or URL, and only
		// from a presenter of some other show. A source that no show names stays on the air,
		// because it may have come early for this show.
		holdsUpProgram := hasOwnProgram && hasShow(stream.Schedule, status.SourceName)
		// Never disconnect a source if there is no music to replace it.
		return (len(airing.Presenters) > 0 || holdsUpProgram) && s.hasMusic(&stream)
	})
	if !live {
		s.opts.PlayLog.sourceLeft(id)
	}
	return live
}
