package deadair

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/sys/sandbox"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
)

// TestMonitor plays a script with one character per two-second segment: # is audio, . is silence,
// _ is silence during a break, ! is silence after which one measurement fails, and a space is
// a missing source.
func TestMonitor(t *testing.T) {
	sound, silence, absent := strings.Repeat("#", 40), strings.Repeat(".", 40), strings.Repeat(" ", 20)
	for name, tt := range map[string]struct {
		script      string
		failures    int // of Notify
		want        []Reason
		maxMeasured int
	}{
		"working":       {sound + sound, 0, nil, 5},
		"pauses":        {strings.Repeat("#"+silence[:12], 8), 0, nil, 30},
		"silence":       {sound + silence + silence, 0, []Reason{Silence}, 20},
		"silence twice": {silence + sound + silence, 0, []Reason{Silence, Silence}, 20},
		"slow decoder":  {sound + silence[:25] + "!" + silence, 0, []Reason{Silence}, 20},
		"break":         {sound + strings.Repeat("_", 60) + silence[:10] + sound, 0, nil, 10},
		"after a break": {sound + strings.Repeat("_", 60) + silence[:20], 0, []Reason{Silence}, 10},
		"brief loss":    {sound + absent[:10] + sound, 0, nil, 6},
		"lost":          {sound + absent + sound, 0, []Reason{NoSource}, 6},
		"no quorum":     {absent + absent, 1, []Reason{NoSource}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var got []Reason
				measured, hasFailed, start := 0, false, time.Now()
				position := func() int { return min(int(time.Since(start)/(2*time.Second)), len(tt.script)-1) }
				m := New(Options{
					ExpectsSilence: func(context.Context, media.LiveID) bool { return tt.script[position()] == '_' },

					Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(),
					Streams: func(context.Context) ([]Stream, error) {
						n := position()
						w := &live.Window{}
						for i := max(0, n-30); i < n; i++ {
							w.Segments = append(w.Segments, &media.Segment{Number: uint64(i), Complete: true, Size: 1, Duration: 2 * time.Second})
						}
						return []Stream{{ID: "radio", Threshold: 30 * time.Second, HasSource: tt.script[n] != ' ', Window: w}}, nil
					},
					Measure: func(_ context.Context, _ media.RenditionID, segments []*media.Segment) (l Level, _ error) {
						measured++
						if i := strings.IndexByte(tt.script, '!'); i >= 0 && position() >= i && !hasFailed {
							hasFailed = true
							time.Sleep(measureTimeout)
							return l, context.DeadlineExceeded
						}
						for _, s := range segments {
							if l.TrailingSilence += s.Duration; !strings.ContainsRune("._!", rune(tt.script[s.Number])) {
								l = Level{Audible: true}
							}
						}
						return l, nil
					},
					Notify: func(_ context.Context, _ media.LiveID, r Reason) error {
						if tt.failures--; tt.failures >= 0 {
							return errors.New("no quorum")
						}
						got = append(got, r)
						return nil
					},
				})
				ctx, cancel := context.WithTimeout(t.Context(), time.Duration(len(tt.script))*2*time.Second)
				defer cancel()
				_ = m.Run(ctx)
				if !slices.Equal(got, tt.want) || measured > tt.maxMeasured {
					t.Errorf("notified %v after %d measurements; want %v after at most %d", got, measured, tt.want, tt.maxMeasured)
				}
				if ongoing := m.states["radio"].reason != ""; ongoing != (len(tt.want) > 0 && !strings.HasSuffix(tt.script, "#")) {
					t.Errorf("dead air at the end = %v", ongoing)
				}
			})
		})
	}
}

// TestLoudMP3 checks the estimate that replaces a measurement. It must never take silence for sound.
func TestLoudMP3(t *testing.T) {
	for source, want := range map[string]bool{
		"sine=400":                      true,
		"anoisesrc=c=pink:a=0.5:seed=1": true,
		"anullsrc":                      false,
		"aevalsrc=0.02+0.004*sin(314*t)+0.002*random(0)": false, // an idle mixer's offset, hum and hiss
	} {
		file := clips.Encode(t, "-f lavfi -i "+source+" -t 1 -ar 44100 -ac 2 -c:a libmp3lame -f mp4 -movflags empty_moov+default_base_moof -")
		mp3, err := codec.NewMP3([]byte{0xff, 0xfb, 0x90, 0})
		assert.NoError(t, err)
		init := &media.Init{Tracks: []media.Track{{ID: 1, Codec: mp3}}}
		chunks := slices.Collect(media.Chunks(file[bytes.Index(file, []byte("moof"))-4:]))
		w := &live.Window{Segments: []*media.Segment{
			{Init: init, Complete: true, Size: 1, Duration: time.Second, Parts: []*media.Part{{Chunks: chunks}}},
			{Init: init, Complete: true, Size: 1, Duration: 20 * time.Second}, // a pause
		}}
		measured, now, st := false, time.Now(), &streamState{}
		m := Monitor{Options: Options{Measure: func(context.Context, media.RenditionID, []*media.Segment) (Level, error) {
			measured = true
			return Level{}, nil
		}}}
		err = m.sample(t.Context(), Stream{Threshold: 30 * time.Second, Window: w}, st, now)
		if err != nil || measured == want || want && st.nextSample.Sub(now) != 10*time.Second {
			t.Errorf("%s: measured is %v, and the next sample in %v; %v", source, measured, st.nextSample.Sub(now), err)
		}
	}
}

func TestMeter(t *testing.T) {
	ffmpegLimits.Nice = 0 // at low priority, ffmpeg would starve and time out on a busy machine
	meter := Meter{sandbox.New(slog.New(slog.DiscardHandler))}
	for name, tt := range map[string]struct {
		signal, codec string
		audible       bool
		silent        time.Duration
	}{
		"mixer noise with DC offset": {"0.02+0.002*(random(0)-0.5)", "libmp3lame", true, 1900 * time.Millisecond}, // the offset starts with a click
		"quiet and out of phase":     {"0.01*sin(2000*t)|-0.01*sin(2000*t)", "aac", true, 0},
		"digital silence":            {"0", "aac", false, 2 * time.Second},
	} {
		file := clips.Encode(t, "-f lavfi -i aevalsrc="+tt.signal+":d=2 -c:a "+tt.codec+
			" -f mp4 -movflags empty_moov+default_base_moof -frag_duration 500000 -")
		at := bytes.Index(file, []byte("moof")) - 4
		got, err := meter.Measure(t.Context(), media.Main, []*media.Segment{{
			Init:  &media.Init{Data: map[media.RenditionID][]byte{media.Main: file[:at]}},
			Parts: []*media.Part{{Chunks: []*media.Chunk{{Data: file[at:]}}}},
		}})
		if err != nil || got.Audible != tt.audible || (got.TrailingSilence-tt.silent).Abs() > 2*blockDuration {
			t.Errorf("%s: got %+v, %v; want audible %v, silent for %v", name, got, err, tt.audible, tt.silent)
		}
	}
}
