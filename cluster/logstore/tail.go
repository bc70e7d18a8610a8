package logstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

// This file decides whether Salvage has seen the end of a log. Free pages hold earlier versions of
// the root and of the last leaf, so only pages that are in use count as evidence.

// recordTxKey is the stable store key of the last transaction in which lastCommandKey was correct.
// After a rollback, an earlier release appends commands without updating either.
var recordTxKey = []byte("LastCommandTx")

func recordLastCommand(tx *bbolt.Tx, index uint64) error {
	return errors.Join(put(tx, lastCommandKey, entryKey(index)), put(tx, recordTxKey, entryKey(uint64(tx.ID()))))
}

// renewRecord marks the record as correct in tx if it was correct in the previous transaction.
func renewRecord(tx *bbolt.Tx) error {
	id := uint64(tx.ID())
	if !bytes.Equal(tx.Bucket(stableBucket).Get(recordTxKey), encodeStable(recordTxKey, entryKey(id-1))) {
		return nil
	}
	return put(tx, recordTxKey, entryKey(id))
}

// rootProvesTail reports whether the current root records the last command or leads to it.
func (t *pageTree) rootProvesTail() bool {
	_, buckets, err := t.readElements(t.meta.root)
	if err != nil {
		return false
	}
	if len(buckets) != 2 || len(buckets[0].value) < bucketHeaderSize {
		return false
	}
	values := map[string][]byte{} // nil if damaged
	_ = t.walkBucket(buckets[1], func(e element) error {
		values[string(e.key)], _ = decodeStable(e.key, e.value)
		return nil
	})
	recorded := values[string(lastCommandKey)] != nil && bytes.Equal(values[string(recordTxKey)], entryKey(t.meta.txID))
	return recorded || t.walkBucket(buckets[0], new(checkResult).add) == nil ||
		t.lastLeafHasCommand(binary.LittleEndian.Uint64(buckets[0].value))
}

// lastLeafHasCommand reports whether the last leaf under a page is intact and holds a command.
func (t *pageTree) lastLeafHasCommand(id uint64) (found bool) {
	clear(t.used)
	kind, elements, _ := t.readElements(id) // there are no elements after an error, such as a cycle
	for kind == branchPage && len(elements) > 0 {
		kind, elements, _ = t.readElements(elements[len(elements)-1].page)
	}
	for _, e := range elements {
		var l raft.Log
		if decodeEntry(e.key, e.value, &l) != nil {
			return false
		}
		found = found || l.Type == raft.LogCommand
	}
	return found
}

// hasAllLeaves reports whether the entries are outside the root, and all other pages in use are
// intact.
func (t *pageTree) hasAllLeaves() (hasEntries bool) {
	clear(t.used)
	if t.markFreelist() != nil {
		return false
	}
	for id := uint64(2); id < t.meta.pageCount; id++ {
		if t.used[id] || id == t.meta.root {
			continue
		}
		kind, elements, err := t.readElements(id)
		if err != nil {
			return false
		}
		if len(elements) == 0 {
			return false
		}
		if kind == branchPage {
			continue
		}
		for _, e := range elements {
			if _, err := decodeStable(e.key, e.value); err != nil { // entries have the same checksum
				return false
			}
			hasEntries = hasEntries || e.key[0] == 0
		}
	}
	return hasEntries
}

func (t *pageTree) readElements(id uint64) (kind uint16, elements []element, err error) {
	b, err := t.readPage(id)
	if err != nil {
		return 0, nil, err
	}
	return parseElements(b)
}

// damageEndsAtMeta reports whether the file has its full length, and page 2 its header. Damage that
// continues past the meta pages can erase every trace of the last write.
func damageEndsAtMeta(r io.ReaderAt, size int64) bool {
	for id := range 2 {
		if _, m, ok := readMeta(r, id); ok && m.pageCount > uint64(size/pageSize) {
			return false
		}
	}
	var id [8]byte
	_, err := r.ReadAt(id[:], 2*pageSize)
	return err == nil && binary.LittleEndian.Uint64(id[:]) == 2
}

// mayHideWrite reports whether the last transaction is unknown, given the salvaged values of
// recordTxKey. The meta pages alternate, so at most one transaction can follow that of a valid page.
func mayHideWrite(r io.ReaderAt, transactions [][]byte) bool {
	_, m, ok0 := readMeta(r, 0)
	_, m1, ok1 := readMeta(r, 1)
	if ok0 == ok1 {
		return !ok0
	}
	if ok1 {
		m = m1
	}
	return !slices.ContainsFunc(transactions, func(id []byte) bool { return bytes.Equal(id, entryKey(m.txID+1)) })
}
