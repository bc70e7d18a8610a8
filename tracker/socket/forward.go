package socket

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"time"

	"shoal/tracker/swarm"
	"shoal/tracker/wire"
)

// Service is the cluster transport service that carries tracker messages between nodes. A swarm is the
// set of players that share a video with each other. One node hosts all of the cluster's swarms. The
// other nodes forward their players' messages to it (hostLink), and it sends the replies back (Handle).
const Service = "tracker"

const (
	// maxNodeQueue limits the send queue to another node. It absorbs a burst of joining viewers
	// during a network stall. Excess messages are dropped, and later announces make up for them.
	maxNodeQueue = 256
	// openTimeout is the dial timeout, and redialDelay is the minimum interval between dials.
	openTimeout = 3 * time.Second
	redialDelay = time.Second
)

// Network opens connections to other cluster nodes.
type Network interface {
	Open(ctx context.Context, node, service string) (net.Conn, error)
}

// frame carries a player's message between nodes. The player is identified by its connection number
// on its own node. A frame without text means that the player disconnected.
type frame struct {
	number   uint64
	location swarm.Location // the sender's network location
	text     []byte
}

// frameHeaderSize is the size of a frame header: the text length (4 bytes), the connection number
// (8 bytes) and the location (three 8-byte hashes and one flag byte).
const frameHeaderSize = 4 + 4*8 + 1

var errFrame = errors.New("invalid tracker frame from cluster node")

func (f *frame) append(b []byte) []byte {
	be := binary.BigEndian
	b = be.AppendUint32(b, uint32(len(f.text)))
	for _, v := range [...]uint64{f.number, f.location.Link, f.location.Host, f.location.Region} {
		b = be.AppendUint64(b, v)
	}
	local := byte(0)
	if f.location.Local {
		local = 1
	}
	return append(append(b, local), f.text...)
}

func readFrame(r io.Reader) (f frame, err error) {
	var b [frameHeaderSize]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return f, err
	}
	be := binary.BigEndian
	size := be.Uint32(b[:])
	localFlag := b[frameHeaderSize-1] // 0 or 1
	// The limit is doubled because a reply can be longer than the message that caused it.
	if size > 2*wire.MaxMessage || localFlag > 1 {
		return f, errFrame
	}
	u64 := func(n int) uint64 { return be.Uint64(b[4+8*n:]) }
	f.number = u64(0)
	f.location = swarm.Location{Link: u64(1), Host: u64(2), Region: u64(3), Local: localFlag == 1}
	if size > 0 {
		f.text = make([]byte, size)
		_, err = io.ReadFull(r, f.text)
	}
	return f, err
}

// nodeConn is a connection to another node, with a send queue that one goroutine drains.
type nodeConn struct {
	conn  net.Conn
	queue chan frame
}

// send queues f, or drops it if the queue is full.
func (n *nodeConn) send(f frame) {
	select {
	case n.queue <- f:
	default:
	}
}

func writeFrame(c net.Conn, f *frame) error {
	if err := c.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return err
	}
	_, err := c.Write(f.append(make([]byte, 0, frameHeaderSize+len(f.text))))
	return err
}

// Handle serves the messages that another node forwards from its players, until c ends. Register it
// with the transport under Service.
func (s *Server) Handle(node string, c net.Conn) {
	defer c.Close()
	link := &nodeConn{c, make(chan frame, maxNodeQueue)}
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return
	}
	s.wg.Add(1)
	defer s.wg.Done()
	previous := s.inbound[node]
	s.inbound[node] = link
	s.mu.Unlock()
	if previous != nil {
		_ = previous.conn.Close()
	}
	ended := make(chan struct{})
	s.wg.Go(func() { link.writeQueued(ended) })
	s.applyForwardedFrames(node, c)
	close(ended)
	s.removeInbound(node, link)
}

// writeQueued sends the queued frames until ended is closed. A failed write closes the connection.
func (n *nodeConn) writeQueued(ended <-chan struct{}) {
	for {
		select {
		case f := <-n.queue:
			if writeFrame(n.conn, &f) != nil {
				_ = n.conn.Close()
			}
		case <-ended:
			return
		}
	}
}

// applyForwardedFrames applies the messages of another node's players to the swarms, until c ends.
func (s *Server) applyForwardedFrames(node string, c net.Conn) {
	r := bufio.NewReader(c)
	for {
		f, err := readFrame(r)
		if err != nil {
			return
		}
		from := swarm.Socket{Node: node, Number: f.number}
		if hasDisconnected := f.text == nil; hasDisconnected {
			s.leaveSwarms(from)
			continue
		}
		s.applyMessage(from, f.location, f.text)
	}
}

// removeInbound forgets a node's connection and removes that node's peers, unless a newer
// connection from the node has replaced this one.
func (s *Server) removeInbound(node string, link *nodeConn) {
	s.mu.Lock()
	isCurrent := s.inbound[node] == link
	if isCurrent {
		delete(s.inbound, node)
	}
	s.mu.Unlock()
	if isCurrent {
		s.swarmsMu.Lock()
		s.swarms.LeaveAll(node)
		s.swarmsMu.Unlock()
	}
}

// hostLink forwards messages to the node that hosts the swarms, when that is another node.
type hostLink struct {
	server *Server
	queue  chan frame
}

// enqueue queues f, or drops it if the queue is full.
func (h *hostLink) enqueue(f frame) { (&nodeConn{queue: h.queue}).send(f) }

// run sends queued frames until the server stops. It connects on demand and disconnects when the
// swarms move to a different node.
func (h *hostLink) run() {
	s := h.server
	var connectedNode string
	var c net.Conn
	var lastAttempt time.Time
	disconnect := func() {
		if c != nil {
			_ = c.Close()
			c = nil
		}
	}
	defer disconnect()
	ticker := time.NewTicker(maintenanceInterval)
	defer ticker.Stop()
	for {
		var f frame
		select {
		case f = <-h.queue:
		case <-ticker.C:
		case <-s.stopCtx.Done():
			return
		}
		if !s.isHostedRemotely() {
			disconnect()
			continue
		}
		// Home names the node that hosts the swarms. If that has changed, the next frame dials it at once.
		if hostNode := s.Home(); hostNode != connectedNode {
			disconnect()
			connectedNode, lastAttempt = hostNode, time.Time{}
		}
		if f.number == 0 { // woken by the ticker, with nothing to send
			continue
		}
		if c == nil && time.Since(lastAttempt) > redialDelay {
			lastAttempt = time.Now()
			c = h.open(connectedNode)
		}
		if c != nil && writeFrame(c, &f) != nil {
			disconnect()
		}
	}
}

// open connects to node and starts delivering its replies to local players. It returns nil if the
// node is unreachable.
func (h *hostLink) open(node string) net.Conn {
	s := h.server
	ctx, cancel := context.WithTimeout(s.stopCtx, openTimeout)
	defer cancel()
	c, err := s.Network.Open(ctx, node, Service)
	if err != nil {
		return nil
	}
	s.wg.Go(func() {
		defer c.Close() // makes the next write fail
		r := bufio.NewReader(c)
		for {
			f, err := readFrame(r)
			if err != nil {
				return
			}
			s.deliver(swarm.Envelope{To: swarm.Socket{Node: s.Self, Number: f.number}, Text: f.text})
		}
	})
	return c
}
