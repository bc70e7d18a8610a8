package app_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/federation/rest/shape"
	"shoal/firmware/update"
	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/config"
	"shoal/internal/network/control"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/updatetest"
)

const updatesAPI = "/api/v1/shoal/appliance/updates"

// rolloutNode is a cluster node that can be rebooted. Its board is nil if it is not an appliance.
type rolloutNode struct {
	t      *testing.T
	client *http.Client
	board  *updatetest.Board
	cfg    *config.Config
	node   *app.Node
	stop   func()
	clock  wrongClock
	// options may be changed before a start, which adds the version, the log and the clock.
	options app.Options
}

func startRolloutNode(t *testing.T, client *http.Client, name string, board *updatetest.Board, flags ...string) *rolloutNode {
	flags = append(flags, "--cluster.listen", "127.0.0.1:0", "--cluster.name", name)
	if board != nil {
		board.Boot()
		flags = append(flags, "--appliance.helper", board.Socket)
	}
	n := &rolloutNode{t: t, client: client, board: board, cfg: apptest.Config(t, flags...)}
	n.start()
	t.Cleanup(func() { n.stop() })
	return n
}

func (n *rolloutNode) start() {
	log := slog.New(slog.NewTextHandler(n.t.Output(), nil)).With("test_node", n.cfg.Cluster.Name)
	o := n.options
	o.Version, o.Log, o.Now = "test", log, n.clock.now
	o.IsClockCorrect = func() bool { return true }
	started, err := app.New(n.t.Context(), n.cfg, o)
	assert.NoError(n.t, err)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- started.Run(ctx) }()
	n.node, n.stop = started, sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil && !errors.Is(err, app.ErrRestart) {
			n.t.Error(err)
		}
	})
	n.call(http.MethodGet, "/healthz", "", nil)
}

func (n *rolloutNode) join(founder *rolloutNode) {
	token, err := control.Dial(founder.cfg.Data).Token(n.t.Context(), control.TokenRequest{})
	assert.NoError(n.t, err)
	assert.NoError(n.t, control.Dial(n.cfg.Data).Join(n.t.Context(), control.JoinRequest{Token: token.Token, Addresses: token.Addresses}))
	n.stop()
	n.start()
}

// reboot waits until the helper requests a reboot, and performs it. broken is the number of boots
// that fail before the helper starts.
func (n *rolloutNode) reboot(broken int) {
	n.t.Helper()
	n.board.AwaitReboot()
	n.stop()
	for range broken {
		n.board.BootWithoutHelper()
	}
	n.board.Boot()
	n.start()
}

// call returns the status and the error code of a request, such as "409 update_busy".
func (n *rolloutNode) call(method, path, body string, reply any) string {
	res, text, err := node.NewAccount(n.url(""), n.client).Do(n.t.Context(), method, path, node.JSON(body))
	if err != nil {
		return err.Error()
	}
	var problem struct{ Code string }
	if res.StatusCode >= 400 {
		reply = &problem
	}
	_ = json.NewDecoder(bytes.NewReader(text)).Decode(reply)
	return strings.TrimSpace(fmt.Sprint(res.StatusCode, " ", problem.Code))
}

// callOnline repeats a request while it is refused because a node is offline. On a busy machine, a
// node can miss its heartbeats for a moment.
func (n *rolloutNode) callOnline(method, path, body string, reply any) string {
	var got string
	assert.Poller{Timeout: time.Minute, Interval: 100 * time.Millisecond}.Wait(func() bool {
		if got != "" {
			assert.LogRetry(n.t, "a request that needs all nodes", got)
		}
		got = n.call(method, path, body, reply)
		return got != "409 update_node_offline"
	})
	return got
}

func (n *rolloutNode) expect(want, method, path, body string, reply any) {
	n.t.Helper()
	if got := n.callOnline(method, path, body, reply); got != want {
		n.t.Fatalf("%s %s: got %s, want %s", method, path, got, want)
	}
}

// awaitUpdates waits until a summary of the admin page's data contains every part.
func (n *rolloutNode) awaitUpdates(parts ...string) (u shape.Updates) {
	n.t.Helper()
	eventually.NoError(n.t, strings.Join(parts, " and "), func() error {
		u = shape.Updates{}
		summary := n.call(http.MethodGet, updatesAPI, "", &u)
		summary += fmt.Sprintf(" streaming=%t", u.Streaming)
		for _, m := range u.Nodes {
			summary += fmt.Sprintf(" %s=%s/%s/%s;", m.Name, m.Status, m.Version, m.Waiting)
		}
		if r := u.Rollout; r != nil {
			summary += " rollout=" + r.State
			for _, s := range r.Steps {
				if summary += " " + s.Name + ":" + s.State; s.Error != nil {
					summary += "(" + s.Error.Code + ")"
				}
			}
		}
		for _, part := range parts {
			if !strings.Contains(summary, part) {
				return errors.New(summary)
			}
		}
		return nil
	})
	return u
}

// A board without the Internet or a DNS record has no public certificate under any version.
func TestUpdateWithoutCertificate(t *testing.T) {
	t.Parallel()
	authority := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(authority.Close)
	signer := updatetest.NewSigner(t)
	jar, _ := cookiejar.New(nil)
	n := startRolloutNode(t, &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}, "a", signer.NewBoard("pi", "1"),
		"--https", "127.0.0.1:0", "--tls.acme", "--tls.hosts", "live.example.org", "--tls.acme-directory", authority.URL)
	n.expect("200", http.MethodPost, "/api/v1/shoal/session", `{"username": "root", "password": "`+apptest.RootPassword+`"}`, nil)
	n.awaitUpdates("a=ready/1/;")
	var stored shape.UpdateBundle
	n.expect("200", http.MethodPut, updatesAPI+"/bundle", string(signer.Bundle("pi", "2", 20_000)), &stored)
	n.expect("202", http.MethodPost, updatesAPI+"/rollout", `{"sha256": "`+stored.SHA256+`"}`, nil)
	n.reboot(0)
	n.awaitUpdates("a=ready/2/;", "rollout=succeeded")
	n.expect("503", http.MethodGet, "/readyz", "", nil)
}

// Without its voter, a board would fail the trial of any version.
func TestUpdateNamesUnreachableServer(t *testing.T) {
	t.Parallel()
	signer := updatetest.NewSigner(t)
	jar, _ := cookiejar.New(nil)
	client := &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}
	server := startRolloutNode(t, client, "server", nil)
	board := startRolloutNode(t, client, "board", signer.NewBoard("pi", "1"))
	board.join(server)
	board.expect("200", http.MethodPost, "/api/v1/shoal/session", `{"username": "root", "password": "`+apptest.RootPassword+`"}`, nil)
	board.awaitUpdates("board=ready/1/;", "server=not_appliance//;")
	var stored shape.UpdateBundle
	board.expect("200", http.MethodPut, updatesAPI+"/bundle", string(signer.Bundle("pi", "2", 20_000)), &stored)
	server.stop()
	board.awaitUpdates("server=offline")
	if got := board.call(http.MethodPost, updatesAPI+"/rollout", `{"sha256": "`+stored.SHA256+`"}`, nil); got != "409 update_node_offline" {
		t.Errorf("got %s, want 409 update_node_offline", got)
	}
}

func TestRollout(t *testing.T) {
	t.Parallel()
	signer := updatetest.NewSigner(t)
	bundle := string(signer.Bundle("pi", "2", 6<<20)) // more than other request bodies may have
	jar, _ := cookiejar.New(nil)
	client := &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}
	a := startRolloutNode(t, client, "a", signer.NewBoard("pi", "1"), "--lives", "[{name: stage, key: secret}]")
	b := startRolloutNode(t, client, "b", signer.NewBoard("pi", "1"))
	c := startRolloutNode(t, client, "c", signer.NewBoard("pi5", "1"))
	plain := startRolloutNode(t, client, "d", nil)
	for _, n := range []*rolloutNode{b, c, plain} {
		n.join(a)
	}
	plain.expect("200", http.MethodPost, "/api/v1/shoal/session", `{"username": "root", "password": "`+apptest.RootPassword+`"}`, nil)
	healthy := []string{"a=ready/1/;", "b=ready/1/;", "c=ready/1/;", "d=not_appliance//;"}
	b.awaitUpdates(healthy...)
	a.awaitUpdates(healthy...)
	nodes := plain.awaitUpdates(healthy...).Nodes

	// The bundle is uploaded once, through another node, to a: the leader and only voter.
	var stored shape.UpdateBundle
	plain.expect("409 update_not_appliance", http.MethodPut, updatesAPI+"/bundle", bundle[:1000], nil)
	plain.expect("422 update_wrong_board", http.MethodPut, updatesAPI+"/bundle?node="+nodes[2].ID, bundle, nil)
	plain.expect("422 update_not_bundle", http.MethodPut, updatesAPI+"/bundle?node="+nodes[0].ID, bundle[1:1000], nil)
	plain.expect("200", http.MethodPut, updatesAPI+"/bundle?node="+nodes[0].ID, bundle, &stored)
	request := `{"sha256": "` + stored.SHA256 + `"}`

	// Two admins start at once. The first node does not boot, which stops the rollout.
	results := make(chan string, 2)
	for _, n := range []*rolloutNode{a, plain} {
		go func() { results <- n.callOnline(http.MethodPost, updatesAPI+"/rollout", request, nil) }()
	}
	if x, y := <-results, <-results; min(x, y) != "202" || max(x, y) != "409 update_busy" {
		t.Fatalf("concurrent starts returned %s and %s", x, y)
	}
	b.reboot(2)
	healthy = append(healthy, "rollout=failed b:failed(update_boot_failed) c:other_board d:not_appliance a:pending")
	a.awaitUpdates(healthy...)
	if s := a.board.Await("a responds", func(update.Status) bool { return true }); s.Last != nil {
		t.Fatalf("a was updated after b had failed: %+v", s.Last)
	}

	// A stream on another node prevents the start, unless it is forced.
	clip, err := encoder.Demo()
	assert.NoError(a.t, err)
	ctx, stopEncoder := context.WithCancel(t.Context())
	var publishing sync.WaitGroup
	defer publishing.Wait()
	defer stopEncoder()
	publisher := encoder.Publisher{URL: "rtmp://" + a.node.Addr("rtmp").String() + "/live/secret", Source: clip.Loop()}
	publishing.Go(func() { _ = publisher.Run(ctx) })
	plain.awaitUpdates(append(healthy, "streaming=true")...)
	plain.expect("409 update_streaming", http.MethodPost, updatesAPI+"/rollout", request, nil)
	b.board.TrialSettle = b.board.TrialTimeout / 2
	plain.expect("202", http.MethodPost, updatesAPI+"/rollout", `{"force": true, "sha256": "`+stored.SHA256+`"}`, nil)
	b.reboot(0)
	stopEncoder()
	plain.awaitUpdates("b=ready/2/;", "rollout=running b:pending")
	if s := a.board.Await("a responds", func(update.Status) bool { return true }); s.Last != nil {
		t.Fatalf("a was updated while b was on trial: %+v", s.Last)
	}
	b.board.TrialSettle = 0
	b.board.StartHelper()
	a.cfg.Cluster.Listen = a.node.Addr("cluster").String()
	a.reboot(0)
	plain.awaitUpdates("a=ready/2/;", "b=ready/2/;", "c=ready/1/;", "rollout=succeeded b:updated c:other_board d:not_appliance a:updated")
}
