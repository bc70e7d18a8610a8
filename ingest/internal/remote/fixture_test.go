package remote

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"shoal/ingest"
	"shoal/internal/media"
)

// pipeListener is an in-memory network on which every host is the same server.
type pipeListener struct {
	net.Listener
	conns chan net.Conn
	ctx   context.Context
}

func (l pipeListener) Close() error { return nil }

func (l pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

const ownID = "11111111-2222-4333-8444-555555555555"

// newSource returns a Source whose requests go to h. It must be called in a synctest bubble.
func newSource(t *testing.T, path string, h http.HandlerFunc) *Source {
	l, server := pipeListener{conns: make(chan net.Conn, 16), ctx: t.Context()}, &http.Server{Handler: h}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close(); time.Sleep(time.Minute) })
	s := New(Options{
		URL:      &url.URL{Scheme: "http", Host: "origin.test", Path: path, RawQuery: "token=secret"},
		Username: "user", Password: "secret",
		IsOwn: func(_ context.Context, id media.LiveID) bool { return id == ownID },
	})
	s.client.dialer.dialPublic = func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		l.conns <- server
		return client, nil
	}
	return s
}

// recorder is a Sink.
type recorder struct {
	frames []ingest.Packet
	titles []string
}

func (r *recorder) Announce(ingest.Announcement) {}
func (r *recorder) SetTitle(title string)        { r.titles = append(r.titles, title) }

func (r *recorder) Packet(p ingest.Packet) error {
	if p.Data != nil {
		r.frames = append(r.frames, p)
	}
	return nil
}

// record runs s again and again for the given time, as a job does.
func record(t *testing.T, s *Source, d time.Duration) *recorder {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	r := new(recorder)
	for ; ctx.Err() == nil; time.Sleep(time.Second) {
		t.Logf("Run: %v, after %d frames", s.Run(ctx, r), len(r.frames))
	}
	return r
}

// stalls counts the pauses that a push viewer would notice.
func stalls(frames []ingest.Packet) (n int) {
	for i := 1; i < len(frames); i++ {
		if frames[i].Arrival.Sub(frames[i-1].Arrival) > 150*time.Millisecond {
			n++
		}
	}
	return n
}

// skips counts the gaps in a recording of numberedFrames, which must not repeat or stop early.
func (r *recorder) skips(t *testing.T) int {
	t.Helper()
	if len(r.frames) == 0 || time.Since(r.frames[len(r.frames)-1].Arrival) > 2*time.Second {
		t.Fatalf("playback stopped after %d frames", len(r.frames))
	}
	skips := 0
	for i, p := range r.frames[1:] {
		if last, n := binary.BigEndian.Uint32(r.frames[i].Data[7:]), binary.BigEndian.Uint32(p.Data[7:]); n <= last {
			t.Fatalf("frame %d follows frame %d", n, last)
		} else if n > last+1 {
			skips++
		}
	}
	return skips
}

// check compares the recording of numberedFrames with the expected numbers of skips and stalls.
func (r *recorder) check(t *testing.T, wantSkips, wantStalls int) {
	t.Helper()
	skips := r.skips(t)
	if got := stalls(r.frames); skips != wantSkips || got != wantStalls {
		t.Errorf("got %d skips and %d stalls, want %d and %d", skips, got, wantSkips, wantStalls)
	}
}

const (
	frameDuration   = 64 * time.Millisecond
	segmentFrames   = 32
	segmentDuration = segmentFrames * frameDuration
)

// numberedFrames returns ADTS frames of 16 bytes at 16 kHz that hold their numbers.
func numberedFrames(first, count int) (b []byte) {
	for n := range count {
		b = append(binary.BigEndian.AppendUint32(append(b, 0xff, 0xf1, 0x60, 0x40, 0x02, 0x1f, 0xfc), uint32(first+n)), 0, 0, 0, 0, 0)
	}
	return b
}

func id3(name, content string) string {
	return fmt.Sprintf("ID3\x04\x00\x00\x00\x00\x00%c%s\x00\x00\x00%c\x00\x00%s", len(content)+10, name, len(content), content)
}

// liveOrigin is the state of an HLS server with packed audio.
type liveOrigin struct {
	newest  int // number of the last segment
	started int // the segment at which the encoder started to count from 0
	prefix  string
}

func newestSegment(since time.Time) int { return 10 + int(time.Since(since)/segmentDuration) }

func (o liveOrigin) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var n int
	if _, err := fmt.Sscanf(r.URL.Path[strings.LastIndex(r.URL.Path, "/"):], "/%d.aac", &n); err == nil {
		stamp := binary.BigEndian.AppendUint64(nil, (uint64(n)*184_320+1<<33-3_000_000)%(1<<33)) // wraps at segment 17
		fmt.Fprintf(w, "%s%s%s", id3("PRIV", "com.apple.streaming.transportStreamTimestamp\x00"+string(stamp)),
			id3("TIT2", "\x03Été"), numberedFrames((o.started+n)*segmentFrames, segmentFrames))
		return
	}
	last := o.newest - o.started
	fmt.Fprintf(w, "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:%d\n", max(0, last-11))
	for n := max(0, last-11); n <= last; n++ {
		fmt.Fprintf(w, "#EXTINF:2.048,no desc\n%s%d.aac\n", o.prefix, n)
	}
}

func downloadOf(data []byte) *download {
	d := &download{data: data}
	d.findMedia()
	return d
}
