package uploads

import (
	"bytes"
	"context"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/simulate/encoder"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
)

func TestTracks(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		encoding, want string
		copied         bool
	}{
		"MP3":                 {"-ar 44100 -metadata artist=Nina -metadata title=Été -f mp3", "Nina - Été", true},
		"WAV in Windows-1252": {"-metadata title=D\xe9j\xe0 -f wav", "Déjà", false},
		"Vorbis":              {"-metadata title=Blue -f ogg", "Blue", false},
		"untagged":            {"-metadata artist=Nina -f flac", "track 01", false},
	} {
		t.Run(name, func(t *testing.T) {
			// 1 kHz at -18 dBFS in both channels is -18 LUFS.
			file := clips.Encode(t, "-f lavfi -i sine=1000:r=48000:d=1 -af pan=stereo|c0=c0|c1=c0 "+tt.encoding+" -")
			w := newFixture(t)
			u := w.open(t)
			var flv []byte
			var loudness, peak float64
			u.Record = func(_ context.Context, r io.Reader, _ string, _ func(time.Duration)) (s recording.Summary, err error) {
				flv, err = io.ReadAll(r)
				return recording.Summary{Duration: time.Second}, err
			}
			u.OnLoudness = func(_ context.Context, _ string, l, p float64) error { loudness, peak = l, p; return nil }
			id, err := u.Begin(t.Context(), 7, int64(len(file)), catalog.NewUpload{ChannelID: 7, Name: "track 01", NameFromTags: true, AsMP3: true})
			if err == nil {
				_, err = u.Write(t.Context(), 7, id, 0, bytes.NewReader(file))
			}
			if err == nil {
				_, err = u.Complete(t.Context(), 7, id, nil)
			}
			for f, l := u.reserveNext(); f != nil && err == nil; f, l = u.reserveNext() {
				err = u.process(t.Context(), f, l)
				u.releaseLane(f, l)
			}
			if v := w.videos[id]; err != nil || v.State != catalog.Published || v.Name != tt.want {
				t.Fatalf("got %q in state %v, %v", v.Name, v.State, err)
			}
			if math.Abs(loudness+18) > 1 || math.Abs(peak+18) > 1.5 {
				t.Errorf("got %.1f LUFS and a peak of %.1f dBFS, want -18", loudness, peak)
			}
			const mp3Frame = "\x2f\xff\xfb" // FLV's header for MP3 at 44.1 kHz in stereo, and a sync word
			if copied := bytes.Contains(flv, file[len(file)/2:][:8]) || bytes.Contains(flv, file[len(file)/2+8:][:8]); !bytes.Contains(flv, []byte(mp3Frame)) || tt.copied && !copied {
				t.Errorf("the audio is not stored as MP3, or not copied (%v)", copied)
			}
		})
	}
}

// TestAudioFormats expects the whole of each file, with even timestamps.
func TestAudioFormats(t *testing.T) {
	t.Parallel()
	encode := func(options string) []byte { return clips.Encode(t, "-f lavfi -i sine=d=1 "+options) }
	const half = "-t 0.5 -id3v2_version 0 -write_xing 0 "
	for name, file := range map[string][]byte{
		"AIFF": encode("a.aiff"), "WMA": encode("a.wma"), "MP2": encode("a.mp2"), "AAC": encode("a.aac"),
		"joined MP3": slices.Concat(encode(half+"-ac 2 a.mp3"), encode(half+"-ar 48000 a.mp3")),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t)
			u := w.open(t)
			var last int64 // ms
			u.Record = func(_ context.Context, r io.Reader, _ string, _ func(time.Duration)) (recording.Summary, error) {
				return recording.Summary{Duration: time.Second}, encoder.ReadFLV(r, func(tag encoder.Tag) error {
					if step := int64(tag.Time) - last; last > 0 && (step < 20 || step > 25) {
						t.Errorf("the frame at %d ms lasts %d ms", last, step)
					}
					last = int64(tag.Time)
					return nil
				})
			}
			if reason := w.process(t, u, file); reason != "" || last < 900 || last > 1200 {
				t.Errorf("the audio ends at %d ms, want 1000; %s", last, reason)
			}
		})
	}
}

func TestPeakAfterLongQuietPart(t *testing.T) {
	t.Parallel()
	const periods = 2000 // per second, at 8 kHz with 8 bits
	wav := "RIFF\xff\xff\xff\xffWAVEfmt \x10\x00\x00\x00\x01\x00\x01\x00\x40\x1f\x00\x00\x40\x1f\x00\x00\x01\x00\x08\x00data\xff\xff\xff\xff" +
		strings.Repeat("\x80\x84\x80\x7c", 1210*periods) + strings.Repeat("\x80\xff\x80\x01", periods)
	f := &file{path: filepath.Join(t.TempDir(), "talk")}
	assert.NoError(t, os.WriteFile(f.path+fileExt, []byte(wav), 0o600))
	input, format, err := f.open()
	assert.NoError(t, err)
	defer input.Close()
	u, peak := newFixture(t).open(t), math.Inf(-1)
	u.OnLoudness = func(_ context.Context, _ string, _, p float64) error { peak = p; return nil }
	probed := &probeResult{Streams: []probedStream{{Kind: "audio", Codec: "pcm_u8"}}}
	// Mono loses 3 dB when it becomes stereo.
	if err := u.saveLoudness(t.Context(), input, format, probed, ""); err != nil || peak < -4 {
		t.Errorf("the peak is %.1f dBFS, %v; want that of the last second", peak, err)
	}
}

func FuzzRetimeAudio(f *testing.F) {
	f.Add("FLV\x01\x04\x00\x00\x00\x09\x00\x00\x00\x00" + "\x08\x00\x00\x02\x00\x00\x07\x00\x00\x00\x00\xaf\x01\x00\x00\x00\x0d")
	f.Fuzz(func(t *testing.T, flv string) {
		if out, err := io.ReadAll(retimeAudio(strings.NewReader(flv))); err == nil && len(out) != len(flv) {
			t.Errorf("got %d of %d bytes", len(out), len(flv))
		}
	})
}

func FuzzParseLoudness(f *testing.F) {
	f.Add("lavfi.r128.I=-23.5\nlavfi.r128.sample_peaks_ch0=0.5\nlavfi.r128.I=nan\nlavfi.r128.M=-20\nlavfi.r128.M=nan")
	f.Fuzz(func(t *testing.T, text string) {
		m, _ := parseLoudness(strings.NewReader(text))
		if s := m.silence(); math.IsNaN(m.loudness) || math.IsNaN(m.peak) || s.Leading < 0 || s.Trailing < 0 {
			t.Errorf("got %+v with %+v", m, s)
		}
	})
}
