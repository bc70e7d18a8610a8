//go:build linux

//shoal:test playback delivery

package acceptance

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"shoal/internal/simulate/encoder"
	benchviewer "shoal/internal/simulate/viewer"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
	"shoal/internal/testkit/testenv"
)

// TestPhoneRush lets 300 simulated phones open the watch page within 10 s, while the server has a
// quarter of a core. Each repeats the requests that Chromium has made with an empty cache.
func TestPhoneRush(t *testing.T) {
	if !testenv.Bench() {
		t.Skip("runs in make bench")
	}
	clip := paddedClip(t, 8*time.Second, 900) // 1 Mbit/s with audio
	for _, scheme := range []string{"http", "https"} {
		t.Run(scheme, func(t *testing.T) {
			o := moqOptions("--moq.max-connections", "1000", "--https", "127.0.0.1:0", "--tls.local-ca", "--tls.hosts", "127.0.0.1")
			o.Env = []string{"GOMAXPROCS=1"}
			h := newSite(t, o)
			id := h.node.ID("stage")
			runPublisher(t, &encoder.Publisher{URL: h.node.PublishURL("stage"), Source: clip.Loop()})
			h.awaitPlayable(id)
			rush(h, recordVisit(t, scheme+"://"+listenerAddress(t, h.node, scheme), id))
		})
	}
}

func rush(h *site, visit pageVisit) {
	const earlier, phones, within = 10, 300, 10 * time.Second
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(h.Context())
	defer cancel()
	counts, starts := make([]benchviewer.Counters, earlier+phones), make(chan time.Duration, earlier+phones)
	for i := range earlier {
		running.Go(func() { visit.repeat(ctx, h.T, &counts[i], func(time.Duration) {}) })
	}
	time.Sleep(2 * time.Second)
	running.Go(func() { limitCPU(ctx, h.T, h.node.PID(), 0.25) })
	began := time.Now()
	before, _ := h.node.CPU()
	for i := range phones {
		time.Sleep(time.Until(began.Add(within * time.Duration(i) / phones)))
		running.Go(func() { visit.repeat(ctx, h.T, &counts[earlier+i], func(d time.Duration) { starts <- d }) })
	}
	time.Sleep(within)
	after, _ := h.node.CPU()
	var times []time.Duration
	for len(starts) > 0 {
		times = append(times, <-starts)
	}
	slices.Sort(times)
	pauses := func(counts []benchviewer.Counters) (n int64) {
		for i := range counts {
			n += counts[i].Stalls.Load()
		}
		return n
	}
	h.Logf("%d phones play, the median after %v; %v of CPU in %v; pauses over 0.4 s: %d for earlier viewers, %d for the phones",
		len(times), ms(paint.Percentile(times, 50)), after-before, ms(time.Since(began)), pauses(counts[:earlier]), pauses(counts[earlier:]))
	testenv.Within(h.T, "the slowest start", paint.Percentile(times, 100), 5*time.Second)
	if len(times) < phones || pauses(counts[:earlier]) > 0 {
		h.Error("want every phone to play, and no pause for the earlier viewers")
	}
}

// limitCPU stops a process whenever it has used more than its share of a core, until ctx ends.
func limitCPU(ctx context.Context, t *testing.T, pid int, share float64) {
	defer func() { _ = unix.Kill(pid, unix.SIGCONT) }()
	used := func() float64 {
		var ts unix.Timespec
		if err := unix.ClockGettime(int32(^pid<<3|2), &ts); err != nil { // as clock_getcpuclockid(3) does
			t.Error(err)
		}
		return time.Duration(ts.Nano()).Seconds()
	}
	const period = 0.1 // s, for which unused time is kept, as in a cgroup
	for credit, before, at := 0.0, used(), time.Now(); ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
		after, now, signal := used(), time.Now(), unix.SIGCONT
		if credit = min(credit+share*now.Sub(at).Seconds()-(after-before), share*period); credit < 0 {
			signal = unix.SIGSTOP
		}
		_, before, at = unix.Kill(pid, signal), after, now
	}
}

// pageVisit holds the URLs that a watch page loads before and after its scripts run.
type pageVisit struct {
	page, socket string
	first, later []string
}

func recordVisit(t *testing.T, origin, id string) pageVisit {
	v := pageVisit{page: origin + "/w/" + id, socket: "ws" + origin[len("http"):] + "/moq/" + id + "?heartbeat=1&start=1&jitter=1&early=1"}
	p := browser.StartLowCPU(t, "no-proxy-server", "ignore-certificate-errors").Open(t, smallWindow)
	openOver(t, p, v.page+"?transport=websocket", "WebSocket")
	awaitProgress(p, 8)
	urls := func(comparison string) []string {
		return browser.Eval[[]string](p, `performance.getEntriesByType('resource')
			.filter(r => r.startTime `+comparison+` performance.getEntriesByType('navigation')[0].domInteractive).map(r => r.name)`)
	}
	v.first, v.later = urls("<="), urls(">")
	p.Goto("about:blank")
	t.Log(strings.ReplaceAll(fmt.Sprint("requests: ", v.first, v.later), origin, ""))
	return v
}

// repeat watches until ctx ends. It calls back when it has the scripts and a second of media.
func (v pageVisit) repeat(ctx context.Context, t *testing.T, counts *benchviewer.Counters, playing func(time.Duration)) {
	config := &tls.Config{InsecureSkipVerify: true, ClientSessionCache: tls.NewLRUClientSessionCache(1)}
	transport := &http.Transport{TLSClientConfig: config.Clone(), ForceAttemptHTTP2: true, MaxConnsPerHost: 6, MaxIdleConnsPerHost: 6}
	defer transport.CloseIdleConnections()
	load := func(urls ...string) {
		var requests sync.WaitGroup
		for _, url := range urls {
			requests.Go(func() {
				if err := requestAsPage(ctx, transport, url); err != nil && ctx.Err() == nil {
					t.Error(err)
				}
			})
		}
		requests.Wait()
	}
	began := time.Now()
	load(v.page)
	load(v.first...)
	counts.On()
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { load(v.later...) })
	running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			if counts.Bytes.Load() >= 1e6/8 {
				playing(time.Since(began))
				return
			}
		}
	})
	push := benchviewer.Push{URL: v.socket, TLS: config, Backlog: 1100 * time.Millisecond, Counts: counts}
	if err := push.Run(ctx); err != nil {
		t.Error(err)
	}
}

func requestAsPage(ctx context.Context, transport *http.Transport, url string) error {
	method, body := http.MethodGet, ""
	if strings.HasSuffix(url, "/views") {
		method, body = http.MethodPost, fmt.Sprintf(`{"currentTime":1,"transport":"websocket","sessionId":%q}`, rand.Text())
	}
	req, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header = http.Header{"Accept-Encoding": {"gzip"}, "Content-Type": {"application/json"}}
	res, err := transport.RoundTrip(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode >= http.StatusBadRequest {
		return fmt.Errorf("%s: %s", url, res.Status)
	}
	_, err = io.Copy(io.Discard, res.Body)
	return err
}
