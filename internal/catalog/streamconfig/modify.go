package streamconfig

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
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

// Modify passes the results of Lookup to modify, and stores what that returns. A nil value deletes the
// setting. If the setting changes meanwhile, Modify starts over, so it cannot undo a revocation.
func Modify[T any](ctx context.Context, s *Store, stream media.LiveID, name string, modify func(old *T, admin bool) (*T, bool, error)) error {
	return s.modify(ctx, stream, name, func(e *Entry) (err error) {
		var value *T
		if e.JSON != "" {
			value = new(T)
			if err := e.Decode(value); err != nil {
				return err
			}
		}
		value, e.Admin, err = modify(value, e.Admin)
		if err != nil || value == nil {
			e.JSON = ""
			return err
		}
		return e.encode(value)
	})
}

// Update is like Modify for a setting that exists. If change returns true, Update stores the value and
// returns true.
func Update[T any](ctx context.Context, s *Store, stream media.LiveID, name string, change func(value *T, admin bool) bool) (changed bool, err error) {
	err = Modify(ctx, s, stream, name, func(value *T, admin bool) (*T, bool, error) {
		changed = value != nil && change(value, admin)
		if !changed {
			return nil, false, ErrUnchanged
		}
		return value, admin, nil
	})
	return changed, err
}

// Replace is like Set without an administrator's privileges. It returns ErrConflict unless the setting
// still has oldJSON, which is "" if it must not exist. It needs command set 9.
func (s *Store) Replace(ctx context.Context, stream media.LiveID, name, oldJSON string, value any) error {
	next := Entry{Stream: stream, Name: name}
	if err := next.encode(value); err != nil {
		return err
	}
	return s.replace(ctx, oldJSON, next)
}

func (s *Store) modify(ctx context.Context, stream media.LiveID, name string, edit func(*Entry) error) error {
	for attempt := 1; ; attempt++ {
		old, err := s.current(ctx, stream, name)
		if err != nil {
			return err
		}
		next := old
		err = edit(&next)
		if errors.Is(err, ErrUnchanged) {
			return nil
		} else if err != nil {
			return err
		}
		err = s.replace(ctx, old.JSON, next)
		if errors.Is(err, state.ErrNotYet) {
			err = s.replaceDuringUpgrade(ctx, old.JSON, next)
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
	if err != nil || len(entries) == 0 {
		return Entry{Stream: stream, Name: name}, err
	}
	return entries[0], nil
}

func (s *Store) replace(ctx context.Context, oldJSON string, next Entry) error {
	_, err := s.proposer.Propose(ctx, replace{
		Stream: string(next.Stream),
		Name:   next.Name,
		Old:    oldJSON,
		Value:  next.JSON,
		Admin:  next.Admin,
	})
	return err
}

// replaceDuringUpgrade compares on this node, because nodes before 0.5.0 have no command for that.
func (s *Store) replaceDuringUpgrade(ctx context.Context, oldJSON string, next Entry) error {
	current, err := s.current(ctx, next.Stream, next.Name)
	if err != nil {
		return err
	}
	if current.JSON != oldJSON {
		return ErrConflict
	}
	_, err = s.proposer.Propose(ctx, set{Stream: string(next.Stream), Name: next.Name, Value: next.JSON, Admin: next.Admin})
	return err
}

func (e *Entry) encode(value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("encode %s setting: %w", e.Name, err)
	}
	e.JSON = string(data)
	return nil
}
