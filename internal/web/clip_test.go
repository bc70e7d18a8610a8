package web_test

import (
	"fmt"
	"os/exec"
	"strconv"
	"sync"
	"testing"

	"shoal/internal/testkit/testenv"
)

// clipDir is created and removed by TestMain.
var clipDir string

// encodeClip uses low frame and sample rates because Chromium decodes and draws in software.
var encodeClip = sync.OnceValue(func() error {
	for _, args := range [][]string{{
		"-f", "lavfi", "-i", "testsrc2=size=640x360:rate=5", "-t", "4", "-c:v", "libx264", "-preset", "ultrafast",
		"-g", "5", "-b:v", "150k", "-pix_fmt", "yuv420p", "loop.mp4",
	}, {
		"-stream_loop", "-1", "-i", "loop.mp4", "-f", "lavfi", "-i", "sine=sample_rate=16000",
		"-t", strconv.Itoa(reelSeconds), "-c:v", "copy", "-c:a", "aac", "-aac_coder", "fast", "-b:a", "16k", "clip.mp4",
	}, {
		"-i", "clip.mp4", "-c", "copy", "-f", "hls", "-hls_time", "1", "-hls_list_size", "0",
		"-hls_segment_type", "fmp4", "-hls_segment_filename", "%d.m4s", "all.m3u8",
	}} {
		cmd := exec.Command("ffmpeg", append([]string{"-v", "error", "-nostdin"}, args...)...)
		cmd.Dir = clipDir
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("encode test clip: %w: %s", err, out)
		}
	}
	return nil
})

// sharedClip returns a directory that holds one clip in two forms: clip.mp4, and init.mp4 with the
// one-second segments 0.m4s, 1.m4s and so on. Tests must not modify it.
func sharedClip(t testing.TB) string {
	t.Helper()
	testenv.Program(t, "ffmpeg")
	if err := encodeClip(); err != nil {
		t.Fatal(err)
	}
	return clipDir
}
