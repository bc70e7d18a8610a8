package live

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/media"
)

// Errors returned to a Stream's writer.
var (
	// ErrStaleEpoch means that the stream has seen a higher epoch than the writer's, so the writer
	// must stop.
	ErrStaleEpoch = errors.New("a newer epoch owns the stream")
	// ErrOutOfOrder means that an init or chunk does not follow the previous one.
	ErrOutOfOrder = errors.New("out of order")
	// ErrTooLarge means that a segment exceeds Config.Bytes, because the encoder's timestamps
	// barely advance.
	ErrTooLarge = errors.New("segment too large: the encoder's timestamps are barely advancing")
)

// Info describes a stream, apart from its windows.
type Info struct {
	Live    media.LiveID
	Init    *media.Init // the current init; nil before the first
	Ended   bool        // ended and not restarted
	Updated time.Time   // when the last chunk arrived; zero before the first
	Rates   map[media.RenditionID]Rate
	Heights []int // video heights of the active alternates, in pixels
	// WithheldHeights holds the video heights of the renditions for which Stream.Withheld is true.
	WithheldHeights []int
}

// Rate is the bit rate of a rendition, in bit/s.
type Rate struct {
	Peak    int // highest rate of any segment since the stream started
	Average int // since the stream started
}

// Stream holds the recent media of one live stream in memory. It has one writer at a time and any
// number of concurrent readers. Readers wait for the writer only while it inserts a chunk.
type Stream struct {
	id            media.LiveID
	cfg           Config
	firstListable uint64 // an earlier Stream listed the segments below this number

	windowLimit *atomic.Int64 // points to Hub.windowLimit; nil in an alternate

	alt *alternate // nil unless the stream is an alternate of another

	mu           *sync.Mutex // guards the fields below; no callbacks run under it
	epoch        media.Epoch
	init         *media.Init
	nextChunkSeq uint64 // the next chunk's number within the epoch
	position     media.Position
	ended        bool
	runClosed    bool // the current run (the chunks since the last init) was interrupted or ended
	videoDropped bool // the latest video chunk had no data
	updatedAt    time.Time
	version      uint64
	main         *rendition
	renditions   []*rendition // main, then the others in order of appearance
	groups       []Group      // shared with windows: replaced, never modified
	changed      chan struct{}
	readers      []*Reader
	viewers      []*Viewer
	requestedAt  time.Time // when RequestWindow was last called; used only in the root stream
	frameOrder   frameOrder
	captions     closedCaptions
	breaks       breakState
	backlog      *Backlog        // nil without a safety delay
	unrecorded   unrecordedState // used only in the root stream

	pins []*atomic.Uint64 // first protected segment number for each active call of Retain

	children     []*Stream           // the alternates
	renditionIDs []media.RenditionID // IDs of the renditions and alternates, in order of appearance
}

func newStream(id media.LiveID, cfg Config, at media.Position) *Stream {
	s := &Stream{
		id:           id,
		cfg:          cfg,
		position:     at,
		changed:      make(chan struct{}),
		mu:           new(sync.Mutex),
		renditionIDs: []media.RenditionID{media.Main},
	}
	// Discontinuity means that the stream has carried media before, under the lower numbers.
	if at.Discontinuity {
		s.firstListable = at.Segment
	}
	s.main = &rendition{id: media.Main, firstListed: s.firstListable}
	s.renditions = []*rendition{s.main}
	return s
}

// ID returns the stream's ID.
func (s *Stream) ID() media.LiveID { return s.id }

// Window returns a rendition's latest window, or nil if it has none yet.
func (s *Stream) Window(id media.RenditionID) *Window {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.window(id)
}

func (s *Stream) window(id media.RenditionID) *Window {
	if r := s.streamOf(id).findRendition(id); r != nil {
		return r.window
	}
	return nil
}

// Renditions returns the IDs of all renditions that the stream has had, starting with media.Main.
// For the current renditions, see Variants.
func (s *Stream) Renditions() []media.RenditionID {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.renditionIDs)
}

// Changed returns a channel that is closed at the next change to any rendition or to Info.Ended.
func (s *Stream) Changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.changed
}

// Info returns a consistent description of the stream.
func (s *Stream) Info() Info {
	s.mu.Lock()
	defer s.mu.Unlock()
	info := Info{Live: s.id, Init: s.init, Ended: s.ended, Updated: s.updatedAt, Rates: map[media.RenditionID]Rate{}}
	for _, r := range s.renditions {
		if r.window != nil {
			info.Rates[r.id] = r.rate()
		}
	}
	for _, c := range s.children {
		if !c.alt.dropped && c.alternateWindow() != nil {
			info.Rates[c.alt.id] = c.findRendition(c.alt.id).rate()
			if v := c.alternateWindow().Last().Init.Track(media.Video); v != nil {
				info.Heights = append(info.Heights, v.Height)
			}
		}
	}
	for _, c := range append([]*Stream{s}, s.children...) {
		if v := c.withheldTrack(); v != nil {
			info.WithheldHeights = append(info.WithheldHeights, v.Height)
		}
	}
	return info
}

// Position returns the position at which the next epoch must continue.
func (s *Stream) Position() media.Position {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := s.position
	at.Segment = max(at.Segment, s.main.listFrom)
	now := time.Now()
	breaks := s.breaksAt(now)
	// Include a break in progress: the filler segments that playlists list for it, and its length so far.
	at.Omitted.Fillers, at.Omitted.Away = max(at.Omitted.Fillers, breaks.totalFillers()), s.breakDuration(now)
	return at
}

// Skip advances the stream to the given position, where the next epoch starts. It is used when
// other nodes have listed segments that this stream never saw. All of the stream's buffered
// segments are dropped. The current windows remain until new media arrives. Readers end with
// ErrSkipped.
func (s *Stream) Skip(at media.Position) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closeRun()
	s.endBreak()
	s.skipSegments()
	for _, r := range s.renditions {
		r.awaitingSegment = false
	}
	s.position.Segment = max(s.position.Segment, at.Segment)
	s.position.Omitted, s.groups = s.position.Omitted.Max(at.Omitted), nil
	s.position.DiscontinuitySequence = max(s.position.DiscontinuitySequence, at.DiscontinuitySequence)
	s.position.Discontinuity = true
	for _, r := range s.readers {
		r.fail(ErrSkipped)
	}
	s.readers = nil
}

// Begin starts a run of chunks, for a new epoch or after a discontinuity, and closes any open
// segment. It returns ErrStaleEpoch if a higher epoch has begun, and ErrOutOfOrder if the init
// would reuse segment numbers of its own epoch.
//
// A new epoch can reuse segment numbers if its ingest node had seen fewer segments than this node.
// In that case the new segments are not listed, and the windows stay unchanged, until the segment
// numbers exceed all numbers that were used before.
func (s *Stream) Begin(init *media.Init) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.begin(init)
}

func (s *Stream) begin(init *media.Init) error {
	epochOrder := init.Epoch.Compare(s.epoch)
	switch {
	case epochOrder < 0:
		return fmt.Errorf("init of epoch %v: %w", init.Epoch, ErrStaleEpoch)
	case epochOrder > 0:
		s.epoch, s.nextChunkSeq = init.Epoch, 0
	}
	s.endSegment()
	// s.position.Segment is the next segment's number. Publish the part that was just closed, unless the
	// init skips numbers. The segments in memory are then dropped below, so listing that part would wake
	// blocked players only to send them to a URL that is about to fail.
	if init.Segment <= s.position.Segment {
		s.publish()
	}
	s.endBreak(init)
	// The init reuses segment numbers. A new epoch may do that, but those numbers are not listed
	// again.
	if init.Segment < s.position.Segment {
		if epochOrder == 0 {
			return fmt.Errorf("init for segment %d when %d is next: %w", init.Segment, s.position.Segment, ErrOutOfOrder)
		}
		s.reuseSegmentNumbers(init.Segment)
	}
	if init.Segment > s.position.Segment {
		s.skipSegments()
		s.position.Segment = init.Segment
	}
	// The first init fixes the part targets, because a playlist's part target must never change.
	// PartTarget is the maximum duration of a part, and AudioPartTarget that of the audio-only rendition.
	if s.position.PartTarget == 0 {
		s.position.PartTarget, s.position.AudioPartTarget = init.PartTarget, init.AudioPartTarget
	}
	// Two inits with no segment between them count as one discontinuity.
	alreadyCounted := s.main.awaitingSegment && s.init != nil && s.init.Discontinuity
	if init.Discontinuity && !alreadyCounted {
		s.position.DiscontinuitySequence++
	}
	s.position.Discontinuity = true // the next epoch must start with a discontinuity
	s.beginRenditions(init)
	s.init, s.ended, s.runClosed = init, false, false
	s.broadcast(Event{Init: init}, time.Now())
	return nil
}

// reuseSegmentNumbers moves the position back to an earlier segment number. It drops the segments
// in memory, and keeps the numbers that were already used from being listed again.
func (s *Stream) reuseSegmentNumbers(from uint64) {
	for _, r := range s.renditions {
		r.dropSegments()
		r.listFrom = max(r.listFrom, s.position.Segment)
	}
	s.position.Segment, s.groups = from, nil
}

// beginRenditions starts a run in each rendition that the init describes, and adds those that are
// new. The other renditions lose their init, and so get no more chunks.
func (s *Stream) beginRenditions(init *media.Init) {
	s.main.partTarget = s.position.PartTarget
	s.main.begin(init, s.position.DiscontinuitySequence)
	for _, described := range init.Renditions() {
		if described.ID == media.AudioOnly {
			described.PartTarget = s.position.AudioPartTarget
		}
		s.ensureRendition(described.ID, described.PartTarget)
	}
	for _, r := range s.renditions[1:] {
		if _, ok := init.Rendition(r.id); !ok {
			r.init = nil
			continue
		}
		if r.init == nil {
			r.dropSegments() // it missed segments, and a playlist must not skip numbers
		}
		r.begin(init, s.position.DiscontinuitySequence)
	}
}

// Append adds the next chunk, which the caller must not modify afterwards. It returns ErrStaleEpoch
// if a higher epoch has begun, ErrOutOfOrder if the chunk does not follow the previous one, and
// ErrTooLarge if its segment would exceed Config.Bytes.
func (s *Stream) Append(c *media.Chunk) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.append(c)
}

// checkChunk returns the error with which Append refuses a chunk, or nil.
func (s *Stream) checkChunk(c *media.Chunk) error {
	switch {
	case s.alt != nil && s.alt.dropped:
		return ErrAlternateInactive
	case c.Epoch != s.epoch:
		return fmt.Errorf("chunk of epoch %v: %w", c.Epoch, ErrStaleEpoch)
	case s.init == nil || c.Seq != s.nextChunkSeq:
		return fmt.Errorf("chunk %d when %d is next: %w", c.Seq, s.nextChunkSeq, ErrOutOfOrder)
	case !s.main.isNextChunk(c, s.position.Segment):
		return fmt.Errorf("chunk %d for segment %d part %d: %w", c.Seq, c.Segment, c.Part, ErrOutOfOrder)
	// Only a chunk of the main rendition may start a segment.
	case !s.init.Carries(media.Main, c.Track) && (!s.main.hasOpenSegment() || c.Segment != s.main.segment.Number):
		return fmt.Errorf("chunk %d opens segment %d ahead of the main rendition: %w", c.Seq, c.Segment, ErrOutOfOrder)
	case slices.ContainsFunc(s.renditions, func(r *rendition) bool { return r.openSize()+c.Size() > s.cfg.Bytes }):
		return fmt.Errorf("chunk %d for segment %d: %w", c.Seq, c.Segment, ErrTooLarge)
	}
	return nil
}

func (s *Stream) append(c *media.Chunk) error {
	if err := s.checkChunk(c); err != nil {
		return err
	}
	s.nextChunkSeq++
	if s.init.IsVideo(c) {
		s.videoDropped = c.RemoteSize > 0
	}
	s.frameOrder.observe(s.init, c)
	s.captions.observe(s.init, c)
	s.updatedAt = time.Now()
	s.breaks.recordArrival(s.updatedAt)
	if c.Unrecorded {
		s.root().noteUnrecorded(s.updatedAt)
	}
	if s.main.hasOpenSegment() && c.Segment != s.main.segment.Number {
		s.endSegment()
	}
	s.addCheckpoint(c)
	// The open part's number is the count of closed parts. Any other number starts a new part.
	newPart := s.main.hasOpenSegment() && int(c.Part) != len(s.main.segment.Parts)
	for _, r := range s.renditions {
		r.add(c, newPart)
	}
	s.position.Segment = c.Segment + 1
	if c.EndsSegment {
		s.endSegment()
	}
	s.publish()
	s.broadcast(Event{Chunk: c}, s.updatedAt)
	return nil
}

// Interrupt closes and lists the open segment after the encoder has gone. Further media must start
// with Begin. Interrupt does nothing if an epoch higher than e has begun. The current epoch may be
// lower, because an encoder can leave before its first chunk.
func (s *Stream) Interrupt(e media.Epoch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e.Compare(s.epoch) >= 0 {
		s.closeRun()
		s.runClosed = true
		s.finishAlternates()
		s.broadcast(Event{Interrupted: true, Epoch: e}, time.Now())
	}
}

// End ends the stream, so that playlists have EXT-X-ENDLIST until a new epoch begins. It does
// nothing if an epoch higher than e has begun.
func (s *Stream) End(e media.Epoch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e.Compare(s.epoch) < 0 || s.ended {
		return
	}
	s.end()
	s.broadcast(Event{Ended: true, Epoch: e}, time.Now())
}

func (s *Stream) end() {
	s.endBreak()
	s.ended, s.runClosed = true, true
	for _, r := range s.renditions {
		r.dirty = true
	}
	s.closeRun()
	s.finishAlternates()
}

// closeRun ends the open part and segment of every rendition, and publishes them. It does not set
// runClosed.
func (s *Stream) closeRun() {
	s.endSegment()
	s.publish()
}

// endSegment closes the main rendition's open segment, and the segment with the same number in
// every other rendition.
func (s *Stream) endSegment() {
	closed := s.main.endSegment()
	if closed == nil {
		return
	}
	for _, r := range s.renditions[1:] {
		if r.init != nil {
			r.endAlignedSegment(closed)
		}
	}
}

// findRendition returns the rendition with the given ID, or nil.
func (s *Stream) findRendition(id media.RenditionID) *rendition {
	for _, r := range s.renditions {
		if r.id == id {
			return r
		}
	}
	return nil
}

// ensureRendition adds a rendition unless it exists. Its part target never changes afterwards.
func (s *Stream) ensureRendition(id media.RenditionID, partTarget time.Duration) {
	if s.findRendition(id) == nil {
		s.renditions = append(s.renditions, &rendition{
			id:          id,
			firstListed: s.firstListable,
			partTarget:  partTarget,
			listFrom:    s.main.listFrom,
		})
		s.renditionIDs = append(s.renditionIDs, id)
	}
}

// publish expires old segments and creates a new window for each rendition that has changed. If
// there was a change, it also wakes the callers of Changed and drops the alternates that have
// fallen behind.
func (s *Stream) publish() {
	changed, root := false, s.root()
	if s.main.dirty {
		s.regroup()
	}
	first := s.main.expire(s.retention())
	for _, r := range s.renditions[1:] {
		r.dropBefore(first)
	}
	for _, r := range s.renditions {
		if !r.dirty {
			continue
		}
		changed = true
		root.version++
		isDroppedAlternate := s.alt != nil && s.alt.dropped
		r.publish(root.version, s.cfg.Listed, s.ended, isDroppedAlternate, s.listedGroups())
	}
	if changed {
		close(root.changed)
		root.changed = make(chan struct{})
		s.pruneChildren()
	}
}
