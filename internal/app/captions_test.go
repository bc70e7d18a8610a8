package app_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/media/captions"
	"shoal/internal/testkit/assert"
)

// TestCaptionsStayInStep captions a stream with its own media time, across a restart and a rollover.
func TestCaptionsStayInStep(t *testing.T) {
	s := startStation(t, 1, -1)
	key, posted := string(s.id)+"_secret", 0
	assert.NoError(s, s.Settings.Set(t.Context(), s.id, "captions", map[string]string{"language": "en", "key": key}, true))
	speak := func(times int) {
		for range times {
			s.send(3 * time.Second)
			res, err := http.Post(s.node.URL+"/closedcaption?cid="+key, "text/plain", strings.NewReader(fmt.Sprintf("frame %d.", s.frames)))
			assert.NoError(s, err)
			assert.NoError(s, res.Body.Close())
			if posted++; res.Header.Get("Caption-State") != "live" {
				t.Fatalf("post: %s, %v", res.Status, res.Header)
			}
		}
		s.send(2 * time.Second)
	}
	first := s.status().Session
	speak(5)
	s.session.Close(broadcast.Lost)
	s.node.Stop()
	s.start()
	s.connect()
	speak(16)
	s.slowDownFor(first, time.Minute)
	speak(2)
	s.session.Close(broadcast.CleanStop)

	cue := regexp.MustCompile(`00:(\d\d):([\d.]+) --> .*\nframe (\d+)`)
	var errs []float64
	s.await("every caption in one of the replays", func() bool {
		var start time.Duration
		errs = nil
		for _, session := range []string{first, broadcast.NextSession(first)} {
			rec, _ := s.Catalog.Recording(t.Context(), session)
			v, _ := s.Catalog.VideoOfRecording(t.Context(), session)
			body, _ := s.Catalog.Caption(t.Context(), v.UUID, "en")
			vtt, _ := captions.Decompress(body)
			for _, m := range cue.FindAllStringSubmatch(string(vtt), -1) {
				number := func(i int) float64 { n, _ := strconv.ParseFloat(m[i], 64); return n }
				errs = append(errs, start.Seconds()+60*number(1)+number(2)-number(3)*stationFrame/stationRate)
			}
			start += rec.Duration
		}
		return len(errs) == posted
	})
	t.Logf("errors in s: %.2f", errs)
	for i, e := range errs {
		// The live edge of audio advances in parts of 1 s, and a replay's last cue is moved up to 1 s
		// ahead, so that it can be read.
		if e < -2.1 || e > 0.2 {
			t.Errorf("caption %d is off by %.2f s", i, e)
		}
	}
}

// TestCaptionsInPlaylist follows a private replay's playlists to its captions. Each step needs the token.
func TestCaptionsInPlaylist(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newCaptionedRoom(node)
		r.say("doors", 6)
		r.post("", "Sound check.")
		r.say("doors", 6)
		r.press("one")
		r.say("one", 25)
		uuid := r.replays()[0].UUID
		var access struct{ Files struct{ Token string } }
		r.call("POST", "/api/v1/videos/"+uuid+"/token", "{}", &access)
		r.token = ""
		follow := func(path, pattern string) string {
			t.Helper()
			if w := r.request("GET", strings.Replace(path, "videoFileToken", "other", 1), "", ""); w.Code < 400 {
				t.Errorf("%s is served without the token", path)
			}
			text := r.call("GET", path, "", nil)
			m := regexp.MustCompile(pattern).FindStringSubmatch(text)
			if m == nil {
				t.Fatalf("%s does not match %s:\n%s", path, pattern, text)
			}
			return m[1]
		}
		folder := "/static/streaming-playlists/hls/" + uuid + "/"
		playlist := follow(folder+uuid+"-master.m3u8?videoFileToken="+access.Files.Token, `NAME="English",LANGUAGE="en".*URI="(.*)"`)
		segment := follow(folder+playlist, `\n(/.*)`)
		follow(segment, `^WEBVTT\nX-TIMESTAMP-MAP=.*\n\n.*\n(Sound check)`)
	})
}
