package app_test

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/media/mpegaudio"
	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
)

var peopleFaults = []fault{
	{check: "interpreter", name: "interpreter leaves", reason: "interpreter_lost", arrange: leavingInterpreter},
	{check: "interpreter", name: "network hangs", reason: "interpreter_lost", arrange: stalledInterpreter},
	{check: "interpreter", name: "microphone is muted", reason: "interpreter_silent", arrange: mutedInterpreter},
	{check: "captioner", name: "page is closed", reason: "captioner_lost", arrange: closedCaptionPage},
	{check: "captioner", name: "software stops", reason: "captioner_stopped", arrange: stoppedCaptionSoftware},
	{check: "presenter", name: "network is lost", reason: "presenter_lost", arrange: unpluggedPresenter},
}

// toneFrames returns a second of loud MP3 frames.
func toneFrames(t *testing.T) (frames [][]byte) {
	for r := mpegaudio.NewReader(bytes.NewReader(clips.Encode(t, presenterTone))); ; {
		_, frame, err := r.Next()
		if err != nil {
			return frames
		}
		frames = append(frames, bytes.Clone(frame))
	}
}

// untilStopped runs a function until it is stopped or the test ends.
func (s *checkSite) untilStopped(run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(s.Context())
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	stop = func() {
		cancel()
		running.Wait()
	}
	s.Cleanup(stop)
	return stop
}

// microphoneOn sends a tone in AAC, or digital silence while it is muted. It reconnects.
func (s *checkSite) microphoneOn(address, key string, isMuted *atomic.Bool) (stop func()) {
	const silentFrame = "\xaf\x01\x21\x10\x04\x60\x8c\x1c"
	clip, err := encoder.LoadFLV(bytes.NewReader(clips.Encode(s.T, "-f lavfi -i sine=500:r=48000:d=8 -ac 2 -c:a aac -b:a 48k -f flv -")))
	assert.NoError(s, err)
	source := func(yield func(encoder.Packet) bool) {
		for p := range clip.Loop() {
			if p.IsFrame() && isMuted.Load() {
				p.Data = []byte(silentFrame)
			}
			if !yield(p) {
				return
			}
		}
	}
	return s.untilStopped(func(ctx context.Context) {
		for range retry.Poll(ctx, time.Second) {
			p := encoder.Publisher{URL: "rtmp://" + address + "/live/" + key, Source: source}
			_ = p.Run(ctx)
		}
	})
}

// awaitHeard waits until a check has observed that its promise is kept.
func (s *checkSite) awaitHeard(check string) {
	eventually.NoError(s, "the "+check, func() error {
		results := s.resultsOf(check)
		if len(results) != 1 || results[0].State != "good" || results[0].Idle {
			return fmt.Errorf("results %+v", results)
		}
		return nil
	})
}

// interpreted returns a stream that is on the air, and the key of its language.
func (s *checkSite) interpreted() (stream, key string) {
	stream = s.onAir()
	return stream, s.field("key", "PUT", "/lives/"+stream+"/languages", `{"languages":[{"code":"fr"}]}`)
}

func leavingInterpreter(s *checkSite) scene {
	stream, key := s.interpreted()
	speak := func() func() { return s.microphoneOn(s.node.Addr("rtmp").String(), key, new(atomic.Bool)) }
	leave := speak()
	s.awaitHeard("interpreter")
	return scene{stream: stream, breakIt: leave, repair: func() { speak() }}
}

func stalledInterpreter(s *checkSite) scene {
	stream, key := s.interpreted()
	c := s.newCable(s.node.Addr("rtmp").String())
	s.microphoneOn(c.address, key, new(atomic.Bool))
	s.awaitHeard("interpreter")
	return scene{stream: stream, breakIt: func() { c.isStalled.Store(true) }, repair: func() { c.isStalled.Store(false) }}
}

func mutedInterpreter(s *checkSite) scene {
	stream, key := s.interpreted()
	var isMuted atomic.Bool
	s.microphoneOn(s.node.Addr("rtmp").String(), key, &isMuted)
	s.awaitHeard("interpreter")
	return scene{stream: stream, breakIt: func() { isMuted.Store(true) }, repair: func() { isMuted.Store(false) }}
}

// captionScene stops and restarts a captioner who makes requests with the given methods every 3 s.
func (s *checkSite) captionScene(methods ...string) scene {
	stream, guest := s.onAir(), s.guest()
	link := "/../../../closedcaption?cid=" + s.field("key", "PUT", "/lives/"+stream+"/captions", `{"language":"en"}`)
	caption := func(ctx context.Context) {
		for range retry.Poll(ctx, 3*time.Second) {
			for _, method := range methods {
				_ = guest.call(method, link, "Good morning.", nil) // the check shows whether it arrives
			}
		}
	}
	stop := s.untilStopped(caption)
	s.awaitHeard("captioner")
	return scene{stream: stream, breakIt: stop, repair: func() { s.untilStopped(caption) }}
}

func closedCaptionPage(s *checkSite) scene { return s.captionScene("GET", "POST") }

func stoppedCaptionSoftware(s *checkSite) scene { return s.captionScene("POST") }

func unpluggedPresenter(s *checkSite) scene {
	stream, _ := s.newPermanentStream(catalog.Public)
	path := "/lives/" + stream
	s.must("PUT", path+"/station", `{"codec":"aac"}`, nil)
	password := s.field("password", "POST", path+"/presenters", `{"name":"Anna"}`)
	music := fmt.Sprintf(`{"name":"Music",%s,"playlist":%q}`, allDay, s.playlistOf(s.replay()))
	c := s.newCable(s.node.Addr("rtmp").String())
	s.microphoneOn(c.address, password, new(atomic.Bool))
	s.awaitHeard("presenter")
	now := time.Now().UTC()
	show := fmt.Sprintf(`{"name":"Jazz","show":true,"presenters":["Anna"],"days":[1,2,3,4,5,6,7],"start":%q,"end":%q}`,
		now.Add(-time.Hour).Format("15:04"), now.Add(time.Hour).Format("15:04"))
	s.must("PUT", path+"/schedule", `{"timeZone":"UTC","slots":[`+music+","+show+`]}`, nil)
	return c.cutScene(stream)
}
