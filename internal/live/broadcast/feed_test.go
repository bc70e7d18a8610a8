package broadcast

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/testkit/assert"
)

const rehearsalID = media.LiveID("84e0c5ad-63e2-4e0a-8f5e-2f6a1c0d9e11")

// rehearsingBook is a register whose stream is in rehearsal until it is released.
type rehearsingBook struct {
	*fakeRegister
	released atomic.Bool
}

func (b *rehearsingBook) ByKey(ctx context.Context, key string) (Live, error) {
	l, err := b.fakeRegister.ByKey(ctx, key)
	if l.Released = b.released.Load(); !l.Released {
		l.ID, l.RehearsalOf, l.Record = rehearsalID, id, false
	}
	return l, err
}

type rehearsal struct {
	*fixture
	register *rehearsingBook
	feed     *Feed
	frames   int64
	onAir    int
	paused   atomic.Value // the UUID of the paused broadcast
}

var videoRun = media.Begin{Tracks: []media.Track{{ID: 1, Timescale: 1, Codec: &codec.H264{}}}}

func newRehearsal(t *testing.T) *rehearsal {
	r := &rehearsal{fixture: newFixture(t)}
	r.register = &rehearsingBook{fakeRegister: r.reg}
	r.lives.Register, r.lives.OnAir = r.register, func(s Status) {
		if s.FromRehearsal {
			r.onAir++
		}
	}
	r.paused.Store("")
	r.lives.PausedBroadcast = func(context.Context, media.LiveID) string { return r.paused.Load().(string) }
	var err error
	r.feed, err = r.lives.Connect(t.Context(), Request{Key: "secret"})
	assert.NoError(t, err)
	assert.NoError(t, r.feed.Begin(videoRun))
	return r
}

// send sends a frame per second. Each letter is a frame's payload, and capitals are keyframes.
// Like a normalizer, it pads the end of each run, with ".".
func (r *rehearsal) send(frames string) error {
	for _, c := range []byte(frames) {
		time.Sleep(time.Second)
		isKey := c < 'a'
		split, err := r.feed.Split(isKey)
		if split {
			padding := media.Unit{Track: 1, DTS: r.frames, PTS: r.frames, Repeat: true, Payload: []byte(".")}
			err = errors.Join(r.feed.Unit(padding), r.feed.Begin(videoRun))
		}
		if err != nil {
			return err
		}
		if err := r.feed.Unit(media.Unit{Track: 1, DTS: r.frames, PTS: r.frames, Key: isKey, Payload: []byte{c}}); err != nil {
			return err
		}
		r.frames++
	}
	return nil
}

// broadcast ends the stream and returns the frames that it has carried.
func (r *rehearsal) broadcast() (frames string) {
	stream, ok := r.hub.Stream(id)
	if !ok {
		return ""
	}
	r.feed.Close(CleanStop)
	for _, s := range stream.Window(media.Main).Segments {
		frames += payloads(s)
	}
	return frames
}

func payloads(s *media.Segment) (all string) {
	for _, p := range s.Parts {
		for _, c := range p.Chunks {
			all += string(c.Data)
		}
	}
	return all
}

func TestGoLive(t *testing.T) {
	limit := &Refusal{Reason: "limit_lives", Limit: true}
	for _, tc := range []struct {
		name string
		run  func(r *rehearsal) error
		want string
	}{
		{"not released", func(r *rehearsal) error { return r.send("Dd") }, ""},
		{"at the next keyframe", func(r *rehearsal) error {
			r.register.released.Store(true)
			return r.send("ccDdEe")
		}, "DdEe"},
		{"with keyframes far apart", func(r *rehearsal) error {
			r.register.released.Store(true)
			return r.send(strings.Repeat("c", 15) + "Dd")
		}, "Dd"},
		{"without memory for another stream", func(r *rehearsal) error {
			r.lives.HasMemory = func(media.LiveID) bool { return false }
			r.register.released.Store(true)
			return r.send("Dd")
		}, "Dd"},
		{"withdrawn before the keyframe", func(r *rehearsal) error {
			r.register.released.Store(true)
			err := r.send("c")
			r.register.released.Store(false)
			return errors.Join(err, r.send("Dd"))
		}, ""},
		{"retried after a refusal", func(r *rehearsal) error {
			r.register.released.Store(true)
			r.reg.setRefusal(limit)
			err := r.send("Cccccc")
			r.reg.setRefusal(nil)
			return errors.Join(err, r.send("Dd"))
		}, "Dd"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRehearsal(t)
				defer r.close()
				assert.NoError(t, errors.Join(r.send("AaBb"), tc.run(r)))
				synctest.Wait()
				want := min(len(tc.want), 1)
				if n := len(r.recorder.count().began); n != want || r.onAir != want || r.reg.ends() != want {
					t.Errorf("%d recordings, %d announcements and %d ended rehearsals, want %d each", n, r.onAir, r.reg.ends(), want)
				}
				select {
				case <-r.feed.Done():
					t.Error("the encoder was disconnected")
				default:
				}
				if got := r.broadcast(); got != tc.want {
					t.Errorf("broadcast %q, want %q", got, tc.want)
				}
			})
		})
	}
}

func TestFeedIsWatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRehearsal(t)
		defer r.close()
		atStart := r.feed.IsWatched()
		time.Sleep(firstViewerWait)
		later := r.feed.IsWatched()
		preview, _ := r.hub.Stream(rehearsalID)
		defer preview.Watch(live.ViewerOptions{}).Close()
		if withViewer := r.feed.IsWatched(); !atStart || later || !withViewer {
			t.Errorf("watched is %v at the start, %v later and %v with a viewer", atStart, later, withViewer)
		}
	})
}

func TestFeedDisconnects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRehearsal(t)
		defer r.close()
		done := r.feed.Done()
		r.register.released.Store(true)
		assert.NoError(t, errors.Join(r.send("Aa"), r.lives.End(t.Context(), id)))
		<-done // the channel from before Go live
	})
	synctest.Test(t, func(t *testing.T) {
		r := newRehearsal(t)
		defer r.close()
		r.reg.keys = -1
		if err := r.send("A"); !errors.Is(err, ErrExpelled) {
			t.Errorf("rehearsal with a revoked key: got %v, want ErrExpelled", err)
		}
	})
}

// pause starts or ends a break, as the catalog and package breaks do.
func (r *rehearsal) pause(paused bool) {
	s, _ := r.lives.Get(id)
	if !paused {
		s.Session = ""
	}
	r.register.released.Store(!paused)
	r.paused.Store(s.Session)
}

func TestPause(t *testing.T) {
	for _, tc := range []struct {
		name  string
		while string // the frames that are sent during the break
		want  string
	}{
		{"between keyframes", "xXxYy", "Aa.Bb"},
		{"at a keyframe", "Xx", "Aa.Bb"},
		{"shorter than a keyframe interval", "x", "Aa.Bb"},
		{"longer than the longest break", "xX" + strings.Repeat("x", 600), "Aa.Bb"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRehearsal(t)
				defer r.close()
				r.register.released.Store(true)
				err := r.send("Aa")
				before, _ := r.lives.Get(id)
				r.pause(true)
				err = errors.Join(err, r.send(tc.while))
				if r.lives.NeedsFallback(id) {
					t.Error("the fallback would replace the break")
				}
				if !r.lives.IsPaused(id) {
					t.Error("the break would cause an alert")
				}
				r.pause(false)
				assert.NoError(t, errors.Join(err, r.send("zBb")))
				if s, _ := r.lives.Get(id); s.State != Running || !s.Started.Equal(before.Started) {
					t.Errorf("the stream is %v since %v, want the broadcast of %v", s.State, s.Started, before.Started)
				}
				if got := r.broadcast(); got != tc.want {
					t.Errorf("broadcast %q, want %q", got, tc.want)
				}
			})
		})
	}
}

func TestPreviewOfBreakStartsAtKeyframe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRehearsal(t)
		defer r.close()
		r.register.released.Store(true)
		err := r.send("Aa")
		r.pause(true)
		assert.NoError(t, errors.Join(err, r.send("xxYy")))
		r.feed.Close(CleanStop)
		preview, _ := r.hub.Stream(rehearsalID)
		if got := payloads(preview.Window(media.Main).Last()); got != "Yy" {
			t.Errorf("the preview shows %q, want %q", got, "Yy")
		}
	})
}

func TestEndDuringPauseDisconnects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRehearsal(t)
		defer r.close()
		r.register.released.Store(true)
		err := r.send("Aa")
		r.pause(true)
		assert.NoError(t, errors.Join(err, r.send("Xx"), r.lives.End(t.Context(), id)))
		r.pause(false) // a break does not outlast its broadcast
		if err := r.send("Yy"); !errors.Is(err, ErrExpelled) {
			t.Errorf("got %v, want the encoder to be disconnected", err)
		}
		if got := r.broadcast(); got != "Aa." {
			t.Errorf("broadcast %q, want %q", got, "Aa.")
		}
	})
}

// An interpreter's feed moves at the end of a stream, and a one-time stream loses its keys just then.
func TestKeyIsRevokedDuringMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRehearsal(t)
		defer r.close()
		r.register.released.Store(true)
		assert.NoError(t, r.send("Aa"))
		r.pause(true)
		r.reg.keys = -1
		if err := r.send("X"); !errors.Is(err, ErrExpelled) {
			t.Errorf("got %v, want ErrExpelled", err)
		}
	})
}

func TestPauseWithoutRehearsalDisconnects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRehearsal(t)
		defer r.close()
		r.register.released.Store(true)
		assert.NoError(t, r.send("Aa"))
		r.pause(true)
		r.reg.setRefusal(&Refusal{Reason: "limit_lives", Limit: true})
		if r.send("Xx") == nil {
			t.Error("the encoder stayed on the air")
		}
		if got := r.broadcast(); got != "Aa" {
			t.Errorf("broadcast %q, want %q", got, "Aa")
		}
	})
}
