package logstore

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/smalldisk"
)

func TestFullDisk(t *testing.T) {
	smalldisk.Run(t, 4<<20, func(t *testing.T, folder string) {
		s := open(t, filepath.Join(folder, "log.db"))
		store(t, s, entries(1, 2000))
		for round := range uint64(3) {
			freeSpace := smalldisk.Fill(t, folder)
			// Entries are accepted until the file is full, and then refused.
			var err error
			last, lerr := s.LastIndex()
			for ; err == nil; last++ {
				l := entries(last+1, last+1)[0]
				l.Data = append(l.Data, strings.Repeat("x", 3000)...)
				err = s.StoreLog(l)
			}
			if lerr != nil || !IsFull(err) {
				t.Fatalf("on a full disk: %v, %v", err, lerr)
			}
			last--
			if got, err := s.LastIndex(); err != nil || got != last {
				t.Fatalf("ends at %d, %v; want %d", got, err, last)
			}
			if s.Err() != nil {
				t.Fatalf("a full disk must not be fatal: %v", s.Err())
			}
			// Stable values and reads need no space, so they still work.
			if err := s.SetUint64([]byte("term"), round); err != nil {
				t.Fatalf("a small value on a full disk: %v", err)
			}
			assert.NoError(t, s.GetLog(last, new(raft.Log)))
			if err := s.DeleteRange(last-20, last); err != nil {
				t.Fatalf("delete on a full disk: %v", err)
			}
			last -= 21
			freeSpace()
			store(t, s, entries(last+1, last+100))
			assert.NoError(t, s.GetLog(last+100, new(raft.Log)))
			s = reopen(t, s)
			if got, err := s.LastIndex(); err != nil || got != last+100 {
				t.Fatalf("ends at %d, %v; want %d", got, err, last+100)
			}
			if v, err := s.GetUint64([]byte("term")); err != nil || v != round {
				t.Fatalf("got %d, %v", v, err)
			}
		}
	})
}

// TestFullDiskWithoutAllocation covers a file system without preallocation, where bbolt itself hits
// the full disk.
func TestFullDiskWithoutAllocation(t *testing.T) {
	smalldisk.Run(t, 4<<20, func(t *testing.T, folder string) {
		s := open(t, filepath.Join(folder, "log.db"))
		store(t, s, entries(1, 200))
		s.allocated = 1 << 40
		freeSpace := smalldisk.Fill(t, folder)
		big := entries(201, 260)
		for _, l := range big {
			l.Data = make([]byte, 10_000)
		}
		for range 3 {
			if err := s.StoreLogs(big); !IsFull(err) {
				t.Fatalf("on a full disk: %v", err)
			}
			checkRange(t, s, 1, 200)
		}
		freeSpace()
		store(t, s, entries(201, 210))
		checkRange(t, s, 1, 210)
		checkRange(t, reopen(t, s), 1, 210)
	})
}

func TestDiskTooSmallForLog(t *testing.T) {
	smalldisk.Run(t, 64<<10, func(t *testing.T, folder string) {
		freeSpace := smalldisk.Fill(t, folder)
		path := filepath.Join(folder, "log.db")
		if _, err := Open(path); !IsFull(err) || errors.Is(err, ErrDamaged) {
			t.Fatalf("got %v", err)
		}
		freeSpace()
		checkRange(t, open(t, path), 0, 0)
	})
}
