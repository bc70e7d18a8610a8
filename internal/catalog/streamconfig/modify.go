package streamconfig

import (
	"context"
	"errors"
	"time"

	"shoal/cluster/state"
	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

const (
	maxAttempts = 10
	// retryInterval gives this node time to apply the change that has caused a conflict.
	retryInterval = 50 * time.Millisecond
)

// ErrConflict means that a setting has changed since it was read.
var ErrConflict error = &state.Refusal{Code: "constraint", Text: "The setting was changed by someone else. Try again."}

// ErrUnchanged is returned by the callback of Modify to leave the setting as it is.
var ErrUnchanged = errors.New("setting is unchanged")

// Modify changes a stream's setting. The modify function receives the current value, or nil, and
// whether an administrator saved it. It returns the new value and the new administrator flag. A nil
// value deletes the setting. If the setting changes meanwhile, Modify starts over, so it cannot
// undo a revocation.
func Modify[T any](
	ctx context.Context,
	s *Store,
	stream media.LiveID,
	name string,
	modify func(old *T, admin bool) (*T, bool, error),
) error {
	return s.modify(ctx, stream, name, func(e Entry) (any, bool, error) {
		var old *T
		if e.JSON != "" {
			old = new(T)
			if err := e.Decode(old); err != nil {
				return nil, false, err
			}
		}
		value, admin, err := modify(old, e.Admin)
		// A nil *T would become a non-nil interface value, and would not delete the setting.
		if value == nil {
			return nil, admin, err
		}
		return value, admin, err
	})
}

// Update is like Modify for a setting that exists. If change returns true, Update stores the value and
// returns true.
func Update[T any](
	ctx context.Context,
	s *Store,
	stream media.LiveID,
	name string,
	change func(value *T, admin bool) bool,
) (changed bool, err error) {
	err = Modify(ctx, s, stream, name, func(value *T, admin bool) (*T, bool, error) {
		changed = value != nil && change(value, admin)
		if !changed {
			return nil, false, ErrUnchanged
		}
		return value, admin, nil
	})
	return changed, err
}

// Replace is like Set without an administrator's privileges. It returns ErrConflict unless the
// setting still has oldJSON, which is "" if it must not exist. All nodes must run Shoal 0.5.0 or
// later.
func (s *Store) Replace(ctx context.Context, stream media.LiveID, name, oldJSON string, value any) error {
	return s.replace(ctx, Entry{Stream: stream, Name: name, JSON: oldJSON}, value, false)
}

// modify implements Modify. After a conflict it reads the setting and calls edit again, up to
// maxAttempts times in all.
func (s *Store) modify(ctx context.Context, stream media.LiveID, name string, edit func(Entry) (value any, admin bool, err error)) error {
	for attempt := 1; ; attempt++ {
		old, err := s.current(ctx, stream, name)
		if err != nil {
			return err
		}
		value, admin, err := edit(old)
		if errors.Is(err, ErrUnchanged) {
			return nil
		} else if err != nil {
			return err
		}
		err = s.replace(ctx, old, value, admin)
		if errors.Is(err, state.ErrNotYet) {
			err = s.replaceDuringUpgrade(ctx, old, value, admin)
		}
		if !errors.Is(err, ErrConflict) || attempt == maxAttempts {
			return err
		}
		if err := retry.Sleep(ctx, retryInterval); err != nil {
			return err
		}
	}
}

// current returns a setting's entry. Its JSON is empty if there is no such setting.
func (s *Store) current(ctx context.Context, stream media.LiveID, name string) (Entry, error) {
	entries, err := s.lookup(ctx, stream, name)
	if err != nil {
		return Entry{Stream: stream, Name: name}, err
	}
	if len(entries) == 0 {
		return Entry{Stream: stream, Name: name}, nil
	}
	return entries[0], nil
}

// replaceDuringUpgrade is like replace, but checks on this node that the setting is unchanged,
// because nodes before 0.5.0 have no command that compares it.
func (s *Store) replaceDuringUpgrade(ctx context.Context, old Entry, value any, admin bool) error {
	current, err := s.current(ctx, old.Stream, old.Name)
	switch {
	case err != nil:
		return err
	case current.JSON != old.JSON:
		return ErrConflict
	case value == nil:
		return s.Delete(ctx, old.Stream, old.Name)
	}
	return s.Set(ctx, old.Stream, old.Name, value, admin)
}
