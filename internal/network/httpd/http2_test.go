package httpd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// serveHTTP2 returns a client for h and its URL.
func serveHTTP2(t *testing.T, h http.HandlerFunc) (*http.Client, string) {
	certSource := httptest.NewTLSServer(nil)
	certSource.Close()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	s := New(Options{Handler: h, MaxBody: 10, Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry()})
	done := make(chan error, 1)
	go func() {
		done <- s.ServeTLS(ln, &tls.Config{Certificates: certSource.TLS.Certificates, NextProtos: []string{"h2"}})
	}()
	client := &http.Client{Transport: &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	t.Cleanup(func() {
		client.CloseIdleConnections()
		if err := errors.Join(s.Shutdown(context.Background()), <-done); err != nil {
			t.Error(err)
		}
	})
	return client, "https://" + ln.Addr().String()
}

func post(t *testing.T, client *http.Client, url string, body io.Reader) string {
	t.Helper()
	res, err := client.Post(url, "text/plain", body)
	assert.NoError(t, err)
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	assert.NoError(t, err)
	return string(text)
}

func TestHTTP2RequestBodies(t *testing.T) {
	client, url := serveHTTP2(t, func(w http.ResponseWriter, r *http.Request) {
		text, err := io.ReadAll(r.Body)
		fmt.Fprintf(w, "%t %q %v", r.Body == http.NoBody, text, err)
	})
	for want, body := range map[string]io.Reader{
		`true "" <nil>`:          nil,
		`false "declared" <nil>`: strings.NewReader("declared"),
		`false "of unknown" http: request body too large`: io.MultiReader(strings.NewReader("of unknown length")),
	} {
		if got := post(t, client, url, body); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestHTTP2Churn(t *testing.T) {
	part := make([]byte, 50_000)
	client, url := serveHTTP2(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close")
		_, _ = WriteBody(w, r, net.Buffers{part})
	})
	heapAfter := func(connections int) int64 {
		for range connections {
			if got := len(post(t, client, url, nil)); got != len(part) {
				t.Fatalf("got %d bytes, want %d", got, len(part))
			}
		}
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // empties the pools
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	before := heapAfter(1)
	running := goleak.IgnoreCurrent()
	after := heapAfter(testenv.Scale(50, 10_000))
	const tolerance = 500_000
	for deadline := time.Now().Add(time.Minute); after-before > tolerance || goleak.Find(running) != nil; after = heapAfter(0) {
		if time.Now().After(deadline) {
			t.Fatalf("the heap grew by %d kB; goroutines: %v", (after-before)/1000, goleak.Find(running))
		}
	}
	t.Logf("heap: %d kB before, %d kB after", before/1000, after/1000)
}
