//go:build linux

package acceptance

import (
	"bytes"
	"iter"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"shoal/internal/simulate/encoder"
)

// rehearse runs a public stream through a rehearsal, Go live, a break and its end, on one connection.
// No frame of the rehearsal or the break may be served at any time, under either ID.
func (r *privacyRun) rehearse() {
	v := r.create(&modelVideo{privacy: privacyPublic, rehearsal: true})
	newBroadcast := func() *modelBroadcast {
		b := &modelBroadcast{id: uint32(len(r.broadcasts)), startedAt: time.Now().UnixMilli()}
		r.broadcasts, v.broadcasts = append(r.broadcasts, b), append(v.broadcasts, b)
		return b
	}
	secret, public := newBroadcast(), newBroadcast()
	var ready atomic.Bool
	rehearsal := &modelVideo{title: v.title, key: v.key, privacy: privacyPrivate, running: secret, broadcasts: []*modelBroadcast{secret}}
	r.startEncoder(rehearsal, 0, switchSource(r.source(secret), r.source(public), &ready))
	r.startInterpreter(v, secret, switchSource(r.speech(secret), r.speech(public), &ready))

	var preview struct{ UUID, LowLatencyURL string }
	eventually.True(r.t, "the preview", func() bool {
		r.at(r.cluster.nodes[2]).mustCall(http.MethodGet, "/api/v1/shoal/lives/"+v.uuid+"?preview=true", nil, &preview)
		return preview.UUID != v.uuid
	})
	_, token, _ := strings.Cut(preview.LowLatencyURL, "?")
	rehearsal.uuid = preview.UUID
	r.awaitOwner(rehearsal, "?"+token)
	r.postSecretCaption(v, secret)
	r.check(v)
	r.checkRehearsal(v, rehearsal)
	r.awaitLanguage(v, secret, true)
	r.checkOffAirLanguage(v, secret)
	secret.epochs = nil // the broadcast counts its epochs from 1 too

	// From here on the frames may be public, so that it does not matter which keyframe is the first.
	ready.Store(true)
	owner := &probeClient{privacyRun: r, node: r.cluster.nodes[0], video: rehearsal, query: "?" + token}
	eventually.True(r.t, "the second watermark", func() bool { return slices.Contains(probeListed("main.m3u8", partFile)(owner), public) })
	r.awaitLanguage(v, public, true)
	public.startedAt, public.wasPublic, public.disconnect = time.Now().UnixMilli(), true, secret.disconnect
	r.at(r.cluster.nodes[1]).mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.uuid+"/release", nil, nil)
	v.running = public
	r.awaitOwner(v, "")
	r.awaitLanguage(v, public, false)

	route := "/api/v1/shoal/lives/" + v.uuid + "/break"
	r.at(r.cluster.nodes[2]).mustCall(http.MethodPut, route, map[string]any{"message": "Back soon"}, nil)
	r.awaitBreak(v, "Back soon")
	r.postSecretCaption(v, secret)
	eventually.True(r.t, "the language to pause", func() bool {
		return !r.at(r.cluster.nodes[1]).audioChannels(v.uuid, "").Channels[1].Speaking
	})
	for _, b := range []*modelBroadcast{secret, public} {
		ready.Store(b == public)
		eventually.True(r.t, "the preview of the break", func() bool {
			newest := owner.listed("main.m3u8", partFile)
			return newest != nil && slices.Equal(owner.fetch(newest[1]), []*modelBroadcast{b})
		})
		r.awaitLanguage(v, b, true)
		r.checkOffAirLanguage(v, secret)
	}
	r.at(r.cluster.nodes[1]).mustCall(http.MethodDelete, route, nil, nil)
	r.awaitOwner(v, "")
	r.check(v)
	r.stop(v)
}

// awaitBreak waits until every node shows viewers the message, and not the preview that they request.
func (r *privacyRun) awaitBreak(v *modelVideo, message string) {
	for _, n := range r.cluster.nodes {
		c := &probeClient{privacyRun: r, node: n, video: v}
		eventually.True(r.t, "the break", func() bool {
			return bytes.Contains(c.get("/api/v1/shoal/lives/{uuid}?preview=true", ""), []byte(`"breakMessage":"`+message+`"`))
		})
	}
}

// checkRehearsal looks for signs of a running rehearsal, without a token and with the stream's.
func (r *privacyRun) checkRehearsal(v, rehearsal *modelVideo) {
	for i, n := range r.cluster.nodes {
		for _, query := range []string{"", r.ownerQuery(v)} {
			c := &probeClient{privacyRun: r, node: n, video: rehearsal, query: query}
			for _, p := range mediaProbes {
				if !p.thumbnail && len(p.run(c)) > 0 {
					r.t.Errorf("LEAK on node %d: %s exposes the rehearsal", i, p.name)
				}
			}
		}
		c := &probeClient{privacyRun: r, node: n, video: v}
		for path, want := range map[string]string{
			"/api/v1/shoal/lives/{uuid}?preview=true": `"state":"waiting"`,
			"/api/v1/videos/{uuid}":                   `"streamingPlaylists":[]`,
			"/videos/watch/{uuid}":                    `"state":4`,
		} {
			if got := c.get(path, "application/activity+json"); !bytes.Contains(got, []byte(want)) {
				r.t.Errorf("node %d: %s lacks %s: %s", i, path, want, got)
			}
		}
		for _, path := range []string{"master.m3u8", "main.m3u8", "/api/v1/shoal/lives", "/api/v1/videos", "/status-json.xsl", "/feeds/videos.xml"} {
			if got := string(c.get(path, "")); strings.Contains(got, "#EXTM3U") || strings.Contains(got, v.title) {
				r.t.Errorf("LEAK on node %d: %s shows the rehearsal: %s", i, path, got)
			}
		}
	}
}

// switchSource yields the packets of first, and those of second once ready is set. Both must have
// the same timing.
func switchSource(first, second iter.Seq[encoder.Packet], ready *atomic.Bool) iter.Seq[encoder.Packet] {
	return func(yield func(encoder.Packet) bool) {
		next, stop := iter.Pull(second)
		defer stop()
		for p := range first {
			if other, _ := next(); ready.Load() {
				p = other
			}
			if !yield(p) {
				return
			}
		}
	}
}
