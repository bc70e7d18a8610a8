package vod

import (
	"bytes"
	"encoding/binary"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4/seekablebuffer"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/testenv"
	"shoal/relay/hls"
)

const (
	liveID        = "7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11"
	session       = "0e9a7b44-1c0a-4a55-9f0e-5a2f6f1e7c01"
	secondSession = "0e9a7b44-1c0a-4a55-9f0e-5a2f6f1e7c02"
	base          = hls.Prefix + liveID + "/"

	// The clip is 320x180 with stereo audio and a keyframe every 2 s.
	rate            = 25
	gopFrames       = 50
	clipTime        = 8 * time.Second // whole frames of both tracks
	videoFrameTicks = 90000 / rate
	audioFrameTicks = 1024
)

// clip is real media, cut into chunks of one video or audio frame.
type clip struct {
	init   []byte
	avcC   []byte
	chunks []*media.Chunk // in the order in which an encoder sends them
	count  [3]int64       // fragments of each track
}

var cachedClip = sync.OnceValues(makeClip)

func loadClip(t testing.TB) *clip {
	t.Helper()
	testenv.Program(t, "ffmpeg")
	c, err := cachedClip()
	assert.NoError(t, err)
	return c
}

// makeClip encodes an MP4 with one sample per fragment and splits it into chunks.
func makeClip() (*clip, error) {
	b, err := clips.Load("-f lavfi -i testsrc2=size=320x180:rate=25 -f lavfi -i sine=r=48000 " +
		"-t 8.1 -c:v libx264 -preset ultrafast -pix_fmt yuv420p -g 50 -sc_threshold 0 -bf 0 -threads 1 " +
		"-c:a aac -ac 2 -video_track_timescale 90000 -movflags empty_moov+default_base_moof+frag_every_frame clip.mp4")
	if err != nil {
		return nil, err
	}
	c := &clip{}
	at := bytes.Index(b, []byte("moof")) - 4
	c.init, b = b[:at], b[at:]
	// Our inits begin with our ftyp, which is shorter.
	c.init = append([]byte("\x00\x00\x00\x14ftypiso6\x00\x00\x00\x00iso6"), c.init[binary.BigEndian.Uint32(c.init):]...)
	at = bytes.Index(c.init, []byte("avcC"))
	c.avcC = c.init[at+4 : at-4+int(binary.BigEndian.Uint32(c.init[at-4:]))]
	for len(b) > 8 && string(b[4:8]) == "moof" {
		moof := int(binary.BigEndian.Uint32(b))
		size := moof + int(binary.BigEndian.Uint32(b[moof:]))
		if err := c.add(b[:size]); err != nil {
			return nil, err
		}
		b = b[size:]
	}
	return c, nil
}

// add appends a fragment and normalizes its timestamps, since ffmpeg shifts video by the audio
// encoder's delay.
func (c *clip) add(b []byte) error {
	var parts fmp4.Parts
	if err := parts.Unmarshal(b); err != nil {
		return err
	}
	t := parts[0].Tracks[0]
	if len(parts[0].Tracks) != 1 || len(t.Samples) != 1 {
		return errors.New("a fragment of more than a sample")
	}
	n := c.count[t.ID]
	c.count[t.ID]++
	k := &media.Chunk{Track: uint32(t.ID), DTS: n * videoFrameTicks, Duration: videoFrameTicks, Timescale: 90000, Independent: n%gopFrames == 0, Data: b}
	if t.ID == 2 {
		k.DTS, k.Duration, k.Timescale, k.Independent = n*audioFrameTicks, audioFrameTicks, 48000, true
	}
	if k.Start() >= clipTime {
		return nil
	}
	if declared := t.Samples[0].Duration; int64(declared) != k.Duration {
		moof := b[:binary.BigEndian.Uint32(b)]
		at := bytes.Index(moof, binary.BigEndian.AppendUint32(nil, declared))
		if at < 0 {
			return errors.New("a sample's duration is not where it should be")
		}
		binary.BigEndian.PutUint32(moof[at:], uint32(k.Duration))
	}
	c.chunks = append(c.chunks, k)
	return nil
}

// feed simulates an encoder, the segmenter and the recorder.
type feed struct {
	t           testing.TB
	clip        *clip
	hub         *live.Hub
	s           *live.Stream
	dir         string // of all recordings
	epoch       media.Epoch
	inits       uint32
	size        [2]int // the declared resolution
	at          int    // the next chunk of the clip
	loops       int64
	seq         uint64
	seg         uint64
	part        uint32
	frames      int // video frames in the open segment
	totalFrames int
	date        time.Time
	longGOP     bool // only the first of the clip's four keyframes is marked
	alternates  []media.Rendition

	session  string
	writers  map[media.RenditionID]*recording.Writer
	recorded map[media.RenditionID]uint64 // next number to record
	served   map[string][]byte            // every segment and init that viewers could get, by name
}

// newFeed returns a stream with a short in-memory window.
func newFeed(t testing.TB) *feed {
	t.Helper()
	c := loadClip(t)
	f := &feed{
		t: t, clip: c, dir: t.TempDir(), session: session, epoch: media.Epoch{N: 7}, size: [2]int{320, 180},
		date:    time.Date(2026, 11, 24, 12, 0, 0, 0, time.UTC),
		writers: map[media.RenditionID]*recording.Writer{}, recorded: map[media.RenditionID]uint64{}, served: map[string][]byte{},
		hub: live.NewHub(live.Config{Window: 14 * time.Second, Bytes: 12 << 20, Floor: 12 * time.Second, Listed: 12 * time.Second}),
	}
	f.s = f.hub.Open(liveID, media.Position{Segment: 1})
	t.Cleanup(f.stop)
	return f
}

// begin opens a run of chunks, with the clip from its start.
func (f *feed) begin() *feed {
	f.t.Helper()
	at := f.s.Position()
	h264, err := codec.ParseH264(f.clip.avcC)
	assert.NoError(f.t, err)
	aac, err := codec.ParseAAC([]byte{0x11, 0x90})
	assert.NoError(f.t, err)
	i := &media.Init{
		Live: liveID, Epoch: f.epoch, Index: f.inits, PartTarget: 210 * time.Millisecond, AudioPartTarget: 1050 * time.Millisecond,
		Segment: at.Segment, Discontinuity: at.Discontinuity, Date: f.date, Start: media.TicksToDuration(f.base(90000), 90000),
		Tracks: []media.Track{
			{ID: 1, Codec: h264, Timescale: 90000, Width: f.size[0], Height: f.size[1], FrameRate: rate},
			{ID: 2, Codec: aac, Timescale: 48000, Channels: 2},
		},
		Data: map[media.RenditionID][]byte{media.Main: f.clip.init, media.AudioOnly: audioInit(f.t, aac)},
	}
	i.Alternates = f.alternates
	for _, r := range f.alternates {
		i.Data[r.ID] = f.clip.init
	}
	f.inits++
	f.at, f.seg, f.part, f.frames = 0, at.Segment, 0, 0
	assert.NoError(f.t, f.s.Begin(i))
	return f
}

func audioInit(t testing.TB, c media.Codec) []byte {
	t.Helper()
	init := fmp4.Init{Tracks: []*fmp4.InitTrack{{ID: 2, TimeScale: 48000, Codec: c.SampleEntry()}}}
	var buf seekablebuffer.Buffer
	assert.NoError(t, init.Marshal(&buf))
	return bytes.Clone(buf.Bytes())
}

// base is the time of the clip's start, in a timescale.
func (f *feed) base(timescale int64) int64 { return f.loops * int64(clipTime/time.Second) * timescale }

// seconds writes whole seconds of media, and records what is complete.
func (f *feed) seconds(n int) *feed {
	f.t.Helper()
	for frames := n * rate; frames > 0; {
		if f.at == len(f.clip.chunks) {
			f.at, f.loops = 0, f.loops+1
		}
		c := *f.clip.chunks[f.at]
		f.at++
		c.Independent = c.Independent && (!f.longGOP || c.Track != 1 || c.DTS == 0)
		c.DTS += f.base(int64(c.Timescale))
		if c.Track == 1 {
			frames--
			f.totalFrames++
			f.frames++
			c.EndsPart, c.EndsSegment = f.frames%5 == 0, f.frames == gopFrames
			f.date = f.date.Add(time.Second / rate)
		}
		f.append(&c)
		switch {
		case c.EndsSegment:
			f.seg, f.part, f.frames = f.seg+1, 0, 0
		case c.EndsPart:
			f.part++
		}
		f.record()
	}
	return f
}

func (f *feed) append(c *media.Chunk) {
	f.t.Helper()
	c.Live, c.Epoch, c.Seq, c.Segment, c.Part = liveID, f.epoch, f.seq, f.seg, f.part
	f.seq++
	c.Data = bytes.Clone(c.Data)
	binary.BigEndian.PutUint64(c.Data[bytes.Index(c.Data, []byte("tfdt"))+8:], uint64(c.DTS))
	assert.NoError(f.t, f.s.Append(c))
}

// record appends the complete segments of the windows to the session's recording.
func (f *feed) record() {
	f.t.Helper()
	for _, r := range f.s.Renditions() {
		w := f.s.Window(r)
		if w == nil {
			continue
		}
		for _, g := range w.Segments {
			if !g.Complete || g.Number < f.recorded[r] {
				continue
			}
			f.recorded[r] = g.Number + 1
			f.remember(r, g)
			if f.session != "" {
				f.write(r, g)
			}
		}
	}
}

// remember saves the bytes that viewers were served.
func (f *feed) remember(r media.RenditionID, g *media.Segment) {
	var b []byte
	for _, p := range g.Parts {
		for _, c := range p.Chunks {
			b = append(b, c.Data...)
		}
	}
	epoch := string(r) + "-" + g.Init.Epoch.String() + "-"
	f.served[epoch+decimal(int64(g.Number))+".mp4"] = b
	f.served[epoch+"init"+decimal(int64(g.Init.Index))+".mp4"] = g.Init.Data[r]
}

func (f *feed) write(r media.RenditionID, g *media.Segment) {
	f.t.Helper()
	w := f.writers[r]
	if run := recording.RunOf(r, g); w == nil || w.Run().Epoch != run.Epoch || w.Run().Index != run.Index || w.NextNumber() != g.Number {
		f.close(r)
		var err error
		w, err = recording.Create(filepath.Join(f.dir, f.session), run, g.Init.Data[r])
		assert.NoError(f.t, err)
		f.writers[r] = w
	}
	for _, p := range g.Parts {
		w.AddPart(p)
	}
	assert.NoError(f.t, w.EndSegment(g))
}

func (f *feed) close(r media.RenditionID) {
	if w := f.writers[r]; w != nil {
		if err := w.Close(); err != nil {
			f.t.Error(err)
		}
		delete(f.writers, r)
	}
}

// stop ends the session's recording.
func (f *feed) stop() {
	for r := range f.writers {
		f.close(r)
	}
}

// stopQuietly abandons a recording whose files were deleted.
func (f *feed) stopQuietly() {
	for r, w := range f.writers {
		_ = w.Close()
		delete(f.writers, r)
	}
}

// takeover begins a new epoch, as after the loss of an encoder.
func (f *feed) takeover() *feed {
	f.t.Helper()
	f.s.Interrupt(f.epoch)
	f.record()
	f.epoch.N++
	f.seq, f.inits, f.loops = 0, 0, 0
	return f.begin()
}

// end ends the broadcast.
func (f *feed) end() *feed {
	f.s.End(f.epoch)
	f.record()
	f.stop()
	return f
}

// library fakes the catalog and the recording store.
type library struct {
	dir    string
	videos map[string]Video
	lives  map[string]Live
}

func (l *library) Video(uuid string) (Video, bool) { v, ok := l.videos[uuid]; return v, ok }
func (l *library) Live(uuid string) (Live, bool)   { v, ok := l.lives[uuid]; return v, ok }

func (l *library) Open(session string) (*recording.Recording, error) {
	return recording.Open(filepath.Join(l.dir, session))
}

// replay returns a library in which the stream has become a replay.
func (f *feed) replay(sessions ...string) *library {
	if len(sessions) == 0 {
		sessions = []string{session}
	}
	return &library{dir: f.dir, videos: map[string]Video{liveID: {Name: "Été: a « live »", Recordings: sessions, Download: true}}}
}

// onAir returns a library in which the stream is live.
func (f *feed) onAir(rewindWindow time.Duration) *library {
	return &library{dir: f.dir, lives: map[string]Live{liveID: {Session: session, Back: rewindWindow}}}
}

func newServer(t testing.TB, l Library, hub hls.Hub, gate hls.Gate) *Server {
	t.Helper()
	s, err := New(l, hub, gate, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	assert.NoError(t, err)
	return s
}

// newFront puts the live HLS server in front of the archive, as a node does.
func newFront(t testing.TB, f *feed, archive http.Handler, gate hls.Gate) *hls.Server {
	t.Helper()
	s, err := hls.New(f.hub, gate, archive, hls.DefaultConfig(), prometheus.NewRegistry())
	assert.NoError(t, err)
	t.Cleanup(s.Close)
	return s
}

func get(h http.Handler, target string, header ...string) *httptest.ResponseRecorder {
	return do(h, http.MethodGet, target, header...)
}

func do(h http.Handler, method, target string, header ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, target, nil)
	for i := 0; i < len(header); i += 2 {
		r.Header.Add(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

// tokenGate admits requests that have tokenQuery.
type tokenGate struct{}

const tokenQuery = "videoFileToken=Z29vZA.1764"

func (tokenGate) Admit(id media.LiveID, query string) hls.Verdict {
	switch {
	case id != liveID:
		return hls.Unknown
	case strings.Contains("&"+query+"&", "&"+tokenQuery+"&"):
		return hls.Token
	}
	return hls.Forbidden
}
