// Package session records which node owns each live stream. A node takes ownership with a claim,
// which is stored in the replicated state. A Store holds the claims that its own node has made, and
// asks the other nodes how far their streams have progressed.
//
// The package also allocates HLS media sequence numbers, and tracks them across restarts. A number
// is used twice only if no reachable node knows of its first use. Even then the segments have
// different file names, because a name also contains the claim's epoch.
//
// Run reserves more sequence numbers as streams use them up. A claim briefly starts a goroutine for
// each node that it queries. The package does not touch media or authorize encoders (see
// internal/live/broadcast).
//
// # Terms
//
//   - A claim makes a node the owner of a stream and starts a new epoch. Epoch numbers only
//     increase.
//   - A provisional claim is made without quorum. The node records it in a local file and commits
//     it later. Its epoch is marked as provisional (see media.Epoch).
//   - The shadow is the standby node that receives all of a stream's media.
//   - A cursor is the furthest position that a stream has reached.
//   - A reservation is a block of sequence numbers that is recorded before it is used.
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
	"shoal/internal/sys/late"
	"shoal/internal/sys/retry"
)

const (
	// reservationSize is the number of sequence numbers that one write reserves. After a crash,
	// numbering continues after the reservation.
	reservationSize = 512
	// reservationMargin is how many reserved numbers remain when the next reservation is requested,
	// so that the numbers do not run out even if the SD card takes a minute to write. With 2 s
	// segments, there is one write every 15 minutes.
	reservationMargin = 64
	// firstSegment is the sequence number of a stream's first segment. It is not 0 because hls.js
	// 1.7 treats 0 as "none" when it checks for evicted parts, and would refetch the first
	// segment's parts endlessly.
	firstSegment = 1
	// retryDelay is the delay before a failed write is retried.
	retryDelay = time.Second
	// releaseTimeout is the timeout for the final write, which delays shutdown.
	releaseTimeout = 3 * time.Second
)

// Options configures a Store.
type Options struct {
	Proposer state.Proposer
	Reader   state.Reader
	Self     string // this node's ID
	Log      *slog.Logger
	// Local is an alternative to calling SetLocal. It is a reference that the caller fills in later,
	// once it has built the component that knows this node's streams. It may be nil.
	Local *late.Ref[Local]

	// Peers is nil for a standalone node.
	Peers Peers
	// Certain is a read barrier. It returns once Reader reflects every change acknowledged before
	// the call, like cluster.Node.Consistent.
	Certain func(context.Context) error
	// Folder is an existing directory for claims made without quorum.
	Folder string
}

// Store holds the claims that this process has made. It is safe for concurrent use.
type Store struct {
	proposer    state.Proposer
	reader      state.Reader
	self        string
	log         *slog.Logger
	peers       Peers
	readBarrier func(context.Context) error
	provisional *provisionalFile
	laterLocal  *late.Ref[Local] // Options.Local; used if SetLocal has not been called

	mu              sync.Mutex
	held            map[media.LiveID]*heldClaim
	local           Local // nil until SetLocal is called
	rows            rowCache
	shadowDownSince map[media.LiveID]time.Time // when each stream's shadow became unreachable
	wake            chan struct{}
}

// heldClaim is a claim that this process holds.
type heldClaim struct {
	epoch    media.Epoch
	position media.Position
	// reservedBelow is the end of the reservation: lower sequence numbers are reserved in the state
	// or the provisional file.
	reservedBelow uint64
	nonce         string    // identifies a claim that may not be committed yet; otherwise ""
	leadCheckedAt time.Time // when IsPeerAhead last asked the other nodes
}

// New returns a Store with no claims. The registry behind o.Proposer must include the commands of
// Register.
func New(o Options) *Store {
	s := &Store{
		proposer:        o.Proposer,
		reader:          o.Reader,
		self:            o.Self,
		log:             o.Log,
		peers:           o.Peers,
		readBarrier:     o.Certain,
		provisional:     &provisionalFile{dir: o.Folder, log: o.Log},
		laterLocal:      o.Local,
		held:            map[media.LiveID]*heldClaim{},
		shadowDownSince: map[media.LiveID]time.Time{},
		wake:            make(chan struct{}, 1),
	}
	if s.peers != nil {
		s.peers.Handle(Service, s.serve)
	}
	return s
}

// SetLocal registers the source of local stream information. The Store queries it for the positions
// and encoders of this node's streams. SetLocal must be called before encoders are accepted.
func (s *Store) SetLocal(l Local) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.local = l
}

func (s *Store) localSource() Local {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.local != nil {
		return s.local
	}
	return s.laterLocal.Get()
}

// Reached records the position that a stream has reached. It does not block, because any new
// reservation is written by Run.
func (s *Store) Reached(live media.LiveID, pos media.Position) {
	s.mu.Lock()
	h := s.held[live]
	needsReservation := false
	if h != nil && pos.Segment >= h.position.Segment {
		h.position = pos
		needsReservation = h.needsReservation()
	}
	s.mu.Unlock()
	if needsReservation {
		s.wakeUp()
	}
}

// needsReservation reports whether the reservation is nearly used up.
func (h *heldClaim) needsReservation() bool {
	return h.position.Segment+reservationMargin >= h.reservedBelow
}

// wakeUp wakes Run.
func (s *Store) wakeUp() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// marks returns the epoch and position (the "mark") of each held claim that matches a predicate,
// sorted by stream.
func (s *Store) marks(match func(*heldClaim) bool) []streamMark {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []streamMark
	for live, h := range s.held {
		if match(h) {
			all = append(all, newMark(live, h.epoch.N, h.position))
		}
	}
	slices.SortFunc(all, func(a, b streamMark) int { return cmp.Compare(a.Live, b.Live) })
	return all
}

// Run extends reservations until ctx ends, and then commits the exact positions, so that a clean
// restart skips no numbers. A failed reservation is retried every second without limit, because a
// full disk must not end a stream. Run returns an error only if the final write fails on a single
// node.
func (s *Store) Run(ctx context.Context, log *slog.Logger) error {
	lastAttemptFailed := false
	for {
		select {
		case <-ctx.Done():
			return s.release(ctx)
		case <-s.wake:
		}
		err := s.reserve(ctx)
		if ctx.Err() != nil {
			continue // the select above then releases the claims
		}
		if failed := err != nil; failed != lastAttemptFailed {
			lastAttemptFailed = failed
			if failed {
				log.Error("failed to save stream claims; will retry, but a crash now could reuse sequence numbers", "error", err)
			} else {
				log.Info("saving stream claims works again")
			}
		}
		if err == nil {
			continue
		}
		_ = retry.Sleep(ctx, retryDelay)
		s.wakeUp()
	}
}

// reserve extends the reservations that are nearly used up.
func (s *Store) reserve(ctx context.Context) error {
	if err := s.extendProvisional(); err != nil {
		return err
	}
	// The remaining claims are the committed ones, whose epochs have no provisional number (P).
	marks := s.marks(func(h *heldClaim) bool { return h.epoch.P == 0 && h.needsReservation() })
	if len(marks) == 0 {
		return nil
	}
	if _, err := s.proposer.Propose(ctx, reserveCommand{marks, reservationSize}); err != nil {
		return fmt.Errorf("reserve sequence numbers: %w", errors.Join(err, s.reserveLocally(marks)))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range marks {
		// Skip a stream that has been claimed again since its mark was taken.
		if h := s.held[m.Live]; h.epoch == (media.Epoch{N: m.Epoch}) {
			h.reservedBelow = max(h.reservedBelow, m.Segment+reservationSize)
		}
	}
	return nil
}

// release gives up all committed claims and their unused numbers after ctx has ended. It retries
// once if the outcome is unknown.
func (s *Store) release(ctx context.Context) error {
	marks := s.marks(func(h *heldClaim) bool { return h.epoch.P == 0 })
	if len(marks) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTimeout)
	defer cancel()
	_, err := s.proposer.Propose(ctx, releaseCommand{marks})
	if errors.Is(err, state.ErrUnknownOutcome) {
		_, err = s.proposer.Propose(ctx, releaseCommand{marks})
	}
	if err != nil && !s.Alone() {
		// The other nodes may be stopping too. The next claim then proceeds as after a crash.
		s.log.Warn("failed to release stream claims: no quorum", "error", err)
		return nil
	}
	if errors.Is(err, state.ErrDiskFailed) {
		// Do not fail the shutdown. The next claim continues after the reservation, as after a crash.
		s.log.Warn("failed to release stream claims", "error", err)
		return nil
	}
	if err != nil {
		return fmt.Errorf("release sequence numbers: %w", err)
	}
	return nil
}
