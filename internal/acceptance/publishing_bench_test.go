//go:build linux

package acceptance

import (
	"context"
	"flag"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/peertube"
	"shoal/internal/testkit/recordings"
	"shoal/internal/testkit/testenv"
)

var (
	publishBytes = flag.Int64("publish-bytes", 4e9, "size of the replay in TestPublishingBudget")
	publishLive  = flag.Duration("publish-live", 40*time.Second, "length of the stream in TestPublishingBudget")
)

// TestPublishingBudget uploads a large replay over loopback and measures the memory. It then uploads
// it over a line of 5 Mbit/s, while a stream of 3 Mbit/s goes live on the same account.
//
//shoal:test delivery
func TestPublishingBudget(t *testing.T) {
	if !testenv.Bench() {
		t.Skip("runs in the bench suite")
	}
	network := testnet.New(t, 1)
	board, remote := network.NAT(t, "board"), network.Host(t, "peertube")
	board.UseCUBIC(t)
	network.SetBetween(board, remote, testnet.Rule{Delay: 20 * time.Millisecond, Rate: 5e6})
	machines := &netCluster{&cluster{t: t}, network, []*testnet.Host{board}}
	h := logInAsRoot(t, machines.start(0, node.Options{}))
	replay := h.recordAtOnce(board, "All day")
	near := startStandInOn(t, board, peertube.State{RateWindow: 10 * time.Second})
	p := h.connectDestination(near.login())
	h.node.Stop()
	enlargeRecording(t, h.node.Data, *publishBytes)
	h.node = machines.start(0, node.Options{Data: h.node.Data})
	h.Account = h.At(h.node) // a login would raise the baseline by hashing a password
	p.measureUploadMemory(near, replay)
	p.mustCall("DELETE", p.path, nil, nil)

	service := startRTMPService(t, remote, remote.Addr)
	far := startStandInOn(t, remote, peertube.State{RateWindow: 10 * time.Second, RTMP: service.url})
	p = h.connectDestination(far.login())
	stream, in := p.createLive("Concert", nil)
	p.switchLive(stream.UUID, true)
	p.await(stream.UUID, "waiting")
	var key string
	far.Do(func(s *peertube.State) { key = s.Videos[0].StreamKey })
	source := noisyClip(t, "3M")
	p.act("publish", replay)
	p.waitFor("a full line", func() bool { return network.Traffic(board, remote).Bytes > 1e6 })

	live := encoder.Publisher{URL: h.node.Server() + "/" + in.Key, Source: source.Loop(), Mark: true}
	var encoding sync.WaitGroup
	t.Cleanup(encoding.Wait)
	encoding.Go(func() { _ = board.Do(func() { t.Log("the encoder stopped:", live.Run(t.Context())) }) })
	p.await(stream.UUID, "running")
	start, before := time.Now(), network.Traffic(board, remote).Bytes
	var longestLag time.Duration
	for time.Since(start) < *publishLive {
		pause(t.Context(), 700*time.Millisecond)
		now, marks := time.Now(), service.frames(key)
		longestLag = max(longestLag, now.Sub(marks[len(marks)-1].Sent))
	}
	lineRate := 8 * float64(network.Traffic(board, remote).Bytes-before) / time.Since(start).Seconds()
	streamRate := 8 * encodedBytes(source, time.Second)
	t.Logf("the line carried %.2f Mbit/s, of which the stream is %.2f; it lagged by at most %v", lineRate/1e6, streamRate/1e6, longestLag)
	service.checkWhole(key)
	p.await(replay, "uploading")
	if longestLag > time.Second || lineRate < streamRate+0.5e6 {
		t.Error("want a lag of at most 1 s, and 0.5 Mbit/s besides the stream")
	}
}

func (p *publisherSite) measureUploadMemory(tube standIn, replay string) {
	p.await(replay, "absent")
	before, err := p.node.Memory()
	assert.NoError(p.T, err)
	peak, start := before, time.Now()
	ctx, stop := context.WithCancel(p.Context())
	defer stop()
	var sampling sync.WaitGroup
	sampling.Go(func() {
		for range retry.Poll(ctx, 20*time.Millisecond) {
			now, _ := p.node.Memory()
			peak = max(peak, now)
		}
	})
	p.act("publish", replay)
	p.await(replay, "published")
	stop()
	sampling.Wait()
	tube.Do(func(s *peertube.State) {
		p.Logf("%d bytes in %v added %.1f MB to %.1f MB", s.Received, time.Since(start), float64(peak-before)/1e6, float64(before)/1e6)
		if s.Received < *publishBytes || peak-before > 16e6 {
			p.Errorf("want %d bytes and at most 16 MB", *publishBytes)
		}
	})
}

// enlargeRecording replaces a stopped node's only recording with one of 6 Mbit/s and at least size bytes.
func enlargeRecording(t *testing.T, data string, size int64) {
	const fillerBytes = 30_000
	dirs, _ := filepath.Glob(filepath.Join(data, "recordings", "*-*-*-*"))
	if len(dirs) != 1 {
		t.Fatalf("recordings: %q", dirs)
	}
	assert.NoError(t, os.RemoveAll(dirs[0]))
	length := time.Duration(size/fillerBytes) * time.Second / 25
	assert.NoError(t, recordings.Write(t.Context(), dirs[0], encoder.Until(length)(inflatedClip(t, fillerBytes).Loop())))
}
