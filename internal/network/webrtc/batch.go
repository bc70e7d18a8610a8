package webrtc

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"shoal/internal/network/listen"
)

const (
	// A packet of at least fullPacketSize bytes is probably followed by more of the same message.
	fullPacketSize = 1150
	maxBatchSize   = 20 << 10 // bytes; more than one message of the mesh
	maxBatchDelay  = time.Millisecond
)

// batcher joins consecutive packets for one peer into one system call, which costs little more than
// sending one packet. A short packet ends a batch, so packets seldom wait for the timer.
type batcher struct {
	conn   *listen.ReplyConn
	unused sync.Pool // of *batch

	// mu is held while sending, so that no packet overtakes a batch. The socket allows only one
	// write at a time anyway.
	mu      sync.Mutex
	open    map[netip.AddrPort]*batch
	flusher *time.Timer // runs while a batch is open
}

// batch holds packets of equal size. Only the last may be shorter.
type batch struct {
	data       []byte
	packetSize int
}

func newBatcher(conn *listen.ReplyConn) *batcher {
	b := &batcher{conn: conn, open: map[netip.AddrPort]*batch{}}
	b.unused.New = func() any { return &batch{data: make([]byte, 0, maxBatchSize)} }
	// Create the timer stopped. add starts it when a batch opens.
	b.flusher = time.AfterFunc(time.Hour, b.flush)
	b.flusher.Stop()
	return b
}

func (b *batcher) write(packet []byte, to netip.AddrPort) (err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	complete, added := b.add(packet, to)
	if complete != nil {
		b.send(complete, to)
	}
	if !added {
		_, err = b.conn.WriteToUDPAddrPort(packet, to)
	}
	return err
}

// add appends a packet to its peer's batch, and starts a batch for a full-sized packet if none is
// open. If complete is not nil, the caller must send that batch now. If added is false, the packet
// is too short to start a batch or too long for the open one, and the caller must then send it by
// itself.
func (b *batcher) add(packet []byte, to netip.AddrPort) (complete *batch, added bool) {
	current := b.open[to]
	if current == nil {
		if len(packet) < fullPacketSize {
			return nil, false
		}
		current = b.unused.Get().(*batch)
		current.data, current.packetSize = current.data[:0], len(packet)
		b.open[to] = current
		if len(b.open) == 1 {
			b.flusher.Reset(maxBatchDelay)
		}
	}
	added = len(packet) <= current.packetSize
	if added {
		current.data = append(current.data, packet...)
	}
	// The batch stays open if this packet had the full size and another one would fit.
	if len(packet) == current.packetSize && len(current.data)+len(packet) <= maxBatchSize {
		return nil, true
	}
	delete(b.open, to)
	if len(b.open) == 0 {
		b.flusher.Stop()
	}
	return current, added
}

func (b *batcher) flush() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for to, waiting := range b.open {
		b.send(waiting, to)
	}
	clear(b.open)
}

// send treats an error as packet loss.
func (b *batcher) send(complete *batch, to netip.AddrPort) {
	defer b.unused.Put(complete)
	// Send several packets in one call. If there is only one, or the call fails, send them singly.
	if len(complete.data) > complete.packetSize && b.conn.WriteSegments(complete.data, complete.packetSize, to) == nil {
		return
	}
	for packet := range slices.Chunk(complete.data, complete.packetSize) {
		_, _ = b.conn.WriteToUDPAddrPort(packet, to)
	}
}
