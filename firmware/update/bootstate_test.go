package update

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

// testdata/bootstate is the output of U-Boot's "mkenvimage -p 0 -s 512".
func TestBootStateFormat(t *testing.T) {
	sector, err := os.ReadFile("testdata/bootstate")
	assert.NoError(t, err)
	want := bootState{"BOOT_ORDER=A B", "BOOT_A_LEFT=0", "BOOT_B_LEFT=9"}
	if got := parseBootState(sector); !slices.Equal(got, want) || got.nextSlot() != "B" {
		t.Errorf("state is %q and starts %q, want %q and B", got, got.nextSlot(), want)
	}
	if got := want.encode(); !bytes.Equal(got, sector) {
		t.Errorf("sector is %q, want %q", got, sector)
	}
}

func FuzzBootState(f *testing.F) {
	f.Add("BOOT_ORDER=B A\x00BOOT_B_LEFT=2")
	f.Fuzz(func(t *testing.T, text string) {
		parseBootState([]byte(text)).nextSlot()
		s := parseBootState(bootState(strings.Split(text, "\x00")).encode())
		if again := parseBootState(s.encode()); s == nil || again.nextSlot() != s.nextSlot() {
			t.Errorf("%q became %q", s, again)
		}
	})
}
