package recorder

import (
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// TestIndexArrivesBeforeMedia records a replicated stream whose index arrives before its media.
// Media that arrives in time is recorded, and the rest is skipped.
func TestIndexArrivesBeforeMedia(t *testing.T) {
	for name, fill := range map[string]bool{"filled in": true, "never": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k, viewers := newTestStream(t), both()
				k.begin(demoClip(t))
				play(k, 9*time.Second, viewers)
				local := live.NewHub(live.DefaultConfig()).Open(liveID, media.Position{})
				assert.NoError(t, local.Seed(indexOnly(k.stream)))
				_, reader := k.stream.Subscribe(nil) // in the same moment
				defer reader.Close()
				absent := map[media.RenditionID]map[uint64]bool{}
				for _, v := range viewers {
					absent[v.id] = map[uint64]bool{}
					for w, g := local.Window(v.id), local.Window(v.id).Last(); g != nil; g = w.Segment(g.Number - 1) {
						absent[v.id][g.Number] = g.Absent()
					}
				}
				dir := tempDir(t)
				r, err := Record(local, dir, Config{}, nil)
				assert.NoError(t, err)
				time.Sleep(3 * time.Second)
				if p := r.Progress(); p.Bytes > 0 {
					t.Errorf("recorded %d bytes of absent media", p.Bytes)
				}
				more := func(n int) {
					for range n {
						play(k, 500*time.Millisecond, viewers)
						replicate(t, reader, local)
					}
				}
				more(12)
				if fill {
					fillIn(t, k.stream, local)
				}
				more(4)
				k.end()
				replicate(t, reader, local)
				for _, v := range viewers {
					v.collect(k.stream)
				}
				s := finish(t, r)
				for _, v := range viewers {
					if !fill {
						var rest []*media.Segment
						for _, g := range v.segments {
							if !absent[v.id][g.Number] {
								rest = append(rest, g)
							}
						}
						if len(rest) == len(v.segments) || len(rest) == 0 {
							t.Fatalf("%d of %d segments are present", len(rest), len(v.segments))
						}
						// Skipped media causes a discontinuity, as after a full disk.
						first := *rest[0]
						first.Discontinuity = true
						rest[0], v.segments = &first, rest
					}
					checkRecorded(t, dir, v)
				}
				if s.Err != nil || fill != (s.Lost == 0) || s.Unreceived != s.Lost {
					t.Errorf("%+v", s)
				}
			})
		})
	}
}

// indexOnly returns a snapshot without payloads.
func indexOnly(s *live.Stream) *live.Snapshot {
	n := s.Snapshot()
	for k := range n.Renditions {
		o := &n.Renditions[k]
		for i, g := range o.Segments {
			bare := *g
			bare.Parts = nil
			for _, p := range g.Parts {
				q := *p
				q.Chunks = nil
				bare.Parts = append(bare.Parts, &q)
			}
			o.Segments[i] = &bare
		}
	}
	return n
}

// replicate applies a reader's pending events to s.
func replicate(t *testing.T, r *live.Reader, s *live.Stream) {
	t.Helper()
	for {
		e, ok, err := r.Next()
		if err != nil || !ok {
			return
		}
		switch {
		case e.Init != nil:
			err = s.Begin(e.Init)
		case e.Chunk != nil:
			err = s.Append(e.Chunk)
		case e.Ended:
			s.End(e.Epoch)
		default:
			s.Interrupt(e.Epoch)
		}
		assert.NoError(t, err)
	}
}

func fillIn(t *testing.T, from, to *live.Stream) {
	t.Helper()
	for _, r := range []media.RenditionID{media.Main, media.AudioOnly} {
		w := from.Window(r)
		for g := w.Last(); g != nil; g = w.Segment(g.Number - 1) {
			for _, p := range g.Parts {
				assert.NoError(t, to.Fill(r, g.Init.Epoch, g.Number, p.Number, p.Chunks))
			}
		}
	}
}
