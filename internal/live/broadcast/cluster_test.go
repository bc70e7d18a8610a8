package broadcast

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/state"
	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// fakeCluster is a Cluster of the nodes "a", which is this one, "b" and "c".
type fakeCluster struct {
	mu       sync.Mutex
	dead     map[string]bool
	owner    Owner
	encoders []Encoder
	lost     bool // the quorum is lost
	index    uint64
	settled  int
	p        uint32
	// superseded makes CommitClaim report that another claim has won.
	superseded bool
}

func (o *fakeCluster) Self() string { return "a" }
func (o *fakeCluster) Alone() bool  { return false }
func (o *fakeCluster) Alive(node string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return !o.dead[node]
}

func (o *fakeCluster) Media() []string {
	return slices.DeleteFunc([]string{"a", "b", "c"}, func(n string) bool { return !o.Alive(n) })
}

func (o *fakeCluster) Owner(context.Context, media.LiveID) (Owner, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.owner, nil
}

func (o *fakeCluster) Index() uint64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.index
}

func (o *fakeCluster) ReadBarrier(context.Context) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.lost {
		return state.ErrUnavailable
	}
	return nil
}

func (o *fakeCluster) Dead(_ context.Context, node string) bool { return !o.Alive(node) }

func (o *fakeCluster) ClaimIf(_ context.Context, _ media.LiveID, t ClaimConditions) (media.Epoch, media.Position, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if t.Last != nil && *t.Last != o.owner.Epoch {
		return media.Epoch{}, media.Position{}, ErrSuperseded
	}
	if t.May != nil {
		if err := t.May(o.encoders); err != nil {
			return media.Epoch{}, media.Position{}, err
		}
	}
	return o.claim()
}

func (o *fakeCluster) claim() (media.Epoch, media.Position, error) {
	if o.lost {
		return media.Epoch{}, media.Position{}, state.ErrUnavailable
	}
	o.owner.Node, o.owner.Epoch.N = "a", o.owner.Epoch.N+1
	o.index++
	return o.owner.Epoch, media.Position{Segment: 1}, nil
}

func (o *fakeCluster) Provisional(context.Context, media.LiveID) (media.Epoch, media.Position, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.p++
	return media.Epoch{N: o.owner.Epoch.N, P: o.p, Node: "a"}, media.Position{Segment: 100}, nil
}

func (o *fakeCluster) CommitClaim(context.Context, media.LiveID, func([]Encoder) error) (media.Epoch, media.Position, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.settled++
	if o.superseded {
		return media.Epoch{}, media.Position{}, ErrSuperseded
	}
	return o.claim()
}

func (o *fakeCluster) AssignShadow(context.Context, media.LiveID) error { return nil }

func (o *fakeCluster) IsPeerAhead(context.Context, media.LiveID) bool { return false }

func (o *fakeCluster) settleCount() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.settled
}

// set changes the cluster's state.
func (o *fakeCluster) set(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
	o.index++
}

// clusterFixture is a fixture whose node belongs to a fakeCluster.
type clusterFixture struct {
	*fixture
	cluster *fakeCluster
	mu      sync.Mutex
	held    []string
}

func (h *clusterFixture) Hold(media.LiveID)    { h.note("hold") }
func (h *clusterFixture) Release(media.LiveID) { h.note("release") }

func (h *clusterFixture) note(what string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.held = append(h.held, what)
}

func (h *clusterFixture) notes() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.held)
}

func newClusterFixture(t *testing.T, change func(*Options)) *clusterFixture {
	h := &clusterFixture{fixture: newFixture(t), cluster: &fakeCluster{dead: map[string]bool{}}}
	f := h.fixture
	o := Options{
		Config: DefaultConfig(), Hub: f.hub, Register: f.reg, Claims: f.claims, NewCutter: newCutter, Recorder: f.recorder,
		Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(), Cluster: h.cluster, Provisional: true, Shadows: h,
	}
	if change != nil {
		change(&o)
	}
	f.lives = New(o)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = f.lives.Run(ctx)
	}()
	t.Cleanup(func() {
		f.lives.Close(context.Background())
		cancel()
		<-done
	})
	return h
}

// openRemote opens a broadcast that node b owns.
func (h *clusterFixture) openRemote() {
	// Claim first, because Run may wake in between and would adopt an open broadcast without an
	// owner.
	h.cluster.set(func() { h.cluster.owner = Owner{Node: "b", Shadow: "c", Epoch: media.Epoch{N: 5}} })
	h.reg.mu.Lock()
	defer h.reg.mu.Unlock()
	h.reg.open["s"] = OpenBroadcast{Session: "s", Live: h.reg.live, Start: time.Now()}
}

func TestDrainingNodeRefuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newClusterFixture(t, func(o *Options) { o.Draining = func() bool { return true } })
		_, err := h.lives.Publish(t.Context(), Request{Key: "secret"})
		if refusal, ok := errors.AsType[*Refusal](err); !ok || refusal.Reason != "draining" {
			t.Errorf("got %v", err)
		}
		if _, err := h.lives.Publish(t.Context(), Request{Key: "guess"}); !errors.Is(err, ErrUnknownKey) {
			t.Errorf("unknown key: got %v, want ErrUnknownKey", err)
		}
	})
}

func TestLiveOfAnotherNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newClusterFixture(t, nil)
		if _, ok := h.lives.Get(id); ok {
			t.Error("found a stream that no node owns")
		}
		h.openRemote()
		s, ok := h.lives.Get(id)
		if !ok || s.Node != "b" || s.Shadow != "c" || s.State != Running || s.Session != "s" {
			t.Errorf("%v %+v", ok, s)
		}
		if all := h.lives.Running(); len(all) != 1 || all[0].Node != "b" {
			t.Errorf("running: %+v", all)
		}
		want := RemoteNodeError{"b"}
		if err := h.lives.End(t.Context(), id); !errors.Is(err, want) {
			t.Errorf("end: %v", err)
		}
		if err := h.lives.Expel(t.Context(), id); !errors.Is(err, want) {
			t.Errorf("expel: %v", err)
		}
		h.cluster.set(func() { h.cluster.dead["b"] = true })
		if s, _ := h.lives.Get(id); s.State != Interrupted {
			t.Errorf("state after losing the owner = %v", s.State)
		}
		if err := h.lives.End(t.Context(), id); !errors.Is(err, RemoteNodeError{"c"}) {
			t.Errorf("got %v, want a referral to the shadow", err)
		}
		if h.reg.ends() != 0 {
			t.Error("the broadcast was ended")
		}
	})
}

func TestEncoderOfAnotherNode(t *testing.T) {
	for name, tc := range map[string]struct {
		newest bool
		silent time.Duration
		want   error
	}{
		"active":      {want: ErrKeyInUse},
		"silent":      {silent: 3 * time.Second},
		"newest wins": {newest: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newClusterFixture(t, nil)
				h.openRemote()
				h.reg.live.NewestWins = tc.newest
				h.cluster.set(func() { h.cluster.encoders = []Encoder{{Node: "b", Silent: tc.silent}} })
				s, err := h.lives.Publish(t.Context(), Request{Key: "secret"})
				if !errors.Is(err, tc.want) {
					t.Fatalf("got %v", err)
				}
				if err == nil {
					h.cluster.set(func() { h.cluster.encoders = nil })
					if st, _ := h.lives.Get(id); st.Node != "a" || st.Session != "s" {
						t.Errorf("%+v", st)
					}
					s.Close(CleanStop)
				}
				time.Sleep(2 * time.Minute)
				if ended := h.reg.ends(); ended != 0 && tc.want != nil {
					t.Error("a refused encoder ended the broadcast")
				}
			})
		})
	}
}

func TestFence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newClusterFixture(t, nil)
		s := h.publish()
		time.Sleep(time.Second)
		h.cluster.set(func() { h.cluster.owner = Owner{Node: "b", Epoch: media.Epoch{N: 9}} })
		time.Sleep(fenceInterval)
		synctest.Wait()
		select {
		case <-s.Done():
		default:
			t.Fatal("the encoder is still connected")
		}
		s.Close(Lost)
		time.Sleep(endedRetention - 5*time.Second)
		synctest.Wait()
		if h.reg.ends() != 0 || h.recorder.count().finished != 1 {
			t.Errorf("%d ends, %d recordings finished", h.reg.ends(), h.recorder.count().finished)
		}
		st, ok := h.hub.Stream(id)
		if !ok || st.Info().Ended {
			t.Error("the stream ended for local viewers")
		}
		if got, _ := h.lives.Get(id); got.Node != "b" {
			t.Errorf("%+v", got)
		}
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if _, ok := h.hub.Stream(id); ok {
			t.Error("the unused stream was not released")
		}
	})
}

func TestEndDuringTakeover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newClusterFixture(t, nil)
		h.publish().Close(Lost)
		synctest.Wait() // the watch sleeps, so it does not see the claim first
		h.cluster.set(func() { h.cluster.owner = Owner{Node: "b", Epoch: media.Epoch{N: 9}} })
		if err := h.lives.End(t.Context(), id); !errors.Is(err, RemoteNodeError{"b"}) {
			t.Errorf("End returned %v, want a referral to node b", err)
		}
		if h.reg.ends() != 0 {
			t.Error("the former owner ended the broadcast")
		}
	})
}

func TestEndsOrphanedBroadcast(t *testing.T) {
	for name, tc := range map[string]struct {
		shadow string
		dead   []string
		back   bool
		ends   int
	}{
		"the shadow":                  {shadow: "a", dead: []string{"b"}, ends: 1},
		"another is the shadow":       {shadow: "c", dead: []string{"b"}},
		"the shadow is lost too":      {shadow: "c", dead: []string{"b", "c"}, ends: 1},
		"no shadow, and we are first": {dead: []string{"b"}, ends: 1},
		"the owner is alive":          {shadow: "a"},
		"the owner comes back":        {shadow: "a", dead: []string{"b"}, back: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newClusterFixture(t, nil)
				h.openRemote()
				h.cluster.set(func() {
					h.cluster.owner.Shadow = tc.shadow
					for _, n := range tc.dead {
						h.cluster.dead[n] = true
					}
				})
				time.Sleep(50 * time.Second)
				if tc.back {
					h.cluster.set(func() { clear(h.cluster.dead) })
				}
				time.Sleep(30 * time.Second)
				synctest.Wait()
				if h.reg.ends() != tc.ends || h.reg.opened() != 1-tc.ends {
					t.Errorf("%d ends; want %d", h.reg.ends(), tc.ends)
				}
				if o, _ := h.cluster.Owner(t.Context(), id); tc.ends > 0 && (o.Node != "a" || o.Epoch.N != 6) {
					t.Errorf("the broadcast was ended without a claim: %+v", o)
				}
			})
		})
	}
}

func TestShadowRecordingSurvivesTakeover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newClusterFixture(t, nil)
		h.openRemote()
		h.hub.Open(id, media.Position{Segment: 50}) // as relay/peer does
		h.cluster.set(func() { h.cluster.owner.Shadow = "a" })
		time.Sleep(2 * time.Second)
		if !slices.Equal(h.notes(), []string{"hold"}) || !slices.Equal(h.recorder.count().began, []uint64{50}) {
			t.Fatalf("%v, recordings %v", h.notes(), h.recorder.count().began)
		}
		h.cluster.set(func() { h.cluster.owner.Epoch.N = 20 }) // the encoder has reconnected
		time.Sleep(2 * time.Second)
		if got := h.recorder.maxEpoch.Load(); got != 20 {
			t.Errorf("backup recording is limited to epoch %d, want 20", got)
		}
		h.cluster.set(func() { h.cluster.dead["b"] = true })
		time.Sleep(2 * time.Second)
		s := h.publish()
		if got := h.recorder.maxEpoch.Load(); got != math.MaxUint64 {
			t.Errorf("recording is still limited to epoch %d after the takeover", got)
		}
		time.Sleep(2 * time.Second)
		if len(h.recorder.count().began) != 1 || h.recorder.count().finished != 0 || !slices.Equal(h.notes(), []string{"hold", "release"}) {
			t.Errorf("%v, recordings %v, %d finished", h.notes(), h.recorder.count().began, h.recorder.count().finished)
		}
		s.Close(CleanStop)
		time.Sleep(time.Second)
		if h.reg.ends() != 1 || h.recorder.count().finished != 1 || h.recorder.count().recovered != 0 {
			t.Errorf("%d ends, %d finished, %d recovered", h.reg.ends(), h.recorder.count().finished, h.recorder.count().recovered)
		}
	})
}

// The relay drops the streams that nobody watches, but must not drop one that an encoder feeds.
func TestIngestedStreamIsPinned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newClusterFixture(t, nil)
		relayed := h.hub.Open(id, media.Position{})
		s := h.publish()
		h.hub.Drop(relayed)
		if _, ok := h.hub.Stream(id); !ok {
			t.Fatal("the stream was dropped while an encoder fed it")
		}
		s.Close(CleanStop)
		time.Sleep(2 * endedRetention)
		h.hub.Drop(h.hub.Open(id, media.Position{}))
		if _, ok := h.hub.Stream(id); ok {
			t.Error("the stream is still pinned after its broadcast")
		}
	})
}

func TestBroadcastEndedRemotelyRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newClusterFixture(t, nil)
		s := h.publish()
		before, _ := h.lives.Get(id)
		time.Sleep(2 * time.Second)
		assert.NoError(t, h.reg.End(t.Context(), before.Session, Outcome{}))
		h.cluster.set(func() {})
		time.Sleep(2 * time.Second)
		after, _ := h.lives.Get(id)
		if after.Session == before.Session || after.State != Running || len(h.recorder.count().began) != 2 || h.recorder.count().finished != 1 {
			t.Errorf("%v, recordings %v, %d finished", after.State, h.recorder.count().began, h.recorder.count().finished)
		}
		h.unit(s)
		s.Close(CleanStop)
		time.Sleep(time.Second)
		if h.reg.opened() != 0 {
			t.Error("the new one was not ended")
		}
	})
}

// spyCutter records the payloads that a cutter receives.
type spyCutter struct {
	cutter
	got *string
}

func (c *spyCutter) Unit(u media.Unit) error {
	*c.got += string(u.Payload)
	return c.cutter.Unit(u)
}

func TestSettlingStartsRunAtKeyframe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cuts []string
		var epochs []media.Epoch
		h := newClusterFixture(t, func(o *Options) {
			o.NewCutter = func(_ media.LiveID, e media.Epoch, at media.Position, out Output) Cutter {
				epochs = append(epochs, e)
				cuts = append(cuts, "")
				c := newCutter(id, e, at, out).(*cutter)
				return &spyCutter{*c, &cuts[len(cuts)-1]}
			}
		})
		h.reg.setRefusal(state.ErrUnavailable)
		h.cluster.set(func() { h.cluster.lost = true })
		s, err := h.lives.Connect(t.Context(), Request{Key: "secret"})
		assert.NoError(t, err)
		encoder := &rehearsal{feed: s}
		assert.NoError(t, errors.Join(s.Begin(videoRun), encoder.send("A")))
		before, _ := h.lives.Get(id)
		h.reg.setRefusal(nil)
		h.cluster.set(func() { h.cluster.lost = false })
		time.Sleep(3 * time.Second)
		assert.NoError(t, encoder.send("bCd"))
		if want := []media.Epoch{{P: 1, Node: "a"}, {N: 1}}; !slices.Equal(epochs, want) {
			t.Fatalf("epochs %v", epochs)
		}
		if want := []string{"Ab.", "Cd"}; !slices.Equal(cuts, want) {
			t.Errorf("the epochs have the frames %q, want %q", cuts, want)
		}
		after, _ := h.lives.Get(id)
		if !h.reg.has(before.Session) || after.Session != before.Session {
			t.Error("the broadcast was not opened under its original ID")
		}
		if w := after.Info; w.Init == nil || w.Init.Epoch != (media.Epoch{N: 1}) {
			t.Errorf("the stream is in %v", w.Init)
		}
		s.Close(CleanStop)
		time.Sleep(time.Second)
		if h.reg.ends() != 1 {
			t.Errorf("%d ends", h.reg.ends())
		}
	})
}

func TestEndWithoutAMajorityIsWrittenLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newClusterFixture(t, nil)
		h.reg.setRefusal(state.ErrUnavailable)
		h.cluster.set(func() { h.cluster.lost = true })
		s := h.publish()
		s.Close(CleanStop)
		time.Sleep(10 * time.Second)
		h.want(Ended, true)
		if h.reg.ends() != 0 {
			t.Fatal("it was ended without a majority")
		}
		h.reg.setRefusal(nil)
		h.cluster.set(func() { h.cluster.lost = false })
		time.Sleep(10 * time.Second)
		if h.reg.ends() != 1 || h.reg.opened() != 0 || h.cluster.settleCount() == 0 {
			t.Errorf("%d ends, %d open", h.reg.ends(), h.reg.opened())
		}
	})
}

// The privacy changes next, and the replay would inherit it if the end were committed later.
func TestWaitingEndIsCommittedOnRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newClusterFixture(t, nil)
		s := h.publish()
		h.reg.setRefusal(state.ErrUnavailable)
		h.cluster.set(func() { h.cluster.lost = true })
		s.Close(CleanStop)
		time.Sleep(10 * time.Second)
		h.want(Ended, true)
		if err := h.lives.CommitDelayedEnd(t.Context(), s.StreamID()); err == nil {
			t.Error("the end was reported as committed without quorum")
		}
		h.reg.setRefusal(nil)
		h.cluster.set(func() { h.cluster.lost = false })
		err := h.lives.CommitDelayedEnd(t.Context(), s.StreamID())
		if err != nil || h.reg.ends() != 1 {
			t.Errorf("%d ends, error %v", h.reg.ends(), err)
		}
	})
}

func TestRecoverResumesOwnBroadcasts(t *testing.T) {
	for name, tc := range map[string]struct {
		owner Owner
		dead  []string
		want  bool
	}{
		"our own":                {Owner{Node: "a"}, nil, true},
		"another's":              {Owner{Node: "b", Shadow: "a"}, nil, false},
		"shadow of a lost owner": {Owner{Node: "b", Shadow: "a"}, []string{"b"}, true},
		"released":               {Owner{Shadow: "c"}, nil, false},
		"nobody's":               {Owner{}, nil, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newClusterFixture(t, nil)
				h.openRemote()
				o := &fakeCluster{dead: map[string]bool{}, owner: tc.owner}
				for _, n := range tc.dead {
					o.dead[n] = true
				}
				l := New(Options{
					Config: DefaultConfig(), Hub: live.NewHub(live.DefaultConfig()), Register: h.reg, Claims: h.claims, NewCutter: newCutter,
					Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(), Cluster: o,
				})
				assert.NoError(t, l.Recover(t.Context()))
				if got := len(l.localStatuses()) == 1; got != tc.want {
					t.Errorf("resumed = %v", got)
				}
				l.Close(t.Context())
			})
		})
	}
}
