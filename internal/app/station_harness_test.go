package app_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"

	"shoal/ingest"
	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/config"
	"shoal/internal/event/calendar"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/media/mpegaudio"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// radio is a node in virtual time. Every audio frame carries the title that it belongs to.
type radio struct {
	*testing.T
	cfg    *config.Config
	node   *app.Node
	stop   func()
	offset atomic.Int64 // of the wall clock
	token  string
	ffmpeg string // its path, which is not in the node's PATH

	noTimeServer atomic.Bool

	mu    sync.Mutex
	heard []string // titles of the audio that the listener has received, without repeats
	// maxLag is the most by which the listener's audio was behind the clock, after its burst.
	maxLag  time.Duration
	silence time.Duration
}

// runRadio runs a test in virtual time, with a node that has no ffmpeg and has not been started.
func runRadio(t *testing.T, test func(*testing.T, *radio)) {
	ffmpeg := testenv.Program(t, "ffmpeg")
	t.Setenv("PATH", t.TempDir())
	synctest.Test(t, func(t *testing.T) { test(t, &radio{T: t, cfg: apptest.Config(t), ffmpeg: ffmpeg}) })
}

func (r *radio) now() time.Time { return time.Now().Add(time.Duration(r.offset.Load())) }

// skipTo sets the wall clock forward.
func (r *radio) skipTo(t time.Time) { r.offset.Add(int64(max(t.Sub(r.now()), 0))) }

func (r *radio) start() {
	var err error
	log := slog.New(slog.NewTextHandler(r.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	isCorrect := func() bool { return !r.noTimeServer.Load() }
	data := r.cfg.Data // differs after each power cut
	boot := func() calendar.Boot { return calendar.Boot{ID: data, Uptime: time.Since(time.Unix(0, 0))} }
	r.node, err = app.New(r.Context(), r.cfg, app.Options{Version: "test", Log: log, Now: r.now, IsClockCorrect: isCorrect, Boot: boot})
	assert.NoError(r, err)
	ctx, cancel := context.WithCancel(context.Background())
	done, node := make(chan error), r.node
	go func() { done <- node.RunWithoutSockets(ctx) }()
	r.stop = sync.OnceFunc(func() { cancel(); assert.NoError(r, <-done) })
	r.Cleanup(r.stop)
}

// powerCut continues with the files as they are at this moment.
func (r *radio) powerCut(length time.Duration) {
	synctest.Wait()
	data := r.TempDir()
	assert.NoError(r, os.CopyFS(data, os.DirFS(r.cfg.Data)))
	r.stop()
	r.cfg = apptest.Config(r.T, "--data", data)
	r.skipTo(r.now().Add(length))
	r.start()
}

func (r *radio) request(method, path, contentType, body string) *httptest.ResponseRecorder {
	req, w := httptest.NewRequest(method, path, strings.NewReader(body)), httptest.NewRecorder()
	req.Header.Set("Content-Type", contentType)
	if r.token != "" {
		req.Header.Set("Authorization", "Bearer "+r.token)
	}
	r.node.Handler().ServeHTTP(w, req)
	return w
}

// login must be repeated after a day.
func (r *radio) login() {
	var client struct {
		ID     string `json:"client_id"`
		Secret string `json:"client_secret"`
	}
	r.token = ""
	r.call("GET", "/api/v1/oauth-clients/local", "", &client)
	var reply struct {
		Token string `json:"access_token"`
	}
	r.call("POST", "/api/v1/users/token", fmt.Sprintf(`{"client_id": %q, "client_secret": %q, "grant_type": "password", "username": "root", "password": %q}`,
		client.ID, client.Secret, apptest.RootPassword), &reply)
	r.token = reply.Token
}

func (r *radio) call(method, path, body string, reply any) string {
	r.Helper()
	w := r.request(method, path, "application/json", body)
	if w.Code == http.StatusUnauthorized && r.token != "" {
		r.login()
		w = r.request(method, path, "application/json", body)
	}
	if node.Confirmation(w.Code, w.Body.Bytes()) != "" {
		w = r.request(method, path+"?force=true", "application/json", body)
	}
	if w.Code >= 300 {
		r.Fatalf("%s %s: %d %s", method, path, w.Code, w.Body)
	}
	if reply != nil {
		assert.NoError(r, json.Unmarshal(w.Body.Bytes(), reply))
	}
	return w.Body.String()
}

func (r *radio) refuses(method, path, body, want string) {
	r.Helper()
	var problem struct{ Detail string }
	w := r.request(method, path, "application/json", body)
	if _ = json.Unmarshal(w.Body.Bytes(), &problem); w.Code < 400 || !strings.Contains(problem.Detail, want) {
		r.Errorf("%s %s: got %d %s, want %q", method, path, w.Code, w.Body, want)
	}
}

func (r *radio) newStream(name string, permanent bool) (uuid, key string) {
	var created struct{ Video struct{ UUID string } }
	r.call("POST", "/api/v1/videos/live", fmt.Sprintf(`{"name": %q, "channelId": 1, "privacy": 1, "permanentLive": %v, "saveReplay": true}`, name, permanent), &created)
	v, err := r.node.RecordingParts().Catalog.Video(r.Context(), created.Video.UUID)
	assert.NoError(r, err)
	return v.UUID, v.Live.Key
}

// newPlaylist records tracks of 20 s and returns their playlist and their UUIDs.
func (r *radio) newPlaylist(titles ...string) (uuid string, tracks []string) {
	var created struct{ VideoPlaylist struct{ UUID string } }
	r.call("POST", "/api/v1/video-playlists", `{"displayName": "Music", "privacy": 3}`, &created)
	for _, title := range titles {
		track, key := r.newStream(title, false)
		source := r.connect(key, false)
		source.send(title, 20*time.Second, 0)
		source.Close(broadcast.CleanStop)
		time.Sleep(time.Second)
		r.call("POST", "/api/v1/video-playlists/"+created.VideoPlaylist.UUID+"/videos", `{"videoId": "`+track+`"}`, nil)
		tracks = append(tracks, track)
	}
	return created.VideoPlaylist.UUID, tracks
}

// radioSource sends MP3 at 44.1 kHz and 32 kbit/s, or AAC at 48 kHz.
type radioSource struct {
	ingest.Session
	radio         *radio
	password      string
	frame         []byte
	converted     []ingest.Packet // replace frame
	rate, samples int64
	ticks         int64
}

func (r *radio) connect(password string, aac bool) *radioSource {
	r.Helper()
	s := &radioSource{radio: r, password: password, frame: append([]byte{0xff, 0xfb, 0x10, 0}, make([]byte, 100)...), rate: 44100, samples: 1152}
	var c media.Codec
	c, err := codec.NewMP3(s.frame)
	if aac {
		s.frame, s.rate, s.samples = make([]byte, 104), 48000, 1024
		c, err = codec.ParseAAC([]byte{0x11, 0x90})
	}
	assert.NoError(r, err)
	s.Session, err = r.node.RecordingParts().Publish(r.Context(), broadcast.Request{Key: password, Protocol: "test"})
	assert.NoError(r, err)
	s.Announce(ingest.Announcement{Audio: true})
	assert.NoError(r, s.Packet(ingest.Packet{Kind: media.Audio, Codec: c, Timescale: uint32(s.rate), Arrival: time.Now()}))
	return s
}

// heldSession keeps a source's packets instead of delivering them.
type heldSession struct {
	ingest.Session
	packets []ingest.Packet
	closed  chan struct{}
}

func (s *heldSession) Close(broadcast.DisconnectReason) { close(s.closed) }

func (s *heldSession) Packet(p ingest.Packet) error {
	s.packets = append(s.packets, p)
	return nil
}

// connectAAC sends AAC to the node's Icecast server, and returns a source that plays what the server has
// converted it to. Virtual time stands still while ffmpeg runs, so all of it is converted in advance.
func (r *radio) connectAAC(password string, length time.Duration) *radioSource {
	defer r.Setenv("PATH", os.Getenv("PATH"))
	r.Setenv("PATH", filepath.Dir(r.ffmpeg))
	aac, err := codec.ParseAAC([]byte{0x11, 0x90})
	assert.NoError(r, err)
	frame, err := mpeg4audio.ADTSPackets{{Type: mpeg4audio.ObjectTypeAACLC, SampleRate: 48000, ChannelConfig: 2, AU: aac.Silence()}}.Marshal()
	assert.NoError(r, err)
	held, l := &heldSession{closed: make(chan struct{})}, make(pipeListener, 1)
	client, server := net.Pipe()
	l <- server
	ctx, stop := context.WithCancel(r.Context())
	var running sync.WaitGroup
	running.Go(func() {
		_ = r.node.ServeIcecast(ctx, l, func(_ context.Context, q broadcast.Request) (_ ingest.Session, err error) {
			held.Session, err = r.node.RecordingParts().Publish(r.Context(), q)
			return held, err
		})
	})
	running.Go(func() { _, _ = io.Copy(io.Discard, client) })
	_, err = fmt.Fprintf(client, "PUT /harbor HTTP/1.1\r\nAuthorization: Basic %s\r\n\r\n%s",
		base64.StdEncoding.EncodeToString([]byte("source:"+password)), bytes.Repeat(frame, int(length.Seconds()*48000/1024)))
	assert.NoError(r, errors.Join(err, client.Close()))
	<-held.closed
	stop()
	running.Wait()

	assert.NoError(r, held.Session.Packet(held.packets[0])) // the codec
	h, _ := mpegaudio.ParseHeader(held.packets[1].Data)
	return &radioSource{Session: held.Session, radio: r, password: password, converted: held.packets[1:], rate: int64(h.SampleRate), samples: int64(h.Samples)}
}

type pipeListener chan net.Conn

func (l pipeListener) Addr() net.Addr { return nil }
func (l pipeListener) Close() error   { close(l); return nil }

func (l pipeListener) Accept() (net.Conn, error) {
	if conn, ok := <-l; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

// play announces a title and sends it in real time.
func (s *radioSource) play(title string, length time.Duration) {
	assert.NoError(s.radio, s.radio.node.SetTitle(s.radio.Context(), s.password, title))
	s.send(title, length, 1)
}

func (s *radioSource) send(title string, length, pace time.Duration) {
	const batch = 8
	step := media.TicksToDuration(batch*s.samples, uint32(s.rate))
	for range length / step {
		time.Sleep(step * pace)
		for range batch {
			frame := bytes.Clone(s.frame)
			if frame == nil {
				frame, s.converted = s.converted[0].Data, s.converted[1:]
			}
			copy(frame[40:], "<<"+title+">>")
			assert.NoError(s.radio, s.Packet(ingest.Packet{Kind: media.Audio, Timescale: uint32(s.rate), DTS: s.ticks, PTS: s.ticks, Data: frame, Arrival: time.Now()}))
			s.ticks += s.samples
		}
	}
}

var frameTitle = regexp.MustCompile(`<<([ -~]+?)>>`)

// titlesIn returns the titles of the frames in a file, without repeats.
func titlesIn(file string) (titles []string) {
	for _, m := range frameTitle.FindAllStringSubmatch(file, -1) {
		titles = append(titles, m[1])
	}
	return slices.Compact(titles)
}

// radioListener is one connection of a receiver.
type radioListener struct {
	*httptest.ResponseRecorder
	radio *radio
	zero  time.Time // when the audio that it has received runs out, less its burst
}

func (l *radioListener) Write(p []byte) (int, error) {
	r, now := l.radio, time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if l.zero.IsZero() {
		l.zero = now
	}
	r.maxLag = max(r.maxLag, now.Sub(l.zero))
	for rest := p; l.Code == http.StatusOK && len(rest) > 0; {
		h, _ := mpegaudio.ParseHeader(rest)
		length := media.TicksToDuration(int64(h.Samples), uint32(h.SampleRate))
		if l.zero = l.zero.Add(length); !bytes.Contains(rest[:h.Size], []byte("<<")) {
			r.silence += length
		}
		rest = rest[h.Size:]
	}
	r.heard = slices.Compact(append(r.heard, titlesIn(string(p))...))
	return len(p), nil
}

// listen connects a receiver, and returns a function that reports whether it is still connected.
func (r *radio) listen(path string) (connected func() bool) {
	var closed atomic.Bool
	handler := r.node.Handler()
	go func() {
		handler.ServeHTTP(&radioListener{ResponseRecorder: httptest.NewRecorder(), radio: r}, httptest.NewRequest("GET", path, nil))
		closed.Store(true)
	}()
	return func() bool { return !closed.Load() }
}

// damage overwrites the media of a video's recording with zeros.
func (r *radio) damage(video string) {
	parts := r.node.RecordingParts()
	v, err := parts.Catalog.Video(r.Context(), video)
	assert.NoError(r, err)
	dir, err := parts.Store.Recording(v.Recordings[0].Session)
	assert.NoError(r, err)
	files, _ := filepath.Glob(filepath.Join(dir, "*.mp4"))
	for _, name := range files {
		file, err := os.ReadFile(name)
		assert.NoError(r, err)
		clear(file[bytes.Index(file, []byte("moof"))-4:])
		assert.NoError(r, os.WriteFile(name, file, 0o600))
	}
}
