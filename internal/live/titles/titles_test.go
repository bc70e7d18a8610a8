package titles

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/media"
)

const stream = media.LiveID("0b7e3f0c-5d0a-4c57-9a53-0d6d1c2f7a11")

// pair is two nodes, of which "a" ingests the stream.
type pair struct {
	a, b       *Store
	ended, cut atomic.Bool
	rehearsing atomic.Bool
	paused     atomic.Bool
}

func newPair(t *testing.T) *pair {
	p := &pair{}
	start := func(self, peer string, other **Store) *Store {
		return New(Options{
			Self: self, Log: slog.New(slog.DiscardHandler), Peers: func() []string { return []string{peer} },
			Owner: func(id media.LiveID) (string, bool) {
				return "a", p.paused.Load() || !p.ended.Load() && p.rehearsing.Load() == (id != stream)
			},
			Paused: func(id media.LiveID) bool { return p.paused.Load() && id == stream },
			Open: func(context.Context, string, string) (net.Conn, error) {
				if p.cut.Load() {
					return nil, errors.New("unreachable")
				}
				near, far := net.Pipe()
				go (*other).Serve(self, far)
				return near, nil
			},
		})
	}
	p.a, p.b = start("a", "b", &p.b), start("b", "a", &p.a)
	for _, s := range []*Store{p.a, p.b} {
		go func() { _ = s.Run(t.Context()) }()
	}
	return p
}

// expect checks both nodes for the current title, followed by the recent ones.
func (p *pair) expect(t *testing.T, want string) {
	t.Helper()
	synctest.Wait()
	for i, s := range []*Store{p.a, p.b} {
		got, recent := s.Get(stream)
		for _, title := range recent {
			got += "|" + title.Text
		}
		if got != want {
			t.Errorf("node %d has %q, want %q", i, got, want)
		}
	}
}

func TestAllNodesAgree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		p.a.Begin(stream, "first", false)
		p.a.Set(stream, " One\r\n\x00two\xff ")
		p.expect(t, "One two|One two")
		p.b.Set(stream, "Three")
		p.expect(t, "Three|Three|One two")

		p.a.Begin(stream, "first", false) // a reconnect
		p.expect(t, "|Three|One two")
		p.a.Set(stream, "Three")
		p.expect(t, "Three|Three|One two")

		p.cut.Store(true)
		p.a.Begin(stream, "second", false)
		synctest.Wait()
		p.cut.Store(false)
		time.Sleep(resendInterval)
		p.expect(t, "")

		p.a.Set(stream, "Four")
		p.expect(t, "Four|Four")
		p.ended.Store(true)
		p.a.Set(stream, "Too late")
		time.Sleep(2 * resendInterval)
		p.expect(t, "")
	})
}

func TestRehearsal(t *testing.T) {
	for _, c := range []struct {
		name                   string
		reconnects, sameSource bool
		want                   string
	}{
		{"Go live", false, true, "Two|Two"},
		{"another source goes live", false, false, ""},
		{"the source reconnects in rehearsal", true, true, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPair(t)
				p.rehearsing.Store(true)
				p.a.Begin(catalog.RehearsalID(stream), "rehearsal", false)
				p.a.Set(stream, "One")
				synctest.Wait()
				p.b.Set(stream, "Two")
				time.Sleep(3 * resendInterval)
				p.expect(t, "")
				if !p.b.Accepts(stream) || p.b.OnAir(stream) {
					t.Error("a stream in rehearsal must accept titles without being on the air")
				}
				if c.reconnects {
					p.a.Begin(catalog.RehearsalID(stream), "rehearsal", false)
				}
				p.rehearsing.Store(false)
				p.a.Begin(stream, "first", c.sameSource)
				p.expect(t, c.want)
			})
		})
	}
}

// TestBreak checks that the titles of a break stay private, except the one that plays at its end.
func TestBreak(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		p.a.Begin(stream, "first", false)
		p.paused.Store(true)
		p.a.Begin(catalog.RehearsalID(stream), "break", true)
		synctest.Wait()
		p.a.Set(stream, "One")
		p.expect(t, "")
		p.b.Set(stream, "Two")
		p.expect(t, "")
		p.paused.Store(false)
		p.a.Begin(stream, "first", true)
		p.expect(t, "Two|Two")
	})
}

func TestBounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		for i := range 3 * maxRecent {
			p.a.Set(stream, fmt.Sprint(i, strings.Repeat("é<", MaxLength)))
			synctest.Wait()
		}
		current, recent := p.b.Get(stream)
		if len([]rune(current)) != MaxLength || !strings.HasPrefix(current, "29") || len(recent) != maxRecent {
			t.Errorf("got %q and %d recent titles", current, len(recent))
		}
	})
}

func TestTitlesWaitForDelayedMedia(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		synctest.Wait()
		p.b.opts.Delays = delayedUpstream(time.Minute)
		p.a.Begin(stream, "first", false)
		for i, step := range []struct{ sent, want string }{{"One", ""}, {"Two", "One"}, {"Two", "Two"}} {
			p.a.Set(stream, step.sent)
			time.Sleep(40 * time.Second)
			if got, recent := p.b.Get(stream); got != step.want || len(recent) != i {
				t.Errorf("step %d: got %q and %v, want %q", i, got, recent, step.want)
			}
		}
	})
}

func TestTracksOutlastJinglesAndRollovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		program := Program{Show: "Jazz", Presenter: "Host"}
		p.a.opts.Program = func(context.Context, media.LiveID) Program { return program }
		song := Track{Artist: "Band", Cover: Cover{Video: "video", Version: 1}}
		p.a.Begin(stream, "first", false)
		synctest.Wait()
		p.a.SetTrack(stream, "Song", song)
		for i := range 2 * maxRecent {
			synctest.Wait()
			p.a.SetTrack(stream, fmt.Sprint("Jingle ", i), Track{Jingle: true})
		}
		p.a.Continue(stream, "second")
		p.a.Begin(stream, "second", false)
		synctest.Wait()
		if _, recent := p.b.Get(stream); len(recent) != maxRecent+1 || recent[maxRecent].Track != song {
			t.Errorf("the other node has %+v", recent)
		}
		if got := p.b.Program(stream); got != program {
			t.Errorf("the other node's program is %+v", got)
		}
	})
}

// delayedUpstream is the Delays of a node for which another node delays every stream.
type delayedUpstream time.Duration

func (delayedUpstream) Title(media.LiveID) (string, bool) { return "", false }

func (d delayedUpstream) Lag(media.LiveID) time.Duration { return time.Duration(d) }
