package peer

import (
	"bufio"
	"bytes"
	"context"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// checkUnrecorded checks which of a rendition's segments are unrecorded on a node.
func (n *node) checkUnrecorded(t *testing.T, r media.RenditionID, want ...uint64) {
	t.Helper()
	stream, _ := n.Hub.Stream(id)
	var got []uint64
	for _, s := range stream.Window(r).Retained() {
		if s.Unrecorded {
			got = append(got, s.Number)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s on %s: segments %v are unrecorded, want %v", r, n.Self, got, want)
	}
}

// TestUnrecordedIsRelayedAndExpires has b follow from the start, and c join through b during a break.
func TestUnrecordedIsRelayedAndExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		defer w.close()
		a, b, c := w.node("a", ""), w.node("b", ""), w.node("c", "b")
		w.own("a")
		f := a.begin(t, one)
		f.frames(5)
		alternate := f.beginAlternate()
		alternate(1)
		b.Hold(id)
		for part := 1; part < 50; part++ {
			f.unrecorded = part >= 15 && part < 30 || part >= 40
			f.frames(5)
			alternate(1)
			time.Sleep(200 * time.Millisecond)
		}
		f.s.Interrupt(one)
		time.Sleep(live.UnrecordedLifetime - 10*time.Second)
		c.Hold(id)
		time.Sleep(5 * time.Second)
		renditions := []media.RenditionID{media.Main, media.AudioOnly, "360p"}
		checkMedia := func(wantsTalk bool) {
			t.Helper()
			for _, n := range []*node{a, b, c} {
				stream, _ := n.Hub.Stream(id)
				for _, r := range renditions {
					n.checkUnrecorded(t, r, 2, 3, 5)
					for _, s := range stream.Window(r).Retained() {
						if hasMedia := s.Size > 0; hasMedia != (wantsTalk || !s.Unrecorded) {
							t.Errorf("%s on %s: segment %d has %d bytes", r, n.Self, s.Number, s.Size)
						}
					}
				}
			}
		}
		checkMedia(true)
		time.Sleep(6 * time.Second)
		checkMedia(false)

		f.unrecorded = false
		f.run()
		f.frames(100)
		same(t, a, c)
	})
}

// TestUnrecordedExpiresWithoutSource loses the source in mid-segment.
func TestUnrecordedExpiresWithoutSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		defer w.close()
		a, b := w.node("a", ""), w.node("b", "")
		w.own("a")
		f := a.begin(t, one)
		f.frames(50)
		b.Hold(id)
		time.Sleep(time.Second)
		f.unrecorded = true
		f.frames(72)
		time.Sleep(time.Second)
		w.silence("a")
		time.Sleep(live.UnrecordedLifetime)
		stream, _ := b.Hub.Stream(id)
		for _, r := range stream.Snapshot().Renditions {
			for _, s := range r.Segments[1:] {
				if s.Size > 0 && !s.Absent() {
					t.Errorf("%s: segment %d is still in memory", r.ID, s.Number)
				}
			}
			if slices.ContainsFunc(r.Pending, func(c *media.Chunk) bool { return c.Data != nil }) {
				t.Errorf("%s: the open part is still in memory", r.ID)
			}
		}
	})
}

func TestUnrecordedKeepsDigestsValid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFamily(t)
		defer f.close()
		f.play(3 * time.Second)
		f.feed.unrecorded = true
		_, share := f.play(2 * time.Second)
		f.checkMedia()
		if share > 0.1 || f.failed() != nil {
			t.Errorf("%.2f of the video came from the source; parent's failure: %v", share, f.failed())
		}
		f.child.checkUnrecorded(t, media.Main, 2, 3)
	})
}

// TestUnrecordedIsInvisibleToOldFollowers compares the frames with and without the flag. Earlier
// releases ignore a heartbeat, unless it lists alternates or directly precedes a snapshot.
func TestUnrecordedIsInvisibleToOldFollowers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		understood := func(unrecorded bool) (frames [][]byte) {
			w := newTestCluster(t)
			defer w.close()
			a := w.node("a", "")
			f := a.begin(t, one)
			f.unrecorded = unrecorded
			f.frames(72)
			snapshot, events := f.s.Subscribe(nil)
			defer events.Close()
			f.frames(50)

			var sent bytes.Buffer
			snd := &sender{relay: a.Relay, w: newWriter(&sent), stream: f.s}
			for e, ok := (live.Event{Seed: snapshot}), true; ok; e, ok, _ = events.Next() {
				assert.NoError(t, snd.send(&e))
			}
			_ = snd.w.Flush()
			var heartbeat []byte
			for r := bufio.NewReader(&sent); ; {
				kind, body, err := readFrame(r)
				if err != nil {
					return frames
				}
				if kind == heartbeatFrame {
					if ids, _ := readAlternates(body); len(ids) > 0 {
						t.Errorf("a heartbeat lists alternates %v", ids)
					}
					heartbeat = body
					continue
				}
				if kind == snapshotFrame {
					frames = append(frames, heartbeat)
				}
				frames = append(frames, append([]byte{kind}, body...))
			}
		}
		if plain := understood(false); len(plain) < 50 || !reflect.DeepEqual(understood(true), plain) {
			t.Error("the flag changes frames that earlier releases parse")
		}
	})
}

// recordedDelay claims that the stream is recorded, but has none of its segments.
type recordedDelay struct{ unrecordedDelay }

func (recordedDelay) Describe(context.Context, media.LiveID) (live.Notes, bool) {
	return live.Notes{}, true
}

// TestDelayKeepsUnrecordedMedia has an outage that is longer than the backlog holds recorded media.
func TestDelayKeepsUnrecordedMedia(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		delay := unrecordedDelay{maxBytes: 1 << 30}
		d := newDelayedStreamWith(t, recordedDelay{delay}, delay)
		d.run(5*time.Second, true)
		d.feed.unrecorded = true
		d.outage(21*time.Second, true)
		d.feed.unrecorded = false
		d.run(testDelay+3*time.Second, true)
		d.checkPlaying()
		for _, r := range []media.RenditionID{media.Main, "360p"} {
			d.b.checkUnrecorded(t, r, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13)
		}
	})
}

func FuzzUnrecordedList(f *testing.F) {
	f.Add(unrecordedList{segments: []uint64{3, 4}, age: time.Second}.append(nil))
	f.Fuzz(func(t *testing.T, heartbeat []byte) {
		var list, again unrecordedList
		if list.update(heartbeat) != nil {
			return
		}
		if err := again.update(list.append(nil)); err != nil || !reflect.DeepEqual(list, again) {
			t.Errorf("%+v became %+v (%v)", list, again, err)
		}
	})
}
