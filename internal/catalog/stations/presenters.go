package stations

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"slices"
	"strings"

	"shoal/internal/media"
)

const maxPresenters = 200

// Errors of Store.AddPresenter. Their texts are shown after the field name "name".
var (
	ErrPresenterExists = errors.New("is used by another presenter")
	ErrPresenterLimit  = errors.New("cannot be added, because a station can have at most 200 presenters")
)

// Presenter is a person who may broadcast on a stream without knowing its key.
type Presenter struct {
	Name     string `json:"name"`
	Password string `json:"password"`
}

// ID identifies a presenter without revealing the password.
func (p Presenter) ID() string {
	sum := sha256.Sum256([]byte(p.Password))
	return hex.EncodeToString(sum[:8])
}

// login is the result of looking up a presenter's password.
type login struct {
	Presenter
	streamKey string // key of the presenter's stream
}

// Login looks up a presenter by password, and returns their name and their stream's key. Both are
// empty if the password is unknown.
//
// Other radio servers expect "name:password" or "name,password" from software that has no field for
// a user name. The name is ignored, because the password identifies the presenter.
func (s *Store) Login(ctx context.Context, password string) (name, key string, err error) {
	password = strings.TrimSpace(password[strings.LastIndexAny(password, ":,")+1:])
	snap, err := s.load(ctx)
	l, ok := snap.logins[Presenter{Password: password}.ID()]
	if !ok || subtle.ConstantTimeCompare([]byte(l.Password), []byte(password)) != 1 {
		return "", "", err
	}
	return l.Name, l.streamKey, nil
}

// HasPresenters reports whether any stream has a presenter.
func (s *Store) HasPresenters(ctx context.Context) (bool, error) {
	snap, err := s.load(ctx)
	return len(snap.logins) > 0, err
}

// AddPresenter creates a presenter with a new password.
func (s *Store) AddPresenter(ctx context.Context, id media.LiveID, name string) (Presenter, error) {
	stream, err := s.Get(ctx, id)
	switch {
	case err != nil:
		return Presenter{}, err
	case slices.ContainsFunc(stream.Presenters, func(p Presenter) bool { return strings.EqualFold(p.Name, name) }):
		return Presenter{}, ErrPresenterExists
	case len(stream.Presenters) >= maxPresenters:
		return Presenter{}, ErrPresenterLimit
	}
	return s.createPresenter(ctx, id, name)
}

func (s *Store) createPresenter(ctx context.Context, id media.LiveID, name string) (Presenter, error) {
	p := Presenter{Name: name, Password: strings.ToLower(rand.Text())}
	return p, s.settings.Set(ctx, id, PresenterPrefix+p.ID(), p, false)
}

// RemovePresenter revokes a presenter's password.
func (s *Store) RemovePresenter(ctx context.Context, id media.LiveID, p Presenter) error {
	return s.settings.Delete(ctx, id, PresenterPrefix+p.ID())
}

// ReplacePasswords gives each of a stream's presenters a new password, and reports whether the
// stream has any presenters.
func (s *Store) ReplacePasswords(ctx context.Context, id media.LiveID) (bool, error) {
	stream, err := s.Get(ctx, id)
	if err != nil {
		return false, err
	}
	replaced := map[string]bool{}
	for _, old := range stream.Presenters {
		// In this order, a failure loses no presenter. It can leave a name twice, until the next call.
		if !replaced[old.Name] {
			if _, err := s.createPresenter(ctx, id, old.Name); err != nil {
				return false, err
			}
			replaced[old.Name] = true
		}
		if err := s.RemovePresenter(ctx, id, old); err != nil {
			return false, err
		}
	}
	return len(stream.Presenters) > 0, nil
}
