//go:build linux

//shoal:test delivery

package acceptance

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// benchScale returns full in make bench and make soak.
func benchScale[T any](small, full T) T {
	if testenv.Bench() {
		return full
	}
	return testenv.Scale(small, full)
}

// publishClip loops a clip until the test ends. It returns the server's refusal, if any.
func publishClip(t *testing.T, url string, c *encoder.Clip) error {
	ctx, cancel := context.WithCancel(context.Background())
	first := make(chan error, 2)
	var running sync.WaitGroup
	running.Go(func() {
		first <- (&encoder.Publisher{URL: url, Source: c.Loop(), Accepted: func() { first <- nil }}).Run(ctx)
	})
	t.Cleanup(func() { cancel(); running.Wait() })
	return <-first
}

func publishDemo(t *testing.T, url string) {
	demo, err := encoder.Demo()
	if err == nil {
		err = publishClip(t, url, demo)
	}
	assert.NoError(t, err)
}

// TestHallPassword has 300 people enter a password at once from one address. Every seventh mistypes.
func TestHallPassword(t *testing.T) {
	parallel(t, 5*time.Second)
	h := newSite(t, node.Options{})
	v, _ := h.createLive("Assembly", map[string]any{"privacy": 5, "videoPasswords": []string{"open sesame"}})
	ctx := longContext(t)
	unlock := func(password string) error {
		return h.node.Anonymous().Call(ctx, http.MethodPost, "/api/v1/shoal/lives/"+v.UUID+"/unlock", map[string]any{"password": password}, nil)
	}
	hashes := func() float64 {
		_, text, _ := h.node.Get(ctx, h.node.URL("/metrics"))
		_, count, _ := strings.Cut(string(text), "\nshoal_auth_hash_seconds_count ")
		var n float64
		_, _ = fmt.Sscan(count, &n)
		return n
	}
	var admitted atomic.Int32
	var hall sync.WaitGroup
	before, began := hashes(), time.Now()
	for i := range 300 {
		hall.Go(func() {
			if i%7 == 0 {
				_ = unlock(fmt.Sprint("open sesam", i))
			}
			if unlock("open sesame") == nil {
				admitted.Add(1)
			}
		})
	}
	hall.Wait()
	t.Logf("%d of 300 admitted in %v, with %v hashes", admitted.Load(), time.Since(began).Round(time.Millisecond), hashes()-before)
	if admitted.Load() != 300 {
		t.Error("some were refused")
	}
	testenv.Within(t, "admitting the hall", time.Since(began), 10*time.Second)
}

// TestHallIdleConnections has one client open as many idle connections as the node allows. Viewers
// behind the same address must keep their connections, and newcomers must get in.
func TestHallIdleConnections(t *testing.T) {
	if !testenv.Bench() {
		testenv.SoakOnly(t)
	}
	parallel(t, 10*time.Second)
	limit := benchScale(60, 10_000)
	for _, tt := range []struct {
		name, listener, alpn, send string
	}{
		{"silent", "http", "", ""},
		{"half a header", "http", "", "GET /healthz HTTP/1.1\r\nHo"},
		{"half a body", "http", "", "POST /api/v1/shoal/session HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 99\r\n\r\n{"},
		{"keep-alive", "http", "", "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n"},
		{"no TLS handshake", "https", "", ""},
		{"HTTP2", "https", "h2", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			args := append(memoryFlags(), "--listen.max-connections", fmt.Sprint(limit))
			if tt.listener == "https" {
				args = append(args, "--https", "127.0.0.1:0", "--tls.local-ca", "--tls.hosts", "127.0.0.1")
			}
			n := node.Start(t, node.Options{Lives: []string{"stage"}, Args: args})
			publishDemo(t, n.PublishURL("stage"))
			_, err := n.AwaitFile(waitContext(t), "stage", "main.m3u8")
			assert.NoError(t, err)
			address := listenerAddress(t, n, tt.listener)
			origin := tt.listener + "://" + address
			stopViewer := watchWithoutReconnecting(t, origin+"/static/streaming-playlists/hls/"+n.ID("stage")+"/main.m3u8")
			before, _ := n.Memory()
			holdConnections(t, address, tt.alpn, tt.send, limit)
			after, _ := n.Memory()

			served := 0
			for i := range 20 {
				client := clientFrom(net.IPv4(127, 0, 0, byte(1+i%2)), nil) // the hoarder's address and another
				defer client.CloseIdleConnections()
				if _, err := getBody(client, origin+"/healthz"); err == nil {
					served++
				}
			}
			evicted, _ := n.Metric(waitContext(t), "shoal_listen_evicted_connections_total", "listener", tt.listener)
			t.Logf("%d idle connections: %v evicted, %d of 20 health checks served; memory from %d to %d MB", limit, evicted, served, before/1e6, after/1e6)
			if served != 20 {
				t.Error("newcomers are locked out")
			}
			if err := stopViewer(); err != nil {
				t.Errorf("the viewer: %v", err)
			}
		})
	}
}

// holdConnections opens n connections that send the given bytes and then nothing, until the test ends.
func holdConnections(t *testing.T, address, alpn, send string, n int) {
	conns := make([]net.Conn, n)
	t.Cleanup(func() {
		for _, c := range conns {
			if c != nil {
				_ = c.Close()
			}
		}
	})
	var dialers errgroup.Group
	dialers.SetLimit(8)
	for i := range conns {
		dialers.Go(func() error {
			c, err := net.DialTimeout("tcp", address, waitTimeout)
			if err != nil {
				return err
			}
			conns[i] = c
			_ = c.(*net.TCPConn).SetLinger(0) // leaves no port in TIME_WAIT
			_ = c.SetDeadline(time.Now().Add(waitTimeout))
			if alpn != "" {
				c = tls.Client(c, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{alpn}, CurvePreferences: []tls.CurveID{tls.X25519}})
			}
			// The server may close a connection at any time.
			if _, err := io.WriteString(c, send); err == nil && strings.HasSuffix(send, "\r\n\r\n") {
				_, _ = bufio.NewReader(c).ReadString('\n')
			}
			return nil
		})
	}
	assert.NoError(t, dialers.Wait())
}

func clientFrom(ip net.IP, dials *atomic.Int32) *http.Client {
	return &http.Client{Timeout: waitTimeout, Transport: &http.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			if dials != nil {
				dials.Add(1)
			}
			return (&net.Dialer{LocalAddr: &net.TCPAddr{IP: ip}}).DialContext(ctx, network, address)
		},
	}}
}

func getBody(c *http.Client, url string) (string, error) {
	res, err := c.Get(url)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode != http.StatusOK {
		err = fmt.Errorf("status %d: %s", res.StatusCode, body)
	}
	return string(body), err
}

// watchWithoutReconnecting follows a live playlist with blocking requests until stop is called. stop
// returns an error if a request failed, or, in make bench, if the connection was replaced. With a
// small limit, the hoarder can fill it again in the moment between two requests.
func watchWithoutReconnecting(t *testing.T, playlist string) (stop func() error) {
	var dials atomic.Int32
	client := clientFrom(net.IPv4(127, 0, 0, 1), &dials)
	text, err := getBody(client, playlist)
	assert.NoError(t, err)
	var stopped atomic.Bool
	var viewer errgroup.Group
	viewer.Go(func() (err error) {
		defer client.CloseIdleConnections()
		for err == nil && !stopped.Load() {
			hint := nextPart.FindStringSubmatch(text)
			if hint == nil {
				return fmt.Errorf("no preload hint in %s", text)
			}
			url := playlist + "?_HLS_msn=" + hint[1] + "&_HLS_part=" + hint[2]
			if text, err = getBody(client, url); err != nil && !testenv.Bench() {
				text, err = getBody(client, url)
			}
		}
		if err == nil && dials.Load() > 1 && testenv.Bench() {
			err = fmt.Errorf("%d connections were needed", dials.Load())
		}
		return err
	})
	stop = func() error { stopped.Store(true); return viewer.Wait() }
	t.Cleanup(func() { _ = stop() })
	return stop
}

var nextPart = regexp.MustCompile(`#EXT-X-PRELOAD-HINT:.*-(\d+)[.-](\d+)\.\w+"`)
