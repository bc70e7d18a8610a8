//go:build linux

package acceptance

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"shoal/internal/media/mpegaudio"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

func radioOptions(args ...string) node.Options {
	return node.Options{Lives: []string{"stage"}, Replay: true, Args: append(args, "--icecast", "127.0.0.1:0")}
}

// runProgram starts a program whose arguments contain no spaces.
func runProgram(t *testing.T, name, args string, more ...string) *program {
	t.Helper()
	p, err := startProcess(t, nil, testenv.Program(t, name), append(strings.Fields(args), more...)...)
	assert.NoError(t, err)
	return p
}

// sendTone publishes a sine wave over Icecast until it is stopped.
func sendTone(t *testing.T, n *node.Node, key string, hertz int, encoding string) *program {
	return runProgram(t, "ffmpeg", fmt.Sprintf("-v error -re -f lavfi -i sine=%d:r=44100 -ac 2 %s icecast://source:%s@%s/radio",
		hertz, encoding, key, listenerAddress(t, n, "icecast")))
}

func setTitle(h *site, key, escaped string) {
	h.Helper()
	u := "http://source:" + key + "@" + listenerAddress(h.T, h.node, "icecast") + "/admin/metadata?mode=updinfo&mount=/radio&song=" + escaped
	if status, body, err := h.node.Get(waitContext(h.T), u); err != nil || status != http.StatusOK {
		h.Fatalf("set title: status %d, %s, %v", status, body, err)
	}
}

// dialListen requests a URL as a kitchen radio does. It returns nil unless the status is 200.
func dialListen(t testing.TB, address string, headers string) (*http.Response, net.Conn) {
	t.Helper()
	u, err := url.Parse(address)
	assert.NoError(t, err)
	conn, err := net.Dial("tcp", u.Host)
	assert.NoError(t, err)
	fmt.Fprintf(conn, "GET %s HTTP/1.0\r\n%s\r\n", u.RequestURI(), headers)
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatalf("GET %s: %v", address, err)
	}
	if resp.StatusCode != http.StatusOK {
		_ = conn.Close()
		return nil, nil
	}
	return resp, conn
}

func probeListen(c *probeClient) (found []*modelBroadcast) {
	resp, conn := dialListen(c.t, c.node.URL("/listen/"+c.video.uuid+c.query), "")
	if resp == nil {
		return nil
	}
	defer conn.Close()
	// The burst, in which an earlier broadcast could leak, arrives at once. The caller retries if it is late.
	_ = conn.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
	burst, _ := io.ReadAll(resp.Body)
	return c.watermarks(burst)
}

// radioCapture collects a response until the test ends.
type radioCapture struct {
	mu   sync.Mutex
	data []byte
	err  error
}

func captureRadio(h *site, address, headers string) (*radioCapture, http.Header) {
	h.Helper()
	var resp *http.Response
	var conn net.Conn
	h.waitFor("the stream can be heard", func() bool {
		resp, conn = dialListen(h.T, address, headers)
		return resp != nil
	})
	c := &radioCapture{}
	context.AfterFunc(h.Context(), func() { _ = conn.Close() })
	go func() {
		_, err := io.Copy(c, resp.Body)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.err = fmt.Errorf("the server closed the connection: %v", err)
	}()
	return c, resp.Header
}

func (c *radioCapture) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.data = append(c.data, p...)
	return len(p), nil
}

func (c *radioCapture) bytes(t testing.TB) []byte {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	assert.NoError(t, c.err)
	return c.data
}

// awaitAudio waits for d more audio. Silence does not count: its frames end in zeros.
func (c *radioCapture) awaitAudio(h *site, d time.Duration) {
	h.Helper()
	heard := func() (total time.Duration) {
		for r := mpegaudio.NewReader(bytes.NewReader(c.bytes(h.T))); ; {
			header, frame, err := r.Next()
			if err != nil {
				return total
			}
			if len(bytes.TrimRight(frame, "\x00")) > 32 {
				total += time.Duration(header.Samples) * time.Second / time.Duration(header.SampleRate)
			}
		}
	}
	want := heard() + d
	h.waitFor("audio arrives", func() bool { return heard() >= want })
}

// decodeTones returns the frequencies, in steps of 100 Hz, that last at least 300 ms in an audio file.
func decodeTones(t *testing.T, file []byte) (tones []int) {
	t.Helper()
	const rate, window = 8000, 800
	cmd := exec.CommandContext(t.Context(), testenv.Program(t, "ffmpeg"), strings.Fields("-v error -i - -ac 1 -ar 8000 -f s8 -")...)
	cmd.Stdin = bytes.NewReader(file)
	pcm, err := cmd.Output()
	if err != nil {
		t.Fatalf("decode: %v", err)
	}
	high := false // kept between windows, so that a period across their boundary counts once
	for last, run := 0, 0; len(pcm) >= window; pcm = pcm[window:] {
		periods := 0
		for _, b := range pcm[:window] {
			if v := int8(b); v > 3 && !high {
				periods, high = periods+1, true
			} else if v < -3 {
				high = false
			}
		}
		hertz := (periods*rate/window + 50) / 100 * 100
		if run++; hertz != last {
			last, run = hertz, 1
		}
		if run == 3 && hertz > 0 && (len(tones) == 0 || tones[len(tones)-1] != hertz) {
			tones = append(tones, hertz)
		}
	}
	return tones
}

// TestRadio keeps a listener on another node connected while sources with different codecs take turns.
func TestRadio(t *testing.T) {
	parallel(t, 20*time.Second)
	h, edge := newSite(t, radioOptions()), node.Start(t, node.Options{Args: []string{"--icecast", "127.0.0.1:0"}})
	edge.Join(waitContext(t), h.node, "media")
	id, key := h.node.ID("stage"), h.node.Key("stage")

	source := sendTone(t, h.node, key, 400, "-b:a 128k -f mp3")
	audio, header := captureRadio(h, edge.URL("/listen/"+id), "")
	titled, _ := captureRadio(h, "http://"+listenerAddress(t, edge, "icecast")+"/listen/"+id, "Icy-MetaData: 1\r\n")
	if header.Get("Content-Type") != "audio/mpeg" || header.Get("icy-name") == "" {
		t.Errorf("got header %v", header)
	}
	setTitle(h, key, "Caf%E9+%3Cb%3E")
	h.waitFor("the title reaches the other node's listener", func() bool {
		return bytes.Contains(titled.bytes(t), []byte("StreamTitle='Café <b>';"))
	})
	audio.awaitAudio(h, time.Second)
	if n, err := edge.Metric(waitContext(t), "shoal_radio_conversions"); err != nil || n != 0 {
		t.Errorf("%v conversions for MP3, error %v", n, err)
	}
	h.waitFor("the status lists the stream with its title and listeners", func() bool {
		_, status, _ := h.node.Get(waitContext(t), h.node.URL("/status-json.xsl"))
		return bytes.Contains(status, []byte(`"listeners":2,`)) && bytes.Contains(status, []byte(`"title":"Café`))
	})

	h.waitFor("the studio counts them as radio listeners", func() bool {
		var studio struct{ Delivery struct{ HLS, Icecast int } }
		h.mustCall(http.MethodGet, "/api/v1/shoal/studio/"+id, nil, &studio)
		return studio.Delivery.Icecast == 2 && studio.Delivery.HLS == 0
	})

	want := []int{400}
	for i, encoding := range testenv.Scale(
		[]string{"-c:a libopus -metadata title=Next -f ogg"},
		[]string{"-c:a libopus -metadata title=Next -f ogg", "-f adts", "-c:a libvorbis -f ogg", "-ar 22050 -f mp3", "-f mp3"},
	) {
		source.signal(syscall.SIGKILL)
		assert.NoError(t, h.node.AwaitState(waitContext(t), "stage", "interrupted"))
		want = append(want, 600+200*i)
		source = sendTone(t, h.node, key, 600+200*i, encoding)
		assert.NoError(t, h.node.AwaitState(waitContext(t), "stage", "live"))
		audio.awaitAudio(h, 4*time.Second) // more than the last source can still have in flight
	}
	if got := decodeTones(t, audio.bytes(t)); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("the listener heard %v Hz, want %v", got, want)
	}
	h.waitFor("the Ogg comment becomes the title", func() bool { return bytes.Contains(titled.bytes(t), []byte("StreamTitle='Next';")) })
	formats := map[mpegaudio.Format]bool{}
	for r := mpegaudio.NewReader(bytes.NewReader(audio.bytes(t))); ; {
		frame, _, err := r.Next()
		if err != nil {
			break
		}
		formats[frame.Format] = true
	}
	if len(formats) != 1 {
		t.Errorf("the listener's format changed: %v", formats)
	}

	h.mustCall(http.MethodPut, "/api/v1/videos/"+id, map[string]any{"privacy": 2}, nil)
	if _, status, err := h.node.Get(waitContext(t), h.node.URL("/status-json.xsl")); err != nil || bytes.Contains(status, []byte(id)) {
		t.Errorf("the status lists an unlisted stream: %s, %v", status, err)
	}
}

// TestRadioClients publishes with real radio software, and plays with mpv.
func TestRadioClients(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 2*time.Minute)
	write := func(name, content string) string {
		path := filepath.Join(t.TempDir(), name)
		assert.NoError(t, os.WriteFile(path, []byte(content), 0o600))
		return path
	}
	h := newSite(t, radioOptions())
	host, port, _ := net.SplitHostPort(listenerAddress(t, h.node, "icecast"))
	gstreamer := func(encoder string) func(*testing.T, string) *program {
		return func(t *testing.T, key string) *program {
			return runProgram(t, "gst-launch-1.0", fmt.Sprintf("audiotestsrc is-live=true freq=500 ! taginject tags=artist=Sine,title=Tone ! audioconvert ! "+
				"audioresample ! %s ! shout2send ip=%s port=%s mount=/radio password=%s", encoder, host, port, key))
		}
	}
	liquidsoap := func(encoder string) func(*testing.T, string) *program {
		return func(t *testing.T, key string) *program {
			return runProgram(t, "liquidsoap", write("radio.liq", fmt.Sprintf(`settings.init.allow_root.set(true)
s = insert_metadata(sine(500.))
thread.run(delay=1., every=2., {s.insert_metadata(new_track=true, [("title", "Été")])})
output.icecast(%s, host=%q, port=%s, password=%q, mount="radio", s)`, encoder, host, port, key)))
		}
	}
	// DarkIce needs a sound card. This one reads a pipe that ffmpeg fills in real time.
	darkice := func(t *testing.T, key string) *program {
		fifo := filepath.Join(t.TempDir(), "tone")
		assert.NoError(t, syscall.Mkfifo(fifo, 0o600))
		runProgram(t, "ffmpeg", "-v error -y -re -f lavfi -i sine=500:r=44100 -ac 2 -f s16le "+fifo)
		alsa := write("asound.conf", fmt.Sprintf(`pcm.tone { type file; slave.pcm { type null }; file "/dev/null"; infile %q; format raw }`, fifo))
		config := write("darkice.cfg", fmt.Sprintf("[general]\nduration=0\nbufferSecs=5\nrealtime=no\n"+
			"[input]\ndevice=tone\nsampleRate=44100\nbitsPerSample=16\nchannel=2\n"+
			"[icecast2-0]\nbitrateMode=cbr\nformat=mp3\nbitrate=128\nserver=%s\nport=%s\npassword=%s\nmountPoint=radio\n", host, port, key))
		p, err := startProcess(t, []string{"ALSA_CONFIG_PATH=" + alsa}, testenv.Program(t, "darkice"), "-c", config)
		assert.NoError(t, err)
		return p
	}
	for _, c := range []struct {
		name, title string
		start       func(*testing.T, string) *program
	}{
		{"GStreamer MP3", "Sine - Tone", gstreamer("lamemp3enc")},
		{"GStreamer Vorbis", "Sine - Tone", gstreamer("vorbisenc ! oggmux")},
		{"Liquidsoap MP3", "Été", liquidsoap("%mp3")},
		{"Liquidsoap Opus", "Été", liquidsoap("%opus")},
		{"Liquidsoap Vorbis", "Été", liquidsoap("%vorbis")},
		{"DarkIce", "", darkice},
		{"ffmpeg AAC with SOURCE", "", func(t *testing.T, key string) *program {
			return sendTone(t, h.node, key, 500, "-legacy_icecast 1 -content_type audio/aac -f adts")
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := logInAsRoot(t, h.node)
			v, in := h.createLive(c.name, nil)
			source := c.start(t, in.Key)
			defer func() { t.Log(source.output()) }()
			h.awaitPlayable(v.UUID)
			wav := filepath.Join(t.TempDir(), "heard.wav")
			player := runProgram(t, "mpv", "--no-config --quiet --ytdl=no --length=8 --ao=pcm --ao-pcm-file="+wav, h.node.URL("/listen/"+v.UUID+".pls"))
			h.awaitEncoderExit(player)
			heard, _ := os.ReadFile(wav)
			if got := decodeTones(t, heard); fmt.Sprint(got) != "[500]" || c.title != "" && !strings.Contains(player.output(), "icy-title: "+c.title) {
				t.Errorf("mpv heard %v Hz:\n%s", got, player.output())
			}
			// A broadcast that waits for its source would count toward the user's stream limit.
			h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)
		})
	}
}

func TestSourceIcecast(t *testing.T) {
	source := func(name, file, encode string, command func(sourceInput) []string) sourceCase {
		return sourceCase{
			name: name, file: file, encode: encode, command: command, soak: name != "ffmpeg MP3",
			flags: []string{"--icecast", "127.0.0.1:0"}, audioOnly: true, noGoodbye: true, wrongKey: "401 Unauthorized|Login failed",
		}
	}
	ffmpeg := func(format string) func(sourceInput) []string {
		return func(in sourceInput) []string { return in.ffmpeg("-f", format, in.field("icecast", "url")) }
	}
	gstreamer := func(in sourceInput) []string {
		return strings.Fields(fmt.Sprintf("gst-launch-1.0 -e filesrc location=%s ! mpegaudioparse ! shout2send sync=true ip=%s port=%s mount=%s password=%s",
			in.file, in.field("icecast", "host"), in.field("icecast", "port"), in.field("icecast", "mount"), in.field("icecast", "password")))
	}
	const mp3 = "-c:a libmp3lame -compression_level 9"
	testSources(t,
		source("ffmpeg MP3", "clip.mp3", mp3, ffmpeg("mp3")),
		source("ffmpeg AAC", "clip.aac", "-c:a aac -aac_coder fast", ffmpeg("adts")),
		source("ffmpeg Opus", "clip.opus", "-c:a libopus -compression_level 0", ffmpeg("ogg")),
		source("ffmpeg Vorbis", "clip.ogg", "-c:a libvorbis", ffmpeg("ogg")),
		source("GStreamer", "clip.mp3", mp3, gstreamer))
}

// TestRadioUnattended keeps a listener connected through the fallback and a rollover.
func TestRadioUnattended(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, time.Minute)
	h := newSite(t, radioOptions())
	v, in := h.createLive("Radio", map[string]any{"permanentLive": true})
	h.setFallback(v.UUID) // 440 Hz in AAC
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+v.UUID+"/rollover", map[string]any{"minutes": 1}, nil)
	source := sendTone(t, h.node, in.Key, 800, "-f mp3")
	audio, _ := captureRadio(h, h.node.URL("/listen/"+v.UUID), "")
	titled, _ := captureRadio(h, h.node.URL("/listen/"+v.UUID), "Icy-MetaData: 1\r\n")
	audio.awaitAudio(h, 2*time.Second)
	h.stopEncoder(source)
	h.waitFor("the fallback's title arrives", func() bool { return bytes.Contains(titled.bytes(t), []byte("'Night music'")) })
	audio.awaitAudio(h, 4*time.Second)
	sendTone(t, h.node, in.Key, 1000, "-f mp3")
	h.awaitSource(v.UUID, "icecast")
	setTitle(h, in.Key, "Back")
	h.waitFor("the recording rolls over", func() bool { return len(h.sessions(v.UUID)) > 1 })
	audio.awaitAudio(h, 4*time.Second)
	var titles struct{ Title string }
	h.mustCall(http.MethodGet, "/listen/"+v.UUID+".json", nil, &titles)
	if got := decodeTones(t, audio.bytes(t)); fmt.Sprint(got) != "[800 400 1000]" || titles.Title != "Back" {
		t.Errorf("the listener heard %v Hz, and the title is %q", got, titles.Title)
	}
}
