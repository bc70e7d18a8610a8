package icecast

import (
	"log/slog"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/media/audiopipe"
	"shoal/internal/sys/sandbox"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// A feed disconnects its listeners when flush fails.
func TestConverterRestarts(t *testing.T) {
	testenv.Program(t, "ffmpeg")
	log := slog.New(slog.DiscardHandler)
	s := New(Options{Config: DefaultConfig(), Sandbox: sandbox.New(log), Log: log, Metrics: prometheus.NewRegistry()})
	defer s.Close()
	c, err := startConverter(s, stereoOpus, audiopipe.FormatOf(defaultMP3))
	assert.NoError(t, err)
	defer c.stop()
	awaitOutput := func() {
		for len(c.takeFrames()) == 0 {
			for range 25 {
				c.unsent = c.framer.Append(c.unsent, stereoOpus.Silence())
			}
			assert.NoError(t, c.flush())
			time.Sleep(sendInterval)
		}
	}
	awaitOutput()
	testenv.KillChild(t, "ffmpeg")
	<-c.done
	c.takeFrames()
	awaitOutput()
	if n := len(s.conversions); n != 1 {
		t.Errorf("%d conversions are counted, want 1", n)
	}
}
