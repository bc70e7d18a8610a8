package logstore

import (
	"bytes"
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// checkResult holds the range of log entries that check found in a file.
type checkResult struct {
	first, last uint64 // entry indexes; 0 if the log is empty
}

var (
	logBucket    = []byte("log")
	stableBucket = []byte("stable")
)

// check verifies a whole bbolt file. The size parameter is the file's length in bytes.
func check(r io.ReaderAt, size int64) (checkResult, error) {
	var c checkResult
	t, err := openTree(r, size)
	if err != nil {
		return c, err
	}
	var buckets []element
	// The root holds the buckets. Walk it with no bounds on the keys (nil, nil), from depth 0.
	if err := t.walk(t.meta.root, nil, nil, 0, func(e element) error {
		buckets = append(buckets, e)
		return nil
	}); err != nil {
		return c, err
	}
	if len(buckets) != 2 || !bytes.Equal(buckets[0].key, logBucket) || !bytes.Equal(buckets[1].key, stableBucket) {
		return c, fmt.Errorf("missing or unexpected buckets")
	}
	if err := t.walkBucket(buckets[0], c.add); err != nil {
		return c, err
	}
	if err := t.walkBucket(buckets[1], func(e element) error {
		if e.isBucket {
			return fmt.Errorf("value %q is a bucket", e.key)
		}
		_, err := decodeStable(e.key, e.value)
		return err
	}); err != nil {
		return c, err
	}
	return c, t.checkFreelist()
}

// add verifies the next entry and extends the range of indexes.
func (c *checkResult) add(e element) error {
	if e.isBucket {
		return fmt.Errorf("entry %x is a bucket", e.key)
	}
	var l raft.Log
	if err := decodeEntry(e.key, e.value, &l); err != nil {
		return err
	}
	if l.Index == 0 || c.last != 0 && l.Index != c.last+1 {
		return fmt.Errorf("entry %d follows entry %d", l.Index, c.last)
	}
	if c.first == 0 {
		c.first = l.Index
	}
	c.last = l.Index
	return nil
}
