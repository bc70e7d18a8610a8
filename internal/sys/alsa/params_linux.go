package alsa

import "math"

// hwParams is struct snd_pcm_hw_params in the kernel's sound/asound.h. It holds the allowed values
// of each parameter, which the kernel narrows down to one.
type hwParams struct {
	_         uint32
	masks     [3][8]uint32
	_         [5][8]uint32
	intervals [12]interval
	_         [9]interval
	requested uint32 // has a bit for each parameter to narrow down
	_         [5]uint32
	_         uintptr
	_         [64]byte
}

type interval struct{ min, max, flags uint32 }

const (
	// Indexes of hwParams.masks.
	maskAccess    = 0
	maskFormat    = 1
	maskSubformat = 2

	// Indexes of hwParams.intervals.
	intervalSampleBits = 0
	intervalChannels   = 2
	intervalRate       = 3
	intervalPeriodSize = 5
	intervalPeriods    = 7
	intervalBufferSize = 9

	flagInteger = 1 << 2

	// Bit numbers in the masks. The formats are signed and little-endian.
	accessInterleaved = 3
	subformatStandard = 0
	format16          = 2
	format32          = 10
	format24Packed    = 32

	// The kernel chooses the shortest period and the longest buffer within these limits, which are
	// about 20 ms and 0.5 s.
	minPeriodFrames = 1024
	maxBufferFrames = 24 * minPeriodFrames
)

// newParams returns the parameters that request the given sample rate and at least minChannels
// channels. The kernel chooses the fewest channels that the card supports within that range. A
// frame is one sample per channel, and a period is the block of frames that the card plays between
// two interrupts. The buffer must hold at least two periods.
func newParams(rate, minChannels uint32) *hwParams {
	p := &hwParams{requested: math.MaxUint32}
	p.allow(maskAccess, accessInterleaved)
	p.allow(maskFormat, format16, format32, format24Packed)
	p.allow(maskSubformat, subformatStandard)
	for i := range p.intervals {
		p.intervals[i].max = math.MaxUint32
	}
	p.intervals[intervalRate] = interval{min: rate, max: rate}
	p.intervals[intervalChannels].min = minChannels
	p.intervals[intervalPeriodSize] = interval{min: minPeriodFrames, max: maxBufferFrames, flags: flagInteger}
	p.intervals[intervalPeriods] = interval{min: 2, max: math.MaxUint32, flags: flagInteger}
	p.intervals[intervalBufferSize].max = maxBufferFrames
	return p
}

func (p *hwParams) allow(mask int, bits ...int) {
	for _, bit := range bits {
		p.masks[mask][bit/32] |= 1 << (bit % 32)
	}
}

// layout returns the values that the kernel has chosen.
func (p *hwParams) layout() layout {
	return layout{
		rate:         int(p.intervals[intervalRate].min),
		channels:     int(p.intervals[intervalChannels].min),
		sampleBytes:  int(p.intervals[intervalSampleBits].min / 8),
		bufferFrames: int(p.intervals[intervalBufferSize].min),
	}
}

// layout describes the audio that a card accepts.
type layout struct{ rate, channels, sampleBytes, bufferFrames int }

// encode appends frames to b. A mono card gets a mix, and channels after the second are silent.
func (l layout) encode(b []byte, frames []Frame) []byte {
	for _, frame := range frames {
		if l.channels == 1 {
			frame[0] = frame[0]/2 + frame[1]/2
		}
		for channel := range l.channels {
			var sample int16
			if channel < len(frame) {
				sample = frame[channel]
			}
			// Widen the 16-bit sample to 24 or 32 bits by adding zeros as its low bytes.
			for range l.sampleBytes - 2 {
				b = append(b, 0)
			}
			b = append(b, byte(sample), byte(sample>>8))
		}
	}
	return b
}
