// Package siteconfig stores named, instance-wide JSON settings in the replicated state.
//
// Each feature defines the type of its own setting. Settings may hold secrets, so they must not be
// logged. During a rolling upgrade, until every node supports this package, all settings are unset
// and changes fail with state.ErrNotYet.
package siteconfig

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog/internal/watch"
	"shoal/internal/sys/retry"
)

const (
	updateAttempts = 5
	retryInterval  = 100 * time.Millisecond
)

// ErrConflict is returned by Update if concurrent changes to the setting make every attempt fail.
var ErrConflict error = &state.Refusal{Code: "constraint", Text: "The setting was changed by someone else. Try again."}

// Store reads and changes settings. It is safe for concurrent use.
type Store struct {
	proposer state.Proposer
	reader   state.Reader

	declarations []*Declaration
}

// New returns a Store for the replicated state. If it has any declarations, it writes only those settings.
func New(p state.Proposer, r state.Reader, declarations ...*Declaration) *Store {
	return &Store{proposer: p, reader: state.TableReader(r, "site_config"), declarations: declarations}
}

// Get returns a setting, or nil if it is not set.
func Get[T any](ctx context.Context, s *Store, name string) (*T, error) {
	text, err := s.read(ctx, name)
	if err != nil {
		return nil, err
	}
	return decode[T](name, text)
}

// Set stores value as JSON.
func (s *Store) Set(ctx context.Context, name string, value any) error {
	return s.write(ctx, name, value, nil) // nil accepts any current value
}

// Delete removes a setting if it exists.
func (s *Store) Delete(ctx context.Context, name string) error {
	_, err := s.proposer.Propose(ctx, set{Name: name})
	return err
}

// Update passes a setting's current value to the modify function and stores the result. The value
// is nil if the setting is not set. If the setting is changed concurrently, Update calls modify
// again.
func Update[T any](ctx context.Context, s *Store, name string, modify func(old *T) (T, error)) (value T, err error) {
	for attempt := 1; ; attempt++ {
		text, err := s.read(ctx, name)
		if err != nil {
			return value, err
		}
		old, err := decode[T](name, text)
		if err != nil {
			return value, err
		}
		if value, err = modify(old); err != nil {
			return value, err
		}
		err = s.write(ctx, name, value, &text)
		mustRetry := errors.Is(err, ErrConflict) && attempt < updateAttempts
		if !mustRetry {
			return value, err
		}
		if err := retry.Sleep(ctx, retryInterval); err != nil {
			return value, err
		}
	}
}

// Watch calls onChange with the setting's initial value and again after every change, until ctx
// ends. The value is nil if the setting is not set or cannot be decoded.
func Watch[T any](ctx context.Context, s *Store, name string, onChange func(*T)) {
	read := func() (string, error) { return s.read(ctx, name) }
	watch.Run(ctx, s.reader, read, func(a, b string) bool { return a == b }, func(text string) {
		value, _ := decode[T](name, text)
		onChange(value)
	})
}

// Cached returns a function like Get that is cheap enough to call for every request. It returns the
// same pointer until the setting changes, so callers must not modify the value.
func Cached[T any](s *Store, name string) func(context.Context) (*T, error) {
	type snapshot struct {
		index uint64
		text  string
		value *T
	}
	var cache atomic.Pointer[snapshot]
	return func(ctx context.Context) (_ *T, err error) {
		last, index := cache.Load(), s.reader.Index()
		if last != nil && last.index == index {
			return last.value, nil
		}
		next := &snapshot{index: index}
		if next.text, err = s.read(ctx, name); err != nil {
			return nil, err
		}
		if last != nil && last.text == next.text {
			next.value = last.value
		} else if next.value, err = decode[T](name, next.text); err != nil {
			return nil, err
		}
		cache.Store(next)
		return next.value, nil
	}
}

func (s *Store) read(ctx context.Context, name string) (text string, err error) {
	err = s.reader.Read(ctx, func(q state.Querier) error {
		text, err = load(ctx, q, name)
		return err
	})
	if err != nil {
		return "", fmt.Errorf("read %s setting: %w", name, err)
	}
	return text, nil
}

// write stores a setting. If the expected JSON is not nil, write returns ErrConflict unless the
// setting still has that value.
func (s *Store) write(ctx context.Context, name string, value any, expectedJSON *string) error {
	if err := s.checkDeclared(name); err != nil {
		return err
	}
	data, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("encode %s setting: %w", name, err)
	}
	_, err = s.proposer.Propose(ctx, set{name, string(data), expectedJSON})
	return err
}

func decode[T any](name, text string) (*T, error) {
	if text == "" {
		return nil, nil
	}
	value := new(T)
	if err := json.Unmarshal([]byte(text), value); err != nil {
		return nil, fmt.Errorf("decode %s setting: %w", name, err)
	}
	return value, nil
}
