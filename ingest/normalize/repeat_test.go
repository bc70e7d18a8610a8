package normalize

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/ingest"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/testkit/testenv"
)

// playLive normalizes packets with gap filling, and expects a single run.
func playLive(t *testing.T, packets []ingest.Packet) (*recorded, *Normalizer) {
	t.Helper()
	r := &recorder{t: t}
	n := New(r, Config{FillGaps: true, Resumed: true})
	for _, p := range packets {
		must(0, n.Packet(p))
	}
	if len(r.runs) != 1 {
		t.Fatalf("runs = %v, want one", r.reasons())
	}
	return &r.runs[0], n
}

// frameChecksums returns the checksum of every frame that ffmpeg decodes.
func frameChecksums(t *testing.T, run *recorded) (sums []string) {
	t.Helper()
	var in, stderr bytes.Buffer
	for _, u := range run.video {
		in.Write(annexB(run.Tracks[0].Codec, u.Payload, "\x00\x00\x01"))
	}
	cmd := testenv.Command(t, "ffmpeg",
		strings.Fields("-v error -threads 1 -err_detect explode+bitstream -r 25 -f h264 -i - -f framecrc -")...)
	cmd.Stdin, cmd.Stderr = &in, &stderr
	out, err := cmd.Output()
	if err != nil || stderr.Len() > 0 {
		t.Fatalf("ffmpeg: %v\n%s", err, &stderr)
	}
	for line := range strings.Lines(string(out)) {
		if _, sum, ok := strings.Cut(line, ", 0x"); ok {
			sums = append(sums, sum)
		}
	}
	return sums
}

func wantContinuousVideo(t *testing.T, units []media.Unit) {
	t.Helper()
	for i := 1; i < len(units); i++ {
		step, wait := units[i].DTS-units[i-1].DTS, units[i].Arrival.Sub(units[i-1].Arrival)
		if step > 2*units[i-1].Duration || wait > 600*time.Millisecond {
			t.Fatalf("frame %d follows after %d ticks and arrives after %v", i, step, wait)
		}
	}
}

// A pause in the middle of a GOP must show the last frame and leave the following ones intact.
func TestRepeatedFramesDecode(t *testing.T) {
	for name, args := range map[string]string{
		"CAVLC":            "",
		"CABAC, weighted":  "-s 640x360 -x264-params cabac=1:weightp=2:ref=3",
		"B-pyramid":        "-x264-params cabac=1:bframes=3:b-adapt=0:b-pyramid=normal:deblock=1",
		"interlaced CABAC": "-s 160x96 -x264-params cabac=1:interlaced=1",
	} {
		t.Run(name, func(t *testing.T) {
			_, packets := encode(t, testVideo+testAudio+testCodec+"-vf trim=end_frame=17 "+args)
			clean, _ := play(t, nil, packets)
			frames := 0
			run, n := playLive(t, edit(packets, func(p *ingest.Packet) bool {
				if p.Kind == media.Video {
					if frames++; frames > 9 {
						p.Time, p.Arrival = p.Time+3000, p.Arrival.Add(3*time.Second)
					}
				}
				return true
			}))
			wantContinuousVideo(t, run.video)
			want := frameChecksums(t, &clean.runs[0])
			want = slices.Insert(want, 9, slices.Repeat(want[8:9], 75)...)
			if got := frameChecksums(t, run); !slices.Equal(got, want) {
				t.Errorf("with %d repeats, decoded\n%q, want\n%q", n.Stats().Repeated, got, want)
			}
		})
	}
}

func TestStillsAreResentAsKeyframes(t *testing.T) {
	_, packets := encode(t, testVideo+testAudio+testCodec+"-t 11 -vf fps=1/5 -g 1")
	playLive(t, packets) // ffmpeg writes the first still a second late
	byArrival(packets)
	run, _ := playLive(t, packets)
	wantContinuousVideo(t, run.video)
	if keys := count(run.video, (*media.Unit).Independent); keys < 6 {
		t.Errorf("%d keyframes in 11 s, want one every 2 s", keys)
	}
	if got := frameChecksums(t, run); len(got) != len(run.video) || len(slices.Compact(got)) > 3 {
		t.Errorf("decoded %q from %d frames", got, len(run.video))
	}
}

func TestLateVideoIsNotAPause(t *testing.T) {
	packets := source{fps: 30, rate: 48000, length: 20 * time.Second}.packets(t)
	for name, packets := range map[string][]ingest.Packet{
		"delayed": delayed(packets, media.Video, time.Second, 2*time.Second),
		"bursts": edit(packets, func(p *ingest.Packet) bool {
			if p.Kind == media.Video && at(p) > time.Second {
				p.Arrival = p.Arrival.Truncate(time.Second).Add(time.Second)
			}
			return true
		}),
	} {
		// Only the first delay may be mistaken for a pause, and no frame may be lost.
		if _, n := playLive(t, packets); n.Stats().Repeated > 60 || n.Stats().Video.Units != 600 {
			t.Errorf("%s: %+v", name, n.Stats())
		}
	}
}

func TestTracksArePaddedAtAReconnect(t *testing.T) {
	_, packets := encode(t, testVideo+testAudio+testCodec+"-r 15 -bf 3")
	for cut := 100; cut < 130; cut++ {
		run, n := playLive(t, delayed(packets, media.Audio, 0, time.Duration(cut%3-1)*150*time.Millisecond)[:cut])
		must(0, n.Flush())
		a, v := run.audio[len(run.audio)-1], run.video[len(run.video)-1]
		if first := run.video[0]; first.PTS != 0 || slices.ContainsFunc(run.video, func(u media.Unit) bool { return u.PTS > v.DTS+180 }) {
			t.Errorf("cut at %d: video is not presented from 0 to its last decode time", cut)
		}
		excess := media.TicksToDuration(a.DTS+a.Duration, 44100) - media.TicksToDuration(v.DTS+v.Duration, videoTimescale)
		if run.audio[0].DTS != 0 || excess.Abs() > time.Millisecond/2 {
			t.Errorf("cut at %d: audio starts at %d and ends %v after video", cut, run.audio[0].DTS, excess)
		}
	}
}

func TestAudioIsPaddedToUnrepeatableVideo(t *testing.T) {
	_, packets := encode(t, testVideo+testAudio+testCodec+"-bf 3")
	for cut := 100; cut < 115; cut++ {
		run, n := playLive(t, packets[:cut])
		n.fill.repeater = codec.H264Repeater{} // as with H.265, which ffmpeg 5 cannot write to FLV
		frames := len(run.video)
		must(0, n.Flush())
		a, v := run.audio[len(run.audio)-1], slices.MaxFunc(run.video, func(a, b media.Unit) int { return int(a.PTS - b.PTS) })
		excess := media.TicksToDuration(a.DTS+a.Duration, 44100) - media.TicksToDuration(v.PTS+v.Duration, videoTimescale)
		if len(run.video) != frames || excess.Abs() > 25*time.Millisecond {
			t.Errorf("cut at %d: %d frames were added, and audio ends %v after video", cut, len(run.video)-frames, excess)
		}
	}
}

func TestPauseBetweenBFrames(t *testing.T) {
	_, packets := encode(t, testVideo+testAudio+testCodec+"-bf 3 -vf select='not(between(t,0.7,3))' -vsync vfr")
	run, _ := playLive(t, packets)
	for i, u := range run.video {
		if offset := u.PTS - u.DTS; offset < 0 || offset > videoTimescale/2 {
			t.Errorf("frame %d has a composition offset of %d ticks", i, offset)
		}
	}
}
