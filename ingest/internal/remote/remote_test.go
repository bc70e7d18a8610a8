package remote

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"

	"shoal/ingest"
	"shoal/internal/live/jobs"
	"shoal/internal/media/charset"
	"shoal/internal/media/codec"
	"shoal/internal/network/fetch"
)

const mediaPlaylist = "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXTINF:2,\n0.ts\n"

func TestRefusals(t *testing.T) {
	for name, tc := range map[string]struct {
		body, header, reason string
		status               int
		err                  error
	}{
		"not started":        {status: 404, err: ErrOffline},
		"abandoned playlist": {body: mediaPlaylist, err: ErrOffline},
		"finished playlist":  {body: mediaPlaylist + "#EXT-X-ENDLIST", err: ErrEnded},
		"recording":          {body: mediaPlaylist + "#EXT-X-PLAYLIST-TYPE:VOD", err: errRecording},
		"file":               {body: string(numberedFrames(0, 40)), err: errRecording},
		"encrypted":          {body: mediaPlaylist + `#EXT-X-KEY:METHOD=AES-128,URI="secret"`, err: errEncrypted},
		"web page":           {body: "\ufeff\n<!doctype html>\nhttp://origin.test/", err: errWebPage},
		"own playlist":       {body: "http://cdn.test/" + ownID + "/master.m3u8", err: errOwn},
		"own station":        {header: "Stream-Id: " + ownID, err: errOwn},
		"redirect loop":      {status: 302, header: "Location: /secret", err: errRedirect},
		"invalid redirect":   {status: 302, header: "Location: ftp://origin.test/secret", reason: reasonUnreachable},
		"playlist loop":      {body: "/secret\n/secret", reason: reasonFormat},
		"local files":        {body: "#EXTM3U\nC:\\secret.mp3\nfile:///secret.mp3", reason: reasonFormat},
		"DASH":               {body: `<?xml version="1.0"?><MPD>`, reason: reasonFormat},
		"oversized playlist": {body: mediaPlaylist + strings.Repeat("#", maxPlaylistSize), reason: reasonTooLarge},
		"password":           {status: 401, reason: reasonDenied},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := new(recorder)
				err := newSource(t, "/secret", func(w http.ResponseWriter, _ *http.Request) {
					if key, value, ok := strings.Cut(tc.header, ": "); ok {
						w.Header().Set(key, value)
					}
					w.WriteHeader(max(tc.status, 200))
					fmt.Fprint(w, tc.body)
				}).Run(t.Context(), r)
				if err != tc.err && (tc.reason == "" || jobs.Reason(err) != tc.reason) || strings.Contains(err.Error(), "secret") || r.frames != nil {
					t.Errorf("got %q (%v) after %d frames, want %q (%v)", jobs.Reason(err), err, len(r.frames), tc.reason, tc.err)
				}
			})
		})
	}
}

// TestWatchLink follows a federated copy to a PeerTube stream, which starts and later becomes
// unlisted. Its media stay available.
func TestWatchLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		s := newSource(t, "/w/13QVTevYY7zRiiYE5f4QMH", func(w http.ResponseWriter, r *http.Request) {
			if _, _, ok := r.BasicAuth(); ok != (r.Host == "origin.test") {
				t.Errorf("%s got credentials: %v", r.Host, ok)
			}
			if !strings.HasPrefix(r.URL.Path, "/api/v1/videos/") {
				liveOrigin{newest: newestSegment(start)}.ServeHTTP(w, r)
				return
			}
			privacy, state := 1, 1
			if time.Since(start) < 10*time.Second {
				state = 4
			} else if time.Since(start) > 30*time.Second && r.Host == "home.test" {
				privacy = 2
			}
			w.Header().Set("Content-Type", "application/json; charset=utf-8")
			fmt.Fprintf(w, `{"uuid":"a","url":"http://home.test/videos/watch/a","isLive":true,"isLocal":%v,"privacy":{"id":%d},"state":{"id":%d},
				"streamingPlaylists":[{"playlistUrl":"http://media.test/master.m3u8"}]}`, r.Host == "home.test", privacy, state)
		})
		frames := record(t, s, time.Minute).frames
		if first, last := frames[0].Arrival.Sub(start), frames[len(frames)-1].Arrival.Sub(start); first < 10*time.Second || last < 30*time.Second || last > 35*time.Second {
			t.Errorf("played from %v to %v, want from after 10s to between 30s and 35s", first, last)
		}
		if err := s.Run(t.Context(), nil); err != ErrNotPublic {
			t.Errorf("got %v, want ErrNotPublic", err)
		}
	})
}

// TestPrivateAddresses has two servers on loopback, of which the dialer takes one for public.
func TestPrivateAddresses(t *testing.T) {
	t.Parallel()
	private := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>") }))
	defer private.Close()
	start := time.Now()
	public := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/redirect" {
			http.Redirect(w, r, private.URL, http.StatusFound)
			return
		}
		fmt.Fprint(w, map[string]string{
			"/variant": "#EXT-X-STREAM-INF:BANDWIDTH=1\n",
			"/segment": fmt.Sprintf("#EXT-X-MEDIA-SEQUENCE:%d\n#EXTINF:1\n", time.Since(start)),
		}[r.URL.Path], private.URL)
	}))
	defer public.Close()
	reason := func(address string, admin bool) string {
		u, _ := url.Parse(address)
		s := New(Options{URL: u, AllowPrivate: admin})
		s.client.dialer.dialPublic = func(ctx context.Context, network, address string) (net.Conn, error) {
			return fetch.Dialer(address == public.Listener.Addr().String()).DialContext(ctx, network, address)
		}
		return jobs.Reason(s.Run(t.Context(), nil))
	}
	for address, admin := range map[string]bool{
		private.URL: false, "srt://" + private.Listener.Addr().String(): false,
		public.URL + "/redirect": true, public.URL + "/list": true, public.URL + "/variant": true, public.URL + "/segment": true,
	} {
		if got := reason(address, admin); got != "private_address" {
			t.Errorf("%s: got %q, want private_address", address, got)
		}
	}
	if got := reason(private.URL, true); got != "web_page" {
		t.Errorf("an administrator's private URL: got %q, want web_page", got)
	}
}

// shoutcast sends 4 s of old audio to each listener, and disconnects it 10 s later.
func shoutcast(w http.ResponseWriter, start time.Time) {
	c, _, _ := http.NewResponseController(w).Hijack()
	defer c.Close()
	fmt.Fprint(c, "ICY 200 OK\r\nicy-metaint:128\r\n\r\n")
	first := int(time.Since(start) / frameDuration)
	for n := first; n < first+220; n += 8 {
		time.Sleep(time.Until(start.Add(time.Duration(n-64) * frameDuration)))
		fmt.Fprintf(c, "%s\x03%s", numberedFrames(n, 8), ("StreamTitle='L'\xe9t\xe9; 2';StreamUrl='x';" + strings.Repeat("\x00", 48))[:48])
	}
}

func TestRadioPlaylists(t *testing.T) {
	const stream = "http://radio.test:8000/live"
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String("[playlist]\r\nFile1=" + stream)
	for _, text := range []string{
		stream, utf16, "/live\n", "radio.test:8000/live", "icy://radio.test:8000/live",
		"\ufeff#EXTM3U\r\n\r\n#EXTINF:-1,Radio\r\n " + stream + "\u00a0\r\n",
		"Radio\r#EXTINF:-1,Caf\xe9\r\"" + stream + "\"\r\x1a",
		"[Playlist]\nnumberofentries=2\nTitle1=http://radio.test/\nfile1=http://radio.test/gone\nFILE2 = " + stream,
	} {
		synctest.Test(t, func(t *testing.T) {
			t.Logf("playlist %q", text)
			start := time.Now()
			r := record(t, newSource(t, "/list", func(w http.ResponseWriter, r *http.Request) {
				switch r.URL.Path {
				case "/list":
					w.Header().Set("Content-Type", "text/html")
					fmt.Fprint(w, text)
				case "/live":
					shoutcast(w, start)
				default:
					http.NotFound(w, r)
				}
			}), 35*time.Second)
			r.check(t, 0, 0)
			if !slices.Equal(slices.Compact(r.titles), []string{"L'été; 2"}) {
				t.Errorf("got the titles %q", r.titles)
			}
		})
	}
}

func FuzzText(f *testing.F) {
	f.Add([]byte(mediaPlaylist + "#EXT-X-MAP:URI=\"a\",BYTERANGE=\"1@2\"\n#EXT-X-BYTERANGE:5\n#EXTINF:1,title=\"a\"\nb"))
	f.Add([]byte("#EXT-X-STREAM-INF:RESOLUTION=1x1\nFile1=http://a.test/"))
	f.Add([]byte("#EXT-X-DEFINE:IMPORT=\"a\"\n{$a} - text=\"&amp;\""))
	f.Add([]byte("a\x01StreamTitle='a';b"))
	f.Fuzz(func(t *testing.T, data []byte) {
		text := charset.Decode(data)
		if p, err := parsePlaylist(text); err == nil && (p.target < time.Second || p.target > maxSegmentDuration || len(p.segments) > 2*keptSegments) {
			t.Errorf("got a target of %v and %d segments", p.target, len(p.segments))
		}
		_, _ = parseVariants(text, 720, 1e6)
		_, _ = sniff(&http.Response{ContentLength: -1}, data)
		parseStationList(&url.URL{}, text)
		parseSRTQuery(text)
		if title := cleanTitle(string(data)); !utf8.ValidString(title) {
			t.Errorf("got the title %q", title)
		}
		defined, _ := parseVariables(text, &url.URL{RawQuery: "a=b"}, variables{"a": text})
		if uri, _ := defined.expand(text); len(uri) > max(len(text), maxExpandedSize) {
			t.Errorf("%d bytes became %d", len(text), len(uri))
		}
		_, _ = io.Copy(io.Discard, &icyReader{in: bytes.NewReader(data), interval: 1, left: 1, setTitle: func(string) {}})
	})
}

func FuzzSegment(f *testing.F) {
	f.Add([]byte(id3("TIT2", "\x01ab")))
	f.Add([]byte("G\x41\x02\x30\x00\x00\x00\x01\xbd\x00\x00\x80\x00\x00ID3" + strings.Repeat("\x00", 188)))
	f.Add([]byte("\x00\x00\x00\x30moof\x00\x00\x00\x28traf\x00\x00\x00\x10tfhd\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x10trun\x00\x00\x00\x00\xff\xff\xff\xff"))
	opus, _ := codec.NewOpus(2)
	f.Fuzz(func(t *testing.T, data []byte) {
		if len(data) > 0 {
			parseID3(findID3(downloadOf(data)))
		}
		size := 0
		_ = parseFragments(data, map[uint32]*mp4Track{1: {codec: opus, defaultSize: 1}}, func(p ingest.Packet) error {
			size += len(p.Data)
			return nil
		})
		if size > len(data) {
			t.Errorf("%d bytes became %d", len(data), size)
		}
	})
}
