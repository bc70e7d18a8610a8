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

// Service is the name under which a node takes what the players of another one say.
const Service = "tracker"

const (
	// waiting is how many messages may wait for another node: a crowd that comes at once, while the network holds its breath. What is
	// more is lost, and made up for by the next announcements.
	waiting = 256
	// openFor bounds how long it takes to reach the other node, and apart how soon it is tried again.
	openFor = 3 * time.Second
	apart   = time.Second
)

// Network leads to the other nodes.
type Network interface {
	Open(ctx context.Context, node, service string) (net.Conn, error)
}

// frame is a message of or for a player of the node that has his connection; without a text, he is gone.
type frame struct {
	number uint64
	place  swarm.Place // of who speaks
	text   []byte
}

// top is what stands before a frame's text: its length (4 bytes), the number, the place.
const top = 4 + 4*8 + 1

var errFrame = errors.New("invalid tracker frame from cluster node")

func (f *frame) append(b []byte) []byte {
	be := binary.BigEndian
	b = be.AppendUint32(b, uint32(len(f.text)))
	for _, v := range [...]uint64{f.number, f.place.Link, f.place.Host, f.place.Region} {
		b = be.AppendUint64(b, v)
	}
	local := byte(0)
	if f.place.Local {
		local = 1
	}
	return append(append(b, local), f.text...)
}

func readFrame(r io.Reader) (f frame, err error) {
	var b [top]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return f, err
	}
	be := binary.BigEndian
	size := be.Uint32(b[:])
	if size > 2*wire.MaxMessage || b[top-1] > 1 { // an answer's text may be a little longer than what it was made of
		return f, errFrame
	}
	word := func(n int) uint64 { return be.Uint64(b[4+8*n:]) }
	f.number, f.place = word(0), swarm.Place{Link: word(1), Host: word(2), Region: word(3), Local: b[top-1] == 1}
	if size > 0 {
		f.text = make([]byte, size)
		_, err = io.ReadFull(r, f.text)
	}
	return f, err
}

// line is a connection with another node, written by one goroutine.
type line struct {
	conn  net.Conn
	queue chan frame
}

// send has a frame written, if there is room for it to wait.
func (l *line) send(f frame) {
	select {
	case l.queue <- f:
	default:
	}
}

func write(c net.Conn, f *frame) error {
	if err := c.SetWriteDeadline(time.Now().Add(writeFor)); err != nil {
		return err
	}
	_, err := c.Write(f.append(make([]byte, 0, top+len(f.text))))
	return err
}

// Handle takes what the players of another node say, until that ends: to be given to the transport under Service.
func (s *Server) Handle(node string, c net.Conn) {
	defer c.Close()
	l := &line{c, make(chan frame, waiting)}
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return
	}
	s.all.Add(1)
	defer s.all.Done()
	old := s.guests[node]
	s.guests[node] = l
	s.mu.Unlock()
	if old != nil {
		_ = old.conn.Close()
	}
	ended := make(chan struct{})
	s.all.Go(func() {
		for {
			select {
			case f := <-l.queue:
				if write(c, &f) != nil {
					_ = c.Close()
				}
			case <-ended:
				return
			}
		}
	})
	for r := bufio.NewReader(c); ; {
		f, err := readFrame(r)
		if err != nil {
			break
		}
		from := swarm.Socket{Node: node, Number: f.number}
		if f.text == nil {
			s.part(from)
			continue
		}
		s.meet(from, f.place, f.text)
	}
	close(ended)
	s.mu.Lock()
	last := s.guests[node] == l
	if last {
		delete(s.guests, node)
	}
	s.mu.Unlock()
	if last {
		s.hall.Lock()
		s.swarms.LeaveAll(node)
		s.hall.Unlock()
	}
}

// home is the way to the node at which viewers meet, while that is another one.
type home struct {
	server *Server
	queue  chan frame
}

// tell has a frame sent, if there is room for it to wait.
func (h *home) tell(f frame) { (&line{queue: h.queue}).send(f) }

// run sends what is told until the server stops. A connection is made when there is something to say, and ends when viewers meet
// elsewhere.
func (h *home) run() {
	s := h.server
	var node string
	var c net.Conn
	var tried time.Time
	hangUp := func() {
		if c != nil {
			_ = c.Close()
			c = nil
		}
	}
	defer hangUp()
	t := time.NewTicker(attend)
	defer t.Stop()
	for {
		var f frame
		select {
		case f = <-h.queue:
		case <-t.C:
		case <-s.stopping.Done():
			return
		}
		if !s.away() {
			hangUp()
			continue
		}
		if now := s.Home(); now != node {
			hangUp()
			node, tried = now, time.Time{}
		}
		if f.number == 0 {
			continue
		}
		if c == nil && time.Since(tried) > apart {
			tried = time.Now()
			c = h.open(node)
		}
		if c != nil && write(c, &f) != nil {
			hangUp()
		}
	}
}

// open connects to a node, and has its players told what comes from there; nil if it cannot be reached.
func (h *home) open(node string) net.Conn {
	s := h.server
	ctx, cancel := context.WithTimeout(s.stopping, openFor)
	defer cancel()
	c, err := s.Network.Open(ctx, node, Service)
	if err != nil {
		return nil
	}
	s.all.Go(func() {
		defer c.Close() // the next write finds it closed
		for r := bufio.NewReader(c); ; {
			f, err := readFrame(r)
			if err != nil {
				return
			}
			s.deliver(swarm.Letter{To: swarm.Socket{Node: s.Self, Number: f.number}, Text: f.text})
		}
	})
	return c
}
