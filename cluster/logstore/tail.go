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

// This file decides whether Salvage, which scans a damaged Raft log, has found the log's last command
// (the "tail"). The log is a bbolt file: a tree of pages, whose root is named by meta page 0 or 1. The
// tree holds the log entries and the "stable store", which is Raft's key-value store. There, the key
// lastCommandKey holds the index of the last command.
//
// Free pages hold earlier versions of the root and of the last leaf, so only pages that are in use
// count as evidence.

// lastCommandTxKey is the stable store key for the ID of the last bbolt transaction in which the value
// of lastCommandKey was known to be correct. After a downgrade, an older release of Shoal appends
// commands without updating either key. The stored ID then lags behind the file's transaction ID,
// which reveals that lastCommandKey is outdated. Like an index, the ID is encoded with entryKey.
var lastCommandTxKey = []byte("LastCommandTx")

// recordLastCommand stores the index of the log's last command, and the ID of this transaction.
func recordLastCommand(tx *bbolt.Tx, index uint64) error {
	return errors.Join(put(tx, lastCommandKey, entryKey(index)), put(tx, lastCommandTxKey, entryKey(uint64(tx.ID()))))
}

// renewLastCommandTx advances lastCommandTxKey to tx, provided that lastCommandKey was correct in the
// previous transaction.
func renewLastCommandTx(tx *bbolt.Tx) error {
	id := uint64(tx.ID())
	if !bytes.Equal(tx.Bucket(stableBucket).Get(lastCommandTxKey), encodeStable(lastCommandTxKey, entryKey(id-1))) {
		return nil
	}
	return put(tx, lastCommandTxKey, entryKey(id))
}

// rootProvesTail reports whether the current root page identifies the log's last command. It does
// if it holds an up-to-date lastCommandKey, if all entries below it are intact, or if the last leaf
// is intact and holds a command.
func (t *pageTree) rootProvesTail() bool {
	// The root has two buckets: the log entries (0) and the stable store (1).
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
	lastCommandIsCurrent := values[string(lastCommandKey)] != nil && bytes.Equal(values[string(lastCommandTxKey)], entryKey(t.meta.txID))
	if lastCommandIsCurrent {
		return true
	}
	// checkResult.add verifies each entry. Only its error is of interest here.
	allEntriesIntact := t.walkBucket(buckets[0], new(checkResult).add) == nil
	entriesRootPage := binary.LittleEndian.Uint64(buckets[0].value)
	return allEntriesIntact || t.lastLeafHasCommand(entriesRootPage)
}

// lastLeafHasCommand reports whether the last leaf under a page is intact and holds a command.
func (t *pageTree) lastLeafHasCommand(id uint64) (found bool) {
	clear(t.used)                           // readPage rejects a page that is marked in t.used as read already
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

// hasAllLeaves reports whether no entry can be lost even if the root page is damaged. That is so if
// all other pages in use are intact and some of them hold entries. A small log does not qualify,
// because bbolt stores it inside the root page.
func (t *pageTree) hasAllLeaves() (hasEntries bool) {
	clear(t.used)
	if t.markFreelist() != nil { // marks the free pages in t.used, so that the loop skips them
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
			// Log entries use the same checksum as stable values, so decodeStable verifies both.
			if _, err := decodeStable(e.key, e.value); err != nil {
				return false
			}
			hasEntries = hasEntries || e.key[0] == 0 // an entry's index starts with 0; stable keys are text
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

// damageEndsAtMeta reports whether the damage seems limited to the meta pages (0 and 1): the file
// is not truncated, and page 2 starts with its own ID. Damage that continues past the meta pages
// can erase every trace of the last write.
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

// mayHideWrite reports whether a damaged meta page may belong to a transaction that left no trace.
// The transactions parameter holds the salvaged values of lastCommandTxKey. The two meta pages are
// written in turn, so at most one transaction can follow that of the valid page. If that
// transaction is among the salvaged values, nothing is hidden.
func mayHideWrite(r io.ReaderAt, transactions [][]byte) bool {
	_, valid, ok0 := readMeta(r, 0)
	_, m1, ok1 := readMeta(r, 1)
	if ok0 == ok1 {
		return !ok0 // two valid pages hide nothing, and two damaged pages could hide anything
	}
	if ok1 {
		valid = m1
	}
	return !slices.ContainsFunc(transactions, func(id []byte) bool { return bytes.Equal(id, entryKey(valid.txID+1)) })
}
