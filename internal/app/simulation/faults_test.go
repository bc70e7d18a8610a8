package simulation

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// TestNoMediaIsLost broadcasts while nodes are killed, cut off, unplugged from their disks and restored
// from backups. Afterwards, each frame that reached a disk must be in exactly one video, whose audience
// is no wider than the frame's own, unless it was deleted or was not to be saved.
func TestNoMediaIsLost(t *testing.T) {
	first := testenv.Seed(t, 36)
	for i := range testenv.Scale[uint64](4, 200) {
		seed := first + i
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				ids := [][]string{{"a"}, {"a", "b", "c"}}[seed%2]
				s := &scenario{cluster: newCluster(t, ids...), rand: rand.New(rand.NewPCG(seed, 1))}
				s.run(50)
			})
		})
	}
}

// TestSettingsChangeWithoutQuorum changes a stream's settings for the next show, while a node that is
// cut off has a broadcast that the others do not know.
func TestSettingsChangeWithoutQuorum(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := &scenario{cluster: newCluster(t, "a", "b", "c")}
		venue := s.nodes[2]
		set := func(privacy catalog.Privacy, save bool) {
			cat := s.nodes[0].process.catalog
			_, err1 := cat.UpdateVideo(t.Context(), s.stream.UUID, catalog.VideoChange{Privacy: &privacy})
			_, err2 := cat.UpdateLive(t.Context(), s.stream.UUID, catalog.LiveChange{SaveReplay: &save})
			assert.NoError(s.t, errors.Join(err1, err2))
		}
		stop := func() { s.disconnect(broadcast.CleanStop) }
		for _, tc := range []struct {
			saved, saves bool
			privacy      catalog.Privacy
			interrupt    func()
		}{
			{true, true, catalog.Public, stop},
			{true, true, catalog.Public, venue.kill},
			{true, true, catalog.Public, func() {}},
			{true, false, catalog.Private, stop},
			{false, true, catalog.Private, venue.kill},
		} {
			set(catalog.Private, tc.saved)
			s.change(func() { s.isolated = venue })
			s.connect(venue)
			time.Sleep(10 * time.Second)
			s.scanDisks()
			tc.interrupt()
			time.Sleep(time.Second)
			set(tc.privacy, tc.saves)
			s.heal()
			time.Sleep(10 * time.Second)
			s.quiesce()
		}
		s.verify()
	})
}

type scenario struct {
	*cluster
	rand    *rand.Rand
	encoder *encoder
	backup  [][]byte
	// unnumbered keeps the encoder's frames out of the ledger.
	unnumbered bool
}

func (s *scenario) run(steps int) {
	s.backup = slices.Clone(s.log)
	actions := []struct {
		name   string
		weight int
		do     func(*node)
	}{
		{"stop the encoder", 2, func(*node) { s.disconnect(broadcast.CleanStop) }},
		{"lose the encoder", 1, func(*node) { s.disconnect(broadcast.Lost) }},
		{"kill", 3, (*node).kill},
		{"start", 3, (*node).start},
		{"isolate", 3, func(n *node) { s.change(func() { s.isolated = n }) }},
		{"heal", 3, func(*node) { s.heal() }},
		{"unplug", 3, (*node).unplug},
		{"plug", 4, (*node).plug},
		{"back up", 2, func(*node) { s.change(func() { s.backup = slices.Clone(s.log) }) }},
		{"restore", 1, func(*node) { s.restore(s.backup); s.ledger.update(func() { s.ledger.restores++ }) }},
		{"change privacy", 3, s.changePrivacy},
		{"change settings", 1, s.changeSettings},
		{"delete a replay", 1, s.deleteReplay},
	}
	var choices []int
	for i, a := range actions {
		choices = append(choices, slices.Repeat([]int{i}, a.weight)...)
	}
	for range steps {
		if n := s.anyNode(); s.rand.IntN(3) > 0 {
			s.connect(n)
		}
		time.Sleep(time.Duration(s.rand.Int64N(int64(20 * time.Second))))
		s.scanDisks()
		action, n := actions[choices[s.rand.IntN(len(choices))]], s.anyNode()
		s.t.Logf("%s %s (%s)", time.Now().Format(time.TimeOnly), action.name, n.id)
		action.do(n)
	}
	s.quiesce()
	for _, n := range s.nodes {
		n.plug()
	}
	time.Sleep(12 * time.Minute) // longer than the longest backoff of replication
	s.scanDisks()
	s.verify()
}

func (s *scenario) anyNode() *node { return s.nodes[s.rand.IntN(len(s.nodes))] }

// quiesce waits until all nodes agree that nothing is on the air.
func (s *scenario) quiesce() {
	s.disconnect(broadcast.CleanStop)
	s.heal()
	time.Sleep(2*grace + time.Minute)
}

// changePrivacy makes the stream private at any time, but public only between broadcasts. Making a
// running stream public also publishes what it has recorded so far.
func (s *scenario) changePrivacy(n *node) {
	if n.process == nil || n.process.barrier(s.t.Context()) != nil {
		return
	}
	privacy := catalog.Private
	open, err := n.process.catalog.OpenSessions(s.t.Context())
	if assert.NoError(s.t, err); len(open) == 0 {
		privacy = catalog.Public
	}
	_, err = n.process.catalog.UpdateVideo(s.t.Context(), s.stream.UUID, catalog.VideoChange{Privacy: &privacy})
	assert.NoError(s.t, err)
}

// changeSettings chooses whether replays are saved, and whether their total size is limited.
func (s *scenario) changeSettings(n *node) {
	s.quiesce()
	s.changePrivacy(n)
	cat, settings := n.process.catalog, catalog.DefaultSettings()
	if s.rand.IntN(3) == 0 {
		settings.Replays.MaxBytes = 300 << 10
	}
	_, err := cat.UpdateLive(s.t.Context(), s.stream.UUID, catalog.LiveChange{SaveReplay: new(s.rand.IntN(4) > 0)})
	assert.NoError(s.t, errors.Join(err, cat.UpdateSettings(s.t.Context(), settings)))
}

func (s *scenario) deleteReplay(n *node) {
	p := n.process
	if p == nil || p.barrier(s.t.Context()) != nil {
		return
	}
	_, replays, err := p.catalog.ReplayUsage(s.t.Context())
	if assert.NoError(s.t, err); len(replays) == 0 {
		return
	}
	sessions, err := p.catalog.DeleteVideo(s.t.Context(), replays[len(replays)-1].UUID)
	assert.NoError(s.t, err)
	assert.NoError(s.t, observedRemover{p.replicas, s.ledger}.Remove(sessions[0]))
}

// encoder sends numbered AAC frames at 8 kHz, which keeps their number low.
type encoder struct {
	stop chan broadcast.DisconnectReason
	done chan struct{}
}

// connect starts an encoder, unless one is running or the node refuses it.
func (s *scenario) connect(n *node) {
	if s.encoder != nil {
		select {
		case <-s.encoder.done:
		default:
			return
		}
	}
	p := n.process
	if p == nil {
		return
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), 8*time.Second)
	defer cancel()
	session, err := p.lives.Connect(ctx, broadcast.Request{Key: s.stream.Live.Key, Protocol: "rtmp"})
	if err != nil {
		return
	}
	aac, err := codec.ParseAAC([]byte{0x15, 0x88})
	assert.NoError(s.t, err)
	e := &encoder{make(chan broadcast.DisconnectReason), make(chan struct{})}
	s.encoder = e
	p.running.Go(func() {
		reason := broadcast.Lost
		defer func() { session.Close(reason); close(e.done) }()
		run := media.Begin{Tracks: []media.Track{{ID: 1, Timescale: 8000, Codec: aac}}}
		err := session.Begin(run)
		for dts := int64(0); err == nil; dts += 1024 {
			var split bool
			if split, err = session.Split(true); split {
				dts, err = 0, session.Begin(run)
			}
			if err != nil {
				return
			}
			var stream catalog.Video
			if stream, err = p.catalog.Video(context.Background(), s.stream.UUID); err == nil {
				payload := []byte("filler")
				if !s.unnumbered {
					payload = s.ledger.newFrame(&stream)
				}
				err = session.Unit(media.Unit{Track: 1, DTS: dts, PTS: dts, Key: true, Payload: payload})
			}
			select {
			case <-time.After(128 * time.Millisecond):
			case <-session.Done():
				return
			case reason = <-e.stop:
				return
			}
		}
	})
}

func (s *scenario) disconnect(reason broadcast.DisconnectReason) {
	if e := s.encoder; e != nil {
		select {
		case e.stop <- reason:
			<-e.done
		case <-e.done:
		}
	}
}
