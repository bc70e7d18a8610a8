//go:build linux

//shoal:test playback delivery

package acceptance

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/testenv"
)

var (
	linkDuration = flag.Duration("links", 3*time.Minute, "how long TestViewerLinks plays")
	linkStarts   = flag.Int("link-starts", 5, "how often TestViewerLinks opens each page")
	linkQuery    = flag.String("link-query", "", "query of Shoal's page in TestViewerLinks, such as ?transport=whep")
)

// TestViewerLinks compares the watch page with MediaMTX's LL-HLS page on four kinds of link.
func TestViewerLinks(t *testing.T) {
	if !testenv.Bench() {
		t.Skip("runs in make bench; TestMobileLink is the short form")
	}
	s := newLinkSite(t, 32*time.Second) // a whole number of audio frames
	s.shoal.page += *linkQuery
	streams := []linkStream{s.shoal, s.startMediaMTX(t)}
	time.Sleep(8 * time.Second) // until both have a few segments
	links := []viewerLink{cleanViewerLink, wifiViewerLink, mobileViewerLink, distantViewerLink}
	t.Run("start", func(t *testing.T) {
		for _, link := range links {
			t.Run(link.name, func(t *testing.T) { compareStarts(t, s.viewer(t, link), streams) })
		}
	})
	t.Run("play", func(t *testing.T) {
		var viewers sync.WaitGroup
		var starting sync.Mutex // one browser at a time
		for _, stream := range streams {
			for i, link := range links {
				viewers.Go(func() {
					t.Run(link.name+"-"+stream.server, func(t *testing.T) {
						starting.Lock()
						started := sync.OnceFunc(starting.Unlock)
						defer started()
						p, _ := openPainted(t, s.viewer(t, link), stream.page)
						started()
						s.measurePlayback(t, p, stream, link)
					})
				})
				if i%2 == 1 {
					viewers.Wait() // more than two browsers can saturate two cores
				}
			}
		}
	})
}

// startMediaMTX serves the clip with MediaMTX's default LL-HLS settings.
func (s *linkSite) startMediaMTX(t *testing.T) linkStream {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader) // cannot fail
	template, file := &x509.Certificate{NotAfter: time.Now().Add(time.Hour)}, filepath.Join(t.TempDir(), "tls.pem")
	certificate, certErr := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	private, keyErr := x509.MarshalPKCS8PrivateKey(key)
	text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})...)
	config := filepath.Join(t.TempDir(), "mediamtx.yml")
	err := errors.Join(certErr, keyErr, os.WriteFile(config, []byte("paths: {all_others: {}}"), 0o600), os.WriteFile(file, text, 0o600))
	assert.NoError(t, err)
	cmd := exec.Command(testenv.Program(t, "nsenter"), "--net="+s.host.Namespace(), testenv.Program(t, "mediamtx"), config)
	cmd.Dir = t.TempDir()
	cmd.Env = []string{
		"MTX_WEBRTC=no", "MTX_MOQ=no", "MTX_HLSALWAYSREMUX=yes",
		"MTX_HLSENCRYPTION=yes", "MTX_HLSSERVERCERT=" + file, "MTX_HLSSERVERKEY=" + file,
	}
	foreign.Start(t, cmd, func() (ready bool) {
		return s.host.Do(func() { ready = foreign.ListeningProbe("127.0.0.1:8888")() }) == nil && ready
	}, waitTimeout)
	return linkStream{"MediaMTX", "https://" + s.host.Addr.String() + ":8888/live/stage/", s.publish(t, "rtmp://127.0.0.1:1935/live/stage")}
}

// openPainted opens a page with an empty cache, and returns how long its first frame took.
func openPainted(t *testing.T, b *browser.Browser, url string, scripts ...string) (*browser.Page, time.Duration) {
	p := b.Open(t, smallWindow)
	p.IgnoreRequests()
	p.AddInitScript(recordEvents)
	for _, script := range scripts {
		p.AddInitScript(script)
	}
	paint.WatchFromStart(p)
	p.Goto(url)
	p.Wait(2*waitTimeout, `window.paintSeen?.frames.length > 0`)
	return p, time.Duration(browser.Eval[float64](p, `paintSeen.frames[0][1] - performance.timeOrigin`)) * time.Millisecond
}

func compareStarts(t *testing.T, b *browser.Browser, streams []linkStream) {
	var times [2][]time.Duration
	for range *linkStarts {
		for i, stream := range streams {
			t.Run(stream.server, func(t *testing.T) {
				p, took := openPainted(t, b, stream.page)
				times[i] = append(times[i], took)
				slices.Sort(times[i])
				t.Log(took, browser.Eval[[]string](p, `[Math.round(performance.getEntriesByType('navigation')[0].responseEnd) + ' HTML', ...events]`))
			})
		}
	}
	t.Logf("first frame: Shoal %v, MediaMTX %v", times[0], times[1])
	testenv.Within(t, "the first frame (median)", paint.Percentile(times[0], 50), paint.Percentile(times[1], 50)*7/10)
}

// measurePlayback counts gaps of over 0.25 s between painted frames. Latency is measured after the
// first third.
func (s *linkSite) measurePlayback(t *testing.T, p *browser.Page, stream linkStream, link viewerLink) {
	time.Sleep(*linkDuration)
	end := time.Now()
	frames := paint.Read(p).Frames
	var frozen time.Duration
	var freezes []string
	var latencies []time.Duration
	early := 0
	for i, f := range frames {
		next, offset := end, f.At.Sub(frames[0].At)
		if i+1 < len(frames) {
			next = frames[i+1].At
		}
		if gap := next.Sub(f.At); gap > 250*time.Millisecond {
			frozen, freezes = frozen+gap, append(freezes, fmt.Sprint(ms(gap), " at ", ms(offset)))
			if offset < 30*time.Second {
				early++
			}
		}
		if offset > *linkDuration/3 {
			latencies = append(latencies, stream.sent.loopedLatency(f, int(s.period.Seconds())*linkFrameRate))
		}
	}
	slices.Sort(latencies)
	total, latency := end.Sub(frames[0].At), paint.Percentile(latencies, 50)
	t.Logf("%s on %s: %.2f%% frozen, %d freezes in the first 30 s, latency %v, %d of %.0f frames seen", stream.server, link.name,
		100*frozen.Seconds()/total.Seconds(), early, ms(latency), len(frames), total.Seconds()*linkFrameRate)
	if stream != s.shoal {
		return
	}
	t.Logf("freezes %q\n%v\n%s", freezes, browser.Eval[[]string](p, `events`),
		browser.Eval[string](p, playsOver("")+`, document.querySelector('#player-panel dl').textContent`))
	testenv.Within(t, "the time frozen", frozen, total/200)
	testenv.Within(t, "the latency (median)", latency, link.maxLatency)
	if early > 1 {
		t.Errorf("%d freezes in the first 30 s, want at most one", early)
	}
}

// loopedLatency returns the time since a frame of a looped clip was last sent.
func (s *sendTimes) loopedLatency(f paint.Frame, clipFrames int) (latency time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for n := f.Number; n < len(s.at) && s.at[n].Before(f.At); n += clipFrames {
		latency = f.At.Sub(s.at[n])
	}
	return latency
}
