package languages

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/broadcast/register"
	"shoal/internal/media"
)

// While a language is being broadcast, its parent stream has a setting that holds an openBroadcast.
// The setting's name is openPrefix followed by the broadcast's UUID.
const openPrefix = "interpretation/"

type openBroadcast struct {
	Stream media.LiveID `json:"stream" narrow:"none"`
	Name   string       `json:"name" narrow:"none"`
	Start  time.Time    `json:"start" narrow:"none"`
}

// Register is a broadcast.Register that also accepts interpreters' keys.
type Register struct {
	register.Rehearsals
	Store *Store
	// Open stores the open broadcasts. Without quorum, its changes must fail instead of being queued,
	// because package broadcast keeps and retries them itself.
	Open *streamconfig.Store
	// Status is broadcast.Lives.Get.
	Status func(media.LiveID) (broadcast.Status, bool)
}

// liveOf returns the settings of a language's stream. A new source replaces the connected one, so
// that one interpreter can take over from another.
func liveOf(id, parent media.LiveID, name string) broadcast.Live {
	return broadcast.Live{ID: id, LanguageOf: parent, Name: name, Permanent: true, NewestWins: true}
}

// ByKey implements broadcast.Register.
func (r Register) ByKey(ctx context.Context, key string) (broadcast.Live, error) {
	l, ok, err := r.Store.byKey(ctx, key)
	if ok {
		return r.current(ctx, l)
	}
	live, keyErr := r.Rehearsals.ByKey(ctx, key)
	// If the languages could not be read, the key may still be an interpreter's, so the error must not
	// call it unknown.
	if err != nil && errors.Is(keyErr, broadcast.ErrUnknownKey) {
		return live, fmt.Errorf("look up an interpreter's key: %w", err)
	}
	return live, keyErr
}

// current returns the stream that a language's interpreter must feed now. The parent is the stream
// that is being interpreted. The language has one stream ID while its parent is on the air, and
// another for the rest of the time.
func (r Register) current(ctx context.Context, l language) (broadcast.Live, error) {
	// lastWithheld is the parent's last epoch that viewers may no longer get, and the on-air ID
	// changes with it. It is read before the parent's state. In the other order, a broadcast that
	// ends between the two reads could put its audio under the next ID.
	_, lastWithheld, err := r.Store.library.Stream(l.parent)
	if err != nil {
		return broadcast.Live{}, fmt.Errorf("look up a language's stream: %w", err)
	}
	parent, err := r.Rehearsals.ByKey(ctx, l.parentKey)
	if err != nil {
		return broadcast.Live{}, err
	}
	live := liveOf(l.offAirID(), l.parent, parent.Name+" ("+l.Code+")")
	// ByKey returns the parent's rehearsal, which has RehearsalOf set, while the parent's media is
	// private.
	isParentOnAir := parent.RehearsalOf == "" && r.isOpen(l.parent)
	if isParentOnAir {
		live.ID = r.Store.onAirID(l, lastWithheld)
	}
	live.Owner, live.Limits.BitRate = parent.Owner, parent.Limits.BitRate
	return live, nil
}

func (r Register) isOpen(id media.LiveID) bool {
	s, _ := r.Status(id)
	return s.State.IsOpen()
}

// BreakTimeout implements broadcast.Options.BreakTimeout. A language stays open for as long as its
// parent does, so that listeners stay connected during breaks and between two interpreters.
func (r Register) BreakTimeout(ctx context.Context, id media.LiveID) (time.Duration, error) {
	l, ok, err := r.Store.byStream(ctx, id)
	if err != nil {
		return 0, err
	} else if !ok {
		return r.Rehearsals.BreakTimeout(ctx, id)
	}
	_, lastWithheld, err := r.Store.library.Stream(l.parent)
	if err != nil {
		return 0, catalog.IgnoreNotFound(err)
	}
	if id != r.Store.onAirID(l, lastWithheld) || !r.isOpen(l.parent) {
		return 0, nil
	}
	return math.MaxInt64 / 2, nil // in effect, no timeout
}

// Begin implements broadcast.Register. Languages do not count toward the limits on streams.
func (r Register) Begin(ctx context.Context, l *broadcast.Live, session string, at time.Time) (broadcast.OpenBroadcast, error) {
	if l.LanguageOf == "" {
		return r.Rehearsals.Begin(ctx, l, session, at)
	}
	all, err := r.listOpen(ctx)
	if err != nil {
		return broadcast.OpenBroadcast{}, err
	}
	// If the language is already open, the new source joins that broadcast.
	for _, open := range all {
		if open.Live.ID == l.ID {
			open.Live = *l
			return open, nil
		}
	}
	const savedByAdmin = false
	// If two nodes get here at once, one broadcast is left over. It ends for lack of a source.
	err = r.Open.Set(ctx, l.LanguageOf, openPrefix+session, openBroadcast{Stream: l.ID, Name: l.Name, Start: at}, savedByAdmin)
	if errors.Is(err, catalog.ErrNotFound) {
		return broadcast.OpenBroadcast{}, &broadcast.Refusal{Reason: "ended", Text: "this stream has ended"}
	} else if err != nil {
		return broadcast.OpenBroadcast{}, fmt.Errorf("open a language: %w", err)
	}
	return broadcast.OpenBroadcast{Session: session, Live: *l, Start: at}, nil
}

// End implements broadcast.Register.
func (r Register) End(ctx context.Context, session string, outcome broadcast.Outcome) error {
	// outcome.Rehearsal is set both for a rehearsal and for a language. Only a language has an entry
	// in r.Open, and deleting that entry ends its broadcast.
	if outcome.Rehearsal {
		entries, err := r.Open.List(ctx, openPrefix+session)
		if err != nil {
			return err
		}
		if len(entries) > 0 {
			return r.Open.Delete(ctx, entries[0].Stream, entries[0].Name)
		}
	}
	return r.Rehearsals.End(ctx, session, outcome)
}

// ListOpen implements broadcast.Register.
func (r Register) ListOpen(ctx context.Context) ([]broadcast.OpenBroadcast, error) {
	all, err := r.Rehearsals.ListOpen(ctx)
	if err != nil {
		return nil, err
	}
	languages, err := r.listOpen(ctx)
	return append(all, languages...), err
}

func (r Register) listOpen(ctx context.Context) (all []broadcast.OpenBroadcast, err error) {
	entries, err := r.Open.ListPrefix(ctx, openPrefix)
	for _, e := range entries {
		var open openBroadcast
		if err := e.Decode(&open); err != nil {
			return nil, err
		}
		all = append(all, broadcast.OpenBroadcast{
			Session: strings.TrimPrefix(e.Name, openPrefix), Live: liveOf(open.Stream, e.Stream, open.Name), Start: open.Start,
		})
	}
	return all, err
}
