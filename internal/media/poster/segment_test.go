package poster

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"shoal/internal/sys/sandbox"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/testenv"
)

func TestMain(m *testing.M) {
	ffmpegLimits.Nice = 0 // at low priority, ffmpeg would make the tests slow on a busy machine
	m.Run()
}

// movie returns the init segment and a media segment of a video in four colors.
func movie(t *testing.T, pixelFormat string) [2][]byte {
	t.Helper()
	out := clips.Encode(t, "-f lavfi -i color=0xe01010:s=160x90:r=5[a];color=0x10e010:s=160x90[b];"+
		"color=0x1010e0:s=160x90[c];color=0xf0f0f0:s=160x90[d];[a][b]hstack[e];[c][d]hstack[f];[e][f]vstack "+
		"-t 1 -c:v libx264 -preset ultrafast -threads 1 -pix_fmt "+pixelFormat+
		" -movflags empty_moov+default_base_moof+frag_keyframe -f mp4 -")
	at := bytes.Index(out, []byte("moof")) - 4
	return [2][]byte{out[:at], out[at:]}
}

var box = sandbox.New(slog.New(slog.DiscardHandler))

func TestFromSegment(t *testing.T) {
	for _, pixelFormat := range []string{"yuv420p", "yuv420p10le"} {
		t.Run(pixelFormat, func(t *testing.T) {
			m := movie(t, pixelFormat)
			s, err := FromSegment(t.Context(), box, m[0], m[1])
			assert.NoError(t, err)
			p := checkSet(t, s)
			if got := corners(p, p.Bounds()); !colorsMatch(got, red, green, blue, white) {
				t.Errorf("corners = %v, want red, green, blue and white", got)
			}
		})
	}
}

func TestFromSegmentRefuses(t *testing.T) {
	m := movie(t, "yuv420p")
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	secret := t.TempDir() + "/secret"
	assert.NoError(t, os.WriteFile(secret, append(bytes.Clone(m[0]), m[1]...), 0o600))
	for _, tt := range []struct {
		name          string
		ctx           context.Context
		init, segment []byte
		want          string
	}{
		{"nothing", t.Context(), nil, nil, "ffmpeg"},
		{"no init", t.Context(), nil, m[1], "ffmpeg"},
		{"no media", t.Context(), m[0], nil, "ffmpeg"},
		{"noise", t.Context(), m[0], bytes.Repeat([]byte("noise"), 1000), "ffmpeg"},
		{"too large", t.Context(), m[0], make([]byte, maxSegmentBytes), "segment too large"},
		{"a playlist of files", t.Context(), []byte("ffconcat version 1.0\nfile " + secret + "\n"), nil, "ffmpeg"},
		{"an HLS playlist", t.Context(), []byte("#EXTM3U\n#EXTINF:1,\n" + secret + "\n#EXT-X-ENDLIST\n"), nil, "ffmpeg"},
		{"canceled", canceled, m[0], m[1], "context canceled"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s, err := FromSegment(tt.ctx, box, tt.init, tt.segment)
			if err == nil || !strings.Contains(err.Error(), tt.want) || s.Preview != nil {
				t.Errorf("got %v, want %q", err, tt.want)
			}
		})
	}
	t.Setenv("PATH", t.TempDir())
	if _, err := FromSegment(t.Context(), box, m[0], m[1]); !errors.Is(err, ErrNoDecoder) {
		t.Errorf("without ffmpeg: %v", err)
	}
}

func TestFromSegmentKillsStuckDecoder(t *testing.T) {
	dir := t.TempDir()
	// The decoder reads nothing and outlasts the timeout.
	assert.NoError(t, os.WriteFile(dir+"/ffmpeg", []byte("#!/bin/sh\nexec /bin/sleep 3600\n"), 0o700))
	t.Setenv("PATH", dir)
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	began := time.Now()
	if _, err := FromSegment(ctx, box, nil, make([]byte, 1<<20)); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("after %v: %v", time.Since(began), err)
	}
	testenv.Within(t, "stopping the decoder", time.Since(began), 20*time.Second)
	if len(decoderLock) != 0 {
		t.Error("the decoder lock is still held")
	}
}

// TestFromSegmentWaitsForCPU uses a decoder as slow as ffmpeg on a saturated machine.
func TestFromSegmentWaitsForCPU(t *testing.T) {
	testenv.SoakOnly(t)
	dir := t.TempDir()
	// The sandbox first probes the program with few arguments.
	const script = "#!/bin/sh\n[ $# -gt 9 ] || exit 0\n/bin/sleep 20\nprintf 'P6\\n2 2\\n255\\nabcdefghijkl'\n"
	assert.NoError(t, os.WriteFile(dir+"/ffmpeg", []byte(script), 0o700))
	t.Setenv("PATH", dir)
	if _, err := FromSegment(t.Context(), box, nil, nil); err != nil {
		t.Error(err)
	}
}

// On a busy board, the low-priority decoder can run for minutes.
func TestCardDoesNotWaitForDecoder(t *testing.T) {
	dir := t.TempDir()
	// The sandbox first probes the program with few arguments.
	const script = "#!/bin/sh\n[ $# -gt 9 ] || exit 0\nexec /bin/sleep 3600\n"
	assert.NoError(t, os.WriteFile(dir+"/ffmpeg", []byte(script), 0o700))
	t.Setenv("PATH", dir)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		_, err := FromSegment(ctx, box, nil, nil)
		ended <- err
	}()
	for len(decoderLock)+len(ended) == 0 {
		time.Sleep(time.Millisecond)
	}
	if _, err := Card("Regatta", "Harbour"); err != nil {
		t.Error(err)
	}
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("the decoder ended before the card was drawn: %v", err)
	}
}

func TestOneAtATime(t *testing.T) {
	testenv.Program(t, "ffmpeg")
	decoderLock <- struct{}{}
	defer func() { <-decoderLock }()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := FromSegment(ctx, box, nil, nil); !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "wait to decode") {
		t.Errorf("got %v", err)
	}
}

func TestParsePPM(t *testing.T) {
	for text, ok := range map[string]bool{
		"P6\n2 1\n255\nabcdef": true,
		"P6\n2 1\n255\nabcde":  false, "P6\n2 1\n255\nabcdefg": false, "P6\n0 1\n255\n": false, "P6\n-1 -1\n255\nabc": false,
		"P5\n2 1\n255\nabcdef": false, "": false, "P6\n99999 99999\n255\n": false, "P6\n2 1\n65535\nabcdefabcdef": false,
	} {
		if i, err := parsePPM([]byte(text)); (err == nil) != ok || ok && i.Bounds().Dx() != 2 {
			t.Errorf("%q: %v", text, err)
		}
	}
}
