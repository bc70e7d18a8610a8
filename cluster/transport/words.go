package transport

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"sync"
)

// Raft's messages are MessagePack with the names of fields, and with the sender's ID up to three times; there are some 50
// of them a second for two followers when nothing happens. So that idle nodes stay quiet, words that both sides know are
// sent as two bytes: a mark, and the word's number. The mark is the one byte that MessagePack never uses; where it stands
// in other bytes it is followed by 0. Three nodes with UUIDs for IDs sent 28 KB/s before, headers of UDP and IP included.
const wordMark = 0xc1

// wordsUpTo is the longest message that is searched for words: in entries and snapshots they are few.
const wordsUpTo = 1 << 10

// fieldNames are part of wire version 1: they may not change within it. They are the fields of raft's heartbeats.
var fieldNames = []string{
	"RPCHeader", "ProtocolVersion", "Addr", "Term", "Leader", "PrevLogEntry", "PrevLogTerm", "Entries",
	"LeaderCommitIndex", "LastLog", "Success", "NoRetryBackoff",
}

var errWord = errors.New("unknown message type on raft stream")

// words are those of one pair of nodes; the same on both sides. They do not change.
type words struct {
	list  [][]byte     // a word's number is its place, from 1
	first [256][]uint8 // the places of the words that begin with a byte, longest first
}

func newWords(a, b string) *words {
	w := &words{}
	for _, word := range append([]string{min(a, b), max(a, b)}, fieldNames...) {
		w.list = append(w.list, []byte(word))
	}
	for i, word := range w.list {
		if len(word) > 2 && word[0] != wordMark { // others gain nothing
			w.first[word[0]] = append(w.first[word[0]], uint8(i))
		}
	}
	for _, places := range w.first {
		slices.SortStableFunc(places, func(i, j uint8) int { return len(w.list[j]) - len(w.list[i]) })
	}
	return w
}

// append writes p with words replaced.
func (w *words) append(dst, p []byte) []byte {
	if len(p) > wordsUpTo {
		for {
			i := bytes.IndexByte(p, wordMark)
			if i < 0 {
				return append(dst, p...)
			}
			dst = append(append(dst, p[:i+1]...), 0)
			p = p[i+1:]
		}
	}
next:
	for i := 0; i < len(p); {
		for _, place := range w.first[p[i]] {
			if word := w.list[place]; bytes.HasPrefix(p[i:], word) {
				dst = append(dst, wordMark, place+1)
				i += len(word)
				continue next
			}
		}
		dst = append(dst, p[i])
		if p[i] == wordMark {
			dst = append(dst, 0)
		}
		i++
	}
	return dst
}

// wordReader puts words back. One goroutine reads.
type wordReader struct {
	words   *words
	from    io.Reader
	raw     []byte // of buf, not looked at yet
	buf     [2048]byte
	pending []byte // of a word
	marked  bool   // the last byte was a mark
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
			if n > 0 {
				return n, nil
			}
			k, err := r.from.Read(r.buf[:])
			r.raw = r.buf[:k]
			if k == 0 && err != nil {
				if r.marked {
					err = unexpected(err)
				}
				return 0, err
			}
		case r.marked:
			number := int(r.raw[0])
			r.raw, r.marked = r.raw[1:], false
			switch {
			case number == 0:
				b[n] = wordMark
				n++
			case number <= len(r.words.list):
				r.pending = r.words.list[number-1]
			default:
				return n, errWord
			}
		case r.raw[0] == wordMark:
			r.raw, r.marked = r.raw[1:], true
		default:
			run := r.raw
			if i := bytes.IndexByte(run, wordMark); i >= 0 {
				run = run[:i]
			}
			k := copy(b[n:], run)
			r.raw = r.raw[k:]
			n += k
		}
	}
	return n, nil
}

// raftStream is a stream of raft's, with words replaced.
type raftStream struct {
	*stream
	words *words
	in    wordReader

	out sync.Mutex
	buf []byte // of Write; guarded by out
}

func newRaftStream(c *stream) *raftStream {
	w := c.l.p.words
	return &raftStream{stream: c, words: w, in: wordReader{words: w, from: c}}
}

func (c *raftStream) Read(b []byte) (int, error) { return c.in.Read(b) }

// Write writes all of b, or fails: how much of it arrived then is not known.
func (c *raftStream) Write(b []byte) (int, error) {
	c.out.Lock()
	defer c.out.Unlock()
	done := 0
	for done < len(b) { // in pieces: an entry or a snapshot must not be copied whole
		piece := b[done:min(len(b), done+32<<10)]
		c.buf = c.words.append(c.buf[:0], piece)
		if _, err := c.stream.Write(c.buf); err != nil {
			return done, err
		}
		done += len(piece)
	}
	return done, nil
}
