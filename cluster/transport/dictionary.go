package transport

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"sync"
)

// escapeByte introduces a dictionary word in a Raft stream.
//
// Raft's messages are MessagePack with field names and up to three copies of the sender's ID, and
// an idle leader with two followers exchanges about 50 per second. Uncompressed, that is 28 KB/s
// for three nodes, including UDP and IP headers. Known words are therefore sent as two bytes:
// escapeByte and the word's number. MessagePack never uses escapeByte as a type marker. A literal
// escapeByte in the data is sent as escapeByte followed by 0.
const escapeByte = 0xc1

// maxDictionaryMessage is the size of the longest message that is searched for words. Longer
// messages hold log entries or snapshots, which contain few dictionary words.
const maxDictionaryMessage = 1 << 10

// fieldNames are the field names in Raft's heartbeats. They are part of wire version 1 and must not
// change.
var fieldNames = []string{
	"RPCHeader", "ProtocolVersion", "Addr", "Term", "Leader", "PrevLogEntry", "PrevLogTerm", "Entries",
	"LeaderCommitIndex", "LastLog", "Success", "NoRetryBackoff",
}

var errUnknownWord = errors.New("unknown message type on raft stream")

// dictionary holds the words that are abbreviated on the Raft streams between two nodes. Both nodes
// build the same dictionary. It is immutable.
type dictionary struct {
	words       [][]byte     // a word's number is its index plus 1
	byFirstByte [256][]uint8 // indexes of the words that start with each byte, longest first
}

// newDictionary returns the dictionary for the nodes with the IDs a and b, in either order.
func newDictionary(a, b string) *dictionary {
	d := &dictionary{}
	for _, word := range append([]string{min(a, b), max(a, b)}, fieldNames...) {
		d.words = append(d.words, []byte(word))
	}
	for i, word := range d.words {
		// Skip words that are no longer than their two-byte code, or that start with escapeByte.
		if len(word) > 2 && word[0] != escapeByte {
			d.byFirstByte[word[0]] = append(d.byFirstByte[word[0]], uint8(i))
		}
	}
	for _, indexes := range d.byFirstByte {
		slices.SortStableFunc(indexes, func(i, j uint8) int { return len(d.words[j]) - len(d.words[i]) })
	}
	return d
}

// append appends p to dst, with words replaced by their codes.
func (d *dictionary) append(dst, p []byte) []byte {
	// A long message is only escaped, without a search for words.
	if len(p) > maxDictionaryMessage {
		return appendEscaped(dst, p)
	}
	for len(p) > 0 {
		if index, ok := d.longestWordAt(p); ok {
			dst = append(dst, escapeByte, index+1)
			p = p[len(d.words[index]):]
			continue
		}
		dst = append(dst, p[0])
		if p[0] == escapeByte {
			dst = append(dst, 0)
		}
		p = p[1:]
	}
	return dst
}

// longestWordAt returns the index of the longest word with which p starts. p must not be empty.
func (d *dictionary) longestWordAt(p []byte) (index uint8, ok bool) {
	for _, index := range d.byFirstByte[p[0]] {
		if bytes.HasPrefix(p, d.words[index]) {
			return index, true
		}
	}
	return 0, false
}

// appendEscaped appends p to dst, with a 0 after each escapeByte.
func appendEscaped(dst, p []byte) []byte {
	for {
		i := bytes.IndexByte(p, escapeByte)
		if i < 0 {
			return append(dst, p...)
		}
		dst = append(dst, p[:i+1]...)
		dst = append(dst, 0)
		p = p[i+1:]
	}
}

// wordReader expands the codes in a stream. It is not safe for concurrent use.
type wordReader struct {
	dictionary  *dictionary
	src         io.Reader
	raw         []byte // the unprocessed part of buf
	buf         [2048]byte
	pending     []byte // the rest of an expanded word
	afterEscape bool   // the last byte was escapeByte
}

func (r *wordReader) Read(b []byte) (int, error) {
	n := 0
	for n < len(b) {
		switch {
		case len(r.pending) > 0:
			k := copy(b[n:], r.pending)
			r.pending = r.pending[k:]
			n += k
		case len(r.raw) == 0:
			if n > 0 { // return what is ready, because reading more could block
				return n, nil
			}
			if err := r.fill(); err != nil {
				return 0, err
			}
		case r.afterEscape:
			number := int(r.raw[0])
			r.raw, r.afterEscape = r.raw[1:], false
			switch {
			case number == 0:
				b[n] = escapeByte
				n++
			case number <= len(r.dictionary.words):
				r.pending = r.dictionary.words[number-1]
			default:
				return n, errUnknownWord
			}
		case r.raw[0] == escapeByte:
			r.raw, r.afterEscape = r.raw[1:], true
		default:
			run := r.raw
			if i := bytes.IndexByte(run, escapeByte); i >= 0 {
				run = run[:i]
			}
			k := copy(b[n:], run)
			r.raw = r.raw[k:]
			n += k
		}
	}
	return n, nil
}

// fill reads more input into r.raw. It fails only if it got no bytes.
func (r *wordReader) fill() error {
	n, err := r.src.Read(r.buf[:])
	r.raw = r.buf[:n]
	if n > 0 {
		return nil
	}
	if err != nil && r.afterEscape { // the stream ended in the middle of a code
		return unexpectedEOF(err)
	}
	return err
}

// raftStream is a stream with dictionary compression.
type raftStream struct {
	*stream
	dictionary *dictionary
	reader     wordReader

	out sync.Mutex
	buf []byte // used by Write; guarded by out
}

func newRaftStream(c *stream) *raftStream {
	dict := c.link.peer.dictionary
	return &raftStream{stream: c, dictionary: dict, reader: wordReader{dictionary: dict, src: c}}
}

func (c *raftStream) Read(b []byte) (int, error) { return c.reader.Read(b) }

// Write writes all of b or fails. After a failure, it is unknown how much arrived.
func (c *raftStream) Write(b []byte) (int, error) {
	c.out.Lock()
	defer c.out.Unlock()
	done := 0
	for done < len(b) { // in pieces, to avoid copying a whole entry or snapshot
		chunk := b[done:min(len(b), done+32<<10)]
		c.buf = c.dictionary.append(c.buf[:0], chunk)
		if _, err := c.stream.Write(c.buf); err != nil {
			return done, err
		}
		done += len(chunk)
	}
	return done, nil
}
