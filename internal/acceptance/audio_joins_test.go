//go:build linux

package acceptance

import (
	"bytes"
	"cmp"
	"net/http"
	"os/exec"
	"path"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/mediacheck"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
)

// TestFallbackKeepsSync loops a fallback video whose AAC settings differ from the encoder's.
func TestFallbackKeepsSync(t *testing.T) {
	parallel(t, 25*time.Second)
	h := newSite(t, node.Options{})
	v, in := h.createLive("Television", map[string]any{"permanentLive": true})
	file := clips.Pulses{Seconds: 2, Encode: pulseVideo + "-bf 3 -c:a aac -ar 44100 -ac 1", Name: "clip.mp4"}.Bytes(t)
	_, reply := h.uploadRange(h.beginUpload("Interlude", len(file)), file, 0, len(file))
	interlude := h.awaitProcessed(h.createdVideo(reply).UUID, published)
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+v.UUID+"/fallback", map[string]any{"video": interlude.UUID}, nil)

	source := h.pulseRun(30, "-bf 3 -c:a aac -ar 48000 -ac 2")
	record := func(protocol string, seconds float64) {
		h.awaitSource(v.UUID, protocol)
		seconds += h.studioOf(v.UUID).Recording.Seconds
		h.waitFor("the recording grows", func() bool { return h.studioOf(v.UUID).Recording.Seconds >= seconds })
	}
	stop := transmit(t, in.address(), source, 1)
	record("rtmp", 2)
	stop()
	record("fallback", 8)
	transmit(t, in.address(), source, 1)
	record("rtmp", 2)
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)

	replay := h.awaitVideoOfSession(v.UUID).StreamingPlaylists[0]
	for what, url := range map[string]string{"download": replay.Files[0].Download, "playlist": replay.PlaylistURL} {
		p := h.decodePulses(url)
		t.Logf("%s: audio follows video by %v", what, p.Offsets())
		// Each of the three sources can stop between a flash and its beep.
		if err := p.CheckSync(storedSyncLimit, 8, 3); err != nil {
			t.Errorf("%s: %v", what, err)
		}
		p.Flashes = p.Flashes[len(p.Flashes)-2:] // where the errors have added up
		if err := p.CheckSync(storedSyncLimit, 1, 1); err != nil {
			t.Errorf("the end of the %s: %v", what, err)
		}
	}
}

// awaitVideoOfSession returns the replay of a stream's only broadcast, once it can be downloaded.
func (h *site) awaitVideoOfSession(stream string) video {
	h.Helper()
	var uuid string
	h.waitFor("the broadcast has a replay", func() bool {
		sessions := h.sessions(stream)
		if len(sessions) == 1 && sessions[0].Replay != nil {
			uuid = sessions[0].Replay.UUID
		}
		return uuid != ""
	})
	h.awaitDownload(uuid)
	return h.video(uuid)
}

// TestFailoverKeepsSync takes a stream through a change of epoch and then the loss of its ingest
// node, and decodes the replay with the audio played back to back.
func TestFailoverKeepsSync(t *testing.T) {
	parallel(t, 45*time.Second)
	pulses := clips.Pulses{Seconds: 90, Encode: pulseVideo + "-x264-params bframes=3:b-adapt=0 -c:a aac -aac_coder fast"}
	source, err := encoder.LoadFLV(bytes.NewReader(pulses.Bytes(t)))
	assert.NoError(t, err)
	n := testnet.New(t, 7)
	o := node.Options{Lives: []string{"stage"}, Replay: true, Args: []string{"--broadcast.grace", "20s"}}
	a := startNetCluster(t, n, o, n.Host(t, "n0"), n.Host(t, "n1"), n.Host(t, "n2"))

	a.isolate(0)
	first, here := a.startCameraWith(0, "stage", source, true), a.watch(0, "stage")
	a.awaitViewers("the stream plays without a quorum", 2, false, here)
	n.Heal()
	there := a.watch(1, "stage")
	epoch := ""
	playNextEpoch := func(what string) {
		a.awaitSequence(what, 40*time.Second, func(_ uint64, now string) bool {
			return now != "" && now != epoch && epochOf(now).P == 0
		}, there)
		var top uint64
		top, epoch, _ = there.progress()
		a.awaitViewers(what, top+2, true, there)
	}
	playNextEpoch("the epoch is settled")

	a.kill(0)
	first.stop()
	second := a.startCameraWith(1, "stage", source, false)
	playNextEpoch("the stream continues on another node")
	second.stop()
	o.Data = a.data[0]
	a.nodes[0] = a.start(0, o)
	a.awaitMergedReplay("stage", 2, 1)

	h := logInAsRoot(t, a.nodes[1])
	replay := h.awaitVideoOfSession(a.id("stage")).StreamingPlaylists[0]
	check := func(url string, limit time.Duration) error {
		var p mediacheck.Pulses
		assert.NoError(t, a.hosts[1].Do(func() { p, err = mediacheck.DecodePulses(waitContext(t), url) }))
		t.Logf("%s: audio follows video by %v", path.Base(url), p.Offsets())
		return cmp.Or(err, p.CheckSync(limit, 6, 2))
	}
	// The shadow's copy can lack what only the killed node had, until the copies are merged. Only a
	// download can fill the hole that the kill leaves in one track.
	a.await(a.within(waitTimeout), "the playlist is whole", func() error { return check(replay.PlaylistURL, lipSyncLimit) })
	assert.NoError(t, check(replay.Files[0].Download, storedSyncLimit))
}

// TestOpusChannelChange checks a change that does not split a replay, because each Opus packet
// names its channels.
func TestOpusChannelChange(t *testing.T) {
	parallel(t, 15*time.Second)
	h := newSite(t, node.Options{Args: []string{"--srt", "127.0.0.1:0"}})
	v, in := h.createLive("Opus", map[string]any{"absenceTimeout": 600})
	url := sourceInput{studio: h.studioOf(v.UUID), key: in.Key}.field("srt", "url")
	for _, channels := range []string{"1", "2", "1"} {
		file := clips.Pulses{Seconds: 3, Encode: pulseVideo + "-c:a libopus -ac " + channels, Name: "clip.mkv"}.File(t)
		output, err := exec.CommandContext(waitContext(t), "ffmpeg", "-v", "error", "-re", "-i", file, "-c", "copy", "-f", "mpegts", url).CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, output)
		}
		h.awaitStudio(v.UUID, "interrupted", "")
	}
	p := h.decodePulses(h.endAndDownload(v.UUID))
	t.Logf("audio follows video by %v", p.Offsets())
	assert.NoError(t, p.CheckSync(storedSyncLimit, 6, 3)) // ffmpeg does not wait for SRT to deliver its last packets
}

// TestFeedWaitsForSplit takes a node offline, which postpones the split of a replay.
func TestFeedWaitsForSplit(t *testing.T) {
	parallel(t, 25*time.Second)
	c := startCluster(t, 3, node.Options{})
	c.kill(2)
	h := logInAsRoot(t, c.nodes[0])
	c.await(c.within(waitTimeout), "the other nodes have a leader", func() error { return c.setDisplayName(0, "Root") })
	stereo := h.pulseRun(2, "-c:a aac -ar 48000")
	mixed := h.publishClips("Mixed", stereo, stereo, h.pulseRun(2, "-c:a aac -ar 44100"))
	plain := h.publishClips("Plain", stereo)
	isInFeed := func(v video) bool {
		return bytes.Contains(h.mustGet(waitContext(t), h.node.URL("/feeds/videos.xml")), []byte(v.UUID))
	}
	h.waitFor("the feed lists the plain replay", func() bool { return isInFeed(plain) })
	if isInFeed(mixed) {
		t.Error("the feed lists a replay that changes its sample rate")
	}
	c.restart(2)
	h.waitFor("the feed lists the split replay", func() bool { return isInFeed(mixed) })
}
