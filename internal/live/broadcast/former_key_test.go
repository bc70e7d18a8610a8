package broadcast

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// keyFixture is a node whose register can turn the stream's key into a former one.
type keyFixture struct{ *clusterFixture }

var hallEncoder = Request{Key: "secret", Protocol: "rtmp", Encoder: "obs", Remote: netip.MustParseAddrPort("192.0.2.1:40000")}

func newKeyFixture(t *testing.T) *keyFixture {
	f := &keyFixture{}
	f.clusterFixture = newClusterFixture(t, func(o *Options) {
		o.Reservations, o.Config.Grace = f, time.Hour
		o.Register.(*fakeRegister).live.NewestWins = true
	})
	return f
}

func (f *keyFixture) formerKey() FormerKey {
	f.reg.mu.Lock()
	defer f.reg.mu.Unlock()
	return f.reg.live.FormerKey
}

func (f *keyFixture) Reservations(context.Context) ([]Reservation, error) {
	if key := f.formerKey(); key.Encoder != "" {
		return []Reservation{{KeyID: key.ID, Streams: []media.LiveID{id}}}, nil
	}
	return nil, nil
}

func (f *keyFixture) Reserve(_ context.Context, keyID, encoder string) error {
	f.reg.mu.Lock()
	f.reg.live.FormerKey = FormerKey{ID: keyID, Encoder: encoder}
	f.reg.mu.Unlock()
	f.cluster.set(func() {}) // the state has changed
	return nil
}

// retireWhileConnected connects hallEncoder, and then replaces its key.
func (f *keyFixture) retireWhileConnected() *Feed {
	feed, err := f.lives.Connect(f.t.Context(), hallEncoder)
	assert.NoError(f.t, err)
	assert.NoError(f.t, f.Reserve(f.t.Context(), "old", ""))
	time.Sleep(2 * checkInterval)
	assert.NoError(f.t, feed.session.Load().closedErr())
	return feed
}

func (f *keyFixture) wantConnect(r Request, want error) {
	f.t.Helper()
	feed, err := f.lives.Connect(f.t.Context(), r)
	if !errors.Is(err, want) {
		f.t.Errorf("connecting from %v: got %v, want %v", r.Remote, err, want)
	}
	if err == nil {
		feed.Close(Lost)
	}
}

func TestFormerKey(t *testing.T) {
	returning, other := hallEncoder, hallEncoder
	returning.Remote = netip.MustParseAddrPort("192.0.2.1:40001")
	other.Remote = netip.MustParseAddrPort("192.0.2.2:40000")
	for name, run := range map[string]func(*keyFixture){
		"no encoder was connected": func(f *keyFixture) {
			assert.NoError(f.t, f.Reserve(f.t.Context(), "old", ""))
			f.wantConnect(returning, ErrUnknownKey)
		},
		"the encoder is not displaced": func(f *keyFixture) {
			feed := f.retireWhileConnected()
			defer feed.Close(Lost)
			assert.NoError(f.t, feed.Begin(media.Begin{}))
			f.unit(feed.session.Load())
			f.wantConnect(other, ErrUnknownKey)
			f.wantConnect(returning, ErrKeyInUse)
		},
		"the encoder is lost": func(f *keyFixture) {
			f.retireWhileConnected().Close(Lost)
			time.Sleep(reservationTimeout - time.Minute)
			f.wantConnect(other, ErrUnknownKey)
			f.wantConnect(returning, nil)
		},
		"the encoder stays away": func(f *keyFixture) {
			f.retireWhileConnected().Close(Lost)
			time.Sleep(reservationTimeout + time.Minute)
			f.wantConnect(returning, ErrUnknownKey)
			if f.formerKey().Encoder != "" {
				f.t.Error("other nodes would still accept the encoder")
			}
		},
		"the encoder is stopped": func(f *keyFixture) {
			f.retireWhileConnected().Close(CleanStop)
			f.wantConnect(returning, ErrUnknownKey)
			time.Sleep(2 * checkInterval)
			if f.formerKey().Encoder != "" {
				f.t.Error("other nodes would still accept the encoder")
			}
		},
		"failover": func(f *keyFixture) {
			f.openRemote()
			assert.NoError(f.t, f.Reserve(f.t.Context(), "old", hallEncoder.encoderID()))
			time.Sleep(2 * reservationTimeout)
			f.cluster.set(func() { f.cluster.dead["b"] = true })
			time.Sleep(2 * checkInterval)
			f.wantConnect(other, ErrUnknownKey)
			f.wantConnect(returning, nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { run(newKeyFixture(t)) })
		})
	}
}
