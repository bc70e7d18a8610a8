package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/simulate/viewer/wire"
	"shoal/internal/sys/proc"
)

const (
	edgeStream  = "/static/streaming-playlists/hls/stream/"
	edgeSegment = 2 * time.Second

	// edgeOriginConf takes the origin's listen address, its directory, its access log and further
	// directives.
	edgeOriginConf = `log_format sizes '$uri $body_bytes_sent';
server { listen %s; root %s; access_log %s sizes;
%s
}`
	// proxyCacheConf takes nginx's directory, its listen address and the origin's address. With
	// proxy_cache_lock, concurrent cache misses for a file cause only one request to the origin, as
	// they do in a node's edge mode.
	proxyCacheConf = `proxy_cache_path %[1]s/cache keys_zone=hls:10m use_temp_path=off;
upstream origin { server %[3]s; keepalive 8; }
server {
  listen %[2]s;
  proxy_cache hls;
  proxy_cache_lock on;
  proxy_http_version 1.1;
  proxy_set_header Connection "";
  proxy_set_header User-Agent "Shoal/ (nginx)"; # not redirected
  location / { proxy_pass http://origin; proxy_cache_valid 200 10m; }
  location ~ \.m3u8$ { proxy_pass http://origin; proxy_cache_valid 200 1s; }
}`
)

// edge measures edge mode, in which nodes cache the HLS stream of another server (the origin). It
// serves ffmpeg's live output through three nodes, and then through nginx's proxy cache.
func (b *bench) edge(ctx context.Context) error {
	root, log := filepath.Join(b.dir, "origin"), filepath.Join(b.dir, "origin.log")
	stop, err := b.writeHLS(ctx, filepath.Join(root, edgeStream))
	if err != nil {
		return err
	}
	defer stop()

	var result edgeComparison
	err = b.withCluster(ctx, clusterSpec{roles: []string{"media", "media"}, pinned: true}, func(c *testCluster) error {
		// This nginx is the origin, which serves the files that ffmpeg writes.
		configure := func(_, addr string) (string, error) {
			lines, err := c.addOrigin(ctx, "http://"+addr)
			return fmt.Sprintf(edgeOriginConf, addr, root, log, lines), err
		}
		return b.withNginx(ctx, configure, func(origin string, _ int) (err error) {
			result, err = b.compareEdges(ctx, c, origin, root, log)
			return err
		})
	})
	if err != nil {
		return err
	}
	return b.reportEdge(result)
}

// edgeComparison holds the measurements of the edge section.
type edgeComparison struct {
	shoal, nginx edgeResult
	idle         proc.Usage // what the nodes use without viewers
	copies       float64    // how many times the origin sent each segment, on average
}

// compareEdges measures the cluster's nodes, and then nginx's proxy cache, in front of the origin at
// the given address. The origin serves the directory root, and log is its access log.
func (b *bench) compareEdges(ctx context.Context, c *testCluster, origin, root, log string) (r edgeComparison, err error) {
	var addrs []string
	var pids []int
	for _, n := range c.nodes {
		addrs = append(addrs, n.http)
		pids = append(pids, n.pid)
	}
	if r.shoal, err = b.watchHLS(ctx, addrs, pids, "/edge/"+origin+edgeStream); err != nil {
		return r, err
	}
	if r.copies, err = originCopies(root, log); err != nil {
		return r, err
	}
	configure := func(dir, addr string) (string, error) { return fmt.Sprintf(proxyCacheConf, dir, addr, origin), nil }
	err = b.withNginx(ctx, configure, func(addr string, pid int) (err error) {
		// The nodes have no viewers while nginx is measured, so their idle usage is sampled during
		// that time. First allow a second for their viewers to leave.
		_ = sleep(ctx, time.Second)
		stop := sampleAll(pids)
		r.nginx, err = b.watchHLS(ctx, []string{addr}, []int{pid}, edgeStream)
		r.idle = stop()
		return err
	})
	return r, err
}

func (b *bench) reportEdge(r edgeComparison) error {
	shoal, nginx, idle := r.shoal, r.nginx, r.idle
	// Subtract the CPU time that the nodes would have used without any viewers.
	viewersOnly := shoal
	viewersOnly.CPU -= time.Duration(idle.Cores() * float64(shoal.Wall))
	// A figure's fields are its section, name, value, unit, upper limit (0 for none) and note.
	return b.report.add(
		figure{
			"edge", "copies of each segment sent by the origin", r.copies, "times", 1.1,
			fmt.Sprintf("%d viewers on three nodes", b.viewerCount(500)),
		},
		figure{"edge", "CPU per GB, three nodes together", shoal.perGB(), "s", 0, shoal.String()},
		figure{"edge", "CPU per GB, nginx proxy cache", nginx.perGB(), "s", 0, nginx.String()},
		figure{"edge", "ratio of nodes to nginx", shoal.perGB() / nginx.perGB(), "times", 1.5, "same stream and viewers, one run"},
		figure{
			"edge", "the same without the nodes' idle CPU", viewersOnly.perGB() / nginx.perGB(), "times", 0,
			fmt.Sprintf("three idle nodes use %.1f %% of a core", 100*idle.Cores()),
		})
}

// writeHLS runs ffmpeg until stop is called, and returns once it has written a playlist.
func (b *bench) writeHLS(ctx context.Context, dir string) (stop func(), err error) {
	clip, err := b.clipFile(ctx, viewerVideoKbps)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	playlist := filepath.Join(dir, "0.m3u8")
	cmd := b.unpinnedCommand(ctx, "ffmpeg", "-nostdin", "-v", "error", "-re", "-stream_loop", "-1", "-i", clip, "-c", "copy",
		"-f", "hls", "-hls_time", fmt.Sprint(edgeSegment.Seconds()), "-hls_list_size", "15", playlist)
	cmd.Stderr = b.errOut
	if err := cmd.Start(); err != nil {
		cancel()
		return nil, fmt.Errorf("start ffmpeg: %w", err)
	}
	stop = func() {
		cancel()
		_ = cmd.Wait() // killed
	}
	if err := await(ctx, nodeTimeout, "ffmpeg has written a playlist", func(context.Context) error {
		_, err := os.Stat(playlist)
		return err
	}); err != nil {
		stop()
		return nil, err
	}
	return stop, nil
}

// addOrigin adds an origin server to the cluster's edge setting. It returns the nginx directives
// that the nodes suggest for that origin.
func (c *testCluster) addOrigin(ctx context.Context, url string) (lines string, err error) {
	admins, err := c.clients(ctx)
	if err != nil {
		return "", err
	}
	setting := map[string]any{"origins": []any{map[string]string{"url": url}}}
	if err := admins[0].call(ctx, http.MethodPut, "/api/v1/shoal/settings/edge", setting, nil); err != nil {
		return "", err
	}
	var status struct{ Origins []struct{ Nginx string } }
	if err := errors.Join(c.awaitSameState(ctx), admins[0].call(ctx, http.MethodGet, "/api/v1/shoal/edge", nil, &status)); err != nil {
		return "", err
	}
	if len(status.Origins) != 1 {
		return "", errors.New("the origin is not listed")
	}
	return status.Origins[0].Nginx, nil
}

// edgeResult holds the servers' resource usage and the bytes that their viewers received.
type edgeResult struct {
	proc.Usage
	bytes int64
}

func (r edgeResult) perGB() float64 { return r.CPU.Seconds() / (float64(r.bytes) / 1e9) }

func (r edgeResult) String() string {
	return fmt.Sprintf("%.2f GB in %v of CPU; peak RssAnon %.0f MB", float64(r.bytes)/1e9, r.CPU, mb(r.AnonPeak))
}

// sampleAll starts measuring the processes. The stop function returns their total CPU time and the
// highest peak memory of any of them.
func sampleAll(pids []int) (stop func() proc.Usage) {
	var samplers []*proc.Sampler
	for _, pid := range pids {
		samplers = append(samplers, proc.Start(pid))
	}
	return func() (total proc.Usage) {
		for _, s := range samplers {
			u := s.Stop()
			total.Wall, total.CPU, total.AnonPeak = u.Wall, total.CPU+u.CPU, max(total.AnonPeak, u.AnonPeak)
		}
		return total
	}
}

// watchHLS spreads viewers over the servers, and measures the servers' processes for one window.
func (b *bench) watchHLS(ctx context.Context, addrs []string, pids []int, dir string) (r edgeResult, err error) {
	var viewers sync.WaitGroup
	defer viewers.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var received atomic.Int64
	for i, n := 0, b.viewerCount(500); i < n; i++ {
		viewers.Go(func() {
			// The viewers join evenly over one segment duration. The first to fail stops all
			// others.
			if sleep(ctx, edgeSegment*time.Duration(i)/time.Duration(n)) == nil {
				cancel(followHLS(ctx, addrs[i%len(addrs)], dir, &received))
			}
		})
	}
	// Wait until all viewers have joined and begun to fetch segments. If a viewer fails, the sleeps
	// end early, and its error is returned as the context's cause.
	_ = sleep(ctx, 2*edgeSegment)
	stop, before := sampleAll(pids), received.Load()
	_ = sleep(ctx, b.opt.window)
	r.bytes, r.Usage = received.Load()-before, stop()
	return r, context.Cause(ctx)
}

// followHLS reloads a playlist once per segment duration and fetches each new segment, until
// it fails.
func followHLS(ctx context.Context, addr, dir string, received *atomic.Int64) error {
	c, err := wire.New(ctx, addr)
	if err != nil {
		return err
	}
	defer c.Close()
	get := func(name string, sink func([]byte)) error {
		res, err := c.Get(dir+name, nodeTimeout, sink)
		received.Add(res.Bytes)
		if err == nil && res.Status != http.StatusOK {
			err = fmt.Errorf("GET %s: status %d", name, res.Status)
		}
		return err
	}
	ticker := time.NewTicker(edgeSegment)
	defer ticker.Stop()
	seen := map[string]bool{}
	for first := true; ; first = false {
		var playlist strings.Builder
		if err := get("0.m3u8", func(b []byte) { playlist.Write(b) }); err != nil {
			return err
		}
		for name := range strings.FieldsSeq(playlist.String()) {
			isTag := strings.HasPrefix(name, "#")
			if isTag || seen[name] {
				continue
			}
			seen[name] = true
			if first {
				continue // join at the live edge
			}
			if err := get(name, func([]byte) {}); err != nil {
				return err
			}
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// originCopies divides the segment bytes in the origin's access log by the size of those segments.
func originCopies(root, log string) (float64, error) {
	text, err := os.ReadFile(log)
	if err != nil {
		return 0, err
	}
	var sent, size int64
	seen := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		var name string
		var n int64
		// Each line holds a URL path and the bytes sent for it (log_format in edgeOriginConf).
		if _, err := fmt.Sscan(line, &name, &n); err != nil {
			continue
		}
		if !strings.HasSuffix(name, ".ts") {
			continue
		}
		sent += n
		if !seen[name] {
			info, err := os.Stat(filepath.Join(root, name))
			if err != nil {
				return 0, err
			}
			seen[name], size = true, size+info.Size()
		}
	}
	if size == 0 {
		return 0, errors.New("the origin sent no segments")
	}
	return float64(sent) / float64(size), nil
}
