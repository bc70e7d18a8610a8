package simulation

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/state"
	"shoal/internal/event/talks"
	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// TestUnrecordedTalkReachesNoDisk follows the frames around an unrecorded talk to the ingest node's
// and the shadow's disks.
//
//shoal:test norace
func TestUnrecordedTalkReachesNoDisk(t *testing.T) {
	for name, delay := range map[string]time.Duration{"shadow": 0, "safety delay": 30 * time.Second} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				r := newRoom(t)
				r.delay.Store(int64(delay))
				disks := &diskWatcher{room: r, nodes: map[uint32]map[string]bool{}}
				disks.press(r.venue, "one")
				r.connect(r.venue)
				disks.watch(41 * time.Second)
				disks.press(r.venue, "secret")
				disks.watch(15 * time.Second)
				disks.press(r.venue, "two")
				disks.watch(delay + 25*time.Second)
				if got := (delays{r.venue.process}).InEffect(r.stream.LiveID()); got != delay {
					t.Errorf("the delay is %v, want %v", got, delay)
				}
				shadowEdge := time.Now().Add(-delay - 5*time.Second)
				for i, f := range r.ledger.sentFrames() {
					sinceTalk := f.sentAt.Sub(r.presses[2].at)
					if copies := disks.nodes[uint32(i)]; sinceTalk > 4*time.Second && f.sentAt.Before(shadowEdge) && len(copies) < 2 {
						t.Fatalf("a frame from %v into the next talk is only on %v", sinceTalk, copies)
					}
				}
				r.play("")
				r.verifyTalks()
			})
		})
	}
}

// TestTakeoverInheritsUnrecordedTalk loses the ingest node after its frames have told the shadow of a
// talk, but before its mark has.
func TestTakeoverInheritsUnrecordedTalk(t *testing.T) {
	simulate(t, func(t *testing.T) {
		r := newRoom(t)
		disks := &diskWatcher{room: r, nodes: map[uint32]map[string]bool{}}
		disks.press(r.venue, "one")
		r.connect(r.venue)
		disks.watch(10 * time.Second)
		r.presses = append(r.presses, press{talk: talkNamed("secret"), at: time.Now()})
		r.venue.process.library.SuspendRecording(r.stream.LiveID())
		disks.watch(5 * time.Second)
		shadow := r.nodes[0]
		if _, ok := shadow.process.lives.Hub.Stream(r.stream.LiveID()); !ok {
			shadow = r.nodes[1]
		}
		r.venue.kill()
		disks.watch(2 * time.Second)
		r.connect(shadow)
		disks.watch(10 * time.Second)
		for _, n := range r.nodes[:2] { // no node has the flagged media anymore
			n.kill()
		}
		for _, n := range r.nodes[:2] {
			n.start()
		}
		r.connect(shadow)
		disks.watch(10 * time.Second)
		if s, _ := shadow.process.lives.Get(r.stream.LiveID()); s.Recording.Err == nil {
			t.Errorf("the status does not say that recording is paused: %+v", s.Recording)
		}

		disks.press(shadow, "two")
		disks.watch(10 * time.Second)
		if s, _ := shadow.process.lives.Get(r.stream.LiveID()); s.Recording.Err != nil || s.Recording.Duration == 0 {
			t.Errorf("the next talk is not being recorded: %+v", s.Recording)
		}
	})
}

// TestTakeoverWithoutProgramRecords loses an ingest node that has flagged its frames for no reason, as
// 0.7.0 does when a lookup fails.
func TestTakeoverWithoutProgramRecords(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := &scenario{cluster: newCluster(t, "a", "b", "c")}
		id, venue := s.stream.LiveID(), s.nodes[2]
		s.connect(venue)
		time.Sleep(10 * time.Second)
		venue.process.library.SuspendRecording(id)
		time.Sleep(5 * time.Second)
		shadow := s.nodes[0]
		if _, ok := shadow.process.lives.Hub.Stream(id); !ok {
			shadow = s.nodes[1]
		}
		venue.kill()
		time.Sleep(2 * time.Second)
		s.connect(shadow)
		time.Sleep(5 * time.Second)
		before, _ := shadow.process.lives.Get(id)
		time.Sleep(5 * time.Second)
		after, _ := shadow.process.lives.Get(id)
		assert.NoError(t, after.Recording.Err)
		if after.Recording.Duration <= before.Recording.Duration {
			t.Errorf("the recording has gone from %+v to %+v", before.Recording, after.Recording)
		}
	})
}

// TestUnstoredPressStopsRecording starts an unrecorded talk whose mark can be neither committed nor
// queued.
//
//shoal:test norace
func TestUnstoredPressStopsRecording(t *testing.T) {
	restart := func(r *room) {
		r.venue.kill()
		r.venue.start()
		r.connect(r.venue)
	}
	for name, tt := range map[string]struct {
		fault  func(*room)
		stores bool // the mark, once that is possible
	}{
		"no fault": {fault: func(*room) {}, stores: true},
		"restart":  {fault: restart, stores: true},
		"restart with a full disk": {fault: func(r *room) {
			assert.NoError(r.t, os.Truncate(filepath.Join(r.venue.data, "unrecorded-talk."+r.stream.UUID), 0))
			restart(r)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				r := newRoom(t)
				disks := &diskWatcher{room: r, nodes: map[uint32]map[string]bool{}}
				disks.press(r.venue, "one")
				r.connect(r.venue)
				disks.watch(10 * time.Second)
				r.refusesPresses.Store(true)
				r.presses = append(r.presses, press{talk: talkNamed("secret"), at: time.Now()})
				err := r.venue.process.starter.Start(t.Context(), &r.stream, talkNamed("secret"))
				if !errors.Is(err, talks.ErrHeld) {
					t.Errorf("the press returned %v, want ErrHeld", err)
				}
				disks.watch(8 * time.Second)
				tt.fault(r)
				disks.watch(8 * time.Second)
				r.refusesPresses.Store(false)
				disks.watch(8 * time.Second)
				program, err := r.nodes[0].process.talks.Get(t.Context(), r.stream.ID)
				if err != nil || program.InUnrecordedTalk() != tt.stores {
					t.Errorf("another node has the current talk %+v (%v)", program.Now, err)
				}
				disks.press(r.venue, "two")
				disks.watch(15 * time.Second)
				r.play("")
				r.verifyTalks()
			})
		})
	}
}

// pressProposer fails like a full queue while cluster.refusesPresses is set.
type pressProposer struct {
	state.Proposer
	cluster *cluster
}

func (p pressProposer) Propose(ctx context.Context, cmd state.Command) (any, error) {
	if p.cluster.refusesPresses.Load() {
		return nil, errNoQuorum
	}
	return p.Proposer.Propose(ctx, cmd)
}

// diskWatcher searches all files of all nodes for a room's frames.
type diskWatcher struct {
	*room
	nodes map[uint32]map[string]bool // the nodes that have stored each frame
}

func (d *diskWatcher) press(n *node, talk string) {
	d.presses = append(d.presses, press{talk: talkNamed(talk), at: time.Now()})
	assert.NoError(d.t, n.process.starter.Start(d.t.Context(), &d.stream, talkNamed(talk)))
}

// watch lets time pass, and fails as soon as a file has a frame of an unrecorded talk.
func (d *diskWatcher) watch(length time.Duration) {
	const interval = 500 * time.Millisecond
	for range length / interval {
		time.Sleep(interval)
		synctest.Wait()
		for _, n := range d.room.nodes {
			assert.NoError(d.t, filepath.WalkDir(n.data, func(path string, e fs.DirEntry, err error) error {
				if err == nil && !e.IsDir() {
					d.scan(n, path)
				}
				return err
			}))
		}
	}
}

func (d *diskWatcher) scan(n *node, path string) {
	data, err := os.ReadFile(path)
	assert.NoError(d.t, err)
	for _, number := range frameNumbers(data) {
		var sentAt time.Time
		d.ledger.update(func() { sentAt = d.ledger.frames[number].sentAt })
		isUnrecorded := false
		for _, p := range d.presses {
			if p.at.Before(sentAt) {
				isUnrecorded = p.talk.DoNotRecord
			}
		}
		if isUnrecorded {
			d.t.Fatalf("%s on node %s has frame %d of the unrecorded talk", path, n.id, number)
		}
		if d.nodes[number] == nil {
			d.nodes[number] = map[string]bool{}
		}
		d.nodes[number][n.id] = true
	}
}

// delays implements peer.Delays and broadcast.Delays. Every node is outside the ingest node's venue.
type delays struct{ *process }

func (d delays) Setting(media.LiveID) time.Duration {
	return time.Duration(d.node.cluster.delay.Load())
}

func (d delays) Origin(_ media.LiveID, source string) (string, bool) { return source, true }
func (d delays) Withholds(media.LiveID, live.Notes) bool             { return false }
func (d delays) MaxBytes() int64                                     { return 1 << 20 }
func (d delays) Applies(id media.LiveID, owner string) bool {
	return d.Setting(id) > 0 && owner != d.node.id
}
func (d delays) Playout(id media.LiveID) (live.Playout, bool)  { return d.relay.Playout(id) }
func (d delays) Received(id media.LiveID) (*live.Stream, bool) { return d.relay.Received(id) }

func (d delays) Describe(context.Context, media.LiveID) (live.Notes, bool) {
	return live.Notes{}, false
}

func (d delays) ReadSegment(context.Context, media.RenditionID, *media.Chunk) ([]byte, error) {
	return nil, fs.ErrNotExist
}

func (d delays) InEffect(id media.LiveID) time.Duration {
	length, _, _ := d.relay.Reserve(id)
	return length
}
