package app_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/testenv"
)

var jobFaults = []fault{
	{check: "restream", name: "target refuses the key", reason: "restream_failed", grants: []string{"restream"}, arrange: refusedKey},
	{check: "restream", name: "target stops reading", reason: "restream_failed", arrange: stalledTarget},
	{check: "camera", name: "camera is unplugged", reason: "camera_failed", grants: []string{"source"}, arrange: unpluggedCamera},
	{check: "fallback", name: "video is deleted", reason: "fallback_failed", grants: []string{"fallback"}, arrange: deletedFallback},
	{check: "playout", name: "empty playlist", reason: "playout_failed", grants: []string{"station schedule"}, arrange: emptiedPlaylist},
	{check: "playout", name: "relayed URL is down", reason: "playout_failed", grants: []string{"schedule URL"}, arrange: unpluggedRelay},
	{check: "qualities", name: "transcoder hangs", reason: "quality_failed", arrange: frozenTranscoder},
}

func (s *checkSite) restream(stream, address, key string) {
	s.must("PUT", "/lives/"+stream+"/restream", fmt.Sprintf(`{"targets":[{"url":"rtmp://%s/live","key":%q}]}`, address, key), nil)
}

func refusedKey(s *checkSite) scene {
	target, key := s.remote.newPermanentStream(catalog.Private)
	stream := s.onAir()
	s.restream(stream, s.remote.rtmp, key)
	var replaced struct{ StreamKey string }
	return scene{
		stream:  stream,
		breakIt: func() { s.remote.must("POST", "/studio/"+target+"/key", "", &replaced) },
		repair:  func() { s.restream(stream, s.remote.rtmp, replaced.StreamKey) },
	}
}

func stalledTarget(s *checkSite) scene {
	_, key := s.remote.newPermanentStream(catalog.Private)
	stream, c := s.onAir(), s.newCable(s.remote.rtmp)
	s.restream(stream, c.address, key)
	return scene{stream: stream, breakIt: func() { c.isStalled.Store(true) }, repair: func() { c.isStalled.Store(false) }}
}

func unpluggedCamera(s *checkSite) scene {
	address, path, _ := strings.Cut(strings.TrimPrefix(s.remote.camera, "rtsp://"), "/")
	c := s.newCable(address)
	scene := c.cutScene(s.streamWith("pull", fmt.Sprintf(`{"url":"rtsp://%s/%s"}`, c.address, path)))
	scene.finding, scene.alarm = "source_lost", "source_lost"
	return scene
}

// deletedFallback breaks the fallback while the encoder is still sending.
func deletedFallback(s *checkSite) scene {
	first, second := s.replay(), s.recordReplay(s.node)
	stream := s.onAir()
	choose := func(video string) {
		s.must("PUT", "/lives/"+stream+"/fallback", fmt.Sprintf(`{"video":%q}`, video), nil)
	}
	choose(first)
	return scene{stream: stream, breakIt: func() { s.must("DELETE", "/../videos/"+first, "", nil) }, repair: func() { choose(second) }}
}

func (s *checkSite) playlistOf(video string) string {
	playlist := s.field("uuid", "POST", "/../video-playlists", `{"displayName":"Music","privacy":1,"videoChannelId":1}`)
	s.must("POST", "/../video-playlists/"+playlist+"/videos", fmt.Sprintf(`{"videoId":%q}`, video), nil)
	return playlist
}

// emptiedPlaylist is repaired with another playlist, so the broken one never plays again.
func emptiedPlaylist(s *checkSite) scene {
	track, spare := s.recordReplay(s.node), s.replay()
	stream := s.streamWith("fallback", fmt.Sprintf(`{"video":%q}`, spare))
	schedule := func(video string) {
		body := fmt.Sprintf(`{"timeZone":"UTC","slots":[{"name":"Music",%s,"playlist":%q}]}`, allDay, s.playlistOf(video))
		s.must("PUT", "/lives/"+stream+"/schedule", body, nil)
	}
	schedule(track)
	eventually.NoError(s, "the station", s.plays(stream))
	return scene{stream: stream, breakIt: func() { s.must("DELETE", "/../videos/"+track, "", nil) }, repair: func() { schedule(spare) }}
}

func unpluggedRelay(s *checkSite) scene {
	frames := toneFrames(s.T)
	radio := s.newReceiver(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "audio/mpeg")
		sent, start := 0, time.Now()
		for range retry.Poll(r.Context(), 250*time.Millisecond) {
			for ; time.Duration(sent)*1152*time.Second/44100 < time.Since(start)+time.Second; sent++ {
				_, _ = w.Write(frames[sent%len(frames)]) // the context ends with the connection
			}
			_ = http.NewResponseController(w).Flush()
		}
	}))
	c := s.newCable(strings.TrimPrefix(radio.URL, "http://"))
	stream := s.streamWith("station", `{"codec":"mp3"}`)
	slot := fmt.Sprintf(`{"name":"Relay",%s,"url":"http://%s/","playlist":%q}`, allDay, c.address, s.playlistOf(s.replay()))
	s.must("PUT", "/lives/"+stream+"/schedule", `{"timeZone":"UTC","slots":[`+slot+`]}`, nil)
	eventually.NoError(s, "the station", s.plays(stream))
	return c.cutScene(stream)
}

// frozenTranscoder stops each ffmpeg as soon as it has started, because a busy test machine cannot
// transcode in real time. The owner then turns the quality off, as the advice says.
func frozenTranscoder(s *checkSite) scene {
	testenv.Program(s.T, "ffmpeg")
	stream := s.onAir()
	path := "/lives/" + stream + "/ladder"
	s.untilStopped(func(ctx context.Context) {
		for range retry.Poll(ctx, 100*time.Millisecond) {
			for _, ffmpeg := range testenv.ChildrenWith(s, `scale=\d+:74:`) {
				_ = ffmpeg.Signal(syscall.SIGSTOP) // it may have just been killed
			}
		}
	})
	return scene{
		stream:  stream,
		breakIt: func() { s.must("PUT", path, `{"sizes":[74]}`, nil) },
		repair:  func() { s.must("DELETE", path, "", nil) },
	}
}
