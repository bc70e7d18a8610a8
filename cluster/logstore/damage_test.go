package logstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// A log with every kind of page: branch, leaf, overflow, free and freelist.
const (
	variedFirst, variedLast = 301, 700
	variedBig               = 400
)

func variedEntry(i uint64) *raft.Log {
	l := &raft.Log{Index: i, Term: i / 100, Data: fmt.Appendf(nil, "%d:%s", i, strings.Repeat("x", 30))}
	if i == variedBig {
		l.Data = bytes.Repeat([]byte("big"), 4000)
	}
	return l
}

// varied builds such a log and returns its bytes.
func varied(t testing.TB) []byte {
	t.Helper()
	s, err := Open(filepath.Join(t.TempDir(), "log.db"))
	assert.NoError(t, err)
	for i := uint64(1); i <= variedLast; i += 100 {
		var logs []*raft.Log
		for j := range uint64(100) {
			logs = append(logs, variedEntry(i+j))
		}
		assert.NoError(t, s.StoreLogs(logs))
	}
	assert.NoError(t, errors.Join(s.DeleteRange(1, variedFirst-1), s.Set([]byte("name"), []byte("value")), s.Close()))
	b, err := os.ReadFile(s.path)
	assert.NoError(t, err)
	return b
}

// checkVaried compares a store's contents with what varied wrote.
func checkVaried(s *Store) error {
	for i := uint64(variedFirst); i <= variedLast; i++ {
		var l raft.Log
		if err := s.GetLog(i, &l); err != nil {
			return err
		}
		if !same(l, *variedEntry(i)) {
			return fmt.Errorf("wrong data in entry %d", i)
		}
	}
	first, err1 := s.FirstIndex()
	last, err2 := s.LastIndex()
	name, err3 := s.Get([]byte("name"))
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	if first != variedFirst || last != variedLast || string(name) != "value" {
		return fmt.Errorf("wrong: from %d to %d, value %q", first, last, name)
	}
	return nil
}

// kinds names the pages of a file by their number.
func kinds(b []byte) map[int]string {
	all := map[int]string{0: "meta 0", 1: "meta 1"}
	newest, _ := openTree(bytes.NewReader(b), int64(len(b)))
	for id := 2; id < int(newest.meta.pageCount); id++ {
		p := b[id*pageSize:]
		kind := map[uint16]string{branchPage: "branch", leafPage: "leaf", freelistPage: "freelist"}[binary.LittleEndian.Uint16(p[8:])]
		if uint64(id) == newest.meta.root {
			kind = "root"
		}
		if n := int(binary.LittleEndian.Uint32(p[12:])); n > 0 && kind == "leaf" {
			all[id] = "big leaf"
			for i := range n {
				all[id+i+1] = "continuation"
			}
			id += n
			continue
		}
		all[id] = kind
	}
	// Unreachable pages are free, whatever they contain.
	reached, _ := openTree(bytes.NewReader(b), int64(len(b)))
	_ = reached.walk(reached.meta.root, nil, nil, 0, func(e element) error { return reached.walkBucket(e, func(element) error { return nil }) })
	for id, used := range reached.used {
		if !used && uint64(id) != reached.meta.freelist {
			all[id] = "free"
		}
	}
	return all
}

// TestFlippedBits flips bits throughout the file. The log must either be refused or have the
// correct data.
func TestFlippedBits(t *testing.T) {
	good := varied(t)
	_, err := check(bytes.NewReader(good), int64(len(good)))
	assert.NoError(t, err)
	refused, survived := map[string]int{}, map[string]int{}
	path := filepath.Join(t.TempDir(), "log.db")
	opened := 0
	try := func(page int, kind string, bit int) {
		b := good[page*pageSize : (page+1)*pageSize]
		b[bit/8] ^= 1 << (bit % 8)
		defer func() { b[bit/8] ^= 1 << (bit % 8) }()
		if _, err := check(bytes.NewReader(good), int64(len(good))); err != nil {
			refused[kind]++
			if refused[kind] > 5 {
				return // only the first few cases open the store
			}
		} else {
			survived[kind]++
			if survived[kind] > 4 {
				return
			}
		}
		opened++
		assert.NoError(t, os.WriteFile(path, good, 0o600))
		s, err := Open(path)
		if err != nil {
			if !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), path) {
				t.Errorf("%s, page %d, bit %d: %v", kind, page, bit, err)
			}
			return
		}
		if err := checkVaried(s); err != nil {
			t.Errorf("%s, page %d, bit %d: %v", kind, page, bit, err)
		}
		// The log must also accept writes.
		if err := errors.Join(s.StoreLog(variedEntry(variedLast+1)), s.Close()); err != nil {
			t.Errorf("%s, page %d, bit %d: write: %v", kind, page, bit, err)
		}
		if s, err = Open(path); err != nil {
			t.Errorf("%s, page %d, bit %d: after a write: %v", kind, page, bit, err)
		} else if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
	r := rand.New(rand.NewPCG(testenv.Seed(t, 3), 4))
	seen := map[string]int{}
	all := kinds(good)
	for page := range len(all) {
		kind := all[page]
		if seen[kind]++; seen[kind] > 2 {
			continue
		}
		// Every byte of the header and of the first elements (every bit in a soak run), some of the rest.
		for bit := 0; bit < 8*80; bit += testenv.Scale(7, 1) {
			try(page, kind, bit)
		}
		for range testenv.Scale(25, 100) {
			try(page, kind, r.IntN(8*pageSize))
		}
	}
	newest := "meta 0"
	if tr, err := openTree(bytes.NewReader(good), int64(len(good))); err != nil {
		t.Fatal(err)
	} else if tr.meta.txID%2 == 1 {
		newest = "meta 1"
	}
	for _, kind := range []string{newest, "root", "branch", "leaf", "big leaf", "continuation", "freelist"} {
		if refused[kind] == 0 {
			t.Errorf("no flipped bit in a page of kind %q was refused; there were %d pages", kind, seen[kind])
		}
	}
	if refused["free"] > 0 {
		t.Errorf("%d flipped bits in free pages were refused", refused["free"])
	}
	t.Logf("refused %v, survived %v, opened %d times", refused, survived, opened)
}

// TestEveryBitInUseIsCovered flips every bit of a small log. Only flips in unused bytes may go
// undetected.
func TestEveryBitInUseIsCovered(t *testing.T) {
	for _, n := range []uint64{1, 8, 30} {
		t.Run(fmt.Sprint(n), func(t *testing.T) { everyBit(t, n) })
	}
}

func everyBit(t *testing.T, n uint64) {
	s := fresh(t)
	store(t, s, entries(1, n))
	assert.NoError(t, errors.Join(s.Set([]byte("name"), []byte("value")), s.Close()))
	b, err := os.ReadFile(s.path)
	assert.NoError(t, err)
	tr, err := openTree(bytes.NewReader(b), int64(len(b)))
	assert.NoError(t, err)
	newest := int(tr.meta.txID % 2)
	for page, kind := range kinds(b) {
		used := pageHeaderSize
		switch kind {
		case "free", "meta 0", "meta 1":
			used = 0
			if page == newest {
				used = metaSize
			}
		case "freelist":
			used += 8 * int(binary.LittleEndian.Uint16(b[page*pageSize+10:]))
		default:
			_, all, err := parseElements(b[page*pageSize : (page+1)*pageSize])
			assert.NoError(t, err)
			for _, e := range all {
				used += elementSize + len(e.key) + len(e.value)
			}
		}
		offset := page * pageSize
		if page == newest {
			offset += pageHeaderSize
		}
		for bit := range 8 * used {
			b[offset+bit/8] ^= 1 << (bit % 8)
			if _, err := check(bytes.NewReader(b), int64(len(b))); err == nil {
				t.Errorf("bit %d of page %d (%s) is not covered", bit, page, kind)
			}
			b[offset+bit/8] ^= 1 << (bit % 8)
		}
	}
}

func TestLostNewestMetaIsDamage(t *testing.T) {
	good := varied(t)
	tr, err := openTree(bytes.NewReader(good), int64(len(good)))
	assert.NoError(t, err)
	newest := int64(tr.meta.txID % 2)
	for name, harm := range map[string]func(page []byte){
		"zeros": func(p []byte) { clear(p) },
		"garbage": func(p []byte) {
			copy(p[pageHeaderSize:], "garbage of some length, longer than a meta would be, or at least as long")
		},
		"one bit": func(p []byte) { p[pageHeaderSize+50] ^= 4 },
	} {
		for which, page := range map[string]int64{"newest": newest, "older": 1 - newest} {
			t.Run(name+" in the "+which, func(t *testing.T) {
				b := bytes.Clone(good)
				harm(b[page*pageSize : (page+1)*pageSize])
				path := filepath.Join(t.TempDir(), "log.db")
				assert.NoError(t, os.WriteFile(path, b, 0o600))
				s, err := Open(path)
				if which == "older" && name == "one bit" {
					assert.NoError(t, err)
					if err := errors.Join(checkVaried(s), s.Close()); err != nil {
						t.Error(err)
					}
					return
				}
				if !errors.Is(err, ErrDamaged) {
					t.Errorf("got %v", err)
				}
				if after, _ := os.ReadFile(path); !bytes.Equal(after, b) {
					t.Error("the file was changed")
				}
			})
		}
	}
}

func TestTruncatedFileIsDamage(t *testing.T) {
	good := varied(t)
	for _, size := range []int{0, 1, pageSize, 2 * pageSize, 5*pageSize + 7, len(good) / 4} {
		path := filepath.Join(t.TempDir(), "log.db")
		assert.NoError(t, os.WriteFile(path, good[:size], 0o600))
		if _, err := Open(path); !errors.Is(err, ErrDamaged) {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
}

// TestFaultWhileInUse truncates the file under a store, so that reading the mapped pages faults.
func TestFaultWhileInUse(t *testing.T) {
	for name, use := range map[string]func(*Store) error{
		"GetLog":      func(s *Store) error { return s.GetLog(variedBig, new(raft.Log)) },
		"StoreLogs":   func(s *Store) error { return s.StoreLog(variedEntry(variedLast + 1)) },
		"DeleteRange": func(s *Store) error { return s.DeleteRange(variedFirst, variedFirst+5) },
		"Get":         func(s *Store) error { _, err := s.Get([]byte("name")); return err },
		"Set":         func(s *Store) error { return s.Set([]byte("name"), []byte("other")) },
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "log.db")
			assert.NoError(t, os.WriteFile(path, varied(t), 0o600))
			s := open(t, path)
			assert.NoError(t, os.Truncate(path, 2*pageSize))
			if err := use(s); !errors.Is(err, ErrDamaged) {
				t.Fatalf("got %v", err)
			}
			if err := s.Err(); !errors.Is(err, ErrDamaged) {
				t.Errorf("afterwards: %v", err)
			}
			if err := s.StoreLog(variedEntry(variedLast + 1)); !errors.Is(err, ErrDamaged) {
				t.Errorf("a write afterwards: %v", err)
			}
			if err := s.Close(); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestBitFlippedWhileInUse(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log.db")
	b := varied(t)
	assert.NoError(t, os.WriteFile(path, b, 0o600))
	s := open(t, path)
	at := bytes.Index(b, []byte("543:xxx"))
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	assert.NoError(t, err)
	_, err = f.WriteAt([]byte("544"), int64(at))
	assert.NoError(t, err)
	assert.NoError(t, f.Close())
	assert.NoError(t, s.GetLog(542, new(raft.Log)))
	if err := s.GetLog(543, new(raft.Log)); !errors.Is(err, ErrDamaged) {
		t.Errorf("got %v", err)
	}
}

func FuzzCheck(f *testing.F) {
	good := varied(f)
	pages := len(good) / pageSize
	f.Add(uint16(0), uint16(40), []byte{1, 2, 3})
	f.Add(uint16(3), uint16(8), []byte{1, 0, 255, 255, 255, 255})
	f.Fuzz(func(t *testing.T, page, offset uint16, patch []byte) {
		b := bytes.Clone(good)
		copy(b[int(page)%pages*pageSize+int(offset)%pageSize:], patch)
		c, err := check(bytes.NewReader(b), int64(len(b)))
		if err == nil && (c.first != variedFirst || c.last != variedLast) {
			t.Errorf("a log from %d to %d", c.first, c.last)
		}
	})
}
