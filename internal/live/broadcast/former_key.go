package broadcast

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/media"
)

// A stream's key is replaced when someone who knew it loses access. The encoder that is connected must
// stay on the air, also through a lost connection or a failover. Its node therefore reserves the former
// key for it in the replicated state, and releases the key once the encoder has gone.

// reservationTimeout is how long a lost encoder may reconnect with a former key.
const reservationTimeout = 5 * time.Minute

// FormerKey is a stream key that was replaced. The zero value means none.
type FormerKey struct {
	ID      string
	Encoder string // the Request.encoderID for which it is reserved, or ""
}

// Reservation is a former key with which an encoder may reconnect.
type Reservation struct {
	KeyID   string
	Streams []media.LiveID // the key's stream and its rehearsal
}

// Reservations stores which encoders may reconnect with former keys.
type Reservations interface {
	Reservations(ctx context.Context) ([]Reservation, error)
	// Reserve sets FormerKey.Encoder. An empty encoder releases the key.
	Reserve(ctx context.Context, keyID, encoder string) error
}

// encoderID recognizes an encoder when it reconnects.
func (r *Request) encoderID() string {
	return fmt.Sprintf("%.16x", sha256.Sum256(fmt.Appendln(nil, r.Protocol, r.Remote.Addr().Unmap(), r.Encoder)))
}

// keyUse is what this node knows about the encoder of a former key.
type keyUse struct {
	lastSeen   time.Time
	hasStopped *atomic.Bool // see Session.hasStopped; nil if the encoder was not on this node
}

func (u keyUse) isOver() bool {
	return u.hasStopped != nil && u.hasStopped.Load() || time.Since(u.lastSeen) > reservationTimeout
}

// keyUses holds the uses of former keys, by FormerKey.ID.
type keyUses struct {
	mu   sync.Mutex
	byID map[string]keyUse // replaced, never modified

	isWriting atomic.Bool
}

func (k *keyUses) load() map[string]keyUse {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.byID
}

func (k *keyUses) store(byID map[string]keyUse) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.byID = byID
}

// mayReconnect reports whether a new connection with a former key is the key's encoder, returning to
// its open broadcast.
func (l *Lives) mayReconnect(settings *Live, r *Request) bool {
	if settings.FormerKey.Encoder != r.encoderID() {
		return false
	}
	// The release may not be committed yet.
	if use, ok := l.keyUses.load()[settings.FormerKey.ID]; ok && use.isOver() {
		return false
	}
	return slices.ContainsFunc([]media.LiveID{settings.ID, settings.RehearsalOf}, func(id media.LiveID) bool {
		status, ok := l.Get(id)
		return ok && status.State.IsOpen()
	})
}

// updateReservations reserves the former keys that this node's encoders use, and releases those whose
// encoders have gone. It must follow recheckKey.
func (w *watcher) updateReservations(ctx context.Context, actors []*actor) {
	if w.Reservations == nil {
		return
	}
	if w.reservationsIndex != w.index {
		reservations, err := w.Reservations.Reservations(ctx)
		if err != nil {
			return // the next check tries again
		}
		w.reservations, w.reservationsIndex = reservations, w.index
	}
	now, known, connected := time.Now(), w.keyUses.load(), map[string]keyUse{}
	for _, a := range actors {
		s, _ := a.currentSession()
		// A fallback or a capture device has no address, and gets the current key for each session.
		if s == nil || s.formerKey.ID == "" || !s.request.Remote.IsValid() {
			continue
		}
		connected[s.formerKey.ID] = keyUse{lastSeen: now, hasStopped: s.hasStopped}
		if encoder := s.request.encoderID(); s.formerKey.Encoder != encoder {
			w.reserveAsync(s.formerKey.ID, encoder)
		}
	}
	uses := maps.Clone(connected)
	isElsewhere := func(id media.LiveID) bool { return w.responsibleNode(ctx, id) != "" }
	for _, r := range w.reservations {
		if _, ok := connected[r.KeyID]; ok || slices.ContainsFunc(r.Streams, isElsewhere) {
			continue
		}
		use, ok := known[r.KeyID]
		if !ok {
			use.lastSeen = now // this node has just started, or has taken over the broadcast
		}
		uses[r.KeyID] = use
		if use.isOver() {
			w.reserveAsync(r.KeyID, "")
		}
	}
	w.keyUses.store(uses)
}

// reserveAsync calls Reserve, unless a call is still running. The next check repeats what is missing.
func (l *Lives) reserveAsync(keyID, encoder string) {
	if !l.keyUses.isWriting.CompareAndSwap(false, true) {
		return
	}
	l.goBackground(func(ctx context.Context) {
		defer l.keyUses.isWriting.Store(false)
		if err := l.Reservations.Reserve(ctx, keyID, encoder); err != nil {
			l.Log.Debug("failed to update the reservation of a former stream key", "error", err)
		}
	})
}
