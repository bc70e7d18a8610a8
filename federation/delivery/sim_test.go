package delivery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/network/fetch"
	"shoal/internal/testkit/testenv"
)

// remoteState is what a remote instance knows: the version of each video, and the last direct
// activity.
type remoteState map[string]int

// apply handles a message as PeerTube does: an Announce of a known video changes nothing.
func (s remoteState) apply(body string) error {
	var what, video string
	var seq int
	if _, err := fmt.Sscan(body, &what, &video, &seq); err != nil {
		return err
	}
	have, known := s[video]
	switch what {
	case "Announce":
		if !known {
			s[video] = seq
		}
	case "Update":
		if !known {
			return fmt.Errorf("%s of an unknown video", body)
		}
		s[video] = max(have, seq)
	case "Delete":
		delete(s, video)
	case "Letter": // may be repeated, in order, after a leader change
		if seq > have+1 {
			return fmt.Errorf("%s after %d", body, have)
		}
		s[video] = seq
	}
	return nil
}

// TestSimulation creates, edits and deletes videos amid outages, lost responses and leader changes.
// Every instance must end up with the current state.
func TestSimulation(t *testing.T) {
	first := testenv.Seed(t, 0)
	for i := range testenv.Scale[uint64](1, 20) {
		seed := first + i
		t.Run(fmt.Sprint(seed), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { simulate(t, seed) }) })
	}
}

func simulate(t *testing.T, seed uint64) {
	const hosts, videos, steps = 4, 6, 150
	random := rand.New(rand.NewPCG(seed, 1))
	w := newFixture(t)
	remotes := map[string]remoteState{}
	modes := map[string]int{}
	o := &fakeClient{}
	o.respond = func(ctx context.Context, inbox, body string) error {
		o.mu.Lock()
		mode := modes[inbox]
		o.mu.Unlock()
		if mode == 1 {
			return errors.New("down")
		}
		if mode == 2 {
			select {
			case <-time.After(2 * time.Second):
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		o.mu.Lock()
		defer o.mu.Unlock()
		if err := remotes[inbox].apply(body); err != nil {
			t.Errorf("%s gets %v", inbox, err)
		}
		switch mode {
		case 3:
			return errors.New("the answer is lost")
		case 4:
			return &fetch.StatusError{Status: http.StatusServiceUnavailable, RetryAfter: time.Minute}
		}
		return nil
	}
	var d *Delivery
	leaders := []*fakeLeader{newFakeLeader(true), newFakeLeader(false)}
	for _, leader := range leaders {
		opts := leaderOptions(t, w, o)
		opts.Leader = leader
		var stop func()
		d, stop = run(t, opts)
		defer stop()
	}
	posted := remoteState{}
	post := func(inbox string) {
		posted[inbox]++
		if err := d.Post(t.Context(), inbox, instance, fmt.Appendf(nil, "Letter letter %d", posted[inbox])); err != nil {
			t.Error(err)
		}
	}
	for i := range hosts {
		inbox := inboxOf(fmt.Sprintf("%d.example", i))
		remotes[inbox] = remoteState{}
		w.follow(inbox)
	}
	time.Sleep(5 * time.Second)
	for range steps {
		switch k := random.IntN(23); {
		case k >= 20:
			post(inboxOf(fmt.Sprintf("%d.example", random.IntN(hosts))))
		case k < 12:
			w.change(fmt.Sprintf("v%d", random.IntN(videos)), k < 2)
		case k < 17:
			o.mu.Lock()
			modes[inboxOf(fmt.Sprintf("%d.example", random.IntN(hosts)))] = random.IntN(5)
			o.mu.Unlock()
		default:
			for i, leader := range leaders {
				leader.set(i == k%2)
			}
		}
		time.Sleep(time.Duration(random.ExpFloat64() * float64(3*time.Second)))
	}
	o.mu.Lock()
	clear(modes)
	o.mu.Unlock()
	time.Sleep(time.Hour)
	synctest.Wait()
	want := remoteState{}
	for video, n := range w.news {
		if !n.Gone {
			want[video] = int(n.Seq)
		}
	}
	for inbox, have := range remotes {
		if want["letter"] = posted[inbox]; posted[inbox] == 0 {
			delete(want, "letter")
		}
		if !maps.Equal(have, want) {
			t.Errorf("%s knows %v; want %v", inbox, have, want)
		}
	}
}
