package logstore

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"go.etcd.io/bbolt"
)

// Set stores a value of at most a few KiB under key. It writes nothing if the value is unchanged.
func (s *Store) Set(key, value []byte) error {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	old, err := s.getStored(key)
	if err != nil {
		return err
	}
	if old != nil && bytes.Equal(old, value) {
		return nil
	}
	const addedBytes = 0 // a small value usually fits in existing pages, so try even on a full disk
	return s.write(addedBytes, func(tx *bbolt.Tx) error { return put(tx, key, value) })
}

// Stage defers storing a value until the next write of any kind, and stores it atomically with that
// write. Get returns a staged value at once, but the value is lost if the process ends before that
// write.
func (s *Store) Stage(key, value []byte) error {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	s.stagedMu.Lock()
	defer s.stagedMu.Unlock()
	s.staged[string(key)] = slices.Clone(value)
	return s.Err()
}

func put(tx *bbolt.Tx, key, value []byte) error {
	if err := tx.Bucket(stableBucket).Put(key, encodeStable(key, value)); err != nil {
		return fmt.Errorf("store %q: %w", key, err)
	}
	return nil
}

// Get returns the value of key, or nil if there is none.
func (s *Store) Get(key []byte) ([]byte, error) {
	s.stagedMu.Lock()
	value, ok := s.staged[string(key)]
	s.stagedMu.Unlock()
	if ok {
		return slices.Clone(value), s.Err()
	}
	return s.getStored(key)
}

// getStored is like Get but ignores staged values.
func (s *Store) getStored(key []byte) (value []byte, err error) {
	err = s.read(func(tx *bbolt.Tx) error {
		stored := tx.Bucket(stableBucket).Get(key)
		if stored == nil {
			return nil
		}
		v, err := decodeStable(key, stored)
		if err != nil {
			return s.fail(damagedError(s.path, "%v", err))
		}
		// Copy v, which is valid only during the transaction. An empty value must not become nil.
		value = append([]byte{}, v...)
		return nil
	})
	return value, err
}

// SetUint64 stores a number under key.
func (s *Store) SetUint64(key []byte, value uint64) error {
	return s.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

// GetUint64 returns the number stored under key, or 0 if there is none.
func (s *Store) GetUint64(key []byte) (uint64, error) {
	value, err := s.Get(key)
	if err != nil {
		return 0, err
	}
	switch {
	case value == nil:
		return 0, nil
	case len(value) != 8:
		return 0, fmt.Errorf("value %q is not a 64-bit integer", key)
	}
	return binary.BigEndian.Uint64(value), nil
}
