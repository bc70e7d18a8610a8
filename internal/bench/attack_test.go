package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media/amf0"
	"shoal/internal/testkit/assert"
)

func TestAttacks(t *testing.T) {
	tests := []struct {
		name     string
		attack   attackKind
		minBytes int // bytes in a minute
		maxBytes int
		wantErr  error
	}{
		{"slow loris", attackKind{do: sendSlowly("GET /")}, 59, 61, context.DeadlineExceeded},
		{"noise", attackKind{do: sendGarbage}, 1000 * 4 << 10, 1201 * 4 << 10, context.DeadlineExceeded},
		{"unfinished", attackKind{do: sendUnfinishedMessages}, 61 * 256 << 10, 61*256<<10 + 10_000, nil},
		{"bomb", attackKind{do: sendAMFBomb}, 3000, 60_000, nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				var sent bytes.Buffer
				err := tt.attack.do(ctx, &sent, rand.New(rand.NewPCG(1, 1)))
				if !errors.Is(err, tt.wantErr) || sent.Len() < tt.minBytes || sent.Len() > tt.maxBytes {
					t.Errorf("%d bytes and then %v, want %d to %d and then %v", sent.Len(), err, tt.minBytes, tt.maxBytes, tt.wantErr)
				}
			})
		})
	}
	for _, a := range attackKinds {
		broken := &failingWriter{after: 1}
		if err := a.do(t.Context(), broken, rand.New(rand.NewPCG(1, 1))); !errors.Is(err, io.ErrClosedPipe) && a.name != "bomb" {
			t.Errorf("%s continues after the node closed: %v", a.name, err)
		}
	}
}

// failingWriter fails after a number of writes.
type failingWriter struct{ after int }

func (f *failingWriter) Write(b []byte) (int, error) {
	if f.after--; f.after < 0 {
		return 0, io.ErrClosedPipe
	}
	return len(b), nil
}

func TestDecoderRejectsBomb(t *testing.T) {
	for seed := range uint64(8) {
		var sent bytes.Buffer
		assert.NoError(t, sendAMFBomb(t.Context(), &sent, rand.New(rand.NewPCG(seed, 0))))
		command := sent.Bytes()[len(rtmpHandshake())+16+12:]
		if _, err := amf0.Decode(command); !errors.Is(err, amf0.ErrDepth) && !errors.Is(err, amf0.ErrSize) {
			t.Errorf("seed %d: error %v, want ErrDepth or ErrSize", seed, err)
		}
	}
}

func TestAttackersStartAndStop(t *testing.T) {
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait) // after the ports are closed
	var seenAddrs sync.Map
	port := func(name string) string {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		assert.NoError(t, err)
		t.Cleanup(func() { _ = l.Close() })
		wg.Go(func() {
			for {
				conn, err := l.Accept()
				if err != nil {
					return
				}
				host, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
				seenAddrs.Store(name+host, true)
				_, _ = conn.Read(make([]byte, 1))
				_ = conn.Close()
			}
		})
		return l.Addr().String()
	}
	n := &node{http: port("http "), rtmp: port("rtmp ")}
	m := &attackGroup{}
	end := m.start(t.Context(), n, len(attackKinds))
	seen := func() (count int) {
		seenAddrs.Range(func(any, any) bool { count++; return true })
		return count
	}
	deadline := time.After(20 * time.Second)
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	// A connection can be accepted before its client has counted it.
	for seen() < len(attackKinds) || m.connections.Load() < int64(len(attackKinds)) {
		select {
		case <-deadline:
			t.Fatalf("%d attackers were seen, each with an address of its own, and %d connections, want %d", seen(), m.connections.Load(), len(attackKinds))
		case <-tick.C:
		}
	}
	end()
	if m.bytes.Load() == 0 {
		t.Error("no bytes were sent")
	}
}
