package mpegaudio

import (
	"encoding/binary"
	"math"
	"time"
)

// Info describes an MP3 file. Without it, players estimate the length and positions from the first
// bit rate that they see.
type Info struct {
	SampleRate, Channels int
	Duration             time.Duration
	Bytes                int64 // of the audio frames
	// Offsets holds the byte offset of each percent of the duration, or nil for a constant bit rate.
	Offsets *[100]int64
}

// FrameDuration returns the length of an MP3 frame. The sample rate must be positive.
func FrameDuration(sampleRate int) time.Duration {
	// The lower rates belong to MPEG-2 and 2.5, whose frames have half as many samples as in
	// MPEG-1.
	if sampleRate < 32000 {
		return 576 * time.Second / time.Duration(sampleRate)
	}
	return 1152 * time.Second / time.Duration(sampleRate)
}

// Frame returns a silent frame with a Xing tag to put before the audio, or nil if the tag cannot
// describe the file. Its size does not depend on Offsets.
func (i Info) Frame() []byte {
	const hasFrames, hasBytes, hasOffsets = 1, 2, 4
	h, frame := i.emptyFrame()
	size := i.Bytes + int64(len(frame))
	if frame == nil || size > math.MaxUint32 {
		return nil
	}
	// By convention, the tag is named "Info" for a constant bit rate, and "Xing" for a variable
	// one.
	name, flags := "Info", uint32(hasFrames|hasBytes)
	if i.Offsets != nil {
		name, flags = "Xing", flags|hasOffsets
	}
	tag := binary.BigEndian.AppendUint32([]byte(name), flags)
	tag = binary.BigEndian.AppendUint32(tag, uint32(i.Duration/FrameDuration(i.SampleRate)))
	tag = binary.BigEndian.AppendUint32(tag, uint32(size))
	if i.Offsets != nil {
		for _, offset := range i.Offsets {
			// The tag stores each offset in 256ths of the file's size.
			tag = append(tag, byte(min((256*offset+size/2)/size, 255)))
		}
	}
	copy(frame[4+h.sideInfoSize():], tag)
	return frame
}

// emptyFrame returns the frame that has room for a tag and is closest to the file's mean bit rate.
func (i Info) emptyFrame() (best Header, frame []byte) {
	// minSize is the header, the largest side information and a tag with offsets.
	const minSize, layer3WithoutCRC, mono = 4 + 32 + 116, 0xe3, 0xc0
	head := [HeaderSize]byte{0xff}
	if i.Channels == 1 {
		head[3] = mono
	}
	meanSize := float64(i.Bytes) * float64(FrameDuration(i.SampleRate)) / float64(i.Duration)
	// Try every header. From the top, fields holds the version (2 bits), the bit rate index (4 bits)
	// and the sample rate index (2 bits).
	for fields := range 256 {
		head[1], head[2] = layer3WithoutCRC|byte(fields>>6)<<3, byte(fields<<2)
		h, ok := ParseHeader(head[:])
		fits := ok && h.SampleRate == i.SampleRate && h.Size >= minSize
		isCloser := frame == nil || math.Abs(float64(h.Size)-meanSize) < math.Abs(float64(best.Size)-meanSize)
		if fits && isCloser {
			best, frame = h, make([]byte, h.Size)
			copy(frame, head[:])
		}
	}
	return best, frame
}
