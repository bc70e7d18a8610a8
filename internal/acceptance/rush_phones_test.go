//go:build linux

package acceptance

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	benchviewer "shoal/internal/simulate/viewer"
	"shoal/internal/sys/retry"
)

// pageVisit holds a browser's requests in their order of dependence.
type pageVisit struct {
	origin string
	page   pageRequest
	socket string       // opened as soon as the page arrives
	first  pageRequests // named by the page, and needed to play
	later  pageRequests
}

func newPageVisit(t *testing.T, origin string, requests pageRequests) pageVisit {
	v := pageVisit{origin: origin, page: requests[0]}
	for _, r := range requests[1:] {
		switch {
		case r.status == http.StatusSwitchingProtocols:
			if v.socket != "" {
				t.Fatal("the player reconnected; is the machine idle?")
			}
			v.socket = r.uri
		case r.blocking:
			v.first = append(v.first, r)
		default:
			v.later = append(v.later, r)
		}
	}
	return v
}

// phoneCrowd is a group of simulated phones that repeat a visit and then keep watching.
type phoneCrowd struct {
	t       *testing.T
	visit   pageVisit
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
	counts  []*benchviewer.Counters

	mu     sync.Mutex
	starts []time.Duration
}

func newPhoneCrowd(t *testing.T, visit pageVisit) *phoneCrowd {
	ctx, cancel := context.WithCancel(t.Context())
	return &phoneCrowd{t: t, visit: visit, ctx: ctx, cancel: cancel}
}

func (c *phoneCrowd) add() {
	counts := &benchviewer.Counters{}
	counts.On()
	c.counts = append(c.counts, counts)
	c.running.Go(func() { c.watch(counts) })
}

func (c *phoneCrowd) leave() {
	c.cancel()
	c.running.Wait()
}

// startTimes returns how long the phones took to get the scripts and a second of media, sorted.
func (c *phoneCrowd) startTimes() []time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(slices.Values(c.starts))
}

func (c *phoneCrowd) pauses() (n int64) {
	for _, counts := range c.counts {
		n += counts.Stalls.Load()
	}
	return n
}

func (c *phoneCrowd) mediaBytes() (n int64) {
	for _, counts := range c.counts {
		n += counts.Bytes.Load()
	}
	return n
}

// watch runs one phone until the crowd leaves.
func (c *phoneCrowd) watch(counts *benchviewer.Counters) {
	config := &tls.Config{InsecureSkipVerify: true, ClientSessionCache: tls.NewLRUClientSessionCache(1)}
	transport := &http.Transport{TLSClientConfig: config.Clone(), ForceAttemptHTTP2: true, MaxConnsPerHost: 6, MaxIdleConnsPerHost: 6}
	defer transport.CloseIdleConnections()
	viewerID := rand.Text()
	load := func(r pageRequest) { c.report(c.send(transport, r, viewerID)) }

	began := time.Now()
	load(c.visit.page)
	socket := strings.Replace(c.visit.origin, "http", "ws", 1) + c.visit.socket
	push := benchviewer.Push{URL: socket, TLS: config, Backlog: 1100 * time.Millisecond, Counts: counts}
	c.running.Go(func() { c.report(push.Run(c.ctx)) })
	var requests sync.WaitGroup
	for _, r := range c.visit.first {
		requests.Go(func() { load(r) })
	}
	requests.Wait()
	for counts.Bytes.Load() < rushByteRate {
		if retry.Sleep(c.ctx, 10*time.Millisecond) != nil {
			return
		}
	}
	c.mu.Lock()
	c.starts = append(c.starts, time.Since(began))
	c.mu.Unlock()
	for _, r := range c.visit.later {
		requests.Go(func() {
			if retry.Sleep(c.ctx, r.delay) == nil {
				load(r)
			}
		})
	}
	requests.Wait()
	<-c.ctx.Done()
}

func (c *phoneCrowd) report(err error) {
	if err != nil && c.ctx.Err() == nil {
		c.t.Error(err)
	}
}

var viewerIDValue = regexp.MustCompile(`\b[0-9a-f]{32}\b`)

// send repeats a request with another viewer's ID, and expects the same status.
func (c *phoneCrowd) send(transport *http.Transport, r pageRequest, viewerID string) error {
	body := viewerIDValue.ReplaceAllLiteralString(r.body, viewerID)
	req, err := http.NewRequestWithContext(c.ctx, r.method, c.visit.origin+r.uri, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Host = r.host
	req.Header = r.header
	res, err := transport.RoundTrip(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != r.status {
		return fmt.Errorf("%s: got %s, want %d", r.uri, res.Status, r.status)
	}
	_, err = io.Copy(io.Discard, res.Body)
	return err
}
