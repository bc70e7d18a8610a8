// Package session owns the claims on lives: it alone makes epochs, and it remembers, over restarts, how far a live's
// numbers have got, so that no media sequence number and no file name is ever used twice. The claims are in the replicated
// state; a Store is one node's view of those that it made, and asks the other nodes how far those of theirs have got.
//
// It starts one goroutine, Run's caller's, which writes what cannot wait for the next claim, and, for as long as an encoder
// waits, one for each node that is asked; the transport's goroutines answer. It never touches media, and it
// never decides who may claim (see internal/live/broadcast).
package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"shoal/cluster/state"
	"shoal/internal/media"
)

const (
	// spare is how many segments a write is good for. After a crash the numbers go on behind those that were reserved.
	spare = 512
	// near is how many numbers before the end of the reserve the next write is asked for: a card that takes a minute to
	// write must not let the numbers run out. At 2 s, there is one write in a quarter of an hour.
	near = 64
	// firstSegment is the number of a live's first segment. Not 0, which hls.js 1.7 takes for "none" where it looks
	// whether parts were evicted: it would fetch the first segment's parts again and again.
	firstSegment = 1
	// again is when a write that failed is tried once more.
	again = time.Second
	// parting bounds the last write. A node that stops waits for it.
	parting = 3 * time.Second
)

// Options are what a Store is made of.
type Options struct {
	Proposer state.Proposer
	Reader   state.Reader
	Self     string // this node's ID
	Log      *slog.Logger

	// Peers are the other nodes; nil for a node that is never one of several. Then what follows does not matter.
	Peers Peers
	// Certain returns when Reader has all that was acknowledged before the call (cluster.Node.Consistent).
	Certain func(context.Context) error
	// Folder, which must exist, is where claims are kept that were made without a majority.
	Folder string
}

// Store holds the claims that this process has made. Safe for concurrent use.
type Store struct {
	proposer state.Proposer
	reader   state.Reader
	self     string
	log      *slog.Logger
	peers    Peers
	certain  func(context.Context) error
	book     *book

	mu    sync.Mutex
	lives map[media.LiveID]*held
	local Local // nil before Attend
	rows  rows
	dead  map[media.LiveID]time.Time // since when shadows are not heard
	wake  chan struct{}
}

// held is a claim of this process.
type held struct {
	epoch    media.Epoch
	at       media.Position
	reserved uint64 // segment numbers below this are covered by the state, or by the book
	nonce    string // of a claim that is to be settled
}

// New makes a Store that holds no claim. The commands of Register must be known to whoever takes the proposals.
func New(o Options) *Store {
	s := &Store{
		proposer: o.Proposer, reader: o.Reader, self: o.Self, log: o.Log, peers: o.Peers, certain: o.Certain, book: &book{folder: o.Folder},
		lives: map[media.LiveID]*held{}, dead: map[media.LiveID]time.Time{}, wake: make(chan struct{}, 1),
	}
	if s.peers != nil {
		s.peers.Handle(Service, s.serve)
	}
	return s
}

// Attend tells whom to ask what this node has of a live. To be called before encoders come in.
func (s *Store) Attend(l Local) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.local = l
}

func (s *Store) attended() Local {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.local
}

// Reached tells how far a live has got. It does not block: what must be on disk is written by Run.
func (s *Store) Reached(live media.LiveID, at media.Position) {
	s.mu.Lock()
	h := s.lives[live]
	low := false
	if h != nil && at.Segment >= h.at.Segment {
		h.at = at
		low = h.low()
	}
	s.mu.Unlock()
	if low {
		s.ring()
	}
}

// low says whether the reserve comes to its end.
func (h *held) low() bool { return h.at.Segment+near >= h.reserved }

// ring wakes Run.
func (s *Store) ring() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// marks lists the claims that a condition holds for, by live.
func (s *Store) marks(of func(*held) bool) []mark {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []mark
	for live, h := range s.lives {
		if of(h) {
			all = append(all, markOf(live, h.epoch.N, h.at))
		}
	}
	slices.SortFunc(all, func(a, b mark) int { return cmp.Compare(a.Live, b.Live) })
	return all
}

// Run writes when numbers run short, until ctx ends; then it writes the exact numbers, so that a clean restart skips
// none. A write that fails is tried again after a second, for as long as it takes: a full disk must not end a live.
// The last error is returned if even the final write fails.
func (s *Store) Run(ctx context.Context, log *slog.Logger) error {
	failing := false
	for {
		select {
		case <-ctx.Done():
			return s.release(ctx)
		case <-s.wake:
		}
		err := s.reserve(ctx)
		if ctx.Err() != nil {
			continue
		}
		if failed := err != nil; failed != failing {
			failing = failed
			if failed {
				log.Error("failed to save stream claims; will retry, but a crash now could reuse sequence numbers", "error", err)
			} else {
				log.Info("saving stream claims works again")
			}
		}
		if err == nil {
			continue
		}
		select {
		case <-ctx.Done():
		case <-time.After(again):
		}
		s.ring()
	}
}

// reserve keeps more numbers for the lives that run short of them.
func (s *Store) reserve(ctx context.Context) error {
	if err := s.note(); err != nil {
		return err
	}
	marks := s.marks(func(h *held) bool { return h.epoch.P == 0 && h.low() })
	if len(marks) == 0 {
		return nil
	}
	if _, err := s.proposer.Propose(ctx, reserve{marks, spare}); err != nil {
		return fmt.Errorf("reserve sequence numbers: %w", errors.Join(err, s.keep(marks)))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range marks {
		if h := s.lives[m.Live]; h.epoch == (media.Epoch{N: m.Epoch}) {
			h.reserved = max(h.reserved, m.Segment+spare)
		}
	}
	return nil
}

// release gives back the lives and what was reserved, after ctx has ended. There is another chance if the first one fails for now.
func (s *Store) release(ctx context.Context) error {
	marks := s.marks(func(h *held) bool { return h.epoch.P == 0 })
	if len(marks) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), parting)
	defer cancel()
	_, err := s.proposer.Propose(ctx, giveBack{marks})
	if errors.Is(err, state.ErrUnknownOutcome) {
		_, err = s.proposer.Propose(ctx, giveBack{marks})
	}
	if err != nil && !s.Alone() {
		// The others may have been stopped, too. Whoever claims next goes on behind what was reserved.
		s.log.Warn("failed to release stream claims: no quorum", "error", err)
		return nil
	}
	if err != nil {
		return fmt.Errorf("release sequence numbers: %w", err)
	}
	return nil
}
