package app_test

import (
	"fmt"
	"strings"

	"shoal/internal/catalog"
)

var jobFaults = []fault{
	{check: "restream", name: "target refuses the key", reason: "restream_failed", grants: []string{"restream"}, arrange: refusedKey},
	{check: "restream", name: "target stops reading", reason: "restream_failed", arrange: stalledTarget},
	{check: "camera", name: "camera is unplugged", reason: "camera_failed", grants: []string{"source"}, arrange: unpluggedCamera},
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
