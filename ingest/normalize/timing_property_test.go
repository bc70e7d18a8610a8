package normalize

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/ingest"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/segments"
	"shoal/internal/testkit/testenv"
)

// maxPictureErrorMillis is how far from its time a picture may be presented.
const maxPictureErrorMillis = 100

// uniqueFrames is 20 s of a running clock and of noise, in which no two frames are equal.
const uniqueFrames = "-f lavfi -i testsrc2=size=128x72:rate=25 -f lavfi -i anoisesrc=r=44100:seed=1 -t 20 " +
	"-c:v libx264 -preset ultrafast -pix_fmt yuv420p -g 50 -c:a aac -aac_coder fast -b:a 32k "

const withBFrames = "-x264-params bframes=3:b-adapt=0:b-pyramid=normal "

// encodeFromZero is like encode, but the first video frame has time 0. It leaves out the AAC encoder's
// priming frame, which precedes that frame.
func encodeFromZero(t *testing.T, args string) (ingest.Announcement, []ingest.Packet) {
	t.Helper()
	a, packets := encode(t, args)
	isPicture := func(p ingest.Packet) bool { return p.Kind == media.Video && p.Codec == nil }
	zero := packets[slices.IndexFunc(packets, isPicture)].Time
	return a, edit(packets, func(p *ingest.Packet) bool {
		keep := p.Time >= zero
		p.Time -= zero
		p.Arrival = startTime.Add(time.Duration(p.Time) * time.Millisecond)
		return keep
	})
}

// stall describes an encoder whose tracks stop now and then, and catch up afterwards.
type stall struct {
	kinds         []media.Kind
	every, length time.Duration
	wallClock     bool          // queued frames are stamped when they leave
	spacing       time.Duration // between the queued frames of a track as they leave
	lost          time.Duration // the last part of the stall, whose frames never leave
}

func (s stall) apply(packets []ingest.Packet) []ingest.Packet {
	next := map[media.Kind]time.Duration{}
	return edit(packets, func(p *ingest.Packet) bool {
		captured, phase := at(p), at(p)%s.every
		due := captured
		// The last stall leaves time to catch up.
		if slices.Contains(s.kinds, p.Kind) && captured > s.every && phase < s.length && captured-phase+2*s.length < 19*time.Second {
			if phase >= s.length-s.lost {
				return false
			}
			due += s.length - phase
		}
		due = max(due, next[p.Kind])
		next[p.Kind] = due + s.spacing
		p.Arrival = startTime.Add(due)
		if s.wallClock {
			p.Time += uint32((due - captured).Milliseconds())
		}
		return true
	})
}

// variableRate spreads the frames of 25 fps video over bursts and pauses of up to maxPause, as a
// screen recorder does. Decode times stay a few frames behind presentation times, as with x264.
func variableRate(packets []ingest.Packet, rnd *rand.Rand, maxPause int) []ingest.Packet {
	times := []uint32{0}
	for len(times) < 510 {
		interval := []int{40, 40 + rnd.IntN(maxPause-40), maxPause}[rnd.IntN(3)]
		for range 1 + rnd.IntN(8) {
			times = append(times, times[len(times)-1]+uint32(interval))
		}
	}
	end := startTime.Add(19 * time.Second)
	return edit(packets, func(p *ingest.Packet) bool {
		if p.Kind == media.Video {
			pts := times[(int32(p.Time)+p.Offset)/40]
			p.Time = times[p.Time/40]
			p.Offset, p.Arrival = int32(pts-p.Time), startTime.Add(time.Duration(p.Time)*time.Millisecond)
		}
		return p.Arrival.Before(end)
	})
}

// packaged is what a cutter makes of a normalizer's output.
type packaged struct {
	stats  Stats
	file   []byte // a fragmented MP4 file
	chunks []*media.Chunk
}

func (p *packaged) Begin(init *media.Init) error {
	if p.file == nil {
		p.file = slices.Clone(init.Data[media.Main])
	}
	return nil
}

func (p *packaged) Append(c *media.Chunk) error {
	p.file, p.chunks = append(p.file, c.Data...), append(p.chunks, c)
	return nil
}

// packageStream normalizes and cuts packets, as for a live stream or an upload.
func packageStream(t *testing.T, a ingest.Announcement, packets []ingest.Packet, live bool) *packaged {
	t.Helper()
	out := &packaged{}
	newCutter := segments.NewFileCutter
	if live {
		newCutter = segments.NewCutter
	}
	c := newCutter("live", media.Epoch{N: 1}, media.Position{}, out)
	n := New(c, Config{FillGaps: live})
	n.Announce(a)
	for _, p := range packets {
		assert.NoError(t, n.Packet(p))
	}
	assert.NoError(t, n.Drain())
	assert.NoError(t, c.Close())
	out.stats = n.Stats()
	return out
}

// checkRules checks that every frame that arrived is kept, and that each picture is on time.
func (p *packaged) checkRules(t *testing.T, packets []ingest.Packet) {
	t.Helper()
	presented := map[string]int64{} // in ms, by payload
	for _, c := range slices.Backward(p.chunks) {
		for s := range c.Samples() {
			presented[string(s.Payload)] = s.PTS * 1000 / int64(c.Timescale)
		}
	}
	missing, worst := map[media.Kind]int{}, int64(0)
	for _, sent := range packets {
		got, ok := presented[string(sent.Data)]
		switch want := int64(sent.Time) + int64(sent.Offset); {
		case sent.Codec != nil:
		case !ok:
			missing[sent.Kind]++
		case sent.Kind == media.Video:
			worst = max(worst, got-want, want-got)
		}
	}
	if len(missing) > 0 || worst > maxPictureErrorMillis {
		t.Errorf("missing frames: %v; a picture has moved by %d ms; %+v", missing, worst, p.stats)
	}
}

// checkContinuous checks that there is one run, and no hole at which a browser would drop frames.
func (p *packaged) checkContinuous(t *testing.T) {
	t.Helper()
	if p.stats.Runs != 1 {
		t.Errorf("got %d runs, want one", p.stats.Runs)
	}
	previous := map[uint32]*media.Chunk{}
	for _, c := range p.chunks {
		if last := previous[c.Track]; last != nil && c.DTS > last.DTS+2*last.Duration {
			t.Fatalf("track %d jumps from %d to %d", c.Track, last.DTS+last.Duration, c.DTS)
		}
		previous[c.Track] = c
	}
}

// checkAudioTimes checks that each audio frame plays when it was captured.
func (p *packaged) checkAudioTimes(t *testing.T, captured []ingest.Packet) {
	t.Helper()
	times := map[string]int64{}
	for _, packet := range captured {
		times[string(packet.Data)] = int64(packet.Time)
	}
	for _, c := range p.chunks {
		for s := range c.Samples() {
			want, isReal := times[string(s.Payload)]
			if off := s.PTS*1000/int64(c.Timescale) - want; c.Track == AudioTrack && isReal && max(off, -off) > 40 {
				t.Fatalf("the audio of %d ms is off by %d ms", want, off)
			}
		}
	}
}

// TestStallsLoseNothing is a property test of stalls of one track or both.
func TestStallsLoseNothing(t *testing.T) {
	a, packets := encodeFromZero(t, uniqueFrames)
	seeds := rand.New(rand.NewPCG(testenv.Seed(t, 1), 2))
	for range testenv.Scale(150, 2000) {
		rnd := rand.New(rand.NewPCG(seeds.Uint64(), 0))
		s := stall{
			kinds:     [][]media.Kind{{media.Audio}, {media.Audio, media.Video}}[rnd.IntN(2)],
			length:    time.Duration(50+rnd.IntN([]int{300, 1000, 2900}[rnd.IntN(3)])) * time.Millisecond,
			wallClock: rnd.IntN(4) > 0,
			spacing:   time.Duration([]int{0, 1, 1, 5, 11}[rnd.IntN(5)]) * time.Millisecond,
		}
		if len(s.kinds) == 1 {
			s.length = min(s.length, time.Second) // TestLateSourceLosesAudioOnce covers longer ones
		}
		s.every = 2*s.length + time.Duration(500+rnd.IntN(6000))*time.Millisecond
		if s.length > 600*time.Millisecond && rnd.IntN(4) == 0 {
			s.lost = []time.Duration{s.length / 2, s.length}[rnd.IntN(2)]
			s.every += time.Second
		}
		t.Run(fmt.Sprintf("%+v", []any{s.kinds, s.length, s.every, s.wallClock, s.spacing, s.lost}), func(t *testing.T) {
			sent := s.apply(packets)
			out := packageStream(t, a, sent, true)
			out.checkRules(t, sent)
			out.checkContinuous(t)
			if s.lost > 0 {
				return
			}
			out.checkAudioTimes(t, packets)
			if out.stats.Silent > 0 {
				t.Errorf("%d silent frames were inserted", out.stats.Silent)
			}
		})
	}
}

// TestStallsOfOtherStreams covers streams that cannot be filled like H.264 with audio.
func TestStallsOfOtherStreams(t *testing.T) {
	only := func(kind media.Kind) func(ingest.Packet) bool {
		return func(p ingest.Packet) bool { return p.Kind != kind }
	}
	a, packets := encodeFromZero(t, uniqueFrames)
	for _, length := range []time.Duration{300 * time.Millisecond, 800 * time.Millisecond, 2 * time.Second, 6 * time.Second} {
		s := stall{kinds: []media.Kind{media.Audio, media.Video}, every: 6500 * time.Millisecond, length: length, wallClock: true}
		s.spacing = time.Millisecond
		sent := s.apply(packets)
		t.Run(fmt.Sprint("both tracks for ", length), func(t *testing.T) {
			packageStream(t, a, sent, true).checkRules(t, sent)
		})
		t.Run(fmt.Sprint("without repeats for ", length), func(t *testing.T) {
			packageStream(t, a, sent, false).checkRules(t, sent)
		})
		t.Run(fmt.Sprint("audio only for ", length), func(t *testing.T) {
			audio := slices.DeleteFunc(slices.Clone(sent), only(media.Audio))
			out := packageStream(t, ingest.Announcement{Audio: true}, audio, true)
			out.checkRules(t, audio)
			out.checkContinuous(t)
		})
	}
}

// TestVariableRateKeepsTimes is a property test of video with a variable frame rate.
func TestVariableRateKeepsTimes(t *testing.T) {
	seeds := rand.New(rand.NewPCG(testenv.Seed(t, 1), 3))
	for _, args := range []string{"", withBFrames, "-an", withBFrames + "-an"} {
		a, packets := encodeFromZero(t, uniqueFrames+args)
		for range testenv.Scale(40, 400) {
			seed := seeds.Uint64()
			rnd := rand.New(rand.NewPCG(seed, 0))
			live, maxPause := rnd.IntN(3) > 0, []int{120, 250, 440, 500}[rnd.IntN(4)]
			if live && !strings.Contains(args, withBFrames) && rnd.IntN(3) == 0 {
				maxPause = 2500
			}
			a.FrameRate = []float64{0, 3, 6, 25}[rnd.IntN(4)] // ffmpeg announces the average
			t.Run(fmt.Sprint(args, " live ", live, maxPause, a.FrameRate, seed), func(t *testing.T) {
				sent := variableRate(packets, rnd, maxPause)
				out := packageStream(t, a, sent, live)
				out.checkRules(t, sent)
				// Many long pauses in a row cannot be filled between live B-frames.
				if !live || !strings.Contains(args, withBFrames) || maxPause <= 250 {
					out.checkContinuous(t)
				}
			})
		}
	}
}

// decodePictures returns when ffmpeg first shows each picture of a file, in ms, by its checksum.
func decodePictures(t *testing.T, file []byte) map[string]int {
	t.Helper()
	var stderr bytes.Buffer
	cmd := testenv.Command(t, "ffmpeg",
		strings.Fields("-v error -threads 1 -copyts -i - -an -fps_mode passthrough -enc_time_base 1:90000 -f framemd5 -")...)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(file), &stderr
	out, err := cmd.Output()
	if stderr.Len() > 0 {
		t.Fatalf("ffmpeg: %s", &stderr)
	}
	assert.NoError(t, err)
	times := map[string]int{}
	for line := range strings.Lines(string(out)) {
		fields := strings.Split(line, ",") // stream, DTS, PTS, duration, size, checksum
		if line[0] == '#' || len(fields) < 6 {
			continue
		}
		if _, seen := times[fields[5]]; !seen {
			times[fields[5]] = must(strconv.Atoi(strings.TrimSpace(fields[2]))) / ticksPerMilli
		}
	}
	return times
}

// TestScreenRecordingDecodesOnTime judges the decoded pictures of a real variable frame rate.
func TestScreenRecordingDecodesOnTime(t *testing.T) {
	const screen = uniqueFrames + "-vf select='lt(mod(t,2),0.3)+not(mod(n,11))' -fps_mode vfr -force_key_frames expr:gte(t,n_forced*2) "
	for _, args := range []string{screen, screen + withBFrames} {
		a, packets := encode(t, args)
		want := decodePictures(t, clips.Encode(t, "-threads 1 "+args+" clip.flv"))
		for _, live := range []bool{true, false} {
			got := decodePictures(t, packageStream(t, a, packets, live).file)
			for sum := range want {
				shown, ok := got[sum]
				if off := shown - want[sum]; !ok || max(off, -off) > maxPictureErrorMillis {
					t.Fatalf("%s, live %v: the picture of %d ms is shown at %d ms (%v)", args, live, want[sum], shown, ok)
				}
			}
		}
	}
}

// TestSteadyStreamNeverWaits checks that each frame of a steady encoder is emitted when it arrives.
func TestSteadyStreamNeverWaits(t *testing.T) {
	n := New(discard{}, Config{FillGaps: true})
	n.Announce(*audioAndVideo)
	for i, p := range delayed(clip.packets(t), media.Audio, 0, 100*time.Millisecond) {
		assert.NoError(t, n.Packet(p))
		if waiting := n.stall.frames() + len(n.audio.undecided); waiting > 0 {
			t.Fatalf("%d frames wait after packet %d", waiting, i)
		}
	}
}

// goLiveSink starts one new run at the first opportunity after it is armed.
type goLiveSink struct {
	recorder
	armed bool
}

func (s *goLiveSink) Split(canStart bool) (bool, error) {
	split := s.armed && canStart
	s.armed = s.armed && !split
	return split, nil
}

func TestWaitingFramesStayInRehearsal(t *testing.T) {
	const goLive = 6600 * time.Millisecond // while the keyframe of 6 s waits for audio
	sink := &goLiveSink{recorder: recorder{t: t}}
	n := New(sink, Config{})
	for _, p := range without(clip.packets(t), media.Audio, 5700*time.Millisecond, 9*time.Second) {
		sink.armed = sink.armed || at(&p) == goLive
		assert.NoError(t, n.Packet(p))
	}
	if len(sink.runs) != 2 || sink.runs[1].Origin < goLive {
		t.Errorf("runs = %v; the last starts at %v", sink.reasons(), sink.runs[len(sink.runs)-1].Origin)
	}
}
