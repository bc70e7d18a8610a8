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

// shelf is what another instance knows: videos, each as of some news, and the last letter.
type shelf map[string]int

// take does what a message says, as PeerTube does: a share of a video that is known changes nothing.
func (s shelf) take(body string) error {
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
			return fmt.Errorf("%s, which it does not know", body)
		}
		s[video] = max(have, seq)
	case "Delete":
		delete(s, video)
	case "Letter": // after a change of leader some may come again, in their order
		if seq > have+1 {
			return fmt.Errorf("%s after %d", body, have)
		}
		s[video] = seq
	}
	return nil
}

// TestSimulation has videos come, change and go while instances are away, answers are lost and leaders change. When it is quiet,
// everybody knows everything as it is.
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
	w := newWorld(t)
	shelves := map[string]shelf{}
	moods := map[string]int{}
	o := &others{}
	o.answer = func(ctx context.Context, inbox, body string) error {
		o.mu.Lock()
		mood := moods[inbox]
		o.mu.Unlock()
		if mood == 1 {
			return errors.New("down")
		}
		if mood == 2 {
			select {
			case <-time.After(2 * time.Second):
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		o.mu.Lock()
		defer o.mu.Unlock()
		if err := shelves[inbox].take(body); err != nil {
			t.Errorf("%s gets %v", inbox, err)
		}
		switch mood {
		case 3:
			return errors.New("the answer is lost")
		case 4:
			return &fetch.StatusError{Status: http.StatusServiceUnavailable, RetryAfter: time.Minute}
		}
		return nil
	}
	var d *Delivery
	leaders := []*throne{newThrone(true), newThrone(false)}
	for _, leader := range leaders {
		opts := options(t, w, o)
		opts.Leader = leader
		var stop func()
		d, stop = run(t, opts)
		defer stop()
	}
	posted := shelf{}
	post := func(inbox string) {
		posted[inbox]++
		if err := d.Post(t.Context(), inbox, instance, fmt.Appendf(nil, "Letter letter %d", posted[inbox])); err != nil {
			t.Error(err)
		}
	}
	for i := range hosts {
		inbox := inboxOf(fmt.Sprintf("%d.example", i))
		shelves[inbox] = shelf{}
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
			moods[inboxOf(fmt.Sprintf("%d.example", random.IntN(hosts)))] = random.IntN(5)
			o.mu.Unlock()
		default:
			for i, leader := range leaders {
				leader.set(i == k%2)
			}
		}
		time.Sleep(time.Duration(random.ExpFloat64() * float64(3*time.Second)))
	}
	o.mu.Lock()
	clear(moods)
	o.mu.Unlock()
	time.Sleep(time.Hour)
	want := shelf{}
	for video, n := range w.news {
		if !n.Gone {
			want[video] = int(n.Seq)
		}
	}
	for inbox, have := range shelves {
		if want["letter"] = posted[inbox]; posted[inbox] == 0 {
			delete(want, "letter")
		}
		if !maps.Equal(have, want) {
			t.Errorf("%s knows %v; want %v", inbox, have, want)
		}
	}
}
