package logstore

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"shoal/internal/testkit/assert"
)

// TestSalvageNeverMissesTheTail destroys each pair and each range of pages.
func TestSalvageNeverMissesTheTail(t *testing.T) {
	const last = 42
	// The entries after recordedUpTo are appended as an earlier release does it.
	for _, recordedUpTo := range []uint64{last, 20, 0} {
		path := filepath.Join(t.TempDir(), "log.db")
		s := open(t, path)
		var err error
		for i := uint64(1); i <= last && err == nil; i++ {
			if l := (&raft.Log{Index: i, Term: 1, Data: bytes.Repeat([]byte("x"), 400)}); i <= recordedUpTo {
				err = s.StoreLog(l)
			} else {
				err = s.db.Update(func(tx *bbolt.Tx) error { return tx.Bucket(logBucket).Put(entryKey(i), encodeEntry(l)) })
			}
		}
		err = errors.Join(err, s.SetUint64([]byte("term"), 2))
		good, readErr := os.ReadFile(path)
		assert.NoError(t, errors.Join(err, readErr))
		pages := (len(bytes.TrimRight(good, "\x00")) + pageSize - 1) / pageSize
		for high := range pages {
			for low := range high + 1 {
				b := bytes.Clone(good[:pages*pageSize])
				clear(b[high*pageSize:][:pageSize])
				for _, end := range []int{low + 1, high + 1} {
					clear(b[low*pageSize : end*pageSize])
					got := salvage(bytes.NewReader(b), int64(len(b)), 0)
					mustKnow := low == high && (recordedUpTo == last || good[low*pageSize+8] == leafPage && got.LastCommand == last)
					if got.TailKnown && got.LastCommand != last || mustKnow && !got.TailKnown {
						t.Errorf("recorded up to %d, without pages %d-%d and %d: last command %d, tail known %v",
							recordedUpTo, low, end-1, high, got.LastCommand, got.TailKnown)
					}
				}
			}
		}
	}
}
