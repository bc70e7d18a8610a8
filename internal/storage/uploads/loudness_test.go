package uploads

import (
	"context"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"shoal/internal/catalog/tracks"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
)

func TestSilenceAtEnds(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		amplitude         string        // of a tone that lasts 6 s
		leading, trailing time.Duration // in milliseconds
	}{
		"none":                 {"0.3", 0, 0},
		"both ends":            {"0.3*between(t,2.05,3.95)", 1800, 1900},
		"a pause":              {"0.3*not(between(t,1,5))", 0, 0},
		"a click at the start": {"0.3*not(between(t,0.05,3))", 0, 0},
		"hum":                  {"0.0005+0.3*lt(t,3.95)", 0, 1900},
		"a soft ending":        {"0.001+0.03*lt(t,3.95)", 0, 0},
		"only silence":         {"0", 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			got := measureSilence(t, tt.amplitude, "6")
			want := tracks.Silence{Leading: tt.leading * time.Millisecond, Trailing: tt.trailing * time.Millisecond}
			if !reflect.DeepEqual(got, want) {
				t.Errorf("got %+v, want %+v", got, want)
			}
		})
	}
}

func TestLongPauses(t *testing.T) {
	t.Parallel()
	got := measureSilence(t, "0.3*not(between(t,2.95,19.05)+between(t,20,34)+between(t,35.95,55.05)+gt(t,55.95))", "75")
	want := tracks.Silence{
		Trailing: 18900 * time.Millisecond,
		Pauses:   []tracks.Pause{{Start: 4 * time.Second, Stop: 18 * time.Second}, {Start: 37 * time.Second, Stop: 54 * time.Second}},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// measureSilence returns the silence of a tone whose amplitude is an expression for ffmpeg.
func measureSilence(t *testing.T, amplitude, seconds string) tracks.Silence {
	f := &file{path: filepath.Join(t.TempDir(), "track")}
	wav := clips.Encode(t, "-f lavfi -i aevalsrc='("+amplitude+")*sin(6000*t)':s=8000:d="+seconds+" a.wav")
	assert.NoError(t, os.WriteFile(f.path+fileExt, wav, 0o600))
	input, format, err := f.open()
	assert.NoError(t, err)
	defer input.Close()
	var got tracks.Silence
	u := newFixture(t).open(t)
	u.OnLoudness = func(context.Context, string, float64, float64) error { return nil }
	u.OnSilence = func(_ context.Context, _ string, s tracks.Silence) error { got = s; return nil }
	err = u.saveLoudness(t.Context(), input, format, &probeResult{Streams: []probedStream{{Kind: "audio", Codec: "pcm_s16le"}}}, "")
	assert.NoError(t, err)
	return got
}
