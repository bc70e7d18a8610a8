//go:build linux

package acceptance

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync"
	"time"
)

// chunkTime is the decode time of a CMAF chunk of a stream's first track. It identifies the chunk on
// every transport.
type chunkTime uint64

// arrivalLog records when a viewer first received each chunk. It is safe for concurrent use.
type arrivalLog struct {
	track uint32 // the ID of the first track

	mu    sync.Mutex
	order []chunkTime
	at    map[chunkTime]time.Time
	tail  []byte
}

// chunkHeaderSize covers the tfhd and tfdt boxes of a chunk.
const chunkHeaderSize = 64

// record finds the chunks in the next piece of a stream, and returns the first new one.
func (l *arrivalLog) record(data []byte) (first chunkTime) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.at == nil {
		l.at = map[chunkTime]time.Time{}
	}
	rest := slices.Concat(l.tail, data)
	l.tail = rest[max(0, len(rest)-chunkHeaderSize):]
	for {
		var found bool
		if _, rest, found = bytes.Cut(rest, []byte("tfhd")); !found {
			return first
		}
		_, tfdt, _ := bytes.Cut(rest[:min(len(rest), chunkHeaderSize)], []byte("tfdt\x01\x00\x00\x00"))
		if len(tfdt) < 8 || binary.BigEndian.Uint32(rest[4:]) != l.track {
			continue
		}
		chunk := chunkTime(binary.BigEndian.Uint64(tfdt))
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
	start     chunkTime // the keyframe at which playback begins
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
