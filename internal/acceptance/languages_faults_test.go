//go:build linux

//shoal:test playback

package acceptance

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// silencesIn returns the numbers of the silent packets that an interpretedPulses has in a file.
func silencesIn(data []byte) (numbers []int64) {
	for _, text := range bytes.Split(data, []byte(silentOpus+"<"))[1:] {
		var n int64
		if _, err := fmt.Sscanf(string(text[:min(len(text), 20)]), "%d>", &n); err == nil {
			numbers = append(numbers, n)
		}
	}
	return numbers
}

// languageAudio returns the samples of a replay's first language.
func (h *site) languageAudio(uuid string) ([]byte, error) {
	var reply struct{ Languages []replayLanguage }
	if err := h.Call(waitContext(h.T), http.MethodGet, "/api/v1/shoal/videos/"+uuid+"/languages", nil, &reply); err != nil {
		return nil, err
	}
	if len(reply.Languages) == 0 {
		return nil, errors.New("the replay has no language")
	}
	_, file, err := h.node.Get(waitContext(h.T), h.node.URL(reply.Languages[0].URL))
	_, samples, _ := bytes.Cut(file, []byte("mdat"))
	return samples, err
}

// TestLanguageOutlivesIngestNode freezes the room's node and then the interpreter's. Then the room's
// node is lost until after the end.
func TestLanguageOutlivesIngestNode(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 130*time.Second)
	c := startCluster(t, 3, node.Options{})
	owner := logInAsRoot(t, c.nodes[0])
	at := func(i int) *site { return &site{T: t, Account: owner.At(c.nodes[i]), node: c.nodes[i]} }
	v, in := owner.createLive("Keynote", nil)
	key := owner.saveLanguage(v.UUID, map[string]any{"code": "fr", "record": true})
	c.awaitConverged()

	var pulses interpretedPulses
	speech := pulses.interpreter(t)
	pulses.publish(t, in.address())
	owner.awaitRecorded(v.UUID, 2)
	runPublisher(t, &encoder.Publisher{URL: c.nodes[1].Server() + "/" + key, Source: speech})
	owner.awaitInterpreterRecorded(v.UUID)
	began := time.Now()
	for _, frozen := range c.nodes[:2] {
		time.Sleep(5 * time.Second)
		frozen.Signal(syscall.SIGSTOP)
		time.Sleep(12 * time.Second)
		frozen.Signal(syscall.SIGCONT)
		time.Sleep(15 * time.Second)
	}
	time.Sleep(10 * time.Second)
	seconds := int(time.Since(began).Seconds())
	c.kill(0)

	survivor := at(c.leader())
	eventually.NoError(t, "the broadcast ends", func() error {
		return survivor.Call(waitContext(t), http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)
	})
	survivor.awaitDownload(v.UUID)
	checkSpeech := func(h *site) {
		t.Helper()
		var audio []byte
		eventually.NoError(t, "the node finds the language", func() (err error) {
			audio, err = h.languageAudio(v.UUID)
			return err
		})
		var dropped, repeated int64
		numbers := silencesIn(audio)
		for i := 1; i < len(numbers); i++ {
			step := numbers[i] - numbers[i-1]
			dropped, repeated = dropped+max(0, step-1), repeated+max(0, 1-step)
		}
		// The mixes of two nodes may differ by a few packets where they meet.
		t.Logf("%d of %d packets are dropped, and %d repeated", dropped, len(numbers), repeated)
		if dropped > 15 || repeated > 5 {
			t.Error("the language drops or repeats speech")
		}
		beeps := strings.TrimLeft(speakersIn(t, h.node.URL("/download/web-videos/"+v.UUID+"-90.mp4")), "o?")
		if len(beeps) < seconds || strings.Trim(beeps, "i") != "" {
			t.Errorf("the beeps are %s, want at least %d of the interpreter alone", beeps, seconds)
		}
	}
	checkSpeech(survivor)

	c.restart(0)
	eventually.NoError(t, "all nodes serve the same audio", func() error {
		want, err := at(0).languageAudio(v.UUID)
		if err != nil {
			return err
		}
		for _, i := range c.running() {
			got, err := at(i).languageAudio(v.UUID)
			if err != nil {
				return err
			}
			if !bytes.Equal(got, want) {
				return fmt.Errorf("n%d has %d bytes that differ from n0's %d", i, len(got), len(want))
			}
		}
		return nil
	})
	checkSpeech(at(0))
}

// The interpreter trails a refused talk into the next broadcast, which is in the time between talks.
func TestInterpreterTrailsIntoNextBroadcast(t *testing.T) {
	parallel(t, 25*time.Second)
	h := newSite(t, node.Options{})
	room, in := h.createLive("Main hall", map[string]any{"permanentLive": true})
	talks, key := h.saveTalks(room.UUID), h.saveLanguage(room.UUID, map[string]any{"code": "fr", "record": true})
	var pulses interpretedPulses
	speech := pulses.interpreter(t)
	pulses.isSecret.Store(true)
	h.mustCall(http.MethodPut, talks+"/now", map[string]any{"talk": "secret"}, nil)
	runPublisher(t, &encoder.Publisher{URL: h.node.Server() + "/" + key, Source: speech})
	time.Sleep(2 * time.Second)
	ended := time.Now()
	h.mustCall(http.MethodPut, talks+"/now", map[string]any{"talk": ""}, nil)
	time.AfterFunc(9*time.Second-time.Since(ended), func() { pulses.isSecret.Store(false) })

	pulses.publish(t, in.address())
	h.waitFor("the interpreter is told of the recording", func() bool {
		var status struct{ Recording string }
		h.mustCall(http.MethodPost, "/api/v1/shoal/interpreter", map[string]any{"key": key}, &status)
		return status.Recording == "on"
	})
	if elapsed := time.Since(ended); elapsed < 10*time.Second {
		t.Errorf("the interpreter is told of a recording %v after the talk", elapsed)
	}
	h.awaitInterpreterRecorded(room.UUID)
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+room.UUID+"/end", nil, nil)
	var packets int
	for _, file := range h.recordedFiles("lang*.mp4") {
		data, err := os.ReadFile(file)
		assert.NoError(t, err)
		packets += len(silencesIn(data))
		if bytes.Contains(data, []byte(secretWord)) {
			t.Errorf("%s has the interpreter's last words of the talk", file)
		}
	}
	if packets == 0 {
		t.Error("the interpreter is not recorded between talks")
	}
}
