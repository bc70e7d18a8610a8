//go:build linux

package acceptance

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// noiseInput is a minute of audio in which all frames differ.
const noiseInput = "-f lavfi -i anoisesrc=r=48000:seed=1:d=60 "

// trackSums returns the checksums of the frames in a file's track, given as ffmpeg's stream specifier.
func trackSums(t *testing.T, file, track string) (sums []string) {
	out, err := checksumCommand(t, "-i", file, "-map", "0:"+track).Output()
	assert.NoError(t, err)
	scanPacketSums(bytes.NewReader(out), func(p packetSum) { sums = append(sums, p.sum) })
	return sums
}

// sendCounted sends a file in real time. The result returns how many frames of its first track
// have been sent.
func sendCounted(t *testing.T, file, output string) (sent func() int) {
	log := filepath.Join(t.TempDir(), "sent.txt")
	runProgram(t, "ffmpeg", "-v error -nostdin -re -i "+file+" -c copy -flush_packets 1 "+output+" -map 0:0 -c copy -flush_packets 1 -f framecrc", log)
	return func() (count int) {
		data, _ := os.ReadFile(log) // missing until ffmpeg has connected
		scanPacketSums(bytes.NewReader(data), func(packetSum) { count++ })
		return count
	}
}

// TestEndKeepsArrivedFrames ends a stream from each kind of source while the node is suspended, so
// that the requests overtake two seconds of media.
func TestEndKeepsArrivedFrames(t *testing.T) {
	parallel(t, 15*time.Second)
	flv := clips.File(t, "-f lavfi -i testsrc2=160x90:r=25:d=60,noise=alls=20:allf=t "+noiseInput+
		"-c:v libx264 -preset ultrafast -g 25 -b:v 200k -c:a aac -aac_coder fast -b:a 48k clip.flv")
	mp3 := clips.File(t, noiseInput+"-c:a libmp3lame -b:a 48k -write_xing 0 clip.mp3")
	aac := clips.File(t, noiseInput+"-c:a aac -aac_coder fast -b:a 48k clip.flv")
	opus := clips.File(t, noiseInput+"-c:a libopus -b:a 32k -compression_level 0 clip.ogg")
	h := newSite(t, node.Options{Args: []string{"--rtsp", "127.0.0.1:0", "--srt", "127.0.0.1:0", "--icecast", "127.0.0.1:0", "--webrtc", "127.0.0.1:0"}})
	h.allowStreams(20)
	camera := node.Start(t, node.Options{Lives: []string{"camera"}, Args: rtspFlags})

	type source struct {
		name, file, uuid string
		sent             func() int
		beforeEnd        int // frames that had been sent shortly before the press
	}
	var sources []*source
	add := func(name, file string, start func(uuid string, in sourceInput) (sent func() int)) {
		v, endpoint := h.createLive(name, nil)
		sent := start(v.UUID, sourceInput{studio: h.studioOf(v.UUID), key: endpoint.Key})
		sources = append(sources, &source{name: name, file: file, uuid: v.UUID, sent: sent})
	}
	addFFmpeg := func(name, file, options, protocol string) {
		add(name, file, func(_ string, in sourceInput) func() int {
			return sendCounted(t, file, options+" "+in.field(protocol, "url"))
		})
	}
	for range testenv.Scale(1, 8) {
		add("RTMP", flv, func(_ string, in sourceInput) func() int {
			return sendCounted(t, flv, "-f flv "+in.studio.RTMPURL+"/"+in.key)
		})
	}
	addFFmpeg("SRT", flv, "-pes_payload_size 0 -f mpegts", "srt")
	addFFmpeg("RTSP over TCP", flv, "-f rtsp -rtsp_transport tcp", "rtsp")
	addFFmpeg("RTSP over UDP", flv, "-f rtsp -rtsp_transport udp", "rtsp")
	addFFmpeg("Icecast", mp3, "-write_xing 0 -f mp3", "icecast")
	add("WHIP", opus, func(_ string, in sourceInput) func() int {
		client := h.offerWHIP(in.key)
		client.send(opus)
		return func() int { return int(client.sent.Load()) }
	})
	// With video, the other node would send everything up to a keyframe interval late.
	add("pulled camera", aac, func(uuid string, _ sourceInput) func() int {
		sent := sendCounted(t, aac, "-f flv "+camera.PublishURL("camera"))
		_, err := camera.AwaitFile(waitContext(t), "camera", "master.m3u8")
		assert.NoError(t, err)
		h.setCamera(uuid, playURL(t, camera, "", camera.ID("camera")))
		return sent
	})
	for _, s := range sources {
		h.waitFor(s.name+" is recorded", func() bool { return h.studioOf(s.uuid).Recording.Seconds > 0 })
	}

	h.node.Signal(syscall.SIGSTOP)
	var ending sync.WaitGroup
	for _, s := range sources {
		ending.Go(func() {
			if err := h.Call(waitContext(t), http.MethodPost, "/api/v1/shoal/studio/"+s.uuid+"/end", nil, nil); err != nil {
				t.Errorf("%s: %v", s.name, err)
			}
		})
	}
	h.sleep(1700 * time.Millisecond)
	for _, s := range sources {
		s.beforeEnd = s.sent()
	}
	h.sleep(300 * time.Millisecond) // for the frames to leave their senders
	h.node.Signal(syscall.SIGCONT)
	pressed := time.Now()
	ending.Wait()
	testenv.Within(t, "ending all streams", time.Since(pressed), 2*time.Second)

	encoded := map[string][]string{}
	for _, file := range []string{flv, mp3, aac, opus} {
		encoded[file] = trackSums(t, file, "0")
	}
	for _, s := range sources {
		got, sent := trackSums(t, h.awaitDownload(s.uuid), "0"), encoded[s.file]
		got = slices.DeleteFunc(got, func(sum string) bool { return !slices.Contains(sent, sum) }) // padding
		first := slices.Index(sent, got[0])
		t.Logf("%s: %d frames were sent 0.3 s before the press, and the replay ends with frame %d", s.name, s.beforeEnd, first+len(got))
		if first+len(got) < s.beforeEnd || !slices.Equal(got, sent[first:first+len(got)]) {
			t.Errorf("%s: the replay lacks frames", s.name)
		}
	}
}
