package logstore

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"io"
)

// These constants describe version 2 of bbolt's file format, as far as verifying a file requires.
// See internal/common in https://github.com/etcd-io/bbolt. Numbers are little endian on all
// supported architectures.
const (
	pageSize          = 4096
	pageHeaderSize    = 16 // id u64, flags u16, count u16, overflow u32
	elementSize       = 16 // of an element's header; see elementHeader
	branchPage        = 0x01
	leafPage          = 0x02
	freelistPage      = 0x10
	metaMagic         = 0xED0CDAED
	metaVersion       = 2
	metaSize          = 64
	bucketHeaderSize  = 16 // root u64, sequence u64
	bucketElementFlag = 0x01
	// maxDepth is the maximum depth of a tree. Four levels hold a billion entries.
	maxDepth = 8
)

// Offsets of the fields in a page header, after the page's ID.
const (
	pageKindOffset     = 8  // the flags: branchPage, leafPage or freelistPage
	pageElementsOffset = 10 // the number of elements
	pageOverflowOffset = 12 // the number of following pages into which this page extends
)

// meta is one of the two meta pages, from which all other pages are reached.
type meta struct {
	root      uint64 // page of the root bucket
	freelist  uint64 // page of the freelist
	pageCount uint64 // number of pages in use or free
	txID      uint64 // ID of the transaction that wrote the page
}

// parseMeta decodes and verifies a meta page. b starts after the page header.
func parseMeta(b []byte) (meta, bool) {
	le := binary.LittleEndian
	// Offsets: 0 magic, 4 version, 8 page size, 16 root, 32 freelist, 40 page count, 48 transaction
	// ID, and 56 the FNV-1a checksum of everything before it.
	h := fnv.New64a()
	_, _ = h.Write(b[:metaSize-8])
	if le.Uint32(b) != metaMagic || le.Uint32(b[4:]) != metaVersion || le.Uint32(b[8:]) != pageSize || le.Uint64(b[56:]) != h.Sum64() {
		return meta{}, false
	}
	return meta{root: le.Uint64(b[16:]), freelist: le.Uint64(b[32:]), pageCount: le.Uint64(b[40:]), txID: le.Uint64(b[48:])}, true
}

// repairMeta tries to decode a damaged meta page by flipping each bit in turn. The result only
// serves to tell whether the damaged page is the newer of the two. The file is not changed.
func repairMeta(b []byte) (meta, bool) {
	for i := range 8 * metaSize {
		b[i/8] ^= 1 << (i % 8)
		m, ok := parseMeta(b)
		b[i/8] ^= 1 << (i % 8)
		if ok {
			return m, true
		}
	}
	return meta{}, false
}

// pageTree reads the pages of a bbolt file's B+tree and tracks which are in use.
type pageTree struct {
	r    io.ReaderAt
	meta meta
	used []bool // by page number
}

// openTree finds a file's newest meta page. Unlike bbolt, it does not fall back to the older meta
// page if the newest is damaged.
func openTree(r io.ReaderAt, size int64) (*pageTree, error) {
	var metas [2]meta
	var valid [2]bool
	for i := range metas {
		b := make([]byte, metaSize)
		if _, err := r.ReadAt(b, int64(i)*pageSize+pageHeaderSize); err != nil {
			return nil, fmt.Errorf("read page %d: %w", i, err)
		}
		metas[i], valid[i] = parseMeta(b)
		if valid[i] {
			continue
		}
		var ok bool
		if metas[i], ok = repairMeta(b); !ok {
			return nil, fmt.Errorf("invalid meta page %d", i)
		}
	}
	newest := 0
	if metas[1].txID > metas[0].txID {
		newest = 1
	}
	m := metas[newest]
	switch {
	case !valid[newest]: // damage to the older page is harmless; the next write replaces it
		return nil, fmt.Errorf("invalid meta page %d", newest)
	// The two pages belong to consecutive transactions, and transaction n uses page n%2.
	case metas[1-newest].txID+1 != m.txID || m.txID%2 != uint64(newest):
		return nil, fmt.Errorf("meta pages have inconsistent transaction IDs %d and %d", metas[0].txID, metas[1].txID)
	// Even an empty file has two meta pages, a freelist and a root.
	case m.pageCount < 4 || m.pageCount > uint64(size)/pageSize:
		return nil, fmt.Errorf("invalid page count %d for a file of %d bytes", m.pageCount, size)
	}
	t := &pageTree{r: r, meta: m, used: make([]bool, m.pageCount)}
	t.used[0], t.used[1] = true, true // the meta pages
	return t, nil
}

// markUsed marks a page as used, and fails if the page is already marked.
func (t *pageTree) markUsed(id uint64) error {
	if id >= uint64(len(t.used)) {
		return fmt.Errorf("page %d is out of range", id)
	}
	if t.used[id] {
		return fmt.Errorf("page %d is used twice", id)
	}
	t.used[id] = true
	return nil
}

// readPage reads a page and its overflow pages, and marks them as used.
func (t *pageTree) readPage(id uint64) ([]byte, error) {
	if id < 2 || id >= t.meta.pageCount {
		return nil, fmt.Errorf("page %d does not exist", id)
	}
	b := make([]byte, pageSize)
	if _, err := t.r.ReadAt(b, int64(id)*pageSize); err != nil {
		return nil, fmt.Errorf("read page %d: %w", id, err)
	}
	if storedID := binary.LittleEndian.Uint64(b); storedID != id {
		return nil, fmt.Errorf("page %d has ID %d in its header", id, storedID)
	}
	overflow := uint64(binary.LittleEndian.Uint32(b[pageOverflowOffset:]))
	if overflow >= t.meta.pageCount-id {
		return nil, fmt.Errorf("page %d extends past the end of the file", id)
	}
	for i := range overflow + 1 {
		if err := t.markUsed(id + i); err != nil {
			return nil, err
		}
	}
	if overflow > 0 {
		b = append(b, make([]byte, overflow*pageSize)...)
		if _, err := t.r.ReadAt(b[pageSize:], int64(id+1)*pageSize); err != nil {
			return nil, fmt.Errorf("read page %d: %w", id+1, err)
		}
	}
	return b, nil
}

// element is a key in a page, with either a child page or a value.
type element struct {
	isBucket bool
	page     uint64
	key      []byte
	value    []byte
}

// parseElements decodes a branch or leaf page, and checks that its keys are sorted and stored
// contiguously.
func parseElements(b []byte) (kind uint16, elements []element, err error) {
	le := binary.LittleEndian
	kind = le.Uint16(b[pageKindOffset:])
	if kind != branchPage && kind != leafPage {
		return 0, nil, fmt.Errorf("unexpected page type %#x in tree", kind)
	}
	count := int(le.Uint16(b[pageElementsOffset:]))
	dataStart := pageHeaderSize + count*elementSize // where the next element's key and value begin
	if dataStart > len(b) {
		return 0, nil, fmt.Errorf("invalid element count %d", count)
	}
	elements = make([]element, count)
	for i := range elements {
		headerOffset := pageHeaderSize + i*elementSize
		h, err := parseElementHeader(kind, b[headerOffset:])
		if err != nil {
			return 0, nil, err
		}
		// The data must start where the previous element's data ended.
		isContiguous := uint64(headerOffset)+h.dataOffset == uint64(dataStart)
		fitsInPage := h.keySize+h.valueSize <= uint64(len(b)-dataStart)
		if !isContiguous || !fitsInPage {
			return 0, nil, fmt.Errorf("element %d has an invalid offset or length", i)
		}
		keyEnd := dataStart + int(h.keySize)
		valueEnd := keyEnd + int(h.valueSize)
		e := element{isBucket: h.isBucket, page: h.childPage, key: b[dataStart:keyEnd], value: b[keyEnd:valueEnd]}
		isAscending := i == 0 || string(elements[i-1].key) < string(e.key)
		if len(e.key) == 0 || !isAscending {
			return 0, nil, fmt.Errorf("keys are out of order")
		}
		elements[i] = e
		dataStart = valueEnd
	}
	return kind, elements, nil
}

// elementHeader is the fixed-size part of an element. The headers of a page precede all of its data.
type elementHeader struct {
	dataOffset uint64 // relative to the header
	keySize    uint64
	childPage  uint64 // only in a branch page
	valueSize  uint64 // only in a leaf page
	isBucket   bool   // only in a leaf page
}

// parseElementHeader decodes the header at the start of b, which is part of a page of the given kind.
func parseElementHeader(kind uint16, b []byte) (elementHeader, error) {
	le := binary.LittleEndian
	if kind == branchPage {
		return elementHeader{
			dataOffset: uint64(le.Uint32(b)),
			keySize:    uint64(le.Uint32(b[4:])),
			childPage:  le.Uint64(b[8:]),
		}, nil
	}
	flags := le.Uint32(b)
	if flags > bucketElementFlag {
		return elementHeader{}, fmt.Errorf("invalid element flags %#x", flags)
	}
	return elementHeader{
		isBucket:   flags == bucketElementFlag,
		dataOffset: uint64(le.Uint32(b[4:])),
		keySize:    uint64(le.Uint32(b[8:])),
		valueSize:  uint64(le.Uint32(b[12:])),
	}, nil
}

// walk visits the leaf elements under a page in ascending order. Every key must be in the range
// [low, high). A nil high means that there is no upper bound.
func (t *pageTree) walk(id uint64, low, high []byte, depth int, visit func(element) error) error {
	if depth == maxDepth {
		return fmt.Errorf("page %d exceeds the maximum tree depth", id)
	}
	b, err := t.readPage(id)
	if err != nil {
		return err
	}
	kind, elements, err := parseElements(b)
	if err != nil {
		return fmt.Errorf("page %d: %w", id, err)
	}
	n := len(elements)
	if n == 0 { // bbolt stores an empty bucket inline
		return fmt.Errorf("page %d is empty", id)
	}
	startsTooLow := string(elements[0].key) < string(low)
	endsTooHigh := high != nil && string(elements[n-1].key) >= string(high)
	if startsTooLow || endsTooHigh {
		return fmt.Errorf("page %d: keys are outside the parent's range", id)
	}
	for i, e := range elements {
		if kind == leafPage {
			if err := visit(e); err != nil {
				return err
			}
			continue
		}
		next := high
		if i+1 < n {
			next = elements[i+1].key
		}
		if err := t.walk(e.page, e.key, next, depth+1, visit); err != nil {
			return err
		}
	}
	return nil
}

// walkBucket visits every element of the bucket e. A small bucket is stored inline in e's value.
func (t *pageTree) walkBucket(e element, visit func(element) error) error {
	le := binary.LittleEndian
	// The header holds the root page (0 for an inline bucket) and a sequence number, which the Store
	// never uses and which must therefore be 0.
	if !e.isBucket || len(e.value) < bucketHeaderSize || le.Uint64(e.value[8:]) != 0 {
		return fmt.Errorf("invalid bucket %q", e.key)
	}
	if root := le.Uint64(e.value); root != 0 {
		if len(e.value) != bucketHeaderSize {
			return fmt.Errorf("bucket %q has both inline data and a root page", e.key)
		}
		return t.walk(root, nil, nil, 0, visit)
	}
	b := e.value[bucketHeaderSize:]
	// An inline page has 0 as its ID and no overflow pages.
	if len(b) < pageHeaderSize || le.Uint64(b) != 0 || le.Uint32(b[pageOverflowOffset:]) != 0 {
		return fmt.Errorf("bucket %q has an invalid header", e.key)
	}
	kind, elements, err := parseElements(b)
	if err != nil {
		return fmt.Errorf("bucket %q: %w", e.key, err)
	}
	size := pageHeaderSize
	for _, e := range elements {
		size += elementSize + len(e.key) + len(e.value)
	}
	if kind != leafPage || size != len(b) {
		return fmt.Errorf("bucket %q is not a leaf page of %d bytes", e.key, len(b))
	}
	for _, e := range elements {
		if err := visit(e); err != nil {
			return err
		}
	}
	return nil
}

// markFreelist marks the freelist and the pages on it as used.
func (t *pageTree) markFreelist() error {
	le := binary.LittleEndian
	b, err := t.readPage(t.meta.freelist)
	if err != nil {
		return err
	}
	if kind := le.Uint16(b[pageKindOffset:]); kind != freelistPage {
		return fmt.Errorf("page %d is not a freelist page", t.meta.freelist)
	}
	n, ids := uint64(le.Uint16(b[pageElementsOffset:])), b[pageHeaderSize:]
	// 0xffff means that the count does not fit in the page header, and is the first element instead.
	if n == 0xffff {
		n, ids = le.Uint64(ids), ids[8:]
	}
	if n > uint64(len(ids)/8) {
		return fmt.Errorf("freelist of %d pages does not fit in %d bytes", n, len(b))
	}
	for i := range n {
		if err := t.markUsed(le.Uint64(ids[8*i:])); err != nil {
			return fmt.Errorf("freelist: %w", err)
		}
	}
	return nil
}

// checkFreelist checks that the freelist contains exactly the unused pages.
func (t *pageTree) checkFreelist() error {
	if err := t.markFreelist(); err != nil {
		return err
	}
	for id, used := range t.used {
		if !used {
			return fmt.Errorf("page %d is neither used nor free", id)
		}
	}
	return nil
}
