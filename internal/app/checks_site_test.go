package app_test

import (
	"context"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/web"
)

// checkSite is the node on which one fault is tried.
type checkSite struct {
	*grantSite
	line *distantLine // nil unless the cluster's nodes are far apart
}

func startCheckSite(t *testing.T, remote remoteSite, flags ...string) *checkSite {
	remote.T = t
	return &checkSite{grantSite: startGrantSite(t, remote, append([]string{"--broadcast.grace", "2m"}, flags...)...)}
}

// adviceOf returns the start of a reason's advice, up to its first placeholder.
func (s *checkSite) adviceOf(kind string) string {
	advice, _, _ := strings.Cut(web.ProblemTexts("en")["problem."+kind+".advice"], "{")
	return advice
}

// encoderOn connects an encoder that sends the demo's clip until it is stopped or the test ends.
func (s *checkSite) encoderOn(address, key string) (stop func()) {
	clip, err := encoder.Demo()
	assert.NoError(s, err)
	return s.clipOn(address, key, clip)
}

func (s *checkSite) clipOn(address, key string, clip *encoder.Clip) (stop func()) {
	ctx, cancel := context.WithCancel(s.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for range retry.Poll(ctx, time.Second) { // as encoders do, it reconnects
			p := encoder.Publisher{URL: "rtmp://" + address + "/live/" + key, Source: clip.Loop()}
			_ = p.Run(ctx)
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	s.Cleanup(stop)
	return stop
}

// onAir returns a public stream with an encoder. It saves no replay.
func (s *checkSite) onAir() (stream string) {
	stream, key := s.newPermanentStream(catalog.Public)
	s.encoderOn(s.node.Addr("rtmp").String(), key)
	eventually.NoError(s, "the stream", func() error { return s.isLive(stream) })
	return stream
}

// cable is a TCP connection to a server that a test can interfere with.
type cable struct {
	address string
	// isCut closes all connections. isStalled stops reading from the clients.
	isCut, isStalled atomic.Bool
}

func (s *checkSite) newCable(server string) *cable {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(s, err)
	c := &cable{address: l.Addr().String()}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			running.Go(func() { c.forward(s.Context(), client, server) })
		}
	})
	s.Cleanup(func() {
		_ = l.Close()
		running.Wait()
	})
	return c
}

func (c *cable) forward(ctx context.Context, client net.Conn, address string) {
	defer client.Close()
	if c.isCut.Load() {
		return
	}
	// After a burst, the kernel would grow the buffer until it hides a stall.
	_ = client.(*net.TCPConn).SetReadBuffer(64 << 10)
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	var copying sync.WaitGroup
	copying.Go(func() {
		defer cancel()
		_, _ = io.Copy(client, server)
	})
	copying.Go(func() {
		defer cancel()
		buffer := make([]byte, 32<<10)
		for ctx.Err() == nil {
			if c.isStalled.Load() {
				_ = retry.Sleep(ctx, 100*time.Millisecond)
				continue
			}
			n, err := client.Read(buffer)
			if err != nil {
				return
			}
			_, _ = server.Write(buffer[:n]) // the other goroutine notices a closed connection
		}
	})
	for range retry.Poll(ctx, 100*time.Millisecond) {
		if c.isCut.Load() {
			break
		}
	}
	cancel()
	_ = client.Close()
	_ = server.Close()
	copying.Wait()
}

// cutScene returns a scene in which the cable is cut and reconnected.
func (c *cable) cutScene(stream string) scene {
	return scene{stream: stream, breakIt: func() { c.isCut.Store(true) }, repair: func() { c.isCut.Store(false) }}
}
