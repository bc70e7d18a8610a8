//go:build linux

//shoal:test studio

package acceptance

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// TestFloatingIPWithOBS relies on OBS's default reconnection after the holder loses power.
func TestFloatingIPWithOBS(t *testing.T) {
	testenv.SoakOnly(t)
	c := newEthernetCluster(t, 3, node.Options{Lives: []string{"stage"}, Replay: true})
	c.setFloatingIP(floatingAddr.String())
	holder := c.holder(0, 1, 2)

	home := t.TempDir()
	for name, text := range obsSettings {
		if strings.HasSuffix(name, "service.json") {
			text = fmt.Sprintf(text, floatingServer, c.keys["stage"])
		}
		path := filepath.Join(home, "obs-studio", name)
		text = strings.NewReplacer("=640", "=160", "=360", "=90").Replace(text) // it renders in software
		assert.NoError(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)))
	}
	obs, err := startProcess(t, []string{"LIBGL_ALWAYS_SOFTWARE=1", "XDG_CONFIG_HOME=" + home, "XDG_RUNTIME_DIR=" + home, "HOME=" + home},
		testenv.Program(t, "nsenter"), "--net="+c.client.Namespace(), testenv.Program(t, "xvfb-run"), "-a", testenv.Program(t, "obs"),
		"--startstreaming", "--multi", "--disable-updater", "--minimize-to-tray", "--profile", "shoal", "--collection", "shoal")
	assert.NoError(t, err)
	defer func() {
		if t.Failed() {
			t.Logf("OBS:\n%s", obs.output())
		}
	}()
	c.awaitMedia()

	lost := time.Now()
	c.powerOff(holder)
	c.await(c.within(time.Minute), "OBS reconnects", func() error {
		if strings.Count(obs.output(), "Connection to "+floatingServer+" successful") < 2 {
			return errors.New("OBS has connected only once")
		}
		return nil
	})
	t.Logf("OBS reconnected %v after the power loss", time.Since(lost).Round(100*time.Millisecond))
	c.awaitMedia()
	c.endWithOneReplay(func() {
		if err := obs.stop(syscall.SIGTERM); err != nil {
			t.Error(err)
		}
	})
}
