//go:build linux

//shoal:test playback

package acceptance

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/moqclient"
	"shoal/internal/testkit/testenv"
)

// stockPlayerPage restricts the browser to one protocol, and counts painted frames and decoded audio.
const stockPlayerPage = `<!doctype html><meta charset=utf-8><script>
const only = location.search.slice(1), seen = window.seen = {frames: 0, audio: 0};
if (only === 'websocket') delete window.WebTransport;
else {
	delete window.WebSocket, delete window.WebSocketStream;
	WebTransport = class extends WebTransport {
		constructor(url, options) { super(url, {...options, protocols: options.protocols.filter(p => p === only)}); }
	};
}
const draw = CanvasRenderingContext2D.prototype.drawImage;
CanvasRenderingContext2D.prototype.drawImage = function (...args) { seen.frames++; draw.apply(this, args); };
AudioDecoder = class extends AudioDecoder {
	constructor(init) { super({...init, output(data) { seen.audio++; init.output(data); }}); }
};
</script><moq-watch url="URL" name="live.hang"><canvas></canvas></moq-watch><script type=module src=/watch.js></script>`

// crowdPush opens enough sessions for the node to send frames in batches.
func crowdPush(h *site) {
	for range 20 {
		c, err := moqclient.Dial(h.Context(), "ws"+strings.TrimPrefix(h.node.URL("/moq/"+h.node.ID("stage")), "http"))
		assert.NoError(h, err)
		h.Cleanup(c.Close)
	}
}

// TestMoQStockPlayer plays with an unmodified @moq/watch, also in a crowd and across encoder reconnects.
func TestMoQStockPlayer(t *testing.T) {
	testenv.SoakOnly(t)
	bundler := exec.CommandContext(t.Context(), "node_modules/.bin/esbuild", "--bundle", "--format=esm", "@moq/watch/element")
	bundler.Dir, bundler.Stderr = testenv.Path("internal/web"), t.Output()
	script, err := bundler.Output()
	assert.NoError(t, err)
	h := newSite(t, moqOptions())
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/watch.js" {
			w.Header().Set("Content-Type", "text/javascript")
			_, _ = w.Write(script)
			return
		}
		_, _ = io.WriteString(w, strings.Replace(stockPlayerPage, "URL", h.node.URL("/moq/"+h.node.ID("stage")), 1))
	}))
	t.Cleanup(site.Close)
	publish := func(name string) func() {
		return runPublisher(t, &encoder.Publisher{URL: h.node.PublishURL("stage"), Source: clip(t, name).Loop(), Abort: true})
	}
	drop := publish("25 small")
	h.awaitPlayable(h.node.ID("stage"))
	p := pushBrowser(t).Open(t, smallWindow)
	plays := func(what string) {
		t.Helper()
		p.Do(`seen.frames = seen.audio = 0`)
		p.Wait(waitTimeout, fmt.Sprintf(`seen.frames > %d && seen.audio > 50 /* %s */`, 2*paintedFrameRate, what))
	}
	for _, protocol := range []string{"websocket", "moq-lite-03", "moq-lite-04", "moq-lite-05"} {
		p.Goto(site.URL + "/?" + protocol)
		plays(protocol)
	}
	crowdPush(h)
	for _, protocol := range []string{"websocket", "moq-lite-05"} {
		p.Goto(site.URL + "/?" + protocol)
		plays("in batches over " + protocol)
	}
	for _, name := range []string{"25 small", "25 closed B"} {
		drop()
		drop = publish(name)
		plays("after reconnecting with " + name)
	}
	keepScreenshot(t, "moq-watch.png", p)
	t.Logf("console: %q", p.Errors())
}
