package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"shoal/internal/simulate/encoder"
	"shoal/internal/simulate/viewer"
	"shoal/internal/sys/proc"
)

const (
	pushRounds = 3
	// fullRateViewers is how many viewers of the usual clip the load generator can handle. A larger
	// audience gets a clip with a lower bit rate, so that the total stays the same.
	fullRateViewers = 1000
	// memoryTargetViewers is the smallest audience to which the memory target applies. With
	// fewer viewers, the node's own fluctuations dominate.
	memoryTargetViewers = 3000
	// maxMediaMTXViewers is the largest audience for measuring MediaMTX, which saturates a core
	// with only a few more viewers.
	maxMediaMTXViewers = 150
	// floorTarget limits what the viewers cost the node, relative to the floor. The floor is a
	// minimal server that does nothing but write the same number of bytes to each viewer.
	floorTarget = 1.9
	// pushBaseline is the earlier release that serves as the baseline for WebTransport.
	pushBaseline = "9f09750f"
)

// pushCase is a transport over which push (moq-lite) viewers connect. The scheme field is the
// node's URL scheme (see viewer.Push). The floor field is the URL scheme of the minimal comparison
// server (see floorCommand).
type pushCase struct {
	name, scheme, floor string
	env                 []string // environment variables for the servers
	audiences           []int    // viewer counts to measure, unless -viewers is set
}

var pushCases = []pushCase{
	{"http", "ws", "tcp", nil, []int{maxMediaMTXViewers, 1000, memoryTargetViewers}},
	{"https", "wss", "tls", nil, []int{maxMediaMTXViewers, 1000}},
	// This case runs without AES instructions, as on a Raspberry Pi 4.
	{"https-no-aes", "wss", "tls", []string{"GODEBUG=cpu.aes=off"}, []int{maxMediaMTXViewers, 1000}},
	{"webtransport", "https", "", nil, []int{100}},
}

// pushRun holds what the measurements of the push section share.
//
// "Push" is playback over moq-lite, in which the server sends media without a request for each
// part. The node is compared with two other servers. The "floor" only writes bytes to each viewer,
// so it shows the lowest possible cost. A "peer" is another real server: MediaMTX or an earlier
// release.
type pushRun struct {
	*bench
	viewers int
	clip    *encoder.Clip
	pemFile string
	client  *tls.Config
}

// push measures moq-lite playback. It alternates those measurements with measurements of the floor
// server (see floorCommand), MediaMTX and an earlier release.
func (b *bench) push(ctx context.Context) (err error) {
	r := &pushRun{bench: b, pemFile: filepath.Join(b.dir, "push.pem")}
	if r.client, err = writeCertificate(r.pemFile, net.IP{127, 0, 0, 1}); err != nil {
		return fmt.Errorf("create certificate: %w", err)
	}
	var failures []error
	for name := range strings.SplitSeq(b.opt.push, ",") {
		i := slices.IndexFunc(pushCases, func(c pushCase) bool { return c.name == name })
		if i < 0 {
			return fmt.Errorf("unknown connection %q in -push; use -h to list them", name)
		}
		audiences := pushCases[i].audiences
		if b.opt.viewers > 0 {
			audiences = []int{b.opt.viewers}
		}
		for _, viewers := range audiences {
			r.viewers = viewers
			if err := r.measureCase(ctx, pushCases[i]); err != nil {
				failures = append(failures, fmt.Errorf("%s, %d viewers: %w", name, r.viewers, err))
			}
		}
	}
	return errors.Join(failures...)
}

// measureCase measures one transport with r.viewers viewers, for several rounds, and reports the
// medians.
func (r *pushRun) measureCase(ctx context.Context, c pushCase) (err error) {
	r.clip = r.bench.clip
	if r.viewers > fullRateViewers {
		if r.clip, err = r.loadClip(ctx, viewerVideoKbps*fullRateViewers/r.viewers); err != nil {
			return err
		}
	}
	peer, err := r.peer(ctx, c)
	if err != nil {
		return err
	}
	results := pushResults{delivered: 1} // the rounds can only lower it
	for range min(pushRounds, r.opt.rounds) {
		if err := r.measureRound(ctx, c, peer, &results); err != nil {
			return err
		}
	}
	return r.reportCase(c, peer, &results)
}

// pushResults holds the measurements of one case. Each slice gets at most one value per round.
type pushResults struct {
	cpu, idleCPU, floorCPU, peerCPU []float64 // in percent of a core
	floorRatios, peerRatios         []float64 // the node's CPU use divided by the other server's
	latency                         []float64 // 95th percentile of frame latency, in ms
	memory                          []float64 // added by each viewer, in KB
	stalls                          int64

	// These show whether a run is valid.
	delivered float64 // the lowest fraction of the stream that viewers received in any measurement
	load      float64 // the load generator's highest share of a core
}

// measureRound measures the node, the peer and the floor once each, and adds the values to results.
func (r *pushRun) measureRound(ctx context.Context, c pushCase, peer pushPeer, results *pushResults) error {
	shoal, idle, err := r.measureNode(ctx, c)
	if err != nil {
		return err
	}
	results.cpu = append(results.cpu, 100*shoal.server.Cores())
	results.idleCPU = append(results.idleCPU, 100*idle.Cores())
	results.latency = append(results.latency, shoal.frameLatency.P95)
	results.memory = append(results.memory, 1000*mb(shoal.server.AnonPeak-idle.AnonMean)/float64(r.viewers))
	results.stalls += shoal.counts.Stalls.Load()
	results.delivered = min(results.delivered, r.delivered(shoal))
	results.load = max(results.load, shoal.generator.Cores())
	if peer.measure != nil {
		peerResult, err := peer.measure(ctx)
		if err != nil {
			return fmt.Errorf("measure %s: %w", peer.name, err)
		}
		results.peerCPU = append(results.peerCPU, 100*peerResult.server.Cores())
		results.peerRatios = append(results.peerRatios, shoal.server.Cores()/peerResult.server.Cores())
		results.delivered = min(results.delivered, r.delivered(peerResult))
		results.load = max(results.load, peerResult.generator.Cores())
	}
	if c.floor == "" { // WebTransport has no floor server to compare with
		return nil
	}
	floor, err := r.measureFloor(ctx, c)
	if err != nil {
		return fmt.Errorf("measure the floor: %w", err)
	}
	results.delivered = min(results.delivered, r.delivered(floor))
	results.floorCPU = append(results.floorCPU, 100*floor.server.Cores())
	if floor.server.CPU > 0 { // a very small audience may stay below the clock's resolution
		viewerCores := shoal.server.Cores() - idle.Cores() // the floor has no ingest
		results.floorRatios = append(results.floorRatios, viewerCores/floor.server.Cores())
	}
	return nil
}

// reportCase adds the medians of a case's rounds to the report.
func (r *pushRun) reportCase(c pushCase, peer pushPeer, results *pushResults) error {
	conditions := fmt.Sprintf("%d viewers of %.2f Mbit/s, at least %.0f %% delivered, load generator up to %.0f %%",
		r.viewers, bitRateMbit(r.clip), 100*results.delivered, 100*results.load)
	if results.delivered < minDelivered || results.load > maxLoad {
		conditions = "VOID, lower -viewers: " + conditions
	}
	var figures []figure
	label := fmt.Sprintf(", %s, %d viewers", c.name, r.viewers)
	add := func(name string, rounds []float64, unit string, target float64, note string) {
		if len(rounds) > 0 {
			note = formatValues("rounds", rounds) + note
			figures = append(figures, figure{"push", name + label, median(rounds), unit, target, note})
		}
	}
	// A target of 0 means none. The memory target applies only to large audiences on WebSockets,
	// which are the cases that have a floor server.
	memoryTarget := 0.0
	if r.viewers >= memoryTargetViewers && c.floor != "" {
		memoryTarget = 40 // KB per viewer
	}
	add("CPU of the node", results.cpu, "% of a core", 0, "; "+conditions)
	add("CPU of the node before viewers join", results.idleCPU, "% of a core", 0, "; included above")
	add("CPU of the floor", results.floorCPU, "% of a core", 0, "")
	add("CPU ratio of node to floor", results.floorRatios, "times", floorTarget, "; without the node's CPU before viewers join")
	add("CPU of "+peer.name, results.peerCPU, "% of a core", 0, "")
	add("CPU ratio of node to "+peer.name, results.peerRatios, "times", peer.target, "")
	add("frame sent to received, p95", results.latency, "ms", 300, "")
	add("RssAnon per viewer", results.memory, "KB", memoryTarget, "")
	stallFigure := figure{"push", "stalls" + label, float64(results.stalls), "stalls", zeroTarget, "pauses over 0.4 s, in all rounds"}
	return r.report.add(append(figures, stallFigure)...)
}

// pushPeer is a server to compare with the node.
type pushPeer struct {
	name string
	// target is the limit for the CPU ratio of node to peer, or 0 for none.
	target  float64
	measure func(context.Context) (*observation, error) // nil if there is no peer
}

// peer returns the server to compare a case with: an earlier release for WebTransport, and MediaMTX
// for small WebSocket audiences. It returns the zero pushPeer if there is none.
func (r *pushRun) peer(ctx context.Context, c pushCase) (pushPeer, error) {
	if c.floor == "" { // only the WebTransport case has no floor server
		if r.opt.bin != "" { // a binary given with -bin may come from another repository
			return pushPeer{}, nil
		}
		// Copy the run and its bench, and make the copies use the earlier release's binary.
		baselineRun, baseline := *r, *r.bench
		baselineRun.bench, baseline.opt.baseline = &baseline, pushBaseline
		var err error
		baseline.bin, err = baseline.baselineBinary(ctx)
		// The target is at most half the CPU time of the earlier release.
		return pushPeer{name: pushBaseline, target: 0.5, measure: func(ctx context.Context) (*observation, error) {
			s, _, err := baselineRun.measureNode(ctx, c)
			return s, err
		}}, err
	}
	if r.viewers > maxMediaMTXViewers {
		return pushPeer{}, nil
	}
	if _, err := exec.LookPath("mediamtx"); err != nil {
		r.progress("push: skipping the comparison because mediamtx is not in PATH")
		return pushPeer{}, nil //nolint:nilerr // MediaMTX is optional
	}
	return pushPeer{name: "MediaMTX's LL-HLS", measure: func(ctx context.Context) (*observation, error) {
		pemFile, client := r.pemFile, r.client
		if c.floor == "tcp" { // this case is unencrypted, so MediaMTX serves plain HTTP too
			pemFile, client = "", nil
		}
		n, err := r.startMediaMTX(ctx, pemFile, c.env...)
		if err != nil {
			return nil, err
		}
		defer n.stop() //nolint:errcheck // its exit status does not affect the measurement
		return r.watchHTTPS(ctx, n, "/live/"+streamKey(n.lives[0])+"/index.m3u8", client, r.viewers)
	}}, nil
}

// delivered returns the fraction of the stream that the viewers received.
func (r *pushRun) delivered(s *observation) float64 {
	mediaBytes := s.counts.Bytes.Load() - s.counts.PlaylistBytes.Load()
	mbitPerViewer := float64(mediaBytes) * 8 / 1e6 / s.server.Wall.Seconds() / float64(r.viewers) // per second
	return mbitPerViewer / bitRateMbit(r.clip)
}

// measureNode measures a new node with the run's viewers. It also returns the node's idle usage,
// measured with the stream but without viewers.
func (r *pushRun) measureNode(ctx context.Context, c pushCase) (result *observation, idle proc.Usage, err error) {
	args := []string{
		"--https", "127.0.0.1:0", "--tls.cert", r.pemFile, "--tls.key", r.pemFile, "--webtransport", "127.0.0.1:0",
		"--moq.max-connections", strconv.Itoa(r.viewers),
		// With these limits, the stream's buffer is full before the viewers join.
		"--live.floor", "12s", "--live.bytes", "1MiB",
	}
	err = r.withNode(ctx, nodeSpec{streamCount: 1, args: args, env: c.env}, func(n *node) (err error) {
		pub := publish(ctx, n, n.lives[0], r.clip)
		defer func() { err = errors.Join(err, pub.stop()) }()
		awaitCtx, cancel := context.WithTimeout(ctx, nodeTimeout)
		defer cancel()
		if _, err := viewer.WaitForMedia(awaitCtx, n.http, n.lives[0].playlist()); err != nil {
			return err
		}
		if err := sleep(ctx, r.opt.settle); err != nil {
			return err
		}
		if idle, _, err = r.measureWindow(ctx, n.pid, &viewer.Counters{}); err != nil {
			return err
		}
		// In a push URL, the scheme "https" means WebTransport.
		addr := map[string]string{"ws": n.http, "wss": n.https, "https": n.webtransport}[c.scheme]
		result, err = r.watchPush(ctx, n, c.scheme+"://"+addr+"/moq/"+n.lives[0].id)
		return err
	})
	return result, idle, err
}

// measureFloor measures the minimal server (see floorCommand) with the run's viewers.
func (r *pushRun) measureFloor(ctx context.Context, c pushCase) (*observation, error) {
	// The floor writes once per floorInterval, so each write holds that much of the clip's bit
	// rate.
	config := floorConfig{Bytes: int(bitRateMbit(r.clip) * 1e6 / 8 * floorInterval.Seconds())}
	if c.floor == "tls" {
		config.PEM = r.pemFile
	}
	self, err := os.Executable()
	if err := errors.Join(err, freeAddresses(&config.Addr)); err != nil {
		return nil, err
	}
	text, _ := json.Marshal(config) // cannot fail
	n := &node{log: filepath.Join(r.dir, "floor.log")}
	command := slices.Concat([]string{"env"}, c.env, []string{self, floorCommand})
	if err := r.startServer(ctx, n, command, filepath.Join(r.dir, "floor.json"), string(text), config.Addr); err != nil {
		return nil, err
	}
	defer n.stop() //nolint:errcheck // the signal is its only way to end
	return r.watchPush(ctx, n, c.floor+"://"+config.Addr)
}

// watchPush connects the viewers to url and measures the server for one window.
func (r *pushRun) watchPush(ctx context.Context, n *node, url string) (*observation, error) {
	result := &observation{counts: &viewer.Counters{}}
	ctx, end := context.WithCancel(ctx)
	defer end()
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() (err error) {
		defer end()
		for i := range r.viewers {
			measuresLatency := i%max(1, r.viewers/timingViewers) == 0 // about timingViewers of them do
			v := &viewer.Push{URL: url, TLS: r.client, ReadMarks: measuresLatency, Counts: result.counts}
			group.Go(func() error { return v.Run(ctx) })
			if err := sleep(ctx, time.Second/joinRate); err != nil {
				return err
			}
		}
		if err = sleep(ctx, warmupDelay); err == nil {
			result.server, result.generator, err = r.measureWindow(ctx, n.pid, result.counts)
		}
		return err
	})
	if err := group.Wait(); err != nil {
		return nil, err
	}
	result.frameLatency = result.counts.FrameLatency.Summary()
	return result, nil
}
