package live

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/internal/media"
)

// An alternate is a rendition with its own video track, such as "360p". Its frames may arrive later
// than the main rendition's, so it is a child Stream with its own chunk sequence. It shares the
// parent's lock, segment numbers, discontinuity sequence and groups (the segments from one keyframe
// to the next). "Child" and "alternate" mean the same in this file.
//
// Because a child is a whole Stream, it has a main field too. child.main holds the alternate's own
// media, whereas the parent's main field holds the stream's main rendition.
//
// An alternate gets its media in one of two ways:
//
//   - This node produces the media, and calls BeginAlternate and AppendAlternate.
//   - Another node sends the media. RelayAlternate starts that transfer, Release marks that the
//     transfer has stopped, and ResumeAlternate continues it.
//
// A "dropped" alternate is no longer offered to players, and any other alternate is "active". A
// dropped alternate stays in Stream.children until a new alternate with the same ID replaces it.

const (
	// maxAlternateLag is how much media an alternate may be behind before it is dropped.
	maxAlternateLag = 3 * time.Second
	// maxAlternateNames is how many different alternate IDs a stream may have over its lifetime.
	maxAlternateNames = 24
	// alternateStartTimeout is how long a new alternate counts as starting.
	alternateStartTimeout = time.Second
)

// ErrAlternateInactive means that an alternate has been dropped or replaced, or cannot be added.
var ErrAlternateInactive = errors.New("rendition is not active")

// alternate is the state of a child stream.
type alternate struct {
	parent    *Stream
	id        media.RenditionID
	createdAt time.Time
	// relayed is true while another node is sending this alternate. That node then also reports the
	// alternate's interruptions and its end, so the parent's are not applied to it.
	relayed bool
	// copied is true if the alternate's chunks have the sequence numbers that another node gave
	// them. Unlike relayed, it stays true after Release, so that ResumeAlternate knows that the
	// other node can continue from the last chunk.
	copied  bool
	dropped bool
}

// Variant is a rendition that players may choose, together with its init segment.
type Variant struct {
	media.Rendition
	Init *media.Init
}

// Variants returns the renditions in the given init of this stream, together with the active
// alternates. The order is Main, the alternates from the largest to the smallest, then AudioOnly.
func (s *Stream) Variants(init *media.Init) []Variant {
	var all []Variant
	for _, r := range init.Renditions() {
		all = append(all, Variant{r, init})
	}
	var alternates []Variant
	s.mu.Lock()
	for _, c := range s.children {
		if !c.alt.dropped && c.alternateWindow() != nil && c.init != nil {
			if r, ok := c.init.Rendition(c.alt.id); ok && c.init.TrackOf(r.ID, media.Video) != nil {
				alternates = append(alternates, Variant{r, c.init})
			}
		}
	}
	s.mu.Unlock()
	slices.SortStableFunc(alternates, func(a, b Variant) int {
		return cmp.Compare(b.Init.TrackOf(b.ID, media.Video).Height, a.Init.TrackOf(a.ID, media.Video).Height)
	})
	// Index 1 is directly after Main.
	return slices.Insert(all, 1, alternates...)
}

// AlternatesStarting reports whether an alternate has just been added and has no media yet.
func (s *Stream) AlternatesStarting() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.children, func(c *Stream) bool { return c.isStarting() })
}

// Alternates returns the IDs of the active alternates.
func (s *Stream) Alternates() (ids []media.RenditionID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.children {
		if !c.alt.dropped {
			ids = append(ids, c.alt.id)
		}
	}
	return ids
}

// Alternate returns the child stream of an active alternate, or nil.
func (s *Stream) Alternate(id media.RenditionID) *Stream {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.activeChild(id)
}

// BeginAlternate starts or continues an alternate that this node produces. init.Alternates must
// have exactly one entry, which names the alternate. BeginAlternate overwrites init.Discontinuity
// with the main rendition's value, so that both playlists agree.
//
// It returns ErrOutOfOrder unless the main rendition's segment with the number init.Segment is in
// memory, belongs to the same epoch as init, and may be listed in playlists.
func (s *Stream) BeginAlternate(init *media.Init) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	id, mainSegment := init.Alternates[0].ID, s.main.segmentByNumber(init.Segment)
	// Segments below listFrom reuse numbers that playlists have listed before, so they stay hidden.
	if mainSegment == nil || mainSegment.Init.Epoch != init.Epoch || init.Segment < s.main.listFrom {
		return fmt.Errorf("rendition %s at segment %d: %w", id, init.Segment, ErrOutOfOrder)
	}
	init.Discontinuity = mainSegment.Discontinuity
	// Compute the discontinuity sequence number that applied just before this init.
	previousSeq := mainSegment.DiscontinuitySequence
	if init.Discontinuity {
		previousSeq--
	}
	child := s.activeChild(id)
	// The existing child is kept only if init follows directly on its media: the child expects this
	// segment number next, it has counted the same discontinuities, and its previous init was
	// followed by at least one segment. Otherwise a new child replaces it.
	continuesChild := child != nil && child.position.Segment == init.Segment &&
		child.position.DiscontinuitySequence == previousSeq && !child.main.awaitingSegment
	if !continuesChild {
		child = s.newChild(id, media.Position{Segment: init.Segment, DiscontinuitySequence: previousSeq})
		if err := s.attach(child); err != nil {
			return err
		}
	}
	// This node now produces and numbers the chunks, even if another node sent the earlier ones.
	child.alt.relayed, child.alt.copied = false, false
	return child.begin(init)
}

// AppendAlternate adds a chunk to an alternate and sets its Seq.
func (s *Stream) AppendAlternate(id media.RenditionID, chunk *media.Chunk) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.activeChild(id)
	if c == nil {
		return ErrAlternateInactive
	}
	chunk.Seq = c.nextChunkSeq
	return c.append(chunk)
}

// DropAlternate withdraws an alternate, unless the alternate already belongs to an epoch higher
// than e.
func (s *Stream) DropAlternate(id media.RenditionID, e media.Epoch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.activeChild(id); c != nil && e.Compare(c.epoch) >= 0 {
		c.drop()
	}
}

// ExpectAlternate registers an alternate that another node is about to send. It does nothing if the
// alternate is already active.
func (s *Stream) ExpectAlternate(id media.RenditionID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.activeChild(id) == nil {
		_ = s.attach(s.newChild(id, media.Position{})) // RelayAlternate reports the error
	}
}

// RelayAlternate replaces an alternate with another node's snapshot of it. The caller feeds the
// returned stream, and calls Release when it stops.
func (s *Stream) RelayAlternate(id media.RenditionID, snap *Snapshot) (*Stream, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if old := s.activeChild(id); old != nil && snap.Epoch.Compare(old.epoch) < 0 {
		return nil, fmt.Errorf("rendition %s of epoch %v: %w", id, snap.Epoch, ErrStaleEpoch)
	}
	child := s.newChild(id, media.Position{})
	child.alt.relayed, child.alt.copied = true, true
	if err := child.seed(snap); err != nil {
		return nil, err
	}
	return child, s.attach(child)
}

// ResumeAlternate marks an alternate as relayed again after Release, and returns it. The caller
// feeds it from its Cursor on, and calls Release when it stops. The result is nil if the alternate
// is not active, did not come from RelayAlternate, or is in a different epoch from its parent.
func (s *Stream) ResumeAlternate(id media.RenditionID) *Stream {
	s.mu.Lock()
	defer s.mu.Unlock()
	child := s.activeChild(id)
	if child == nil || !child.alt.copied || child.epoch != s.epoch {
		return nil
	}
	child.alt.relayed = true
	return child
}

// Release tells an alternate from RelayAlternate that the other node no longer feeds it. From then
// on, it is interrupted or ended together with its parent.
func (s *Stream) Release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.alt.relayed = false
	s.alt.parent.finishAlternates()
}

// child returns the alternate with the given ID, even if it was dropped, or nil.
func (s *Stream) child(id media.RenditionID) *Stream {
	for _, c := range s.children {
		if c.alt.id == id {
			return c
		}
	}
	return nil
}

func (s *Stream) activeChild(id media.RenditionID) *Stream {
	if c := s.child(id); c != nil && !c.alt.dropped {
		return c
	}
	return nil
}

// streamOf returns the stream that holds a rendition: a child, or s itself.
func (s *Stream) streamOf(id media.RenditionID) *Stream { return cmp.Or(s.child(id), s) }

// root returns an alternate's parent, or s itself if it is not an alternate.
func (s *Stream) root() *Stream {
	if s.alt != nil {
		return s.alt.parent
	}
	return s
}

func (s *Stream) newChild(id media.RenditionID, position media.Position) *Stream {
	c := newStream(s.id, s.cfg, position)
	c.mu, c.alt = s.mu, &alternate{parent: s, id: id, createdAt: time.Now()}
	return c
}

// attach adds c to the stream's alternates. If there is already an alternate with the same ID,
// attach drops it and puts c in its place.
func (s *Stream) attach(c *Stream) error {
	old := s.child(c.alt.id)
	switch {
	case old != nil:
		old.drop()
		s.children[slices.Index(s.children, old)] = c
	// The ID already names one of the parent's own renditions, or the limit on IDs is reached.
	case s.findRendition(c.alt.id) != nil || len(s.children) >= maxAlternateNames:
		return fmt.Errorf("add rendition %s: %w", c.alt.id, ErrAlternateInactive)
	default:
		s.children = append(s.children, c)
		s.renditionIDs = append(s.renditionIDs, c.alt.id)
	}
	return nil
}

// alternateWindow returns the latest window of s, which must be an alternate, or nil.
func (s *Stream) alternateWindow() *Window {
	if r := s.findRendition(s.alt.id); r != nil {
		return r.window
	}
	return nil
}

// isStarting reports whether s, which must be an alternate, has just been added and has no media
// yet.
func (s *Stream) isStarting() bool {
	return !s.alt.dropped && s.alternateWindow() == nil && time.Since(s.alt.createdAt) < alternateStartTimeout
}

// drop withdraws s, which must be an alternate, and ends its readers and viewers. Its last window
// stays available to the recorder.
func (s *Stream) drop() {
	if s.alt.dropped {
		return
	}
	s.alt.dropped = true
	// An empty entry tells the nodes that read the backlog that the alternate was dropped.
	s.addToBacklog(BacklogEntry{})
	// Marking the renditions as dirty makes closeRun publish new windows, which report the drop.
	for _, r := range s.renditions {
		r.dirty = true
	}
	s.closeRun()
	for _, r := range s.readers {
		r.fail(ErrAlternateInactive)
	}
	// An Ended event needs neither an init nor a time.
	for _, v := range s.viewers {
		v.push(nil, Event{Ended: true}, time.Time{})
	}
	s.readers = nil
}

// finishAlternates applies the stream's interruption or end to its active alternates. It skips a
// relayed alternate, whose sending node reports these events, and an alternate that has not begun.
func (s *Stream) finishAlternates() {
	for _, c := range s.children {
		if !c.alt.dropped && !c.alt.relayed && c.init != nil {
			c.applyEnd(&Snapshot{Ended: s.ended, Interrupted: s.runClosed})
		}
	}
}

// pruneChildren does three things. It drops the alternates that never started or have fallen
// behind. It republishes an alternate that was ahead of its parent, once the parent has caught up.
// And it frees a dropped alternate once the main rendition no longer has that alternate's last
// segment.
func (s *Stream) pruneChildren() {
	for i, child := range s.children {
		w := child.alternateWindow()
		switch {
		case !child.alt.dropped:
			s.checkActiveChild(child, w)
		case w != nil && s.main.segmentByNumber(w.Last().Number) == nil:
			// Replace the child with an empty one, which frees its media but keeps its ID known.
			s.children[i] = s.newChild(child.alt.id, media.Position{})
			s.children[i].alt.dropped = true
		}
	}
}

// checkActiveChild drops or republishes an active alternate. w is its latest window, or nil if it has
// no media yet.
func (s *Stream) checkActiveChild(child *Stream, w *Window) {
	switch {
	case w == nil:
		neverStarted := time.Since(child.alt.createdAt) > maxAlternateLag
		if neverStarted {
			child.drop()
		}
	case s.isTooFarBehind(w, child.alt.relayed):
		child.drop()
	case !groupsCover(w.Groups, w.Last()) && groupsCover(s.groups, w.Last()):
		// A child lists its parent's groups. When the child published this window, the parent had
		// no group for the child's last segment yet. Now it has one, so publish the window again.
		child.findRendition(child.alt.id).dirty = true
		child.publish()
	}
}

// groupsCover reports whether the groups extend at least to the given segment.
func groupsCover(groups []Group, last *media.Segment) bool {
	return len(groups) > 0 && groups[len(groups)-1].End() > last.Number
}

// isTooFarBehind reports whether an alternate's window is too far behind the main rendition. A
// relayed alternate may lag by an extra maxResumeLag, because after a lost connection the other
// node may resend that much of it, separately from the main rendition.
func (s *Stream) isTooFarBehind(w *Window, relayed bool) bool {
	last := w.Last()
	// A relayed alternate can arrive before the main rendition, so it may be ahead.
	hasLaterEpoch := last.Init.Epoch.Compare(s.epoch) > 0
	hasLaterSegment := last.Number >= s.position.Segment && last.Init.Epoch == s.epoch
	if hasLaterEpoch || hasLaterSegment {
		return false
	}
	mainSegment := s.main.segmentByNumber(last.Number)
	isInMain := mainSegment != nil && mainSegment.Init.Epoch == last.Init.Epoch
	endedInEarlierEpoch := w.Ended && last.Init.Epoch != s.epoch
	// The alternate cannot catch up if the main rendition no longer has its last segment, or if the
	// alternate has ended and the stream has since moved on to another epoch.
	if !isInMain || endedInEarlierEpoch {
		return true
	}
	// The lag is the duration of the main rendition from mainSegment to its end, minus the duration
	// that the alternate already has of that first segment.
	lag := -last.Duration
	for segment := mainSegment; segment != nil; segment = s.main.segmentByNumber(segment.Number + 1) {
		lag += segment.Duration
	}
	if relayed {
		lag -= maxResumeLag
	}
	return lag > maxAlternateLag
}

// listedGroups returns the groups for the stream's windows. A child stream uses its parent's
// groups, so that all classic playlists have the same sequence numbers. Only the init names are the
// child's own.
func (s *Stream) listedGroups() []Group {
	if s.alt == nil {
		return s.groups
	}
	var all []Group
	for _, g := range s.alt.parent.groups {
		i := slices.IndexFunc(s.groups, func(childGroup Group) bool {
			return childGroup.Epoch == g.Epoch && childGroup.First <= g.First && g.First < childGroup.End()
		})
		if i >= 0 {
			g.InitEpoch, g.InitIndex = s.groups[i].InitEpoch, s.groups[i].InitIndex
			all = append(all, g)
		}
	}
	return all
}
