package httpd

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/testkit/assert"
)

type countingConn struct {
	net.Conn
	writes *atomic.Int32
}

func (c countingConn) Write(p []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(p)
}

// bodyServer answers /N with N random bytes, over TLS and in memory.
type bodyServer struct {
	t      *testing.T
	data   []byte
	client *http.Client
	writes atomic.Int32
}

// withBodyServer runs f in virtual time. window is the HTTP/2 client's stream window; 0 is the default.
func withBodyServer(t *testing.T, alpn string, window int, f func(*testing.T, *bodyServer)) {
	certSource := httptest.NewTLSServer(nil)
	certSource.Close()
	synctest.Test(t, func(t *testing.T) {
		b, ln := &bodyServer{t: t, data: make([]byte, 300_000)}, newPipeListener()
		_, _ = rand.Read(b.data)
		s := New(Options{Handler: b, Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry()})
		go func() {
			_ = s.ServeTLS(ln, &tls.Config{Certificates: certSource.TLS.Certificates, NextProtos: []string{alpn}})
		}()
		b.client = &http.Client{Transport: &http.Transport{
			ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
			HTTP2: &http.HTTP2Config{MaxReadFrameSize: 16 << 10, MaxReceiveBufferPerStream: window},
			DialContext: func(context.Context, string, string) (net.Conn, error) {
				client, server := net.Pipe()
				ln.conns <- countingConn{server, &b.writes}
				return client, nil
			},
		}}
		b.fetch(0)
		synctest.Wait()
		f(t, b)
		b.client.CloseIdleConnections()
		if err := s.Shutdown(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func (b *bodyServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	size, _ := strconv.Atoi(r.URL.Path[1:])
	w.Header().Set("Content-Length", r.URL.Path[1:])
	if n, err := WriteBody(w, r, slices.Collect(slices.Chunk(b.data[:size], 7000))); (err == nil) != (n == int64(size)) {
		b.t.Errorf("wrote %d of %d bytes: %v", n, size, err)
	}
}

func (b *bodyServer) fetch(size int) {
	res, err := b.client.Get(fmt.Sprint("https://example.com/", size))
	if err != nil {
		b.t.Error(err)
		return
	}
	defer res.Body.Close()
	if got, err := io.ReadAll(res.Body); err != nil || !bytes.Equal(got, b.data[:size]) {
		b.t.Errorf("wrong body: %d of %d bytes, %v", len(got), size, err)
	}
}

func TestWriteBodyBatches(t *testing.T) {
	for _, alpn := range []string{"http/1.1", "h2"} {
		withBodyServer(t, alpn, 0, func(t *testing.T, b *bodyServer) {
			for _, tc := range []struct{ size, writes int }{{300_000, 7}, {50_000, 1}, {tailSize + 1, 2}, {tailSize, 2}, {600, 1}} {
				b.writes.Store(0)
				began := time.Now()
				b.fetch(tc.size)
				if got, took := int(b.writes.Load()), time.Since(began); got > tc.writes || took > 0 {
					t.Errorf("%s, %d bytes: %d writes in %v, want at most %d without delay", alpn, tc.size, got, took, tc.writes)
				}
			}
		})
	}
}

func TestWriteBodyFlowControl(t *testing.T) {
	for window, limit := range map[int]time.Duration{8000: batchTimeout, 65535: batchTimeout, 1 << 20: 0} {
		withBodyServer(t, "h2", window, func(t *testing.T, b *bodyServer) {
			began := time.Now()
			b.fetch(len(b.data))
			if took := time.Since(began); took > limit {
				t.Errorf("window %d: took %v, want at most %v", window, took, limit)
			}
		})
	}
}

// Stalled streams take all join buffers. Other streams still complete, and the stalled ones time out.
func TestWriteBodyStalledStreams(t *testing.T) {
	withBodyServer(t, "h2", 8000, func(t *testing.T, b *bodyServer) {
		for range maxBufferedBodies {
			res, err := b.client.Get("https://example.com/50000")
			assert.NoError(t, err)
			defer res.Body.Close()
		}
		var wg sync.WaitGroup
		for i := range 20 {
			wg.Go(func() { b.fetch(i * 5000) })
		}
		wg.Wait()
		stalled := bufferedBodies.Load()
		time.Sleep(time.Minute)
		if left := bufferedBodies.Load(); stalled != maxBufferedBodies || left != 0 {
			t.Errorf("%d handlers stalled and %d are left, want %d and 0", stalled, left, maxBufferedBodies)
		}
	})
}

func TestBatchConnReportsFailedFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, server := net.Pipe()
		c := &batchConn{Conn: server}
		c.expect(100)
		_, err := c.Write([]byte("held"))
		assert.NoError(t, err)
		time.Sleep(2 * batchTimeout) // the flush blocks because nobody reads
		_ = c.Close()
		c.expect(100)
		if _, err := c.Write([]byte("next")); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("got %v, want the error of the flush", err)
		}
	})
}
