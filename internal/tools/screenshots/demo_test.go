package screenshots

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// TestDemo shows the demo's first screen.
func TestDemo(t *testing.T) {
	if *out == "" {
		t.Skip(`run "make screenshots"`)
	}
	addr := foreign.FreeAddress(t)
	start := startDemo(t, addr)
	s := &site{t: t, url: "http://" + addr, browser: browser.Start(t, "host-resolver-rules=MAP shoal.local 127.0.0.1", "no-proxy-server")}
	s.showPort(addr, "8080")

	// The QR code needs an address that phones can reach.
	start = strings.Replace(start, "127.0.0.1", "shoal.local", 1)
	phone := s.open(s.url+"/w/demo", browser.Emulation{Width: 390, Height: 780})
	phone.awaitPlayback()
	tour := s.open(start, browser.Emulation{Width: 1366, Height: 715})
	tour.awaitPlayback()
	// The bitrates settle once the pages have loaded.
	tour.Wait(timeout, `document.querySelector('video').getVideoPlaybackQuality().totalVideoFrames > 250`)
	tour.replaceAddresses()
	tour.shoot("demo", "")
}

// startDemo runs the demo and returns its first link.
func startDemo(t *testing.T, addr string) (link string) {
	output, err := os.Create(filepath.Join(t.TempDir(), "output"))
	assert.NoError(t, err)
	defer output.Close()
	cmd := exec.CommandContext(t.Context(), node.Binary(t), "demo", "--http", addr, "--rtmp", "127.0.0.1:0", "--cluster.listen", "127.0.0.1:0")
	cmd.Env = append(os.Environ(), "TMPDIR="+t.TempDir())
	cmd.Stdout = output
	cmd.SysProcAttr = testenv.KillWithParent()
	assert.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it

	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	pattern := regexp.MustCompile(`\S+/demo/start#\S+`)
	err = assert.Await(ctx, "the demo prints its links", func() error {
		text, _ := os.ReadFile(output.Name())
		link = pattern.FindString(string(text))
		if link == "" {
			return fmt.Errorf("output %q", text)
		}
		return nil
	})
	assert.NoError(t, err)
	return link
}
