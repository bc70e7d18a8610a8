package app_test

import (
	"bytes"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// distantLine carries UDP between nodes slowly enough that they do not count as one local network.
type distantLine struct{ isCut atomic.Bool }

const lineDelay = 10 * time.Millisecond

// inFrontOf returns an address that leads to a node's cluster port over the line.
func (l *distantLine) inFrontOf(t *testing.T, address string) string {
	node, err := net.ResolveUDPAddr("udp", address)
	assert.NoError(t, err)
	front, err := net.ListenPacket("udp", "127.0.0.1:0")
	assert.NoError(t, err)
	back, err := net.ListenPacket("udp", "127.0.0.1:0")
	assert.NoError(t, err)
	var (
		peer    atomic.Pointer[net.Addr] // the cluster has only one other node
		running sync.WaitGroup
	)
	running.Go(func() {
		l.carry(front, back, func(from net.Addr) net.Addr {
			peer.Store(&from)
			return node
		})
	})
	running.Go(func() { l.carry(back, front, func(net.Addr) net.Addr { return *peer.Load() }) })
	t.Cleanup(func() {
		_, _ = front.Close(), back.Close()
		running.Wait()
	})
	return front.LocalAddr().String()
}

// carry passes packets on in their order, until the socket from which it reads is closed.
func (l *distantLine) carry(in, out net.PacketConn, destination func(from net.Addr) net.Addr) {
	type packet struct {
		data []byte
		to   net.Addr
		due  time.Time
	}
	queue := make(chan packet, 1000)
	go func() {
		defer close(queue)
		buffer := make([]byte, 2000)
		for {
			n, from, err := in.ReadFrom(buffer)
			if err != nil {
				return
			}
			queue <- packet{data: bytes.Clone(buffer[:n]), to: destination(from), due: time.Now().Add(lineDelay)}
		}
	}()
	for p := range queue {
		time.Sleep(time.Until(p.due))
		if !l.isCut.Load() {
			_, _ = out.WriteTo(p.data, p.to) // a lost packet is sent again
		}
	}
}
