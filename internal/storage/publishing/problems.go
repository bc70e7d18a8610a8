package publishing

import (
	"cmp"
	"context"

	"shoal/cluster/state"
)

// Problems lists what only a person can solve.
type Problems struct {
	ExpiredLogins []Login
	OnlyCopies    []OnlyCopy
}

// Login names an account at which a user has logged in.
type Login struct{ ID, Name string }

// OnlyCopy is a withdrawn video's copy on WebDAV that is not deleted yet, because its recording cannot be read.
type OnlyCopy struct {
	Video   string // UUID
	Title   string
	Account string // user@host
}

// Problems returns the problems of all users.
func (s *Store) Problems(ctx context.Context) (p Problems, err error) {
	all, err := s.destinations(ctx, 0)
	if err != nil {
		return p, err
	}
	for _, d := range all {
		if d.Expired {
			p.ExpiredLogins = append(p.ExpiredLogins, Login{ID: d.ID, Name: d.name()})
		}
		videos, err := s.hiddenVideos(ctx, d)
		if err != nil {
			return p, err
		}
		for _, video := range videos {
			it, err := s.item(ctx, d.ID, video)
			if err == nil && it.nextStep().removes() && !it.Discard {
				p.OnlyCopies = append(p.OnlyCopies, OnlyCopy{Video: video, Title: cmp.Or(it.source.name, it.Name), Account: d.name()})
			}
		}
	}
	return p, nil
}

func (s *Store) hiddenVideos(ctx context.Context, d *destination) ([]string, error) {
	if d.Kind != kindWebDAV {
		return nil, nil
	}
	return state.Get(ctx, s.reader, func(q state.Querier) ([]string, error) {
		return state.List(ctx, q, "hidden copies", state.ScanColumn[string],
			`SELECT video FROM publishing_copy WHERE destination = ? AND value -> 'hidden' IS NOT NULL`, d.ID)
	})
}
