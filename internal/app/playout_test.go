package app_test

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/ingest"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/media/mpegaudio"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
)

// musicStation is a station with private songs of 20 s, on a Tuesday morning.
type musicStation struct {
	*radio
	uuid, api, music string
	songs            []string
}

type onAir struct {
	Source, Name, Title string
	Track               struct {
		Video    string
		Position float64
	}
	UpNext  []struct{ Name string }
	Refused []struct{ Name, Reason string }
}

func tuesdayAt(hour int) time.Time { return time.Date(2027, time.March, 2, hour, 0, 0, 0, time.UTC) }

func newMusicStation(r *radio, songs ...string) *musicStation {
	r.skipTo(tuesdayAt(9))
	r.start()
	r.login()
	h := &musicStation{radio: r}
	h.uuid, _ = r.newStream("Harbor Radio", true)
	h.api = "/api/v1/shoal/lives/" + h.uuid
	r.call("PUT", h.api+"/station", `{"name": "harbor"}`, nil)
	h.music, h.songs = r.newPlaylist(songs...)
	for _, song := range h.songs {
		r.call("PUT", "/api/v1/videos/"+song, `{"privacy": 3}`, nil)
	}
	return h
}

// schedule returns music all week, and a show at 18:00 with the given fields.
func (h *musicStation) schedule(show, jingles string) string {
	return fmt.Sprintf(`{"timeZone": "UTC", "includePrivate": true, "jingles": {%s}, "slots": [
		{"name": "Music", "days": [1, 2, 3, 4, 5, 6, 7], "start": "00:00", "end": "00:00", "playlist": %q},
		{"name": "Jazz", "days": [2], "start": "18:00", "end": "19:00", "show": true, %s}]}`, jingles, h.music, show)
}

// after waits, and expects the source, its name and the title to start with want.
func (h *musicStation) after(seconds time.Duration, want string) (got onAir) {
	h.Helper()
	time.Sleep(seconds * time.Second)
	h.call("GET", h.api+"/on-air", "", &got)
	if !strings.HasPrefix(got.Source+"/"+got.Name+"/"+got.Title, want) {
		h.Errorf("at %s: %+v is on the air, want %s", h.now().UTC().Format(time.TimeOnly), got, want)
	}
	return got
}

func (h *musicStation) equal(got any, want string) {
	h.Helper()
	if fmt.Sprint(got) != want {
		h.Errorf("got %v, want %s", got, want)
	}
}

func TestPlayout(t *testing.T) {
	runRadio(t, func(t *testing.T, r *radio) {
		h := newMusicStation(r, "Ada - One", "Bo - Two", "Cy - Three")
		jingles, _ := r.newPlaylist("Jingle")
		episode, _ := r.newPlaylist("Part 1", "Part 2")
		show := fmt.Sprintf(`"playlist": %q`, episode)
		r.refuses("POST", h.api+"/on-air/skip", "{}", "No track is playing")
		r.refuses("PUT", h.api+"/schedule", h.schedule(show, fmt.Sprintf(`"playlist": %q`, jingles)), "must be at least 1")
		r.call("PUT", h.api+"/schedule", h.schedule(show, fmt.Sprintf(`"playlist": %q, "every": 4`, jingles)), nil)
		first := h.after(3, "schedule/Music/Ada - One")
		h.equal(first.UpNext[:5], "[{Bo - Two} {Cy - Three} {Ada - One} {Jingle} {Bo - Two}]")

		r.call("PUT", "/api/v1/videos/live/"+h.uuid, `{"replaySettings": {"privacy": 3}}`, nil)
		h.after(3, "schedule/Music/Ada - One")
		for range 2 { // a double click skips one track
			r.call("POST", h.api+"/on-air/skip", fmt.Sprintf(`{"video": %q}`, first.Track.Video), nil)
			h.after(1, "schedule/Music/Bo - Two")
		}
		r.powerCut(time.Minute)
		h.after(3, "schedule/Music/Cy - Three")

		r.refuses("POST", h.api+"/on-air/queue", fmt.Sprintf(`{"video": %q}`, h.uuid), "must be ready to play")
		for _, song := range []string{h.songs[2], h.songs[1]} {
			r.call("POST", h.api+"/on-air/queue", fmt.Sprintf(`{"video": %q}`, song), nil)
		}
		r.call("DELETE", h.api+"/on-air/queue/"+h.songs[2], "", nil)
		h.equal(h.after(1, "schedule").UpNext[:3], "[{Bo - Two} {Jingle} {Ada - One}]")
		r.stop()
		r.start()
		h.after(3, "schedule/Music/Bo - Two")
		h.after(20, "schedule/Music/Jingle")
		var log struct {
			Plays []struct {
				Artist, Track string
				Played        float64
			}
		}
		r.call("GET", h.api+"/plays", "", &log)
		if p := log.Plays; len(p) != 5 || p[1].Artist+p[1].Track != "BoTwo" || math.Round(p[1].Played) != 20 || math.Abs(p[4].Played-6) > 2 {
			t.Errorf("the log has %+v", p)
		}

		// A recorded show resumes after a presenter and after a power cut, and plays once.
		var anna struct{ Password string }
		r.call("POST", h.api+"/presenters", `{"name": "Anna"}`, &anna)
		r.skipTo(tuesdayAt(18))
		h.after(8, "schedule/Jazz/Part 1")
		source := r.connect(anna.Password, false)
		source.play("News", 2*time.Second)
		source.Close(broadcast.Lost)
		if got := h.after(2, "schedule/Jazz/Part 1").Track.Position; math.Abs(got-12) > 2 {
			t.Errorf("the show is at %v s, want 12", got)
		}
		h.after(12, "schedule/Jazz/Part 2")
		r.powerCut(5 * time.Second)
		h.after(3, "schedule/Jazz/Part 2")
		h.after(14, "schedule/Music/")
		if !r.node.RecordingParts().Lives.HasSource(media.LiveID(h.uuid)) {
			t.Error("the music after a show counts as dead air")
		}
		r.powerCut(0)
		h.after(3, "schedule/Music/")
	})
}

// software is a presenter's program, which reconnects every 2 s.
type software struct {
	*musicStation
	password string
	protocol string // "" for test
	tone     [][]byte
	muted    atomic.Bool
	accepted atomic.Int32
	quit     func()
}

func (h *musicStation) presenter(name string, mp3 []byte) *software {
	var created struct{ Password string }
	h.call("POST", h.api+"/presenters", fmt.Sprintf(`{"name": %q}`, name), &created)
	s := &software{musicStation: h, password: created.Password}
	for r := mpegaudio.NewReader(bytes.NewReader(mp3)); ; {
		_, frame, err := r.Next()
		if err != nil {
			return s
		}
		s.tone = append(s.tone, frame)
	}
}

func (s *software) launch() {
	var stopped atomic.Bool
	var running sync.WaitGroup
	s.quit = func() { stopped.Store(true); running.Wait() }
	s.Cleanup(s.quit)
	s.accepted.Store(0)
	mp3, err := codec.NewMP3(s.tone[0])
	assert.NoError(s, err)
	running.Go(func() {
		for ; !stopped.Load(); time.Sleep(2 * time.Second) {
			request := broadcast.Request{Key: s.password, Protocol: cmp.Or(s.protocol, "test")}
			session, err := s.node.RecordingParts().Publish(s.Context(), request)
			if err != nil {
				continue
			}
			s.accepted.Add(1)
			session.Announce(ingest.Announcement{Audio: true})
			p := ingest.Packet{Kind: media.Audio, Codec: mp3, Timescale: 44100, Arrival: time.Now()}
			for i := 0; session.Packet(p) == nil && !stopped.Load(); i++ {
				if i%8 == 0 {
					time.Sleep(media.TicksToDuration(8*1152, 44100))
				}
				frame := s.tone[i%len(s.tone)]
				if s.muted.Load() {
					frame = mp3.Silence()
				}
				p.Codec, p.Data, p.DTS, p.PTS, p.Arrival = nil, slices.Clone(frame), int64(i)*1152, int64(i)*1152, time.Now()
			}
			session.Close(broadcast.Lost)
		}
	})
}

const presenterTone = "-f lavfi -i sine=500:r=44100:d=1 -af volume=12dB -ac 2 -b:a 128k -f mp3 -"

//shoal:test norace
func TestSilentPresenter(t *testing.T) {
	tone := clips.Encode(t, presenterTone)
	runRadio(t, func(t *testing.T, r *radio) {
		h := newMusicStation(r, "Song")
		t.Setenv("PATH", filepath.Dir(r.ffmpeg))
		anna, ben := h.presenter("Anna", tone), h.presenter("Ben", tone)
		r.call("PUT", h.api+"/schedule", h.schedule(`"playlist": ""`, ""), nil)
		anna.launch()
		h.after(10, "presenter/Anna")
		anna.muted.Store(true)
		h.after(40, "presenter/Anna")
		h.equal(h.after(50, "schedule/Music").Refused, "[{Anna silent}]")
		h.equal(anna.accepted.Load(), "2") // she has reconnected, but is not heard
		anna.muted.Store(false)
		h.after(18, "presenter/Anna")

		anna.muted.Store(true)
		h.after(14, "presenter/Anna")
		ben.launch()
		h.after(1, "presenter/Ben")
	})
}

// With "Switch to the new encoder", two encoders with one password do not take turns.
func TestSharedPassword(t *testing.T) {
	tone := clips.Encode(t, presenterTone)
	runRadio(t, func(t *testing.T, r *radio) {
		h := newMusicStation(r)
		r.call("PUT", "/api/v1/videos/live/"+h.uuid, `{"takeover": 1}`, nil)
		first := h.presenter("Anna", tone)
		second := &software{musicStation: h, password: first.password, tone: first.tone}
		first.launch()
		h.after(3, "presenter/Anna")
		second.launch()
		h.after(70, "presenter/Anna")
		h.equal([]int32{first.accepted.Load(), second.accepted.Load()}, "[1 1]")
		second.quit()
		h.after(3, "presenter/Anna")
	})
}

func TestPresenterPriority(t *testing.T) {
	tone := clips.Encode(t, presenterTone)
	runRadio(t, func(t *testing.T, r *radio) {
		h := newMusicStation(r, "Song")
		anna, ben := h.presenter("Anna", tone), h.presenter("Ben", tone)
		episode, _ := r.newPlaylist("Episode")
		r.refuses("PUT", h.api+"/schedule", h.schedule(`"presenters": ["Bert"]`, ""), "not a presenter")
		r.call("PUT", h.api+"/schedule", h.schedule(fmt.Sprintf(`"presenters": ["ben"], "playlist": %q`, episode), ""), nil)
		r.refuses("POST", h.api+"/on-air/disconnect", "", "No presenter")
		anna.launch()
		h.after(3, "presenter/Anna")
		ben.launch()
		h.equal(h.after(3, "presenter/Anna").Refused, "[{Ben in_use}]")

		// With "Switch to the new encoder", the two do not take turns.
		r.call("PUT", "/api/v1/videos/live/"+h.uuid, `{"takeover": 1}`, nil)
		h.equal(h.after(12, "presenter/Ben").Refused, "[{Anna replaced} {Ben in_use}]")
		h.equal([]int32{anna.accepted.Load(), ben.accepted.Load()}, "[1 1]")
		ben.quit()
		h.after(3, "presenter/Anna")

		r.skipTo(tuesdayAt(18))
		h.equal(h.after(6, "schedule/Jazz/Episode").Refused[0], "{Anna overrun}")
		r.call("DELETE", h.api+"/on-air/refused", "", nil)
		h.after(4, "presenter/Anna") // she may stand in, until Ben comes
		r.call("PUT", "/api/v1/videos/live/"+h.uuid, `{"takeover": 0}`, nil)
		ben.launch()
		h.after(3, "presenter/Ben")
		r.call("DELETE", h.api+"/on-air/refused", "", nil)
		h.equal(h.after(3, "presenter/Ben").Refused, "[{Anna reserved}]")
		anna.quit()

		r.call("POST", h.api+"/on-air/disconnect", "", nil)
		h.equal(h.after(70, "schedule/Music").Refused[0], "{Ben disconnected}")
		ben.quit()
		h.after(60, "schedule/Music")
		ben.launch()
		h.after(1, "presenter/Ben")
	})
}
