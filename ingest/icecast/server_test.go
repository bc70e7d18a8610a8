package icecast

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"shoal/ingest"
	"shoal/ingest/convert"
	"shoal/ingest/limit"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
	"shoal/internal/media/mpegaudio"
	"shoal/internal/media/ogg"
	"shoal/internal/sys/sandbox"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/testenv"
)

var (
	discard  = slog.New(slog.DiscardHandler)
	mp3Frame = append([]byte{0xff, 0xfb, 0x94, 0}, make([]byte, 380)...)
	mp3      = string(bytes.Repeat(mp3Frame, 5))
)

func basic(key string) string {
	return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte("source:"+key)) + "\r\n"
}

// result is what one connection did.
type result struct {
	response  string
	announced ingest.Announcement
	packets   []ingest.Packet
	titles    []string
	rejection vitals.Rejection
	departure broadcast.DisconnectReason
}

func (r *result) Announce(a ingest.Announcement)     { r.announced = a }
func (*result) Done() <-chan struct{}                { return nil }
func (r *result) Reject(v vitals.Rejection)          { r.rejection = v }
func (r *result) Close(d broadcast.DisconnectReason) { r.departure = d }
func (r *result) Packet(p ingest.Packet) error {
	r.packets = append(r.packets, p)
	return nil
}

// exchange sends a request to a new server, which knows the keys "key", "busy" and "idle".
func exchange(t *testing.T, request string) *result {
	t.Helper()
	return exchangeWithStation(t, request, mpegaudio.Format{})
}

func exchangeWithStation(t *testing.T, request string, format mpegaudio.Format) *result {
	t.Helper()
	r, cfg := &result{}, limit.DefaultConfig()
	lookup := func(_ context.Context, key string) (media.LiveID, error) {
		if key != "key" && key != "busy" && key != "idle" {
			return "", broadcast.ErrUnknownKey
		}
		return media.LiveID(key), nil
	}
	open := func(ctx context.Context, q broadcast.Request) (ingest.Session, error) {
		if q.Key == "busy" {
			return nil, broadcast.ErrKeyInUse
		}
		_, err := lookup(ctx, q.Key)
		return r, err
	}
	server := New(Options{
		Limiter: limit.New("icecast", cfg, open, discard, nil), MaxBitRate: cfg.MaxBitRate, Lookup: lookup, Log: discard,
		Converter: convert.New(sandbox.New(discard)), Sandbox: sandbox.New(discard),
		Format: func(context.Context, media.LiveID) mpegaudio.Format { return format },
		SetTitle: func(id media.LiveID, title string) bool {
			r.titles = append(r.titles, title)
			return id != "idle"
		},
		Listeners: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "listen ", r.URL.Path) }),
	})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	served := make(chan error)
	go func() { served <- server.Serve(ctx, l) }()
	conn, err := net.Dial("tcp", l.Addr().String())
	assert.NoError(t, err)
	defer conn.Close()
	go func() {
		_, _ = io.WriteString(conn, request)
		_ = conn.(*net.TCPConn).CloseWrite()
	}()
	response, _ := io.ReadAll(conn) // a rejected source may see a reset
	stop()
	<-served
	r.response = string(response)
	return r
}

func publish(t *testing.T, audio string) *result {
	t.Helper()
	return exchange(t, "PUT /x HTTP/1.1\r\n"+basic("key")+"\r\n"+audio)
}

func TestSourceRequests(t *testing.T) {
	const ok = "HTTP/1.0 200 OK\r\n"
	for name, c := range map[string]struct{ request, response string }{
		"ffmpeg":       {"PUT /a.mp3 HTTP/1.1\r\nExpect: 100-continue\r\n" + basic("key") + "\r\n" + mp3, "HTTP/1.1 100 Continue\r\n\r\n" + ok},
		"SOURCE":       {"SOURCE /a HTTP/1.0\r\nContent-Length: 9\r\n" + basic("key") + "\r\n" + mp3, ok},
		"ICE/1.0":      {"SOURCE my mount 100% ICE/1.0\nice-password: key\nice-name:\nno colon\n\n" + mp3, ok},
		"pasted key":   {"PUT / HTTP/1.0\r\nContent-Length: 0\r\n" + basic(" key\u00a0\n") + "\r\n" + mp3, ok},
		"curl file":    {"PUT /a HTTP/1.1\r\nContent-Length: 1920\r\n" + basic("key") + "\r\n" + mp3 + mp3, ok},
		"curl chunked": {"PUT /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n" + basic("key") + "\r\n80\r\n" + mp3[:128] + "\r\n700\r\n" + mp3[128:] + "\r\n0\r\n\r\n", ok},
	} {
		r := exchange(t, c.request)
		if !strings.HasPrefix(r.response, c.response) || len(r.packets) != 1+5 || r.departure != broadcast.Lost {
			t.Errorf("%s: got %q, %d packets and departure %v", name, r.response, len(r.packets), r.departure)
		} else if last := r.packets[5]; !bytes.Equal(last.Data, mp3Frame) || last.DTS != 4*1152 || last.Timescale != 48000 {
			t.Errorf("%s: the last packet is %+v", name, last)
		}
	}
}

// The studio reports missing audio, and not missing video, because of the announcement.
func TestSilentSourceAnnouncesAudio(t *testing.T) {
	if r := publish(t, ""); r.announced != (ingest.Announcement{Audio: true}) {
		t.Errorf("got %+v", r.announced)
	}
}

func TestResponses(t *testing.T) {
	const update = "GET /admin/metadata?mode=updinfo&mount=/a&song=A%20b HTTP/1.0\r\n"
	for _, c := range []struct{ request, status, text string }{
		{"PUT /a HTTP/1.1\r\n\r\n", "401", "Www-Authenticate: Basic"},
		{"PUT /a HTTP/1.1\r\n" + basic("wrong") + "\r\n" + mp3, "401", "stream key"},
		{"PUT /a HTTP/1.1\r\n" + basic("busy") + "\r\n", "403", "in use"},
		{"PUT /a HTTP/1.1\r\nContent-Type: audio/webm\r\n" + basic("key") + "\r\n", "415", "WebM is not supported"},
		{"PUT /a HTTP/1.1\r\nX: " + strings.Repeat("x", maxHeadSize), "400", "16 KiB"},
		{"password\r\nicy-name: a\r\n\r\n", "400", "SHOUTcast"},
		{"\x16\x03\x01\x02\x00", "400", "TLS"},
		{"OPTIONS * HTTP/1.1\r\nUpgrade: TLS/1.0, HTTP/1.1\r\n\r\n", "200", "Allow: GET, PUT"},
		{"GET /listen/x HTTP/1.0\r\n\r\n", "200", "listen /listen/x"},
		{update + basic("key") + "\r\n", "200", "<return>1</return>"},
		{"POST /admin/metadata HTTP/1.1\r\nContent-Length: 19\r\n" + basic("key") + "\r\nmode=updinfo&song=x", "200", "<return>1</return>"},
		{update + "\r\n", "401", "stream key"},
		{update + basic("wrong") + "\r\n", "401", "stream key"},
		{update + basic("idle") + "\r\n", "400", "not live"},
		{"GET /admin/metadata?mode=updinfo HTTP/1.0\r\n" + basic("key") + "\r\n", "400", "missing parameter"},
	} {
		r := exchange(t, c.request)
		if !strings.HasPrefix(r.response, "HTTP/1.0 "+c.status) || !strings.Contains(r.response, c.text) || len(r.packets) > 0 ||
			c.status == "401" && len(r.titles) > 0 {
			t.Errorf("%.60q: got %q, %d packets and titles %q", c.request, r.response, len(r.packets), r.titles)
		}
	}
}

func TestParseTitle(t *testing.T) {
	for form, want := range map[string]string{
		"song=Beyonc%C3%A9+%26+Co":                  "Beyoncé & Co",
		"song=Beyonc%E9%92s":                        "Beyoncé’s",
		"song=Beyonc\xe9 live":                      "Beyoncé live",
		"charset=ISO-8859-1&song=Beyonc%C3%A9":      "Beyoncé",
		"charset=UTF-8&song=Beyonc%E9":              "Beyoncé",
		"charset=windows-1251&song=%CA%E8%ED%EE":    "Кино",
		"song=100% Pure; Live":                      "100% Pure; Live",
		"artist=A&title=B":                          "A - B",
		"song=&title=B":                             "B",
		"song=":                                     "",
		"song=Preferred&artist=Ignored&title=Other": "Preferred",
	} {
		if got, ok := parseTitle("mode=updinfo&" + form); !ok || got != want {
			t.Errorf("%s: got %q, want %q", form, got, want)
		}
	}
}

func TestRejectedAudio(t *testing.T) {
	page := func(header string) string { return string(ogg.NewPage(ogg.First, 1, 0, 0, []byte(header))) }
	t.Setenv("PATH", t.TempDir())
	for audio, want := range map[string]vitals.Rejection{
		"\x1a\x45\xdf\xa3": unsupported("WebM").Rejection,
		page("\x7fFLAC"):   unsupported("FLAC").Rejection,
		page("\x01vorbis"): unsupported("Vorbis").Rejection, // without ffmpeg
		strings.ReplaceAll(mp3, "\xfb\x94", "\xfd\x84"):               unsupported("MP2").Rejection,
		page("OpusHead\x01\x06" + strings.Repeat("\x01", 17)):         {Code: vitals.RejectedAudioConfig},
		strings.Repeat("text", 300_000):                               {Code: vitals.RejectedMalformed},
		"ID3\x03\x00\x00\x7f\x7f\x7f\x7f" + strings.Repeat("x", 30e6): {Code: vitals.RejectedBitRate},
	} {
		if r := publish(t, audio); r.rejection != want || r.departure != broadcast.Expelled {
			t.Errorf("%.12q: got %+v and departure %v, want %+v", audio, r.rejection, r.departure, want)
		}
	}
}

func TestChainedOgg(t *testing.T) {
	var chain []byte
	for _, link := range []string{
		"-c:a libopus -metadata ARTIST=Été -metadata TITLE=One", "-c:a libopus -ac 2 -frame_duration 60",
		"-c:a libvorbis -metadata title=Three", "-c:a libvorbis -ar 22050 -metadata title=Four", "-c:a libopus -metadata title=Five",
	} {
		chain = append(chain, clips.Encode(t, "-f lavfi -i sine=d=1 "+link+" -f ogg -")...)
	}
	r := publish(t, string(chain))
	var codecs []string
	var end int64
	for _, p := range r.packets {
		if p.Codec != nil {
			codecs = append(codecs, p.Codec.Name())
		}
		if p.Timescale != 48000 || p.DTS < end || p.DTS > end+2880 {
			t.Fatalf("timestamp %d/%d follows %d", p.DTS, p.Timescale, end)
		}
		end = p.DTS
	}
	if !slices.Equal(codecs, []string{"Opus", "Opus", "AAC", "Opus"}) || (media.TicksToDuration(end, 48000)-5*time.Second).Abs() > 150*time.Millisecond {
		t.Errorf("got %v, ending at %v", codecs, media.TicksToDuration(end, 48000))
	}
	if want := []string{"Été - One", "", "Three", "Four", "Five"}; !slices.Equal(r.titles, want) {
		t.Errorf("got titles %q, want %q", r.titles, want)
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func TestVorbisSourceSurvivesItsConverter(t *testing.T) {
	vorbis := clips.Encode(t, "-f lavfi -i sine=d=60:r=8000 -c:a libvorbis -page_duration 100000 -f ogg -")
	var frames, killedAt int
	d := demuxer{converter: convert.New(sandbox.New(discard)), setTitle: func(string) {}, emit: func(ingest.Packet) error {
		if frames++; frames == 2 {
			testenv.KillChild(t, "ffmpeg")
		}
		return nil
	}}
	// The source sends a page at a time, until more frames came than the killed process can have left.
	const maxBufferedFrames = 200
	pages := ogg.NewReader(bytes.NewReader(vorbis))
	var rest []byte
	err := d.run(t.Context(), readerFunc(func(p []byte) (int, error) {
		if len(rest) == 0 {
			if killedAt == 0 && frames >= 2 {
				killedAt = frames
			}
			time.Sleep(20 * time.Millisecond)
			var err error
			if rest, err = pages.Next(); err != nil || killedAt > 0 && frames > killedAt+maxBufferedFrames {
				return 0, io.EOF
			}
		}
		n := copy(p, rest)
		rest = rest[n:]
		return n, nil
	}))
	if !errors.Is(err, io.EOF) || frames <= killedAt+maxBufferedFrames {
		t.Errorf("got %v after %d frames; ffmpeg was killed after %d", err, frames, killedAt)
	}
}

func FuzzRequest(f *testing.F) {
	f.Add("SOURCE a b ICE/1.0\nice-password: key\n\n")
	f.Add("GET /admin/metadata?mode=updinfo&charset=koi8-r&song=%ff+%4 HTTP/1.0\r\n" + basic("key") + "Transfer-Encoding: chunked\r\n\r\n1\r\na")
	f.Fuzz(func(t *testing.T, request string) {
		in := bufio.NewReader(strings.NewReader(request))
		r, err := readRequest(in)
		if err != nil {
			return
		}
		streamKey(r)
		n, _ := io.Copy(io.Discard, sourceBody(r, in))
		if title, _ := parseTitle(r.URL.RawQuery); !utf8.ValidString(title) || n >= int64(len(request)) {
			t.Errorf("got title %q and a body of %d bytes", title, n)
		}
	})
}

// FuzzDemuxer sends its input both as it is and as Ogg packets, whose checksums it could not find.
func FuzzDemuxer(f *testing.F) {
	f.Add([]byte(mp3))
	f.Add([]byte("OpusHead\x01\x02\x00\x00\x80\xbb\x00\x00\x00\x00\x00|OpusTags\x00\x00\x00\x00\x01\x00\x00\x00\x07\x00\x00\x00title=a|\xfc\xff\xfe"))
	f.Setenv("PATH", f.TempDir())
	f.Fuzz(func(t *testing.T, data []byte) {
		var pages []byte
		for i, packet := range bytes.Split(data[:min(len(data), ogg.MaxPagePacket)], []byte("|")) {
			var flags byte
			if i == 0 || bytes.HasPrefix(packet, opusHead) {
				flags = ogg.First
			}
			pages = append(pages, ogg.NewPage(flags, 1, uint32(i), 0, packet)...)
		}
		for _, input := range [][]byte{data, pages} {
			d := demuxer{converter: convert.New(nil), setTitle: func(string) {}, emit: func(p ingest.Packet) error {
				if p.Timescale == 0 || p.DTS < 0 || (p.Codec == nil) == (len(p.Data) == 0) {
					t.Fatalf("invalid packet %+v", p)
				}
				return nil
			}}
			if d.run(t.Context(), bytes.NewReader(input)) == nil {
				t.Fatal("no error at the end of the input")
			}
		}
	})
}
