//go:build linux

//shoal:test playback

package acceptance

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"
	"github.com/pion/rtp"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/whepclient"
)

type audioChannel struct {
	Code, Stream, WHEPURL string
	Speaking              bool
}

type audioChannels struct {
	State, BreakMessage string
	Channels            []audioChannel
}

func languageList(languages ...map[string]any) map[string]any {
	return map[string]any{"languages": languages}
}

// setLanguage makes a language the stream's only one, and returns its new key.
func (h *site) setLanguage(uuid, code string) string {
	h.Helper()
	var reply struct {
		Value struct{ Languages []struct{ Key string } }
	}
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+uuid+"/languages", languageList(map[string]any{"code": code, "resetKey": true}), &reply)
	return reply.Value.Languages[0].Key
}

func (h *site) audioChannels(uuid, query string) (all audioChannels) {
	h.Helper()
	h.mustCall(http.MethodGet, "/api/v1/shoal/lives/"+uuid+"/audio"+query, nil, &all)
	return all
}

// awaitInterpreter returns a stream's last channel once it has its own source.
func (h *site) awaitInterpreter(uuid, query string) (c audioChannel) {
	h.Helper()
	h.waitFor("the interpreter speaks", func() bool {
		all := h.audioChannels(uuid, query).Channels
		c = all[len(all)-1]
		return c.Speaking && c.Stream != uuid
	})
	return c
}

// listenTo returns a WHEP client that is receiving audio.
func (h *site) listenTo(c audioChannel) (client *whepclient.Client) {
	h.Helper()
	h.waitFor("the listener is admitted", func() bool {
		client, _ = whepclient.Dial(h.Context(), h.node.URL(c.WHEPURL), whepclient.Options{NoVideo: true})
		return client != nil
	})
	h.Cleanup(client.Close)
	h.awaitAudio(client)
	return client
}

func (h *site) awaitAudio(c *whepclient.Client) {
	h.Helper()
	before := len(c.Audio.Packets())
	h.waitFor("audio arrives", func() bool { return len(c.Audio.Packets()) > before+10 })
}

// listenerCrowd is the number of listeners from which a node joins their packets.
const listenerCrowd = 20

// TestListenerCrowd follows one listener while a crowd arrives and leaves.
func TestListenerCrowd(t *testing.T) {
	parallel(t, 5*time.Second)
	h := newSite(t, whepOptions())
	uuid, key := h.publishInterpreted()
	runPublisher(t, &encoder.Publisher{URL: h.node.Server() + "/" + key, Source: speechSource(t, new(atomic.Int64))})
	channel := h.awaitInterpreter(uuid, "")
	listener := h.listenTo(channel)
	awaitFrames := func(frames int64) {
		seen := len(listener.Audio.Packets())
		h.waitFor(fmt.Sprintf("a packet has %d frames", frames), func() bool {
			return slices.ContainsFunc(listener.Audio.Packets()[seen:], func(p *rtp.Packet) bool { return opus.PacketDuration2(p.Payload) == frames*960 })
		})
	}
	awaitFrames(1)
	crowd := dialCrowd(h, h.node.URL(channel.WHEPURL), listenerCrowd-1, whepclient.Options{NoVideo: true, Discard: true})
	awaitFrames(2)
	crowd[0].Close()
	awaitFrames(1)
	packets := listener.Audio.Packets()
	for i, p := range packets[1:] {
		if step, want := p.Timestamp-packets[i].Timestamp, opus.PacketDuration2(packets[i].Payload); int64(step) != want {
			t.Errorf("packet %d has %d samples, but the next starts after %d", i, want, step)
		}
	}
}

// TestLanguageLifecycle follows one listener through a break, a handover, a revoked link and the end.
func TestLanguageLifecycle(t *testing.T) {
	parallel(t, 10*time.Second)
	h := newSite(t, node.Options{Args: []string{"--webrtc", "127.0.0.1:0"}})
	guest := h.node.Anonymous()
	v, in := h.createLive("Keynote", nil)
	route := "/api/v1/shoal/lives/" + v.UUID
	fr := map[string]any{"code": "fr"}
	for _, bad := range [][]map[string]any{
		{},
		{{"code": "French"}},
		{fr, fr},
		slices.Repeat([]map[string]any{fr}, 13),
		{{"code": "fr", "name": strings.Repeat("x", 41)}},
		{{"code": "fr", "input": map[string]any{"node": "unknown", "audio": "card", "channels": "left"}}},
	} {
		h.expectStatus(h.Account, http.StatusBadRequest, http.MethodPut, route+"/languages", languageList(bad...))
	}
	key := h.setLanguage(v.UUID, "fr")
	h.expectStatus(guest, http.StatusUnauthorized, http.MethodGet, route+"/languages", nil)
	h.expectStatus(guest, http.StatusNotFound, http.MethodPost, "/api/v1/shoal/interpreter", map[string]any{"key": in.Key})

	// The clip also has video, which a language drops.
	interpret := func() (disconnected func() bool) {
		p := &encoder.Publisher{URL: in.URL + "/" + key, Source: enhancedClip(t, "h265-opus").Loop()}
		done := make(chan error, 1)
		go func() { done <- p.Run(t.Context()) }()
		return func() bool { return len(done) > 0 }
	}
	first := interpret()
	soundCheck := h.awaitInterpreter(v.UUID, "?preview=true")
	h.listenTo(soundCheck).Close()
	if got := h.audioChannels(v.UUID, ""); got.State != "waiting" || got.Channels[1].Stream != "" {
		t.Errorf("before the broadcast: %+v", got)
	}

	runPublisher(t, &encoder.Publisher{URL: in.address(), Source: clip(t, "25 small").Loop()})
	channel := h.awaitInterpreter(v.UUID, "")
	listener := h.listenTo(channel)
	h.waitFor("a playlist without video", func() bool {
		_, body, _ := h.node.Get(t.Context(), h.node.URL("/static/streaming-playlists/hls/"+channel.Stream+"/master.m3u8"))
		return bytes.Contains(body, []byte(`CODECS="opus"`))
	})
	h.waitFor("the listener counts for the only listed stream", func() bool {
		var list struct{ Lives []struct{ Viewers int } }
		h.mustCall(http.MethodGet, "/api/v1/shoal/lives", nil, &list)
		return len(list.Lives) == 1 && list.Lives[0].Viewers == 1
	})

	h.mustCall(http.MethodPut, route+"/break", map[string]any{"message": "Coffee"}, nil)
	h.waitFor("the language pauses", func() bool {
		got := h.audioChannels(v.UUID, "")
		return got.State == "break" && got.BreakMessage == "Coffee" && !got.Channels[1].Speaking
	})
	h.mustCall(http.MethodDelete, route+"/break", nil, nil)
	h.awaitInterpreter(v.UUID, "")
	h.awaitAudio(listener)

	second := interpret()
	h.waitFor("the first interpreter is replaced", first)
	h.awaitAudio(listener)

	revoked := key
	key = h.setLanguage(v.UUID, "fr")
	h.waitFor("the revoked interpreter is disconnected", second)
	h.expectStatus(guest, http.StatusNotFound, http.MethodPost, "/api/v1/shoal/interpreter", map[string]any{"key": revoked})
	interpret()
	h.awaitAudio(listener)

	// The room's own feed replaces the encoder's audio.
	key = h.setLanguage(v.UUID, "room")
	h.waitFor("the listener of the removed language is disconnected", listener.Closed)
	if got := h.audioChannels(v.UUID, "").Channels; len(got) != 1 || got[0].Stream != v.UUID {
		t.Errorf("without a feed, the room's sound is %+v, want the stream's audio", got)
	}
	feed := interpret()
	anonymous := h.listenTo(h.awaitInterpreter(v.UUID, ""))

	h.mustCall(http.MethodPut, "/api/v1/videos/"+v.UUID, privacyFields(privacyPrivate), nil)
	listener = h.listenTo(h.awaitInterpreter(v.UUID, ""))
	h.waitFor("the listener without a token is disconnected", anonymous.Closed)

	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)
	h.waitFor("the end disconnects everyone", func() bool { return feed() && listener.Closed() })
}
