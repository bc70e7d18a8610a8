//go:build linux

package acceptance

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/hlscheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

var longRun = flag.Duration("soak.for", time.Hour, "duration of TestLongRun and TestOrdinaryHour")

// obsSettings holds configuration files that make OBS stream a solid colour without prompting.
var obsSettings = map[string]string{
	"global.ini":                        "[General]\nFirstRun=true\nEnableAutoUpdates=false\n",
	"basic/profiles/shoal/basic.ini":    "[General]\nName=shoal\n[Output]\nMode=Simple\n[SimpleOutput]\nVBitrate=600\nABitrate=96\nStreamEncoder=x264\nPreset=ultrafast\n[Video]\nBaseCX=640\nBaseCY=360\nOutputCX=640\nOutputCY=360\nFPSType=0\nFPSCommon=30\n",
	"basic/profiles/shoal/service.json": `{"type":"rtmp_custom","settings":{"server":%q,"key":%q,"use_auth":false}}`,
	"basic/scenes/shoal.json": `{"name":"shoal","current_scene":"scene","current_program_scene":"scene","scene_order":[{"name":"scene"}],"sources":[
		{"id":"scene","name":"scene","settings":{"items":[{"name":"colour","id":1,"visible":true}],"id_counter":1}},
		{"id":"color_source","versioned_id":"color_source_v3","name":"colour","settings":{"color":4286611456,"width":640,"height":360}}]}`,
}

// TestOBS streams from a real OBS on a virtual display.
//
//shoal:test studio
func TestOBS(t *testing.T) {
	testenv.SoakOnly(t)
	s := &liveFixture{t, node.Start(t, node.Options{Lives: []string{"stage"}}), "stage"}
	home := t.TempDir()
	for name, text := range obsSettings {
		if strings.HasSuffix(name, "service.json") {
			text = fmt.Sprintf(text, s.node.Server(), s.node.Key(s.live))
		}
		path := filepath.Join(home, "obs-studio", name)
		assert.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		assert.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	}
	obs, err := startProcess(t, []string{"LIBGL_ALWAYS_SOFTWARE=1", "XDG_CONFIG_HOME=" + home, "XDG_RUNTIME_DIR=" + home, "HOME=" + home},
		"xvfb-run", "-a", "obs", "--startstreaming", "--multi", "--disable-updater", "--minimize-to-tray", "--profile", "shoal", "--collection", "shoal")
	assert.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute) // OBS renders in software
	defer cancel()
	if _, err := s.node.AwaitFile(ctx, s.live, "master.m3u8"); err != nil {
		t.Fatalf("%v\nOBS output: %s\nnode log: %s", err, obs.output(), s.node.Log())
	}
	report := s.startHLSCheck(20 * time.Second)
	l, err := s.node.Live(waitContext(t), s.live)
	assert.NoError(t, err)
	streamFormat{640, 360, 30, true}.check(t, l)
	r := report()
	saveArtifact(t, "obs.txt", []byte(r.String()+"\n"+s.node.Log()))
	if main := r.Renditions["main.m3u8"]; r.Ended || main.Discontinuities > 1 || main.Parts < 60 {
		t.Errorf("HLS report:\n%v", r)
	}
	// By default OBS sends a keyframe every 250 frames, so a player may have to wait for one.
	checkWithFFmpeg(t.Context(), t, s.node, input{name: s.live, format: streamFormat{640, 360, 30, true}, decodeCaveat: noKey})
	// The signal also stops the display, so OBS does not disconnect cleanly.
	if err := obs.stop(syscall.SIGTERM); err != nil {
		t.Error(err)
	}
	s.awaitState(node.Interrupted)
}

// TestLongRun follows one stream across the wraparound of RTMP's 32-bit clock. The node's memory
// must not grow.
//
//shoal:test idle
func TestLongRun(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, *longRun)
	half := longRun.Milliseconds() / 2
	n := node.Start(t, node.Options{Lives: []string{"stage"}})
	s := &liveFixture{t, n, "stage"}
	source := clip(t, "30 10s")
	ctx, cancel := context.WithCancel(t.Context())
	published := make(chan error, 1)
	go func() {
		p := &encoder.Publisher{URL: n.PublishURL(s.live), Source: encoder.Apply(source.Loop(), encoder.StartAt(1<<32-half))}
		published <- p.Run(ctx)
	}()
	defer func() {
		cancel()
		if err := <-published; err != nil {
			t.Errorf("publish: %v", err)
		}
	}()
	_, err := n.AwaitFile(waitContext(t), s.live, "master.m3u8")
	assert.NoError(t, err)
	follow := func(length time.Duration) *hlscheck.Report {
		r, err := hlscheck.Follow(t.Context(), n.HLS(s.live, "master.m3u8"), hlscheck.Options{Duration: length, Tolerance: *tolerance})
		if err != nil || len(r.Violations) > 0 || r.Ended || r.Renditions["main.m3u8"].Discontinuities > 0 {
			t.Errorf("follow for %v: %v\n%v", length, err, r)
		}
		return r
	}
	// The window is full after a minute, and the heap stabilizes a little later.
	follow(min(2*time.Minute, *longRun/4))
	first := memoryUsage(t, n)
	r := follow(*longRun * 3 / 4)
	last := memoryUsage(t, n)
	t.Logf("RssAnon %.1f MB at first, %.1f MB in the end\n%v", mb(first), mb(last), r)
	if grown := last - first; grown > 8<<20 {
		t.Errorf("memory grew by %.1f MB", mb(grown))
	}
}
