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

	"shoal/internal/catalog/auth"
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
	Name     string `json:"name" narrow:"none"`
	Password string `json:"password" narrow:"grant,remove"`
	AddedBy  int64  `json:"addedBy,omitempty" narrow:"none"` // see grants.Grant.Author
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
	p := newPresenter(name)
	p.AddedBy = auth.UserOf(ctx)
	const byAdmin = false
	return p, s.settings.Set(ctx, id, p.settingName(), p, byAdmin)
}

func newPresenter(name string) Presenter {
	return Presenter{Name: name, Password: strings.ToLower(rand.Text())}
}

func (p Presenter) settingName() string { return PresenterPrefix + p.ID() }

// RemovePresenter revokes a presenter's password.
func (s *Store) RemovePresenter(ctx context.Context, id media.LiveID, p Presenter) error {
	return s.settings.Delete(ctx, id, p.settingName())
}
