package live

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"shoal/internal/media"
)

const (
	// MaxGroupSegments is the maximum number of segments in a Group: about 21 s, which covers
	// x264's default keyframe interval down to 12 fps. If a group is full before the next keyframe
	// arrives, each further segment forms a separate group.
	MaxGroupSegments = 9

	// A group stays in the playlist for listedTargets target durations, and in memory for
	// keptTargets target durations.
	listedTargets = 4
	keptTargets   = 7
)

// Group is the sequence of segments from one keyframe of the main rendition to the next. Classic
// playlists, which have no parts, list it as one segment in every rendition, because their players
// can only start or seek at a segment boundary.
type Group struct {
	Sequence   uint64 // media sequence number in classic playlists
	Epoch      media.Epoch
	First      uint64 // number of its first segment
	Count      uint32 // number of segments, from 1 to MaxGroupSegments
	Extensible bool   // the group may grow until the next keyframe; see IsExtensible
	// Target is the EXT-X-TARGETDURATION that a playlist needs to list this group and the recent
	// groups.
	Target time.Duration
	// InitEpoch and InitIndex name the earliest init with the same bytes as the group's own init.
	// Using that name keeps EXT-X-MAP unchanged across a reconnect.
	InitEpoch media.Epoch
	InitIndex uint32
	// Seamless reports that classic playlists omit the discontinuity before this group. Omitted is
	// the total number of discontinuities omitted so far, including the one before this group.
	Seamless bool
	Omitted  uint64
}

// IsSeamless reports whether new video continues the previous video without a jump. The arguments
// are the decode times at which the previous video ended and the new video starts. If the init
// segment is also unchanged, playlists can omit EXT-X-DISCONTINUITY, which would make VLC 3 stop.
func IsSeamless(end, start time.Duration) bool {
	return start > end-time.Millisecond && start < end+50*time.Millisecond
}

// IsExtensible reports whether a group that starts with s may grow until the next keyframe. The
// find function returns an earlier segment by its number, or nil.
//
// A group does not grow if the encoder has a short, fixed keyframe interval. A late keyframe then
// means that video has paused, and players, which buffer only a few seconds, must keep getting the
// audio.
func IsExtensible(s *media.Segment, find func(uint64) *media.Segment) bool {
	// The keyframe interval counts as fixed if each of the last few segments starts with a keyframe
	// and all of them have the same duration.
	const checkedSegments, tolerance = 3, 50 * time.Millisecond
	next := s
	for range checkedSegments {
		previous := find(next.Number - 1)
		if previous == nil || !previous.Independent || next.Discontinuity {
			return s.Independent // the interval is not fixed, so a group with a keyframe may grow
		}
		// The duration of s itself is not compared, because s may still be growing.
		if next != s && (previous.Duration-next.Duration).Abs() > tolerance {
			return s.Independent
		}
		next = previous
	}
	return false
}

// End returns the number of the segment after the group.
func (g *Group) End() uint64 { return g.First + uint64(g.Count) }

// Accepts reports whether a segment of the main rendition continues the group.
func (g *Group) Accepts(s *media.Segment) bool {
	return g.Extensible && g.Count < MaxGroupSegments && s.Number == g.End() && s.Init.Epoch == g.Epoch &&
		!s.Independent && !s.Discontinuity
}

// Merge returns the group as one segment, or nil if one of its segments is missing or incomplete.
// The segments, of any rendition, must have consecutive numbers.
func (g *Group) Merge(segments []*media.Segment) *media.Segment {
	if len(segments) == 0 || g.First < segments[0].Number {
		return nil
	}
	from, n := g.First-segments[0].Number, uint64(len(segments))
	if from >= n || uint64(g.Count) > n-from {
		return nil
	}
	segments = segments[from:][:g.Count]
	for _, s := range segments {
		if !s.Complete || s.Init.Epoch != g.Epoch || s.Init.Index != segments[0].Init.Index {
			return nil
		}
	}
	return media.Merge(segments)
}

// MergedSegment is a Group of one rendition, or a filler.
type MergedSegment struct {
	Group
	*media.Segment
	Filler uint32 // n for the nth filler after segment First; 0 if it is not a filler
}

// Retained returns all segments that are in memory, listed or not, oldest first.
func (w *Window) Retained() []*media.Segment {
	if w.retained == nil {
		return w.Segments
	}
	return w.retained
}

// Merged returns the finished groups that are in memory, oldest first and numbered consecutively. A
// group is finished once the next group has a part, or the stream has ended.
func (w *Window) Merged() []MergedSegment {
	var all []MergedSegment
	for i, g := range slices.Backward(w.Groups) {
		// Skip the groups that this rendition has not reached, and those that may still grow.
		// w.finished means that a break has ended the last group; see Breaks.FinishLastGroup.
		mayGrow := !w.Ended && !w.finished && (i == len(w.Groups)-1 || g.End() > w.Last().Number)
		if g.First > w.Last().Number || mayGrow {
			continue
		}
		s := g.Merge(w.Retained())
		// Stop at the first missing group, because a playlist must not skip numbers.
		// The loop runs backwards, so all[n] is the group that must directly follow g.
		n := len(all) - 1
		leavesGap := n >= 0 && (all[n].Sequence != g.Sequence+1 || all[n].First != g.End())
		if s == nil || leavesGap {
			break
		}
		all = append(all, MergedSegment{Group: g, Segment: s})
	}
	slices.Reverse(all)
	return all
}

// Classic returns the merged segments that the classic (not low-latency) playlist lists.
func (w *Window) Classic() []MergedSegment {
	all := w.Merged()
	var durationAfter time.Duration
	for i, m := range slices.Backward(all) {
		// The count of omitted discontinuities restarts if a new ingest node could not obtain it
		// from the other nodes. The playlist then starts after that point.
		countRestarts := i+1 < len(all) && all[i+1].Omitted < m.Omitted
		// The playlist also starts after a group that has left the low-latency playlist, if the
		// later groups already last for listedTargets target durations.
		if countRestarts || m.End() <= w.First().Number && durationAfter >= listedTargets*m.Target {
			return all[i+1:]
		}
		durationAfter += m.Duration
		// Hide the seamless discontinuities, in a copy because the segment is shared.
		if m.Omitted > 0 {
			s := *m.Segment
			s.Discontinuity = s.Discontinuity && !m.Seamless
			s.DiscontinuitySequence -= min(m.Omitted, s.DiscontinuitySequence)
			all[i].Segment = &s
		}
	}
	return all
}

// InitName returns the epoch and index that playlists use in the file name of a segment's init.
func (w *Window) InitName(s *media.Segment) (media.Epoch, uint32) {
	for i := range w.Groups {
		if g := &w.Groups[i]; g.Epoch == s.Init.Epoch && g.First <= s.Number && s.Number < g.End() {
			return g.InitEpoch, g.InitIndex
		}
	}
	return s.Init.Epoch, s.Init.Index
}

// regroup brings s.groups up to date with the main rendition.
func (s *Stream) regroup() {
	for _, segment := range s.main.retained {
		s.addToGroup(segment)
	}
	if s.main.hasOpenSegment() && len(s.main.segment.Parts) > 0 {
		s.addToGroup(s.main.segment)
	}
	// Drop the groups whose segments have all left memory, but always keep the latest group.
	for len(s.groups) > 1 && len(s.main.retained) > 0 && s.groups[0].End() <= s.main.retained[0].Number {
		s.groups = s.groups[1:]
	}
}

// addToGroup adds a segment to the last group or starts a new group. It ignores a segment that
// precedes the last grouped segment.
func (s *Stream) addToGroup(segment *media.Segment) {
	lastIndex := len(s.groups) - 1
	if lastIndex < 0 {
		s.startGroup(segment)
		return
	}
	g := s.groups[lastIndex]
	switch {
	case g.Accepts(segment):
		g.Count++
		s.position.Omitted.Segments++
	// The segment is new, but cannot continue g.
	case segment.Number >= g.End():
		s.startGroup(segment)
		return
	case segment.Number < g.End()-1:
		return
	}
	// The segment is the last one of g. Once g is complete, its target duration must cover it.
	if merged := g.Merge(s.main.retained); merged != nil && g.Count > 1 {
		const margin = 250 * time.Millisecond // other renditions are slightly longer or shorter
		g.Target = max(g.Target, (merged.Duration + margin).Round(time.Second))
	}
	if g != s.groups[lastIndex] {
		// Copy the slice, because published windows share the old array.
		s.groups = append(s.groups[:lastIndex:lastIndex], g)
	}
}

// startGroup appends a new group that starts with segment.
func (s *Stream) startGroup(segment *media.Segment) {
	init := segment.Init
	// Omitted.Segments counts the segments that have joined a group instead of starting one. Those have
	// no sequence number of their own in classic playlists.
	g := Group{
		Sequence:   segment.Number - min(s.position.Omitted.Segments, segment.Number),
		Epoch:      init.Epoch,
		First:      segment.Number,
		Count:      1,
		Extensible: IsExtensible(segment, s.main.segmentByNumber),
		Target:     TargetDuration,
		InitEpoch:  init.Epoch,
		InitIndex:  init.Index,
	}
	if previous := s.main.segmentByNumber(segment.Number - 1); previous == nil {
		s.groups = nil // a playlist must not skip numbers, so the groups before a gap are dropped
	} else if len(s.groups) > 0 {
		s.continueLastGroup(&g, previous, segment)
	}
	if g.Seamless {
		s.position.Omitted.Discontinuities++
	}
	g.Omitted = s.position.Omitted.Discontinuities
	s.groups = append(slices.Clip(s.groups), g)
}

// continueLastGroup gives the new group g what it inherits from the last group. previous is the last
// segment before g, and segment is the first one of g.
func (s *Stream) continueLastGroup(g *Group, previous, segment *media.Segment) {
	last := s.groups[len(s.groups)-1]
	// A raised target is inherited only while a group of several segments is in memory. Players stay
	// several target durations behind, so one late keyframe must not raise it for the whole broadcast.
	if slices.ContainsFunc(s.groups, func(g Group) bool { return g.Count > 1 }) {
		g.Target = last.Target
	}
	// If the init's bytes are unchanged, keep its old name, and hide a discontinuity at which
	// the video simply continues.
	if maps.EqualFunc(previous.Init.Data, segment.Init.Data, bytes.Equal) {
		g.InitEpoch, g.InitIndex = last.InitEpoch, last.InitIndex
		g.Seamless = segment.Discontinuity && segment.Independent && IsSeamless(previous.Start+previous.Duration, segment.Start)
	}
}

// adoptGroups copies a snapshot's groups, and keeps older groups that are still valid. It must be
// called after the snapshot's segments have been adopted. A snapshot from a node that runs Shoal's
// first release has no groups, and regroup then derives them.
func (s *Stream) adoptGroups(snap *Snapshot) {
	// Drop a local group if its last segment is gone or now belongs to another epoch, or if it
	// overlaps the snapshot's groups.
	kept := slices.DeleteFunc(slices.Clone(s.groups), func(g Group) bool {
		last := s.main.segmentByNumber(g.End() - 1)
		return last == nil || last.Init.Epoch != g.Epoch || len(snap.Groups) > 0 && g.End() > snap.Groups[0].First
	})
	s.groups = append(kept, snap.Groups...)
}

// retention returns how much media the stream keeps. It lowers Window, the duration to keep, to the
// hub's current limit. It raises Floor, the minimum, if a classic playlist with long groups needs more.
func (s *Stream) retention() Config {
	cfg := s.cfg
	if limit := s.root().windowLimit; limit != nil && limit.Load() > 0 {
		cfg.Window = min(cfg.Window, time.Duration(limit.Load()))
	}
	if n := len(s.groups); n > 0 && s.groups[n-1].Target > TargetDuration {
		cfg.Floor = max(cfg.Floor, keptTargets*s.groups[n-1].Target)
	}
	return cfg
}
