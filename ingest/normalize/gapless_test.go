package normalize

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"shoal/ingest"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// audioFormat is a codec with one frame of it.
type audioFormat struct {
	name     string
	codec    media.Codec
	frame    []byte
	duration float64 // of the frame, in ms
}

func audioFormats(t *testing.T) []audioFormat {
	opus := must(codec.NewOpus(2))
	mp3 := must(codec.NewMP3([]byte{0xff, 0xfb, 0x90, 0}))
	return []audioFormat{
		{"AAC", aac(t, 48000), audioFrame(0), 1024 / 48.0},
		{"AAC at 44.1 kHz", aac(t, 44100), audioFrame(0), 1024 / 44.1},
		{"Opus", opus, []byte{0xfc, 1, 2}, 20},
		{"Opus in 10 ms", opus, []byte{0xf4, 1, 2}, 10},
		{"Opus in 60 ms", opus, []byte{0x1c, 1, 2}, 60},
		{"MP3", mp3, mp3.Silence(), 1152 / 44.1},
	}
}

// soundCard describes an encoder whose audio is faulty and whose video is exact. A packet's arrival
// time is when it was captured, from which syncMeter learns the truth.
type soundCard struct {
	audioFormat
	length time.Duration
	ppm    float64 // how much longer a frame lasts than it should
	// The functions get a frame's number, and may be nil.
	jitter func(int) float64 // ms added to the timestamp
	copies func(int) int     // how often the frame is sent: 0 for a gap, 2 for an overlap
}

// play sends the encoder's packets through a normalizer.
func (c soundCard) play(t *testing.T) *syncMeter {
	t.Helper()
	m := &syncMeter{t: t}
	n := New(m, Config{FillGaps: true})
	send := func(p ingest.Packet, captured, jitter float64) {
		p.Time = uint32(math.Round(1000 + max(captured+jitter, 0)))
		p.Arrival = startTime.Add(time.Duration(captured * float64(time.Millisecond)))
		assert.NoError(t, n.Packet(p))
	}
	send(ingest.Packet{Kind: media.Video, Codec: h264(t, avcC320)}, 0, 0)
	send(ingest.Packet{Kind: media.Audio, Codec: c.codec}, 0, 0)
	videoFrames, videoTime := 0, 0.0
	for i := 0; videoTime < float64(c.length.Milliseconds()); i++ {
		captured := float64(i) * c.duration * (1 + c.ppm/1e6)
		for ; videoTime <= captured; videoTime += 40 {
			send(ingest.Packet{Kind: media.Video, Data: videoFrame(videoFrames%50 == 0, 0)}, videoTime, 0)
			videoFrames++
		}
		jitter, copies := 0.0, 1
		if c.jitter != nil {
			jitter = c.jitter(i)
		}
		if c.copies != nil {
			copies = c.copies(i)
		}
		m.copies = append(m.copies, copies)
		m.sent += copies
		m.lost += max(1-copies, 0)
		m.duplicated += max(copies-1, 0)
		for range copies {
			send(ingest.Packet{Kind: media.Audio, Data: c.frame}, captured, jitter)
		}
	}
	must(0, n.Drain())
	if s := n.Stats(); s.Runs != 1 || s.Video.Units != uint64(videoFrames) || s.Video.Clamped > 0 {
		t.Errorf("sent %d video frames in one run, got %+v", videoFrames, s)
	}
	return m
}

// syncMeter is a sink that plays the audio back to back, and compares it with the video.
type syncMeter struct {
	t *testing.T

	copies                 []int // how often each audio frame was sent
	sent, lost, duplicated int   // audio frames, at the encoder
	played                 int   // real audio frames
	silence                float64
	// worstError is the largest distance between audio and video, in ms, over five frames in a row.
	// A gap and an overlap that are closer than that cancel each other.
	worstError float64
	errors     [5]float64

	rate       float64
	audioEnd   int64
	videoDelay float64 // output time minus capture time of the last video frame
}

func (m *syncMeter) Begin(b media.Begin) error {
	m.rate = float64(b.Tracks[1].Timescale)
	return nil
}

func (m *syncMeter) Unit(u media.Unit) error {
	captured := u.Arrival.Sub(startTime).Seconds() * 1000
	if u.Track == VideoTrack {
		m.videoDelay = float64(u.PTS)/ticksPerMilli - captured
		return nil
	}
	if m.audioEnd > 0 && u.DTS != m.audioEnd {
		m.t.Fatalf("an audio frame starts at %d, but the previous one ends at %d", u.DTS, m.audioEnd)
	}
	m.audioEnd = u.DTS + u.Duration
	if u.Filler {
		m.silence += float64(u.Duration) * 1000 / m.rate
		return nil
	}
	m.played++
	audioDelay := float64(u.DTS)*1000/m.rate - captured
	m.errors[m.played%len(m.errors)] = math.Abs(audioDelay - m.videoDelay)
	m.worstError = max(m.worstError, slices.Min(m.errors[:]))
	return nil
}

// overlapsNearGaps counts the duplicates that are within five frames of a lost frame. The timestamps
// of such a pair look like jitter, so the normalizer may play the duplicate instead of silence.
func (m *syncMeter) overlapsNearGaps() int {
	const reach = len(m.errors)
	overlaps := 0
	for i, copies := range m.copies {
		nearby := m.copies[max(i-reach, 0):min(i+reach+1, len(m.copies))]
		if copies > 1 && slices.Contains(nearby, 0) {
			overlaps++
		}
	}
	return overlaps
}

func (m *syncMeter) wantSyncWithin(millis float64) {
	m.t.Helper()
	if m.worstError > millis {
		m.t.Errorf("audio and video were %.1f ms apart, want at most %v", m.worstError, millis)
	}
}

func (m *syncMeter) wantUnchangedAudio() {
	m.t.Helper()
	if m.played != m.sent || m.silence > 0 {
		m.t.Errorf("%d of %d frames were played, with %.0f ms of silence", m.played, m.sent, m.silence)
	}
}

func TestDriftForSixHours(t *testing.T) {
	for _, ppm := range []float64{1000, -1000} {
		t.Run(fmt.Sprint(ppm), func(t *testing.T) {
			rnd := rand.New(rand.NewPCG(1, 2))
			jitter := func(int) float64 { return rnd.NormFloat64() * 3 }
			m := soundCard{audioFormat: audioFormats(t)[0], length: 6 * time.Hour, ppm: ppm, jitter: jitter}.play(t)
			m.wantUnchangedAudio()
			m.wantSyncWithin(15)
		})
	}
}

func TestDriftMovesOnlyVideo(t *testing.T) {
	for _, format := range audioFormats(t) {
		for _, ppm := range []float64{100, -100, 900, -900, 10_000, -10_000} {
			t.Run(fmt.Sprint(format.name, " at ", ppm), func(t *testing.T) {
				m := soundCard{audioFormat: format, length: 2 * time.Minute, ppm: ppm}.play(t)
				m.wantUnchangedAudio()
				m.wantSyncWithin(4 + math.Abs(ppm)/500)
			})
		}
	}
}

// An encoder that declares the wrong sample rate is too far off for the video to follow.
func TestWrongSampleRate(t *testing.T) {
	for _, ratio := range []float64{48 / 44.1, 44.1 / 48} {
		m := soundCard{audioFormat: audioFormats(t)[0], length: time.Minute, ppm: (ratio - 1) * 1e6}.play(t)
		m.wantSyncWithin(120)
	}
}

func TestJitterChangesNoAudio(t *testing.T) {
	const frame = 1024 / 48.0
	rnd := rand.New(rand.NewPCG(3, 4))
	// stall stamps the frames of a period at its end, as an encoder does that is not scheduled.
	stall := func(millis float64) func(int) float64 {
		return func(i int) float64 { return max(0, millis-float64((i+100)%500)*frame) }
	}
	for name, jitter := range map[string]func(int) float64{
		"uniform":          func(int) float64 { return rnd.Float64()*40 - 20 },
		"normal":           func(int) float64 { return rnd.NormFloat64() * 8 },
		"only late":        func(int) float64 { return rnd.ExpFloat64() * 5 },
		"sawtooth":         func(i int) float64 { return float64(i * 7 % 16) },
		"bursts of eight":  func(i int) float64 { return (3.5 - float64((i+4)%8)) * frame },
		"pairs":            func(i int) float64 { return -float64(i%2) * frame },
		"bursts of four":   func(i int) float64 { return -float64(i%4) * frame },
		"stalls of 21 ms":  stall(frame),
		"stalls of 150 ms": stall(150),
	} {
		t.Run(name, func(t *testing.T) {
			m := soundCard{audioFormat: audioFormats(t)[0], length: 10 * time.Minute, ppm: 500, jitter: jitter}.play(t)
			m.wantUnchangedAudio()
			m.wantSyncWithin(50)
		})
	}
}

func TestGapsAndOverlapsAreUndone(t *testing.T) {
	// every sends the last frames of each period the given number of times.
	every := func(period, frames, copies int) func(int) int {
		return func(i int) int {
			if i%period >= period-frames && i > 50 && i < 2000 {
				return copies
			}
			return 1
		}
	}
	for _, format := range audioFormats(t) {
		for name, copies := range map[string]func(int) int{
			"one in 25 is lost":     every(25, 1, 0),
			"five in 188 are lost":  every(188, 5, 0),
			"one in 25 comes twice": every(25, 1, 2),
		} {
			t.Run(format.name+", "+name, func(t *testing.T) {
				length := time.Duration(2100*format.duration) * time.Millisecond
				m := soundCard{audioFormat: format, length: length, copies: copies}.play(t)
				m.wantSyncWithin(1)
				if want := float64(m.lost) * format.duration; math.Abs(m.silence-want) > 1 {
					t.Errorf("got %.0f ms of silence, want %.0f", m.silence, want)
				}
				if want := m.sent - m.duplicated; m.played != want {
					t.Errorf("%d frames were played, want %d", m.played, want)
				}
			})
		}
	}
}

// In ffmpeg's fragmented MP4 files, the first audio frame is stretched over the delay of B-frames.
func TestGapAfterFirstFrame(t *testing.T) {
	r, _ := play(t, audioAndVideo, without(clip.packets(t), media.Audio, time.Millisecond, 70*time.Millisecond))
	audio := r.runs[0].audio
	if first, all := count(audio[:4], silent), count(audio, silent); first != 3 || all != 3 {
		t.Errorf("got %d silent frames in the gap and %d in all, want 3", first, all)
	}
}

func TestStallHidesNoGaps(t *testing.T) {
	c := soundCard{audioFormat: audioFormats(t)[2], length: 20 * time.Second}
	c.jitter = func(i int) float64 {
		if i < 100 {
			return 0
		}
		return max(0, 150-float64(i-100)*c.duration)
	}
	c.copies = func(i int) int {
		if i > 150 && i < 900 && i%25 == 0 {
			return 0
		}
		return 1
	}
	if m := c.play(t); m.silence != float64(m.lost)*c.duration {
		t.Errorf("%d lost frames were filled with %.0f ms", m.lost, m.silence)
	}
}

// TestAudioFaults combines drift, jitter, gaps and overlaps at random.
func TestAudioFaults(t *testing.T) {
	formats := audioFormats(t)
	seeds := []uint64{10878776526845881837, 1152741820397677816} // many of their gaps and overlaps meet
	random := rand.New(rand.NewPCG(testenv.Seed(t, 1), 1))
	for range testenv.Scale(200, 5000) {
		seeds = append(seeds, random.Uint64())
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { checkAudioFaults(t, formats, seed) })
	}
}

func checkAudioFaults(t *testing.T, formats []audioFormat, seed uint64) {
	rnd := rand.New(rand.NewPCG(seed, 0))
	c := soundCard{audioFormat: formats[rnd.IntN(len(formats))], length: time.Minute, ppm: rnd.Float64()*2000 - 1000}
	spread := rnd.Float64() * c.duration / 2
	c.jitter = func(int) float64 { return (rnd.Float64() - 0.5) * spread }
	faultRate := []float64{0, 0.002, 0.04}[rnd.IntN(3)]
	missing := 0
	c.copies = func(i int) int {
		seconds := float64(i) * c.duration / 1000
		isFault := seconds > 1 && seconds < 59 && rnd.Float64() < faultRate
		switch {
		case missing > 0:
			missing--
			return 0
		case !isFault:
			return 1
		case rnd.IntN(4) == 0:
			return 2
		case rnd.IntN(4) == 0:
			missing = rnd.IntN(int(400 / c.duration))
		}
		return 0
	}
	m := c.play(t)
	m.wantSyncWithin(max(50, 1.5*c.duration))
	if faultRate == 0 {
		m.wantUnchangedAudio()
	}
	slack := float64(m.overlapsNearGaps() + 2)
	if filled := m.silence / c.duration; math.Abs(filled-float64(m.lost)) > slack {
		t.Errorf("%s: %d frames were lost and %.0f filled", c.name, m.lost, filled)
	}
	if dropped := m.sent - m.played; math.Abs(float64(dropped-m.duplicated)) > slack {
		t.Errorf("%s: %d frames came twice and %d were dropped", c.name, m.duplicated, dropped)
	}
}
