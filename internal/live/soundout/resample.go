package soundout

import (
	"math"

	"shoal/internal/sys/alsa"
)

const (
	// taps is the number of input frames that make up an output frame.
	taps = 24
	// phases is the number of positions between two input frames that have their own filter.
	phases    = 1 << phaseBits
	phaseBits = 11

	// The arithmetic is fixed-point, which saves converting every sample for every tap. These are
	// the numbers of fractional bits. With more weightBits, a filter's sum could overflow an int32.
	weightBits   = 14
	gainBits     = 24
	positionBits = 32
)

// resampler plays audio at a speed close to 1, by windowed sinc interpolation. ffmpeg cannot do
// this for a speed that changes while it runs.
type resampler struct {
	filters  [phases][taps]int16
	gain     int64
	fraction uint32 // the position between two input frames
}

func newResampler(gainDB int) *resampler {
	gain := math.Pow(10, float64(gainDB)/20)
	r := &resampler{gain: int64(gain * (1 << gainBits))}
	// Each filter is a sinc function under a Blackman window. Its center lies in the middle of its
	// phase, between two taps, so x is never 0.
	for phase := range phases {
		center := taps/2 - 1 + (float64(phase)+0.5)/phases
		for tap := range taps {
			x := math.Pi * (float64(tap) - center)
			blackman := 0.42 + 0.5*math.Cos(2*x/taps) + 0.08*math.Cos(4*x/taps)
			weight := blackman * math.Sin(x) / x
			r.filters[phase][tap] = int16(math.Round(weight * (1 << weightBits)))
		}
	}
	return r
}

// convert fills as much of out as it can. The next call's input must start at in[consumed].
func (r *resampler) convert(out, in []alsa.Frame, speed float64) (consumed, produced int) {
	step := uint64(speed * (1 << positionBits))
	for ; produced < len(out) && consumed+taps <= len(in); produced++ {
		// The top phaseBits bits of the fraction select the filter.
		filter := &r.filters[r.fraction>>(positionBits-phaseBits)]
		window := (*[taps]alsa.Frame)(in[consumed:])
		var left, right int32
		for i, weight := range filter {
			left += int32(weight) * int32(window[i][0])
			right += int32(weight) * int32(window[i][1])
		}
		out[produced] = alsa.Frame{r.sample(left), r.sample(right)}
		position := uint64(r.fraction) + step
		consumed += int(position >> positionBits)
		r.fraction = uint32(position)
	}
	return consumed, produced
}

// sample applies the gain to a filter's sum, and clips the result.
func (r *resampler) sample(sum int32) int16 {
	scaled := int64(sum) * r.gain / (1 << (weightBits + gainBits))
	return int16(min(max(scaled, math.MinInt16), math.MaxInt16))
}
