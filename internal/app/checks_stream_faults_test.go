package app_test

import (
	"bytes"
	"fmt"
	"sync/atomic"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
)

var streamFaults = []fault{
	{check: "source", name: "microphone is off", reason: "dead_air", arrange: microphoneOff},
	{check: "source", name: "encoder is unplugged", reason: "source_lost", arrange: unpluggedEncoder},
	{check: "internet", name: "line is cut", reason: "uplink_poor", arrange: cutLine},
	{check: "playback", name: "phones freeze", reason: "stream_failing", arrange: freezingPhones},
}

func unpluggedEncoder(s *checkSite) scene {
	stream, key := s.newPermanentStream(catalog.Public)
	c := s.newCable(s.node.Addr("rtmp").String())
	s.encoderOn(c.address, key)
	return c.cutScene(stream)
}

// microphoneOff sends a video with noise at -72 dBFS, under the default settings.
func microphoneOff(s *checkSite) scene {
	clip, err := encoder.LoadFLV(bytes.NewReader(clips.Encode(s.T, "-f lavfi -i testsrc=s=160x90:r=10 "+
		"-f lavfi -i anoisesrc=a=0.0004:seed=1 -t 8 -pix_fmt yuv420p -c:v libx264 -g 20 -c:a aac -f flv -")))
	assert.NoError(s, err)
	stream, key := s.newPermanentStream(catalog.Public)
	stop := s.broadcastOn(stream, key)
	return scene{
		stream:  stream,
		finding: "audio_silent",
		delay:   90 * time.Second,
		breakIt: func() {
			stop()
			stop = s.clipOn(s.node.Addr("rtmp").String(), key, clip)
		},
		repair: func() {
			stop()
			s.broadcastOn(stream, key)
		},
	}
}

func cutLine(s *checkSite) scene {
	s.line = &distantLine{}
	s.whileOff(func() { s.cfg.Cluster.Advertise = []string{s.line.inFrontOf(s.T, s.cfg.Cluster.Listen)} })
	s.moveToBoard()
	stream := s.onAir()
	eventually.True(s, "the board knows its public server", func() bool { return len(s.resultsOf("internet")) > 0 })
	return scene{
		stream:  stream,
		finding: "internet_down",
		breakIt: func() { s.line.isCut.Store(true) },
		repair:  func() { s.line.isCut.Store(false) },
	}
}

// freezingPhones has three players report what they would report on a crowded Wi-Fi.
func freezingPhones(s *checkSite) scene {
	stream, guest := s.onAir(), s.guest()
	var isFreezing atomic.Bool
	s.keepDoing(func() {
		for phone := range 3 {
			report := fmt.Sprintf(`{"currentTime":1,"sessionId":"phone%d","freezing":%t}`, phone, isFreezing.Load())
			_ = guest.call("POST", "/../videos/"+stream+"/views", report, nil) // the next report takes its place
		}
	})
	return scene{
		stream:  stream,
		finding: "viewers_freezing",
		isQuiet: true,
		delay:   25 * time.Second, // freezing does not count at the start of a broadcast
		breakIt: func() { isFreezing.Store(true) },
		repair:  func() { isFreezing.Store(false) },
	}
}
