package rest

import (
	"bytes"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/api"
	"shoal/internal/live"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
)

func testStudio(t *testing.T, s *fixture) {
	v := s.createStream("alice")
	path := "/api/v1/shoal/studio/" + v.UUID
	s.do("alice", "GET", path, nil).want(200).wantFields(
		"state", "waiting", "since", nil, "session", nil, "streamKey", v.Live.Key, "rtmpUrl", "rtmp://live.example:1935/live",
		"recording.on", false, "saveReplay", true, "replayPrivacy", 1, "live.uuid", v.UUID, "encoder", "", "declared", false)
	s.do("alice", "POST", path+"/end", nil).wantProblem(http.StatusConflict, "live_not_running")

	s.begin(v)
	since := time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC)
	s.lives.change(v.LiveID(), func(st *broadcast.Status) {
		st.Since, st.Encoder, st.Protocol = since, "obs-studio", "rtmp"
		st.Info = live.Info{Rates: map[media.RenditionID]live.Rate{media.Main: {Average: 4_000_000}}}
		st.Recording = broadcast.RecordingStatus{On: true, Progress: broadcast.Progress{Bytes: 77, Duration: 3 * time.Second, Err: errors.New("the disk is full: delete something")}}
		st.Vitals = vitals.Report{
			BitRate: 4_100_000, FrameRate: 25, KeyInterval: 2 * time.Second,
			Samples:  []vitals.Sample{{At: since, BitRate: 4_000_000, Frames: 25}},
			Findings: []vitals.Finding{{Code: vitals.KeyframeDistance, Severity: vitals.Warning, Since: since, Values: map[string]float64{"seconds": 9}}},
		}
	})
	a := s.do("mod", "GET", path, nil).want(200)
	a.wantFields("state", "live", "since", "2026-03-04T05:06:07Z", "encoder", "obs-studio", "protocol", "rtmp", "recording.bytes", 77,
		"recording.seconds", 3, "recording.error", "the disk is full: delete something", "bitRate", 4_100_000, "frameRate", 25, "keyInterval", 2,
		"samples.0.t", int(since.UnixMilli()), "samples.0.frames", 25, "findings.0.code", "keyframe_distance", "findings.0.severity", "warning",
		"findings.0.values.seconds", 9, "live.bitrate", 4_000_000, "live.dvrSeconds", 1800)
	if text, _ := a.at("findings.0.text").(string); len(text) < 20 {
		t.Errorf("the finding says %q", text)
	}
	if a.Header().Get("Cache-Control") != "private, no-store" {
		t.Errorf("headers %v", a.Header())
	}

	// A moderator may end the stream but not publish as its owner.
	a.wantFields("streamKey", "", "rtmpUrl", "rtmp://live.example:1935/live")
	s.do("root", "GET", path, nil).want(200).wantFields("streamKey", v.Live.Key)
	s.do("mod", "POST", path+"/key", nil).wantProblem(http.StatusForbidden, "")
	s.do("alice", "GET", path, nil).want(200).wantFields("streamKey", v.Live.Key)
	if len(s.lives.disconnected) > 0 {
		t.Error("a moderator disconnected the encoder")
	}

	key := s.do("alice", "POST", path+"/key", nil).want(200).at("streamKey").(string)
	if key == v.Live.Key || !slices.Contains(s.lives.disconnected, v.LiveID()) {
		t.Errorf("the key is %s, was %s; disconnected %v", key, v.Live.Key, s.lives.disconnected)
	}
	s.do("alice", "GET", "/api/v1/videos/live/"+v.UUID, nil).want(200).wantFields("streamKey", key)
	s.do("alice", "POST", path+"/end", nil).want(204)
	s.do("alice", "GET", path, nil).want(200).wantFields("state", "ended")
}

func testThumbnails(t *testing.T, s *fixture) {
	v := s.createStream("alice")
	put := func(query string, body []byte, kind string) response {
		return s.do("alice", "PUT", "/api/v1/shoal/videos/"+v.UUID+"/poster"+query, bytes.NewReader(body), header("Content-Type", kind))
	}
	put("", smallJPEG(t), "image/tiff").wantProblem(http.StatusUnsupportedMediaType, "")
	put("", []byte("no picture"), api.TypeJPEG).wantProblem(http.StatusBadRequest, "")
	put("", nil, api.TypeJPEG).wantProblem(http.StatusBadRequest, "")
	put("", make([]byte, api.MaxImageBytes+1), api.TypePNG).wantProblem(http.StatusRequestEntityTooLarge, "")
	put("?auto=perhaps", smallJPEG(t), api.TypeJPEG).wantInvalid("auto")
	first := put("?auto=1", smallJPEG(t), api.TypeJPEG).want(200)
	first.wantFields("poster", "/lazy-static/previews/"+v.UUID+"-1.jpg", "changed", true)
	put("?auto=1", smallJPEG(t), api.TypeJPEG).want(200).wantFields("poster", "/lazy-static/previews/"+v.UUID+"-1.jpg", "changed", false)
	put("", smallJPEG(t), api.TypeJPEG).want(200).wantFields("poster", "/lazy-static/previews/"+v.UUID+"-2.jpg")

	const shortLived = "public, max-age=60" // any thumbnail can be withdrawn
	for path, want := range map[string][2]string{
		"/lazy-static/previews/" + v.UUID + "-2.jpg":   {"jpeg of Concert 2 true", shortLived},
		"/lazy-static/thumbnails/" + v.UUID + "-2.jpg": {"jpeg of Concert 2 false", shortLived},
		"/lazy-static/previews/" + v.UUID + "-1.jpg":   {"jpeg of Concert 2 true", shortLived}, // requested by a stale page
		"/lazy-static/previews/" + v.UUID + "-0.jpg":   {"jpeg of Concert 2 true", shortLived},
	} {
		a := s.do("", "GET", path, nil).want(200)
		if a.Body.String() != want[0] || a.Header().Get("Cache-Control") != want[1] || a.Header().Get("Content-Type") != api.TypeJPEG {
			t.Errorf("%s: %s, %v; want %v", path, a.Body, a.Header(), want)
		}
		s.do("", "GET", path, nil, header("If-None-Match", a.Header().Get("Etag"))).want(http.StatusNotModified)
	}
	for _, name := range []string{
		"x.jpg", v.UUID + ".jpg", v.UUID + "-x.jpg", v.UUID + "-1.png", strings.ToUpper(v.UUID) + "-1.jpg", unknownIDs[api.VideoSubject] + "-1.jpg", v.UUID + "-9999999999999999999.jpg",
	} {
		s.do("", "GET", "/lazy-static/thumbnails/"+name, nil).wantProblem(404, "")
	}
	own := s.createStream("bob")
	s.do("", "GET", "/lazy-static/previews/"+own.UUID+"-0.jpg", nil).want(200)
}

func testViews(t *testing.T, s *fixture) {
	v := s.createStream("alice")
	s.begin(v)
	path := "/api/v1/videos/" + v.UUID
	for range 2 {
		for _, session := range []string{"one", "two"} {
			s.do("", "POST", path+"/views", map[string]any{"currentTime": 12.5, "sessionId": session, "viewEvent": "seek"}).want(204)
		}
		s.do("", "POST", path+"/views", strings.NewReader("currentTime=3"), header("Content-Type", api.TypeForm)).want(204)
	}
	s.do("", "GET", path, nil).want(200).wantFields("viewers", 3)
	s.do("", "GET", "/api/v1/videos", nil).want(200).wantFields("data.0.viewers", 3)
	lives := s.do("", "GET", "/api/v1/shoal/lives", nil).want(200).at("lives").([]any)
	if !slices.ContainsFunc(lives, func(l any) bool {
		shown := l.(map[string]any) // other tests' streams may have started at the same time
		return shown["uuid"] == v.UUID && shown["viewers"] == 3.0
	}) {
		t.Errorf("streams = %v; want 3 viewers of %s", lives, v.UUID)
	}
	for _, session := range []string{"one", "one", "unknown"} {
		s.do("", "POST", path+"/views", map[string]any{"currentTime": 13, "sessionId": session, "viewEvent": "leave"}).want(204)
	}
	s.do("", "GET", path, nil).want(200).wantFields("viewers", 2)
	s.do("", "POST", path+"/views", map[string]any{}).wantInvalid("currentTime")
	s.do("", "POST", path+"/views", map[string]any{"currentTime": -1}).wantInvalid("currentTime")
	s.do("", "POST", path+"/views", map[string]any{"currentTime": 1, "sessionId": strings.Repeat("x", 129)}).wantInvalid("sessionId")
}
