//go:build linux

//shoal:test playback delivery

package acceptance

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"time"

	benchviewer "shoal/internal/simulate/viewer"
	"shoal/internal/sys/proc"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser/paint"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/testenv"
)

const (
	lineCopies      = 5
	arrivalInterval = 2400 * time.Millisecond // fifty viewers in two minutes
	churnInterval   = 5 * arrivalInterval     // a tenth of fifty in a minute
	// quietViewers fit on the line without sharing.
	quietViewers = 3
	// These are the track IDs that a node assigns.
	homeVideoTrack = 1
	homeAudioTrack = 2
)

// homeAudience is an opened home line with a stream, and its viewers on the Internet.
type homeAudience struct {
	*homeLine
	stream, playlists          string
	roots                      *x509.CertPool
	isStation                  bool
	pushHoldBack, meshHoldBack time.Duration
	halfway                    func() // if set, it is called when half of the viewers have arrived
	firstBrowser               *browserViewer

	source  arrivalLog // a viewer on the board itself
	sent    *sendTimes
	counts  meshCounts
	hosts   []*testnet.Host
	present []*audienceMember
	results []experience
}

// audienceMember is a viewer who has arrived.
type audienceMember struct {
	host      *testnet.Host
	isBrowser bool
	hasPlayed func() bool
	// leave stops the viewer, and returns what it saw until the end.
	leave func(end time.Time) experience
}

// audienceSize describes a run. The viewers with the given numbers are browsers.
type audienceSize struct {
	viewers, replaced int
	browsers          []int
}

func chooseAudience() audienceSize {
	if testenv.Bench() {
		return audienceSize{viewers: 50, replaced: 10, browsers: []int{0, 21, 44}}
	}
	return audienceSize{viewers: 10, replaced: 1, browsers: []int{0}}
}

// length returns an upper bound for the duration of the run.
func (s audienceSize) length() time.Duration {
	return time.Minute + time.Duration(s.viewers)*arrivalInterval + time.Duration(s.replaced)*churnInterval
}

// TestHomeLineAudience serves a video to ten times the audience that the line could carry. The board has
// its default settings. Outside make bench, the audience is twice that size.
func TestHomeLineAudience(t *testing.T) {
	size := chooseAudience()
	if !testenv.Bench() {
		runLast(t)
	}
	clip := noisyPaintClip(t, 600, size.length())
	a := openHomeAudience(t)
	a.pushHoldBack, a.meshHoldBack = 500*time.Millisecond, 2200*time.Millisecond
	stream, in := logInAsRoot(t, a.board).createLive("Concert", nil)
	a.run(size, stream.UUID, func() {
		a.sent = publishFrom(t, a.router.Inside, a.board.Server()+"/"+in.Key, clip)
	})
}

func openHomeAudience(t *testing.T) *homeAudience {
	a := &homeAudience{homeLine: newHomeLine(t, usualLifetime), roots: x509.NewCertPool()}
	a.source.track = homeVideoTrack
	a.roots.AddCert(a.outside.Issuer)
	a.startUPnP("enable_natpmp=yes")
	a.startBoard()
	p := a.openPage(a.startBrowser(a.router.Inside, homeGateway))
	p.openLine()
	p.Goto("about:blank")
	return a
}

// run lets the audience come and go, and checks what it saw. It calls start once the hosts are ready.
func (a *homeAudience) run(size audienceSize, stream string, start func()) {
	a.stream, a.playlists = stream, "/static/streaming-playlists/hls/"+stream+"/"
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // this process runs all Go viewers and the network
	browsers := map[int]*browserViewer{}
	for i := range size.viewers + size.replaced {
		host := a.network.NAT(a, fmt.Sprint("viewer ", i))
		a.network.LimitUplink(host, []int64{10e6, 5e6, 2e6}[i%3])
		a.hosts = append(a.hosts, host)
		if slices.Contains(size.browsers, i) {
			browsers[i] = a.newBrowserViewer(host, canUpload(i))
		}
	}
	a.network.All(testnet.Rule{Delay: 15 * time.Millisecond})
	start()
	a.watchOnBoard()
	arrive := func(i int) {
		if b := browsers[i]; b != nil {
			a.present = append(a.present, b.arrive())
		} else {
			a.present = append(a.present, a.startGoViewer(a.hosts[i], canUpload(i)))
		}
	}

	arrive(0)
	a.firstBrowser = browsers[0]
	a.firstBrowser.awaitPlaying()
	if testenv.Bench() {
		// The page's late downloads would add a fifth to a copy of a station, and so to the line.
		time.Sleep(5 * time.Second)
	}
	oneCopy := a.lineRate(4 * time.Second)
	a.network.LimitUplink(a.router.Host, lineCopies*oneCopy)
	a.Logf("a viewer costs %d kbit/s", oneCopy/1000)
	for i := 1; i < quietViewers; i++ {
		arrive(i)
		time.Sleep(arrivalInterval)
	}
	a.Logf("the first viewers cost %d kbit/s each", a.lineRate(testenv.Scale(2*time.Second, 20*time.Second))/quietViewers/1000)
	if packets := bytesSent(a.network, a.hosts, a.hosts) + a.network.NATDrops(); packets > 0 {
		a.Errorf("%d viewers have sent each other packets", quietViewers)
	}

	random := rand.New(rand.NewPCG(testenv.Seed(a, 1), 0))
	// Departures begin halfway through the arrivals, and continue after them.
	arrived, replaced := quietViewers, 0
	for step := quietViewers; arrived < len(a.hosts); step++ {
		if step < size.viewers {
			arrive(arrived)
			arrived++
		}
		if step == size.viewers/2 && a.halfway != nil {
			a.halfway()
		}
		if step > size.viewers/2 && step%int(churnInterval/arrivalInterval) == 0 && replaced < size.replaced {
			a.removeOne(random, replaced%2 == 1)
			arrive(arrived)
			arrived++
			replaced++
		}
		a.logLine(oneCopy)
	}
	a.awaitAudience(oneCopy)
	a.Logf("the page has loaded %d kB", a.firstBrowser.loadedBytes()/1000)
	a.Logf("at the end, the line carries %.1f copies", float64(a.lineRate(churnInterval))/float64(oneCopy))
	for _, b := range browsers {
		if a.isStation && b.hasPlayed() {
			b.expectPresenter()
		}
	}
	// Everyone is judged up to the same moment, because each departure disturbs the others.
	end := time.Now()
	for _, m := range a.present {
		a.results = append(a.results, m.leave(end))
	}
	a.report()
}

// logLine describes the next arrivalInterval.
func (a *homeAudience) logLine(oneCopy int64) {
	sampler := proc.Start(os.Getpid())
	copies := float64(a.lineRate(arrivalInterval)) / float64(oneCopy)
	var status struct{ Line json.RawMessage }
	assert.NoError(a.T, a.root.Call(waitContext(a.T), http.MethodGet, "/api/v1/shoal/capacity", nil, &status))
	usage := sampler.Stop()
	a.Logf("%d viewers: %.1f copies, %s, %.1f busy cores; the board reports %s",
		len(a.present), copies, a.counts.take(), usage.Cores()+usage.OtherCPU, status.Line)
}

// awaitAudience waits until everyone has played, or nobody has started for a while. The report names
// the viewers who are left.
func (a *homeAudience) awaitAudience(oneCopy int64) {
	waiting := slices.Clone(a.present)
	for startedAt := time.Now(); time.Since(startedAt) < waitTimeout; a.logLine(oneCopy) {
		before := len(waiting)
		// A browser does not answer while it waits for its page, so it is asked last.
		onlyBrowsers := !slices.ContainsFunc(waiting, func(m *audienceMember) bool { return !m.isBrowser })
		waiting = slices.DeleteFunc(waiting, func(m *audienceMember) bool {
			return m.isBrowser == onlyBrowsers && m.hasPlayed()
		})
		if len(waiting) == 0 {
			return
		}
		if len(waiting) < before {
			startedAt = time.Now()
		}
	}
}

func canUpload(number int) bool { return number%2 == 0 }

// watchOnBoard records when each chunk is available on the board.
func (a *homeAudience) watchOnBoard() {
	var running sync.WaitGroup
	a.Cleanup(running.Wait)
	a.expect(a.client(a.router.Inside, "", nil), homePlainOrigin+a.playlists+"main.m3u8", http.StatusOK)
	client := benchviewer.Push{
		URL:    "ws://192.168.0.2:8080/moq/" + a.stream,
		Dial:   a.router.Inside.Dial,
		Counts: &benchviewer.Counters{},
		OnData: func(data []byte) { a.source.record(data) },
	}
	running.Go(func() {
		if err := client.Run(a.Context()); err != nil {
			a.Error(err)
		}
	})
}

// lineRate returns the bit rate that leaves the board's router for the viewers during the next period.
func (a *homeAudience) lineRate(period time.Duration) int64 {
	before, start := bytesSent(a.network, []*testnet.Host{a.router.Host}, a.hosts), time.Now()
	time.Sleep(period)
	sent := bytesSent(a.network, []*testnet.Host{a.router.Host}, a.hosts) - before
	return int64(8 * float64(sent) / time.Since(start).Seconds())
}

func (a *homeAudience) startGoViewer(host *testnet.Host, upload bool) *audienceMember {
	v := &goViewer{homeAudience: a, host: host, upload: upload}
	v.track = a.source.track
	arrived, files := time.Now(), a.firstBrowser.loadedFiles()
	ctx, cancel := context.WithCancel(a.Context())
	var running sync.WaitGroup
	a.Cleanup(running.Wait)
	running.Go(func() { v.watch(ctx, files) })
	return &audienceMember{host: host, hasPlayed: v.isPlaying.Load, leave: func(end time.Time) experience {
		cancel()
		running.Wait()
		a.source.mu.Lock()
		defer a.source.mu.Unlock()
		e := v.replay(&a.source, arrived, end)
		e.name = host.Name
		return e
	}}
}

// removeOne makes a random Go viewer leave, either by closing its connections or by losing its line. Viewers
// who have only just arrived stay, and so do those who still wait, whose departure would disturb nobody.
func (a *homeAudience) removeOne(random *rand.Rand, losesLine bool) {
	i := random.IntN(len(a.present) * 2 / 3)
	for a.present[i].isBrowser {
		i++
	}
	if !a.present[i].hasPlayed() {
		playing := slices.IndexFunc(a.present, func(m *audienceMember) bool { return !m.isBrowser && m.hasPlayed() })
		if playing >= 0 {
			i = playing
		}
	}
	m := a.present[i]
	a.present = slices.Delete(a.present, i, i+1)
	if losesLine {
		a.network.Isolate(m.host)
	}
	a.results = append(a.results, m.leave(time.Now()))
}

// report checks that everyone has played. Freezes and delays are enforced only on an idle machine.
func (a *homeAudience) report() {
	var watched, frozen time.Duration
	var waits, delays []time.Duration
	var worst float64
	for _, e := range a.results {
		if e.watched == 0 {
			a.Errorf("%s never played", e.name)
			continue
		}
		watched, frozen = watched+e.watched, frozen+e.frozen
		waits, delays = append(waits, e.wait), append(delays, e.delays...)
		share := 100 * e.frozen.Seconds() / e.watched.Seconds()
		slices.Sort(e.delays)
		worst = max(worst, share)
		if e.frozen > 0 || e.isBrowser {
			a.Logf("%s started after %.1f s, watched %.0f s, was frozen %.2f%% and at most %.2f s behind",
				e.name, e.wait.Seconds(), e.watched.Seconds(), share, paint.Percentile(e.delays, 100).Seconds())
		}
	}
	slices.Sort(waits)
	slices.Sort(delays)
	share := 100 * frozen.Seconds() / watched.Seconds()
	a.Logf("%d of %d viewers played; start after %v (median), %v (longest); frozen %.2f%% (worst viewer %.2f%%); behind %v (median), %v (99th percentile), %v (most)",
		len(waits), len(a.results), paint.Percentile(waits, 50), paint.Percentile(waits, 100), share, worst,
		paint.Percentile(delays, 50), paint.Percentile(delays, 99), paint.Percentile(delays, 100))
	testenv.Within(a, "the delay (99th percentile)", paint.Percentile(delays, 99), 3*time.Second)
	if testenv.Bench() && share >= 1 {
		a.Error("want frozen under 1% of the time")
	}
	if bytesSent(a.network, a.hosts, a.hosts) == 0 {
		a.Error("no viewer has shared")
	}
}
