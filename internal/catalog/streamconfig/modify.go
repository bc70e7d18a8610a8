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
	const admin = false
	return s.replace(ctx, Entry{Stream: stream, Name: name, JSON: oldJSON}, value, admin)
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

// newChange returns the command that gives a setting a value, or removes it if that is nil. The
// result contains three versions of the change. change.replace.Older() overwrites the setting,
// whatever it holds. change.replace does so only if the setting is still old. change itself also
// lists in Steps what the edit takes away, so that this part can apply even after a conflict.
func (s *Store) newChange(old Entry, value any, admin bool) (change withdrawV2, err error) {
	d, err := s.declarationOf(old.Name)
	if err != nil {
		return change, err
	}
	change.replace = replace{Stream: string(old.Stream), Name: old.Name, Old: old.JSON, Admin: admin}
	if value != nil {
		data, err := json.Marshal(value)
		if err != nil {
			return change, fmt.Errorf("encode %s setting: %w", old.Name, err)
		}
		change.Value = string(data)
	}
	change.Steps = d.Withdrawn(old, change.Value)
	// A setting that restricts a stream, such as a delay, must be created by the steps if it is
	// missing.
	change.Creates = d.Restricts
	return change, nil
}

// replace stores value, or removes the setting if it is nil, provided that the setting is still old.
func (s *Store) replace(ctx context.Context, old Entry, value any, admin bool) error {
	change, err := s.newChange(old, value, admin)
	switch {
	case err != nil:
	// A break must start even if the stored one has changed, so it overwrites the setting without
	// comparing it.
	case old.Name == BreakSetting && value != nil:
		_, err = s.proposer.Propose(ctx, change.replace.Older())
	case len(change.Steps) > 0: // the edit takes something away
		err = s.withdraw(ctx, old, change)
	default:
		_, err = s.proposer.Propose(ctx, change.replace)
	}
	return err
}

// withdraw proposes a change that takes something away. It first checks on this node that the
// setting is unchanged, because the offline queue may use the command's oldest form, which compares
// nothing.
func (s *Store) withdraw(ctx context.Context, old Entry, change withdrawV2) error {
	current, err := s.current(ctx, old.Stream, old.Name)
	if err != nil {
		return err
	}
	if current.JSON != change.Old && current.JSON != change.Value {
		return ErrConflict
	}
	_, err = state.Newest(ctx, s.proposer, change.forms()...)
	return err
}

// replaceDuringUpgrade is like replace, but checks on this node that the setting is unchanged,
// because nodes before 0.5.0 have no command that compares it.
func (s *Store) replaceDuringUpgrade(ctx context.Context, old Entry, value any, admin bool) error {
	current, err := s.current(ctx, old.Stream, old.Name)
	if err != nil {
		return err
	}
	if current.JSON != old.JSON {
		return ErrConflict
	}
	change, err := s.newChange(old, value, admin)
	if err != nil {
		return err
	}
	_, err = s.proposer.Propose(ctx, change.replace.Older())
	return err
}
