package session

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/state"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/sys/atomicfile"
)

// silenceThreshold is how long an encoder must be silent before it counts as absent.
const silenceThreshold = 3 * time.Second

// errSettled means that Settle was called for a stream that has no provisional claim.
var errSettled = errors.New("epoch is already committed")

// Provisional claims a stream without quorum. The epoch and its reserved sequence numbers are on
// disk when it returns, so they are not reused after a restart. If an earlier claim with an unknown
// outcome turns out to have committed, Provisional returns that claim's epoch instead. It
// implements broadcast.Cluster.
func (s *Store) Provisional(ctx context.Context, live media.LiveID) (media.Epoch, media.Position, error) {
	r, err := s.cachedClaim(ctx, live)
	if err != nil {
		return media.Epoch{}, media.Position{}, err
	}
	if e, at, ok := s.adoptLateClaim(live, &r); ok {
		return e, at, nil
	}
	peers := s.queryAll(ctx, query{Live: live}, r.owner, r.shadow)
	seen, at, _ := s.localPosition(live)
	at = maxPosition(maxPosition(at, peers.position), r.position())
	// Choose an epoch above every known epoch, from the replicated state, this node, its peers and
	// the local file.
	e := media.Epoch{N: r.Epoch, Node: s.self}
	for _, other := range []media.Epoch{seen, peers.epoch} {
		e = epochAtLeast(e, other)
	}
	record, err := s.provisional.read(live)
	if err != nil {
		return media.Epoch{}, media.Position{}, err
	}
	e = epochAtLeast(e, media.Epoch{N: record.Epoch, P: record.P})
	at = maxPosition(at, record.position())
	e.P++
	if err := s.provisional.write(provisionalRecord{newMark(live, e.N, at).advanced(reservationSize), e.P}); err != nil {
		return media.Epoch{}, media.Position{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.heldClaimFor(live)
	h.epoch, h.position, h.reservedBelow = e, at, at.Segment+reservationSize
	if h.nonce == "" {
		h.nonce = uuid.NewString()
	}
	return e, at, nil
}

// adoptLateClaim handles a claim by this node that was committed after its caller had stopped
// waiting. If the stream's row shows such a claim, the Store starts using it and returns its epoch
// and position. Otherwise the last result is false.
func (s *Store) adoptLateClaim(live media.LiveID, r *claimRow) (media.Epoch, media.Position, bool) {
	_, at, _ := s.localPosition(live)
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.held[live]
	e := media.Epoch{N: r.Epoch}
	if h == nil || h.nonce == "" || h.nonce != r.nonce || h.epoch.Compare(e) >= 0 {
		return media.Epoch{}, media.Position{}, false
	}
	reserved := r.Segment
	r.Segment, r.Discontinuities = r.startSegment, r.startDiscontinuities
	at = maxPosition(at, r.position())
	h.epoch, h.position, h.reservedBelow, h.nonce = e, at, reserved, ""
	if h.needsReservation() {
		s.wakeUp()
	}
	return e, at, true
}

// epochAtLeast returns the provisional epoch e, raised if necessary so that its numbers N and P are
// not behind the other epoch.
func epochAtLeast(e, seen media.Epoch) media.Epoch {
	switch {
	case seen.N > e.N:
		e.N, e.P = seen.N, seen.P
	case seen.N == e.N:
		e.P = max(e.P, seen.P)
	}
	return e
}

// Settle replaces this node's provisional claim with a committed claim. If another node has claimed
// the stream in the meantime and has an encoder, that node keeps the stream. The veto function, if
// set, can reject the claim based on the encoders at other nodes. Settle implements
// broadcast.Cluster.
func (s *Store) Settle(ctx context.Context, live media.LiveID, veto func([]broadcast.Encoder) error) (media.Epoch, media.Position, error) {
	for n := 1; ; n++ {
		e, at, err := s.settle(ctx, live, veto)
		switch {
		case errors.Is(err, errSuperseded) && n < claimAttempts:
			continue // the local state was stale
		case errors.Is(err, errSuperseded):
			err = broadcast.ErrSuperseded
		}
		return e, at, err
	}
}

// settle makes one attempt for Settle.
func (s *Store) settle(ctx context.Context, live media.LiveID, veto func([]broadcast.Encoder) error) (media.Epoch, media.Position, error) {
	s.mu.Lock()
	var h heldClaim
	if current := s.held[live]; current != nil {
		h = *current
	}
	s.mu.Unlock()
	if h.epoch.P == 0 {
		return media.Epoch{}, media.Position{}, errSettled
	}
	r, err := s.cachedClaim(ctx, live)
	if err != nil {
		return media.Epoch{}, media.Position{}, err
	}
	// A newer committed epoch with another nonce means that another node has claimed the stream.
	superseded := r.Epoch > h.epoch.N && r.nonce != h.nonce
	peers := s.queryAll(ctx, query{Live: live}, r.owner, r.shadow)
	if superseded {
		if err := s.checkOwnerHasNoEncoder(ctx, &r, &peers); err != nil {
			return media.Epoch{}, media.Position{}, err
		}
	}
	if veto != nil {
		if err := veto(peers.encoders); err != nil {
			return media.Epoch{}, media.Position{}, err
		}
	}
	c := claimCommand{Live: live, Node: s.self, Nonce: h.nonce, Last: &h.epoch.N, Spare: reservationSize, Shadow: s.chooseShadow(live, &r)}
	if err := s.setCursor(&c, &r, &peers); err != nil {
		return media.Epoch{}, media.Position{}, err
	}
	if superseded {
		c.Last = &r.Epoch
	} else {
		c.Cursor.Epoch = h.epoch.N // Cursor is set, because this node holds the stream
		// Only the owner's position is exact here. Any other node may be behind the committed
		// epoch's reservation.
		c.Exact = peers.sawEpoch(r.owner, h.epoch.N)
	}
	return s.proposeClaim(ctx, c)
}

// checkOwnerHasNoEncoder checks that the node with the committed claim has no encoder for the
// stream. It returns broadcast.ErrSuperseded if that node has an encoder or might have one. Any
// other error is temporary.
func (s *Store) checkOwnerHasNoEncoder(ctx context.Context, r *claimRow, peers *peerResponses) error {
	for _, e := range peers.encoders {
		if e.Epoch.P == 0 && e.Silent < silenceThreshold {
			return broadcast.ErrSuperseded // a committed claim wins, even over a newer provisional claim
		}
	}
	switch {
	case r.owner == "" || r.owner == s.self || peers.responded[r.owner]:
		return nil
	case s.Alive(r.owner):
		return fmt.Errorf("%w: the node that owns the stream is not responding", state.ErrUnavailable)
	case !s.Dead(ctx, r.owner):
		return broadcast.ErrSuperseded
	}
	return nil
}

// extendProvisional extends the reservations of provisional claims, in the local file.
func (s *Store) extendProvisional() error {
	for _, m := range s.marks(func(h *heldClaim) bool { return h.epoch.P > 0 && h.needsReservation() }) {
		s.mu.Lock()
		h := s.held[m.Live]
		p := h.epoch.P
		s.mu.Unlock()
		if err := s.provisional.write(provisionalRecord{m.advanced(reservationSize), p}); err != nil {
			return err
		}
		s.mu.Lock()
		if h.epoch.N == m.Epoch && h.epoch.P == p {
			h.reservedBelow = max(h.reservedBelow, m.Segment+reservationSize)
		}
		s.mu.Unlock()
	}
	return nil
}

// reserveLocally records reservations in the local file when they cannot be committed, because this
// node may have to continue without quorum.
func (s *Store) reserveLocally(marks []streamMark) error {
	if s.Alone() {
		return nil
	}
	for _, m := range marks {
		if err := s.provisional.write(provisionalRecord{m.advanced(reservationSize), 0}); err != nil {
			return err
		}
	}
	return nil
}

// provisionalRecord is a stream's record in the provisional file: its last provisional epoch and
// the first unreserved sequence number.
type provisionalRecord struct {
	streamMark
	P uint32 `json:"p"` // media.Epoch.P
}

// provisionalFile stores provisional claims, which cannot be committed, in a local file. It is safe
// for concurrent use.
type provisionalFile struct {
	folder string
	mu     sync.Mutex
}

func (f *provisionalFile) path() string { return filepath.Join(f.folder, "provisional.json") }

// read returns a stream's record, or the zero record if there is none.
func (f *provisionalFile) read(live media.LiveID) (provisionalRecord, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	records, err := f.load()
	return records[live], err
}

// write replaces a stream's record. It never lowers P within an epoch.
func (f *provisionalFile) write(p provisionalRecord) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	records, err := f.load()
	if err != nil {
		return err
	}
	if old := records[p.Live]; old.Epoch == p.Epoch {
		p.P = max(p.P, old.P)
	}
	records[p.Live] = p
	text, err := json.Marshal(records)
	if err != nil {
		return err
	}
	if err := atomicfile.Write(f.path(), text, 0o600); err != nil {
		return fmt.Errorf("save provisional claim: %w", err)
	}
	return nil
}

func (f *provisionalFile) load() (map[media.LiveID]provisionalRecord, error) {
	records := map[media.LiveID]provisionalRecord{}
	text, err := os.ReadFile(f.path())
	if errors.Is(err, fs.ErrNotExist) {
		return records, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &records)
	}
	if err != nil {
		return nil, fmt.Errorf("read provisional claims: %w", err)
	}
	return records, nil
}

var _ broadcast.Cluster = (*Store)(nil)
