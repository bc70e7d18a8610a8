package hls

import (
	"bytes"
	"strings"
	"sync"

	"github.com/klauspost/compress/gzip"
)

// gzipLevel is the highest compression level with negligible cost. Compressing a playlist takes 16
// µs, and the result is 4% smaller than at level 3. Level 8 would save another 2%, but takes three
// times as long.
const gzipLevel = 5

// Compressor gzips playlists one at a time, because an encoder holds about a megabyte and
// compression is fast (see gzipLevel). The zero value is ready to use, and it is safe for
// concurrent use.
type Compressor struct {
	mu  sync.Mutex
	enc *gzip.Writer // created on first use
	out bytes.Buffer
}

// Compress returns data, gzipped, in a new slice.
func (c *Compressor) Compress(data []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.out.Reset()
	if c.enc == nil {
		c.enc, _ = gzip.NewWriterLevel(&c.out, gzipLevel) // fails only for an invalid level
	} else {
		c.enc.Reset(&c.out)
	}
	// Writing to a bytes.Buffer cannot fail.
	_, _ = c.enc.Write(data)
	_ = c.enc.Close()
	return bytes.Clone(c.out.Bytes())
}

// AcceptsGzip reports whether an Accept-Encoding header allows gzip (RFC 9110, section 12.5.3).
func AcceptsGzip(header string) bool {
	wildcard := false
	for header != "" {
		var item string
		item, header, _ = strings.Cut(header, ",")
		coding, weight, _ := strings.Cut(item, ";")
		coding = strings.TrimSpace(coding)
		switch {
		case strings.EqualFold(coding, "gzip"), strings.EqualFold(coding, "x-gzip"):
			return hasPositiveWeight(weight)
		case coding == "*":
			wildcard = hasPositiveWeight(weight)
		}
	}
	return wildcard
}

// hasPositiveWeight reports whether a weight such as "q=0.5" is above 0. A missing weight means 1.
// A malformed weight means 0, because every client understands uncompressed text.
func hasPositiveWeight(weight string) bool {
	weight = strings.TrimSpace(weight)
	if weight == "" {
		return true
	}
	if len(weight) < 3 || weight[0]|0x20 != 'q' || weight[1] != '=' { // |0x20 turns Q into q
		return false
	}
	// The value is 0 or 1, optionally followed by a point and more digits.
	nonZero := false
	for i, c := range []byte(weight[2:]) {
		switch {
		case i == 1 && c == '.':
		case c < '0' || c > '9' || i == 0 && c > '1':
			return false
		case c > '0':
			nonZero = true
		}
	}
	return nonZero
}
