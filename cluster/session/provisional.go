package session

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/state"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/sys/ballast"
	"shoal/internal/sys/diskio"
)

// A claim makes a node the owner of a live stream and starts a new epoch, which is a numbered period
// of ownership. It also reserves a block of HLS media sequence numbers, so that none is used twice. A
// provisional claim lets a node accept a stream without quorum. It is stored in a local file, and is
// committed through Raft later.
//
// An epoch has two numbers: N counts the stream's committed claims, and P the provisional claims since
// the last of them. P is therefore 0 in a committed epoch. A claim's nonce is a random ID by which the
// node recognizes its own claim in the replicated state. The shadow is the stream's standby node.

// silenceThreshold is how long an encoder must be silent before it counts as absent.
const silenceThreshold = 3 * time.Second

// errSettled means that CommitClaim was called for a stream that has no provisional claim.
var errSettled = errors.New("epoch is already committed")

// Provisional claims a stream without quorum. The epoch and its reserved sequence numbers are on
// disk when it returns, unless the disk fails, so they are not reused after a restart. If an earlier
// claim with an unknown outcome turns out to have committed, Provisional returns that claim's epoch
// instead. It implements broadcast.Cluster.
func (s *Store) Provisional(ctx context.Context, live media.LiveID) (media.Epoch, media.Position, error) {
	row, err := s.cachedClaim(ctx, live)
	if err != nil {
		return media.Epoch{}, media.Position{}, err
	}
	if epoch, pos, ok := s.adoptLateClaim(live, &row); ok {
		return epoch, pos, nil
	}
	peers := s.queryAll(ctx, query{Live: live}, row.owner, row.shadow)
	localEpoch, pos, _ := s.localPosition(live)
	pos = maxPosition(maxPosition(pos, peers.position), row.position())
	// Choose an epoch above every known epoch, from the replicated state, this node, its peers and
	// the local file.
	epoch := media.Epoch{N: row.Epoch, Node: s.self}
	for _, other := range []media.Epoch{localEpoch, peers.epoch} {
		epoch = epochAtLeast(epoch, other)
	}
	record, err := s.provisional.read(live)
	if err != nil {
		return media.Epoch{}, media.Position{}, err
	}
	epoch = epochAtLeast(epoch, media.Epoch{N: record.Epoch, P: record.P})
	pos = maxPosition(pos, record.position())
	epoch.P++
	reservationEnd := newMark(live, epoch.N, pos).advanced(reservationSize)
	if err := s.provisional.write(provisionalRecord{reservationEnd, epoch.P}); err != nil {
		return media.Epoch{}, media.Position{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	held := s.heldClaimFor(live)
	held.epoch, held.position, held.reservedBelow = epoch, pos, pos.Segment+reservationSize
	// CommitClaim will use this nonce. Keep the nonce of an earlier claim with an unknown outcome, so
	// that the claim is recognized as this node's if it commits late.
	if held.nonce == "" {
		held.nonce = uuid.NewString()
	}
	return epoch, pos, nil
}

// adoptLateClaim handles a claim by this node that was committed after its caller had stopped
// waiting. If the stream's row shows such a claim, the Store starts using it and returns its epoch
// and position. Otherwise the last result is false.
func (s *Store) adoptLateClaim(live media.LiveID, row *claimRow) (media.Epoch, media.Position, bool) {
	_, pos, _ := s.localPosition(live)
	s.mu.Lock()
	defer s.mu.Unlock()
	held := s.held[live]
	epoch := media.Epoch{N: row.Epoch}
	// A claim with an unknown outcome has left its nonce in held.
	rowShowsOwnClaim := held != nil && held.nonce != "" && held.nonce == row.nonce
	// There is nothing to adopt either if the node already uses that epoch or a later one.
	if !rowShowsOwnClaim || held.epoch.Compare(epoch) >= 0 {
		return media.Epoch{}, media.Position{}, false
	}
	// The row's position is the end of the claim's reservation. Move it back to the start of the epoch,
	// which is where the stream continues.
	reservationEnd := row.Segment
	row.Segment, row.Discontinuities = row.startSegment, row.startDiscontinuities
	pos = maxPosition(pos, row.position())
	held.epoch, held.position, held.reservedBelow, held.nonce = epoch, pos, reservationEnd, ""
	if held.needsReservation() {
		s.wakeUp()
	}
	return epoch, pos, true
}

// epochAtLeast returns the provisional epoch e, raised if necessary so that its numbers N and P are
// not behind the other epoch.
func epochAtLeast(e, other media.Epoch) media.Epoch {
	switch {
	case other.N > e.N:
		e.N, e.P = other.N, other.P
	case other.N == e.N:
		e.P = max(e.P, other.P)
	}
	return e
}

// CommitClaim replaces this node's provisional claim with a committed claim. If another node has
// claimed the stream in the meantime and has an encoder, that node keeps the stream. The veto
// function, if set, can reject the claim based on the encoders at other nodes. CommitClaim
// implements broadcast.Cluster.
func (s *Store) CommitClaim(
	ctx context.Context,
	live media.LiveID,
	veto func([]broadcast.Encoder) error,
) (media.Epoch, media.Position, error) {
	for attempt := 1; ; attempt++ {
		epoch, pos, err := s.tryCommitClaim(ctx, live, veto)
		switch {
		case errors.Is(err, errSuperseded) && attempt < claimAttempts:
			continue // the local state was stale
		case errors.Is(err, errSuperseded):
			err = broadcast.ErrSuperseded
		}
		return epoch, pos, err
	}
}

// tryCommitClaim makes one attempt for CommitClaim.
func (s *Store) tryCommitClaim(
	ctx context.Context,
	live media.LiveID,
	veto func([]broadcast.Encoder) error,
) (media.Epoch, media.Position, error) {
	s.mu.Lock()
	var held heldClaim
	if current := s.held[live]; current != nil {
		held = *current
	}
	s.mu.Unlock()
	if isCommitted := held.epoch.P == 0; isCommitted {
		return media.Epoch{}, media.Position{}, errSettled
	}
	row, err := s.cachedClaim(ctx, live)
	if err != nil {
		return media.Epoch{}, media.Position{}, err
	}
	// A newer committed epoch with another nonce means that another node has claimed the stream.
	superseded := row.Epoch > held.epoch.N && row.nonce != held.nonce
	peers := s.queryAll(ctx, query{Live: live}, row.owner, row.shadow)
	if superseded {
		if err := s.checkOwnerHasNoEncoder(ctx, &row, &peers); err != nil {
			return media.Epoch{}, media.Position{}, err
		}
	}
	if veto != nil {
		if err := veto(peers.encoders); err != nil {
			return media.Epoch{}, media.Position{}, err
		}
	}
	c := claimCommand{
		Live:   live,
		Node:   s.self,
		Nonce:  held.nonce,
		Last:   &held.epoch.N, // the claim fails unless this is still the committed epoch
		Spare:  reservationSize,
		Shadow: s.chooseShadow(live, &row),
	}
	// The claim's cursor is the furthest position that the stream is known to have reached. If it is
	// exact, the new epoch starts there. Otherwise it also skips the block that was last reserved.
	if err := s.setCursor(&c, &row, &peers); err != nil {
		return media.Epoch{}, media.Position{}, err
	}
	if superseded {
		c.Last = &row.Epoch
		if c.Exact, err = s.isCursorExact(ctx, &row, &peers); err != nil {
			return media.Epoch{}, media.Position{}, err
		}
	} else {
		c.Cursor.Epoch = held.epoch.N // Cursor is set, because this node holds the stream
		// The cursor is exact only if the owner of the last committed claim has reported its position,
		// because that owner may have used numbers that no other node has seen.
		c.Exact = peers.sawEpoch(row.owner, held.epoch.N)
	}
	return s.proposeClaim(ctx, c)
}

// checkOwnerHasNoEncoder checks that the node with the committed claim has no encoder for the
// stream. It returns broadcast.ErrSuperseded if that node has an encoder or might have one. Any
// other error is temporary.
func (s *Store) checkOwnerHasNoEncoder(ctx context.Context, row *claimRow, peers *peerResponses) error {
	for _, e := range peers.encoders {
		if e.Epoch.P == 0 && e.Silent < silenceThreshold {
			// A committed claim wins, even over a newer provisional claim.
			return broadcast.ErrSuperseded
		}
	}
	switch {
	// There is no other owner, or the owner has responded and the loop above found no encoder.
	case row.owner == "" || row.owner == s.self || peers.responded[row.owner]:
		return nil
	case s.Alive(row.owner):
		return fmt.Errorf("%w: the node that owns the stream is not responding", state.ErrUnavailable)
	// Another node can still reach the owner, which may therefore have an encoder.
	case !s.Dead(ctx, row.owner):
		return broadcast.ErrSuperseded
	}
	return nil
}

// extendProvisional extends the reservations of provisional claims, in the local file.
func (s *Store) extendProvisional() error {
	// Each m holds a stream's ID, its epoch number N and its current position.
	for _, m := range s.marks(func(held *heldClaim) bool { return held.epoch.P > 0 && held.needsReservation() }) {
		s.mu.Lock()
		held := s.held[m.Live]
		provisionalNumber := held.epoch.P
		s.mu.Unlock()
		if err := s.provisional.write(provisionalRecord{m.advanced(reservationSize), provisionalNumber}); err != nil {
			return err
		}
		s.mu.Lock()
		if held.epoch.N == m.Epoch && held.epoch.P == provisionalNumber {
			held.reservedBelow = max(held.reservedBelow, m.Segment+reservationSize)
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
		const committedEpoch = 0 // the value of P
		if err := s.provisional.write(provisionalRecord{m.advanced(reservationSize), committedEpoch}); err != nil {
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
	dir   string
	log   *slog.Logger
	saver diskio.Saver

	mu      sync.Mutex
	records map[media.LiveID]provisionalRecord // nil until the file has been read
}

func (f *provisionalFile) path() string { return filepath.Join(f.dir, "provisional.json") }

// read returns a stream's record, or the zero record if there is none.
func (f *provisionalFile) read(live media.LiveID) (provisionalRecord, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.load()
	return f.records[live], err
}

// write replaces a stream's record. It never lowers P within an epoch. If the disk hangs or refuses
// the write, the record is kept only in memory and write still succeeds. A crash could then cause a
// sequence number to be reused, which is less harmful than refusing the stream.
func (f *provisionalFile) write(record provisionalRecord) error {
	if err := f.put(record); err != nil {
		return err
	}
	if err := f.saver.Save(f.save); err != nil {
		f.log.Warn("failed to save provisional claim; a crash now could reuse sequence numbers", "error", err)
	}
	return nil
}

func (f *provisionalFile) put(record provisionalRecord) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.load(); err != nil {
		return err
	}
	if old := f.records[record.Live]; old.Epoch == record.Epoch {
		record.P = max(record.P, old.P)
	}
	f.records[record.Live] = record
	return nil
}

func (f *provisionalFile) save() error {
	f.mu.Lock()
	text, err := json.Marshal(f.records)
	f.mu.Unlock()
	if err != nil {
		return err
	}
	return ballast.WriteFile(f.path(), text)
}

// load reads the file, unless it has been read. The caller must hold f.mu.
func (f *provisionalFile) load() error {
	if f.records != nil {
		return nil
	}
	records := map[media.LiveID]provisionalRecord{}
	text, err := os.ReadFile(f.path())
	if err == nil {
		err = json.Unmarshal(text, &records)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read provisional claims: %w", err)
	}
	f.records = records
	return nil
}

var _ broadcast.Cluster = (*Store)(nil)
