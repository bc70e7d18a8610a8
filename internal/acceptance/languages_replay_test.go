//go:build linux

//shoal:test playback

package acceptance

import (
	"bytes"
	"fmt"
	"iter"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/health"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// silentOpus is 20 ms of silence. Decoders ignore any bytes that follow it in a packet.
const silentOpus = "\xf8\xff\xfe"

// opusSource sends a packet every 20 ms, which depends on the time at which it is due.
func opusSource(t *testing.T, packetAt func(time.Time) []byte) iter.Seq[encoder.Packet] {
	headers := enhancedClip(t, "h265-opus").Only(encoder.Audio)
	return func(yield func(encoder.Packet) bool) {
		start := time.Now()
		for p := range headers.Once() {
			if p.IsFrame() {
				break
			}
			if !yield(p) {
				return
			}
		}
		for at := time.Duration(0); ; at += 20 * time.Millisecond {
			tag := encoder.Tag{Type: encoder.Audio, Time: at.Milliseconds(), Data: append([]byte("\x91Opus"), packetAt(start.Add(at))...)}
			if !yield(encoder.Packet{Tag: tag, Due: at}) {
				return
			}
		}
	}
}

// saveLanguage makes a language the stream's only one, and returns its key.
func (h *site) saveLanguage(uuid string, language map[string]any) string {
	h.Helper()
	var reply struct {
		Value struct{ Languages []struct{ Key string } }
	}
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+uuid+"/languages", languageList(language), &reply)
	return reply.Value.Languages[0].Key
}

// interpretedPulses is a clips.Pulses stream, and an interpreter who beeps halfway between its flashes.
type interpretedPulses struct {
	began    atomic.Pointer[time.Time] // when the stream's time 0 was sent
	isSecret atomic.Bool               // the interpreter says secretWord
	silences atomic.Int64              // how many silent packets the interpreter has sent, each with its number
}

const secretWord = "off the record"

func (p *interpretedPulses) publish(t *testing.T, url string) (stop func()) {
	sent := func(packet encoder.Packet, at time.Time) {
		began := at.Add(-time.Duration(packet.Time) * time.Millisecond)
		if earlier := p.began.Load(); packet.IsFrame() && (earlier == nil || began.Before(*earlier)) {
			p.began.Store(&began)
		}
	}
	return runPublisher(t, &encoder.Publisher{URL: url, Source: loadClip(t, clips.Pulses{Seconds: 240}.Bytes(t)).Once(), Sent: sent})
}

func (p *interpretedPulses) interpreter(t *testing.T) iter.Seq[encoder.Packet] {
	args := fmt.Sprintf("-f lavfi -i sine=%d:r=48000:d=1,volume=4 -map 0:a -c:a libopus -b:a 40k -vbr off -f data -", interpreterTone)
	tone := slices.Collect(slices.Chunk(clips.Encode(t, args), speechPacketSize))
	return opusSource(t, func(at time.Time) []byte {
		if p.isSecret.Load() {
			return []byte(silentOpus + secretWord)
		}
		// A flash begins at 520 ms.
		if phase := at.Sub(*p.began.Load()) % time.Second; phase >= 20*time.Millisecond && phase < 220*time.Millisecond {
			return tone[10+phase/(20*time.Millisecond)]
		}
		return fmt.Appendf(nil, "%s<%d>", silentOpus, p.silences.Add(1))
	})
}

type replayLanguage struct {
	Code, URL   string
	Interpreted []struct{ Start, End int64 }
}

func (h *site) replayLanguages(uuid string) []replayLanguage {
	h.Helper()
	var reply struct{ Languages []replayLanguage }
	assert.NoError(h.T, h.node.Anonymous().Call(waitContext(h.T), http.MethodGet, "/api/v1/shoal/videos/"+uuid+"/languages", nil, &reply))
	return reply.Languages
}

// audioTracks returns each audio track's codec and language, as ffprobe reads them.
func audioTracks(t *testing.T, url string) string {
	out, err := testenv.Command(t, "ffprobe", "-v", "warning", "-select_streams", "a",
		"-show_entries", "stream=codec_name:stream_tags=language", "-of", "csv=p=0", url).CombinedOutput()
	assert.NoError(t, err)
	return strings.Join(strings.Fields(string(out)), " ")
}

// speakersIn decodes a download's second audio track. It returns a letter for each beep: o for the
// original's, i for the interpreter's within 0.2 s of where it was sent, and ? for any other.
func speakersIn(t *testing.T, url string) string {
	file := filepath.Join(t.TempDir(), "language.mp4")
	assert.NoError(t, testenv.Command(t, "ffmpeg", "-v", "error", "-i", url, "-map", "0:v", "-map", "0:a:1", "-c", "copy", file).Run())
	pulses, err := mediacheck.DecodePulses(waitContext(t), file)
	assert.NoError(t, err)
	var speakers string
	var errs []time.Duration
	for _, beep := range pulses.Beeps {
		flash := slices.MinFunc(pulses.Flashes, func(a, b time.Duration) int { return int((a - beep).Abs() - (b - beep).Abs()) })
		switch distance := (beep - flash).Abs(); {
		case distance < 100*time.Millisecond:
			speakers += "o"
		case (distance - 500*time.Millisecond).Abs() <= 200*time.Millisecond:
			speakers += "i"
			errs = append(errs, ((beep-flash+time.Second)%time.Second - 500*time.Millisecond).Round(time.Millisecond))
		default:
			speakers += "?"
		}
	}
	t.Logf("the beeps are %s, and the interpreter's are late by %v", speakers, errs)
	return speakers
}

// expectSpeakers allows one misplaced beep for each cut, because a cut can fall within one.
func expectSpeakers(t *testing.T, url, prefix, suffix string, cuts int) {
	t.Helper()
	got := speakersIn(t, url)
	placed := strings.ReplaceAll(got, "?", "")
	if !strings.HasPrefix(placed, prefix) || !strings.HasSuffix(placed, suffix) || len(got)-len(placed) > cuts {
		t.Errorf("the beeps are %s, want %s…%s", got, prefix, suffix)
	}
}

// expectNoFiller checks that a download's second audio track has no packets of inserted silence in a
// period. They are much smaller than those that ffmpeg encodes.
func expectNoFiller(t *testing.T, url string, from, to time.Duration) {
	t.Helper()
	interval := fmt.Sprintf("%v%%%v", from.Seconds(), to.Seconds())
	out, err := testenv.Command(t, "ffprobe", "-v", "error", "-select_streams", "a:1", "-read_intervals", interval,
		"-show_entries", "packet=size", "-of", "default=nw=1:nk=1", url).Output()
	assert.NoError(t, err)
	sizes := strings.Fields(string(out))
	if len(sizes) == 0 || slices.Contains(sizes, fmt.Sprint(len(silentOpus))) {
		t.Errorf("the language has gaps between %v and %v; its packets have the sizes %v", from, to, sizes)
	}
}

func (h *site) recordedFiles(pattern string) []string {
	files, err := filepath.Glob(filepath.Join(h.node.Data, "recordings", "*", pattern))
	assert.NoError(h.T, err)
	return files
}

func (h *site) awaitRecordingState(key, want string) {
	h.Helper()
	h.waitFor("the interpreter's recording is "+want, func() bool {
		var status struct{ Recording string }
		h.mustCall(http.MethodPost, "/api/v1/shoal/interpreter", map[string]any{"key": key}, &status)
		return status.Recording == want
	})
}

// awaitInterpreterRecorded waits until the interpreter's voice reaches the disk. The check of the
// language's recording must raise no alarm meanwhile.
func (h *site) awaitInterpreterRecorded(uuid string) {
	h.Helper()
	h.waitFor("the interpreter is recorded", func() bool {
		var reply struct{ Checks []health.Result }
		h.mustCall(http.MethodGet, "/api/v1/shoal/studio/"+uuid+"/checks", nil, &reply)
		i := slices.IndexFunc(reply.Checks, func(r health.Result) bool { return r.Check == "language_recording" })
		if i < 0 {
			return false
		}
		r := reply.Checks[i]
		if r.IsProblem() {
			h.Fatalf("false alarm: %+v", r)
		}
		return r.State == health.Good && !r.Idle
	})
}

// TestRecordedLanguage records a room with AAC on one node, while its interpreter sends Opus to another.
func TestRecordedLanguage(t *testing.T) {
	parallel(t, 60*time.Second)
	h, second := newSite(t, node.Options{}), node.Start(t, node.Options{})
	second.Join(waitContext(t), h.node, "media")
	other := &site{T: t, Account: h.At(second), node: second, channel: h.channel}
	room, in := h.createLive("Main hall", map[string]any{"permanentLive": true, "replaySettings": map[string]any{"privacy": 1}})
	route, talks := "/api/v1/shoal/lives/"+room.UUID, h.saveTalks(room.UUID)
	h.expectStatus(h.Account, http.StatusBadRequest, http.MethodPut, route+"/languages",
		languageList(map[string]any{"code": "room", "record": true}))
	key := h.saveLanguage(room.UUID, map[string]any{"code": "fr"})
	h.awaitRecordingState(key, "off")
	h.saveLanguage(room.UUID, map[string]any{"code": "fr", "record": true})
	h.saveLanguage(room.UUID, map[string]any{"code": "fr"})
	h.awaitRecordingState(key, "standby")

	var pulses interpretedPulses
	speech := pulses.interpreter(t)
	sayNothingPublic := func(length time.Duration) {
		other.awaitRecordingState(key, "standby")
		time.Sleep(time.Second)
		pulses.isSecret.Store(true)
		time.Sleep(length)
		pulses.isSecret.Store(false)
		time.Sleep(time.Second)
	}
	h.mustCall(http.MethodPut, talks+"/now", map[string]any{"talk": "one"}, nil)
	pulses.publish(t, in.address())
	h.awaitRecorded(room.UUID, 4)
	runPublisher(t, &encoder.Publisher{URL: other.node.Server() + "/" + key, Source: speech})
	other.awaitRecordingState(key, "on")
	h.awaitInterpreter(room.UUID, "")
	h.awaitRecorded(room.UUID, 4)
	h.mustCall(http.MethodPut, route+"/break", map[string]any{"message": "Coffee"}, nil)
	sayNothingPublic(time.Second)
	h.mustCall(http.MethodDelete, route+"/break", nil, nil)
	h.awaitInterpreter(room.UUID, "")
	h.awaitRecorded(room.UUID, 6)
	h.mustCall(http.MethodPut, talks+"/now", map[string]any{"talk": "secret"}, nil)
	sayNothingPublic(2 * time.Second)
	// The interpreter trails the unrecorded talk into the next one.
	pulses.isSecret.Store(true)
	h.mustCall(http.MethodPut, talks+"/now", map[string]any{"talk": "three"}, nil)
	time.Sleep(8 * time.Second)
	pulses.isSecret.Store(false)
	h.awaitInterpreterRecorded(room.UUID)
	time.Sleep(4 * time.Second)
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+room.UUID+"/end", nil, nil)
	h.publishWaiting(room.UUID, 2)
	replays := h.awaitTalks(room.UUID, "one", "three")

	first, last := replays[0].UUID, replays[1].UUID
	download := func(s *site, uuid string) string { return s.node.URL("/download/web-videos/" + uuid + "-90.mp4") }
	if got := audioTracks(t, download(h, first)); got != "aac,und opus,fra" {
		t.Errorf("the download has the tracks %q", got)
	}
	expectSpeakers(t, download(h, first), "ooo", "iii", 4)
	expectSpeakers(t, download(h, last), "ooo", "iii", 3)
	expectNoFiller(t, download(h, last), time.Second, 6*time.Second)
	// Replicas may divide the same media into different files, so count the recordings.
	eventually.NoError(t, "the other node has the language of both replays", func() error {
		files, recordings := other.recordedFiles("lang*.mp4"), map[string]bool{}
		for _, file := range files {
			recordings[filepath.Dir(file)] = true
		}
		if len(recordings) < len(replays) {
			return fmt.Errorf("it has %q, and the ingest node %q", files, h.recordedFiles("lang*.mp4"))
		}
		return nil
	})
	for _, file := range slices.Concat(h.recordedFiles("*.mp4"), other.recordedFiles("*.mp4")) {
		data, err := os.ReadFile(file)
		assert.NoError(t, err)
		if bytes.Contains(data, []byte(secretWord)) {
			t.Errorf("%s has what was said in a break or an unrecorded talk", file)
		}
	}
	// Other instances get only the original.
	playlists := "/static/streaming-playlists/hls/" + first + "/" + first
	for _, path := range []string{playlists + "-master.m3u8", playlists + "-segments-sha256.json", "/videos/watch/" + first} {
		_, body, err := h.node.Get(t.Context(), h.node.URL(path))
		assert.NoError(t, err)
		if bytes.Contains(body, []byte("lang6672")) {
			t.Errorf("%s lists the language", path)
		}
	}
	if got := audioTracks(t, h.node.URL("/static/web-videos/"+first+"-90.mp4")); got != "aac,und" {
		t.Errorf("the file for players has the tracks %q", got)
	}

	start := h.replayLanguages(first)[0].Interpreted[0].Start + 2000
	h.mustCall(http.MethodPut, "/api/v1/shoal/videos/"+first+"/trim", map[string]any{"start": start}, nil)
	expectSpeakers(t, download(h, first), "i", "iii", 4)

	audio := other.node.URL(other.replayLanguages(last)[0].URL)
	h.expectStatus(h.node.Anonymous(), http.StatusUnauthorized, http.MethodDelete, "/api/v1/shoal/videos/"+last+"/languages/fr", nil)
	h.mustCall(http.MethodDelete, "/api/v1/shoal/videos/"+last+"/languages/fr", nil, nil)
	other.waitFor("the language is gone", func() bool { return len(other.replayLanguages(last)) == 0 })
	if got := audioTracks(t, download(other, last)); got != "aac,und" {
		t.Errorf("after the deletion, the download has the tracks %q", got)
	}
	other.expectStatus(other.Account, http.StatusNotFound, http.MethodGet, strings.TrimPrefix(audio, other.node.URL("")), nil)
	if len(h.replayLanguages(first)) != 1 {
		t.Error("the other replay has lost its language")
	}
	h.mustCall(http.MethodDelete, "/api/v1/shoal/videos/"+first+"/languages/fr", nil, nil)
	h.waitFor("the files are erased", func() bool { return len(h.recordedFiles("lang*"))+len(other.recordedFiles("lang*")) == 0 })
}

// TestRecordedLanguagePages plays an organizer who records a language and later deletes it, its
// interpreter, and a viewer of the replay.
func TestRecordedLanguagePages(t *testing.T) {
	parallel(t, 30*time.Second)
	h := newSite(t, node.Options{Args: withMoQ("--webrtc", "127.0.0.1:0")})
	v, in := h.createLive("Opening keynote", nil)
	b := browser.Start(t, interpreterFlags(t)...)
	studio, booth := adminTab{b.Open(t, laptopWindow), t}, adminTab{b.Open(t, laptopWindow), t}
	studio.Goto(h.node.URL("/login"))
	studio.logIn()
	studio.Goto(h.node.URL("/studio/" + v.UUID))
	booth.Goto(addLanguage(studio.Page, "fr"))
	awaitVisibleText(booth.Page, "#recording", "not being recorded")
	clickShown(studio.Page, "#languages-record-fr")
	awaitVisibleText(booth.Page, "#recording", "will be recorded")
	studio.checkLayout("recorded-language-studio")
	studio.Goto(h.node.URL("/about"))

	var pulses interpretedPulses
	pulses.publish(t, in.address())
	h.awaitRecorded(v.UUID, 4)
	clickShown(booth.Page, "#toggle")
	awaitVisibleText(booth.Page, "#status", "Guests can hear you")
	awaitVisibleText(booth.Page, "#recording", "is being recorded")
	booth.checkLayout("recorded-language-interpreter")
	h.awaitRecorded(v.UUID, 8)
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)
	h.awaitDownload(v.UUID)
	period := h.replayLanguages(v.UUID)[0].Interpreted[0]

	viewer := studio
	viewer.Goto(h.node.URL("/w/" + v.UUID))
	clickLanguageOption(viewer.Page, "#languages-choice [value=fr]")
	viewer.Do(`window.video = document.querySelector("video"); window.audio = document.querySelector("audio"); video.loop = true`)
	viewer.Do(`video.currentTime = 0`)
	awaitVisibleText(viewer.Page, "#languages-status", "you hear the original")
	viewer.Wait(waitTimeout, `!video.muted && audio.muted`)
	viewer.Do(fmt.Sprintf(`video.currentTime = %d / 1000 + 2`, period.Start))
	awaitTone(viewer.Page, true)
	viewer.Wait(waitTimeout, `video.muted && !video.paused && !audio.paused && Math.abs(video.currentTime - audio.currentTime) < 0.05`)
	viewer.Do(`video.pause()`)
	viewer.Wait(waitTimeout, `audio.paused`)
	viewer.checkLayout("recorded-language-watch")

	studio.Goto(h.node.URL("/my/videos/" + v.UUID))
	clickShown(studio.Page, "#recorded-languages > summary")
	studio.checkLayout("recorded-language-editor")
	clickShown(studio.Page, "#recorded-languages [value=fr]")
	clickShown(studio.Page, "#confirm-yes")
	awaitVisibleText(studio.Page, "#recorded-languages > summary", "None")
	if got := h.replayLanguages(v.UUID); len(got) > 0 {
		t.Errorf("after the deletion, the replay has %+v", got)
	}
	if errs := studio.Errors(); len(errs) > 0 {
		t.Errorf("page errors: %v", errs)
	}
}
