package cutter

import (
	"fmt"
	"slices"
	"time"

	"shoal/internal/media"
	"shoal/segmenter/cmaf"
)

// An alternate is an additional video track, such as a lower quality. Players can switch to it only
// if its parts and segments start where those of the main rendition do. Its frames arrive later
// than the main ones, so the Cutter keeps a history of the main rendition's recent parts, and cuts
// each alternate to match them.
//
// Two clocks appear here. The encoder's clock has the timestamps with which frames arrive. The
// written clock has the timestamps that go into the segments. A group is the stretch from one
// keyframe to the next. Of a mainPart's times, start and end are on the written clock, the DTS and
// PTS fields are on the encoder's clock, and adding clockOffset converts the latter to the former.

const (
	// historySpan is how much of the main rendition is remembered for alternates that lag.
	historySpan = 5 * time.Second
	// maxJoinLag is how far an alternate may lag behind the main rendition when it starts. It is
	// less than the lag at which the stream drops an alternate, so that a slow alternate is not
	// added and dropped repeatedly.
	maxJoinLag = 2 * time.Second
	// keyTolerance is the largest difference in presentation time at which two keyframes count as
	// aligned.
	keyTolerance = 100 * time.Millisecond
	// roundingTolerance covers timestamps that were rounded to milliseconds.
	roundingTolerance = 5 * time.Millisecond
	// firstKeyTolerance replaces keyTolerance after a discontinuity, where the first frame may be
	// presented early.
	firstKeyTolerance = 300 * time.Millisecond
	// clockStep detects a restart of the encoder's clock. If a frame's timestamp precedes the
	// current part by more than clockStep, the clock is assumed to have restarted. A smaller
	// difference is ordinary jitter.
	clockStep = time.Second
	// maxEmptyParts is how many consecutive parts of an alternate may be without video while the
	// main rendition has video. Beyond that, the alternate is dropped.
	maxEmptyParts = 3
	// maxMissedKeys is how many misaligned keyframes an alternate may have before Misaligned
	// reports it.
	maxMissedKeys = 3

	// An alternate whose queue exceeds these limits is restarted.
	maxQueuedFrames = 1024
	maxQueuedBytes  = 16 << 20
)

// AlternateOutput is an Output that accepts alternate renditions. *live.Stream implements it.
type AlternateOutput interface {
	BeginAlternate(*media.Init) error
	AppendAlternate(media.RenditionID, *media.Chunk) error
	DropAlternate(media.RenditionID, media.Epoch)
}

// alternate is an additional video track, such as a lower quality. It becomes a rendition with the
// same part and segment boundaries as the main one.
type alternate struct {
	track       *media.Track
	queue       []media.Unit // frames that have not been emitted
	queuedBytes int          // payload size of the queue

	id            media.RenditionID // empty until the alternate has an aligned keyframe; see isStarted
	init          *media.Init       // Init of the main rendition, at the last part
	nextPartIndex int               // history index of the next part to emit
	dtsShift      int64             // a frame's DTS in the main rendition minus that in this track
	ptsShift      int64             // the same difference for the PTS
	segment       uint64            // number of the segment that is being emitted
	part          uint32            // number of the next part in that segment
	emptyParts    int               // parts in a row without a frame
	missedKeys    int               // keyframes that arrived in time but matched none in the main rendition
}

// isStarted reports whether the alternate is being emitted as a rendition.
func (a *alternate) isStarted() bool { return a.id != "" }

// Alternate accepts a frame of an additional video track, with times on the encoder's clock (see
// media.Begin.Origin). The track becomes a rendition at a keyframe that is aligned with the start
// of a main segment. It then gets the main rendition's audio and boundaries. Frames that cannot be
// used are discarded, and the main rendition is never affected.
func (c *Cutter) Alternate(t *media.Track, u media.Unit) {
	if c.closed || c.alternateOut == nil {
		return
	}
	i := slices.IndexFunc(c.alternates, func(a *alternate) bool { return a.track.ID == t.ID })
	if i < 0 {
		i = len(c.alternates)
		c.alternates = append(c.alternates, &alternate{track: t})
	}
	a := c.alternates[i]
	isQueueFull := len(a.queue) >= maxQueuedFrames || a.queuedBytes+len(u.Payload) > maxQueuedBytes
	// Start the alternate afresh if its parameters have changed or its queue is full.
	if a.track != t || isQueueFull {
		c.dropAlternate(a)
		*a = alternate{track: t}
	}
	a.queue = append(a.queue, u)
	a.queuedBytes += len(u.Payload)
	c.advanceAlternate(a)
}

// Misaligned reports whether a track is unused because its keyframes are not aligned with the main
// rendition's keyframes.
func (c *Cutter) Misaligned(track uint32) bool {
	return slices.ContainsFunc(c.alternates, func(a *alternate) bool { return a.track.ID == track && a.missedKeys >= maxMissedKeys })
}

// EndAlternate withdraws the rendition of a track.
func (c *Cutter) EndAlternate(track uint32) {
	c.alternates = slices.DeleteFunc(c.alternates, func(a *alternate) bool {
		if a.track.ID == track {
			c.dropAlternate(a)
		}
		return a.track.ID == track
	})
}

func (c *Cutter) dropAlternate(a *alternate) {
	if a.isStarted() {
		c.alternateOut.DropAlternate(a.id, c.epoch)
		a.id, a.init = "", nil
	}
}

// advanceAlternate emits the parts for which an alternate has all frames.
func (c *Cutter) advanceAlternate(a *alternate) {
	h := &c.history
	// An alternate whose next part has left the history is too far behind.
	if a.nextPartIndex < h.firstIndex {
		c.dropAlternate(a)
	}
	for {
		if !a.isStarted() && !c.startAlternate(a) {
			return
		}
		if a.nextPartIndex >= h.nextIndex() {
			return // the main rendition has not closed the next part yet
		}
		p := &h.parts[a.nextPartIndex-h.firstIndex]
		if p.startsGroup() {
			a.realign(p)
		}
		n, complete := a.framesFor(p)
		if !complete && !c.closed {
			return
		}
		// Count the consecutive parts in which the main rendition has video but the alternate has
		// none.
		a.emptyParts++
		mainLacksVideo := p.start == p.end
		if n > 0 || mainLacksVideo {
			a.emptyParts = 0
		}
		if !complete && n == 0 {
			return // the Cutter is closed: the rendition ends early
		}
		failed := a.emptyParts > maxEmptyParts || c.emitAlternate(a, p, a.queue[:n]) != nil
		a.discard(n)
		a.nextPartIndex++
		if failed {
			c.dropAlternate(a)
		}
	}
}

// realign aligns an alternate with the main rendition again, if it too has the keyframe that starts
// the part. The frames before that keyframe are discarded.
func (a *alternate) realign(p *mainPart) {
	k := a.alignedKey(p)
	if k < 0 {
		return
	}
	a.discard(k)
	a.dtsShift = p.firstDTS - a.queue[0].DTS
	a.ptsShift = p.firstPTS - a.queue[0].PTS
}

// startAlternate tries to start an alternate's rendition, and reports whether it did. The rendition
// starts at the oldest segment in the history that has a matching keyframe in the alternate's
// queue.
func (c *Cutter) startAlternate(a *alternate) bool {
	h := &c.history
	if len(h.parts) == 0 || len(a.queue) == 0 {
		return false
	}
	newest := &h.parts[len(h.parts)-1]
	lag := newest.endDTS - a.queue[len(a.queue)-1].DTS // how far the alternate is behind the main rendition
	inTime := lag <= a.ticks(maxJoinLag)
	if inTime {
		for i := range h.parts {
			p := &h.parts[i]
			if c.canStartAt(a, p) {
				a.id = c.alternateID(a)
				a.nextPartIndex = h.firstIndex + i
				a.emptyParts, a.missedKeys = 0, 0
				return true
			}
		}
	}
	// Discard the queued frames up to the first keyframe that the main rendition has not reached
	// yet.
	firstKept := slices.IndexFunc(a.queue, func(u media.Unit) bool {
		return u.Independent() && u.PTS > newest.maxPTS-a.ticks(keyTolerance)
	})
	if firstKept < 0 {
		firstKept = len(a.queue)
	}
	if inTime && slices.ContainsFunc(a.queue[:firstKept], func(u media.Unit) bool { return u.Independent() }) {
		a.missedKeys++
	}
	a.discard(firstKept)
	return false
}

// canStartAt reports whether an alternate's rendition can start at a part. The rendition must not
// have used the part's segment number before, because a segment's name must always refer to the
// same bytes.
func (c *Cutter) canStartAt(a *alternate, p *mainPart) bool {
	return p.startsGroup() && p.segment >= c.nextAlternateSegment[c.alternateID(a)] && a.alignedKey(p) >= 0
}

// alternateID returns an unused rendition ID for an alternate: its height, such as "360p".
func (c *Cutter) alternateID(a *alternate) media.RenditionID {
	id := media.RenditionID(fmt.Sprintf("%dp", a.track.Height))
	if slices.ContainsFunc(c.alternates, func(o *alternate) bool { return o != a && o.id == id }) {
		id += media.RenditionID(fmt.Sprint(a.track.ID))
	}
	return id
}

func (a *alternate) ticks(d time.Duration) int64 { return ticks(d, a.track.Timescale) }

// alignedKey returns the index of the queued keyframe that matches a part's first frame, or -1.
func (a *alternate) alignedKey(p *mainPart) int {
	tolerance := a.ticks(keyTolerance)
	// The first frame after a discontinuity may have been moved to be presented at its decode time.
	followsDiscontinuity := p.segment == p.init.Segment && p.init.Discontinuity
	if followsDiscontinuity && p.firstPTS == p.firstDTS {
		tolerance = a.ticks(firstKeyTolerance)
	}
	nearest := -1
	for i := range a.queue {
		u := &a.queue[i]
		if distance := max(u.PTS-p.firstPTS, p.firstPTS-u.PTS); u.Independent() && distance < tolerance {
			nearest, tolerance = i, distance // from now on, only a nearer keyframe matches
		}
	}
	return nearest
}

// framesFor counts the queued frames that belong to a part, and reports whether all of the part's
// frames have arrived.
func (a *alternate) framesFor(p *mainPart) (n int, complete bool) {
	if p.frameCount == 0 {
		return 0, true
	}
	end := p.endDTS - a.ticks(roundingTolerance)
	for i := range a.queue {
		u := &a.queue[i]
		dts := u.DTS + a.dtsShift
		startsNextGroup := i > 0 && u.Independent() && u.PTS+a.ptsShift > p.maxPTS+a.ticks(roundingTolerance)
		hasClockRestarted := dts < p.firstDTS-a.ticks(clockStep)
		isPartFull := int64(i) >= p.end-p.start // each frame needs at least one tick
		if dts >= end || hasClockRestarted || startsNextGroup || isPartFull {
			return i, true
		}
	}
	if n = len(a.queue); n == 0 {
		return 0, false
	}
	last := &a.queue[n-1]
	return n, last.DTS+a.dtsShift+last.Duration >= end
}

// discard removes the first n queued frames.
func (a *alternate) discard(n int) {
	for i := range n {
		a.queuedBytes -= len(a.queue[i].Payload)
	}
	a.queue = slices.Delete(a.queue, 0, n)
}

// emitAlternate emits one part of an alternate. The alternate's frames span exactly the same decode
// time as the main rendition's frames in that part. Their presentation times stay as the encoder
// set them.
func (c *Cutter) emitAlternate(a *alternate, p *mainPart, frames []media.Unit) error {
	if a.init != p.init {
		if err := c.beginAlternate(a, p); err != nil {
			return err
		}
	}
	if a.segment != p.segment {
		a.segment, a.part = p.segment, 0
	}
	chunks := make([]media.Chunk, 0, len(p.audio)+len(frames))
	for _, audio := range p.audio {
		chunks = append(chunks, *audio)
	}
	video, dts := p.init.Track(media.Video), p.start
	for i := range frames {
		u, nextDTS := &frames[i], p.end
		// A frame lasts until the next one, but gets at least one tick and leaves one for each
		// later frame.
		if framesLeft := int64(len(frames) - 1 - i); framesLeft > 0 {
			nextDTS = min(max(frames[i+1].DTS+a.dtsShift+p.clockOffset, dts+1), p.end-framesLeft)
		}
		offset := u.PTS + p.clockOffset - dts // presentation time minus decode time
		// An offset that is due only to rounding becomes 0.
		if slack := a.ticks(videoSlack) + 1; -slack <= offset && offset <= slack {
			offset = 0
		}
		sample := [1]cmaf.Sample{{Duration: nextDTS - dts, Offset: offset, Sync: u.Independent(), Payload: u.Payload}}
		chunks = append(chunks, media.Chunk{
			Live: c.live, Epoch: c.epoch, Track: video.ID, DTS: dts, Duration: nextDTS - dts,
			Timescale: video.Timescale, Independent: u.Independent(),
			Data: cmaf.Chunk(nil, uint32(p.videoSeq)+uint32(i)+1, video.ID, dts, sample[:]),
		})
		dts = nextDTS
	}
	for i := range chunks {
		chunk, last := &chunks[i], i == len(chunks)-1
		chunk.Segment, chunk.Part = p.segment, a.part
		chunk.EndsPart, chunk.EndsSegment = last, last && p.endsSegment
		chunk.Unrecorded = p.unrecorded
		if err := c.alternateOut.AppendAlternate(a.id, chunk); err != nil {
			return err
		}
	}
	c.nextAlternateSegment[a.id] = p.segment + 1
	if len(chunks) > 0 {
		a.part++
	}
	return nil
}

// beginAlternate emits an alternate's init. Its tracks have the main rendition's IDs, so that
// players can switch without a new source buffer.
func (c *Cutter) beginAlternate(a *alternate, p *mainPart) error {
	init := *p.init
	init.Index, init.Segment, init.Tracks = c.alternateInitCount, p.segment, slices.Clone(init.Tracks)
	c.alternateInitCount++
	video := init.Track(media.Video)
	id := video.ID
	*video = *a.track
	video.ID = id
	data, err := cmaf.Init(init.Tracks)
	if err != nil {
		return err
	}
	r := media.Rendition{ID: a.id, PartTarget: init.PartTarget}
	for n := range init.Tracks {
		r.Tracks = append(r.Tracks, init.Tracks[n].ID)
	}
	init.Alternates = []media.Rendition{r}
	init.Data = map[media.RenditionID][]byte{media.Main: data, a.id: data}
	a.init, a.segment, a.part = p.init, p.segment, 0
	c.nextAlternateSegment[a.id] = p.segment + 1
	return c.alternateOut.BeginAlternate(&init)
}
