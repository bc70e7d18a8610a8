//go:build linux

package acceptance

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/node"
)

// TestWHIPTakesOverWithMedia posts offers for streams that have a source, to the ingest node and to
// another node. That source must stay on the air until the new one sends media.
func TestWHIPTakesOverWithMedia(t *testing.T) {
	parallel(t, 15*time.Second)
	opus := clips.File(t, noiseInput+"-c:a libopus -b:a 32k -compression_level 0 clip.ogg")
	h := newSite(t, radioOptions("--webrtc", "127.0.0.1:0"))
	second := node.Start(t, node.Options{Args: []string{"--webrtc", "127.0.0.1:0"}})
	second.Join(waitContext(t), h.node, "media")
	other := &site{T: t, Account: h.At(second), node: second}

	offer := func(at *site, key string, want int) *whipClient {
		t.Helper()
		client := at.offerWHIP(key)
		if client.status != want {
			t.Fatalf("the offer got %d %s, want %d", client.status, client.answer, want)
		}
		return client
	}
	// A node logs each source that it puts on the air.
	sources := func() int { return strings.Count(h.node.Log()+second.Log(), "rehearsal=false") }
	takeOver := func(at *site, key string) {
		t.Helper()
		before := sources()
		client := offer(at, key, http.StatusCreated)
		h.sleep(500 * time.Millisecond)
		if sources() != before {
			t.Fatalf("the offer alone replaced the source:\n%s", at.node.Log())
		}
		client.send(opus)
		h.waitFor("the WHIP source takes over", func() bool { return sources() > before })
	}
	publish := func(url string) {
		runPublisher(t, &encoder.Publisher{URL: url, Source: clip(t, "25 small").Loop()})
	}

	v, in := h.createLive("Keynote", nil)
	publish(in.address())
	h.awaitPlayable(v.UUID)
	other.awaitPlayable(v.UUID)
	for _, at := range []*site{h, other} {
		offer(at, "wrong-key-0123456789", http.StatusUnauthorized)
		offer(at, in.Key, http.StatusConflict)
	}
	h.mustCall(http.MethodPut, "/api/v1/videos/live/"+v.UUID, map[string]any{"takeover": 1}, nil)
	takeOver(h, in.Key)
	other.waitFor("the other node has the setting", func() bool { return other.offerWHIP(in.Key).status == http.StatusCreated })
	takeOver(other, in.Key)
	other.awaitRecorded(v.UUID, 1)

	interpreter := h.setLanguage(v.UUID, "fr")
	offer(h, interpreter, http.StatusCreated).send(opus)
	h.awaitInterpreter(v.UUID, "")
	takeOver(h, interpreter)

	station := h.startStation()
	var anna struct{ Password string }
	h.mustCall(http.MethodPost, station+"/presenters", map[string]any{"name": "Anna"}, &anna)
	takeOver(h, anna.Password)
	h.awaitRecorded(filepath.Base(station), 1)
}
