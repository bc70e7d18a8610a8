package web_test

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/testenv"
)

const mediaPath = "/static/streaming-playlists/"

// clipSource has low frame and sample rates, because Chromium decodes and draws in software.
const clipSource = "-f lavfi -i testsrc2=size=640x360:rate=5 -f lavfi -i sine=sample_rate=16000 " +
	"-c:v libx264 -preset ultrafast -b:v 150k -pix_fmt yuv420p -c:a aac -aac_coder fast -b:a 16k "

var (
	clip = clipFixture("-t 8 -g 5")
	// flawedClip has B-frames, and keyframes that are too far apart.
	flawedClip = clipFixture("-t 8 -g 40 -bf 2")
)

func clipFixture(options string) *fixture[*encoder.Clip] {
	return &fixture[*encoder.Clip]{build: func(t testing.TB) *encoder.Clip {
		c, err := encoder.LoadFLV(bytes.NewReader(clips.Encode(t, clipSource+options+" clip.flv")))
		assert.NoError(t, err)
		return c
	}}
}

// encode runs ffmpeg on clipSource, and returns the directory with its output.
func encode(t testing.TB, options string) string {
	t.Helper()
	cmd := testenv.Command(t, "ffmpeg", strings.Fields("-v error -nostdin "+clipSource+options)...)
	cmd.Dir = t.TempDir()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("encode test clip: %v: %s", err, out)
	}
	return cmd.Dir
}

func readFile(t testing.TB, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	assert.NoError(t, err)
	return data
}

// headStart sends the first part of a source at once, and the rest in real time.
func headStart(source iter.Seq[encoder.Packet], d time.Duration) iter.Seq[encoder.Packet] {
	return func(yield func(encoder.Packet) bool) {
		for p := range source {
			if p.Due = max(0, p.Due-d); !yield(p) {
				return
			}
		}
	}
}

// publishTo sends packets until the source or the test ends, or stop is called.
func publishTo(t testing.TB, rtmp, key string, pub encoder.Publisher) (stop func()) {
	pub.URL = "rtmp://" + rtmp + "/live/" + key
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- pub.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("publish: %v", err)
		}
	})
	t.Cleanup(stop)
	return stop
}

// publish starts a broadcast of the shared clip, and waits until it is live. stop ends it.
func (s *site) publish(live stream) (stop func()) {
	s.t.Helper()
	return s.publishWith(live, encoder.Publisher{Source: clip.get(s.t).Loop()})
}

func (s *site) publishWith(live stream, pub encoder.Publisher) (stop func()) {
	s.t.Helper()
	stop = publishTo(s.t, s.rtmp, live.key, pub)
	s.awaitState(live.uuid, "live")
	return stop
}

// sendAtOnce sends a whole broadcast of the shared clip as fast as possible. It must be shorter than
// the node's one-minute window, or its start can leave memory before the recorder has seen it.
func sendAtOnce(t testing.TB, rtmp, key string, length time.Duration) {
	t.Helper()
	source := headStart(encoder.Until(length)(clip.get(t).Loop()), length)
	pub := encoder.Publisher{URL: "rtmp://" + rtmp + "/live/" + key, Source: source}
	assert.NoError(t, pub.Run(t.Context()))
}

// newReplay records a replay, and returns its UUID.
func (s *site) newReplay(owner *user, name string, length time.Duration) string {
	s.t.Helper()
	live := owner.newStream(name, object{"saveReplay": true})
	sendAtOnce(s.t, s.rtmp, live.key, length)
	s.awaitState(live.uuid, "replay")
	return live.uuid
}

// addViewers reports n viewers of a stream until the test ends.
func (s *site) addViewers(uuid string, n int) {
	var wg sync.WaitGroup
	s.t.Cleanup(wg.Wait)
	wg.Go(func() {
		for ctx := s.t.Context(); ctx.Err() == nil; {
			for i := range n {
				view := object{"sessionId": fmt.Sprintf("viewer%026d", i), "currentTime": 1}
				_, _, _ = s.root.send(http.MethodPost, "/videos/"+uuid+"/views", view) // the test checks the count
			}
			select {
			case <-ctx.Done():
			case <-time.After(3 * time.Second):
			}
		}
	})
}
