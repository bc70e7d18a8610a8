//go:build linux

package acceptance

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"sync"
	"time"
)

// chunkID identifies a CMAF chunk on every transport, by its sequence number and first media bytes.
// Decode times would not do, because push shifts them when a presenter takes over.
type chunkID uint64

// arrivalLog records when a viewer first received each chunk. It is safe for concurrent use.
type arrivalLog struct {
	track uint32 // the ID of the first track

	mu    sync.Mutex
	order []chunkID
	at    map[chunkID]time.Time
	tail  []byte
}

const (
	// chunkHeaderSize covers a chunk's boxes and idBytes of its media.
	chunkHeaderSize = 512
	idBytes         = 48
)

// identifyChunk reads the bytes that follow "mfhd". It returns zeros if they end too early.
func identifyChunk(b []byte) (id chunkID, track uint32) {
	const sequenceAt, trackAt = 4, 28
	boxes, payload, found := bytes.Cut(b[:min(len(b), chunkHeaderSize)], []byte("mdat"))
	if !found || len(boxes) < trackAt+4 {
		return 0, 0
	}
	size := int(min(binary.BigEndian.Uint32(boxes[len(boxes)-4:])-8, idBytes))
	if len(payload) < size {
		return 0, 0
	}
	sequence := binary.BigEndian.Uint32(boxes[sequenceAt:])
	return chunkID(sequence)<<32 | chunkID(crc32.ChecksumIEEE(payload[:size])), binary.BigEndian.Uint32(boxes[trackAt:])
}

// record finds the chunks in the next piece of a stream, and returns the first new one.
func (l *arrivalLog) record(data []byte) (first chunkID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.at == nil {
		l.at = map[chunkID]time.Time{}
	}
	rest := slices.Concat(l.tail, data)
	l.tail = rest[max(0, len(rest)-chunkHeaderSize):]
	for {
		var found bool
		if _, rest, found = bytes.Cut(rest, []byte("mfhd")); !found {
			return first
		}
		chunk, track := identifyChunk(rest)
		if track != l.track {
			continue
		}
		if _, seen := l.at[chunk]; seen {
			continue
		}
		l.order, l.at[chunk] = append(l.order, chunk), time.Now()
		if first == 0 {
			first = chunk
		}
	}
}

// experience is what one viewer saw.
type experience struct {
	name            string
	isBrowser       bool
	wait            time.Duration // from the arrival to the first frame
	watched, frozen time.Duration
	delays          []time.Duration // of each frame or chunk
}

// holdBackChange is the moment from which a player keeps another distance to the live edge.
type holdBackChange struct {
	at       time.Time
	holdBack time.Duration
}

// playerModel plays a viewer's chunks as Shoal's page would. It waits for a late chunk and then plays
// 10% faster until it is back at its hold-back. A chunk that never arrives counts as frozen.
type playerModel struct {
	arrivalLog
	start     chunkID // the keyframe at which playback begins
	holdBacks []holdBackChange
}

// replay returns what the viewer saw between two times. The source has each chunk's time on the board.
func (m *playerModel) replay(source *arrivalLog, arrived, left time.Time) (e experience) {
	const maxWait = 4 * time.Second // the page jumps to the live edge after that
	first := slices.Index(source.order, m.start)
	if first < 0 {
		return e
	}
	var delay, holdBack time.Duration
	changes := m.holdBacks
	for i := first; i+1 < len(source.order); i++ {
		chunk := source.order[i]
		sent := source.at[chunk]
		duration := source.at[source.order[i+1]].Sub(sent)
		if len(changes) > 0 && (i == first || changes[0].at.Before(sent.Add(delay))) {
			holdBack, delay = changes[0].holdBack, changes[0].holdBack
			changes = changes[1:]
		}
		due := sent.Add(delay)
		if due.After(left) {
			break
		}
		received, ok := m.at[chunk]
		late := received.Sub(due)
		switch {
		case i == first:
			delay = max(delay, delay+late)
			e.wait = sent.Add(delay).Sub(arrived)
		case !ok || delay+late > holdBack+maxWait:
			e.frozen += duration
		case late > 0:
			delay += late
			e.frozen += late
		}
		e.watched += duration
		e.delays = append(e.delays, delay)
		delay = max(holdBack, delay-duration/11)
	}
	return e
}
