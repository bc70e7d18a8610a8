package logstore

import (
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

// FirstIndex returns the index of the first entry, or 0 if the log is empty.
func (s *Store) FirstIndex() (uint64, error) { return s.first.Load(), s.Err() }

// LastIndex returns the index of the last entry, or 0 if the log is empty.
func (s *Store) LastIndex() (uint64, error) { return s.last.Load(), s.Err() }

// IsMonotonic tells Raft that the log has no gaps.
func (s *Store) IsMonotonic() bool { return true }

// GetLog reads the entry at index, or returns raft.ErrLogNotFound.
func (s *Store) GetLog(index uint64, l *raft.Log) error {
	err := s.get(index, l)
	if !errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	// The entry was not found. That means damage if the index is within the log's range, but a
	// concurrent write may just have added or deleted the entry. Check again with writes locked out.
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	if first, last := s.first.Load(), s.last.Load(); first == 0 || index < first || index > last {
		return err
	}
	if err = s.get(index, l); errors.Is(err, raft.ErrLogNotFound) {
		return s.fail(damagedError(s.path, "entry %d is missing", index))
	}
	return err
}

func (s *Store) get(index uint64, l *raft.Log) error {
	return s.read(func(tx *bbolt.Tx) error {
		key := entryKey(index)
		value := tx.Bucket(logBucket).Get(key)
		if value == nil {
			return raft.ErrLogNotFound
		}
		if err := decodeEntry(key, value, l); err != nil {
			return s.fail(damagedError(s.path, "%v", err))
		}
		// The value is valid only during the transaction.
		l.Data, l.Extensions = slices.Clone(l.Data), slices.Clone(l.Extensions)
		return nil
	})
}

// StoreLog stores one entry; see StoreLogs.
func (s *Store) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs appends entries atomically. It returns ErrGap unless they directly follow the last
// entry. An empty log may start at any index.
func (s *Store) StoreLogs(logs []*raft.Log) error {
	if len(logs) == 0 {
		return nil
	}
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	first, previousLast := logs[0].Index, s.last.Load()
	isEmpty := previousLast == 0
	continuesLog := isEmpty || first == previousLast+1
	if first == 0 || !continuesLog {
		return fmt.Errorf("%w: entry %d should follow entry %d", ErrGap, first, previousLast)
	}
	size := 0
	for i, l := range logs {
		if l.Index != first+uint64(i) {
			return fmt.Errorf("%w: entry %d should follow entry %d", ErrGap, l.Index, first+uint64(i)-1)
		}
		// Estimate the space in the file: the entry, bbolt's element header and the 8-byte key.
		size += entryHeaderSize + elementSize + 8 + len(l.Extensions) + len(l.Data)
	}
	last := logs[len(logs)-1].Index
	err := s.write(size, func(tx *bbolt.Tx) error { return s.appendEntries(tx, previousLast, logs) })
	if err != nil {
		return err
	}
	s.first.CompareAndSwap(0, first) // changes only if the log was empty
	s.last.Store(last)
	return nil
}

// appendEntries stores entries after the index previousLast.
func (s *Store) appendEntries(tx *bbolt.Tx, previousLast uint64, logs []*raft.Log) error {
	b := tx.Bucket(logBucket)
	b.FillPercent = 1 // entries are only appended
	if err := s.dropAfter(b, previousLast); err != nil {
		return err
	}
	for _, l := range logs {
		if err := b.Put(entryKey(l.Index), encodeEntry(l)); err != nil {
			return fmt.Errorf("store entry %d: %w", l.Index, err)
		}
	}
	for _, l := range slices.Backward(logs) {
		if l.Type == raft.LogCommand {
			// Record the last command's index, from which Salvage can tell whether any were lost.
			return recordLastCommand(tx, l.Index)
		}
	}
	return nil
}

// dropAfter removes the entries after the given index. Such entries are left over when a batch was
// written but its final sync failed. That batch was never acknowledged.
func (s *Store) dropAfter(b *bbolt.Bucket, last uint64) error {
	for {
		key, _ := b.Cursor().Last()
		index := uint64(0)
		if key != nil {
			var err error
			if index, err = entryIndex(key); err != nil {
				return s.fail(damagedError(s.path, "%v", err))
			}
		}
		switch {
		case index < last:
			return s.fail(damagedError(s.path, "entry %d is missing", last))
		case index == last:
			return nil
		}
		if err := b.Delete(slices.Clone(key)); err != nil {
			return fmt.Errorf("remove entry %d: %w", index, err)
		}
	}
}

// DeleteRange deletes the entries from low to high, inclusive. The range must include the start or
// the end of the log; otherwise DeleteRange returns ErrGap.
func (s *Store) DeleteRange(low, high uint64) error {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	first, last := s.first.Load(), s.last.Load()
	if first == 0 || high < first || low > last || low > high {
		return s.Err() // nothing to delete; nil unless the store has failed
	}
	low, high = max(low, first), min(high, last)
	if low > first && high < last {
		return fmt.Errorf("%w: cannot delete entries %d to %d from the middle", ErrGap, low, high)
	}
	const addedBytes = 0
	if err := s.write(addedBytes, func(tx *bbolt.Tx) error {
		b := tx.Bucket(logBucket)
		b.FillPercent = 1
		if err := s.dropAfter(b, last); err != nil {
			return err
		}
		for index := low; index <= high; index++ {
			if err := b.Delete(entryKey(index)); err != nil {
				return fmt.Errorf("delete entry %d: %w", index, err)
			}
		}
		return nil
	}); err != nil {
		return err
	}
	switch {
	case low == first && high == last:
		s.first.Store(0)
		s.last.Store(0)
	case low == first:
		s.first.Store(high + 1)
	default:
		s.last.Store(low - 1)
	}
	return nil
}
