//go:build linux

package acceptance

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"shoal/internal/network/rtmp"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// TestOneTimeStream follows a stream from creation to replay. The replay must keep the URL, be
// ready at once, and have the published duration.
func TestOneTimeStream(t *testing.T) {
	parallel(t, 10*time.Second)
	clip(t, "25")
	h := newSite(t, node.Options{})
	v, in := h.createLive("A short one", nil)
	if !strings.HasPrefix(in.URL, "rtmp://127.0.0.1:") || len(in.Key) < 20 {
		t.Errorf("ingest URL = %q, with a key of %d characters", in.URL, len(in.Key))
	}
	p := h.startEncoder(v, in, "25", 6)
	live := h.video(v.UUID)
	if at := live.StreamingPlaylists[0].PlaylistURL; !strings.HasSuffix(at, "/classic.m3u8") || !strings.HasSuffix(live.Shoal.LowLatencyURL, "/master.m3u8") {
		t.Errorf("playlists: %q and %q", at, live.Shoal.LowLatencyURL)
	}
	for _, ref := range []string{v.ShortUUID, strconv.FormatInt(v.ID, 10)} {
		if again := h.video(ref); again.UUID != v.UUID {
			t.Errorf("%s is %v", ref, again)
		}
	}
	h.awaitEncoderExit(p)
	replay, took := h.awaitVideo(v.UUID, "a replay", isReplay)
	testenv.Within(t, "publishing the replay", took, 2*time.Second)
	r := h.replay(replay)
	h.checkDuration(replay, r, 6*time.Second, 200*time.Millisecond)
	if f := h.parseDownload(r); len(f.Tracks) != 2 || f.Tracks[0].Samples != 150 {
		t.Errorf("mp4box finds %+v", f.Tracks)
	}
	if s := h.replaySession(v.UUID); s.End == nil || s.Replay == nil || s.Replay.UUID != v.UUID || s.Error != nil {
		t.Errorf("session: %+v", s)
	}
	// The key is no longer valid once the stream has become a replay.
	var refusal *rtmp.RefusedError
	again := &encoder.Publisher{URL: in.address(), Source: clip(t, "25").Loop()}
	if err := again.Run(t.Context()); !errors.As(err, &refusal) {
		t.Errorf("an encoder with the old key: %v", err)
	}
	for _, path := range []string{replay.ThumbnailPath, replay.PreviewPath, "/w/" + v.UUID, "/w/" + v.ShortUUID} {
		h.mustGet(waitContext(t), h.node.URL(path))
	}
}

// TestPermanentStream publishes two broadcasts to one stream with GStreamer. Each must leave its
// own replay.
func TestPermanentStream(t *testing.T) {
	parallel(t, 10*time.Second)
	h := newSite(t, node.Options{})
	v, in := h.createLive("Every evening", map[string]any{"permanentLive": true, "replaySettings": map[string]any{"privacy": 2}})
	for i := range 2 {
		began := time.Now()
		p, err := startGStreamer(t, "rtmp2sink", in.address())
		assert.NoError(t, err)
		h.awaitVideo(v.UUID, "on the air", onAir)
		h.awaitPlayable(v.UUID)
		h.awaitSegments(v.UUID, 2)
		if err := p.stop(syscall.SIGINT); err != nil {
			t.Error(err)
		}
		lasted := time.Since(began)
		h.awaitVideo(v.UUID, "waiting again", func(v video) bool { return v.IsLive && v.State.ID == waiting })
		all := h.sessions(v.UUID)
		if len(all) != i+1 {
			t.Fatalf("%d sessions after broadcast %d", len(all), i+1)
		}
		var found *session
		for k := range all {
			if found == nil || all[k].Start.After(found.Start) {
				found = &all[k]
			}
		}
		if found.Replay == nil || found.Replay.UUID == v.UUID {
			t.Fatalf("session: %+v", found)
		}
		replay, _ := h.awaitVideo(found.Replay.UUID, "a replay", isReplay)
		if !strings.HasPrefix(replay.Name, "Every evening - ") || replay.Privacy.ID != 2 {
			t.Errorf("the replay is called %q and has privacy %d", replay.Name, replay.Privacy.ID)
		}
		if r := h.replay(replay); r.listed < 3*time.Second || r.listed > lasted+time.Second {
			t.Errorf("the replay lists %v", r.listed)
		}
	}
}

// TestWithoutReplay checks that no recording is kept if replays are disabled.
func TestWithoutReplay(t *testing.T) {
	parallel(t, 10*time.Second)
	clip(t, "25")
	h := newSite(t, node.Options{})
	short, in := h.createLive("Gone when it is over", map[string]any{"saveReplay": false})
	h.awaitEncoderExit(h.startEncoder(short, in, "25", 5))
	h.awaitVideo(short.UUID, "over", func(v video) bool { return v.IsLive && v.State.ID == liveEnded && len(v.StreamingPlaylists) == 0 })
	again, in := h.createLive("Never kept", map[string]any{"saveReplay": false, "permanentLive": true})
	h.awaitEncoderExit(h.startEncoder(again, in, "25", 5))
	h.awaitVideo(again.UUID, "waiting", func(v video) bool { return v.IsLive && v.State.ID == waiting })
	for _, v := range []video{short, again} {
		if all := h.sessions(v.UUID); len(all) != 1 || all[0].Replay != nil || all[0].End == nil {
			t.Errorf("sessions of %v: %+v", v, all)
		}
	}
	h.waitFor("the recordings are gone", func() bool {
		left, err := filepath.Glob(filepath.Join(h.node.Data, "recordings", "*", "*.mp4"))
		return err == nil && len(left) == 0
	})
}

// waitFor shows the node's log if the wait times out.
func (h *site) waitFor(what string, match func() bool) {
	h.Helper()
	patiently := assert.Poller{Timeout: 3 * waitTimeout, Interval: 50 * time.Millisecond}
	if !patiently.Wait(match) {
		h.Fatalf("timed out waiting until %s\n%s", what, h.node.Log())
	}
}

// TestReplaySpansReconnect reconnects an encoder within the grace period. One replay must hold both
// runs.
func TestReplaySpansReconnect(t *testing.T) {
	parallel(t, 10*time.Second)
	clip(t, "25")
	h := newSite(t, node.Options{})
	v, in := h.createLive("Cut in two", nil)
	lost := &encoder.Publisher{URL: in.address(), Abort: true, Source: encoder.Apply(clip(t, "25").Loop(), encoder.Until(6*time.Second))}
	assert.NoError(t, lost.Run(t.Context()))
	h.sleep(testenv.Scale(4*time.Second, 10*time.Second))
	if v := h.video(v.UUID); !onAir(v) {
		t.Errorf("stream while the encoder is disconnected: %+v", v)
	}
	back := h.startEncoder(v, in, "25", 6)
	h.awaitEncoderExit(back)
	replay, _ := h.awaitVideo(v.UUID, "a replay", isReplay)
	r := h.replay(replay)
	h.checkDuration(replay, r, 12*time.Second, 200*time.Millisecond)
	if r.breaks != 1 {
		t.Errorf("the replay has %d breaks", r.breaks)
	}
	if s := h.replaySession(v.UUID); s.End == nil || s.Error != nil {
		t.Errorf("session: %+v", s)
	}
	h.parseDownload(r)
}

// TestReplayAfterEncoderLoss checks that a replay is published if the encoder never reconnects.
func TestReplayAfterEncoderLoss(t *testing.T) {
	parallel(t, 10*time.Second)
	clip(t, "25")
	h := newSite(t, node.Options{Args: []string{"--broadcast.grace", "2s"}})
	v, in := h.createLive("Left alone", nil)
	p := h.startEncoder(v, in, "25", 0)
	h.awaitSegments(v.UUID, 2)
	killed := time.Now()
	assert.NoError(t, p.stop(syscall.SIGKILL))
	replay, _ := h.awaitVideo(v.UUID, "a replay", isReplay)
	took := time.Since(killed)
	testenv.Within(t, "ending the broadcast", took, 6*time.Second)
	if took < 1500*time.Millisecond {
		t.Errorf("the broadcast ended %v after the disconnection, with a 2 s grace period", took)
	}
	if r := h.replay(replay); r.listed < 4*time.Second {
		t.Errorf("the replay lists %v", r.listed)
	}
}

// TestRevokedKey changes a key while an encoder uses it.
func TestRevokedKey(t *testing.T) {
	parallel(t, 10*time.Second)
	clip(t, "25")
	h := newSite(t, node.Options{})
	v, in := h.createLive("A key has leaked", nil)
	p := h.startEncoder(v, in, "25", 0)
	var fresh ingestEndpoint
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/key", nil, &fresh)
	if fresh.Key == "" || fresh.Key == in.Key {
		t.Fatalf("the new key is %q", fresh.Key)
	}
	select {
	case <-p.ended:
		if p.err == nil {
			t.Errorf("the disconnected encoder exited without an error: %s", p.output())
		}
	case <-time.After(waitTimeout):
		t.Fatal("the encoder with the old key still publishes")
	}
	var refusal *rtmp.RefusedError
	again := &encoder.Publisher{URL: in.address(), Source: clip(t, "25").Loop()}
	if err := again.Run(t.Context()); !errors.As(err, &refusal) {
		t.Errorf("an encoder with the old key: %v", err)
	}
	h.awaitEncoderExit(h.startEncoder(v, h.ingestOf(v.UUID), "25", 5))
	h.awaitVideo(v.UUID, "a replay", isReplay)
}

// TestKilledNode kills a node during a stream. After the restart the encoder reconnects, and one
// replay holds all but a second.
func TestKilledNode(t *testing.T) {
	parallel(t, 10*time.Second)
	clip(t, "25")
	data := t.TempDir()
	h := newSite(t, node.Options{Data: data})
	v, in := h.createLive("Through the night", nil)
	sent, err := h.publishThenKillNode(v, in, 7*time.Second)
	assert.NoError(t, err)
	h = logInAsRoot(t, node.Start(t, node.Options{Data: data}))
	if now := h.video(v.UUID); !now.IsLive || now.State.ID != published {
		t.Errorf("stream after the restart: %+v", now)
	}
	in = h.ingestOf(v.UUID) // the port has changed
	h.awaitEncoderExit(h.startEncoder(v, in, "25", 6))
	replay, _ := h.awaitVideo(v.UUID, "a replay", isReplay)
	r := h.replay(replay)
	want := sent + 6*time.Second
	// A busy node may not have read all that was sent before it was killed.
	mayLose := benchOr(1200*time.Millisecond, 3*time.Second)
	if r.listed < want-mayLose || r.listed > want+200*time.Millisecond {
		t.Errorf("the replay lists %v of %v", r.listed, want)
	}
	if r.breaks != 1 {
		t.Errorf("the replay has %d breaks", r.breaks)
	}
	d, warnings, err := mediacheck.Duration(waitContext(t), r.file)
	if err != nil || warnings != "" || math.Abs((d-r.listed).Seconds()) > 0.2 {
		t.Errorf("ffprobe finds that the download lasts %v, the playlist %v: %v %s", d, r.listed, err, warnings)
	}
	if s := h.replaySession(v.UUID); s.End == nil || s.Error != nil {
		t.Errorf("session: %+v", s)
	}
	t.Logf("sent %v, of which %v before the kill; the replay has %v", want, sent, r.listed)
}

// publishThenKillNode publishes for a while, kills the node, and returns the duration sent.
func (h *site) publishThenKillNode(v video, in ingestEndpoint, after time.Duration) (sent time.Duration, err error) {
	ctx, cancel := context.WithCancel(h.Context())
	defer cancel()
	var last time.Duration
	p := &encoder.Publisher{URL: in.address(), Source: clip(h.T, "25").Loop()}
	p.Sent = func(k encoder.Packet, _ time.Time) {
		if k.Due >= after && last == 0 {
			last = k.Due
			h.node.Kill()
			cancel()
		}
	}
	gone := make(chan error, 1)
	go func() { gone <- p.Run(ctx) }()
	select {
	case <-gone: // any error is expected
		return last, nil
	case <-time.After(waitTimeout):
		return 0, errors.New("the encoder did not exit")
	}
}

// TestLongRecording publishes three hours faster than real time. The replay must be ready as
// quickly as a short one. The short form sends ten minutes.
func TestLongRecording(t *testing.T) {
	parallelHeavy(t, 5*time.Second)
	want := benchOr(3*time.Hour, testenv.Scale(10*time.Minute, 3*time.Hour))
	// At this speed, a 100 ms disk stall puts the recorder 40 s behind.
	h := newSite(t, node.Options{Args: []string{"--ingest.max-bit-rate", "100000000", "--live.window", "10m"}})
	v, in := h.createLive("A long night", nil)
	path := clips.File(t, "-f lavfi -i testsrc2=size=64x36:rate=5 -f lavfi -i sine=sample_rate=16000 -t 60"+
		" -c:v libx264 -preset ultrafast -pix_fmt yuv420p -b:v 20k -g 10 -keyint_min 10 -sc_threshold 0 -c:a aac -aac_coder fast -b:a 12k -ac 1 minute.flv")
	began := time.Now()
	p, err := startProcess(t, nil, "ffmpeg", "-v", "error", "-nostdin", "-readrate", "400", "-stream_loop", "-1", "-i", path, "-t", fmt.Sprint(want.Seconds()), "-c", "copy", "-f", "flv", in.address())
	assert.NoError(t, err)
	select {
	case <-p.ended:
		if p.err != nil {
			t.Fatalf("ffmpeg: %v: %s\n%s", p.err, p.output(), h.node.Log())
		}
	case <-time.After(5 * time.Minute):
		t.Fatalf("ffmpeg did not exit: %s", p.output())
	}
	t.Logf("sent in %v", time.Since(began).Round(time.Second))
	replay, took := h.awaitVideo(v.UUID, "a replay", isReplay)
	testenv.Within(t, "publishing the replay", took, 2*time.Second)
	r := h.replay(replay)
	if off := r.listed - want; off < -200*time.Millisecond || off > 200*time.Millisecond {
		t.Errorf("the playlist lists %v", r.listed)
	}
	if d, warnings, err := mediacheck.Duration(waitContext(t), r.file); err != nil || warnings != "" || math.Abs((d-want).Seconds()) > 0.2 {
		t.Errorf("ffprobe finds that the download lasts %v: %v %s", d, err, warnings)
	}
	t.Logf("the replay was ready %v after the end; it lists %v", took, r.listed)
}

// TestTwentyRecordings records twenty streams at once and checks each replay's duration.
func TestTwentyRecordings(t *testing.T) {
	parallel(t, 10*time.Second)
	const lives = 20
	length := testenv.Scale(6*time.Second, 16*time.Second)
	clip(t, "25")
	var names []string
	for i := range lives {
		names = append(names, fmt.Sprintf("live-%d", i))
	}
	h := newSite(t, node.Options{Lives: names, Replay: true})
	cpu, began := cpuTime(t, h.node), time.Now()
	var all sync.WaitGroup
	for i, name := range names {
		all.Go(func() {
			h.sleep(time.Duration(i) * 37 * time.Millisecond) // stagger the keyframes
			p := &encoder.Publisher{URL: h.node.PublishURL(name), Source: encoder.Apply(clip(t, "25").Loop(), encoder.Until(length))}
			if err := p.Run(t.Context()); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
	all.Wait()
	t.Logf("%.1f %% of a core for %d streams", 100*(cpuTime(t, h.node)-cpu).Seconds()/time.Since(began).Seconds(), lives)
	for _, name := range names {
		var found []session
		h.waitFor(name+" has a replay", func() bool {
			found = h.sessions(h.node.ID(name))
			return len(found) == 1 && found[0].Replay != nil
		})
		replay, _ := h.awaitVideo(found[0].Replay.UUID, "a replay", isReplay)
		if r := h.replay(replay); r.listed < length-200*time.Millisecond || r.listed > length+200*time.Millisecond {
			t.Errorf("%s: the replay lists %v of %v", name, r.listed, length)
		}
	}
}

// TestFullDisk fills the disk during a stream. The stream must continue, the owner must be
// notified, and the recording must be kept and resume once there is space.
func TestFullDisk(t *testing.T) {
	parallel(t, 25*time.Second)
	clip(t, "25")
	data := t.TempDir()
	if err := syscall.Mount("tmpfs", data, "tmpfs", 0, "size=160m"); err != nil {
		testenv.Missing(t, "mounting a tmpfs requires root: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(data, 0); err != nil {
			t.Error(err)
		}
	})
	h := newSite(t, node.Options{Data: data, Args: []string{"--storage.reserve-bytes", "32MiB"}})
	v, in := h.createLive("On a full disk", nil)
	p := h.startEncoder(v, in, "25", 0)
	began := time.Now()
	h.sleep(3 * time.Second)
	filler := filepath.Join(data, "filler")
	assert.NoError(t, fillDisk(filler))
	var studio struct {
		Recording struct {
			On    bool   `json:"on"`
			Bytes int64  `json:"bytes"`
			Error string `json:"error"`
		} `json:"recording"`
	}
	h.waitFor("the studio says that the disk is full", func() bool {
		h.mustCall(http.MethodGet, "/api/v1/shoal/studio/"+v.UUID, nil, &studio)
		return studio.Recording.Error != ""
	})
	t.Logf("studio message: %s", studio.Recording.Error)
	h.awaitPlayable(v.UUID)
	h.sleep(3 * time.Second)
	assert.NoError(t, os.Remove(filler))
	h.waitFor("the recording resumes", func() bool {
		h.mustCall(http.MethodGet, "/api/v1/shoal/studio/"+v.UUID, nil, &studio)
		return studio.Recording.Error == ""
	})
	h.sleep(5 * time.Second)
	lasted := time.Since(began)
	if err := p.stop(syscall.SIGINT); err != nil {
		t.Error(err)
	}
	replay, _ := h.awaitVideo(v.UUID, "a replay", isReplay)
	r := h.replay(replay)
	// The recorder catches up on media that is still in memory.
	if s := h.replaySession(v.UUID); s.Error == nil && r.listed < lasted-benchOr(time.Second, 2*time.Second) {
		t.Errorf("the replay lists %v of %v, but the session reports no error: %+v", r.listed, lasted, s)
	}
	t.Logf("the replay lists %v of %v", r.listed, lasted)
	h.parseDownload(r)
}

// fillDisk writes a file until the disk is full.
func fillDisk(path string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	block := make([]byte, 1<<20)
	for n := len(block); n >= 4096; n /= 2 {
		for {
			if _, err = f.Write(block[:n]); err != nil {
				break
			}
		}
	}
	if !errors.Is(err, syscall.ENOSPC) {
		return err
	}
	return f.Close()
}
