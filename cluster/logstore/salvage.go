package logstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/fnv"
	"io"
	"maps"
	"os"
	"slices"

	"github.com/hashicorp/raft"

	"shoal/internal/sys/atomicfile"
)

// This file reads what is left of a damaged Raft log. The log is a bbolt file: a tree of pages, whose
// root is named by two meta pages that transactions write in turn. bbolt never changes a tree page in
// place, so free pages hold outdated copies of entries and values. Besides the entries, the file holds
// the "stable" values, which are Raft's key-value store. The "tail" is the end of the log.

// lastCommandKey is the stable store key of the last command's index. If the end of the log is
// destroyed, Salvage learns from this value whether any commands were lost. Updating it costs no
// extra page, because the stable store is inside the root page, which every change writes anyway.
var lastCommandKey = []byte("LastCommand")

// Salvaged is what could be read from a damaged log. All of it matched its checksum.
type Salvaged struct {
	// Entries are sorted by index, and may have gaps.
	Entries []*raft.Log
	// Values holds every version of each stable value that was found, in no particular order.
	Values map[string][][]byte
	// LastCommand is the highest index at which the log is known to have held a command.
	LastCommand uint64
	// TailKnown is true if LastCommand really was the log's last command. It is false if later
	// commands may have been lost.
	TailKnown bool
	// MayHideWrite is set if a damaged meta page may have belonged to a final write of which no other
	// trace is left. TailKnown ignores this possibility, because it requires damage in several places.
	MayHideWrite bool
}

// Salvage scans every page of a damaged or missing log, including free pages, without following
// the tree. To save memory, commands up to the index applied are returned without their data.
func Salvage(path string, applied uint64) Salvaged {
	f, err := os.Open(path)
	if err != nil {
		return Salvaged{}
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return Salvaged{}
	}
	return salvage(f, info.Size(), applied)
}

func salvage(r io.ReaderAt, size int64, applied uint64) Salvaged {
	s := scanner{
		Salvaged: Salvaged{Values: map[string][][]byte{}},
		byIndex:  map[uint64]*raft.Log{},
		applied:  applied,
	}
	s.scanPages(r, size)
	s.orderEntries()
	// s.LastCommand is now the last command that was found. recorded is the last one according to the
	// stable store, and is higher if commands were lost.
	recorded := s.recordedLastCommand()
	// The tail is known if the current root page identifies the last command, or if every page that
	// holds entries is intact.
	if t, err := openTree(r, size); err == nil {
		s.TailKnown = t.rootProvesTail() || t.hasAllLeaves()
	} else {
		// Without the meta pages, the current root is unknown, so rely on the recorded index.
		recordedIsPlausible := recorded > 0 && recorded >= s.LastCommand
		s.TailKnown = damageEndsAtMeta(r, size) && recordedIsPlausible
	}
	s.LastCommand = max(s.LastCommand, recorded)
	// The values of lastCommandTxKey are the IDs of the transactions that have left a trace.
	s.MayHideWrite = mayHideWrite(r, s.Values[string(lastCommandTxKey)])
	return s.Salvaged
}

// scanner collects the contents of leaf pages.
type scanner struct {
	Salvaged
	byIndex map[uint64]*raft.Log
	applied uint64
}

// scanPages scans every readable page of the file.
func (s *scanner) scanPages(r io.ReaderAt, size int64) {
	pages := pageTree{r: r, meta: meta{pageCount: uint64(size / pageSize)}, used: make([]bool, size/pageSize)}
	for id := uint64(2); id < pages.meta.pageCount; id++ { // pages 0 and 1 are the meta pages
		// readPage rejects a page that it has seen before. Forget those pages, because the overflow
		// pages of a free page may have been reused, and must then be read again on their own.
		clear(pages.used)
		if b, err := pages.readPage(id); err == nil {
			const isInlineBucket = false
			s.scanLeaf(b, isInlineBucket)
		}
	}
}

// orderEntries sets Entries and LastCommand from the entries that the scan has found.
func (s *scanner) orderEntries() {
	var term uint64
	for _, index := range slices.Sorted(maps.Keys(s.byIndex)) {
		l := s.byIndex[index]
		// Terms never decrease within a log. An entry with a lower term than its predecessor must
		// therefore be a deleted entry from a free page, and is skipped.
		if l.Term < term {
			continue
		}
		term = l.Term
		s.Entries = append(s.Entries, l)
		if l.Type == raft.LogCommand {
			s.LastCommand = index
		}
	}
}

// recordedLastCommand returns the value of lastCommandKey, or 0. Free pages hold outdated values, so
// it returns the highest.
func (s *scanner) recordedLastCommand() uint64 {
	var recorded uint64
	for _, v := range s.Values[string(lastCommandKey)] {
		if index, err := entryIndex(v); err == nil {
			recorded = max(recorded, index)
		}
	}
	return recorded
}

// scanLeaf collects the intact elements of a page or an inline bucket.
func (s *scanner) scanLeaf(b []byte, isInlineBucket bool) {
	kind, elements, err := parseElements(b)
	if err != nil {
		return
	}
	if kind != leafPage {
		return
	}
	for _, e := range elements {
		if e.isBucket {
			if !isInlineBucket && len(e.value) >= bucketHeaderSize+pageHeaderSize {
				// A small bucket has no page of its own. Its leaf is stored inline, in the value.
				const inline = true
				s.scanLeaf(e.value[bucketHeaderSize:], inline)
			}
			continue
		}
		// Stable keys are text, whereas an index starts with a zero byte.
		if l := new(raft.Log); e.key[0] == 0 && decodeEntry(e.key, e.value, l) == nil {
			s.addEntry(l)
		} else if v, err := decodeStable(e.key, e.value); err == nil {
			s.Values[string(e.key)] = append(s.Values[string(e.key)], bytes.Clone(v))
		}
	}
}

func (s *scanner) addEntry(l *raft.Log) {
	if l.Type == raft.LogCommand && l.Index <= s.applied {
		l.Data, l.Extensions = nil, nil
	}
	// Free pages can hold an overwritten entry with the same index. The later term is the valid one.
	if old := s.byIndex[l.Index]; old == nil || old.Term < l.Term {
		s.byIndex[l.Index] = l
	}
}

// readMeta reads meta page 0 or 1, and reports whether it is valid.
func readMeta(r io.ReaderAt, id int) (page []byte, m meta, ok bool) {
	page = make([]byte, pageSize)
	if _, err := r.ReadAt(page, int64(id)*pageSize); err == nil {
		m, ok = parseMeta(page[pageHeaderSize:])
	}
	return page, m, ok
}

// CopyWithOtherMeta copies a log that has one invalid meta page, and derives that page from the
// other one. If the invalid page was the newer one, the copy lacks the last write.
func CopyWithOtherMeta(from, to string) error {
	f, err := os.Open(from)
	if err != nil {
		return err
	}
	defer f.Close()
	valid, m, ok0 := readMeta(f, 0) // replaced below if page 1 is the valid one
	page1, m1, ok1 := readMeta(f, 1)
	if ok0 == ok1 {
		return errors.New("the log does not have exactly one valid meta page")
	}
	info, err := f.Stat()
	if err != nil {
		return errors.New("the damage extends beyond the meta page")
	}
	if !damageEndsAtMeta(f, info.Size()) {
		return errors.New("the damage extends beyond the meta page")
	}
	if ok1 {
		valid, m = page1, m1
	}
	// Start with two copies of the valid page, and turn one into the meta page of the previous
	// transaction: set its page ID, its transaction ID (offset 48) and its checksum. Transaction n
	// uses meta page n%2.
	head := slices.Concat(valid, valid)
	id := (m.txID - 1) % 2
	derived, le, h := head[id*pageSize:], binary.LittleEndian, fnv.New64a()
	le.PutUint64(derived, id)
	fields := derived[pageHeaderSize:]
	le.PutUint64(fields[48:], m.txID-1)
	_, _ = h.Write(fields[:metaSize-8])
	le.PutUint64(fields[metaSize-8:], h.Sum64())
	if _, err := f.Seek(2*pageSize, io.SeekStart); err != nil {
		return err
	}
	return atomicfile.WriteFunc(to, 0o600, func(w io.Writer) error {
		_, err := io.Copy(w, io.MultiReader(bytes.NewReader(head), f))
		return err
	})
}
