package livecaptions

import (
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

// A captioning program that loses its network queues its posts, and sends this backlog when the
// network returns. This file puts such late text back where it was spoken. It estimates a post's
// lateness by comparing the sender's timestamps with the arrival times, and keeps a history of the
// stream's positions, from which it finds the place in the media for that earlier time.

const (
	// maxPositions covers an hour, at one position per idleInterval.
	maxPositions = 3600
	// maxSteadyDelay is how long posts may keep arriving with the same delay before that delay is
	// reset to zero. A real backlog drains, so its delay shrinks. A constant delay means only that
	// the sender's clock differs.
	maxSteadyDelay = 10 * time.Second
)

// lateness describes how a post was held up, for example while its sender had no network.
type lateness struct {
	delay  time.Duration
	steady time.Duration // for how long the delay has hardly changed
}

// written returns the sender's time for the post's last text, or 0.
func (p *post) written() int64 { return p.Fragments[len(p.Fragments)-1].Written }

// lateness estimates how late a post that has just arrived is. It compares the post with the recent
// one in the same language that has the closest lower sequence number, which most likely comes from
// the same sender and clock. Posts without a number or a timestamp cannot be compared, and count as
// on time.
func (p *post) lateness(recent []acceptedPost) lateness {
	if p.Seq == nil || p.written() == 0 {
		return lateness{}
	}
	var previous *acceptedPost
	for i, old := range recent {
		if old.Language != p.Language || old.written() == 0 || old.Seq == nil || *old.Seq >= *p.Seq {
			continue
		}
		if previous == nil || *old.Seq >= *previous.Seq {
			previous = &recent[i]
		}
	}
	if previous == nil {
		return lateness{}
	}
	writtenGap := time.UnixMilli(p.written()).Sub(time.UnixMilli(previous.written()))
	return previous.late.next(writtenGap, time.Since(previous.at))
}

// next returns the lateness of a post, given the lateness l of the one before it. The arguments are
// the time between the two posts by the sender's clock, and the time between their arrivals.
func (l lateness) next(writtenGap, arrivalGap time.Duration) lateness {
	change := arrivalGap - writtenGap
	switch {
	case writtenGap < 0: // the clock was set back
		return lateness{}
	case writtenGap == 0: // the clock is coarse or stopped
		return l
	case change.Abs() > min(writtenGap/4, time.Second): // a backlog is growing or draining
		return lateness{delay: max(l.delay+change, 0)}
	case l.steady+writtenGap >= maxSteadyDelay: // the delay is only a difference between the clocks
		return lateness{}
	}
	return lateness{delay: max(l.delay+change, 0), steady: l.steady + writtenGap}
}

// position is a stream's live edge at one time.
type position struct {
	at    time.Time
	entry entry // without text
	// unrecordedAt is the latest time at which the stream was in a talk that must not be recorded.
	unrecordedAt time.Time
}

// positionOf returns a stream's current position. It returns false unless this node is receiving the
// stream's media, and the broadcast is running and not on a break.
func (s *Service) positionOf(id media.LiveID, status *broadcast.Status) (position, bool) {
	video, found := s.opts.Library.Video(string(id))
	edge := s.liveEdge(id)
	isRunning := found && edge != nil && !status.Info.Ended && status.State == broadcast.Running
	if !isRunning || !s.opts.Lives.IsLocal(id) || s.opts.Lives.IsPaused(id) {
		return position{}, false
	}
	p := position{at: time.Now(), entry: entry{
		Cue:    cue{Epoch: edge.Init.Epoch, Segment: edge.Number, Offset: edge.Duration},
		Stream: id, Session: status.Session, Privacy: video.Privacy, Save: status.Record,
	}}
	if s.opts.Library.InUnrecordedTalk(id) {
		p.unrecordedAt = p.at
	} else if stream, ok := s.opts.Hub.Stream(id); ok {
		p.unrecordedAt = stream.LastUnrecorded()
	}
	return p, true
}

// positions is a stream's recent positions, oldest first.
type positions []position

// add appends p, unless the last position is less than idleInterval older. It keeps maxPositions.
func (all positions) add(p position) positions {
	if n := len(all); n > 0 && p.at.Sub(all[n-1].at) < idleInterval {
		return all
	}
	return append(all[max(0, len(all)+1-maxPositions):], p)
}

// entryBefore returns an entry, without text, for the place in the media at which text of the given
// age was written. The entry has the session of that time, so a backlog stays with its own talk.
func (all positions) entryBefore(now position, age time.Duration) entry {
	// next is the first known position at or after the time of writing. Its offset is then moved back
	// to that time.
	written, next := now.at.Add(-age), now
	i, _ := slices.BinarySearchFunc(all, written, func(p position, t time.Time) int { return p.at.Compare(t) })
	if age > 0 && i < len(all) {
		next = all[i]
	}
	next.entry.Cue.Offset -= next.at.Sub(written)
	// A captioner trails the speech by up to maxLag, so text written that soon after an unrecorded
	// talk may belong to it.
	if !next.unrecordedAt.IsZero() && written.Sub(next.unrecordedAt) < maxLag {
		next.entry.Unrecorded, next.entry.Save = true, false
	}
	return next.entry
}

// recentPosts returns the posts to a stream and to its rehearsal, which gets them during a break. The
// caller must hold s.mu.
func (s *Service) recentPosts(id media.LiveID) (posts []acceptedPost) {
	for _, id := range []media.LiveID{catalog.RehearsalID(id), id} {
		if st := s.streams[id]; st != nil {
			posts = append(posts, st.input.recent...)
		}
	}
	return posts
}
