package whep

import (
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"

	"shoal/internal/media"
)

// An Opus packet starts with a TOC byte, whose lowest bits tell how it is divided into frames (RFC
// 6716, section 3.1).
const (
	tocCodeMask   = 0x03
	tocOneFrame   = 0
	tocManyFrames = 3
	// variableSizes is the flag in the frame count byte that announces the frames' sizes.
	variableSizes = 0x80
	// A size from longSize on takes two bytes (section 3.2.1).
	longSize = 252
)

const (
	// maxJoinDelay is how much audio may follow the first frame of a joined packet. That frame is
	// delayed by as much, and a browser adds up to as much again, because it buffers at least one
	// packet.
	maxJoinDelay = 20 * time.Millisecond
	// ptsTolerance allows for the rounding of timestamps. It is less than one sample.
	ptsTolerance = 20 * time.Microsecond
)

// joiner joins consecutive Opus packets of one frame each into one packet (RFC 6716, section
// 3.2.5). The audio does not change. The zero value is empty. In this file's comments, a frame is
// an Opus frame. The type frame holds a whole packet, in payloads[0].
type joiner struct {
	packets [][]byte
	pts     time.Duration // of the first packet
	size    int           // upper bound of the joined packet's size
}

func (j *joiner) isEmpty() bool { return len(j.packets) == 0 }

// add appends a packet. The joiner must be empty, or must accept the packet.
func (j *joiner) add(fr *frame) {
	if j.isEmpty() {
		j.pts, j.size = fr.pts, 0
	}
	j.packets = append(j.packets, fr.payloads[0])
	j.size += len(fr.payloads[0]) + 1 // the frame loses its TOC byte, and gains up to two size bytes
}

// accepts reports whether a packet continues the waiting ones. Frames in one packet share their TOC
// byte, and have no timestamps with which to express a gap.
func (j *joiner) accepts(fr *frame) bool {
	packet := fr.payloads[0]
	if j.isEmpty() || !hasOneFrame(packet) || packet[0] != j.packets[0][0] {
		return false
	}
	follows := (fr.pts - j.pts - j.duration()).Abs() < ptsTolerance
	return follows && j.size+len(packet)+1 <= maxPayload
}

// isFull reports whether no further packet can be added to a joiner that is not empty.
func (j *joiner) isFull() bool {
	return !hasOneFrame(j.packets[0]) || j.duration() > maxJoinDelay
}

func (j *joiner) duration() time.Duration {
	samples := int64(len(j.packets)) * opus.PacketDuration2(j.packets[0])
	return media.TicksToDuration(samples, opusCapability.ClockRate)
}

// take empties the joiner, and returns its packets as one.
func (j *joiner) take() *frame {
	packet := j.packets[0]
	if len(j.packets) > 1 {
		packet = joinPackets(make([]byte, 0, j.size), j.packets)
	}
	j.packets = j.packets[:0]
	return &frame{kind: media.Audio, pts: j.pts, keyframe: true, payloads: [][]byte{packet}}
}

func hasOneFrame(packet []byte) bool { return len(packet) > 0 && packet[0]&tocCodeMask == tocOneFrame }

// joinPackets appends a packet with the frames of all the given packets to b.
func joinPackets(b []byte, packets [][]byte) []byte {
	b = append(b, packets[0][0]|tocManyFrames, variableSizes|byte(len(packets)))
	for _, packet := range packets[:len(packets)-1] { // the last frame takes the rest
		if size := len(packet) - 1; size < longSize {
			b = append(b, byte(size))
		} else {
			b = append(b, byte(longSize+size%4), byte((size-longSize)/4))
		}
	}
	for _, packet := range packets {
		b = append(b, packet[1:]...)
	}
	return b
}
