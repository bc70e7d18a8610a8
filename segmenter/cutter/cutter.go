package cutter

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/internal/media"
	"shoal/internal/media/bframes"
	"shoal/segmenter/cmaf"
)

// Output receives a Cutter's init segments and chunks, in order. They must not be modified.
// *live.Stream implements Output.
type Output interface {
	Begin(*media.Init) error
	Append(*media.Chunk) error
}

// Errors caused by incorrect use of a Cutter.
var (
	ErrNotBegun = errors.New("access unit received before the start of its run")
	ErrClosed   = errors.New("segmenter is closed")
	ErrTracks   = errors.New("expected one video track, one audio track, or one of each with distinct IDs")
	ErrTrack    = errors.New("access unit belongs to an unknown track")
	ErrEmpty    = errors.New("empty access unit")
)

// Cutter segments one epoch of a live stream, which is the media from one encoder connection. It
// belongs to the goroutine of the encoder's connection and is not safe for concurrent use. It must
// not be used after an error.
//
// A unit is one encoded frame. A run is the sequence of units from one call of Begin to the next.
// All units of a run share an init segment. A track's written clock is the decode time of its next
// sample; see the package comment.
type Cutter struct {
	live  media.LiveID
	epoch media.Epoch
	cfg   Config
	out   Output

	// State of the epoch.

	// partTarget is the longest allowed duration of the parts that the Cutter forms.
	// audioPartTarget is the same limit for the separate audio-only rendition.
	partTarget, audioPartTarget time.Duration
	targetsFixed                bool // the targets were published and can no longer change
	// hasEarlierMedia is set if the stream has earlier media, so that a new run starts a
	// discontinuity.
	hasEarlierMedia bool
	initCount       uint32 // number of inits emitted
	seq             uint64 // sequence number of the next chunk
	closed          bool
	// unrecorded is set if the last chunk must not be recorded, and lastChunkSegment is the number
	// of that chunk's segment.
	unrecorded       bool
	lastChunkSegment uint64

	// State of the current run, which lasts from one Begin to the next.

	// init is nil before the first Begin. It is emitted with the first chunk.
	init         *media.Init
	hasDate      bool          // the first unit has arrived and set init.Date
	initSent     bool          // init was emitted
	runStart     time.Duration // the run's time zero on the written clocks
	video, audio *track        // nil if the run has no such track
	// plannedFrameTicks is the audio frame duration that the chunk sizes assume, or 0 until they
	// are planned.
	plannedFrameTicks int64
	// framesPerChunk and framesPerAudioOnlyChunk count the audio frames in a chunk, for parts with
	// and without video.
	framesPerChunk, framesPerAudioOnlyChunk int

	hadKeyframe      bool          // the run has had a keyframe
	lastKeyframeDTS  int64         // DTS of the last keyframe, as given by its unit
	keyframeInterval time.Duration // last keyframe interval; 0 if unknown
	audioSinceVideo  int64         // audio received since the last video frame, in audio ticks
	lastPartEnd      time.Duration // end of the last closed part, on the written clocks

	segment    segment
	part       part
	audioQueue sampleQueue
	heldVideo  *media.Unit // the frame that waits for the next one; only with Config.File

	origin               time.Duration                // the run's time zero on the encoder's clock
	history              history                      // recent parts, whose boundaries the alternates copy
	alternates           []*alternate                 // additional video tracks, such as lower qualities
	alternateOut         AlternateOutput              // nil if the output accepts no alternates
	alternateInitCount   uint32                       // number of inits emitted for alternates
	nextAlternateSegment map[media.RenditionID]uint64 // first unused segment number per alternate
}

// New returns a Cutter that continues a stream from the given position. Zero fields of cfg take
// their defaults.
func New(live media.LiveID, epoch media.Epoch, position media.Position, out Output, cfg Config) *Cutter {
	alternateOut, _ := out.(AlternateOutput)
	return &Cutter{
		live:                 live,
		epoch:                epoch,
		out:                  out,
		cfg:                  cfg.withDefaults(),
		partTarget:           position.PartTarget,
		audioPartTarget:      position.AudioPartTarget,
		targetsFixed:         position.PartTarget > 0,
		hasEarlierMedia:      position.Discontinuity,
		segment:              segment{number: position.Segment},
		alternateOut:         alternateOut,
		nextAlternateSegment: map[media.RenditionID]uint64{},
	}
}

// Begin closes the previous run of units and starts a new one, whose init segment is emitted with
// its first chunk. It returns ErrTracks if the set of tracks is invalid. It also fails if the
// output returns an error, or if a codec cannot be described in an init segment.
func (c *Cutter) Begin(b media.Begin) error {
	if c.closed {
		return ErrClosed
	}
	video, audio, err := splitTracks(b.Tracks)
	if err != nil {
		return err
	}
	data := make(map[media.RenditionID][]byte, 2)
	if data[media.Main], err = cmaf.Init(b.Tracks); err != nil {
		return fmt.Errorf("begin run: %w", err)
	}
	if video != nil && audio != nil {
		if data[media.AudioOnly], err = cmaf.Init([]media.Track{*audio}); err != nil {
			return fmt.Errorf("begin run: %w", err)
		}
	}
	if err := c.finishRun(); err != nil {
		return err
	}

	// The new run continues the written clocks where the previous run ended.
	c.runStart, c.origin = max(c.latestTime(), b.NotBefore), b.Origin
	c.video, c.audio = nil, nil
	if audio != nil {
		c.audio = newTrack(*audio, c.runStart)
		c.runStart = c.audio.duration(c.audio.base) // rounding must not put video before audio
	}
	if video != nil {
		c.video = newTrack(*video, c.runStart)
		c.video.padded = bframes.IsPadded(video.Codec)
	}
	c.plannedFrameTicks = 0
	c.hadKeyframe, c.keyframeInterval, c.audioSinceVideo = false, 0, 0
	c.init = &media.Init{Live: c.live, Epoch: c.epoch, Tracks: slices.Clone(b.Tracks), Reason: b.Reason, Data: data}
	c.hasDate, c.initSent = false, false
	c.chooseTargets(b.VideoExpected || video != nil)
	return nil
}

// splitTracks validates the tracks and returns the video and the audio track. One of them may be
// nil.
func splitTracks(tracks []media.Track) (video, audio *media.Track, err error) {
	for i := range tracks {
		t := &tracks[i]
		if t.Codec == nil || t.ID == 0 || t.Timescale == 0 {
			return nil, nil, fmt.Errorf("track %d lacks an ID, a timescale or a codec: %w", i, ErrTracks)
		}
		switch k := t.Kind(); {
		case k == media.Video && video == nil:
			video = t
		case k == media.Audio && audio == nil:
			audio = t
		default:
			return nil, nil, fmt.Errorf("duplicate %v track: %w", k, ErrTracks)
		}
	}
	sharesID := video != nil && audio != nil && video.ID == audio.ID
	if len(tracks) == 0 || sharesID {
		return nil, nil, ErrTracks
	}
	return video, audio, nil
}

// chooseTargets sets the part targets from the configuration, unless the stream's targets are
// already fixed.
func (c *Cutter) chooseTargets(hasVideo bool) {
	if c.audioPartTarget == 0 {
		c.audioPartTarget = c.cfg.AudioPartTarget
	}
	if c.targetsFixed {
		return
	}
	c.partTarget = c.audioPartTarget
	if hasVideo {
		c.partTarget = c.cfg.PartTarget
	}
}

// latestTime returns the end of the media written so far. That is the latest decode or presentation
// end time of any track. Presentation times do not count for video whose runs are padded with
// repeated frames (see bframes.IsPadded).
func (c *Cutter) latestTime() time.Duration {
	latest := c.runStart
	for _, t := range []*track{c.video, c.audio} {
		if t == nil || !t.started {
			continue
		}
		end := max(t.written, t.presentationEnd)
		endTime := t.duration(end)
		if t.ticks(endTime) < end {
			endTime++ // it was rounded down
		}
		latest = max(latest, endTime)
	}
	return latest
}

// Unit adds the next unit of the run. It returns ErrNotBegun, ErrTrack or ErrEmpty for a unit that
// it cannot accept, and passes on errors from the output.
func (c *Cutter) Unit(u media.Unit) error {
	switch {
	case c.closed:
		return ErrClosed
	case c.init == nil:
		return ErrNotBegun
	case len(u.Payload) == 0:
		return fmt.Errorf("unit of track %d at %d: %w", u.Track, u.DTS, ErrEmpty)
	case c.video != nil && c.video.ID == u.Track && c.cfg.File:
		return c.holdVideo(u)
	case c.video != nil && c.video.ID == u.Track:
		return c.writeVideo(&u, nil)
	case c.audio != nil && c.audio.ID == u.Track:
		return c.writeAudio(&u)
	}
	return fmt.Errorf("unit of track %d: %w", u.Track, ErrTrack)
}

// Close flushes the held audio, and the last chunk it emits ends the segment. If it emits no chunk,
// the end of the epoch implicitly ends the open segment. Further calls do nothing.
func (c *Cutter) Close() error {
	if c.closed {
		return nil
	}
	err := c.finishRun()
	c.closed = true
	for _, a := range c.alternates {
		c.advanceAlternate(a)
	}
	return err
}

// finishRun closes the current run.
func (c *Cutter) finishRun() error {
	const final, endsSegment = true, true
	if err := c.writeHeldVideo(nil); err != nil {
		return err
	}
	var err error
	switch {
	case c.audio == nil || !c.audio.started: // nothing is held
	case c.video == nil:
		err = c.endAudioOnly(final)
	default:
		err = c.emitAudioParts(final)
	}
	c.closeSegment()
	c.closeHistoryPart(endsSegment)
	return err
}

// recordArrival updates the track for a new unit. The first unit of a run also sets the run's date
// and start time.
func (c *Cutter) recordArrival(t *track, u *media.Unit) {
	t.recordArrival(u)
	if !c.hasDate {
		c.hasDate = true
		c.init.Date, c.init.Start = u.Arrival, t.duration(t.written)
		c.lastPartEnd = c.init.Start
	}
}

// endFlags mark a chunk as the last of its part or segment.
type endFlags struct{ part, segment bool }

// emit builds a chunk from samples and sends it to the output. The caller must already have added
// the samples' duration to the open part. u is the frame for a video chunk, and nil for audio.
func (c *Cutter) emit(t *track, dts int64, samples []cmaf.Sample, u *media.Unit, flags endFlags) error {
	if !c.initSent {
		if err := c.emitInit(); err != nil {
			return err
		}
	}
	c.updateUnrecorded(t, dts)
	chunk := &media.Chunk{
		Live:        c.live,
		Epoch:       c.epoch,
		Seq:         c.seq,
		Track:       t.ID,
		DTS:         dts,
		Timescale:   t.Timescale,
		Independent: u == nil || u.Independent(),
		Segment:     c.segment.number,
		Part:        c.segment.partNumber,
		EndsPart:    flags.part,
		EndsSegment: flags.segment,
		Unrecorded:  c.unrecorded,
		Data:        cmaf.Chunk(nil, uint32(c.seq+1), t.ID, dts, samples),
	}
	for i := range samples {
		chunk.Duration += samples[i].Duration
	}
	c.seq++
	if err := c.out.Append(chunk); err != nil {
		return fmt.Errorf("append chunk %d: %w", chunk.Seq, err)
	}
	c.addToHistory(chunk, u)
	if flags.part {
		c.closePart()
	}
	if flags.segment {
		c.closeSegment()
	}
	return nil
}

// updateUnrecorded sets c.unrecorded, which marks a track's next chunk as not to be recorded. The
// chunk starts at dts. Once set, the flag stays set until a new segment starts with a keyframe or
// has no video. All renditions of a recording therefore resume together, at a point where they can
// be decoded.
func (c *Cutter) updateUnrecorded(t *track, dts int64) {
	startsSegment := c.segment.number != c.lastChunkSegment
	isIndependent := c.segment.startsWithKeyframe || c.part.videoTicks == 0
	c.lastChunkSegment = c.segment.number
	switch {
	case dts < t.unrecordedEnd:
		c.unrecorded = true
	case startsSegment && isIndependent:
		c.unrecorded = false
	}
}

// emitInit emits the run's init segment, which fixes the part targets.
func (c *Cutter) emitInit() error {
	init := c.init
	init.Index = c.initCount
	init.Segment = c.segment.number
	init.Discontinuity = c.hasEarlierMedia
	init.PartTarget, init.AudioPartTarget = c.partTarget, c.audioPartTarget
	c.initCount++
	c.hasEarlierMedia, c.targetsFixed, c.initSent = true, true, true
	if err := c.out.Begin(init); err != nil {
		return fmt.Errorf("begin init %d: %w", init.Index, err)
	}
	return nil
}

// endPart closes the open part, and also the segment if endsSegment is set. The part's video
// chunks have already been emitted without end flags, so the due audio is emitted first, and its
// last chunk carries the flags.
func (c *Cutter) endPart(endsSegment bool) error {
	if c.audio != nil && c.part.videoTicks > 0 {
		n := c.dueAudioFrames(c.video.written)
		f := endFlags{part: true, segment: endsSegment || c.segmentEnds(c.partLength())}
		if err := c.emitAudio(n, c.framesPerChunk, f); err != nil {
			return err
		}
	}
	c.closePart()
	if endsSegment {
		c.closeSegment()
	}
	return nil
}
