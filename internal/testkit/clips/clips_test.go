package clips

import (
	"bytes"
	"os"
	"strings"
	"testing"
)

func TestCache(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())

	// The noise has a random seed, so only the cache can return the same samples twice.
	const noise = "-f lavfi -i anoisesrc=d=0.1:r=8000 -f u8 noise.raw"
	first := Encode(t, noise)
	if second, err := os.ReadFile(File(t, noise)); err != nil || len(first) != 800 || !bytes.Equal(first, second) {
		t.Errorf("got %d and then %d bytes, %v; want the same 800 bytes", len(first), len(second), err)
	}

	for _, input := range []string{"one", "two"} {
		if got := Convert(t, []byte(input), "-f u8 -i input -f u8 -"); string(got) != input {
			t.Errorf("copying %q returned %q", input, got)
		}
	}

	for range 2 { // a failure must not be cached
		if _, err := Load("-f lavfi -i missing -f u8 -"); err == nil || !strings.Contains(err.Error(), "No such filter") {
			t.Errorf("got error %v, want ffmpeg's message", err)
		}
	}
}
