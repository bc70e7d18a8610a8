package app_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"shoal/ingest"
	"shoal/internal/live/broadcast"
	streamstatus "shoal/internal/live/status"
	"shoal/internal/media"
	"shoal/internal/sys/health"
	"shoal/internal/testkit/assert"
)

// expectStatus checks the status in the studio and in All rooms, and whether Recording has a tick.
func (r *talkRoom) expectStatus(want string) {
	r.Helper()
	var studio struct{ Status streamstatus.StreamStatus }
	var rooms struct {
		Streams map[string]streamstatus.StreamStatus
	}
	r.call("GET", "/api/v1/shoal/studio/"+r.uuid, "", &studio)
	r.call("GET", "/api/v1/shoal/studio", "", &rooms)
	hasTick := slices.ContainsFunc(r.node.Checks().Results(), func(c health.Result) bool {
		return c.Check == "recording" && c.State == health.Good && !c.Idle
	})
	for _, s := range []streamstatus.StreamStatus{studio.Status, rooms.Streams[r.uuid]} {
		got := fmt.Sprintf("%s %s pause=%s tick=%v", s.Phase, s.Level, s.RecordingPause, hasTick)
		if s.Problem != nil {
			got += " " + s.Problem.Code
		}
		if got != want {
			r.Errorf("status: %s, want %s", got, want)
		}
	}
}

//shoal:test norace
func TestStatusSaysWhatIsRecorded(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newMonitoredRoom(node)
		r.call("PUT", r.api, `{"revision": 1, "talks": [
			{"id": "secret", "title": "Talk secret", "start": "1990-05-17T10:00:00Z", "end": "1990-05-17T10:01:00Z", "doNotRecord": true},
			{"id": "three", "title": "Talk three", "start": "1990-05-17T11:00:00Z", "end": "1990-05-17T11:45:00Z"}]}`, nil)
		r.say("doors", 8)
		r.expectStatus("live good pause= tick=true")
		r.source.sendMuted(40 * time.Second)
		r.expectStatus("live warning pause= tick=true audio_silent") // nobody has used the program yet
		r.press("secret")
		r.say("secret", 350)
		r.expectStatus("live good pause=refusal tick=false")
		r.say("secret", 20)
		r.expectStatus("live error pause=refusal tick=false refusal_overrun")
		r.press("three")
		r.say("three", 10)
		r.expectStatus("live good pause= tick=true")
		r.press("")
		r.source.sendMuted(40 * time.Second)
		r.expectStatus("live good pause= tick=true")
		r.press("three")

		r.call("PUT", "/api/v1/shoal/lives/"+r.uuid+"/break", `{"message": "Lunch"}`, nil)
		r.source.sendMuted(40 * time.Second)
		r.expectStatus("break warning pause=break tick=false")
		r.source.Close(broadcast.Lost)
		time.Sleep(5 * time.Second)
		r.expectStatus("break error pause=break tick=false")
	})
}

// TestHoldWithoutRefusal restarts with the file that 0.7.0 wrote after a failed lookup.
//
//shoal:test norace
func TestHoldWithoutRefusal(t *testing.T) {
	for name, talks := range map[string]string{
		"no program": ``,
		"a break":    `{"title": "Lunch", "start": "2030-05-17T12:00:00Z", "end": "2030-05-17T13:00:00Z", "doNotRecord": true}`,
		"a talk":     `{"title": "Tides", "start": "2030-05-17T12:00:00Z", "end": "2030-05-17T13:00:00Z"}`,
	} {
		t.Run(name, func(t *testing.T) {
			runRadio(t, func(t *testing.T, node *radio) {
				node.start()
				node.login()
				r := &talkRoom{radio: node}
				r.uuid, r.key = r.newStream("Main hall", true)
				if talks != "" {
					r.call("PUT", "/api/v1/shoal/lives/"+r.uuid+"/talks", `{"talks": [`+talks+`]}`, nil)
				}
				file := "unrecorded-talk." + r.uuid
				assert.NoError(r, os.WriteFile(filepath.Join(r.cfg.Data, file), []byte(`{"talk":null,"after":7}`), 0o600))
				r.powerCut(time.Second)
				r.source = r.connect(r.key, true)
				r.say("keynote", 8)
				r.expectStatus("live good pause= tick=true")
				if _, err := os.Stat(filepath.Join(r.cfg.Data, file)); err == nil {
					t.Error("the file is left")
				}
			})
		})
	}
}

func TestStationOffTheAir(t *testing.T) {
	runRadio(t, func(t *testing.T, r *radio) {
		r.start()
		r.login()
		stream, key := r.newStream("Harbor Radio", true)
		r.call("PUT", "/api/v1/shoal/lives/"+stream+"/station", `{"name": "harbor"}`, nil)
		r.expectAlarms("a new station", "source", 60, "")

		source := r.connect(key, false)
		source.play("Song", 5*time.Second)
		source.Close(broadcast.CleanStop)
		r.expectAlarms("the encoder has stopped", "source", 120, "source_lost")

		r.connect(key, false).play("Song", 5*time.Second)
		r.call("POST", "/api/v1/shoal/studio/"+stream+"/end", "", nil)
		time.Sleep(5 * time.Second)
		r.expectAlarms("after End stream", "source", 120, "")
	})
}

// sendMuted sends frames that are as small as those of digital silence.
func (s *radioSource) sendMuted(length time.Duration) {
	step := media.TicksToDuration(s.samples, uint32(s.rate))
	for range length / step {
		time.Sleep(step)
		p := ingest.Packet{Kind: media.Audio, Timescale: uint32(s.rate), DTS: s.ticks, PTS: s.ticks, Arrival: time.Now()}
		p.Data = make([]byte, 8)
		assert.NoError(s.radio, s.Packet(p))
		s.ticks += s.samples
	}
}
