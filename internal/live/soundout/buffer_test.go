package soundout

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"shoal/internal/sys/alsa"
	"shoal/internal/testkit/testenv"
)

// toneError returns how far the left channel deviates from a pure tone, whose frequency is in
// cycles per frame. Each sample of a tone follows from the two before it, so any gap or skip shows.
func toneError(frames []alsa.Frame, frequency float64) (worst float64) {
	factor := 2 * math.Cos(2*math.Pi*frequency)
	for i := 2; i < len(frames); i++ {
		predicted := factor*float64(frames[i-1][0]) - float64(frames[i-2][0])
		worst = max(worst, math.Abs(float64(frames[i][0])-predicted))
	}
	return worst
}

func tone(frames int, frequency float64) []alsa.Frame {
	all := make([]alsa.Frame, frames)
	for i := range all {
		sample := int16(10000 * math.Sin(2*math.Pi*frequency*float64(i)))
		all[i] = alsa.Frame{sample, -sample}
	}
	return all
}

// TestDrift plays a tone through the shortest buffer, for a day in make soak. The correction settles
// within 20 minutes, and without it the card would be 0.7 s off after each hour. The sample rate is
// low only to save time.
//
//shoal:test norace
func TestDrift(t *testing.T) {
	const chunkSeconds, maxJitterSeconds, frequency = 0.1, 0.15, 0.05
	seconds := testenv.Scale(3*time.Hour, 24*time.Hour).Seconds()
	rate := testenv.Scale(200, 4800)
	for _, ppm := range []float64{-200, 200} {
		random := rand.New(rand.NewPCG(testenv.Seed(t, 1), 0))
		b := newBuffer(rate, minBufferMillis*time.Millisecond, 0)
		chunk := tone(rate/10, frequency)
		played := make([]alsa.Frame, 2+rate/50) // a block, after the end of the previous one
		block := played[2:]
		blockSeconds := float64(len(block)) / float64(rate) / (1 + ppm/1e6)
		var sent, arrival float64
		lowest, highest := math.MaxInt, 0
		for now := 0.0; now < seconds; now += blockSeconds {
			for arrival <= now {
				b.write(chunk)
				sent += chunkSeconds
				arrival = sent + maxJitterSeconds*random.Float64()
			}
			copy(played, played[len(block):])
			hasAudio := b.read(block)
			if now < 1 {
				continue
			}
			if !hasAudio || toneError(played, frequency) > 15 {
				t.Fatalf("%+.0f ppm: a gap or skip after %.0f s: %v", ppm, now, played)
			}
			lowest, highest = min(lowest, len(b.frames)), max(highest, len(b.frames))
		}
		t.Logf("%+.0f ppm: the buffer held %d to %d ms", ppm, lowest*1000/rate, highest*1000/rate)
		if highest > 2*b.target {
			t.Errorf("%+.0f ppm: the delay has doubled", ppm)
		}
	}
}

func TestResamplerQuality(t *testing.T) {
	const speed, gainDB = 1.0002, -6
	for _, hertz := range []float64{100, 1000, 15000} {
		out := make([]alsa.Frame, 10000)
		newResampler(gainDB).convert(out, tone(11000, hertz/48000), speed)
		for i, frame := range out {
			position := float64(i)*speed + taps/2 - 1
			want := 10000 * math.Pow(10, gainDB/20.0) * math.Sin(2*math.Pi*hertz/48000*position)
			if math.Abs(float64(frame[0])-want) > 5 || frame[1] != -frame[0] { // -60 dB
				t.Fatalf("%.0f Hz: frame %d is %v, want %.0f", hertz, i, frame, want)
			}
		}
	}
}

func TestGainClips(t *testing.T) {
	out := make([]alsa.Frame, 1)
	newResampler(12).convert(out, slices.Repeat([]alsa.Frame{{20000, -20000}}, taps), 1)
	if out[0] != (alsa.Frame{math.MaxInt16, math.MinInt16}) {
		t.Errorf("got %v, want full scale", out[0])
	}
}

func TestInterruptions(t *testing.T) {
	// Each character is a quarter of a second. A digit is the number of quarters that arrive.
	for name, tt := range map[string]struct{ arrivals, want string }{
		"a short stall is covered":      {"1111100311", "...#######"},
		"a long stall is a single gap":  {"111100001111111", "...###.....####"},
		"a short broadcast is played":   {"11000000", "...#...."},
		"a burst adds no lasting delay": {"11119900000", "...#####..."},
	} {
		const quarter = 12000
		b := newBuffer(4*quarter, time.Second, 0)
		got := ""
		for _, digit := range tt.arrivals {
			b.write(make([]alsa.Frame, int(digit-'0')*quarter))
			if b.read(make([]alsa.Frame, quarter+100)) {
				got += "#"
			} else {
				got += "."
			}
		}
		if got != tt.want {
			t.Errorf("%s: played %s, want %s", name, got, tt.want)
		}
	}
}
