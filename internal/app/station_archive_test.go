package app_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"

	"shoal/ingest"
	"shoal/internal/catalog/stations"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/media/mpegaudio"
	"shoal/internal/storage/timeline"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
)

// Each source in these tests sends a tone of its own, in Hz.
const musicHz, beforeHz, afterHz = 500, 1000, 2000

func mp3Tone(t *testing.T, hz int) (frames [][]byte) {
	file := clips.Encode(t, fmt.Sprintf("-f lavfi -i sine=%d:r=44100:d=30 -ac 2 -b:a 32k -reservoir 0 -write_xing 0 -f mp3 -", hz))
	for r := mpegaudio.NewReader(bytes.NewReader(file)); ; {
		_, frame, err := r.Next()
		if err != nil {
			return frames
		}
		frames = append(frames, slices.Clone(frame))
	}
}

func aacTone(t *testing.T, hz int) (frames [][]byte) {
	var packets mpeg4audio.ADTSPackets
	assert.NoError(t, packets.Unmarshal(clips.Encode(t, fmt.Sprintf("-f lavfi -i sine=%d:r=48000:d=12 -ac 2 -b:a 48k -f adts -", hz))))
	for _, p := range packets {
		frames = append(frames, p.AU)
	}
	return frames
}

// sendTone sends frames in real time, and then disconnects.
func (s *radioSource) sendTone(frames [][]byte, seconds int64, end broadcast.DisconnectReason) {
	for i, frame := range frames[:seconds*s.rate/s.samples] {
		if i%8 == 0 {
			time.Sleep(media.TicksToDuration(8*s.samples, uint32(s.rate)))
		}
		packet := ingest.Packet{Kind: media.Audio, Timescale: uint32(s.rate), DTS: s.ticks, PTS: s.ticks, Arrival: time.Now()}
		packet.Data = slices.Clone(frame)
		assert.NoError(s.radio, s.Packet(packet))
		s.ticks += s.samples
	}
	s.Close(end)
}

// heardTone is a tone in a decoded file.
type heardTone struct {
	hz      int
	seconds float64
}

// decodeTones decodes a file with ffmpeg, and finds its tones by counting zero crossings.
func (r *radio) decodeTones(file string) (tones []heardTone) {
	const rate, window = 16000, 1600
	path := filepath.Join(r.TempDir(), "download")
	assert.NoError(r, os.WriteFile(path, []byte(file), 0o600))
	var complaints strings.Builder
	ffmpeg := exec.Command(r.ffmpeg, "-v", "error", "-i", path, "-ac", "1", "-ar", fmt.Sprint(rate), "-f", "s16le", "-")
	ffmpeg.Stderr = &complaints
	pcm, err := ffmpeg.Output()
	if complaints.Len() > 0 {
		r.Fatalf("ffmpeg: %s", &complaints)
	}
	assert.NoError(r, err)
	for samples := range slices.Chunk(pcm, 2*window) {
		crossings, wasNegative := 0, false
		for sample := range slices.Chunk(samples, 2) {
			isNegative := int16(binary.LittleEndian.Uint16(sample)) < 0
			if isNegative != wasNegative {
				crossings++
			}
			wasNegative = isNegative
		}
		for _, hz := range []int{musicHz, beforeHz, afterHz} {
			if math.Abs(float64(crossings*rate/window/2-hz)) > 25 {
				continue // another tone, or a join
			}
			if len(tones) == 0 || tones[len(tones)-1].hz != hz {
				tones = append(tones, heardTone{hz: hz})
			}
			tones[len(tones)-1].seconds += float64(window) / rate
		}
	}
	return tones
}

// expectTones downloads a file. A tone's length may be off by a segment, or by 3 % for the joins between tracks.
func (r *radio) expectTones(what, path string, want ...heardTone) {
	r.Helper()
	got := r.decodeTones(r.call("GET", path, "", nil))
	isClose := func(a, b heardTone) bool {
		return a.hz == b.hz && math.Abs(a.seconds-b.seconds) <= max(2.2, b.seconds*0.03)
	}
	if !slices.EqualFunc(got, want, isClose) {
		r.Errorf("%s has the tones %v, want %v", what, got, want)
	}
}

type archiveRange struct {
	Files []struct {
		Bytes     int
		Extension string
	}
	Gaps []struct {
		Start, End time.Time
		Reason     string
	}
	Trimmed int
}

func rangeQuery(from, to time.Time) string {
	return "?" + url.Values{"from": {from.UTC().Format(time.RFC3339Nano)}, "to": {to.UTC().Format(time.RFC3339Nano)}}.Encode()
}

// expectGap expects a range to have only the given gap.
func (h *musicStation) expectGap(query, reason string, start time.Time, length time.Duration) {
	h.Helper()
	var got archiveRange
	h.call("GET", h.api+"/archive/range"+query, "", &got)
	if len(got.Gaps) != 1 {
		h.Fatalf("the gaps are %v, want one of %v at %v", got.Gaps, length, start)
	}
	gap := got.Gaps[0]
	if gap.Reason != reason || gap.Start.Sub(start).Abs() > 3*time.Second || (gap.End.Sub(gap.Start)-length).Abs() > 4*time.Second {
		h.Errorf("the gap is %v, want %v %s at %v", gap, length, reason, start)
	}
}

// asGuest returns the status of a request without a login.
func (r *radio) asGuest(method, path string) int {
	defer func(token string) { r.token = token }(r.token)
	r.token = ""
	return r.request(method, path, "application/json", `{"title": "Stolen"}`).Code
}

type ownVideo struct {
	UUID, Name string
	Privacy    struct{ ID int }
}

func (r *radio) replaysNamed(prefix string) []ownVideo {
	var videos struct{ Data []ownVideo }
	r.call("GET", "/api/v1/users/me/videos?isLive=false&sort=createdAt&count=100", "", &videos)
	return slices.DeleteFunc(videos.Data, func(v ownVideo) bool { return !strings.HasPrefix(v.Name, prefix) })
}

func publicAudio(video string) string { return "/static/web-videos/" + video + "-audio.mp3" }

// TestStationArchive runs on a node whose files are dated 27 years before its sessions, as after a corrected clock.
//
//shoal:test norace
func TestStationArchive(t *testing.T) {
	music, before, after := mp3Tone(t, musicHz), mp3Tone(t, beforeHz), mp3Tone(t, afterHz)
	runRadio(t, func(t *testing.T, r *radio) {
		h := newMusicStation(r)
		track, key := r.newStream("Song", false)
		r.connect(key, false).sendTone(music, 29, broadcast.CleanStop)
		time.Sleep(time.Second)
		r.call("POST", "/api/v1/video-playlists/"+h.music+"/videos", `{"videoId": "`+track+`"}`, nil)
		var anna struct{ Password string }
		r.call("POST", h.api+"/presenters", `{"name": "Anna"}`, &anna)
		r.skipTo(tuesdayAt(18))
		time.Sleep(5 * time.Second)
		r.call("PUT", h.api+"/schedule", h.schedule(`"playlist": ""`, ""), nil)
		start := r.now()
		at := func(seconds time.Duration) time.Time { return start.Add(seconds * time.Second) }

		// Anna drops out once for 20 s, and then for good. Later, the node is off for a minute.
		time.Sleep(10 * time.Second)
		r.connect(anna.Password, false).sendTone(before, 20, broadcast.Lost)
		time.Sleep(20 * time.Second)
		r.connect(anna.Password, false).sendTone(after, 20, broadcast.Lost)
		show := rangeQuery(at(20), at(60))
		r.expectTones("the running show", h.api+"/archive/download"+show,
			heardTone{beforeHz, 10}, heardTone{musicHz, 20}, heardTone{afterHz, 10})
		time.Sleep(140 * time.Second)
		r.stop()
		time.Sleep(time.Minute)
		r.start()
		time.Sleep(40 * time.Second)

		all := rangeQuery(start, at(290))
		whole := []heardTone{{musicHz, 10}, {beforeHz, 20}, {musicHz, 20}, {afterHz, 20}, {musicHz, 160}}
		r.expectTones("the archive", h.api+"/archive/download"+all, whole...)
		h.expectGap(all, "unrecorded", at(210), time.Minute)
		h.checkTimelineGaps(at)
		episode := r.replaysNamed("Jazz")[0].UUID
		r.expectTones("the show's episode", publicAudio(episode), heardTone{beforeHz, 20}, heardTone{afterHz, 20})

		// The music of the dropouts is a private replay, like that before and after the show.
		var kept struct{ KeptSeconds int }
		if r.call("GET", h.api+"/music-replays", "", &kept); kept.KeptSeconds < 150 {
			t.Errorf("%d s of music have a replay, want those of both dropouts too", kept.KeptSeconds)
		}
		for _, v := range r.replaysNamed("Harbor Radio") {
			if status := r.asGuest("GET", publicAudio(v.UUID)); v.Privacy.ID != 3 || status < 400 {
				t.Errorf("%s has the privacy %d, and a guest gets status %d", v.Name, v.Privacy.ID, status)
			}
		}
		for _, route := range []string{"GET ", "GET /space", "GET /range" + all, "GET /download" + all, "POST /episodes" + all} {
			method, path, _ := strings.Cut(route, " ")
			if status := r.asGuest(method, h.api+"/archive"+path); status != http.StatusUnauthorized {
				t.Errorf("a guest gets status %d for %s", status, route)
			}
		}
		r.refuses("GET", h.api+"/archive/range"+rangeQuery(at(5), start), "", "must be after the start")
		r.refuses("GET", h.api+"/archive/download"+rangeQuery(at(220), at(260)), "", "nothing from this time")

		h.checkEpisodeOfRange(episode, rangeQuery(at(4), at(60)))
		r.expectTones("the archive", h.api+"/archive/download"+rangeQuery(start, at(50)), heardTone{musicHz, 30})
		h.expectGap(rangeQuery(start, at(48)), "deleted", at(10), 20*time.Second)
	})
}

// checkTimelineGaps expects that the dropouts of TestStationArchive do not count as gaps.
func (h *musicStation) checkTimelineGaps(at func(seconds time.Duration) time.Time) {
	var got struct{ Gaps, Dropouts []timeline.Period }
	h.call("GET", h.api+"/timeline", "", &got)
	startsAt := func(p timeline.Period, seconds time.Duration) bool {
		return p.Start.Sub(at(seconds)).Abs() <= 3*time.Second
	}
	if !slices.EqualFunc(got.Dropouts, []time.Duration{30, 70}, startsAt) || len(got.Gaps) > 0 {
		h.Errorf("the timeline from %v has %+v", at(0), got)
	}
}

// checkEpisodeOfRange creates an episode from the first 40 s of a show and some music before it, and withdraws the show.
func (h *musicStation) checkEpisodeOfRange(show, query string) {
	trim := func(startSeconds int) {
		h.call("PUT", "/api/v1/shoal/videos/"+show+"/trim", fmt.Sprintf(`{"start": %d, "end": 0}`, startSeconds*1000), nil)
	}
	trim(10)
	var created struct{ Video string }
	h.call("POST", h.api+"/archive/episodes"+query, `{"title": "Best of"}`, &created)
	time.Sleep(2 * time.Second)
	publish := func() { h.call("PUT", "/api/v1/videos/"+created.Video, `{"privacy": 1}`, nil) }
	expectPublic := func(when string, want bool) {
		h.Helper()
		isInFeed := strings.Contains(h.call("GET", podcastFeed, "", nil), "<title>Best of<")
		if status := h.asGuest("GET", publicAudio(created.Video)); (status == http.StatusOK) != want || isInFeed != want {
			h.Errorf("%s, a guest gets status %d for the new episode, and it is in the feed: %v", when, status, isInFeed)
		}
	}
	expectPublic("at first", false)
	for path, want := range map[string]bool{
		"/api/v1/shoal/tracks":                      true,
		"/api/v1/shoal/tracks?playlist=none":        false, // which is cleared to delete unused music
		"/api/v1/users/me/videos?exceptTracks=true": true,
	} {
		if strings.Contains(h.call("GET", path, "", nil), created.Video) != want {
			h.Errorf("%s should list the new episode: %v", path, want)
		}
	}
	publish()
	expectPublic("once published", true)
	h.expectTones("the new episode", publicAudio(created.Video),
		heardTone{musicHz, 6}, heardTone{beforeHz, 10}, heardTone{musicHz, 20}, heardTone{afterHz, 10})
	h.expectTones("the archive of a trimmed show", h.api+"/archive/download"+query,
		heardTone{musicHz, 6}, heardTone{beforeHz, 20}, heardTone{musicHz, 20}, heardTone{afterHz, 10})

	trim(6)
	expectPublic("after the show got its start back", true)
	trim(14)
	expectPublic("after the show was trimmed further", false)
	publish()
	if got := h.lossesOf("DELETE", "/api/v1/videos/"+show, ""); got != "publication: Best of" {
		h.Errorf("deleting the show asks about %q", got)
	}
	h.call("DELETE", "/api/v1/videos/"+show, "", nil)
	expectPublic("after the show was deleted", false)
}

// A station's format can change between broadcasts. AAC comes as an ordinary MP4.
func TestStationArchiveOfTwoFormats(t *testing.T) {
	before, after, music := aacTone(t, beforeHz), aacTone(t, afterHz), mp3Tone(t, musicHz)
	runRadio(t, func(t *testing.T, r *radio) {
		h := newMusicStation(r)
		var anna struct{ Password string }
		r.call("POST", h.api+"/presenters", `{"name": "Anna"}`, &anna)
		start := r.now()
		for i, tone := range [][][]byte{before, after, music} {
			r.connect(anna.Password, i < 2).sendTone(tone, 10, broadcast.CleanStop)
			r.request("POST", "/api/v1/shoal/studio/"+h.uuid+"/end", "application/json", "")
			time.Sleep(20 * time.Second)
		}
		// An edit of the timeline replaces the first two recordings by three others.
		var unedited timeline.Timeline
		r.call("GET", h.api+"/timeline", "", &unedited)
		part := fmt.Sprintf(`{"start": %q, "end": %q}`,
			start.Add(4*time.Second).Format(time.RFC3339), start.Add(36*time.Second).Format(time.RFC3339))
		r.call("POST", h.api+"/timeline/edit", fmt.Sprintf(`{"version": %q, "parts": [%s]}`, unedited.Version, part), nil)
		time.Sleep(10 * time.Second)
		h.equal(len(r.replaysNamed("Harbor Radio")), "4")

		all := rangeQuery(start, r.now())
		var got archiveRange
		r.call("GET", h.api+"/archive/range"+all, "", &got)
		if len(got.Files) != 2 || got.Files[0].Extension != ".m4a" || got.Files[1].Extension != ".mp3" || len(got.Gaps) != 3 {
			t.Fatalf("the range is %+v, want two files and three gaps", got)
		}
		m4a := r.call("GET", h.api+"/archive/download"+all, "", nil)
		if len(m4a) != got.Files[0].Bytes || strings.Contains(m4a, "moof") {
			t.Errorf("the MP4 is fragmented, or has %d bytes instead of %d", len(m4a), got.Files[0].Bytes)
		}
		r.expectTones("the first file", h.api+"/archive/download"+all, heardTone{beforeHz, 10}, heardTone{afterHz, 10})
		r.expectTones("the second file", h.api+"/archive/download"+all+"&file=1", heardTone{musicHz, 10})
		r.refuses("POST", h.api+"/archive/episodes"+all, `{"title": "Both"}`, "cannot be joined")

		var created struct{ Video string }
		aac := rangeQuery(start.Add(4*time.Second), start.Add(50*time.Second))
		r.call("POST", h.api+"/archive/episodes"+aac, `{"title": "AAC"}`, &created)
		time.Sleep(2 * time.Second)
		r.expectTones("the episode", "/api/v1/shoal/videos/"+created.Video+"/download", heardTone{beforeHz, 6}, heardTone{afterHz, 10})
	})
}

// TestEditedMusicStaysMusic cuts four recordings anew, of which the owner has made the last two episodes.
func TestEditedMusicStaysMusic(t *testing.T) {
	music := mp3Tone(t, musicHz)
	runRadio(t, func(t *testing.T, r *radio) {
		h := newMusicStation(r)
		var anna struct{ Password string }
		r.call("POST", h.api+"/presenters", `{"name": "Anna"}`, &anna)
		for range 4 {
			r.connect(anna.Password, false).sendTone(music, 24, broadcast.CleanStop)
			r.request("POST", "/api/v1/shoal/studio/"+h.uuid+"/end", "application/json", "")
			time.Sleep(20 * time.Second)
		}
		room := &talkRoom{radio: r, uuid: h.uuid}
		old := room.timeline().Parts
		r.call("PUT", "/api/v1/videos/"+old[2].Video, `{"name": "Election night"}`, nil)
		r.call("PUT", "/api/v1/videos/"+old[3].Video, `{"privacy": 1}`, nil)
		part := func(first int, from time.Duration, last int, to time.Duration) timeline.WantedPart {
			return timeline.WantedPart{Start: old[first].Start.Add(from * time.Second), End: old[last].Start.Add(to * time.Second)}
		}
		interview := part(0, 8, 0, 16)
		interview.Title = "Interview"
		room.edit(interview, part(1, 8, 2, 4), part(3, 8, 3, 24))
		parts := room.edit(part(0, 0, 0, 4)) // a second edit of the same music
		const want = "music music episode music music episode episode episode episode"
		if len(parts) != len(strings.Fields(want)) {
			t.Fatalf("the parts are %+v", parts)
		}

		contents, err := r.node.Stations().Replays(t.Context())
		assert.NoError(t, err)
		var got []string
		for _, p := range parts {
			got = append(got, map[stations.Content]string{stations.Music: "music", stations.Episode: "episode"}[contents[p.Video].Content])
		}
		h.equal(strings.Join(got, " "), want)

		// A station that begins to publish only its shows withdraws edited music too.
		r.call("PUT", h.api+"/station", `{"name": "harbor", "publish": "all"}`, nil)
		before, err := r.node.Stations().PublishedMusic(t.Context(), media.LiveID(h.uuid))
		assert.NoError(t, err)
		r.call("PUT", "/api/v1/videos/"+parts[4].Video, `{"privacy": 1}`, nil)
		after, err := r.node.Stations().PublishedMusic(t.Context(), media.LiveID(h.uuid))
		assert.NoError(t, err)
		h.equal(len(after)-len(before), "1")
	})
}
