//go:build linux

//shoal:test studio

package acceptance

import (
	"context"
	"math"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/hlscheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// TestAllInputs publishes every kind of input to one node at once, and checks the running streams
// with hlscheck and third-party tools.
func TestAllInputs(t *testing.T) {
	runLast(t)
	length := *followDuration
	var all []input
	var names []string
	some := regexp.MustCompile(*only)
	for _, in := range inputs {
		if in.events < length && some.MatchString(in.name) {
			all, names = append(all, in), append(names, in.name)
		}
	}
	if len(all) < len(inputs) && *only == "" {
		t.Fatalf("only %d inputs fit: -follow must be longer than %v", len(all), length)
	}
	for name := range recipes { // encode before any timeout starts
		clip(t, name)
	}
	// The playlist must fill up and start to slide while it is followed.
	n := node.Start(t, node.Options{Lives: names, Args: testenv.Scale([]string{"--live.listed", "16s"}, nil)})
	idle := memoryUsage(t, n)

	encoders, leave := context.WithCancel(t.Context())
	defer leave()
	var publishing sync.WaitGroup
	starting := make(chan struct{}, maxConnecting)
	for _, in := range all {
		publishing.Go(func() {
			starting <- struct{}{}
			if err := in.publish(encoders, t, n, in.name); err != nil {
				t.Errorf("%s: %v", in.name, err)
			}
		})
	}
	began, cpu := time.Now(), cpuTime(t, n)
	reports := make([]*hlscheck.Report, len(all))
	var watching sync.WaitGroup
	for i, in := range all {
		watching.Go(func() { reports[i] = followInput(t, n, in, length, func() { <-starting }) })
	}
	watching.Wait()
	took, used := time.Since(began), cpuTime(t, n)-cpu
	t.Logf("%d streams: RssAnon %.1f MB idle, %.1f MB after %v; %.1f %% of a core, viewers included",
		len(all), mb(idle), mb(memoryUsage(t, n)), took.Round(time.Second), 100*used.Seconds()/took.Seconds())

	t.Run("external tools", func(t *testing.T) { checkWithExternalTools(t, n, all) })
	leave()
	publishing.Wait()
	for i, in := range all {
		t.Run(in.name, func(t *testing.T) {
			if reports[i] == nil {
				t.Fatal("no HLS report")
			}
			in.check(t, n, reports[i], length)
		})
	}
	t.Logf("stopped in %v", n.Stop())
}

// maxConnecting limits concurrent handshakes, because a node limits unauthenticated connections per
// address.
const maxConnecting = 8

// followInput waits for a stream to start, calls begun, and runs hlscheck on it.
func followInput(t *testing.T, n *node.Node, in input, length time.Duration, begun func()) *hlscheck.Report {
	ctx, cancel := context.WithTimeout(t.Context(), length+2*waitTimeout)
	defer cancel()
	_, err := n.AwaitFile(ctx, in.name, "master.m3u8")
	begun()
	if err != nil {
		t.Errorf("%s: %v\n%s", in.name, err, logLinesFor(n, in.name))
		return nil
	}
	r, err := hlscheck.Follow(ctx, n.HLS(in.name, "master.m3u8"), hlscheck.Options{
		Duration: length, Tolerance: *tolerance, AllowStalls: in.pauses, AllowTrackChanges: in.change,
	})
	if err != nil {
		t.Errorf("%s: %v\n%v", in.name, err, r)
	}
	return r
}

// check compares a stream's HLS report with the input's expectations.
func (in input) check(t *testing.T, n *node.Node, r *hlscheck.Report, length time.Duration) {
	saveArtifact(t, in.name+".txt", []byte(r.String()))
	r.Violations = slices.DeleteFunc(r.Violations, in.allows)
	if len(r.Violations) > 0 {
		t.Errorf("HLS violations:\n%v", r)
	}
	if r.Ended {
		t.Error("the stream ended while its encoder was connected")
	}
	main := r.Renditions["main.m3u8"]
	if main == nil {
		t.Fatalf("no main rendition:\n%v", r)
	}
	if d := main.Discontinuities; d < in.breaks || d > in.breaks+in.extraBreaks {
		t.Errorf("%d discontinuities, want %d to %d\n%s", d, in.breaks, in.breaks+in.extraBreaks, logLinesFor(n, in.name))
	}
	if _, ok := r.Renditions["audio.m3u8"]; ok != (in.format.audio && in.format.width != 0) && !in.change {
		t.Errorf("has an audio-only rendition = %v", ok)
	}
	target := 210 * time.Millisecond
	if in.format.width == 0 {
		target = 1050 * time.Millisecond
	}
	length = benchOr(length, length-*tolerance) // the last parts may be late
	// Allow 10% fewer, and two parts at either end: parts are 95 to 99% full, and the first may
	// have been listed earlier.
	if least := int(length/target)*9/10 - 4; !in.pauses && main.Parts < least {
		t.Errorf("%d parts in %v, want at least %d", main.Parts, length, least)
	}
	if main.Segments < int(length/(2500*time.Millisecond))-1 && !in.pauses {
		t.Errorf("%d segments in %v", main.Segments, length)
	}
	l, err := n.Live(waitContext(t), in.name)
	assert.NoError(t, err)
	in.format.check(t, l)
}

// allows reports whether the input itself causes a violation.
func (in input) allows(v hlscheck.Violation) bool {
	switch {
	case in.lag && v.Rule == "audio-only rendition" && strings.HasSuffix(v.Detail, " apart"):
		return true // segments end where video does, and their audio comes later
	case in.change && v.Rule == "rendition report":
		return true // the rendition appeared after the multivariant playlist was read
	case in.burst && slices.Contains([]string{"rendition report", "preload hint", "decode times"}, v.Rule):
		return true // parts appeared and expired between two playlist requests
	}
	return false
}

func (k streamFormat) check(t *testing.T, l node.Live) {
	t.Helper()
	if k.width >= 0 && (l.Width != k.width || l.Height != k.height) {
		t.Errorf("size = %dx%d, want %dx%d", l.Width, l.Height, k.width, k.height)
	}
	if math.Abs(l.FrameRate-k.rate) > 0.01 {
		t.Errorf("frame rate = %v, want %v", l.FrameRate, k.rate)
	}
	codecs := map[bool]string{true: "H.264"}[k.width != 0] + " " + map[bool]string{true: "AAC"}[k.audio]
	if got := l.VideoCodec + " " + l.AudioCodec; got != codecs {
		t.Errorf("codecs = %q, want %q", got, codecs)
	}
	if l.Bitrate < 20_000 || l.Bitrate > 2_000_000 {
		t.Errorf("bit rate = %d bit/s", l.Bitrate)
	}
}

// logLinesFor returns the node's log lines about a stream.
func logLinesFor(n *node.Node, live string) string {
	var lines strings.Builder
	for line := range strings.Lines(n.Log()) {
		if strings.Contains(line, "live="+live+" ") {
			lines.WriteString(line)
		}
	}
	return lines.String()
}

func memoryUsage(t *testing.T, n *node.Node) int64 {
	t.Helper()
	b, err := n.Memory()
	assert.NoError(t, err)
	return b
}

func cpuTime(t *testing.T, n *node.Node) time.Duration {
	t.Helper()
	d, err := n.CPU()
	assert.NoError(t, err)
	return d
}

func mb(bytes int64) float64 { return float64(bytes) / 1e6 }
