package peer

import (
	"encoding/binary"
	"math"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

// A follower with a safety delay sends a backlogFrame. The source replies with a backlogFrame of its
// own, and then with entries and heartbeats. The follower acknowledges as usual.
const (
	backlogFrame byte = 'T' // a backlogHeader
	entryFrame   byte = 'U' // a live.BacklogEntry
)

const (
	maxDelay    = 10 * time.Minute
	maxNoteSize = 4 << 10
)

// Kinds of entry.
const (
	droppedEntry byte = iota // has none of the other kinds' content, and so no further fields
	checkpointEntry
	initEntry
	chunkEntry
	conditionEntry
)

// backlogHeader identifies a position in a live.Backlog.
type backlogHeader struct {
	live    media.LiveID
	backlog uint64
	next    uint64 // index of the first entry that the follower lacks
	delay   time.Duration
}

func (h backlogHeader) append(b []byte) []byte {
	b = appendText(append(b, version), string(h.live))
	for _, v := range [...]uint64{h.backlog, h.next, uint64(h.delay)} {
		b = binary.AppendUvarint(b, v)
	}
	return b
}

func readBacklogHeader(b []byte) (backlogHeader, error) {
	r := &reader{b: b}
	if r.byte() != version {
		r.fail()
	}
	h := backlogHeader{live: r.live(), backlog: r.number(math.MaxUint64), next: r.number(math.MaxInt64), delay: r.duration(maxDelay)}
	return h, r.end("backlog header")
}

// entry writes an entry, together with its age. now is the current time on the backlog's clock,
// the clock that e.At uses too.
func (w *writer) entry(e *live.BacklogEntry, now time.Duration) error {
	var payload []byte
	if e.Chunk != nil {
		w.announceChunk(e.Chunk)
		payload = e.Chunk.Data
	}
	return w.frame(entryFrame, func(b []byte) []byte {
		for _, v := range [...]uint64{e.Index, uint64(e.At), uint64(now - e.At)} {
			b = binary.AppendUvarint(b, v)
		}
		b = appendText(b, string(e.Rendition))
		switch c := e.Condition; {
		case e.Checkpoint != nil:
			return appendSnapshot(appendBytes(append(b, checkpointEntry), appendGroups(nil, e.Checkpoint)), e.Checkpoint)
		case e.Init != nil:
			return appendInit(append(b, initEntry), e.Init)
		case e.Chunk != nil:
			return appendChunk(appendEpoch(append(b, chunkEntry), e.Chunk.Epoch), e.Chunk)
		case c != nil:
			b = appendEpoch(append(b, conditionEntry), c.Epoch)
			b = appendFlag(appendFlag(appendFlag(b, c.Interrupted), c.Ended), c.OnBreak)
			return append(appendText(appendText(b, c.BreakMessage), c.Title), c.Privacy)
		}
		return append(b, droppedEntry)
	}, payload)
}

// readEntry decodes an entry, and returns how old it was when it was sent.
func readEntry(id media.LiveID, b []byte) (e live.BacklogEntry, age time.Duration, err error) {
	r := &reader{b: b}
	e.Index, e.At, age, e.Rendition = r.number(math.MaxInt64-1), r.duration(maxTime), r.duration(maxTime), r.rendition()
	switch r.byte() {
	case checkpointEntry:
		groups := r.bytes(maxOtherFrame)
		e.Checkpoint, err = readSnapshot(id, r.b)
		if err == nil {
			err = readGroups(e.Checkpoint, groups)
		}
		return e, age, err
	case chunkEntry:
		epoch := r.epoch()
		e.Chunk, err = readChunk(id, epoch, r.b)
		return e, age, err
	case initEntry:
		e.Init = r.init(id)
	case conditionEntry:
		e.Condition = &live.Condition{
			Epoch: r.epoch(), Interrupted: r.flag(), Ended: r.flag(),
			Notes: live.Notes{OnBreak: r.flag(), BreakMessage: r.text(maxNoteSize), Title: r.text(maxNoteSize), Privacy: r.byte()},
		}
	case droppedEntry:
	default:
		r.fail()
	}
	return e, age, r.end("backlog entry")
}
