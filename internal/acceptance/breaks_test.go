//go:build linux

package acceptance

import (
	"net/http"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

type eventState struct {
	State                        string
	Rehearsing, RehearsalRunning bool
	Live                         struct{ OnBreak bool }
	Recording                    struct{ Seconds float64 }
}

func (h *site) awaitEvent(uuid, what string, match func(eventState) bool) (s eventState) {
	h.Helper()
	h.waitFor(what, func() bool {
		s = eventState{}
		return h.Call(waitContext(h.T), http.MethodGet, "/api/v1/shoal/studio/"+uuid, nil, &s) == nil && match(s)
	})
	return s
}

func isRehearsing(s eventState) bool { return s.RehearsalRunning }
func isOnBreak(s eventState) bool    { return s.Live.OnBreak }

// pause starts a break, and waits until the encoder is off the air.
func (h *site) pause(uuid string) {
	h.Helper()
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+uuid+"/break", map[string]any{"message": ""}, nil)
	h.awaitEvent(uuid, "the break", func(s eventState) bool { return isOnBreak(s) && isRehearsing(s) })
}

func (h *site) resume(uuid string) {
	h.Helper()
	h.mustCall(http.MethodDelete, "/api/v1/shoal/lives/"+uuid+"/break", nil, nil)
	h.awaitEvent(uuid, "the end of the break", func(s eventState) bool { return s.State == "live" })
}

// TestPermanentRehearsal checks that a restream waits for Go live, and that a permanent stream
// returns to rehearsal when its break runs out.
func TestPermanentRehearsal(t *testing.T) {
	parallel(t, 15*time.Second)
	h := newSite(t, node.Options{})
	target, targetIn := h.createLive("Restream target", map[string]any{"permanentLive": true, "saveReplay": false})
	v, in := h.createLive("Weekly", map[string]any{"permanentLive": true, "rehearsal": true, "absenceTimeout": 900})
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+v.UUID+"/restream", map[string]any{"targets": []restreamTarget{{URL: targetIn.address()}}}, nil)
	h.mustCall(http.MethodPost, "/api/v1/shoal/webhooks", map[string]any{"name": "Start", "url": h.node.URL("/healthz"), "events": []string{"stream.started"}}, nil)
	encoder, err := startFFmpeg(t, "25", in.address())
	assert.NoError(t, err)
	h.waitFor("the rehearsal has run for a while", func() bool {
		var s struct{ Samples []any }
		h.mustCall(http.MethodGet, "/api/v1/shoal/studio/"+v.UUID, nil, &s)
		return len(s.Samples) >= 3
	})
	if a, b := len(h.sessions(v.UUID)), len(h.sessions(target.UUID)); a+b > 0 {
		t.Fatalf("the rehearsal started %d broadcasts and %d restreams", a, b)
	}
	var hooks struct{ Webhooks []struct{ Deliveries []any } }
	if h.mustCall(http.MethodGet, "/api/v1/shoal/webhooks", nil, &hooks); len(hooks.Webhooks[0].Deliveries) > 0 {
		t.Errorf("the rehearsal sent webhooks: %v", hooks)
	}
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/release", nil, nil)
	h.awaitPlayable(target.UUID)
	h.expectStatus(h.Account, http.StatusConflict, http.MethodDelete, "/api/v1/shoal/studio/"+v.UUID+"/release", nil)
	h.stopEncoder(encoder)
	h.awaitEvent(v.UUID, "a break", isOnBreak)
	h.mustCall(http.MethodPut, "/api/v1/videos/live/"+v.UUID, map[string]any{"absenceTimeout": 1}, nil)
	h.awaitEvent(v.UUID, "the end", func(s eventState) bool { return s.Rehearsing })

	_, err = startFFmpeg(t, "25", in.address())
	assert.NoError(t, err)
	h.awaitEvent(v.UUID, "next week's rehearsal", isRehearsing)
	if all := h.sessions(v.UUID); len(all) != 1 || all[0].Replay == nil {
		t.Errorf("broadcasts: %+v; want one with a replay", all)
	}
}

// TestBreaksInCluster loses the ingest node during a rehearsal and during a break, and restarts
// another during the next break. Each break outlasts the grace period.
func TestBreaksInCluster(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 60*time.Second)
	grace := []string{"--broadcast.grace", "1s"}
	c := &cluster{t: t}
	for _, name := range []string{"n0", "n1", "n2"} {
		n := node.Start(t, node.Options{Args: append([]string{"--cluster.name", name}, grace...)})
		c.nodes, c.data = append(c.nodes, n), append(c.data, n.Data)
	}
	c.joinAll()
	owner := logInAsRoot(t, c.nodes[0])
	at := func(i int) *site { return &site{T: t, Account: owner.At(c.nodes[i]), node: c.nodes[i]} }
	v, in := owner.createLive("Gala", map[string]any{"rehearsal": true, "absenceTimeout": 900})
	c.awaitConverged()
	connect := func(i int) *program {
		p, err := startFFmpeg(t, "25", c.nodes[i].Server()+"/"+in.Key)
		assert.NoError(t, err)
		return p
	}
	var sent time.Duration
	send := func(i int, p *program) {
		began := time.Now()
		at(i).sleep(5 * time.Second)
		at(i).stopEncoder(p)
		sent += time.Since(began)
		for _, j := range c.running() {
			at(j).awaitEvent(v.UUID, "a break", isOnBreak)
		}
	}
	isLive := func(s eventState) bool { return s.State == "live" }

	connect(0)
	at(1).awaitEvent(v.UUID, "the rehearsal", isRehearsing)
	c.kill(0)
	c.leader()
	p := connect(1)
	at(1).awaitEvent(v.UUID, "the rehearsal continues", isRehearsing)
	c.restart(0, grace...)
	c.awaitConverged()
	at(2).mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/release", nil, nil)
	at(1).awaitEvent(v.UUID, "live", isLive)
	send(1, p)

	c.kill(1)
	at(2).sleep(12 * time.Second)
	at(2).awaitEvent(v.UUID, "the break continues", isOnBreak)
	p = connect(2)
	at(2).awaitEvent(v.UUID, "live", isLive)
	c.restart(1, grace...)
	send(2, p)

	c.nodes[2].Stop()
	c.restart(2, grace...)
	at(2).sleep(8 * time.Second)
	for i := range c.nodes {
		c.await(waitContext(t), "viewers see the break", func() error { return c.nodes[i].AwaitState(waitContext(t), v.UUID, node.Interrupted) })
	}
	p = connect(0)
	at(0).awaitEvent(v.UUID, "live", isLive)
	send(0, p)

	at(1).mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)
	var length time.Duration
	at(1).waitFor("the replay has all three parts", func() bool {
		replay := at(1).video(v.UUID)
		if !isReplay(replay) {
			return false
		}
		length, _, _ = mediacheck.Duration(waitContext(t), replay.StreamingPlaylists[0].Files[0].Download)
		return length > sent-3*time.Second
	})
	t.Logf("sent at least %v; the replay has %v", sent, length)
}

// TestPauseInCluster loses the ingest node while the owner has paused the broadcast, and then ends
// the broadcast during another pause. Neither may put the encoder on the air.
func TestPauseInCluster(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 40*time.Second)
	c := &cluster{t: t}
	for _, name := range []string{"n0", "n1", "n2"} {
		n := node.Start(t, node.Options{Args: []string{"--cluster.name", name, "--broadcast.grace", "1s"}})
		c.nodes, c.data = append(c.nodes, n), append(c.data, n.Data)
	}
	c.joinAll()
	owner := logInAsRoot(t, c.nodes[0])
	h := &site{T: t, Account: owner.At(c.nodes[2]), node: c.nodes[2]}
	v, in := owner.createLive("Weekly", map[string]any{"permanentLive": true})
	c.awaitConverged()
	_, err := startFFmpeg(t, "25", in.address())
	assert.NoError(t, err)
	h.awaitEvent(v.UUID, "a recording", func(s eventState) bool { return s.Recording.Seconds >= 2 })
	h.pause(v.UUID)

	c.kill(0)
	c.leader()
	h.sleep(12 * time.Second) // longer than the grace period
	encoder, err := startFFmpeg(t, "25", c.nodes[1].Server()+"/"+in.Key)
	assert.NoError(t, err)
	h.awaitEvent(v.UUID, "the break continues", func(s eventState) bool { return isOnBreak(s) && isRehearsing(s) })
	h.resume(v.UUID)
	h.awaitPlayable(v.UUID)
	h.pause(v.UUID)

	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)
	select {
	case <-encoder.ended:
	case <-time.After(waitTimeout):
		t.Error("the encoder is still connected")
	}
	if all := h.sessions(v.UUID); len(all) != 1 || all[0].Replay == nil {
		t.Errorf("broadcasts: %+v; want one with a replay", all)
	}
}
