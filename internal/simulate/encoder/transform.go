package encoder

import (
	"iter"
	"math/rand/v2"
	"time"
)

// Transform alters a sequence of packets. Transforms can be chained.
//
// A packet has two times. Due is when it is sent, counted from the start of publishing. Time is the
// timestamp in milliseconds that the server sees.
type Transform func(iter.Seq[Packet]) iter.Seq[Packet]

// Apply applies the transforms to src in order.
func Apply(src iter.Seq[Packet], transforms ...Transform) iter.Seq[Packet] {
	for _, t := range transforms {
		src = t(src)
	}
	return src
}

// Interval selects the packets that are due at or after From and before To. A To of 0 means no end.
type Interval struct{ From, To time.Duration }

// Contains reports whether d is in the interval.
func (i Interval) Contains(d time.Duration) bool { return d >= i.From && (i.To == 0 || d < i.To) }

// Always is the interval that contains every packet.
var Always = Interval{}

// stateful builds a Transform from a function that modifies a packet, or returns false to drop it.
// The outer function is called once per iteration, so that each iteration has its own state.
func stateful(start func() func(*Packet) bool) Transform {
	return func(src iter.Seq[Packet]) iter.Seq[Packet] {
		return func(yield func(Packet) bool) {
			change := start()
			for p := range src {
				if change(&p) && !yield(p) {
					return
				}
			}
		}
	}
}

// stateless is like stateful, for a function without state.
func stateless(change func(*Packet) bool) Transform {
	return stateful(func() func(*Packet) bool { return change })
}

// StartAt adds ms to all timestamps. Timestamps are sent modulo 2^32, so an offset of 1<<32 - 5000
// makes them wrap around after five seconds.
func StartAt(ms int64) Transform {
	return stateless(func(p *Packet) bool {
		p.Time += ms
		return true
	})
}

// JumpTimestamps adds ms, which may be negative, to the timestamps of all packets from the given
// time onward. Their send times do not change.
func JumpTimestamps(at time.Duration, ms int64) Transform {
	return stateless(func(p *Packet) bool {
		if p.Due >= at {
			p.Time += ms
		}
		return true
	})
}

// Drop removes the frames of type t in an interval, but keeps their headers and metadata.
func Drop(t Type, interval Interval) Transform {
	return stateless(func(p *Packet) bool { return p.Type != t || !p.IsFrame() || !interval.Contains(p.Due) })
}

// StartTrackLate makes a track start only at time d. It drops the track's earlier frames and delays
// its sequence header. The metadata still announces the track.
func StartTrackLate(t Type, d time.Duration) Transform {
	return func(src iter.Seq[Packet]) iter.Seq[Packet] {
		return func(yield func(Packet) bool) {
			// held keeps the track's sequence headers until the first packet at or after d. They
			// are then sent just before that packet, with its times.
			var held []Packet
			for p := range src {
				if p.Type == t && p.Due < d {
					if p.IsHeader() {
						held = append(held, p)
					}
					continue
				}
				if p.Due >= d {
					for _, h := range held {
						h.Due, h.Time = p.Due, p.Time
						if !yield(h) {
							return
						}
					}
					held = nil
				}
				if !yield(p) {
					return
				}
			}
		}
	}
}

// ReduceFrameRate lowers the frame rate by keeping n of every m video frames, plus all keyframes.
// The result does not decode correctly, so it is only for testing timing.
func ReduceFrameRate(n, m int, interval Interval) Transform {
	return stateful(func() func(*Packet) bool {
		i := -1
		return func(p *Packet) bool {
			if p.Type != Video || !p.IsFrame() || !interval.Contains(p.Due) {
				return true
			}
			i++
			// The second test holds for n of every m consecutive frames, evenly spread.
			return p.IsKeyframe() || i*n%m < n
		}
	})
}

// DropRandomFrames simulates a variable frame rate by dropping each video frame other than a
// keyframe with the given probability. The same seed drops the same frames.
func DropRandomFrames(probability float64, seed uint64, interval Interval) Transform {
	return stateful(func() func(*Packet) bool {
		random := rand.New(rand.NewPCG(seed, 0))
		return func(p *Packet) bool {
			if p.Type != Video || !p.IsFrame() || p.IsKeyframe() || !interval.Contains(p.Due) {
				return true
			}
			return random.Float64() >= probability
		}
	})
}

// ResumeMode is the way in which a frozen encoder resumes.
type ResumeMode int

// The ways to resume.
const (
	// ClockStopped resumes with no gap in the timestamps, like a paused encoder.
	ClockStopped ResumeMode = iota
	// ClockRan resumes with a gap in the timestamps, like a capture device that hung.
	ClockRan
	// Backlog sends the delayed packets at once, like a suspended process or a network outage.
	// Nothing is lost, and the timestamps have no gap.
	Backlog
)

// Freeze stops sending at the given time, for the given length.
func Freeze(at, length time.Duration, mode ResumeMode) Transform {
	return stateless(func(p *Packet) bool {
		switch {
		case p.Due < at:
		case mode == Backlog:
			p.Due = max(p.Due, at+length)
		default:
			p.Due += length
			if mode == ClockRan {
				p.Time += length.Milliseconds()
			}
		}
		return true
	})
}

// DelayTrack delays sending one track's frames without changing their timestamps, which simulates
// bad interleaving.
func DelayTrack(t Type, delay time.Duration) Transform {
	return func(src iter.Seq[Packet]) iter.Seq[Packet] {
		return func(yield func(Packet) bool) {
			var late []Packet // in order of Due
			// release yields the delayed packets that are due. It returns false if the consumer has
			// stopped.
			release := func(now time.Duration) bool {
				for len(late) > 0 && late[0].Due <= now {
					if !yield(late[0]) {
						return false
					}
					late = late[1:]
				}
				return true
			}
			for p := range src {
				if !release(p.Due) {
					return
				}
				if p.Type == t && p.IsFrame() {
					p.Due += delay
					late = append(late, p)
				} else if !yield(p) {
					return
				}
			}
			for _, p := range late {
				if !yield(p) {
					return
				}
			}
		}
	}
}

// InsertEmptyTags inserts an empty tag after every nth frame of type t, as some encoders do to keep
// the connection alive.
func InsertEmptyTags(t Type, n int) Transform {
	return func(src iter.Seq[Packet]) iter.Seq[Packet] {
		return func(yield func(Packet) bool) {
			i := 0
			for p := range src {
				if !yield(p) {
					return
				}
				if p.Type != t || !p.IsFrame() {
					continue
				}
				i++
				p.Data = nil
				if i%n == 0 && !yield(p) {
					return
				}
			}
		}
	}
}

// Until ends the sequence before the first packet that is due at or after d.
func Until(d time.Duration) Transform {
	return func(src iter.Seq[Packet]) iter.Seq[Packet] {
		return func(yield func(Packet) bool) {
			for p := range src {
				if p.Due >= d || !yield(p) {
					return
				}
			}
		}
	}
}

// Chain concatenates sequences, like an encoder that changes its settings on one connection. Each
// sequence starts with its own headers, at the time where the previous sequence ended. All
// sequences except the last must be finite (see Until).
func Chain(seqs ...iter.Seq[Packet]) iter.Seq[Packet] {
	return func(yield func(Packet) bool) {
		// Only the times of these packets are used. base is the offset of the current sequence, and
		// end is the latest time sent so far.
		var base, end Packet
		for _, seq := range seqs {
			// the last interval between packets, used as the last frame's duration
			var step time.Duration
			for p := range seq {
				p.Due += base.Due
				p.Time += base.Time
				if p.Due > end.Due {
					step = p.Due - end.Due
				}
				end.Due, end.Time = max(end.Due, p.Due), max(end.Time, p.Time)
				if !yield(p) {
					return
				}
			}
			base.Due, base.Time = end.Due+step, end.Time+step.Milliseconds()
		}
	}
}
