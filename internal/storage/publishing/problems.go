package publishing

import (
	"cmp"
	"context"

	"shoal/cluster/state"
)

// Problems lists what only a person can solve.
type Problems struct {
	ExpiredLogins []Login
	Refusals      []Refusal
	OnlyCopies    []OnlyCopy
}

// Login names an account at which a user has logged in.
type Login struct{ ID, Name string }

// Refusal is a video whose upload a server has rejected. The queue does not send it again until the
// user asks.
type Refusal struct {
	Video   string // UUID
	Account Login
	Detail  string
}

// OnlyCopy is a withdrawn video's copy on WebDAV that is not deleted yet, because its recording cannot be read.
type OnlyCopy struct {
	Video   string // UUID
	Title   string
	Account string // user@host
}

// Problems returns the problems of all users.
func (s *Store) Problems(ctx context.Context) (p Problems, err error) {
	all, err := s.destinations(ctx, 0) // of all users
	if err != nil {
		return p, err
	}
	for _, d := range all {
		if d.Expired {
			p.ExpiredLogins = append(p.ExpiredLogins, Login{ID: d.ID, Name: d.name()})
		}
		refusals, err := s.refusals(ctx, d)
		if err != nil {
			return p, err
		}
		p.Refusals = append(p.Refusals, refusals...)
		videos, err := s.hiddenVideos(ctx, d)
		if err != nil {
			return p, err
		}
		for _, video := range videos {
			it, err := s.item(ctx, d.ID, video)
			// The queue sets Discard on a hidden copy once it is safe to delete. A copy that is due
			// for removal but lacks Discard is therefore being kept, because it may be the only one.
			if err == nil && it.nextStep().removes() && !it.Discard {
				p.OnlyCopies = append(p.OnlyCopies, OnlyCopy{Video: video, Title: cmp.Or(it.source.name, it.Name), Account: d.name()})
			}
		}
	}
	return p, nil
}

func (s *Store) refusals(ctx context.Context, d *destination) (all []Refusal, err error) {
	videos, err := state.Get(ctx, s.reader, func(q state.Querier) ([]string, error) {
		return state.List(ctx, q, "refused copies", state.ScanColumn[string],
			`SELECT video FROM publishing_copy WHERE destination = ? AND value -> 'refusal' IS NOT NULL`, d.ID)
	})
	if err != nil {
		return nil, err
	}
	for _, video := range videos {
		it, err := s.item(ctx, d.ID, video)
		if err != nil {
			return nil, err
		}
		if it.state(activity{}) == "refused" {
			all = append(all, Refusal{Video: video, Account: Login{ID: d.ID, Name: d.name()}, Detail: it.Refusal})
		}
	}
	return all, nil
}

// hiddenVideos returns the UUIDs of the videos whose copies on WebDAV may have been moved to a
// secret location (transfer.Hidden).
func (s *Store) hiddenVideos(ctx context.Context, d *destination) ([]string, error) {
	if d.Kind != kindWebDAV {
		return nil, nil
	}
	return state.Get(ctx, s.reader, func(q state.Querier) ([]string, error) {
		return state.List(ctx, q, "hidden copies", state.ScanColumn[string],
			`SELECT video FROM publishing_copy WHERE destination = ? AND value -> 'hidden' IS NOT NULL`, d.ID)
	})
}
