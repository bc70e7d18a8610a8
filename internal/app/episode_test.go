package app_test

import (
	"bytes"
	"encoding/binary"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/media/mpegaudio"
	"shoal/internal/testkit/assert"
)

// TestMP3Episode records a show whose bit rate doubles halfway, and fetches it as a podcast app does.
func TestMP3Episode(t *testing.T) {
	runRadio(t, func(t *testing.T, r *radio) {
		r.skipTo(time.Date(2027, time.March, 1, 0, 0, 0, 0, time.UTC))
		r.start()
		r.login()
		record := func(aac bool) (uuid string, frames int64) {
			uuid, key := r.newStream("Show", false)
			source := r.connect(key, aac)
			source.send("talk", 10*time.Second, 1)
			source.frame = append([]byte{0xff, 0xfb, 0x50, 0}, make([]byte, 204)...)
			source.send("music", 10*time.Second, 1)
			source.Close(broadcast.CleanStop)
			time.Sleep(time.Second)
			return uuid, source.ticks / source.samples
		}
		get := func(url string, header ...string) *httptest.ResponseRecorder {
			req, w := httptest.NewRequest("GET", url, nil), httptest.NewRecorder()
			req.Header["Range"] = header
			r.node.Handler().ServeHTTP(w, req)
			return w
		}
		record(true)
		uuid, sent := record(false)
		var feed struct {
			Items []struct {
				GUID      string `xml:"guid"`
				Link      string `xml:"link"`
				Enclosure struct {
					URL    string `xml:"url,attr"`
					Type   string `xml:"type,attr"`
					Length int    `xml:"length,attr"`
				} `xml:"enclosure"`
			} `xml:"channel>item"`
		}
		if assert.NoError(r, xml.Unmarshal(get(podcastFeed).Body.Bytes(), &feed)); len(feed.Items) != 2 {
			t.Fatalf("feed = %+v", feed)
		}
		mp3, aac := feed.Items[0].Enclosure, feed.Items[1].Enclosure
		whole := get(mp3.URL)
		file := whole.Body.Bytes()
		if !strings.HasSuffix(mp3.URL, ".mp3") || mp3.Type != "audio/mpeg" || mp3.Length != len(file) || feed.Items[0].GUID != feed.Items[0].Link ||
			whole.Header().Get("Content-Type") != mp3.Type || whole.Header().Get("Content-Length") != fmt.Sprint(len(file)) {
			t.Fatalf("%+v has %d bytes and the header %v", feed.Items[0], len(file), whole.Header())
		}
		frames := int64(-1) // the first has the tag
		for rest := file; len(rest) > 0; frames++ {
			h, ok := mpegaudio.ParseHeader(rest)
			if !ok || h.Size > len(rest) {
				t.Fatalf("no frame at byte %d", len(file)-len(rest))
			}
			rest = rest[h.Size:]
		}
		// Half of the time has a third of the bytes.
		tag := file[36:]
		if frames != sent || string(tag[:4]) != "Xing" || int64(binary.BigEndian.Uint32(tag[8:])) != sent || tag[16+50] < 82 || tag[16+50] > 90 {
			t.Errorf("got %d of %d frames, and the tag %q", frames, sent, tag[:116])
		}
		for _, from := range []int{0, 100, 7777, len(file) - 20_000} {
			if w := get(mp3.URL, fmt.Sprintf("bytes=%d-%d", from, from+19_999)); w.Code != http.StatusPartialContent || !bytes.Equal(w.Body.Bytes(), file[from:][:20_000]) {
				t.Errorf("range from %d: status %d, or wrong bytes", from, w.Code)
			}
		}
		if w := get(strings.TrimSuffix(mp3.URL, "mp3") + "m4a"); w.Header().Get("Content-Type") != "audio/mp4" || len(titlesIn(w.Body.String())) != 2 {
			t.Errorf("the old URL: %d %v", w.Code, w.Header())
		}
		episode := get(aac.URL).Body.String()
		if aac.Length != len(episode) || strings.Contains(episode, "moof") || len(titlesIn(episode)) != 2 {
			t.Errorf("%+v has %d bytes, or is fragmented", aac, len(episode))
		}
		if w := get(strings.TrimSuffix(aac.URL, "m4a") + "mp3"); aac.Type != "audio/x-m4a" || w.Code != http.StatusFound || !strings.HasSuffix(aac.URL, w.Header().Get("Location")) {
			t.Errorf("%+v as MP3: %d %v", aac, w.Code, w.Header())
		}

		r.call("PUT", "/api/v1/shoal/videos/"+uuid+"/trim", `{"start": 14000}`, nil)
		time.Sleep(2 * time.Second)
		if trimmed := get(mp3.URL).Body.String(); !slices.Equal(titlesIn(trimmed), []string{"music"}) || trimmed[36:40] != "Info" {
			t.Errorf("the trimmed episode has %q and starts with %.60q", titlesIn(trimmed), trimmed)
		}
		r.call("PUT", "/api/v1/videos/"+uuid, `{"privacy": 3}`, nil)
		if w := get(mp3.URL); w.Code != http.StatusForbidden {
			t.Errorf("a private episode has the status %d", w.Code)
		}
	})
}
