//go:build linux

//shoal:test studio

package acceptance

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/peertube"
)

// storedSyncLimit allows for an audio encoder's delay, and for rounding to whole frames.
const storedSyncLimit = 60 * time.Millisecond

const pulseVideo = "-c:v libx264 -preset ultrafast "

// screenRecording keeps a few frames of each second, among them the start and the end of the flash.
const screenRecording = " -vf select='lt(mod(n,25),3)+eq(mod(n,25),13)+eq(mod(n,25),18)'" +
	" -fps_mode vfr -force_key_frames expr:gte(t,n_forced)"

// longPauses leaves out the video for 1.4 and 5 s, and mutes the six beeps in those pauses.
const (
	pauseTimes = "between(t,0.8,2.2)+between(t,2.8,7.8)"
	longPauses = " -vf select='not(" + pauseTimes + ")' -fps_mode vfr -af volume=0:enable='" + pauseTimes + "'"
)

// pulseRun returns the given seconds of flashes and beeps, for one connection of an encoder.
func (h *site) pulseRun(seconds int, encode string) *encoder.Clip {
	h.Helper()
	clip, err := encoder.LoadFLV(bytes.NewReader(clips.Pulses{Seconds: seconds, Encode: pulseVideo + encode}.Bytes(h.T)))
	assert.NoError(h.T, err)
	return clip
}

func (h *site) decodePulses(url string) mediacheck.Pulses {
	h.Helper()
	p, err := mediacheck.DecodePulses(waitContext(h.T), url)
	assert.NoError(h.T, err)
	return p
}

// checkDownloadSync checks that a video's download has that many beeps, each with its flash.
func (h *site) checkDownloadSync(v video, beeps, silentFlashes int) {
	h.Helper()
	for _, url := range []string{v.StreamingPlaylists[0].Files[0].Download, v.WebVideos[0].Download} {
		p := h.decodePulses(url)
		h.Logf("%s: audio follows video by %v", v.Name, p.Offsets())
		assert.NoError(h.T, p.CheckSync(storedSyncLimit, beeps, silentFlashes))
		if len(p.Beeps) != beeps {
			h.Errorf("%s has %d beeps, want %d", url, len(p.Beeps), beeps)
		}
	}
}

// TestAudioFormatChange checks the downloads, podcast files and published copies of broadcasts whose
// sample rate or channels change.
func TestAudioFormatChange(t *testing.T) {
	parallelHeavy(t, 15*time.Second)
	tube := startStandIn(t, peertube.State{})
	h := newSite(t, node.Options{})
	p := h.connectDestination(tube.login())
	p.publishChannel()
	run := func(codec string, rate, channels int) *encoder.Clip {
		return h.pulseRun(2, fmt.Sprintf("-c:a %s -ar %d -ac %d", codec, rate, channels))
	}
	stereo, phone := run("aac", 48000, 2), run("aac", 44100, 2)
	h.publishClips("Rates", stereo, phone, stereo, run("aac", 22050, 2), stereo, phone)
	h.publishClips("Channels", stereo, run("aac", 48000, 1), run("aac", 48000, 6), stereo)
	h.publishClips("MP3", run("libmp3lame", 48000, 2), run("libmp3lame", 22050, 1), run("libmp3lame", 44100, 2))

	var replays []string
	for _, want := range []struct {
		name    string
		seconds int
	}{{"Rates (44.1 kHz)", 4}, {"Rates (22.05 kHz)", 2}, {"Rates", 6}, {"Channels (mono)", 2}, {"Channels (5.1)", 2}, {"Channels", 4}, {"MP3", 6}} {
		v := h.awaitVideoNamed(want.name)
		h.checkDownloadSync(v, want.seconds, 0)
		episode := fmt.Sprintf("/static/streaming-playlists/hls/%s/%[1]s-audio.m4a", v.UUID)
		beeps := h.decodePulses(h.node.URL(episode)).Beeps
		for i := 0; i+1 < len(beeps); i += 2 { // each run has two
			if interval := beeps[i+1] - beeps[i]; (interval - time.Second).Abs() > 10*time.Millisecond {
				t.Errorf("a second in the podcast file of %s lasts %v", v.Name, interval)
			}
		}
		if len(beeps) != want.seconds {
			t.Errorf("the podcast file of %s has %d beeps, want %d", v.Name, len(beeps), want.seconds)
		}
		p.await(v.UUID, "published")
		replays = append(replays, v.UUID)
	}
	tube.checkBytes(h, replays...)
}

// TestReplayAfterReconnects checks that the joins between runs do not add up to an error.
func TestReplayAfterReconnects(t *testing.T) {
	parallelHeavy(t, 10*time.Second)
	h := newSite(t, node.Options{})
	for _, codec := range []string{"aac", "libmp3lame"} {
		plain, reordered := h.pulseRun(2, "-c:a "+codec), h.pulseRun(2, "-bf 3 -c:a "+codec)
		silent := plain.Only(encoder.Video)
		v := h.publishClips(codec, slices.Repeat([]*encoder.Clip{silent, plain, reordered, reordered}, 3)...)
		h.checkDownloadSync(v, 18, 6)
	}

	// A playlist has the bytes that were sent live, with the joins that the live path made.
	const runs = 20
	v := h.publishClips("Playlist", slices.Repeat([]*encoder.Clip{h.pulseRun(2, "-bf 3 -c:a aac")}, runs)...)
	p := h.decodePulses(v.StreamingPlaylists[0].PlaylistURL)
	t.Logf("playlist: audio follows video by %v", p.Offsets())
	assert.NoError(t, p.CheckSync(storedSyncLimit, 2*runs, 0))
}

// TestCutsKeepSync splits a broadcast with reconnects into talks, moves the cut and trims a replay.
func TestCutsKeepSync(t *testing.T) {
	parallelHeavy(t, 10*time.Second)
	h := newSite(t, node.Options{})
	room, in := h.createLive("Hall", map[string]any{"absenceTimeout": 600})
	names := []string{"First", "Second"}
	talks := "/api/v1/shoal/lives/" + room.UUID + "/talks"
	var program []map[string]any
	for i, name := range names {
		start := time.Date(2030, 5, 17, i, 0, 0, 0, time.UTC)
		program = append(program, map[string]any{"id": name, "title": name, "start": start, "end": start.Add(time.Hour)})
	}
	h.mustCall(http.MethodPut, talks, map[string]any{"talks": program}, nil)
	run := h.pulseRun(4, "-bf 3 -c:a aac")
	h.mustCall(http.MethodPut, talks+"/now", map[string]any{"talk": names[0]}, nil)
	h.sendClips(room, in, run, run)
	h.mustCall(http.MethodPut, talks+"/now", map[string]any{"talk": names[1]}, nil)
	for range 2 { // in real time, because a recording rolls over only while it runs
		assert.NoError(t, (&encoder.Publisher{URL: in.address(), Source: run.Once()}).Run(waitContext(t)))
		h.awaitStudio(room.UUID, "interrupted", "")
	}
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+room.UUID+"/end", nil, nil)
	replays := h.awaitTalks(room.UUID, names...)
	check := func(first, second int) {
		h.checkDownloadSync(h.video(replays[0].UUID), first, 0)
		h.checkDownloadSync(h.video(replays[1].UUID), second, 0)
	}
	check(8, 8)

	path := "/api/v1/shoal/videos/" + replays[1].UUID
	var cut struct{ Version, State string }
	h.mustCall(http.MethodGet, path+"/cut", nil, &cut)
	h.mustCall(http.MethodPost, path+"/cut", map[string]any{"offset": -2200, "version": cut.Version}, nil)
	h.waitFor("the cut has moved", func() bool { return h.video(replays[1].UUID).Duration >= 10 })
	check(6, 10)

	h.mustCall(http.MethodPut, path+"/trim", map[string]any{"start": 4000}, nil)
	check(6, 6)
}

// TestUploadKeepsSync uploads files whose audio is not one unbroken stretch.
func TestUploadKeepsSync(t *testing.T) {
	parallelHeavy(t, 15*time.Second)
	h := newSite(t, node.Options{})
	const seconds, aac = 10, pulseVideo + "-c:a aac -aac_coder fast"
	file := func(p clips.Pulses) []byte {
		p.Seconds = seconds
		return p.Bytes(t)
	}
	const dropout = 100 * time.Millisecond
	steady := file(clips.Pulses{Name: "steady.mp4"})
	half := func(name, options string) []byte {
		return clips.Pulses{Seconds: seconds / 2, Name: name, Encode: aac + " " + options}.Bytes(t)
	}
	for _, tt := range []struct {
		name                 string
		file                 []byte
		beeps, silentFlashes int
	}{
		{"gaps in MP4", file(clips.Pulses{Name: "gaps.mp4", Dropout: dropout}), seconds, 0},
		{"gaps in Opus", file(clips.Pulses{Name: "gaps.mkv", Encode: pulseVideo + "-c:a libopus", Dropout: dropout}), seconds, 0},
		{"slow clock", file(clips.Pulses{SlowPPM: 10_000}), seconds, 0},
		{"fast clock", file(clips.Pulses{SlowPPM: -10_000}), seconds, 0},
		{"variable frame rate", file(clips.Pulses{Name: "screen.mp4", Encode: aac + screenRecording}), seconds, 0},
		{"long pauses", file(clips.Pulses{Name: "pauses.mp4", Encode: aac + longPauses}), seconds - 6, 0},
		{"long pauses with B-frames", file(clips.Pulses{Name: "pauses.mp4", Encode: aac + " -bf 3" + longPauses}), seconds - 6, 0},
		{"overlap", slices.Concat(half("a.ts", ""), half("b.ts", "-output_ts_offset 5")), seconds, 0},
		{"late audio", encodeFile(t, "late.mkv", steady, "-i FROM -itsoffset 8 -i FROM -map 0:v -map 1:a -c copy -t 10"), seconds - 8, 8},
		{"edit list", encodeFile(t, "cut.mp4", steady, "-ss 2.3 -i FROM -c copy"), seconds - 2, 0},
		{"sample rate in FLV", file(clips.Pulses{SecondRate: 44100}), seconds, 0},
		{"rate and channels in TS", slices.Concat(half("a.ts", ""), half("b.ts", "-ar 44100 -ac 6 -output_ts_offset 5.08")), seconds, 0},
	} {
		_, text := h.uploadRange(h.beginUpload(tt.name, len(tt.file)), tt.file, 0, len(tt.file))
		h.checkDownloadSync(h.awaitProcessed(h.createdVideo(text).UUID, published), tt.beeps, tt.silentFlashes)
	}
}
