package register

import (
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

// RehearsalCatalog is what Rehearsals needs in addition to Catalog.
type RehearsalCatalog interface {
	Event(ctx context.Context, uuid string) (catalog.Event, error)
	BeginRehearsal(ctx context.Context, n catalog.NewSession) (catalog.OpenRehearsal, error)
	EndRehearsal(ctx context.Context, uuid string) error
	OpenRehearsals(ctx context.Context) ([]catalog.OpenRehearsal, error)
}

// Rehearsals is a Register that presents a stream's rehearsal as a separate, unrecorded stream (see
// catalog.RehearsalID). A rehearsal is the private preview before the owner presses "Go live".
// Because it is a separate stream, claims, relaying and failover work as they do for any broadcast.
type Rehearsals struct {
	*Register
	Catalog RehearsalCatalog
}

// rehearsalOf returns the settings of a stream's rehearsal.
func rehearsalOf(l broadcast.Live) broadcast.Live {
	l.RehearsalOf, l.ID = l.ID, catalog.RehearsalID(l.ID)
	// A rehearsal is never recorded, and is permanent so that it can be started again after it
	// ends.
	l.Permanent, l.Record, l.Keep = true, false, 0
	return l
}

// ByKey implements broadcast.Register.
func (r Rehearsals) ByKey(ctx context.Context, key string) (broadcast.Live, error) {
	l, err := r.Register.ByKey(ctx, key)
	if err != nil {
		return l, err
	}
	event, err := r.Catalog.Event(ctx, string(l.ID))
	if err != nil {
		return broadcast.Live{}, err
	}
	if event.Rehearsing() || event.Paused {
		return rehearsalOf(l), nil
	}
	// The stream is on the air. If it uses rehearsals, its owner must have pressed "Go live".
	l.Released = event.Rehearsal
	return l, nil
}

// Begin implements broadcast.Register.
func (r Rehearsals) Begin(ctx context.Context, l *broadcast.Live, session string, at time.Time) (broadcast.OpenBroadcast, error) {
	if l.RehearsalOf == "" {
		return r.Register.Begin(ctx, l, session, at)
	}
	settings, err := r.catalog.Settings(ctx)
	if err != nil {
		return broadcast.OpenBroadcast{}, fmt.Errorf("read settings: %w", err)
	}
	request := catalog.NewSession{
		UUID:     session,
		Video:    string(l.RehearsalOf),
		At:       r.clusterTime(at),
		MaxLives: settings.Live.MaxLives,
		MaxUser:  settings.Live.MaxUser,
	}
	if l.Free {
		request.MaxLives, request.MaxUser = catalog.Unlimited, catalog.Unlimited
	}
	open, err := r.Catalog.BeginRehearsal(ctx, request)
	if refused, ok := errors.AsType[*state.Refusal](err); ok {
		isLimit := errors.Is(err, catalog.ErrLimitLives) || errors.Is(err, catalog.ErrLimitUserLives)
		return broadcast.OpenBroadcast{}, &broadcast.Refusal{Reason: refused.Code, Text: refused.Text, Limit: isLimit}
	} else if err != nil {
		return broadcast.OpenBroadcast{}, fmt.Errorf("open rehearsal: %w", err)
	}
	return broadcast.OpenBroadcast{Session: open.UUID, Live: *l, Start: r.monotonicTime(open.Start)}, nil
}

// End implements broadcast.Register.
func (r Rehearsals) End(ctx context.Context, session string, outcome broadcast.Outcome) error {
	if outcome.Rehearsal {
		return r.Catalog.EndRehearsal(ctx, session)
	}
	return r.Register.End(ctx, session, outcome)
}

// ListOpen implements broadcast.Register.
func (r Rehearsals) ListOpen(ctx context.Context) ([]broadcast.OpenBroadcast, error) {
	all, err := r.Register.ListOpen(ctx)
	if err != nil {
		return nil, err
	}
	rehearsals, err := r.Catalog.OpenRehearsals(ctx)
	if err != nil {
		return nil, err
	}
	for _, open := range rehearsals {
		v, err := r.catalog.Video(ctx, open.Video)
		if errors.Is(err, catalog.ErrNotFound) || err == nil && v.Live == nil {
			continue
		} else if err != nil {
			return nil, fmt.Errorf("look up stream of rehearsal: %w", err)
		}
		l, _, err := r.toLive(ctx, &v)
		if err != nil {
			return nil, err
		}
		all = append(all, broadcast.OpenBroadcast{Session: open.UUID, Live: rehearsalOf(l), Start: r.monotonicTime(open.Start)})
	}
	return all, nil
}

// BreakTimeout returns how long a stream's broadcast stays open without an encoder.
func (r Rehearsals) BreakTimeout(ctx context.Context, id media.LiveID) (time.Duration, error) {
	e, err := r.Catalog.Event(ctx, string(id))
	return e.Absence, err
}
