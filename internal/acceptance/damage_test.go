//go:build linux

package acceptance

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
	"unsafe"

	"go.etcd.io/bbolt"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
)

// TestFaultsBits damages each of three nodes in turn. Each repairs itself, keeps its ID, and is part
// of the quorum while the next one is down.
func TestFaultsBits(t *testing.T) {
	parallel(t, 15*time.Second)
	c := startCluster(t, 3, node.Options{})
	flippers := map[string]func(path, mark string) error{
		"log.db": flipEntry, "state.db": flipRow, "node.pem": func(path, _ string) error { return flip(path, 100) },
	}
	for i, files := range [][]string{{"log.db", "state.db"}, {"log.db", "node.pem"}, {"state.db"}} {
		id, mark := c.status(i).Node, fmt.Sprint("written at node ", i)
		assert.NoError(t, c.setDisplayName(i, mark))
		c.awaitConverged()
		c.nodes[i].Stop()
		c.nodes[i] = nil
		for _, file := range files {
			assert.NoError(t, flippers[file](filepath.Join(c.data[i], "cluster", file), mark))
		}
		assert.NoError(t, c.setDisplayName(c.leader(), "without it"))
		c.restart(i)
		_, err := c.nodes[i].AwaitLog(c.within(time.Minute), "state restored from the cluster")
		assert.NoError(t, err)
		if name := c.displayName(i); name != "without it" || c.status(i).Node != id {
			t.Errorf("%v: node %s has %q, want node %s with the last change", files, c.status(i).Node, name, id)
		}
		for _, file := range files {
			if kept, _ := filepath.Glob(filepath.Join(c.data[i], "damaged", "*", file)); len(kept) != 1 {
				t.Errorf("%s is kept as %v", file, kept)
			}
		}
		c.awaitConverged()
	}
}

// flipEntry flips a bit in the log entry that contains mark.
func flipEntry(path, mark string) error {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	if err != nil {
		return err
	}
	at := int64(-1)
	err = db.View(func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte("log")).ForEach(func(_, v []byte) error {
			if k := bytes.Index(v, []byte(mark)); k >= 0 {
				// Free pages may hold stale copies of the entry, so ask bbolt for the current one.
				at = int64(uintptr(unsafe.Pointer(&v[k])) - db.Info().Data)
			}
			return nil
		})
	})
	if err := errors.Join(err, db.Close()); err != nil {
		return err
	}
	if at < 0 {
		return fmt.Errorf("%q is not in %s", mark, path)
	}
	return flip(path, at)
}

// flipRow flips a bit in every copy of the database row that contains mark.
func flipRow(path, mark string) error {
	raw, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	n := 0
	for from := 0; ; n++ {
		k := bytes.Index(raw[from:], []byte(mark))
		if k < 0 {
			break
		}
		if err := flip(path, int64(from+k)); err != nil {
			return err
		}
		from += k + len(mark)
	}
	if n == 0 {
		return fmt.Errorf("%q is not in %s", mark, path)
	}
	return nil
}

// flip flips the lowest bit of a byte.
func flip(path string, at int64) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	b := make([]byte, 1)
	_, err = f.ReadAt(b, at)
	if err == nil {
		b[0] ^= 1
		_, err = f.WriteAt(b, at)
	}
	return errors.Join(err, f.Close())
}
