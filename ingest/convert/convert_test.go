package convert

import (
	"bytes"
	"encoding/binary"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"

	"shoal/ingest"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/sandbox"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/testenv"
)

var converter = New(sandbox.New(slog.New(slog.DiscardHandler)))

func runFFmpeg(t *testing.T, stdin []byte, args string) []byte {
	t.Helper()
	cmd := testenv.Command(t, "ffmpeg", strings.Fields("-v error "+args)...)
	cmd.Stdin = bytes.NewReader(stdin)
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("ffmpeg %s: %v", args, err)
	}
	return out
}

func start(t *testing.T, in Input) (*Stream, *[]ingest.Packet) {
	t.Helper()
	testenv.Program(t, "ffmpeg")
	var packets []ingest.Packet
	s, err := converter.Start(t.Context(), in, func(p ingest.Packet) { packets = append(packets, p) })
	assert.NoError(t, err)
	t.Cleanup(func() { _ = s.Close() })
	return s, &packets
}

// beeps decodes the packets and returns the times at which sound follows at least 300 ms of silence.
func beeps(t *testing.T, packets []ingest.Packet) (times []time.Duration) {
	t.Helper()
	if packets[0].Codec == nil {
		t.Fatal("the first packet does not declare the codec")
	}
	var adts mpeg4audio.ADTSPackets
	for _, p := range packets[1:] {
		adts = append(adts, &mpeg4audio.ADTSPacket{
			Type: mpeg4audio.ObjectTypeAACLC, SampleRate: OutputRate, ChannelConfig: packets[0].Codec.Config()[1] >> 3 & 15, AU: p.Data,
		})
	}
	stream, err := adts.Marshal()
	assert.NoError(t, err)
	pcm := runFFmpeg(t, stream, "-f aac -i - -ac 1 -f s16le -")
	quiet := 0
	for i := range len(pcm) / 2 {
		if v := int16(binary.LittleEndian.Uint16(pcm[2*i:])); v > -4000 && v < 4000 {
			quiet++
			continue
		}
		if quiet > OutputRate*3/10 {
			pts := packets[1+i/frameSamples].PTS + int64(i%frameSamples)
			times = append(times, time.Duration(pts)*time.Second/OutputRate)
		}
		quiet = 0
	}
	return times
}

func checkBeeps(t *testing.T, got []time.Duration, tolerance time.Duration, seconds ...float64) {
	t.Helper()
	if !slices.EqualFunc(got, seconds, func(got time.Duration, want float64) bool {
		return (got - time.Duration(want*float64(time.Second))).Abs() <= tolerance
	}) {
		t.Errorf("beeps at %v, want %v s within %v", got, seconds, tolerance)
	}
}

// beepSource beeps for 100 ms in the middle of every second.
const beepSource = `-f lavfi -i aevalsrc=0.5*sin(2*PI*880*t)*between(mod(t\,1)\,0.5\,0.6)`

func TestSamplesStayOnTheSourceClock(t *testing.T) {
	for _, tc := range []struct {
		in   Input
		args string
	}{
		{Input{"mulaw", 8000, 1}, ":s=8000 -t 4 -f mulaw -"},
		{Input{"alaw", 8000, 1}, ":s=8000 -t 4 -f alaw -"},
		{Input{"s16be", 44100, 2}, ":s=44100 -t 4 -ac 2 -f s16be -"},
	} {
		t.Run(tc.in.Format, func(t *testing.T) {
			raw := clips.Encode(t, beepSource+tc.args)
			s, packets := start(t, tc.in)
			ms := func(n int) int64 { return int64(n * tc.in.SampleRate / 1000) }
			size := len(raw) / 200
			for i := range 200 {
				at, data := 20*i, raw[i*size:][:size]
				if at >= 700 && at < 820 || at >= 1700 && at < 2200 {
					continue // one short and one long loss
				}
				copies := 1
				if at >= 2800 && at < 2900 {
					copies = 2
				}
				for range copies {
					assert.NoError(t, s.WriteSamples(ms(10_000+at+i%2*4), data))
				}
			}
			assert.NoError(t, s.Close())
			checkBeeps(t, beeps(t, *packets), 10*time.Millisecond, 10.5, 11.5, 12.5, 13.5)
		})
	}
}

func TestFramesStayOnTheSourceClock(t *testing.T) {
	for _, tc := range []struct {
		format, encoder string
		samples, size   int // of a frame at 128 kbit/s
	}{{"mp3", "mp2", 1152, 384}, {"ac3", "ac3", 1536, 512}} {
		t.Run(tc.encoder, func(t *testing.T) {
			frames := clips.Encode(t, beepSource+":s=48000 -t 3 -b:a 128k -f "+tc.encoder+" -")
			s, packets := start(t, Input{tc.format, 48000, 1})
			for i := range len(frames) / tc.size {
				if i >= 35 && i < 40 {
					continue
				}
				assert.NoError(t, s.WriteFrame(int64(480_000+i*tc.samples), tc.samples, frames[i*tc.size:][:tc.size]))
			}
			assert.NoError(t, s.Close())
			checkBeeps(t, beeps(t, *packets), 20*time.Millisecond, 10.5, 11.5, 12.5)
		})
	}
}

// Drift must reach the normalizer as drift: no sample is added or cut, and no timestamp jumps.
func TestClockFollowsDrift(t *testing.T) {
	const count = 160
	samples := make([]byte, count)
	for name, write := range map[string]func(*sampleClock, int64){
		"samples": func(c *sampleClock, pts int64) { c.align(pts, samples) },
		"frames":  func(c *sampleClock, pts int64) { c.recordFrame(pts, count) },
	} {
		for _, ppm := range []int64{-1000, -500, 500, 1000} {
			c := newClock(Input{"mulaw", 8000, 1}, Output{OutputRate, 1})
			var previousEnd int64
			for i := range int64(180_000) { // an hour
				pts := i * count * (1e6 + ppm) / 1e6
				write(&c, pts/8*8) // in whole milliseconds, as from RTMP
				end := c.timestamp(c.toOutput(c.writtenSamples))
				off, jump := end-c.toOutput(pts+count), end-previousEnd-c.toOutput(count)
				added := c.writtenSamples - (i+1)*count
				if max(off, -off) > OutputRate/100 || max(jump, -jump) > OutputRate/1000 || added != 0 {
					t.Fatalf("%s at %d ppm: packet %d is off by %d samples, jumps by %d and adds %d", name, ppm, i, off, jump, added)
				}
				previousEnd = end
			}
		}
	}
}

func TestChainedOgg(t *testing.T) {
	s, packets := start(t, Input{Format: "ogg"})
	for _, link := range []string{":s=44100 -ac 2", ":s=22050 -ac 1", ":s=48000 -ac 2 -q:a 7"} {
		for piece := range slices.Chunk(clips.Encode(t, beepSource+link+" -t 1 -c:a libvorbis -f ogg -"), 1000) {
			_, err := s.Write(piece)
			assert.NoError(t, err)
		}
	}
	assert.NoError(t, s.Close())
	checkBeeps(t, beeps(t, *packets), 50*time.Millisecond, 0.5, 1.5, 2.5)
}

func TestInvalidOgg(t *testing.T) {
	s, _ := start(t, Input{Format: "ogg"})
	_, err := s.Write(bytes.Repeat([]byte("not Ogg "), 100))
	if err = errors.Join(err, s.Close()); err == nil || !strings.Contains(err.Error(), "ffmpeg failed") {
		t.Errorf("got %v, want ffmpeg's error", err)
	}
}

func TestStartErrors(t *testing.T) {
	for _, in := range []Input{{"concat", 8000, 1}, {"mulaw", 0, 1}, {"s16be", 8000, 200}} {
		if _, err := converter.Start(t.Context(), in, nil); err == nil || !strings.Contains(err.Error(), "unsupported audio") {
			t.Errorf("%+v: got %v, want an unsupported audio error", in, err)
		}
	}
	t.Setenv("PATH", t.TempDir())
	if _, err := converter.Start(t.Context(), Input{Format: "ogg"}, nil); !errors.Is(err, ffmpeg.ErrNotInstalled) {
		t.Errorf("without ffmpeg: got %v", err)
	}
}

func TestRestartStaysOnTheSourceClock(t *testing.T) {
	raw := clips.Encode(t, beepSource+":s=8000 -t 2 -f mulaw -")
	s, packets := start(t, Input{"mulaw", 8000, 1})
	write := func(pts int64, samples []byte) {
		assert.NoError(t, s.WriteSamples(pts, samples))
	}
	// await sends silence, a little at a time, until done is true.
	var pts int64
	await := func(done func() bool) {
		for ; !done(); pts += 160 {
			write(pts, bytes.Repeat([]byte{0xff}, 160))
			time.Sleep(5 * time.Millisecond)
		}
	}
	await(func() bool { return len(*packets) > 1 })
	first := s.input
	testenv.KillChild(t, "ffmpeg")
	await(func() bool { return s.input != first })
	write(pts, raw)
	assert.NoError(t, s.Close())
	resumed := float64(pts) / 8000
	checkBeeps(t, beeps(t, *packets), 10*time.Millisecond, resumed+0.5, resumed+1.5)
}

func TestRestartsAreLimited(t *testing.T) {
	s, _ := start(t, Input{Format: "ogg"})
	began := time.Now()
	var err error
	for err == nil {
		_, err = s.Write(make([]byte, 64<<10))
	}
	if took := time.Since(began); !strings.Contains(err.Error(), "ffmpeg failed") || took < time.Second {
		t.Errorf("got %v after %v, want ffmpeg's error after paced restarts", err, took)
	}
}

func TestDelay(t *testing.T) {
	s, packets := start(t, Input{"mulaw", 8000, 1})
	// Too few samples for a frame, so nothing is emitted before the second write.
	assert.NoError(t, errors.Join(s.WriteSamples(0, make([]byte, 80)), s.WriteSamples(80_000, make([]byte, 8000)), s.Close()))
	if first, last := (*packets)[1], (*packets)[len(*packets)-1]; first.Delay != 10*time.Second || last.Delay != 0 {
		t.Errorf("the delays are %v and %v, want 10 s and 0", first.Delay, last.Delay)
	}
}

func TestQueueHoldsSecondsOfShortPackets(t *testing.T) {
	in := Input{"s16be", 48000, 2}
	for _, samples := range []int{240, 960} {
		s := &Stream{declared: true, clock: newClock(in, Output{OutputRate, 2}), input: make(chan []byte, rawQueueLength)} // ffmpeg has not started
		for pts := 0; pts < 10*in.SampleRate; pts += samples {
			assert.NoError(t, s.WriteSamples(int64(pts), make([]byte, 4*samples)))
		}
		if got := len(s.input) * samples / in.SampleRate; got != 5 {
			t.Errorf("packets of %d samples: %d s are queued, want 5", samples, got)
		}
	}
}

func TestQueueCountsInsertedSilence(t *testing.T) {
	in := Input{"s16be", 8000, 1}
	s := &Stream{declared: true, clock: newClock(in, Output{OutputRate, 2}), input: make(chan []byte, rawQueueLength)}
	for n := range int64(rawQueueLength) {
		assert.NoError(t, s.WriteSamples(n*int64(in.SampleRate)/5, make([]byte, 2)))
	}
	if got := len(s.input); got > inputQueueLength {
		t.Errorf("%d packets of 0.2 s are queued, want at most %d", got, inputQueueLength)
	}
}
