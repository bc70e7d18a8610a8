package rollout

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"shoal/cluster/fsm/fsmtest"
	"shoal/firmware/helper"
	"shoal/firmware/update"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/updatetest"
)

// localState is a state without followers, so every read is consistent.
type localState struct{ *fsmtest.State }

func (localState) Consistent(context.Context) error { return nil }

// fixture is one node whose driver the test polls by hand.
type fixture struct {
	*testing.T
	*driver
	signer             *updatetest.Signer
	board              *updatetest.Board
	bundle             []byte
	streaming, offline atomic.Bool // offline adds a member that cannot be reached
}

func newFixture(t *testing.T) *fixture {
	signer := updatetest.NewSigner(t)
	f := &fixture{T: t, signer: signer, board: signer.NewBoard("pi", "1"), bundle: signer.Bundle("pi", "2", 200_000)}
	f.board.Boot()
	f.driver = &driver{Service: New(Options{
		Self: "self", Helper: f.board.Client().Helper, State: localState{fsmtest.New(t, Register)},
		Members: func(context.Context) ([]Member, error) {
			if f.offline.Load() {
				return []Member{{"self", "a"}, {"other", "b"}}, nil
			}
			return []Member{{"self", "a"}}, nil
		},
		Alive: func(id string) bool { return id == "self" }, Streaming: f.streaming.Load,
		Log: slog.New(slog.NewTextHandler(t.Output(), nil)), Metrics: prometheus.NewRegistry(),
	})}
	return f
}

func (f *fixture) wantCode(err error, code string) {
	f.Helper()
	if e, ok := errors.AsType[*helper.Error](err); !ok || e == nil || e.Code != code {
		f.Fatalf("got error %#v, want code %s", err, code)
	}
}

func (f *fixture) store() Request {
	f.Helper()
	b, err := f.Upload(f.Context(), "", int64(len(f.bundle)), bytes.NewReader(f.bundle))
	assert.NoError(f, err)
	return Request{SHA256: b.SHA256}
}

// step polls once and returns the node's status and the plan.
func (f *fixture) step() (Node, Plan) {
	f.Helper()
	assert.NoError(f, f.poll(f.Context()))
	plan, err := f.loadPlan(f.Context())
	assert.NoError(f, err)
	return f.status(f.Context()), plan
}

func (f *fixture) install() {
	f.Helper()
	assert.NoError(f, f.Start(f.Context(), f.store()))
	f.step()
	f.board.AwaitState(update.Installed)
}

func TestRebootWaitsForStreamsAndNodes(t *testing.T) {
	f := newFixture(t)
	f.install()
	f.wantCode(f.Discard(t.Context(), ""), update.CodeBusy)
	f.streaming.Store(true)
	if n, _ := f.step(); n.Waiting != WaitStream {
		t.Fatalf("during a stream the node is %+v", n)
	}
	assert.NoError(f, f.Force(t.Context()))
	f.offline.Store(true)
	if n, _ := f.step(); n.Waiting != WaitOffline || n.System.Last.State != update.Installed {
		t.Fatalf("with another node offline the node is %+v", n)
	}
	f.offline.Store(false)
	f.step()
	f.board.AwaitReboot()
}

func TestUpdateWaitsWhileTrialWouldFail(t *testing.T) {
	f := newFixture(t)
	problem := errors.New("disk is full")
	f.opts.CheckReady = func(context.Context) error { return problem }
	request := f.store()
	f.wantCode(f.Start(t.Context(), request), CodeNotReady)
	for _, want := range []*update.Attempt{nil, {State: update.Installed}} {
		problem = nil
		if want == nil {
			assert.NoError(f, f.Start(t.Context(), request))
		} else {
			f.step()
			f.board.AwaitState(update.Installed)
		}
		problem = errors.New("cluster has no leader")
		n, _ := f.step()
		if last := n.System.Last; n.Waiting != WaitNotReady || (last == nil) != (want == nil) || last != nil && last.State != want.State {
			t.Fatalf("without a leader the node is %+v", n)
		}
	}
	problem = nil
	f.step()
	f.board.AwaitReboot()
}

func TestCancelDisablesTheInstalledSlot(t *testing.T) {
	f := newFixture(t)
	f.install()
	assert.NoError(f, f.Cancel(t.Context()))
	f.wantCode(f.Cancel(t.Context()), CodeNotRunning)
	f.step()
	f.board.AwaitState(update.Canceled)
	f.board.Boot()
	if n, plan := f.step(); n.System.Version != "1" || plan.State != Canceled {
		t.Errorf("after a reboot the node is %+v and the plan %+v", n, plan)
	}
	for _, gauge := range []*prometheus.GaugeVec{f.metrics.attempt, f.metrics.rollout} {
		var m dto.Metric
		assert.NoError(f, gauge.WithLabelValues("canceled").Write(&m))
		if m.GetGauge().GetValue() != 1 {
			t.Errorf("metric is %v, want 1", &m)
		}
	}
}

func TestRestartLosesTheBundle(t *testing.T) {
	f := newFixture(t)
	assert.NoError(f, f.Start(t.Context(), f.store()))
	f.board.Boot()
	_, plan := f.step()
	f.wantCode(plan.Steps[0].Error, update.CodeNoBundle)
}

func TestLostNodeFailsTheRollout(t *testing.T) {
	f := newFixture(t)
	assert.NoError(f, f.Service.storePlan(t.Context(), Plan{ID: "x", State: Running, Steps: []Step{{Node: "other", State: Pending}, {Node: "self", State: Pending}}}))
	if _, plan := f.step(); plan.State != Running {
		t.Fatalf("the rollout ended at once: %+v", plan)
	}
	f.lastResponse = f.lastResponse.Add(-nodeLostTimeout)
	n, plan := f.step()
	f.wantCode(plan.Steps[0].Error, CodeNodeLost)
	if plan.State != Failed || n.System.Last != nil {
		t.Errorf("the plan is %+v and the node %+v", plan, n)
	}
}

// cutConn breaks after it has written limit bytes.
type cutConn struct {
	net.Conn
	limit int
}

func (c *cutConn) Write(p []byte) (int, error) {
	if c.limit -= len(p); c.limit < 0 {
		return 0, net.ErrClosed
	}
	return c.Conn.Write(p)
}

func TestFailedCopyIsRetried(t *testing.T) {
	f := newFixture(t)
	source := f.signer.NewBoard("pi", "1")
	source.Boot()
	bundle := update.Bundle{Version: "2", Board: "pi", Size: int64(len(f.bundle)), SHA256: source.Store(f.bundle)}
	peer := New(Options{Helper: source.Client().Helper, Metrics: prometheus.NewRegistry()})
	var copies, cuts int
	f.opts.Alive = func(string) bool { return true }
	f.opts.Open = func(context.Context, string) (net.Conn, error) {
		near, far := net.Pipe()
		if copies++; copies <= cuts {
			far = &cutConn{far, len(f.bundle) / 2}
		}
		go peer.Handle("self", far)
		return near, nil
	}
	for _, tc := range []struct {
		sha256       string
		cuts, copies int
		code         string
	}{
		{"no longer stored", 0, 1, update.CodeNoBundle},
		{bundle.SHA256, maxCopyAttempts, maxCopyAttempts, update.CodeTruncated},
		{bundle.SHA256, 1, 2, ""},
	} {
		copies, cuts = 0, tc.cuts
		plan, err := f.loadPlan(t.Context())
		assert.NoError(f, err)
		plan.ID, plan.State, plan.Source, plan.Steps = "x", Running, "source", []Step{{Node: "self", State: Pending}}
		plan.Bundle, plan.Bundle.SHA256 = bundle, tc.sha256
		assert.NoError(f, f.Service.storePlan(t.Context(), plan))
		for range tc.copies {
			f.board.StartHelper() // waits until the helper has noticed the end of the last transfer
			f.nextCopyAt = time.Time{}
			if err := f.poll(t.Context()); err != nil {
				f.step() // too early for another copy
			}
		}
		n, plan := f.step()
		if copies != tc.copies {
			t.Errorf("%+v: the bundle was copied %d times", tc, copies)
		}
		if tc.code != "" {
			f.wantCode(plan.Steps[0].Error, tc.code)
		} else if plan.State != Running || n.System.Last == nil {
			t.Errorf("after a second copy the plan is %+v and the node %+v", plan, n)
		}
	}
}

func TestNewPlan(t *testing.T) {
	node := func(id, board, version string) Node {
		return Node{Member: Member{id, id}, Status: Ready, System: update.Status{Board: board, Version: version}}
	}
	source, onTrial := node("source", "pi", "2"), node("b", "pi", "1")
	source.System.Bundle, onTrial.System.Trial = &update.Bundle{Board: "pi", Version: "2", SHA256: "sum"}, true
	for _, tc := range []struct {
		nodes     []Node
		reinstall bool
		want      []string // the steps' states, or an error code
	}{
		{[]Node{source, node("b", "pi", "1"), node("c", "pi5", "1"), {Status: NotAppliance}}, false, []string{Pending, OtherBoard, NotAppliance, UpToDate}},
		{[]Node{source}, false, []string{CodeUpToDate}},
		{[]Node{source}, true, []string{Pending}},
		{[]Node{node("b", "pi", "1")}, false, []string{update.CodeNoBundle}},
		{[]Node{source, onTrial}, false, []string{update.CodeBusy}},
		{[]Node{source, {Status: Offline}}, true, []string{CodeNodeOffline}},
		{[]Node{source, {Status: HelperUnavailable}}, true, []string{CodeNodeOffline}},
		{[]Node{source, {Status: Ready, Problem: "disk is full"}}, true, []string{CodeNotReady}},
		{[]Node{{Status: Ready, Problem: "no quorum"}, {Status: Offline}}, true, []string{CodeNodeOffline}},
	} {
		plan, err := newPlan(tc.nodes, Request{SHA256: "sum", Reinstall: tc.reinstall})
		var got []string
		for _, s := range plan.Steps {
			got = append(got, s.State)
		}
		if err := cmp.Or(checkNodes(tc.nodes), err); err != nil {
			got = []string{toError(err).Code}
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%+v: got %v, want %v", tc.nodes, got, tc.want)
		}
	}
}

func TestDownload(t *testing.T) {
	f := newFixture(t)
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		switch r.URL.Path {
		case "/latest/pi":
			http.Redirect(w, r, "/shoal-pi-2.raucb", http.StatusFound)
		case "/shoal-pi-2.raucb":
			http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(f.bundle))
		case "/page":
			_, _ = w.Write([]byte("<!doctype html>"))
		case "/chunked":
			_, _ = w.Write(f.bundle)
		case "/cut", "/stalled":
			w.Header().Set("Content-Length", strconv.Itoa(len(f.bundle)))
			_, _ = w.Write(f.bundle[:100_000])
			if r.URL.Path == "/stalled" {
				w.(http.Flusher).Flush()
				<-r.Context().Done()
			}
		default:
			http.NotFound(w, r)
		}
	}))
	defer server.Close()
	f.wantCode(f.Download(t.Context(), ""), CodeNoURL)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { _ = f.Service.Run(ctx) })
	await := func(done func(*Transfer) bool) (n Node) {
		f.board.Await("the transfer changes", func(update.Status) bool { n = f.status(ctx); return done(n.Transfer) })
		return n
	}
	ended := func(t *Transfer) bool { return t == nil || !t.Active }

	f.opts.URL = server.URL + "/latest/{board}"
	if n := f.status(ctx); n.URL != server.URL+"/latest/pi" || requests.Load() != 0 {
		t.Errorf("the URL is %q, and was requested %d times without an admin", n.URL, requests.Load())
	}
	assert.NoError(f, f.Download(ctx, ""))
	if n := await(ended); n.Transfer != nil || n.System.Bundle == nil || n.System.Bundle.Version != "2" {
		t.Fatalf("after the download the node is %+v with transfer %+v", n, n.Transfer)
	}
	for _, tc := range [][2]string{
		{"/missing", CodeDownload}, {"/chunked", CodeDownload}, {"/page", update.CodeNotBundle}, {"/cut", update.CodeTruncated},
	} {
		f.opts.URL = server.URL + tc[0]
		assert.NoError(f, f.Download(ctx, ""))
		f.wantCode(await(ended).Transfer.Error, tc[1])
	}

	f.board.StartHelper() // waits until the helper has noticed the end of the last transfer
	f.opts.URL = server.URL + "/stalled"
	assert.NoError(f, f.Download(ctx, ""))
	await(func(t *Transfer) bool { return t.Received == 100_000 && t.Size == int64(len(f.bundle)) })
	f.wantCode(f.Download(ctx, ""), update.CodeBusy)
	assert.NoError(f, f.Discard(ctx, ""))
	await(func(t *Transfer) bool { return t == nil })
}

func TestTrialHoldsMigrations(t *testing.T) {
	f := newFixture(t)
	f.install()
	f.step()
	f.board.AwaitReboot()
	f.board.BootWithoutHelper()
	trial := NewTrial(f.opts.Helper, f.opts.Log, prometheus.NewRegistry())
	healthy := func(context.Context) error { return nil }
	if err := trial.report(t.Context(), "one", healthy); err == nil || !trial.Held() {
		t.Fatalf("without a helper: error %v, held %t", err, trial.Held())
	}
	f.board.StartHelper()
	assert.NoError(f, trial.report(t.Context(), "one", func(context.Context) error { return errors.New("no leader") }))
	if !trial.Held() {
		t.Fatal("migrations were released during the trial")
	}
	trial.Run(t.Context(), healthy, func(context.Context) error {
		if s := f.status(t.Context()).System; s.Trial {
			t.Errorf("migrated during the trial: %+v", s)
		}
		return nil
	})
	f.board.AwaitState(update.Committed)
	if _, plan := f.step(); plan.State != Succeeded {
		t.Errorf("the plan is %+v", plan)
	}
}

func TestAutomaticPlanNeverDowngrades(t *testing.T) {
	bundle := &update.Bundle{Version: "2", Board: "pi", SHA256: "00"}
	plan, err := newPlan([]Node{
		{Member: Member{ID: "older"}, Status: Ready, System: update.Status{Board: "pi", Version: "1", Bundle: bundle}},
		{Member: Member{ID: "newer"}, Status: Ready, System: update.Status{Board: "pi", Version: "3"}},
	}, Request{SHA256: bundle.SHA256, Automatic: true})
	want := []Step{{Node: "newer", State: UpToDate}, {Node: "older", State: Pending}}
	if err != nil || !plan.Automatic || !slices.Equal(plan.Steps, want) {
		t.Errorf("got %+v and %v", plan, err)
	}
}
