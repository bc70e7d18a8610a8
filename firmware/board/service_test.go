package board

import (
	"context"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"shoal/internal/testkit/assert"
)

func TestLogs(t *testing.T) {
	const prefix = "2026-05-01T10:00:00.000000+00:00 shoal shoal[412]: "
	journal := prefix + "oldest\n" + strings.Repeat(prefix+strings.Repeat("x", 1000)+"\n", MaxLogBytes/1000) +
		prefix + "  user      root\n" + prefix + "  password  s3cret-word\n" + prefix + "newest\n"
	s := Service{Run: func(context.Context, string, ...string) ([]byte, error) { return []byte(journal), nil }}
	var out strings.Builder
	assert.NoError(t, s.logs(t.Context(), nil, &out))
	got := out.String()
	if len(got) > MaxLogBytes || len(got) < MaxLogBytes-2000 || !strings.HasPrefix(got, prefix+"x") {
		t.Errorf("got %d bytes that begin with %.60q, want whole lines up to the limit", len(got), got)
	}
	if want := "  password  [redacted]\n" + prefix + "newest\n"; !strings.HasSuffix(got, want) {
		t.Errorf("log ends with %q, want %q", got[len(got)-len(want):], want)
	}
}

func TestReport(t *testing.T) {
	root := fstest.MapFS{
		"etc/os-release":                     {Data: []byte("# comment\nPRETTY_NAME=\"Debian GNU/Linux 13 (trixie)\"\nIMAGE_ID=shoal-pi\nIMAGE_VERSION='1.2.0'\n")},
		"proc/uptime":                        {Data: []byte("3725.42 14000.10\n")},
		"proc/sys/kernel/osrelease":          {Data: []byte("6.12.48-arm64\n")},
		"sys/firmware/devicetree/base/model": {Data: []byte("Raspberry Pi 4 Model B\x00")},
	}
	unknown := func() *bool { return nil }
	r := Machine{root, unknown}.Report()
	got := strings.Join([]string{r.Model, r.System, r.Image, r.Kernel}, "|")
	if got != "Raspberry Pi 4 Model B|Debian GNU/Linux 13 (trixie)|shoal-pi 1.2.0|6.12.48-arm64" || r.Uptime != 3725*time.Second {
		t.Errorf("got %+v", r)
	}
	if r := (Machine{fstest.MapFS{}, unknown}).Report(); r.Model+r.System+r.Image+r.Kernel != "" || r.Uptime != 0 {
		t.Errorf("got %+v from an empty file system", r)
	}
}
