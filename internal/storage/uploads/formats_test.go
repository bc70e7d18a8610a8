package uploads

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

func ffmpeg(t *testing.T, dir string, stdin io.Reader, args string) []byte {
	t.Helper()
	cmd := testenv.Command(t, "ffmpeg", strings.Fields("-v error "+args)...)
	cmd.Dir, cmd.Stdin, cmd.Stderr = dir, stdin, t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(args, err)
	}
	return out
}

// detect runs the checks that precede ffprobe.
func detect(t *testing.T, data []byte) (string, error) {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "upload"))
	assert.NoError(t, err)
	defer f.Close()
	_, err = f.Write(data)
	assert.NoError(t, err)
	kind, err := detectFileFormat(f)
	if err != nil {
		return "", err
	}
	return kind, checkSize(f, kind)
}

const id3Tag = "ID3\x04\x00\x00\x00\x00\x00\x04\x00\x00\x00\x00"

func TestDetection(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	piped := ffmpeg(t, dir, nil, "-f lavfi -i sine=d=1:r=8000 a.mp4 -c:a flac a.mkv a.avi a.wav a.flac a.mp3 -ar 22050 b.mp3 -ar 44100 -q:a 2 c.mp3 a.ts "+
		"a.aac a.aiff -c:a mp3 a.caf -c:a mp3 a.asf -movflags empty_moov live.mp4 -c:a flac -live 1 live.mkv -f wav -")
	read := func(name string) []byte {
		data, err := os.ReadFile(filepath.Join(dir, name))
		assert.NoError(t, err)
		return data
	}
	for _, name := range []string{"a.mp4", "a.mkv", "a.avi", "a.wav", "a.aiff", "a.mp3", "live.mp4", "live.mkv"} {
		data := read(name)
		if _, err := detect(t, append(data, "a trailer that some phones append"...)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if _, err := detect(t, data[:len(data)*3/4]); (err == nil) != strings.HasPrefix(name, "live") {
			t.Errorf("truncated %s: %v", name, err)
		}
	}
	for want, files := range map[string][][]byte{
		"wav":    {piped},
		"flac":   {append([]byte(id3Tag+id3Tag), read("a.flac")...)},
		"mp3":    {read("a.mp3")[301:], read("b.mp3")[301:], read("c.mp3")[301:]},
		"mpegts": {read("a.ts")[100:]},
		"asf":    {read("a.asf")},
		"aac":    {read("a.aac"), read("a.aac")[31:], append([]byte(id3Tag), read("a.aac")...)},
		"":       {read("a.caf")},
	} {
		for i, data := range files {
			if got, err := detect(t, data); got != want || (err != nil) != (want == "") {
				t.Errorf("%s file %d: got %q, %v", want, i, got, err)
			}
		}
	}
}

func FuzzHeaders(f *testing.F) {
	for _, seed := range []string{id3Tag, "\x00\x00\x00\x01mdat", "\x18\x53\x80\x67\x01", "\xff\xfb\x90\x64Xing\x00\x00\x00\x03"} {
		f.Add([]byte(seed + strings.Repeat("\x7f", 80)))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		r := bytes.NewReader(data)
		head, offset, err := readHead(r)
		assert.NoError(t, err)
		for _, kind := range []string{detectFormat(head), detectMidFrameFormat(head), "mov", "matroska", "wav", "aiff", "mp3"} {
			if size := declaredSize(r, kind, head, offset); size < 0 {
				t.Errorf("%s: size %d", kind, size)
			}
		}
	})
}

func TestFrameRate(t *testing.T) {
	for _, tt := range []struct{ base, mean, want string }{
		{"30000/1001", "2997/100", "30000/1001"},
		{"50/1", "25/1", "25/1"},
		{"1000/1", "24/1", "24/1"},
		{"120/1", "120/1", "60"},
		{"1/1", "1/1", "30"},
		{"0/0", "0/0", "30"},
	} {
		if got := (&probedStream{BaseRate: tt.base, MeanRate: tt.mean}).frameRate(); got != tt.want {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}

func TestADTSIsNotCopied(t *testing.T) {
	r := probeResult{Streams: []probedStream{{Kind: "audio", Codec: "aac", Profile: "LC", Channels: 2, SampleRate: "48000"}}}
	for format, want := range map[string]bool{"mov": true, "flv": true, "mpegts": false, "aac": false} {
		if _, copies, err := r.ffmpegArgs(format); err != nil || copies != want {
			t.Errorf("%s: copies = %t, %v", format, copies, err)
		}
	}
}

func TestInterleaving(t *testing.T) {
	for _, tt := range []struct {
		version, audioDuration string
		unlimited              bool
	}{
		{"4.4.2-0ubuntu0.22.04.1", "599.5", true},
		{"n4.4.4", "", true},
		{"4.4.2", "30", false},
		{"5.1.6-0+deb12u1", "599.5", false},
	} {
		s := probeResult{Streams: []probedStream{{Kind: "video", Codec: "vp9"}, {Index: 1, Kind: "audio", Codec: "opus", Duration: tt.audioDuration}}}
		s.Program.Version, s.Format.Duration = tt.version, "600"
		if args, _, err := s.ffmpegArgs("matroska"); err != nil || slices.Contains(args, "-max_interleave_delta") != tt.unlimited {
			t.Errorf("%+v: got %q, %v", tt, args, err)
		}
	}
}

// TestToneMap converts an sRGB colour to HDR by the formulas of BT.2100 and expects it back.
func TestToneMap(t *testing.T) {
	t.Parallel()
	want := []byte{180, 110, 60}
	for transfer, signal := range map[string]func(nits float64) float64{
		"smpte2084": func(nits float64) float64 {
			y := math.Pow(nits/10000, 2610.0/16384)
			return math.Pow((3424+2413*32*y)/(4096+2392*32*y), 2523.0/32)
		},
		"arib-std-b67": func(nits float64) float64 {
			e := math.Pow(nits/1000, 1/1.2)
			if e <= 1.0/12 {
				return math.Sqrt(3 * e)
			}
			return 0.17883277*math.Log(12*e-0.28466892) + 0.55991073
		},
	} {
		var pixel []byte
		for _, row := range [][]float64{{0.6274, 0.3293, 0.0433}, {0.0691, 0.9195, 0.0114}, {0.0164, 0.0880, 0.8956}} {
			nits := 0.0
			for i, weight := range row {
				nits += 203 * weight * math.Pow(float64(want[i])/255, 2.4)
			}
			v := uint16(65535 * signal(nits))
			pixel = append(pixel, byte(v>>8), byte(v))
		}
		file := ffmpeg(t, "", bytes.NewReader(bytes.Repeat(pixel, 16*16)), fmt.Sprintf("-f rawvideo -pix_fmt rgb48be -s 16x16 -i - -vf scale=out_color_matrix=bt2020,"+
			"format=yuv420p10le,setparams=color_trc=%s:color_primaries=bt2020:colorspace=bt2020nc -color_trc %[1]s -colorspace bt2020nc -c:v ffv1 -f matroska -", transfer))
		w := newFixture(t)
		u := w.open(t)
		var flv bytes.Buffer
		u.Record = func(_ context.Context, r io.Reader, _ string, _ func(time.Duration)) (recording.Summary, error) {
			_, err := flv.ReadFrom(r)
			return recording.Summary{Duration: time.Second}, err
		}
		if reason := w.process(t, u, file); reason != "" {
			t.Fatal(reason)
		}
		got := ffmpeg(t, "", &flv, "-i - -pix_fmt rgb24 -f rawvideo -")[:3]
		if !slices.EqualFunc(got, want, func(a, b byte) bool { return max(a, b)-min(a, b) <= 6 }) {
			t.Errorf("%s: got RGB %v, want %v", transfer, got, want)
		}
	}
}
