// Command bench measures a node from outside and compares the results with the project's targets.
// It builds ./cmd/shoal, runs it in a temporary directory, and loads it with publishers, viewers
// and hostile clients. For comparison it serves the same bytes with nginx. It then forms three-node
// clusters and kills nodes in them.
//
// Run it from the repository root with go run ./internal/bench or make bench. With -compare, it
// measures this tree against an earlier revision instead.
//
// Its child processes (nodes, nginx, MediaMTX, ffmpeg) and its temporary directory are removed when
// it exits, even on a signal. It connects only to loopback addresses that it has just set up, and
// measures only binaries that it built, unless -bin or -baseline-bin names one.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"syscall"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/retry"
)

// options holds the flag values.
type options struct {
	sections       string
	window         time.Duration
	viewers        int
	crowdViewers   int
	push           string
	streams        int
	settle         time.Duration
	videos         int
	indexed        int
	peers          int
	deliveries     int
	idle           time.Duration
	streamDuration time.Duration
	hint           bool
	clip           string
	bin            string
	json           string
	logs           bool
	serverCPU      int
	loadCPU        int

	compare     bool
	baseline    string
	baselineBin string
	rounds      int
}

func (o *options) register(fs *flag.FlagSet) {
	fs.StringVar(&o.sections, "sections", "", "comma-separated sections to run (default "+sectionNames()+")")
	fs.DurationVar(&o.window, "window", 15*time.Second, "duration of each measurement")
	fs.IntVar(&o.viewers, "viewers", 0,
		"number of viewers (default: delay 50, https 120, cost and -compare 200, static 400, edge 500, push 100 to 3000)")
	fs.IntVar(&o.crowdViewers, "crowd", 1000, "number of viewers in the crowd section")
	fs.StringVar(&o.push, "push", "http,https,https-no-aes,webtransport", "comma-separated connections to measure in the push section")
	fs.IntVar(&o.streams, "streams", 8, "number of streams per server in the sections that compare ingest protocols")
	fs.DurationVar(&o.settle, "settle", thumbnailDelay,
		"time for the node to make its thumbnails before ingest protocols or push are measured")
	fs.IntVar(&o.videos, "shelf", 100_000, "number of videos in the state, fediverse and shelf sections")
	fs.IntVar(&o.indexed, "indexed", 1_000_000, "number of videos in the search section; its index is cached")
	fs.IntVar(&o.peers, "peers", 500, "number of follower instances in the fediverse section")
	fs.IntVar(&o.deliveries, "deliveries", 10_000, "total number of deliveries in the fediverse section")
	fs.DurationVar(&o.idle, "idle", 30*time.Second, "duration of the idle section; its target applies to 10m")
	fs.DurationVar(&o.streamDuration, "on-air", time.Minute, "duration of the stream in the facts section")
	fs.BoolVar(&o.hint, "hint", false, "viewers fetch the preload hint instead of waiting for the part to be listed")
	fs.StringVar(&o.clip, "clip", "", "FLV file to publish (default: a cached 2 Mbit/s clip generated with ffmpeg)")
	fs.StringVar(&o.bin, "bin", "", "shoal binary to measure (default: build ./cmd/shoal)")
	fs.StringVar(&o.json, "json", "", "append each figure as a line of JSON to this file")
	fs.BoolVar(&o.logs, "logs", false, "show the logs of the nodes")
	fs.IntVar(&o.serverCPU, "server-cpu", 0, "the CPU that servers are pinned to; -1 for any")
	fs.IntVar(&o.loadCPU, "load-cpu", 1, "the CPU that viewers and publishers are pinned to; -1 for any")
	fs.BoolVar(&o.compare, "compare", false, "compare with a baseline instead of running sections; a regression exits with status 1")
	fs.StringVar(&o.baseline, "baseline", "", "git revision for -compare (default: the last release)")
	fs.StringVar(&o.baselineBin, "baseline-bin", "", "shoal binary for -compare, instead of building -baseline")
	fs.IntVar(&o.rounds, "rounds", 5, "number of times that -compare measures each binary; push makes at most 3 rounds")
}

// isOutOfRange reports whether a duration or a count has a value that cannot be measured.
func (o *options) isOutOfRange() bool {
	badDuration := o.window <= 0 || o.idle <= 0 || o.streamDuration <= 0
	badLoad := o.viewers < 0 || o.crowdViewers < 1 || o.streams < 1 || o.deliveries < 1 || o.rounds < 1
	// The API benchmarks need at least one full page of 20 videos.
	badSize := o.videos < 20 || o.indexed < 1 || o.peers < 1 || o.peers > 10_000
	return badDuration || badLoad || badSize
}

// mixesModes reports whether -compare is combined with the flags for sections, or its own flags are
// used without it.
func (o *options) mixesModes() bool {
	if o.compare {
		return o.sections != "" || o.json != ""
	}
	return o.baseline != "" || o.baselineBin != ""
}

// bench holds the state of one run of the command.
type bench struct {
	opt    options
	dir    string // temporary directory
	bin    string
	clip   *encoder.Clip
	report *report
	errOut io.Writer
}

// section is one benchmark that the -sections flag can select.
type section struct {
	name, description string
	run               func(*bench, context.Context) error
}

// sections is ordered so that basic failures show early.
var sections = []section{
	{"start", "start-up time and idle memory", (*bench).startup},
	{"first", "time from the first keyframe to the first part listed", (*bench).timeToFirstPart},
	{"delay", "frame latency with few viewers", (*bench).frameLatency},
	{"cost", "CPU time per request", (*bench).requestCost},
	{"static", "CPU time per request, compared with nginx serving the same bytes", (*bench).compareStatic},
	{"https", "CPU time over HTTP/2, compared with MediaMTX if it is in PATH", (*bench).https},
	{
		"push", "CPU time, latency and memory of moq-lite, compared with one write per viewer and part, MediaMTX and an earlier release",
		(*bench).push,
	},
	{"crowd", "latency and memory at the target viewer count for one core", (*bench).fullLoad},
	{"inputs", "CPU time of ingesting and segmenting streams", (*bench).inputs},
	{"unwatched", "CPU time of one recorded stream without viewers, compared with nginx-rtmp", (*bench).unwatched},
	{"srt", "CPU time of SRT ingest, compared with MediaMTX if it is in PATH", srtProtocol.compare},
	{"rtsp", "CPU time of RTSP ingest over TCP, compared with MediaMTX if it is in PATH", rtspTCP.compare},
	{"rtsp-udp", "the same over UDP", rtspUDP.compare},
	{"memory", "memory with one stream and a full live window", (*bench).memory},
	{"state", "reads and writes with 100,000 videos", (*bench).state},
	{"fediverse", "100,000 remote videos and 500 follower instances", (*bench).fediverse},
	{"search", "a search index with 1,000,000 videos", (*bench).searchIndex},
	{"attack", "a hundred attackers at once", (*bench).attack},
	{"lost", "three nodes: failover of the leader, then of the ingest node", (*bench).failover},
	{"hop", "three nodes: relay latency, and write latency during ingest", (*bench).relayHop},
	{"edge", "three nodes in edge mode: origin traffic, and CPU time compared with nginx's proxy cache", (*bench).edge},
	{"idle", "three idle nodes: CPU time, disk writes and network traffic", (*bench).idle},
	{"facts", "three nodes: Raft log and state writes per stream", (*bench).stateWrites},
	{"shelf", "three nodes with 100,000 videos: a snapshot, a wiped node", (*bench).largeCatalog},
}

func sectionNames() string {
	var out []string
	for _, s := range sections {
		out = append(out, s.name)
	}
	return strings.Join(out, ",")
}

func main() {
	// The push section starts this program again as a minimal server. In that process, runFloor
	// never returns.
	runFloor()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	// Remove the handler after the first signal, so that a second one kills the process.
	context.AfterFunc(ctx, stop)
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

// run implements main and returns the exit status: 0 if everything was measured, even if targets
// were missed; 1 if a measurement failed or -compare found a regression; 2 for a usage error.
func run(ctx context.Context, args []string, out, errOut io.Writer) int {
	fs := flag.NewFlagSet("bench", flag.ContinueOnError)
	fs.SetOutput(errOut)
	var o options
	o.register(fs)
	if err := fs.Parse(args); err != nil {
		if errors.Is(err, flag.ErrHelp) {
			return 0
		}
		return 2
	}
	const usage = "bench: invalid arguments; use -h to list the flags."
	chosen, err := selectSections(o.sections)
	if err != nil {
		fmt.Fprintln(errOut, usage, err)
		return 2
	}
	if fs.NArg() > 0 || o.isOutOfRange() {
		fmt.Fprintln(errOut, usage)
		return 2
	}
	if o.mixesModes() {
		fmt.Fprintln(errOut, "bench: a baseline requires -compare, which cannot be combined with -sections or -json")
		return 2
	}
	err = measure(ctx, o, chosen, out, errOut)
	switch {
	case ctx.Err() != nil:
		fmt.Fprintln(errOut, "bench: interrupted")
		return 1
	case err != nil:
		fmt.Fprintln(errOut, "bench:", err)
		return 1
	}
	return 0
}

// selectSections returns the sections named in a comma-separated list, in their standard order.
func selectSections(list string) ([]section, error) {
	if list == "" {
		return sections, nil
	}
	wanted := map[string]bool{}
	for name := range strings.SplitSeq(list, ",") {
		wanted[strings.TrimSpace(name)] = true
	}
	var out []section
	for _, s := range sections {
		if wanted[s.name] {
			out = append(out, s)
			delete(wanted, s.name)
		}
	}
	// Any name that is left matches no section.
	for name := range wanted {
		return nil, fmt.Errorf("unknown section %q; choose from %s", name, sectionNames())
	}
	return out, nil
}

// measure runs the sections and prints their results, even if some fail.
func measure(ctx context.Context, o options, chosen []section, out, errOut io.Writer) (err error) {
	dir, err := os.MkdirTemp("", "shoal-bench-")
	if err != nil {
		return fmt.Errorf("create temporary directory: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	b := &bench{opt: o, dir: dir, bin: o.bin, errOut: errOut, report: &report{jsonFile: o.json}}
	if err := b.pinSelf(ctx); err != nil {
		return err
	}
	if b.clip, err = b.loadClip(ctx, viewerVideoKbps); err != nil {
		return err
	}
	if b.bin == "" {
		b.progress("building ./cmd/shoal")
		if b.bin, err = build(ctx, dir); err != nil {
			return err
		}
	}
	if o.compare {
		return b.compare(ctx, out)
	}
	var failures []error
	for _, s := range chosen {
		if ctx.Err() != nil {
			break
		}
		b.progress("%s: %s", s.name, s.description)
		if err := s.run(b, ctx); err != nil {
			failures = append(failures, fmt.Errorf("section %s: %w", s.name, err))
			b.progress("%s failed: %v", s.name, err)
		}
	}
	fmt.Fprintf(out, "%s %s/%s, %d CPUs; clip %.2f Mbit/s, window %v\n\n", runtime.Version(), runtime.GOOS, runtime.GOARCH,
		runtime.NumCPU(), b.clipMbit(), o.window)
	if err := b.report.markdown(out); err != nil {
		failures = append(failures, err)
	}
	return errors.Join(failures...)
}

func (b *bench) progress(format string, args ...any) {
	fmt.Fprintf(b.errOut, "bench: "+format+"\n", args...)
}

// sleep sleeps for d, or returns ctx's error if ctx ends first.
func sleep(ctx context.Context, d time.Duration) error { return retry.Sleep(ctx, d) }
