package web

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"hash/crc32"
	"math"
	"net"
	"slices"

	"github.com/klauspost/compress/flate"

	"shoal/internal/sys/memo"
)

// cachedPages is enough for ten rooms in every language. A page takes about 15 kB.
const cachedPages = 64

// gzipHeader starts a gzip file without a name or a date (RFC 1952, section 2.3).
const gzipHeader = "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff"

// pageKey is everything that a renderedPage is made from, so a cached page is never out of date.
type pageKey struct {
	file *file
	customization
}

// renderedPage is the part of a customized page that all its visitors share. Each visitor's state
// can be added to it without compressing it again.
type renderedPage struct {
	start, end []byte // the state goes between them
	compressed []byte // an unfinished gzip file with start
	crc        uint32 // of start
	sum        [sha256.Size]byte
}

// render applies a customization to a page, unless the result is cached.
func (b *bundle) render(f *file, c customization) (*renderedPage, error) {
	// The cache's version argument is always 0, because the key covers everything that can change.
	return memo.Load(b.rendered, 0, pageKey{file: f, customization: c}, func() (*renderedPage, error) {
		page, err := f.plain()
		if err != nil {
			return nil, err
		}
		return newRenderedPage(c.apply(page))
	})
}

func newRenderedPage(page []byte) (*renderedPage, error) {
	at := bytes.LastIndex(page, []byte("</body>"))
	if at < 0 {
		at = len(page)
	}
	// Compress the part before </body>. The stateless mode needs little memory, and ends its output
	// on a byte boundary, so that gzipped can append blocks. The last two arguments mean that more
	// data follows and that there is no dictionary.
	compressed := bytes.NewBufferString(gzipHeader)
	if err := flate.StatelessDeflate(compressed, page[:at], false, nil); err != nil {
		return nil, err
	}
	return &renderedPage{
		start:      page[:at],
		end:        page[at:],
		compressed: compressed.Bytes(),
		crc:        crc32.ChecksumIEEE(page[:at]),
		sum:        sha256.Sum256(page),
	}, nil
}

// plain returns the page with a visitor's state.
func (p *renderedPage) plain(state []byte) net.Buffers { return net.Buffers{p.start, state, p.end} }

// gzipped is like plain, but returns a gzip file. It finishes the cached, compressed start of the
// page by appending the state and the end as uncompressed ("stored") blocks (RFC 1951, section
// 3.2.4). Appending a second gzip member would be simpler, but browsers do not read one.
func (p *renderedPage) gzipped(state []byte) net.Buffers {
	const emptyFinalBlock = "\x01\x00\x00\xff\xff"
	rest := slices.Concat(state, p.end)
	parts := net.Buffers{p.compressed}
	for block := range slices.Chunk(rest, math.MaxUint16) {
		// A block starts with a zero byte (stored, not final), its length, and the length's
		// complement.
		header := binary.LittleEndian.AppendUint16([]byte{0}, uint16(len(block)))
		header = binary.LittleEndian.AppendUint16(header, ^uint16(len(block)))
		parts = append(parts, header, block)
	}
	// A gzip file ends with the CRC and the length of all its uncompressed data.
	trailer := binary.LittleEndian.AppendUint32([]byte(emptyFinalBlock), crc32.Update(p.crc, crc32.IEEETable, rest))
	trailer = binary.LittleEndian.AppendUint32(trailer, uint32(len(p.start)+len(rest)))
	return append(parts, trailer)
}
