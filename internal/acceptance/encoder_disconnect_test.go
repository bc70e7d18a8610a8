//go:build linux

package acceptance

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"shoal/internal/network/rtmp"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/hlscheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// liveFixture is one stream on one node, with ffmpeg as its encoder.
type liveFixture struct {
	*testing.T
	node *node.Node
	live string
}

func newLiveFixture(t *testing.T, args ...string) *liveFixture {
	t.Helper()
	clip(t, "25") // encode before any timeout starts
	return &liveFixture{t, node.Start(t, node.Options{Lives: []string{"stage"}, Args: args}), "stage"}
}

// startEncoder starts ffmpeg and waits until the stream has new media.
func (s *liveFixture) startEncoder(name string) *program {
	s.Helper()
	p, err := startFFmpeg(s.T, name, s.node.PublishURL(s.live))
	assert.NoError(s, err)
	s.awaitState(node.OnAir)
	if _, err := s.node.AwaitFile(waitContext(s.T), s.live, "master.m3u8"); err != nil {
		s.Fatalf("%v\nencoder output: %s\nnode log: %s", err, p.output(), s.node.Log())
	}
	return p
}

func (s *liveFixture) awaitState(want node.State) {
	s.Helper()
	if err := s.node.AwaitState(waitContext(s.T), s.live, want); err != nil {
		s.Fatalf("%v\n%s", err, s.node.Log())
	}
}

// startHLSCheck runs hlscheck in the background. The returned function waits for its report.
func (s *liveFixture) startHLSCheck(length time.Duration) (report func() *hlscheck.Report) {
	return s.followUntil(length, nil)
}

// followUntilReport follows the stream until the returned function is called.
func (s *liveFixture) followUntilReport() (report func() *hlscheck.Report) {
	stop := make(chan struct{})
	wait := s.followUntil(time.Hour, stop)
	return func() *hlscheck.Report {
		s.Helper()
		close(stop)
		return wait()
	}
}

func (s *liveFixture) followUntil(length time.Duration, stop <-chan struct{}) (report func() *hlscheck.Report) {
	ctx, cancel := context.WithCancel(s.Context())
	var r *hlscheck.Report
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		r, err = hlscheck.Follow(ctx, s.node.HLS(s.live, "master.m3u8"), hlscheck.Options{
			Duration: length, Stop: stop, Tolerance: *tolerance, AllowStalls: true, AllowTrackChanges: true,
		})
	}()
	s.Cleanup(func() {
		cancel()
		<-done
	})
	return func() *hlscheck.Report {
		s.Helper()
		<-done
		if err != nil {
			s.Fatalf("follow: %v\n%v\n%s", err, r, s.node.Log())
		}
		if len(r.Violations) > 0 {
			s.Errorf("HLS violations:\n%v", r)
		}
		return r
	}
}

// playlist holds the properties of a media playlist that the tests check.
type playlist struct {
	first, next uint64 // sequence numbers of the first segment and the first incomplete one
	breaks      int    // EXT-X-DISCONTINUITY
	ended       bool
	text        string
}

var sequence = regexp.MustCompile(`#EXT-X-MEDIA-SEQUENCE:(\d+)`)

func (s *liveFixture) playlist() playlist {
	s.Helper()
	text, err := s.node.AwaitFile(waitContext(s.T), s.live, "main.m3u8")
	assert.NoError(s, err)
	p := playlist{text: string(text)}
	m := sequence.FindStringSubmatch(p.text)
	if m == nil {
		s.Fatalf("the playlist has no media sequence number:\n%s", p.text)
	}
	p.first, err = strconv.ParseUint(m[1], 10, 64)
	assert.NoError(s, err)
	p.next = p.first + uint64(strings.Count(p.text, "#EXTINF:"))
	p.breaks = strings.Count(p.text, "#EXT-X-DISCONTINUITY\n")
	p.ended = strings.Contains(p.text, "#EXT-X-ENDLIST")
	return p
}

// awaitSegments waits until the given number of segments are complete.
func (s *liveFixture) awaitSegments(segment uint64) playlist {
	s.Helper()
	return s.awaitPlaylist(fmt.Sprintf("segment %d", segment), func(p playlist) bool { return p.next > segment })
}

func (s *liveFixture) awaitPlaylist(what string, match func(playlist) bool) playlist {
	s.Helper()
	ctx := waitContext(s.T)
	look := time.NewTicker(50 * time.Millisecond)
	defer look.Stop()
	for {
		p := s.playlist()
		if match(p) {
			return p
		}
		select {
		case <-look.C:
		case <-ctx.Done():
			s.Fatalf("timed out waiting for the playlist to show %s:\n%s\n%s", what, p.text, s.node.Log())
		}
	}
}

// awaitMetric waits until a metric has a value. Some connection events are counted only on close.
func (s *liveFixture) awaitMetric(want float64, metric string, labels ...string) {
	s.Helper()
	ctx := waitContext(s.T)
	look := time.NewTicker(50 * time.Millisecond)
	defer look.Stop()
	for {
		got, err := s.node.Metric(ctx, metric, labels...)
		if err == nil && got == want {
			return
		}
		select {
		case <-look.C:
		case <-ctx.Done():
			s.Fatalf("%s%q is %v (%v), want %v", metric, labels, got, err, want)
		}
	}
}

// TestEncoderReconnects kills an encoder and restarts it within the grace period. The URL, the
// sequence numbers and the playlist must continue.
func TestEncoderReconnects(t *testing.T) {
	parallel(t, 10*time.Second)
	s := newLiveFixture(t)
	first := s.startEncoder("25")
	report := s.followUntilReport()
	s.awaitSegments(1)
	assert.NoError(t, first.stop(syscall.SIGKILL))
	s.awaitState(node.Interrupted)
	before := s.playlist()
	if before.ended {
		t.Errorf("the stream ended when the connection dropped:\n%s", before.text)
	}
	s.startEncoder("25")
	after := s.awaitSegments(before.next + 1)
	if after.breaks != 1 || after.first > before.next {
		t.Errorf("the playlist does not continue with a discontinuity:\n%s\nbefore:\n%s", after.text, before.text)
	}
	if r := report(); r.Renditions["main.m3u8"].Discontinuities != 1 || r.Ended {
		t.Errorf("HLS report across the reconnection:\n%v", r)
	}
	s.awaitMetric(1, "shoal_ingest_departures_total", "departure", "lost")
	s.awaitMetric(1, "shoal_broadcast_lives")
}

// TestEncoderStopsCleanly checks that a clean disconnect ends the stream at once, and that it can
// restart at the same URL.
func TestEncoderStopsCleanly(t *testing.T) {
	parallel(t, 10*time.Second)
	s := newLiveFixture(t)
	first := s.startEncoder("25")
	report := s.startHLSCheck(time.Minute)
	s.awaitSegments(1)
	assert.NoError(t, first.stop(syscall.SIGINT))
	s.awaitState(node.Ended)
	before := s.playlist()
	if !before.ended {
		t.Errorf("the playlist has not ended:\n%s", before.text)
	}
	if r := report(); !r.Ended {
		t.Errorf("hlscheck did not see the stream end:\n%v", r)
	}
	s.startEncoder("50")
	after := s.awaitSegments(before.next)
	if after.ended || after.first < before.next {
		t.Errorf("the playlist did not restart without the previous broadcast:\n%s", after.text)
	}
	s.awaitMetric(1, "shoal_ingest_departures_total", "departure", "goodbye")
}

// TestGracePeriodExpires checks that a stream ends if its encoder does not reconnect.
func TestGracePeriodExpires(t *testing.T) {
	parallel(t, 10*time.Second)
	s := newLiveFixture(t, "--broadcast.grace", "2s")
	first := s.startEncoder("25")
	report := s.startHLSCheck(time.Minute)
	s.awaitSegments(0)
	assert.NoError(t, first.stop(syscall.SIGKILL))
	s.awaitState(node.Interrupted)
	s.awaitState(node.Ended)
	if r := report(); !r.Ended {
		t.Errorf("hlscheck did not see the stream end:\n%v", r)
	}
}

// TestEncoderRefused checks that an encoder is refused with a reason if its key is wrong or in use,
// and that the running stream is unaffected.
func TestEncoderRefused(t *testing.T) {
	parallel(t, 10*time.Second)
	s := newLiveFixture(t)
	s.startEncoder("25")
	report := s.followUntilReport()
	const wrong = "a-key-that-nobody-has"
	for _, tt := range []struct {
		to, code, reason string
	}{
		{s.node.Server() + "/" + wrong, "NetStream.Publish.Denied", "unknown_key"},
		{s.node.PublishURL(s.live), "NetStream.Publish.BadName", "key_in_use"},
	} {
		t.Run(tt.reason, func(t *testing.T) {
			p, err := startFFmpeg(t, "25", tt.to)
			assert.NoError(t, err)
			select {
			case <-p.ended:
				if p.err == nil {
					t.Errorf("ffmpeg was accepted: %s", p.output())
				}
			case <-time.After(waitTimeout):
				t.Fatal("ffmpeg is still publishing")
			}
			builtin := &encoder.Publisher{URL: tt.to, Source: clip(t, "25").Loop()}
			var refusal *rtmp.RefusedError
			if err := builtin.Run(t.Context()); !errors.As(err, &refusal) || refusal.Code != tt.code || refusal.Description == "" {
				t.Errorf("built-in encoder: got %v, want %s and a reason", err, tt.code)
			}
			(&liveFixture{t, s.node, s.live}).awaitMetric(2, "shoal_ingest_refused_total", "reason", tt.reason)
		})
	}
	if log := s.node.Log(); strings.Contains(log, wrong) || strings.Contains(log, s.node.Key(s.live)) {
		t.Errorf("a stream key is in the log:\n%s", log)
	}
	s.awaitSegments(s.playlist().next)
	if r := report(); r.Ended || r.Renditions["main.m3u8"].Discontinuities != 0 {
		t.Errorf("the running stream was interrupted:\n%v", r)
	}
}

// TestEncoderFreezes suspends ffmpeg for longer than a blocking request is held. It then either
// sends its backlog or, if the node has dropped it, reconnects. The stream must continue in both
// cases.
func TestEncoderFreezes(t *testing.T) {
	parallel(t, 20*time.Second)
	s := newLiveFixture(t)
	first := s.startEncoder("25")
	report := s.followUntilReport()
	s.awaitSegments(1)
	first.signal(syscall.SIGSTOP)
	pause(t.Context(), testenv.Scale(8*time.Second, 20*time.Second))
	before := s.playlist()
	if before.ended {
		t.Errorf("the stream ended while its encoder was frozen:\n%s", before.text)
	}
	first.signal(syscall.SIGCONT)
	select {
	case <-first.ended:
		t.Logf("the node disconnected ffmpeg: %s", first.output())
		s.startEncoder("25")
	case <-time.After(time.Second):
	}
	after := s.awaitSegments(before.next + 1)
	if after.ended || after.breaks > 1 {
		t.Errorf("the stream did not continue:\n%s", after.text)
	}
	report()
	t.Logf("%d discontinuities", after.breaks)
}
