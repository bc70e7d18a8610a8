package peer

import (
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
	"shoal/relay"
)

type openGate struct{}

func (openGate) Admit(media.LiveID, string) relay.Verdict        { return relay.Open }
func (openGate) AdmitEpoch(media.LiveID, media.Epoch, bool) bool { return true }

func TestFirstViewerStartsAtLatestKeyframe(t *testing.T) {
	for _, tt := range []struct {
		name             string
		forced           uint64 // segments without a keyframe after each that has one
		frames, keyframe int
	}{
		{"in the open segment", 0, 523, 500},
		{"at the end of a segment", 0, 500, 450},
		{"three segments earlier", 3, 573, 400},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newTestCluster(t)
				defer w.close()
				a, b := w.node("a", ""), w.node("b", "")
				w.own("a")
				f := a.begin(t, one)
				f.forced = tt.forced
				f.frames(tt.frames)

				source := relay.Source{Lives: b.Relay, Gate: openGate{}}
				s, err := source.Admit(t.Context(), relay.Request{Stream: id}, nil)
				assert.NoError(t, err)
				viewer := s.Watch(live.ViewerOptions{})
				defer viewer.Close()
				frames := 0
				for item, ok, _ := viewer.Next(); ok; item, ok, _ = viewer.Next() {
					if item.Chunk.Track == 1 {
						frames++
					}
				}
				if want := tt.frames - tt.keyframe; frames != want {
					t.Errorf("the viewer got %d frames, want the %d since the keyframe", frames, want)
				}
				if previous := s.Window(media.Main).Segment(uint64(tt.keyframe / 50)); !previous.Absent() {
					t.Errorf("segment %d, before the keyframe, was fetched too", previous.Number)
				}
			})
		})
	}
}

func TestPreloadDoesNotWaitForSilentSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		defer w.close()
		a, b := w.node("a", ""), w.node("b", "")
		w.own("a")
		a.begin(t, one).frames(523)
		s := follow1(t, b)
		w.silence("a")
		start := time.Now()
		b.Preload(t.Context(), s)
		if took := time.Since(start); took > preloadTimeout {
			t.Errorf("Preload took %v, want at most %v", took, preloadTimeout)
		}
	})
}

func TestViewerResumesAtNewEpochsKeyframe(t *testing.T) {
	for name, missed := range map[string]int{"in the open part": 3, "in an earlier part": 12} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newTestCluster(t)
				defer w.close()
				a, b, c := w.node("a", ""), w.node("b", ""), w.node("c", "")
				w.own("a")
				a.begin(t, one).frames(10)
				b.Hold(id)
				source := relay.Source{Lives: c.Relay, Gate: openGate{}}
				s, err := source.Admit(t.Context(), relay.Request{Stream: id}, nil)
				assert.NoError(t, err)
				viewer := s.Watch(live.ViewerOptions{MaxLag: time.Minute})
				defer viewer.Close()
				time.Sleep(time.Second)

				w.kill("a")
				f := b.begin(t, two)
				f.frames(missed)
				w.own("b")
				time.Sleep(time.Second)
				f.frames(5)
				time.Sleep(time.Second)

				frames := 0
				for item, ok, _ := viewer.Next(); ok; item, ok, _ = viewer.Next() {
					if item.Chunk.Track == 1 && item.Chunk.Epoch == two {
						frames++
					}
				}
				if want := missed + 5; frames != want {
					t.Errorf("the viewer got %d frames of the new epoch, want %d", frames, want)
				}
				s.ResumeViewers()
				if item, ok, _ := viewer.Next(); ok {
					t.Errorf("chunk %d was repeated", item.Chunk.Seq)
				}
			})
		})
	}
}
