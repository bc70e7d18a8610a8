package web_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/app/apptest"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
	"shoal/internal/testkit/testenv"
)

const nodeKey = "pages-test-key"

// node is a real node with one stream.
type node struct{ *apptest.Node }

func startNode(t *testing.T) node {
	t.Helper()
	file := filepath.Join(t.TempDir(), "shoal.yaml")
	assert.NoError(t, os.WriteFile(file, []byte("lives: [{name: node, key: "+nodeKey+", uuid: "+liveUUID+"}]\n"), 0o600))
	// These tests cover HLS playback, which push playback would replace.
	return node{apptest.Start(t, apptest.Config(t, "--config", file, "--moq.max-connections", "0"))}
}

// logIn opens a tab in which root is logged in.
func (n node) logIn(t *testing.T, emulation browser.Emulation) *browser.Page {
	t.Helper()
	p := browser.Shared(t).Open(t, emulation)
	logInAt(p, n.URL, "root")
	return p
}

// publish sends packets until the test ends or stop is called.
func (n node) publish(t *testing.T, key string, pub encoder.Publisher) (stop func()) {
	t.Helper()
	return publishTo(t, n.Addr("rtmp").String(), key, pub)
}

// pauseWhilePlaying presses the pause key, and tries again if the player had just stalled. A player
// that is paused in a stall continues to poll the stream's status.
func pauseWhilePlaying(t *testing.T, p *browser.Page) {
	t.Helper()
	assert.Retry(t, 5, "pause while playing", func() error {
		p.Wait(waitTimeout, playing)
		p.Press("k")
		phase := browser.Eval[string](p, `document.querySelector('.player').dataset.phase`)
		if phase == "playing" {
			return nil
		}
		p.Press("k")
		return errors.New("paused in phase " + phase)
	})
}

// TestEncoderLifecycle keeps the page open while an encoder connects, drops, returns with another
// format, and stops.
func TestEncoderLifecycle(t *testing.T) {
	t.Parallel() // it mostly waits
	n := startNode(t)
	clip := paint.Clip(t, 8*time.Second, 10, 10)
	p := browser.Shared(t).Open(t, browser.Emulation{})
	p.Goto(n.URL + "/w/" + liveUUID)
	p.Wait(waitTimeout, status("This stream has not started yet"))

	stop := n.publish(t, nodeKey, encoder.Publisher{Source: clip.Loop(), Abort: true})
	p.Wait(waitTimeout, playing)
	awaitPlayback(t, p, 1)
	p.Press("i")
	p.Wait(waitTimeout, `[...document.querySelectorAll('.panel dd')].some(d => d.textContent === 'Low-latency HLS')`)

	t.Run("a long pause loads nothing and resumes at the live edge", func(t *testing.T) {
		p.Do(`performance.setResourceTimingBufferSize(10000)`)
		pauseWhilePlaying(t, p)
		p.Wait(waitTimeout, `performance.now() - performance.getEntriesByType('resource').at(-1).responseEnd > 3000`)
		p.Press("k")
		p.Wait(waitTimeout, playing+` && document.querySelector('.edge.at')`)
		if testenv.Bench() {
			p.Wait(waitTimeout, `parseFloat(document.querySelector('.panel dd').textContent) < 1.5`)
		}
		p.Press("i")
		awaitPlayback(t, p, 1)
	})
	t.Run("reconnect", func(t *testing.T) {
		stop()
		p.Wait(waitTimeout, status("Stream interrupted"))
		stop = n.publish(t, nodeKey, encoder.Publisher{Source: clip.Loop(), Abort: true})
		p.Wait(waitTimeout, playing)
		awaitPlayback(t, p, 1)
	})
	t.Run("reconnect with another video format", func(t *testing.T) {
		stop()
		demo, err := encoder.Demo()
		assert.NoError(t, err)
		stop = n.publish(t, nodeKey, encoder.Publisher{Source: demo.Loop(), Abort: true})
		p.Wait(waitTimeout, playing+` && `+video+`.videoWidth === 1280`)
		awaitPlayback(t, p, 1)
	})
	t.Run("reconnect without audio", func(t *testing.T) {
		stop()
		stop = n.publish(t, nodeKey, encoder.Publisher{Source: clip.Only(encoder.Video).Loop()})
		p.Wait(waitTimeout, playing+` && `+video+`.videoWidth === 640`)
		awaitPlayback(t, p, 1)
	})
	t.Run("goodbye", func(t *testing.T) {
		stop()
		p.Wait(waitTimeout, status("This stream has ended"))
	})
	t.Run("new broadcast", func(t *testing.T) {
		stop = n.publish(t, nodeKey, encoder.Publisher{Source: clip.Loop()})
		p.Wait(waitTimeout, playing)
		awaitPlayback(t, p, 1)
		p.Press("a")
		p.Wait(waitTimeout, `document.querySelector('.player.listening')`)
		awaitPlayback(t, p, 1)
	})
}
