//go:build linux

package acceptance

import (
	"fmt"
	"io"
	"iter"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/moqclient"
	"shoal/internal/testkit/testenv"
	"shoal/internal/testkit/whepclient"
)

// TestPrivacyWithdrawal takes away access that viewers already have, and runs mediaProbes on every node.
func TestPrivacyWithdrawal(t *testing.T) {
	parallel(t, 15*time.Second)
	r := newPrivacyRun(t, 1)
	r.revokeUsers()
	r.withdrawReplay()
}

// playbackProbes omits thumbnails, because a private stream has none and a trim removes them.
var playbackProbes = slices.DeleteFunc(slices.Clone(mediaProbes), func(p mediaProbe) bool { return p.thumbnail })

// revokeUsers blocks, deletes and demotes moderators, and removes a crew member, while each
// watches a private stream on another node.
func (r *privacyRun) revokeUsers() {
	v := r.create(&modelVideo{privacy: privacyPrivate, permanent: true})
	v.running = r.newBroadcast(v)
	r.connect(v, 0)
	v.running.disconnect(false)
	r.awaitEnd(v)
	v.running = r.newBroadcast(v)
	r.connect(v, 0)
	var streaming, replaying []*probeClient
	var revoke []func()
	for i, call := range []struct {
		method, path string
		body         any
	}{{http.MethodPost, "/block", map[string]any{}}, {http.MethodDelete, "", nil}, {http.MethodPut, "", map[string]any{"role": 2}}} {
		name, n := fmt.Sprint("moderator", i), r.cluster.nodes[i]
		var created struct{ User struct{ ID int } }
		r.at(n).mustCall(http.MethodPost, "/api/v1/users", map[string]any{
			"username": name, "email": name + "@example.org", "password": streamPassword, "role": 1, "videoQuota": -1, "videoQuotaDaily": -1,
		}, &created)
		account, err := n.LogIn(waitContext(r.t), name, streamPassword)
		assert.NoError(r.t, err)
		client := func(v *modelVideo) *probeClient {
			var token struct{ Files struct{ Token string } }
			assert.NoError(r.t, account.Call(waitContext(r.t), http.MethodPost, "/api/v1/videos/"+v.uuid+"/token", nil, &token))
			return &probeClient{privacyRun: r, node: n, video: v, query: "?videoFileToken=" + token.Files.Token}
		}
		streaming, replaying = append(streaming, client(v)), append(replaying, client(v.lastReplay))
		revoke = append(revoke, func() {
			r.at(r.cluster.nodes[(i+1)%3]).mustCall(call.method, fmt.Sprint("/api/v1/users/", created.User.ID, call.path), call.body, nil)
		})
	}
	r.advanceCrew()
	r.advanceCrew()
	streaming = append(streaming, &probeClient{privacyRun: r, node: r.cluster.nodes[2], video: v, query: r.crew.tokens[v]})
	revoke = append(revoke, r.advanceCrew)
	for _, p := range playbackProbes {
		c := replaying[1]
		if p.live {
			c = streaming[1]
		}
		switch {
		case strings.HasPrefix(p.name, "CDN"):
			if len(p.run(c)) > 0 {
				r.t.Errorf("LEAK: %s accepts a token, so a proxy could cache a private stream", p.name)
			}
		case p.name != "mesh" && p.name != "relay": // they never carry a private stream
			eventually.True(r.t, p.name+" with a token", func() bool { return len(p.run(c)) > 0 })
		}
	}
	var sessions []map[string]func() bool
	for _, c := range streaming {
		sessions = append(sessions, c.openSessions())
	}
	for i := range revoke {
		for transport, ended := range sessions[i] {
			if ended() {
				r.t.Errorf("the %s session of user %d ended too early", transport, i)
			}
		}
		began := time.Now()
		revoke[i]()
		for transport, ended := range sessions[i] {
			eventually.True(r.t, fmt.Sprintf("the end of user %d's %s session", i, transport), ended)
		}
		testenv.Within(r.t, "ending the sessions", time.Since(began), 10*time.Second)
	}
	r.awaitReplication()
	for _, c := range slices.Concat(streaming, replaying) {
		for i, n := range r.cluster.nodes {
			c.node = n
			for _, p := range playbackProbes {
				if len(p.run(c)) > 0 {
					r.t.Errorf("LEAK on node %d: %s of %s accepts a revoked token", i, p.name, c.video.title)
				}
			}
			if c.get("/api/v1/shoal/lives/{uuid}", "") != nil {
				r.t.Errorf("LEAK on node %d: the API accepts a revoked token", i)
			}
		}
	}
	v.running.disconnect(false)
}

// openSessions plays the stream on every protocol that keeps a connection open. The functions
// report whether the server has ended the session.
func (c *probeClient) openSessions() map[string]func() bool {
	ended := map[string]func() bool{}
	playing := func(transport string, video func() []byte, hasEnded func() bool) {
		eventually.True(c.t, transport+" media", func() bool { return len(video()) > 0 })
		ended[transport] = hasEnded
	}
	whep, err := whepclient.Dial(c.t.Context(), c.node.URL("/whep/"+c.video.uuid+c.query), whepclient.Options{NoAudio: true})
	assert.NoError(c.t, err)
	c.t.Cleanup(whep.Close)
	playing("WHEP", whep.Video.H264, whep.Closed)
	for scheme, listener := range map[string]string{"https": "webtransport", "ws": "http"} {
		moq, err := moqclient.Dial(c.t.Context(), scheme+"://"+listenerAddress(c.t, c.node, listener)+"/moq/"+c.video.uuid+c.query)
		assert.NoError(c.t, err)
		c.t.Cleanup(moq.Close)
		playing("moq "+scheme, videoOf(moq), func() bool { return moq.CloseReason() != "" })
	}
	rtsp, status := playRTSP(c.t, playURL(c.t, c.node, "", c.video.uuid)+c.query)
	radio, conn := dialListen(c.t, c.node.URL("/listen/"+c.video.uuid+c.query), "")
	if rtsp == nil || radio == nil {
		c.t.Fatalf("RTSP status %d, radio response %v", status, radio)
	}
	c.t.Cleanup(func() { rtsp.Close(); _ = conn.Close() })
	playing("RTSP", rtsp.video, rtsp.closed)
	var radioEnded atomic.Bool
	go func() { _, _ = io.Copy(io.Discard, radio.Body); radioEnded.Store(true) }()
	ended["radio"] = radioEnded.Load
	ended["captions"] = readCaptions(c.t, c.node, c.video.uuid, c.query).ended.Load
	return ended
}

// withdrawReplay trims, restricts and deletes the replay that a running public stream has just
// rolled over into.
func (r *privacyRun) withdrawReplay() {
	v := r.create(&modelVideo{privacy: privacyPublic, permanent: true})
	h := r.at(r.cluster.nodes[0])
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+v.uuid+"/rollover", map[string]any{"minutes": 1}, nil)
	removed := r.newBroadcast(v)
	v.running = r.newBroadcast(v)
	r.startEncoder(v, 0, fastMinute(r.source(v.running), r.source(removed)))
	r.awaitOwner(v, "")
	v.running.files = nil // they may have either watermark
	var replay string
	eventually.True(r.t, "the rollover", func() bool {
		sessions := h.sessions(v.uuid)
		if sessions[0].Replay != nil {
			replay = sessions[0].Replay.UUID
		}
		return replay != ""
	})
	// The oldest and the newest segment of the removed part stand for all.
	c := &probeClient{privacyRun: r, node: h.node, video: v}
	var names []string
	for _, m := range segmentFile.FindAllSubmatch(c.get("dvr-main.m3u8", ""), -1) {
		if slices.Equal(c.fetch(string(m[1])), []*modelBroadcast{removed}) {
			names = append(names, string(m[1]))
		}
	}
	if len(names) < 2 {
		r.t.Fatalf("the rewind playlist has only %v of the replay", names)
	}
	for _, name := range []string{names[0], names[len(names)-1]} {
		stem := strings.TrimSuffix(strings.TrimPrefix(name, "main"), ".mp4")
		removed.files = append(removed.files, name, "main"+stem+".0.mp4", "main"+stem+"x2.mp4", "audio"+stem+".mp4", "90p"+stem+".mp4")
	}

	change := func(method, path string, body any) func() {
		return func() {
			eventually.True(r.t, method+" "+path, func() bool { return h.Call(waitContext(r.t), method, path, body, nil) == nil })
			r.awaitReplication()
		}
	}
	video, trim := "/api/v1/videos/"+replay, "/api/v1/shoal/videos/"+replay+"/trim"
	for turn, step := range []struct {
		name           string
		show, withdraw func()
	}{
		{"trimmed", func() {}, change(http.MethodPut, trim, map[string]any{"start": 0, "end": 6000})},
		{"private", change(http.MethodPut, trim, map[string]any{"start": 0, "end": 0}), change(http.MethodPut, video, privacyFields(privacyPrivate))},
		{"deleted", change(http.MethodPut, video, privacyFields(privacyPublic)), change(http.MethodDelete, video, nil)},
	} {
		step.show()
		for _, c.node = range r.cluster.nodes {
			eventually.True(r.t, "the replay's segments", func() bool { return slices.Contains(probeKnownFiles(c), removed) })
		}
		r.t.Log("the replay is", step.name)
		step.withdraw()
		for i, n := range r.cluster.nodes {
			c.node = n
			for _, index := range []string{"main.m3u8", "classic-main.m3u8", "dvr-main.m3u8", "segments-sha256.json"} {
				if strings.Contains(string(c.get(index, "")), names[len(names)-1]) {
					r.t.Errorf("LEAK on node %d: %s lists the %s replay", i, index, step.name)
				}
			}
			if i == turn { // the stream must keep playing on every protocol
				c.checkMedia(i, playbackProbes)
			} else if slices.Contains(probeKnownFiles(c), removed) {
				r.t.Errorf("LEAK on node %d: segments of the %s replay are served", i, step.name)
			}
		}
	}
}

// fastMinute yields the packets of outer, but those of inner from 10 to 58 s. The first 64 s take 4 s.
func fastMinute(outer, inner iter.Seq[encoder.Packet]) iter.Seq[encoder.Packet] {
	const fast, speed = 64 * time.Second, 16
	var useInner atomic.Bool
	return func(yield func(encoder.Packet) bool) {
		for p := range switchSource(outer, inner, &useInner) {
			useInner.Store(p.Due > 8*time.Second && p.Due < 55*time.Second) // Due is 2.5 s early
			if p.Due -= min(p.Due, fast) * (speed - 1) / speed; !yield(p) {
				return
			}
		}
	}
}
