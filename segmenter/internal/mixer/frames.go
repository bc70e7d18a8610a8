package mixer

import (
	"sort"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/media/codec"
)

const (
	opusRate = 48000
	// frameDuration is the usual duration of a packet, and that of converted and silent ones.
	frameDuration = 20 * time.Millisecond
	// maxDrift is how far the time at which a packet is played may differ from its own start time.
	// Beyond that, packets are skipped or repeated.
	maxDrift = 50 * time.Millisecond
	// margin is how far beyond a segment packets can be needed: maxDrift and the longest packet.
	margin = maxDrift + 120*time.Millisecond
)

// stereo is the codec of every language. A stereo decoder also accepts mono packets.
var stereo, _ = codec.NewOpus(2) // the channel count is valid

// frame is an Opus packet.
type frame struct {
	start time.Duration
	ticks int64
	data  []byte
}

func (f *frame) end() time.Duration { return f.start + media.TicksToDuration(f.ticks, opusRate) }

// frames is sorted by time.
type frames []frame

// at returns the packet that is playing at a time, or nil.
func (all frames) at(t time.Duration) *frame {
	i := sort.Search(len(all), func(i int) bool { return all[i].start > t }) - 1
	if i < 0 || all[i].end() <= t {
		return nil
	}
	return &all[i]
}

func isOpus(t *media.Track) bool { return t != nil && t.Codec.RFC6381() == stereo.RFC6381() }

// opusFrames returns a run's packets that start between two of its media times. A run is
// the media that shares one Init. opusFrames returns no packets unless the run has Opus.
func opusFrames(w *live.Window, init *media.Init, from, to time.Duration) (all frames) {
	audio := init.Track(media.Audio)
	if !isOpus(audio) {
		return nil
	}
	for _, s := range w.Retained() {
		isOutOfRange := s.Start > to+margin || s.Start+s.Duration < from-margin
		if !isSameRun(s.Init, init) || isOutOfRange {
			continue
		}
		for _, p := range s.Parts {
			for _, c := range p.Chunks {
				if c.Track == audio.ID {
					all = appendFrames(all, c, from, to)
				}
			}
		}
	}
	return all
}

func appendFrames(all frames, c *media.Chunk, from, to time.Duration) frames {
	for sample := range c.Samples() {
		start := media.TicksToDuration(sample.DTS, c.Timescale)
		unit, err := stereo.Access(sample.Payload)
		if err == nil && start >= from && start < to {
			all = append(all, frame{start: start, ticks: unit.Samples, data: sample.Payload})
		}
	}
	return all
}

// cursor takes consecutive packets from one source, for as long as they stay close to their times.
type cursor struct {
	last []byte // the previous packet, or nil
}

// take returns the packet to play at a time, or nil if the source has none. It prefers the previous
// packet's successor. Otherwise it takes the packet that covers the middle of the next frameDuration.
func (c *cursor) take(all frames, t time.Duration) *frame {
	f := c.successor(all, t)
	if f == nil {
		f = all.at(t + frameDuration/2)
	}
	c.last = nil
	if f != nil {
		c.last = f.data
	}
	return f
}

// successor returns the packet after the previous one, if it starts within maxDrift of t. Packets are
// identified by the address of their data, because their times are estimated anew for each segment.
func (c *cursor) successor(all frames, t time.Duration) *frame {
	if c.last == nil {
		return nil
	}
	first := sort.Search(len(all), func(i int) bool { return all[i].start >= t-maxDrift })
	for i := max(first, 1); i < len(all) && all[i].start <= t+maxDrift; i++ {
		if &all[i-1].data[0] == &c.last[0] {
			return &all[i]
		}
	}
	return nil
}
