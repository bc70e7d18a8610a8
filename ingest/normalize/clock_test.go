package normalize

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"shoal/ingest"
	"shoal/internal/media"
)

var clip = source{fps: 25, rate: 48000, length: 20 * time.Second}

// frozen delays the packets after from by pause, and optionally advances their timestamps too.
func frozen(t *testing.T, from, pause time.Duration, clockAdvances bool) []ingest.Packet {
	return edit(clip.packets(t), func(p *ingest.Packet) bool {
		if at(p) >= from {
			p.Arrival = p.Arrival.Add(pause)
			if clockAdvances {
				p.Time += uint32(pause.Milliseconds())
			}
		}
		return true
	})
}

// jumpApart makes the video and audio clocks jump by ms, each at its own time.
func jumpApart(t *testing.T, video, audio time.Duration, ms int) []ingest.Packet {
	return shifted(shifted(clip.packets(t), video, ms, media.Video), audio, ms, media.Audio)
}

func TestDiscontinuities(t *testing.T) {
	const s = time.Second
	all := []media.Kind{media.Video, media.Audio}
	for _, tc := range []struct {
		name    string
		packets []ingest.Packet
		want    []string
		lost    int     // missing video frames
		audio   float64 // seconds of audio gained or lost, including silence
	}{
		{"nothing", clip.packets(t), []string{"start"}, 0, 0},
		{"frozen for 20 s, clock too", frozen(t, 8*s, 20*s, false), []string{"start"}, 0, 0},
		{"frozen for 20 s, clock continues", frozen(t, 8*s, 20*s, true), []string{"start", "late"}, 0, 0},
		{"the same, audio first", frozen(t, 8*s-10*time.Millisecond, 20*s, true), []string{"start", "late"}, 0, 0},
		{"frozen for 0.4 s", frozen(t, 8*s, 400*time.Millisecond, true), []string{"start"}, 0, 0},
		{"an hour forward", shifted(clip.packets(t), 8*s, 3_600_000, all...), []string{"start", "clock"}, 0, 0},
		{"10 s back", shifted(clip.packets(t), 8*s, -10_000, all...), []string{"start", "clock"}, 0, 0},
		{"3 s back", shifted(clip.packets(t), 8*s, -3000, all...), []string{"start", "clock"}, 0, 0},
		{"0.8 s forward", shifted(clip.packets(t), 8*s, 800, all...), []string{"start", "clock"}, 0, 0},
		{"0.8 s back", shifted(clip.packets(t), 8*s, -800, all...), []string{"start", "clock"}, 0, 0},
		{"0.3 s forward", shifted(clip.packets(t), 8*s, 300, all...), []string{"start"}, 0, 0},
		{"0.3 s back", shifted(clip.packets(t), 8*s, -300, all...), []string{"start"}, 0, 0},
		{"between keyframes", shifted(clip.packets(t), 9*s, -10_000, all...), []string{"start", "clock"}, 0, 0},
		{"10 s back, video 0.3 s before audio", jumpApart(t, 8*s, 8300*time.Millisecond, -10_000), []string{"start", "clock"}, 0, 0},
		{"10 s back, audio 0.3 s before video", jumpApart(t, 8300*time.Millisecond, 8*s, -10_000), []string{"start", "clock"}, 0, 0},
		{"3 s back, video 0.3 s before audio", jumpApart(t, 8*s, 8300*time.Millisecond, -3000), []string{"start", "clock"}, 0, 0},
		{"3 s forward, audio 0.3 s before video", jumpApart(t, 8300*time.Millisecond, 8*s, 3000), []string{"start", "clock"}, 0, 0},
		{"3 s forward, video 0.3 s before audio", jumpApart(t, 8*s, 8300*time.Millisecond, 3000), []string{"start", "clock"}, 0, 0},
		{"a day forward, audio 0.3 s before video", jumpApart(t, 8300*time.Millisecond, 8*s, 86_400_000), []string{"start", "clock"}, 0, 0},
		{"0.8 s without video", without(clip.packets(t), media.Video, 9*s, 9800*time.Millisecond), []string{"start", "late"}, 20, 0},
		{"0.4 s without video", without(clip.packets(t), media.Video, 9*s, 9400*time.Millisecond), []string{"start"}, 10, 0},
		{"8 s without video", without(clip.packets(t), media.Video, 5*s, 13*s), []string{"start", "late"}, 200, 0},
		{"video gone", without(clip.packets(t), media.Video, 5*s, 100*s), []string{"start"}, 375, 0},
		{"4 s without audio", without(clip.packets(t), media.Audio, 8*s, 12*s), []string{"start"}, 0, 0},
		{"audio gone", without(clip.packets(t), media.Audio, 8*s, 100*s), []string{"start"}, 0, 0},
		{"audio an hour forward alone", shifted(clip.packets(t), 8*s, 3_600_000, media.Audio), []string{"start"}, 0, 0},
		{"audio 20 s back alone", shifted(clip.packets(t), 8*s, -20_000, media.Audio), []string{"start"}, 0, 0},
		{"audio 3 s forward alone", shifted(clip.packets(t), 8*s, 3000, media.Audio), []string{"start"}, 0, 3},
		{"audio 3 s back alone", shifted(clip.packets(t), 8*s, -3000, media.Audio), []string{"start"}, 0, -3},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r, n := play(t, audioAndVideo, tc.packets)
			if got := r.reasons(); !slices.Equal(got, tc.want) {
				t.Fatalf("runs = %v, want %v", got, tc.want)
			}
			videoFrames, audio := 0, 0.0
			for i, run := range r.runs {
				videoFrames += len(run.video)
				audio += float64(len(run.audio)) * 1024 / 48000
				units := append(slices.Clone(run.video), run.audio...)
				if len(run.Tracks) != 2 || i > 0 && (len(run.audio) < 100 || slices.IndexFunc(units, func(u media.Unit) bool { return u.DTS == 0 }) < 0) {
					t.Errorf("run %d has %d tracks, %d video frames and %d audio units", i, len(run.Tracks), len(run.video), len(run.audio))
				}
			}
			if videoFrames != 500-tc.lost {
				t.Errorf("%d video frames, want %d", videoFrames, 500-tc.lost)
			}
			// Audio always lasts as long as the elapsed time, apart from an overlap or gap at a
			// jump.
			if off := audio - 20 - tc.audio; off < -0.8 || off > 0.5 {
				t.Errorf("got %.1f s of audio: %+v", audio, n.Stats())
			}
		})
	}
}

func TestPausedAudio(t *testing.T) {
	const s = time.Second
	for _, tc := range []struct {
		name     string
		from, to time.Duration
	}{
		{"from the start, for 3 s", 0, 3 * s},
		{"for 4 s", 8 * s, 12 * s},
		{"for 0.3 s", 8 * s, 8300 * time.Millisecond},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r, n := play(t, audioAndVideo, without(clip.packets(t), media.Audio, tc.from, tc.to))
			if len(r.runs) != 1 {
				t.Fatalf("runs = %v", r.reasons())
			}
			audio := r.runs[0].audio
			want := float64((tc.to - tc.from).Milliseconds()) * 48 / 1024
			if got := count(audio, silent); math.Abs(float64(got)-want) > 2 {
				t.Errorf("%d frames of silence, want %.1f", got, want)
			}
			if d := n.Stats().Audio.Dropped[DropCovered]; d > 2 {
				t.Errorf("%d frames were dropped after the pause", d)
			}
			// Audio resumes within half a frame of video, and is exact after a while.
			if worst := maxSyncError(audio, int64(tc.to.Milliseconds())*48, 1024./48, 48000, 0); worst > 11.5 {
				t.Errorf("audio is off by %.1f ms", worst)
			}
			if worst := maxSyncError(audio, 19*48000, 1024./48, 48000, 0); worst > 4 && tc.to <= 9*s {
				t.Errorf("audio is still off by %.1f ms at the end", worst)
			}
		})
	}
}

// TestInterleaving delays one track. After at most one glitch, both must be complete and in sync.
func TestInterleaving(t *testing.T) {
	for _, tc := range []struct {
		kind media.Kind
		by   time.Duration
	}{
		{media.Audio, 100 * time.Millisecond},
		{media.Audio, time.Second},
		{media.Audio, 5 * time.Second},
		{media.Video, 100 * time.Millisecond},
		{media.Video, time.Second},
		{media.Video, 5 * time.Second},
	} {
		for _, from := range []time.Duration{0, 6 * time.Second} {
			t.Run(fmt.Sprintf("%v late by %v from %v", tc.kind, tc.by, from), func(t *testing.T) {
				c := clip
				c.length = 40 * time.Second
				r, n := play(t, audioAndVideo, delayed(c.packets(t), tc.kind, from, tc.by))
				end := int64(0)
				for _, run := range r.runs {
					if len(run.video) > 0 {
						end = max(end, run.video[len(run.video)-1].DTS)
					}
				}
				last := r.runs[len(r.runs)-1]
				if len(r.runs) > 2 || len(r.runs) == 2 && tc.kind == media.Audio {
					t.Fatalf("runs = %v", r.reasons())
				}
				settled := int64((from + 2*tc.by + time.Second).Seconds() * 48000)
				if len(r.runs) > 1 {
					settled = int64((tc.by + time.Second).Seconds() * 48000)
				}
				for i, u := range last.audio {
					if u.DTS > settled && silent(&u) {
						t.Fatalf("silence at %.1f s: %+v", float64(last.audio[i].DTS)/48000, n.Stats())
					}
				}
				zero := 0.0
				if p := last.video[0].Payload; len(r.runs) > 1 {
					zero = float64(int(p[6])<<8|int(p[7])) * 40
				}
				if worst := maxSyncError(last.audio, settled, 1024./48, 48000, zero); worst > 11.5 {
					t.Errorf("audio is off by %.1f ms", worst)
				}
				if worst := maxSyncError(last.video, 0, 40, videoTimescale, zero); worst > 1 {
					t.Errorf("video is off by %.1f ms", worst)
				}
				t.Logf("%v: %d frames of silence, %v dropped", r.reasons(), n.Stats().Silent, n.Stats().Audio.Dropped)
			})
		}
	}
}

func TestAudioOnly(t *testing.T) {
	audioOnly := clip
	audioOnly.fps = 0
	const s = time.Second
	for _, tc := range []struct {
		name    string
		packets []ingest.Packet
		want    []string
		silent  int
	}{
		{"nothing", audioOnly.packets(t), []string{"start"}, 0},
		{"a frame lost", without(audioOnly.packets(t), media.Audio, 8*s, 8020*time.Millisecond), []string{"start"}, 1},
		{"0.3 s lost", without(audioOnly.packets(t), media.Audio, 8*s, 8300*time.Millisecond), []string{"start"}, 14},
		{"2 s lost", without(audioOnly.packets(t), media.Audio, 8*s, 10*s), []string{"start", "late"}, 0},
		{"10 s back", shifted(audioOnly.packets(t), 8*s, -10_000, media.Audio), []string{"start", "clock"}, 0},
		{"an hour forward", shifted(audioOnly.packets(t), 8*s, 3_600_000, media.Audio), []string{"start", "clock"}, 0},
		{"30 ms back", shifted(audioOnly.packets(t), 8*s, -30, media.Audio), []string{"start"}, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r, _ := play(t, &ingest.Announcement{Audio: true}, tc.packets)
			if got := r.reasons(); !slices.Equal(got, tc.want) {
				t.Fatalf("runs = %v, want %v", got, tc.want)
			}
			if got := count(r.runs[0].audio, silent); got < tc.silent || got > tc.silent+1 {
				t.Errorf("%d frames of silence, want %d", got, tc.silent)
			}
		})
	}
}

func TestClamped(t *testing.T) {
	ps := shifted(clip.packets(t), 8*time.Second, -100, media.Video)
	r, n := play(t, audioAndVideo, ps)
	if s := n.Stats(); len(r.runs) != 1 || s.Video.Clamped != 2 || len(r.runs[0].video) != 500 {
		t.Errorf("runs = %v, %+v", r.reasons(), s)
	}
	if worst := maxSyncError(r.runs[0].video, 9*90000, 40, videoTimescale, 0); worst != 100 {
		t.Errorf("video is off by %.1f ms, want 100", worst)
	}
}

// TestLowFrameRate checks that 1 fps is not mistaken for a series of pauses.
func TestLowFrameRate(t *testing.T) {
	c := source{fps: 1, rate: 48000, gop: 1, length: 30 * time.Second}
	a := *audioAndVideo
	a.FrameRate = 1
	r, _ := play(t, &a, c.packets(t))
	if got := r.reasons(); len(got) != 1 {
		t.Errorf("runs = %v", got)
	}
	r, _ = play(t, audioAndVideo, c.packets(t)) // only the parameter sets declare a rate, of 30 fps
	if got := r.reasons(); len(got) > 4 {
		t.Errorf("runs = %v", got)
	}
}

// A starved converter emits audio late, with the right timestamps.
func TestLateConversion(t *testing.T) {
	const s = time.Second
	c := clip
	c.length = 40 * s
	r, n := play(t, audioAndVideo, edit(c.packets(t), func(p *ingest.Packet) bool {
		// Stopped from 4 s to 12 s, at half speed until 20 s, and then at once.
		if due := at(p); p.Kind == media.Audio && due >= 4*s && due < 20*s {
			p.Delay = min(12*s+2*(due-4*s), 20*s) - due
			p.Arrival = p.Arrival.Add(p.Delay)
		}
		return true
	}))
	audio := r.runs[0].audio
	if worst := maxSyncError(audio, 0, 1024./48, 48000, 0); len(r.runs) != 1 || worst > 11.5 || n.Stats().Shifts > 0 {
		t.Errorf("audio is off by %.1f ms: %+v", worst, n.Stats())
	}
	if got := count(audio, func(u *media.Unit) bool { return u.DTS > 20*48000 && silent(u) }); got > 0 {
		t.Errorf("got %d silent frames after the converter caught up", got)
	}
}
