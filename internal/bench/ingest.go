package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"shoal/internal/sys/proc"
)

// ingestProtocol is a way to publish that both the node and the server it is compared with accept.
type ingestProtocol struct {
	section string
	// listener names the node's flag and its entry in addresses.json.
	listener string
	// mediaMTX returns the settings that enable the protocol at an address.
	mediaMTX func(addr string) (string, error)
	// output returns ffmpeg's output options and URL. They must suit both servers.
	output func(addr, key string) []string
}

// ingestServer is one side of the comparison.
type ingestServer struct {
	name string
	*node
	addr     string
	playlist func(live) string // nil if the server does not segment
	usage    proc.Usage
}

// mediaMTXJob is one configuration of MediaMTX: whether it segments the streams and records them.
type mediaMTXJob struct {
	name        string
	hls, record bool
}

// The first job matches the node's work: the node always segments for LL-HLS, and records so that
// viewers can rewind.
var mediaMTXJobs = []mediaMTXJob{
	{"MediaMTX", true, true},
	{"MediaMTX without recording", true, false},
	{"MediaMTX without recording or HLS", false, false},
}

// compare publishes the same streams with ffmpeg to all servers at the same time, so that unrelated
// load affects all servers equally.
func (p ingestProtocol) compare(b *bench, ctx context.Context) (err error) {
	clip, err := b.clipFile(ctx, inputVideoKbps)
	if err != nil {
		return err
	}
	shoal, err := p.startNode(ctx, b)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, shoal.stop()) }()
	servers := []*ingestServer{shoal}
	for _, job := range mediaMTXJobs {
		if _, err := exec.LookPath("mediamtx"); err != nil {
			b.progress("%s: skipping the comparison because mediamtx is not in PATH", p.section)
			break
		}
		s, err := p.startMediaMTX(ctx, b, shoal.lives, job)
		if err != nil {
			return err
		}
		defer s.stop() //nolint:errcheck // its exit status does not affect the measurement
		servers = append(servers, s)
	}
	if err := p.measure(ctx, b, clip, servers); err != nil {
		return err
	}
	var figures []figure
	for _, s := range servers {
		figures = append(figures, figure{
			p.section, "CPU per stream, " + s.name, 100 * s.usage.Cores() / float64(b.opt.streams), "% of a core", 0,
			fmt.Sprintf("%d streams from ffmpeg; peak RssAnon %.0f MB", b.opt.streams, mb(s.usage.AnonPeak)),
		})
	}
	// If MediaMTX is installed, servers[1] runs the first of mediaMTXJobs, which does the node's
	// work.
	if len(servers) > 1 {
		figures = append(figures, figure{
			p.section, "CPU ratio of node to MediaMTX", shoal.usage.Cores() / servers[1].usage.Cores(), "times", 1,
			"both segment for LL-HLS and record; same streams, at the same time",
		})
	}
	return b.report.add(figures...)
}

// startNode starts a node that accepts the protocol on a free port, and looks that port up in the
// node's addresses file.
func (p ingestProtocol) startNode(ctx context.Context, b *bench) (*ingestServer, error) {
	n, err := b.launch(ctx, nodeSpec{streamCount: b.opt.streams, args: []string{"--" + p.listener, "127.0.0.1:0"}})
	if err != nil {
		return nil, err
	}
	var addrs map[string]any
	if err := json.Unmarshal([]byte(n.addresses()), &addrs); err != nil {
		return nil, errors.Join(err, n.stop())
	}
	return &ingestServer{name: "node", node: n, addr: fmt.Sprint(addrs[p.listener]), playlist: live.playlist}, nil
}

// startMediaMTX starts MediaMTX with every other ingest protocol turned off. The node type serves
// here only as a handle for the process.
func (p ingestProtocol) startMediaMTX(ctx context.Context, b *bench, lives []live, job mediaMTXJob) (*ingestServer, error) {
	dir, err := os.MkdirTemp(b.dir, "mediamtx-")
	if err != nil {
		return nil, err
	}
	s := &ingestServer{name: job.name, node: &node{log: filepath.Join(dir, "log"), lives: lives}}
	if job.hls {
		s.playlist = func(l live) string { return "/live/" + streamKey(l) + "/index.m3u8" }
	}
	if err := freeAddresses(&s.addr, &s.http); err != nil {
		return nil, err
	}
	settings, err := p.mediaMTX(s.addr)
	if err != nil {
		return nil, err
	}
	for _, other := range []string{"rtsp", "rtmp", "srt", "webrtc"} {
		if other != p.listener {
			settings += other + ": false\n"
		}
	}
	settings += fmt.Sprintf("logLevel: warn\nhlsAddress: %s\nhlsAlwaysRemux: %v\npaths:\n  all_others:\n", s.http, job.hls)
	settings += fmt.Sprintf("    record: %v\n    recordPath: %q\n", job.record, filepath.Join(dir, "%path/%Y-%m-%d_%H-%M-%S-%f"))
	return s, b.startServer(ctx, s.node, []string{"mediamtx"}, filepath.Join(dir, "mediamtx.yml"), settings, s.http)
}

// measure fills in each server's usage. It fails if a publisher stops or a stream has no playlist.
func (p ingestProtocol) measure(ctx context.Context, b *bench, clip string, servers []*ingestServer) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	group, ctx := errgroup.WithContext(ctx)
	streamCount := len(servers[0].lives)
	for i := range streamCount {
		for _, s := range servers {
			group.Go(func() error {
				// Stagger the starts, so that the streams' keyframes do not coincide.
				_ = sleep(ctx, time.Second+time.Duration(i)*time.Second/time.Duration(streamCount))
				return p.publishLoop(ctx, s, clip, streamKey(s.lives[i]))
			})
		}
	}
	group.Go(func() error {
		defer stop()
		return b.sampleIngestServers(ctx, servers)
	})
	return group.Wait()
}

// publishLoop publishes a clip with ffmpeg until ctx ends. ffmpeg loops the clip forever, so any
// earlier exit is a failure.
func (p ingestProtocol) publishLoop(ctx context.Context, s *ingestServer, clip, key string) error {
	args := []string{"-v", "error", "-nostdin", "-re", "-stream_loop", "-1", "-i", clip, "-c", "copy"}
	args = append(args, p.output(s.addr, key)...)
	out, err := exec.CommandContext(ctx, "ffmpeg", args...).CombinedOutput()
	if ctx.Err() != nil {
		return nil
	}
	return errors.Join(fmt.Errorf("publishing to %s stopped: %s", s.name, bytes.TrimSpace(out)), err, s.logTail())
}

// sampleIngestServers lets the servers settle, measures their usage for one window, and then checks
// their playlists.
func (b *bench) sampleIngestServers(ctx context.Context, servers []*ingestServer) error {
	if err := sleep(ctx, b.opt.settle); err != nil {
		return err
	}
	var samplers []*proc.Sampler
	for _, s := range servers {
		samplers = append(samplers, proc.Start(s.pid))
	}
	err := sleep(ctx, b.opt.window)
	for i, s := range servers {
		s.usage = samplers[i].Stop()
	}
	for _, s := range servers {
		err = errors.Join(err, s.checkPlaylists())
	}
	return err
}

// checkPlaylists returns an error unless the server has a playlist for every stream. It checks
// nothing on a server that does not segment.
func (s *ingestServer) checkPlaylists() error {
	if s.playlist == nil {
		return nil
	}
	for _, l := range s.lives {
		res, err := (&http.Client{Timeout: nodeTimeout}).Get("http://" + s.http + s.playlist(l))
		if err != nil {
			return err
		}
		_ = res.Body.Close()
		if res.StatusCode != http.StatusOK {
			return fmt.Errorf("%s has no playlist for %s: %s", s.name, l.name, strings.ToLower(res.Status))
		}
	}
	return nil
}
