package hls

import (
	"context"
	"io"
	"net"
	"net/http"
	"runtime"
	"sync"
	"testing"

	"shoal/internal/live"
	"shoal/internal/testkit/assert"
)

// discardWriter is a ResponseWriter that discards everything.
type discardWriter struct{ h http.Header }

func (n *discardWriter) Header() http.Header         { return n.h }
func (n *discardWriter) Write(b []byte) (int, error) { return len(b), nil }
func (n *discardWriter) WriteHeader(int)             {}

// benchmarkFeed returns a stream with 60 KB parts and a full playlist.
func benchmarkFeed(t testing.TB) *feed {
	f := newFeed(t)
	f.size = 12_000
	f.begin(avcC180, true)
	f.segments(15)
	f.parts(3)
	return f
}

// BenchmarkServeHTTP measures a request without the cost of net/http.
func BenchmarkServeHTTP(b *testing.B) {
	s := newServer(b, benchmarkFeed(b))
	for name, target := range map[string]string{
		"part":          "main-7-15.1.mp4",
		"segment":       "main-7-14.mp4",
		"audio part":    "audio-7-14.0.mp4",
		"playlist":      "main.m3u8",
		"named, packed": "main.m3u8?_HLS_msn=15&_HLS_part=2",
		"refusal":       "main.m3u8?_HLS_msn=99",
	} {
		b.Run(name, func(b *testing.B) {
			r, err := http.NewRequest(http.MethodGet, base+target, nil)
			assert.NoError(b, err)
			r.Header.Set("Accept-Encoding", "gzip, deflate, br")
			w := &discardWriter{h: http.Header{}}
			b.ReportAllocs()
			for b.Loop() {
				clear(w.h)
				s.ServeHTTP(w, r)
			}
		})
	}
}

// BenchmarkRender measures the rendering done once per part for all viewers.
func BenchmarkRender(b *testing.B) {
	f := benchmarkFeed(b)
	s := newServer(b, f)
	w := f.s.Window("main")
	for name, do := range map[string]func(*playlistCache) *renderedPlaylist{
		"whole": func(p *playlistCache) *renderedPlaylist {
			return s.renderer.playlist(p, f.s, w, fullForm, false, false)
		},
		"whole and gzip": func(p *playlistCache) *renderedPlaylist { return s.renderer.playlist(p, f.s, w, fullForm, true, false) },
		"delta and gzip": func(p *playlistCache) *renderedPlaylist {
			return s.renderer.playlist(p, f.s, w, deltaForm, true, false)
		},
		"master and gzip": func(p *playlistCache) *renderedPlaylist {
			return s.renderer.playlist(p, f.s, w, masterForm, true, false)
		},
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				b.SetBytes(int64(len(do(&playlistCache{}).data)))
			}
		})
	}
}

// BenchmarkWake measures one part with a thousand held requests: hold, render, wake and respond.
func BenchmarkWake(b *testing.B) {
	const viewers = 1000
	f := newFeed(b)
	f.begin(avcC180, false)
	f.segments(15)
	s := newServer(b, f)
	b.ReportAllocs()
	for b.Loop() {
		w := f.s.Window("main")
		q := Request{
			Method: http.MethodGet, Path: base + "main.m3u8", AcceptEncoding: "gzip",
			Query: "_HLS_msn=" + decimal(int64(w.HintSegment)) + "&_HLS_part=" + decimal(int64(w.HintPart)),
		}
		var all sync.WaitGroup
		for range viewers {
			all.Go(func() {
				if a := s.Answer(context.Background(), &q); a.Status != http.StatusOK {
					b.Error(a.Status)
				}
			})
		}
		for s.heldRequests.Load() < viewers { // they are about to wait
			runtime.Gosched()
		}
		f.frames(5, f.part == 0, f.part == 9)
		all.Wait()
	}
	b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N)/viewers, "µs/viewer")
}

// BenchmarkLoopback measures requests to net/http from a minimal client on a persistent TCP
// connection.
func BenchmarkLoopback(b *testing.B) {
	s := newServer(b, benchmarkFeed(b))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(b, err)
	web := &http.Server{Handler: s}
	var done sync.WaitGroup
	done.Go(func() { _ = web.Serve(l) })
	defer done.Wait()
	defer web.Close()
	for name, target := range map[string]string{"part": "main-7-15.1.mp4", "playlist": "main.m3u8?_HLS_msn=15&_HLS_part=2"} {
		b.Run(name, func(b *testing.B) {
			c, err := net.Dial("tcp", l.Addr().String())
			assert.NoError(b, err)
			defer c.Close()
			q := Request{Method: http.MethodGet, Path: base + target}
			if name == "playlist" {
				q = Request{Method: http.MethodGet, Path: base + "main.m3u8", AcceptEncoding: "gzip"}
			}
			a := s.Answer(b.Context(), &q)
			request := []byte("GET " + base + target + " HTTP/1.1\r\nHost: shoal\r\nAccept-Encoding: gzip\r\n\r\n")
			// All responses have the same length as the first.
			_, err = c.Write(request)
			assert.NoError(b, err)
			buf := make([]byte, 256<<10)
			total, head := 0, 0
			for head == 0 || total < head+int(a.Body.Len()) {
				n, err := c.Read(buf[total:])
				assert.NoError(b, err)
				if total += n; head == 0 {
					head = headerEnd(buf[:total])
				}
			}
			b.SetBytes(a.Body.Len())
			b.ReportAllocs()
			for b.Loop() {
				_, err := c.Write(request)
				assert.NoError(b, err)
				_, err = io.ReadFull(c, buf[:total])
				assert.NoError(b, err)
			}
		})
	}
}

func headerEnd(b []byte) int {
	for i := 4; i <= len(b); i++ {
		if string(b[i-4:i]) == "\r\n\r\n" {
			return i
		}
	}
	return 0
}

var _ Hub = (*live.Hub)(nil)
