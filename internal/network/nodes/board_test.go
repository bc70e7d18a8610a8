package nodes

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	selfID  = "0b8e52f0-5d0c-4b0e-9c39-1d4f00000001"
	otherID = "1c9f63a1-6e1d-4c1f-8d4a-2e5a00000002"
	thirdID = "2da074b2-7f2e-4d20-9e5b-3f6b00000003"
)

type fakeNetwork struct {
	mu          sync.Mutex
	sent        [][]byte
	soft        map[string][]byte
	alive       map[string]bool
	lastContact time.Time
}

func (n *fakeNetwork) SetSoft(b []byte) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.sent = append(n.sent, slices.Clone(b))
}

func (n *fakeNetwork) Soft(node string) ([]byte, time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if b := n.soft[node]; b != nil {
		return b, n.lastContact
	}
	return nil, time.Time{}
}

func (n *fakeNetwork) Alive(node string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.alive[node]
}

func (n *fakeNetwork) set(node string, s *SoftState, alive bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.soft[node], n.alive[node] = s.Append(nil), alive
}

func newFakeNetwork() *fakeNetwork {
	return &fakeNetwork{soft: map[string][]byte{}, alive: map[string]bool{}, lastContact: time.Unix(1_790_000_000, 0).UTC()}
}

func TestSingleNode(t *testing.T) {
	b := New(Options{Self: selfID, Name: "hall", Version: "1.2.3", URL: "https://hall.example/", Log: slog.New(slog.DiscardHandler)})
	b.refresh(t.Context())
	p, err := b.Picture(t.Context())
	if err != nil || len(p.Nodes) != 1 || p.Leader != selfID || !p.Quorum || len(p.Links) != 0 || len(p.Lives) != 0 {
		t.Fatalf("%+v, %v", p, err)
	}
	n := p.Nodes[0]
	if n.ID != selfID || n.Name != "hall" || n.Role != Media || n.Vote != Voter || !n.Leader || !n.Alive || n.Soft == nil || n.Soft.Version != "1.2.3" || n.Soft.Cores < 1 {
		t.Errorf("%+v", n)
	}
	if w := b.Routes(); len(w) != 1 || !w[0].Self || !w[0].Alive || w[0].URL != "https://hall.example" || w[0].Short != selfID[:8] {
		t.Errorf("%+v", w)
	}
}

// newBoard returns a board whose node ingests liveA.
func newBoard(o Options) *Board {
	b := New(o)
	b.o.Held = func() []HeldStream { return []HeldStream{{Live: liveA, Owned: true, Viewers: 3}} }
	return b
}

// threeNodes returns options for this node, another media node and a dead witness.
func threeNodes(n *fakeNetwork) Options {
	return Options{
		Self: selfID, Version: "1.2.3", Started: time.Unix(1_780_000_000, 0), RTMPPort: 1935,
		Disk:    func() (int64, int64, bool) { return 5 << 30, 9 << 30, true },
		Viewers: func() int { return 4 },
		Members: func(context.Context) ([]Member, error) {
			return []Member{
				{ID: thirdID, Role: Witness, URL: "https://third.example"},
				{ID: otherID, Name: "stage", Role: Media, Site: "pier", URL: "https://stage.example/", RTMP: []string{"stage.example:1935", "rtmp://10.0.0.2:1936/"}, Draining: true},
				{ID: selfID, Name: "hall", Role: Media, RTMP: []string{"hall.example:1935"}},
			}, nil
		},
		Network: n,
		Quorum: func() Quorum {
			return Quorum{Leader: otherID, Reached: true, Generation: 2, Servers: []Server{{selfID, true}, {otherID, true}, {thirdID, false}}}
		},
		Links: func() []Link { return []Link{{ID: thirdID}, {ID: otherID, Alive: true, RTT: time.Millisecond}} },
		Claim: func(live string) (string, string, bool) { return selfID, otherID, live == liveA },
		Log:   slog.New(slog.DiscardHandler),
	}
}

func TestClusterSnapshot(t *testing.T) {
	n := newFakeNetwork()
	n.set(otherID, &SoftState{Load: 0.5, Temperature: 40, Viewers: 9, Held: []HeldStream{{Live: liveA, Followed: true, Viewers: 5, From: selfID}, {Live: liveB, Owned: true, Viewers: 2}}}, true)
	n.set(thirdID, &SoftState{Held: []HeldStream{{Live: liveB, Followed: true, Viewers: 1000, From: otherID}}}, false)
	b := newBoard(threeNodes(n))
	b.refresh(t.Context())
	p, err := b.Picture(t.Context())
	if err != nil || p.Self != selfID || p.Leader != otherID || p.Generation != 2 || len(p.Nodes) != 3 {
		t.Fatalf("%+v, %v", p, err)
	}
	self, other, third := p.Nodes[0], p.Nodes[1], p.Nodes[2]
	if self.Soft.Viewers != 4 || !self.Soft.DiskLow || self.Soft.Disk != (Space{5 << 30, 9 << 30}) || self.Vote != Voter || self.Leader || !self.LastContact.IsZero() {
		t.Errorf("this node: %+v, %+v", self, self.Soft)
	}
	if !other.Leader || !other.Alive || !other.Draining || other.Soft.Load != 0.5 || other.LastContact != n.lastContact || other.Name != "stage" {
		t.Errorf("the other: %+v", other)
	}
	if third.Alive || third.Vote != Standby || third.Soft == nil || third.Role != Witness {
		t.Errorf("the dead node: %+v", third)
	}
	want := []Live{
		{liveA, selfID, otherID, []Holder{{selfID, "", 3}, {otherID, selfID, 5}}, 8},
		{liveB, otherID, "", []Holder{{otherID, "", 2}}, 2},
	}
	if !reflect.DeepEqual(p.Lives, want) {
		t.Errorf("streams %+v; want %+v", p.Lives, want)
	}
	if len(p.Links) != 2 || p.Links[0].ID != otherID || p.Links[0].RTT != time.Millisecond {
		t.Errorf("links %+v", p.Links)
	}
	n.mu.Lock()
	sent := slices.Clone(n.sent)
	n.soft[otherID] = []byte("nonsense")
	n.mu.Unlock()
	if s, err := ParseSoftState(sent[0]); err != nil || s.Viewers != 4 || len(s.Held) != 1 {
		t.Errorf("published state %+v, %v", s, err)
	}
	if p, _ := b.Picture(t.Context()); p.Nodes[1].Soft != nil || !p.Nodes[1].Alive {
		t.Errorf("from invalid state: %+v", p.Nodes[1].Soft)
	}
}

// TestViewerTotals sums the viewers on this node, other nodes and remote instances.
func TestViewerTotals(t *testing.T) {
	early, late := time.Unix(1_790_000_000, 0), time.Unix(1_790_000_090, 0)
	const remoteVideo, few = "3a57c0de-0000-4000-8000-000000000001", "3a57c0de-0000-4000-8000-000000000002"
	n := newFakeNetwork()
	n.set(otherID, &SoftState{Held: []HeldStream{{Live: liveA, Viewers: 5}}, RemoteViewers: []RemoteViewerCount{{liveA, 20, time.Time{}}, {remoteVideo, 70, late}, {few, 2, time.Time{}}}}, true)
	n.set(thirdID, &SoftState{Held: []HeldStream{{Live: liveA, Viewers: 1000}}, RemoteViewers: []RemoteViewerCount{{liveA, 1000, time.Time{}}}}, false)
	b := newBoard(threeNodes(n))
	b.o.RemoteViewers = func() []RemoteViewerCount {
		return []RemoteViewerCount{{liveA, 300, time.Time{}}, {remoteVideo, 50, early}, {few, 1, time.Time{}}}
	}
	if n := b.Watching(liveA, 3); n != 3 {
		t.Errorf("%d viewers before the first refresh", n)
	}
	b.refresh(t.Context())
	for video, want := range map[string]int{liveA: 3 + 5 + 20 + 300, remoteVideo: 70, few: 3 + 3, liveB: 3} {
		if got := b.Watching(video, 3); got != want {
			t.Errorf("%d viewers of %s; want %d", got, video, want)
		}
	}
}

func TestRoutes(t *testing.T) {
	n := newFakeNetwork()
	n.set(otherID, &SoftState{Load: 0.5}, true)
	b := newBoard(threeNodes(n))
	b.refresh(t.Context())
	want := []Route{
		{
			Node: selfID, Self: true, RTMP: []string{"rtmp://hall.example:1935"}, Alive: true, Short: "0b8e52f0",
			Viewers: 4, Held: b.o.Held(),
		},
		{Node: otherID, Site: "pier", URL: "https://stage.example", RTMP: []string{"rtmp://stage.example:1935", "rtmp://10.0.0.2:1936"}, Alive: true, Draining: true, Load: 0.5, Short: "1c9f63a1", OtherVersion: true},
	}
	got := b.Routes()
	got[0].Load, got[0].Cores = 0, 0 // of this machine
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%+v\nwant %+v", got, want)
	}
	n.set(otherID, &SoftState{}, false)
	if got := b.Routes(); got[1].Alive {
		t.Error("the dead node is reported alive")
	}
}

func TestShortID(t *testing.T) {
	all := []Member{{ID: "aaaaaaaa-1"}, {ID: "aaaaaaaa-2"}, {ID: "b"}, {ID: "cccccccccccc"}}
	for id, want := range map[string]string{"aaaaaaaa-1": "aaaaaaaa-1", "b": "b", "cccccccccccc": "cccccccc"} {
		if got := shortID(all, id); got != want {
			t.Errorf("%s is %s; want %s", id, got, want)
		}
	}
}

// TestRun covers link rates and a member list that is temporarily unreadable.
func TestRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNetwork()
		o := threeNodes(n)
		began := time.Now()
		var mu sync.Mutex
		var fails, restarted bool
		o.Links = func() []Link {
			mu.Lock()
			defer mu.Unlock()
			s := int64(time.Since(began) / time.Second)
			if restarted {
				s = 0
			}
			return []Link{{ID: otherID, SentBytes: 1000 * s, ReceivedBytes: 7 * s}}
		}
		members := o.Members
		o.Members = func(ctx context.Context) ([]Member, error) {
			mu.Lock()
			defer mu.Unlock()
			if fails {
				return nil, errors.New("no state")
			}
			return members(ctx)
		}
		var log bytes.Buffer
		o.Log = slog.New(slog.NewTextHandler(&log, nil))
		b := newBoard(o)
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- b.Run(ctx) }()
		advance := func(d time.Duration) {
			time.Sleep(d) // virtual time
			synctest.Wait()
		}
		advance(10 * time.Second)
		if out, in := b.rates.get(otherID); out != 1000 || in != 7 {
			t.Errorf("%v and %v bytes per second", out, in)
		}
		mu.Lock()
		fails, restarted = true, true
		mu.Unlock()
		advance(5 * time.Second)
		if out, in := b.rates.get(otherID); out != 0 || in != 0 {
			t.Errorf("after a counter reset: %v and %v bytes per second", out, in)
		}
		if p, err := b.Picture(t.Context()); err != nil || len(p.Nodes) != 3 || len(b.Routes()) != 2 {
			t.Errorf("the last list is gone: %+v, %v", p, err)
		}
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("ended with %v", err)
		}
		if n := strings.Count(log.String(), "failed to list cluster nodes"); n != 1 {
			t.Errorf("logged %d times: %s", n, log.String())
		}
		if _, err := New(o).Picture(t.Context()); err == nil {
			t.Error("got a snapshot although the members were never read")
		}
	})
}

// TestStrained checks that deferrable work waits under high load or temperature.
func TestStrained(t *testing.T) {
	t.Parallel()
	b := newBoard(threeNodes(&fakeNetwork{}))
	for _, tc := range []struct {
		load, temperature float64
		want              bool
	}{{}, {load: 1.2, temperature: 70}, {load: 2, want: true}, {temperature: 85, want: true}} {
		b.local.Store(&SoftState{Load: tc.load, Temperature: tc.temperature})
		if b.Overloaded() != tc.want {
			t.Errorf("%+v", tc)
		}
	}
	if name := b.NameOf("nobody"); name != "nobody" {
		t.Error(name)
	}
}
