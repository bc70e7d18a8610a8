package live

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"time"

	"shoal/internal/media"
)

// A break is a period in which a broadcast has no encoder. During a break, some playlists keep
// growing with "fillers": generated segments that show black and play silence. Each filler
// takes a media sequence number, so all nodes must agree on how many fillers a break had. This file
// counts the fillers and inserts them into playlists.

// FillerDuration is the duration of a filler segment. Playlists for remote instances list fillers
// while the encoder is disconnected. Fillers are derived from the segment before the break when a
// player requests them, so they are neither in the windows nor in the recording.
const FillerDuration = TargetDuration

const (
	// minBreakDuration is the shortest absence of the encoder for which fillers are listed. A
	// player's buffer covers a shorter absence.
	minBreakDuration = 4 * time.Second
	// listingDelay is how long a node waits before it lists a filler or the last group before a
	// break. The delay gives the other nodes time to learn of the interruption, or of the encoder's
	// return.
	listingDelay = time.Second
	// maxBreaks is how many breaks a stream remembers.
	maxBreaks = 256
)

// Breaks is an immutable description of a stream's breaks at one moment. A break is a period during
// a broadcast in which the encoder is disconnected. The zero value has no breaks.
type Breaks struct {
	// fillerCounts is sorted by segment. The first entry also applies to all earlier segments.
	fillerCounts []fillerCount
	finalBelow   uint64 // groups that end at or below this segment number cannot grow
	// refillFrom is the first segment after the latest long break without fillers, or 0. The
	// segments from there on are withheld until there are enough to refill a player's buffer.
	refillFrom uint64
}

// fillerCount records the total number of fillers that precede a segment. The same total applies to
// the following segments, up to the next fillerCount.
type fillerCount struct{ firstSegment, total uint64 }

// breakState tracks a stream's breaks. It is guarded by the stream's lock.
type breakState struct {
	Breaks
	lastChunkAt time.Time // arrival of the latest chunk
	// stalledAt and resumedAt are the arrival times of the chunks before and after the latest gap
	// of over a second.
	stalledAt, resumedAt time.Time
}

// recordArrival notes the arrival of a chunk.
func (b *breakState) recordArrival(now time.Time) {
	if now.Sub(b.lastChunkAt) > time.Second {
		b.stalledAt, b.resumedAt = b.lastChunkAt, now
	}
	b.lastChunkAt = now
}

// silence returns how long the encoder has sent nothing. When a lost connection times out, the
// ingest node pads the end of the run with a short burst of chunks. Those chunks do not come from
// the encoder, so silence ignores them.
func (b *breakState) silence(now time.Time) time.Duration {
	// Less than half a second of arrivals since the last gap is taken to be that burst.
	if b.lastChunkAt.Sub(b.resumedAt) < time.Second/2 {
		return now.Sub(b.stalledAt)
	}
	return now.Sub(b.lastChunkAt)
}

// Breaks returns the stream's breaks, including a break that is in progress.
func (s *Stream) Breaks() Breaks {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.breaksAt(time.Now())
}

// breaksAt is like Breaks at the given time. The caller must hold s.mu.
func (s *Stream) breaksAt(now time.Time) Breaks {
	b := s.breaks.Breaks
	// No break is in progress while the encoder sends, after the end, or before the first segment.
	if !s.runClosed || s.ended || len(s.main.retained) == 0 {
		return b
	}
	// Once the encoder has been silent for listingDelay, the last group is final and may be listed.
	pastListingDelay := s.breaks.silence(now) - listingDelay
	if pastListingDelay >= 0 {
		b.finalBelow = s.position.Segment
	}
	if n := fillersListedAfter(s.breakDuration(now)); n > 0 {
		b.raiseFillerCount(s.position.Segment, b.totalFillers()+n)
	}
	return b
}

// breakDuration returns the length so far of the break in progress, or 0 if there is no such break
// or the break cannot have fillers. It is the value of media.Omitted.Away.
func (s *Stream) breakDuration(now time.Time) time.Duration {
	if !s.runClosed || s.ended || !s.fillable() {
		return 0
	}
	return s.breaks.silence(now)
}

// fillersListedAfter returns how many fillers a node lists for a break of the given length so far.
func fillersListedAfter(away time.Duration) uint64 {
	if away -= listingDelay; away < minBreakDuration {
		return 0
	}
	return uint64(away / FillerDuration)
}

// FillersSince returns an upper bound on the number of fillers that any node has listed by now. An
// ingest node uses it if the node has not seen the break itself. counts was collected from all nodes,
// elapsed ago. counts.Away is how long the break had lasted then, or 0 if no break was getting fillers.
func FillersSince(counts media.Omitted, elapsed time.Duration) uint64 {
	if counts.Away == 0 {
		return counts.Fillers
	}
	// Add the fillers that have become due since the collection. Half of listingDelay is a margin
	// for a node whose measure of the break is slightly ahead.
	return counts.Fillers + fillersListedAfter(counts.Away+elapsed+listingDelay/2) - fillersListedAfter(counts.Away)
}

// FillersOnReconnect returns the stream's total number of fillers if the encoder reconnects now. It
// is the value for media.Init.Fillers.
func (s *Stream) FillersOnReconnect() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	total, now := s.breaks.totalFillers(), time.Now()
	// If the break was long enough and this node can generate its fillers, cover the whole break,
	// rounded to the nearest filler.
	if away := s.breaks.silence(now); !s.ended && away >= minBreakDuration && s.fillable() && s.hasFillerKeyframe() {
		return total + uint64(away.Round(FillerDuration)/FillerDuration)
	}
	// Otherwise count only the fillers that other nodes may have listed by now, with the same margin
	// as in FillersSince.
	return total + fillersListedAfter(s.breakDuration(now)+listingDelay/2)
}

// fillable reports whether fillers can follow the latest segment. An audio track must use a codec
// with a known silent frame, and a video track must be H.264 with a recent keyframe. Up to 0.7.0, a
// filler repeats that keyframe, so none follows an unrecorded segment. All nodes must agree on this.
func (s *Stream) fillable() bool {
	retained := s.main.retained
	if len(retained) == 0 || retained[len(retained)-1].Unrecorded {
		return false
	}
	init := retained[len(retained)-1].Init
	video, audio := init.Track(media.Video), init.Track(media.Audio)
	if !init.CountsFillers { // the ingest node allows no fillers after this run
		return false
	}
	if audio != nil && audio.Codec.Silence() == nil {
		return false
	}
	if video != nil && video.Codec.Name() != "H.264" {
		return false
	}
	recent := retained[max(0, len(retained)-MaxGroupSegments):]
	return slices.ContainsFunc(recent, func(segment *media.Segment) bool { return segment.Independent && segment.Init == init })
}

// hasFillerKeyframe reports whether this node has the latest keyframe and the segments after
// it, from which fillers are generated. After a failover, it is possible that no other node has that data.
func (s *Stream) hasFillerKeyframe() bool {
	for _, segment := range slices.Backward(s.main.retained) {
		if segment.Absent() || segment.Independent {
			return !segment.Absent()
		}
	}
	return false
}

// endBreak ends the break in progress, if any, when the stream continues with new runs. The
// arguments are the inits that start those runs. If this node has listed more fillers than the
// inits report, it keeps its own count.
func (s *Stream) endBreak(inits ...*media.Init) {
	if s.alt != nil {
		return // an alternate has its parent's breaks
	}
	now := time.Now()
	breaks := s.breaksAt(now)
	// A classic playlist lasts listedTargets target durations. After a break of that length, players
	// have emptied their buffers.
	drained := len(s.groups) > 0 && !s.ended && s.breaks.silence(now) >= listedTargets*s.groups[len(s.groups)-1].Target
	for _, init := range inits {
		breaks.raiseFillerCount(init.Segment, init.Fillers)
		// If this init ends that long break, and no fillers bridged the break, players must refill
		// their buffers from the init's first segment on.
		if drained && init.Segment == s.position.Segment && breaks.FillersAfter(init.Segment-1) == 0 {
			breaks.refillFrom = init.Segment
		}
	}
	s.breaks = breakState{Breaks: breaks, lastChunkAt: now}
	s.position.Omitted.Fillers = max(s.position.Omitted.Fillers, breaks.totalFillers())
}

// raiseFillerCount records the total number of fillers that precede the given segment. It does
// nothing if the recorded total is already at least as high.
func (b *Breaks) raiseFillerCount(first, total uint64) {
	if len(b.fillerCounts) > 0 && total <= b.totalFillers() {
		return
	}
	n := sort.Search(len(b.fillerCounts), func(i int) bool { return b.fillerCounts[i].firstSegment >= first })
	// Keep the newest entries before the segment, up to maxBreaks in all. The limited capacity
	// forces a copy, because earlier Breaks values share the array.
	b.fillerCounts = append(b.fillerCounts[max(0, n+1-maxBreaks):n:n], fillerCount{first, total})
}

func (b *Breaks) totalFillers() uint64 { return b.fillersBefore(math.MaxUint64) }

// fillersBefore returns the number of fillers in the stream before a segment.
func (b *Breaks) fillersBefore(number uint64) uint64 {
	if len(b.fillerCounts) == 0 {
		return 0
	}
	n := sort.Search(len(b.fillerCounts), func(i int) bool { return b.fillerCounts[i].firstSegment > number })
	return b.fillerCounts[max(n-1, 0)].total
}

// FillersAfter returns the number of fillers that directly follow a segment.
func (b *Breaks) FillersAfter(number uint64) uint64 {
	return b.fillersBefore(number+1) - b.fillersBefore(number)
}

// HasFiller reports whether the nth filler after the given segment may be served. It accepts a few
// more fillers than this node has listed, because another node may already have listed them.
func (b *Breaks) HasFiller(number uint64, n uint32) bool {
	const maxAhead = 3
	listed := b.FillersAfter(number)
	// A break follows the segment if fillers are listed after it, or if it is the last segment
	// before a break that is still too short for fillers.
	return (listed > 0 || number+1 == b.finalBelow) && uint64(n) <= listed+maxAhead
}

// Version returns a cache key for b. It changes whenever the same window would produce different
// playlists.
func (b *Breaks) Version() [3]uint64 {
	return [...]uint64{b.totalFillers(), b.finalBelow, b.refillFrom}
}

// FinishLastGroup returns w with its last group finished, if a break has ended that group.
func (b *Breaks) FinishLastGroup(w *Window) *Window {
	last := w.Last()
	precedesBreak := last.Number+1 == b.finalBelow || b.FillersAfter(last.Number) > 0
	if !last.Complete || !precedesBreak {
		return w
	}
	view := *w
	view.finished = true
	return &view
}

// InsertFillers inserts the fillers into a playlist's segments, renumbers them, and drops the
// oldest segments if the fillers make the playlist longer than the given duration.
//
// After a long break without fillers, players have nothing buffered and would stall again after
// each segment. InsertFillers therefore withholds the new segments until they fill a buffer.
func (b *Breaks) InsertFillers(segments []MergedSegment, ended bool, maxDuration time.Duration) []MergedSegment {
	if !ended {
		segments = b.withoutRefill(segments)
	}
	if b.totalFillers() == 0 {
		return segments
	}
	list := filledList{maxDuration: maxDuration}
	for _, m := range slices.Backward(segments) {
		m.Sequence += b.fillersBefore(m.First)
		// The fillers follow m, so they are added before it, the last one first.
		for n := b.FillersAfter(m.End() - 1); n > 0; n-- {
			if !list.add(m.filler(uint32(n))) {
				return list.oldestFirst()
			}
		}
		if !list.add(m) {
			break
		}
	}
	return list.oldestFirst()
}

// filledList is a playlist with fillers, which is built from newest to oldest.
type filledList struct {
	maxDuration time.Duration
	segments    []MergedSegment
	duration    time.Duration
	hasFillers  bool
}

// add adds an older segment, or returns false if the list is long enough. Only fillers can make it
// too long.
func (l *filledList) add(m MergedSegment) bool {
	l.hasFillers = l.hasFillers || m.Filler > 0
	if l.hasFillers && l.duration >= max(l.maxDuration, listedTargets*m.Target) {
		return false
	}
	l.segments = append(l.segments, m)
	l.duration += m.Duration
	return true
}

// oldestFirst finishes the list, and returns its segments in playback order.
func (l *filledList) oldestFirst() []MergedSegment {
	slices.Reverse(l.segments)
	return l.segments
}

// withoutRefill omits the segments after a long break until they can fill a player's buffer.
func (b *Breaks) withoutRefill(segments []MergedSegment) []MergedSegment {
	i, found := slices.BinarySearchFunc(segments, b.refillFrom, func(m MergedSegment, n uint64) int { return cmp.Compare(m.First, n) })
	// Withhold nothing if the first segment after the break is not listed, if the playlist would
	// become empty, or if another break has begun since.
	if !found || i == 0 || b.finalBelow > b.refillFrom {
		return segments
	}
	var length time.Duration
	for _, m := range segments[i:] {
		length += m.Duration
	}
	if length < listedTargets*segments[i].Target {
		return segments[:i]
	}
	return segments
}

// filler returns the nth filler after m, counting from 1. The filler's Size is only an estimate.
func (m MergedSegment) filler(n uint32) MergedSegment {
	offset := m.Duration + time.Duration(n-1)*FillerDuration
	m.Sequence, m.First, m.Count, m.Filler = m.Sequence+uint64(n), m.End()-1, 1, n
	m.Segment = &media.Segment{
		Number: m.First, Init: m.Init, DiscontinuitySequence: m.DiscontinuitySequence, Date: m.Date.Add(offset),
		Start: m.Start + offset, Duration: FillerDuration, Complete: true, Independent: true, Size: m.Size,
	}
	return m
}
