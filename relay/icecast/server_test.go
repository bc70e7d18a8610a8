package icecast

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4/seekablebuffer"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/live"
	"shoal/internal/live/titles"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/media/mpegaudio"
	"shoal/relay"
)

const (
	streamID  = media.LiveID("7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11")
	streamURL = Prefix + string(streamID)
	token     = "videoFileToken=secret"
)

// station is a server with one stream, whose frames carry consecutive numbers from 1.
type station struct {
	t       *testing.T
	server  *Server
	stream  *live.Stream
	titles  *titles.Store
	epoch   media.Epoch
	frames  uint32
	private atomic.Bool
	cutoff  atomic.Uint64 // last withheld epoch
	viewers atomic.Int32
}

func (s *station) Admit(id media.LiveID, query string) relay.Verdict {
	switch {
	case id != streamID:
		return relay.Unknown
	case s.private.Load() && !strings.Contains(query, token):
		return relay.Forbidden
	}
	return relay.Open
}

func (s *station) AdmitEpoch(_ media.LiveID, e media.Epoch, _ bool) bool {
	return e.N > s.cutoff.Load()
}

// withStation runs a test on a fake clock and without ffmpeg.
func withStation(t *testing.T, cfg Config, test func(*station)) {
	t.Setenv("PATH", t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		hub, log := live.NewHub(live.DefaultConfig()), slog.New(slog.DiscardHandler)
		s := &station{t: t, stream: hub.Open(streamID, media.Position{})}
		s.titles = titles.New(titles.Options{
			Log: log, Peers: func() []string { return nil },
			Owner: func(media.LiveID) (string, bool) { return "", !s.stream.Info().Ended },
		})
		go func() { _ = s.titles.Run(t.Context()) }()
		describe := func(id media.LiveID) Station {
			return Station{ID: id, Name: "Radio\r\nX: é", Init: s.stream.Info().Init}
		}
		s.server = New(Options{
			Config: cfg, Titles: s.titles, Describe: describe, PlainPort: 8000, Log: log, Metrics: prometheus.NewRegistry(),
			Public: func() []Station { return []Station{describe(streamID)} },
			Source: &relay.Source{Lives: hub, Gate: s, OnViewer: func(relay.Request) func() {
				s.viewers.Add(1)
				return func() { s.viewers.Add(-1) }
			}},
		})
		defer s.server.Close()
		test(s)
	})
}

var (
	aac, _      = codec.ParseAAC([]byte{0x11, 0x90})
	stereoOpus  = must(codec.NewOpus(2))
	frameHeader = []byte{0xff, 0xfb, 0x94, 0}
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// send connects an encoder that sends in real time for d. All test codecs run at 48 kHz.
func (s *station) send(c media.Codec, d time.Duration) {
	s.t.Helper()
	s.epoch.N++
	const framesPerPart, framesPerSegment = 20, 80
	at, ticks := s.stream.Position(), c.FrameTicks(48000)
	err := s.stream.Begin(&media.Init{
		Live: streamID, Epoch: s.epoch, Segment: at.Segment, Discontinuity: at.Discontinuity, Date: time.Now(),
		Tracks:     []media.Track{{ID: 2, Codec: c, Timescale: 48000, Channels: 2}},
		PartTarget: time.Second / 2, AudioPartTarget: time.Second / 2, Data: map[media.RenditionID][]byte{media.Main: {0}},
	})
	for i := int64(0); err == nil && media.TicksToDuration(i*ticks, 48000) < d; i++ {
		s.frames++
		frame := make([]byte, 384)
		copy(frame, frameHeader)
		binary.BigEndian.PutUint32(frame[380:], s.frames)
		var data seekablebuffer.Buffer
		part := fmp4.Part{Tracks: []*fmp4.PartTrack{{ID: 2, Samples: []*fmp4.Sample{{Duration: uint32(ticks), Payload: frame}}}}}
		last := media.TicksToDuration((i+1)*ticks, 48000) >= d
		err = errors.Join(part.Marshal(&data), s.stream.Append(&media.Chunk{
			Live: streamID, Epoch: s.epoch, Seq: uint64(i), Track: 2, DTS: i * ticks, Duration: ticks, Timescale: 48000, Independent: true,
			Segment: at.Segment + uint64(i/framesPerSegment), Part: uint32(i % framesPerSegment / framesPerPart),
			EndsPart: last || (i+1)%framesPerPart == 0, EndsSegment: last || (i+1)%framesPerSegment == 0, Data: data.Bytes(),
		}))
		time.Sleep(media.TicksToDuration(ticks, 48000))
	}
	if err != nil {
		s.t.Fatalf("send: %v", err)
	}
	s.stream.Interrupt(s.epoch)
}

type hijacker struct {
	*httptest.ResponseRecorder
	conn     net.Conn
	hijacked bool
}

func (h *hijacker) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	h.hijacked = true
	return h.conn, nil, nil
}

func (s *station) get(url string, header ...string) *http.Response {
	r := httptest.NewRequest(http.MethodGet, url, nil)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	client, server := net.Pipe()
	w := &hijacker{ResponseRecorder: httptest.NewRecorder(), conn: server}
	if s.server.ServeHTTP(w, r); !w.hijacked {
		return w.Result()
	}
	return must(http.ReadResponse(bufio.NewReader(client), r))
}

func (s *station) expect(url string, status int, text string) {
	s.t.Helper()
	resp := s.get(url)
	if resp.StatusCode != status {
		s.t.Fatalf("GET %s: status %d, want %d", url, resp.StatusCode, status)
	}
	if body := string(must(io.ReadAll(resp.Body))); !strings.Contains(body, text) {
		s.t.Errorf("GET %s: got %q, want %q", url, body, text)
	}
}

// receiver decodes a response as a radio does.
type receiver struct {
	*http.Response
	closed atomic.Bool

	mu      sync.Mutex
	numbers []uint32
	silence time.Duration
	titles  []string
}

func (s *station) listen(url string, header ...string) *receiver {
	s.t.Helper()
	r := &receiver{Response: s.get(url, header...)}
	if r.StatusCode != http.StatusOK {
		s.t.Fatalf("GET %s: status %d", url, r.StatusCode)
	}
	interval, _ := strconv.Atoi(r.Header.Get("icy-metaint"))
	go func() {
		defer r.closed.Store(true)
		audio := &icyReader{r.Body, r, interval, interval}
		for {
			// Unlike mpegaudio.Reader, this tolerates no byte between frames.
			frame := make([]byte, mpegaudio.HeaderSize)
			if _, err := io.ReadFull(audio, frame); err != nil {
				return
			}
			h, ok := mpegaudio.ParseHeader(frame)
			if !ok || contentType(h.Format) != r.Header.Get("Content-Type") {
				s.t.Errorf("unexpected frame header %x", frame)
				return
			}
			frame = append(frame, make([]byte, h.Size-len(frame))...)
			_, _ = io.ReadFull(audio, frame[mpegaudio.HeaderSize:])
			r.mu.Lock()
			if h.Size >= 384 {
				r.numbers = append(r.numbers, binary.BigEndian.Uint32(frame[h.Size-4:]))
			} else {
				r.silence += media.TicksToDuration(int64(h.Samples), 48000)
			}
			r.mu.Unlock()
		}
	}()
	synctest.Wait()
	return r
}

type icyReader struct {
	in             io.Reader
	receiver       *receiver
	interval, left int
}

func (i *icyReader) Read(p []byte) (int, error) {
	if i.interval == 0 {
		return i.in.Read(p)
	}
	if i.left == 0 {
		size := []byte{0}
		_, _ = io.ReadFull(i.in, size)
		if text := must(io.ReadAll(io.LimitReader(i.in, 16*int64(size[0])))); len(text) > 0 {
			i.receiver.mu.Lock()
			i.receiver.titles = append(i.receiver.titles, string(bytes.TrimRight(text, "\x00")))
			i.receiver.mu.Unlock()
		}
		i.left = i.interval
	}
	n, err := i.in.Read(p[:min(len(p), i.left)])
	i.left -= n
	return n, err
}

// span returns the first and last frame received, and checks that none between them is missing.
func (r *receiver) span(t *testing.T) (first, last uint32) {
	t.Helper()
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.numbers) == 0 {
		t.Fatal("no audio received")
	}
	for i, n := range r.numbers {
		if n != r.numbers[0]+uint32(i) {
			t.Fatalf("frame %d follows frame %d", n, r.numbers[i-1])
		}
	}
	return r.numbers[0], r.numbers[len(r.numbers)-1]
}

func TestListenerSurvivesReconnects(t *testing.T) {
	for _, c := range []media.Codec{defaultMP3, aac} {
		withStation(t, DefaultConfig(), func(s *station) {
			frame := media.TicksToDuration(c.FrameTicks(48000), 48000)
			s.expect(streamURL, http.StatusNotFound, "not live")
			s.titles.Set(streamID, "Rock 'n'; roll")
			s.send(c, 20*time.Second)
			r, plain := s.listen(streamURL, "Icy-MetaData", "1"), s.listen(streamURL)
			first, last := r.span(t)
			if burst := time.Duration(last-first+1) * frame; (burst - burstDuration).Abs() > 200*time.Millisecond {
				t.Errorf("%s: the burst has %v", c.Name(), burst)
			}
			if r.Proto != "HTTP/1.0" || r.Header.Get("icy-name") != "Radio X: é" || r.Header.Get("icy-br") == "" || s.viewers.Load() != 2 {
				t.Errorf("got %s, %v and %d viewers", r.Proto, r.Header, s.viewers.Load())
			}

			time.Sleep(45 * time.Second) // the encoder is lost
			s.titles.Set(streamID, "Été")
			s.send(c, 5*time.Second)
			s.stream.End(s.epoch)
			time.Sleep(15 * time.Second) // until the next broadcast
			s.send(c, 5*time.Second)
			s.stream.End(s.epoch)
			time.Sleep(time.Second)
			for _, r := range []*receiver{r, plain} {
				_, last := r.span(t)
				r.mu.Lock()
				if last != s.frames || r.closed.Load() || (r.silence-time.Minute).Abs() > 2*time.Second {
					t.Errorf("%s: got frame %d of %d and %v of silence", c.Name(), last, s.frames, r.silence)
				}
				r.mu.Unlock()
			}
			r.mu.Lock()
			if got := strings.Join(r.titles, ""); !strings.HasPrefix(got, "StreamTitle='Rock 'n’; roll';StreamTitle='Été';") {
				t.Errorf("%s: got titles %q", c.Name(), got)
			}
			r.mu.Unlock()
			time.Sleep(offAirTimeout)
			if synctest.Wait(); !r.closed.Load() || s.viewers.Load() != 0 {
				t.Errorf("%s: listeners remain after the end", c.Name())
			}
		})
	}
}

func TestLimitsAndSlowListeners(t *testing.T) {
	withStation(t, Config{MaxListeners: 10, MaxPerAddress: 2}, func(s *station) {
		s.send(defaultMP3, time.Second)
		r, stalled := s.listen(streamURL), s.get(streamURL)
		s.expect(streamURL, http.StatusServiceUnavailable, "listener limit")
		s.send(defaultMP3, maxLag+time.Second)
		time.Sleep(time.Second)
		if _, last := r.span(t); last != s.frames {
			t.Errorf("a stalled listener held another at frame %d of %d", last, s.frames)
		}
		if got := must(io.ReadAll(stalled.Body)); len(got) > 0 {
			t.Errorf("the stalled listener still received %d bytes", len(got))
		}
		if first, last := s.listen(streamURL).span(t); last-first > uint32(8*time.Second/(24*time.Millisecond)) {
			t.Errorf("a late listener's burst has %d frames", last-first)
		}
	})
}

func TestAccess(t *testing.T) {
	withStation(t, DefaultConfig(), func(s *station) {
		s.send(defaultMP3, time.Second)
		anonymous, owner := s.listen(streamURL), s.listen(streamURL+"?"+token)
		time.Sleep(time.Second)
		public := s.frames
		s.private.Store(true)
		s.titles.Set(streamID, "Secret")
		s.send(defaultMP3, 2*time.Second)
		if _, last := anonymous.span(t); last != public || !anonymous.closed.Load() || owner.closed.Load() {
			t.Errorf("an anonymous listener got frame %d; the last public one is %d", last, public)
		}
		for _, extension := range []string{"", "/;", ".aac", ".mp3", ".m3u", ".pls", ".json"} {
			s.expect(streamURL+extension, http.StatusForbidden, "not public")
		}
		s.expect(streamURL+".m3u?x=1&"+token, http.StatusOK, streamURL+"?"+token+"\r\n")

		// The owner keeps the private audio in the feed while the stream becomes public.
		s.stream.End(s.epoch)
		s.cutoff.Store(s.epoch.N)
		s.private.Store(false)
		s.expect(streamURL+".json", http.StatusOK, `"title":"","recent":[]`)
		private := s.frames
		s.send(defaultMP3, 3*time.Second)
		if first, _ := s.listen(streamURL).span(t); first != private+1 {
			t.Errorf("the burst starts at frame %d; the last private one is %d", first, private)
		}
	})
}

func TestCodecChangeWithoutFFmpeg(t *testing.T) {
	withStation(t, DefaultConfig(), func(s *station) {
		s.send(defaultMP3, time.Second)
		r := s.listen(streamURL)
		s.send(aac, 2*time.Second)
		if got := s.listen(streamURL).Header.Get("Content-Type"); !r.closed.Load() || got != "audio/aac" {
			t.Errorf("the listener must be disconnected, and get AAC when it returns; got %s", got)
		}
		s.expect(streamURL+".mp3", http.StatusConflict, "apt install ffmpeg")
		s.send(stereoOpus, time.Second)
		s.expect(streamURL, http.StatusConflict, "apt install ffmpeg")
		s.send(defaultMP3, time.Second)
		if _, last := s.listen(streamURL).span(t); last+10 < s.frames {
			t.Errorf("got frame %d of %d after the source returned to MP3", last, s.frames)
		}
	})
}

func TestURLVariants(t *testing.T) {
	withStation(t, DefaultConfig(), func(s *station) {
		s.send(aac, time.Second)
		for _, suffix := range []string{".aac", "/", "/;", ";", "/;stream.mp3", ".aac/;"} {
			if got := s.listen(streamURL + suffix).Header.Get("Content-Type"); got != "audio/aac" {
				t.Errorf("%s: got %s", suffix, got)
			}
		}
		s.expect(streamURL+"/other", http.StatusNotFound, "UUID")
	})
}

func TestPlaylistsAndStatus(t *testing.T) {
	withStation(t, DefaultConfig(), func(s *station) {
		s.titles.Set(streamID, "One")
		s.send(aac, time.Second)
		const url = "http://example.com" + streamURL
		s.expect(streamURL+".m3u", http.StatusOK, url+"\r\n")
		s.expect(streamURL+".pls", http.StatusOK, "File1="+url+"\nTitle1=Radio X: é\n")
		s.expect("https://example.com"+streamURL+".json", http.StatusOK, `"plainUrl":"http://example.com:8000`+streamURL)
		s.server.opts.PlainPort = 80
		s.expect("https://example.com"+streamURL+".json", http.StatusOK, `"plainUrl":"`+url)
		s.server.opts.HasOnlyHTTPS = func(*http.Request) bool { return true }
		s.expect("https://example.com"+streamURL+".json", http.StatusOK, `"plainUrl":"https://example.com`+streamURL)
		s.expect(streamURL+".wav", http.StatusNotFound, "unknown format")
		s.expect(Prefix+"stage", http.StatusNotFound, "UUID")

		var got struct {
			Icestats struct{ Source map[string]any }
		}
		err := json.NewDecoder(s.get(StatusPath).Body).Decode(&got)
		if source := got.Icestats.Source; err != nil || source["listenurl"] != url || source["title"] != "One" || source["server_type"] != "audio/aac" {
			t.Errorf("got status %v, error %v", source, err)
		}
	})
}

func TestRangeProbeIsNoListener(t *testing.T) {
	withStation(t, DefaultConfig(), func(s *station) {
		s.send(defaultMP3, 8*time.Second)
		s.server.opts.Source.OnViewer = func(relay.Request) func() {
			t.Error("the probe was counted")
			return func() {}
		}
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, streamURL, nil)
		r.Header.Set("Range", "bytes=0-1")
		start := time.Now()
		s.server.ServeHTTP(w, r)
		if w.Code != http.StatusOK || !bytes.HasPrefix(w.Body.Bytes(), frameHeader) || w.Body.Len() > 40_000 || time.Since(start) > time.Second {
			t.Errorf("got status %d and %d bytes in %v", w.Code, w.Body.Len(), time.Since(start))
		}
	})
}

func TestRelayIsNoListener(t *testing.T) {
	for userAgent, want := range map[string]bool{
		"Icecast 2.4.4":                         false,
		"Icecast 2.4.0-kh22":                    false,
		"SHOUTcast/2.6":                         false,
		"Liquidsoap/2.2.5 (Unix; OCaml 4.14.1)": false,
		"Shoal/pull":                            false,
		"VLC/3.0.21 LibVLC/3.0.21":              true,
		"IcecastPlayer/1.0":                     true,
		"Radio/2 (for Icecast and SHOUTcast)":   true,
		"":                                      true,
	} {
		withStation(t, DefaultConfig(), func(s *station) {
			s.send(defaultMP3, 8*time.Second)
			var counted atomic.Bool
			s.server.opts.Source.OnViewer = func(relay.Request) func() {
				counted.Store(true)
				return func() {}
			}
			r := s.listen(streamURL, "User-Agent", userAgent)
			s.send(defaultMP3, 2*time.Second)
			if first, last := r.span(t); counted.Load() != want || last <= first {
				t.Errorf("%q: counted is %t, and it got frames %d to %d", userAgent, counted.Load(), first, last)
			}
		})
	}
}

// flusher is a response that cannot be hijacked, as in HTTP/2.
type flusher struct {
	*httptest.ResponseRecorder
	conn net.Conn
}

func (f flusher) Write(p []byte) (int, error)        { return f.conn.Write(p) }
func (f flusher) SetWriteDeadline(t time.Time) error { return f.conn.SetWriteDeadline(t) }

func TestStalledHTTP2ListenerDoesNotDelayClose(t *testing.T) {
	withStation(t, DefaultConfig(), func(s *station) {
		s.send(defaultMP3, 3*time.Second)
		client, server := net.Pipe()
		go s.server.ServeHTTP(flusher{httptest.NewRecorder(), server}, httptest.NewRequest(http.MethodGet, streamURL, nil))
		if got := must(io.ReadAll(io.LimitReader(client, 4))); !bytes.Equal(got, frameHeader) {
			t.Errorf("the response starts with %x", got)
		}
		start := time.Now()
		if s.server.Close(); time.Since(start) > 0 || s.viewers.Load() != 0 {
			t.Errorf("Close took %v and left %d listeners", time.Since(start), s.viewers.Load())
		}
	})
}
