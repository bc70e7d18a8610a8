//go:build linux

package acceptance

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/testenv"
)

// recipe describes how ffmpeg encodes a clip. Lengths are in seconds, and hold a whole number of
// frames of both tracks.
type recipe struct {
	length string
	rate   string // frames per second
	gop    int    // keyframe interval in frames
	size   string // "" for 320x180
	video  string // extra video encoder options
	audio  string // audio encoder options, "" for 48 kHz stereo
}

// recipes lists all clips. They have a low resolution because only timing and structure matter.
var recipes = map[string]recipe{
	"25":               {length: "16", rate: "25", gop: 50},
	"25 small":         {length: "16", rate: "25", gop: 50, size: "256x144"},
	"25 4s":            {length: "16", rate: "25", gop: 100, audio: "-ac 1 -ar 44100 -b:a 48k"},
	"25 closed B":      {length: "4", rate: "25", gop: 50, video: "-bf 3"},
	"24 B":             {length: "16", rate: "24", gop: 48, video: "-bf 3 -x264-params open-gop=1:b-pyramid=normal"},
	"29.97":            {length: "16.016", rate: "30000/1001", gop: 60},
	"30 10s":           {length: "20", rate: "30", gop: 300},
	"30 intra refresh": {length: "16", rate: "30", gop: 60, video: "-tune zerolatency -x264-params intra-refresh=1"},
	"50":               {length: "16", rate: "50", gop: 100},
	"60":               {length: "16", rate: "60", gop: 120},
}

// clipCache holds the clips, each of which is encoded on first use.
var clipCache = struct {
	sync.Mutex
	clips map[string]func() (*encoder.Clip, error)
}{clips: map[string]func() (*encoder.Clip, error){}}

// clip returns the clip for a recipe name. It is safe for concurrent use.
func clip(t *testing.T, name string) *encoder.Clip {
	t.Helper()
	testenv.Program(t, "ffmpeg")
	clipCache.Lock()
	makeIt, ok := clipCache.clips[name]
	if !ok {
		r, known := recipes[name]
		if !known {
			t.Fatalf("there is no recipe %q", name)
		}
		makeIt = sync.OnceValues(r.encode)
		clipCache.clips[name] = makeIt
	}
	clipCache.Unlock()
	c, err := makeIt()
	if err != nil {
		t.Fatalf("encode clip %q (requires ffmpeg): %v", name, err)
	}
	return c
}

func (r recipe) encode() (*encoder.Clip, error) {
	size, audio := r.size, r.audio
	if size == "" {
		size = "320x180"
	}
	if audio == "" {
		audio = "-ac 2 -ar 48000 -b:a 64k"
	}
	flv, err := clips.Load(fmt.Sprintf("-f lavfi -i testsrc2=size=%s:rate=%s -f lavfi -i sine=frequency=440:beep_factor=4:sample_rate=48000 -t %s"+
		" -c:v libx264 -preset ultrafast -pix_fmt yuv420p -b:v 300k -maxrate 400k -bufsize 400k -threads 1 -g %d -keyint_min %d -sc_threshold 0 %s -c:a aac -aac_coder fast %s -f flv -",
		size, r.rate, r.length, r.gop, r.gop, r.video, audio))
	if err != nil {
		return nil, err
	}
	return encoder.LoadFLV(bytes.NewReader(flv))
}

// clipFile writes a clip for programs that read files.
func clipFile(t *testing.T, c *encoder.Clip) (string, error) {
	var b bytes.Buffer
	if err := c.WriteFLV(&b); err != nil {
		return "", err
	}
	path := filepath.Join(t.TempDir(), "clip.flv")
	return path, os.WriteFile(path, b.Bytes(), 0o600)
}
