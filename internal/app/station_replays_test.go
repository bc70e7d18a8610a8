package app_test

import (
	"encoding/xml"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/app/apptest"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
)

// TestStationPublishesOnlyShows starts with a station from an earlier release, which publishes its music.
func TestStationPublishesOnlyShows(t *testing.T) {
	runRadio(t, func(t *testing.T, r *radio) {
		at := func(hour int) time.Time { return time.Date(2027, time.March, 1, hour, 0, 0, 0, time.UTC) }
		r.skipTo(at(9))
		r.start()
		r.login()
		stream, _ := r.newStream("Harbor Radio", true)
		api := "/api/v1/shoal/lives/" + stream
		expect := func(method, path, body, want string) {
			t.Helper()
			if got := r.call(method, api+path, body, nil); !strings.Contains(got, want) {
				t.Errorf("%s %s = %s, want %s", method, path, got, want)
			}
		}
		r.refuses("POST", api+"/music-replays/withdraw", "", "not a radio station")
		expect("PUT", "/station", `{}`, `"publish":"shows"`)
		assert.NoError(r,
			r.node.RecordingParts().Settings.Set(t.Context(), media.LiveID(stream), "station", map[string]string{"codec": "mp3"}, true))
		expect("PUT", "/station", `{"name": "harbor"}`, `{"name":"harbor","codec":"mp3"}`)

		var anna struct{ Password string }
		r.call("POST", api+"/presenters", `{"name": "Anna"}`, &anna)
		music, _ := r.newPlaylist("Song 1", "Song 2")
		r.call("PUT", api+"/schedule", fmt.Sprintf(`{"timeZone": "UTC", "slots": [
			{"name": "Music", "days": [1], "start": "06:00", "end": "10:00", "playlist": %q},
			{"name": "Early", "days": [1], "start": "10:00", "end": "11:00", "show": true},
			{"name": "Absent", "days": [1], "start": "11:00", "end": "12:00", "show": true},
			{"name": "Late", "days": [1], "start": "12:00", "end": "13:00", "show": true}]}`, music), nil)
		r.call("POST", api+"/on-air", "", nil)
		time.Sleep(40 * time.Second)
		present := func(password string) {
			source := r.connect(password, false)
			source.play("Anna", 40*time.Second)
			source.Close(broadcast.Lost)
		}

		r.skipTo(at(10))
		present("Anna:" + anna.Password)
		expect("GET", "/music-replays", "", `"published":1`)
		expect("POST", "/music-replays/withdraw", "", `"published":0`)
		expect("GET", "/station", "", `"publish":"shows"`)
		r.refuses("DELETE", api+"/station", "", "would publish")
		r.skipTo(at(11))
		time.Sleep(40 * time.Second)
		// Anna comes late and leaves early.
		r.skipTo(at(12))
		time.Sleep(40 * time.Second)
		present("anna," + anna.Password)
		time.Sleep(140 * time.Second)
		r.call("POST", "/api/v1/shoal/studio/"+stream+"/end", "", nil)
		time.Sleep(5 * time.Second)

		var videos struct {
			Data []struct {
				Name     string
				Duration int
				Privacy  struct{ ID int }
			}
		}
		r.call("GET", "/api/v1/users/me/videos?isLive=false&sort=createdAt", "", &videos)
		var got []string
		for _, v := range videos.Data {
			if name, _, isReplay := strings.Cut(v.Name, " - "); isReplay {
				got = append(got, fmt.Sprint(name, " ", v.Privacy.ID))
				if name == "Late" && (v.Duration < 39 || v.Duration > 40) {
					t.Errorf("40 s of a presenter became an episode of %d s", v.Duration)
				}
			}
		}
		// The early show was cut by the clock while everything was published, so it starts with music.
		// The two minutes of music after Anna left are a replay of their own.
		want := []string{"Harbor Radio 3", "Early 3", "Harbor Radio 3", "Late 1", "Harbor Radio 3", "Harbor Radio 3"}
		if !slices.Equal(got, want) {
			t.Errorf("the replays and their privacy are %q, want %q", got, want)
		}
		expect("GET", "/listener-hours", "", `"months":[{"month":"2027-03","hours":0,"seconds":0,"peak":0,"estimated":false}]`)
	})
}

// TestEpisodesHoldNoMusic counts the frames of every published episode.
//
//shoal:test norace
func TestEpisodesHoldNoMusic(t *testing.T) {
	runRadio(t, func(t *testing.T, r *radio) {
		h := newMusicStation(r, "Song")
		story, _ := r.newPlaylist("Part 1", "Part 2")
		var anna struct{ Password string }
		r.call("POST", h.api+"/presenters", `{"name": "Anna"}`, &anna)
		r.call("PUT", h.api+"/schedule", h.schedule(fmt.Sprintf(`"playlist": %q`, story), ""), nil)
		h.after(3, "schedule/Music")
		present := func(title string, length time.Duration) *radioSource {
			source := r.connect(anna.Password, false)
			source.play(title, length)
			return source
		}

		r.skipTo(tuesdayAt(18))
		h.after(44, "schedule/Music/Song")
		present("Before dropout", 10*time.Second).Close(broadcast.Lost)
		time.Sleep(700 * time.Millisecond) // less than a segment of music
		present("Before long dropout", 10*time.Second).Close(broadcast.Lost)
		time.Sleep(100 * time.Second)
		source := present("Before stall", 35*time.Second)
		<-source.Done()
		source.Close(broadcast.Lost)
		h.after(1, "schedule/Music/Song")
		time.Sleep(125 * time.Second) // too long for a dropout
		r.powerCut(0)
		h.after(3, "schedule/Music/Song")
		source = present("Before power cut", 10*time.Second)
		time.Sleep(2 * time.Second) // the recorder writes what it has
		r.powerCut(time.Minute)
		source.Close(broadcast.Lost)
		h.after(3, "schedule/Music/Song")

		// A recorded show continues its episode after a power cut, until its slot ends.
		r.skipTo(tuesdayAt(18).AddDate(0, 0, 7))
		h.after(10, "schedule/Jazz/Part 1")
		r.powerCut(0)
		h.after(25, "schedule/Jazz/Part 2")
		r.skipTo(tuesdayAt(19).AddDate(0, 0, 7))
		h.after(3, "schedule/Music")

		var feed struct {
			Items []struct {
				Title       string `xml:"title"`
				Description string `xml:"description"`
				Enclosure   struct {
					URL string `xml:"url,attr"`
				} `xml:"enclosure"`
			} `xml:"channel>item"`
		}
		assert.NoError(r, xml.Unmarshal([]byte(r.call("GET", podcastFeed, "", nil)), &feed))
		var episodes []string
		var titles [][]string
		for _, item := range slices.Backward(feed.Items) {
			if !strings.HasPrefix(item.Title, "Part") {
				if strings.Contains(item.Description, "Song") {
					t.Errorf("an episode lists music: %s", item.Description)
				}
				file := r.call("GET", item.Enclosure.URL, "", nil)
				episodes, titles = append(episodes, file), append(titles, titlesIn(file))
			}
		}
		if h.equal(titles, "[[Part 1 Part 2] [Before dropout Before long dropout Before stall] [Before power cut] [Part 1 Part 2]]"); t.Failed() {
			return
		}
		var archive struct{ Data []struct{ Name string } }
		r.call("GET", "/api/v1/shoal/collections", "", &archive)
		h.equal(archive.Data[0].Name, "Jazz")
		// A source sends 8 frames every 209 ms, and the player drops a track's first and last frame.
		// A power cut loses the last second, which is not on the disk yet.
		for i, want := range []struct{ frames, mayLose int }{{2 * (95*8 - 2), 0}, {(47 + 47 + 167) * 8, 0}, {47 * 8, 39}} {
			if got := strings.Count(episodes[i], "<<"); got > want.frames || got < want.frames-want.mayLose {
				t.Errorf("%q has %d frames, want %d", titles[i], got, want.frames)
			}
		}
	})
}

// A node that is cut off plays on while a presenter is on the air at another. Here, a copy of the data
// directory stands in for the other node.
//
//shoal:test norace
func TestLateMusicStaysOutOfEpisode(t *testing.T) {
	runRadio(t, func(t *testing.T, r *radio) {
		h := newMusicStation(r, "Song")
		var anna struct{ Password string }
		r.call("POST", h.api+"/presenters", `{"name": "Anna"}`, &anna)
		r.skipTo(tuesdayAt(18))
		r.call("PUT", h.api+"/schedule", h.schedule(`"playlist": ""`, ""), nil)
		time.Sleep(5 * time.Second)
		synctest.Wait()
		other := t.TempDir()
		assert.NoError(r, os.CopyFS(other, os.DirFS(r.cfg.Data)))
		music, _ := r.node.RecordingParts().Lives.Get(media.LiveID(h.uuid))
		files := func(session string) string {
			dir, err := r.node.RecordingParts().Store.Recording(session)
			assert.NoError(r, err)
			return dir
		}
		cutOff := files(music.Session)
		time.Sleep(3 * time.Minute)
		r.stop()

		r.cfg = apptest.Config(t, "--data", other)
		r.start()
		h.after(3, "schedule/Music/Song")
		source := r.connect(anna.Password, false)
		source.play("Anna", 10*time.Second)
		source.Close(broadcast.Lost)
		h.after(3, "schedule/Music/Song")
		time.Sleep(125 * time.Second) // the episode waits for her to return
		dir, episode := files(music.Session), broadcast.NextSession(music.Session)
		r.stop()
		assert.NoError(r, os.RemoveAll(dir))
		assert.NoError(r, os.Rename(cutOff, dir))
		expect := func(want catalog.Privacy) {
			t.Helper()
			r.start()
			time.Sleep(time.Minute)
			if v, err := r.node.RecordingParts().Catalog.VideoOfRecording(t.Context(), episode); err != nil || v.Privacy != want {
				t.Errorf("the episode of %v has privacy %d (%v), want %d", v.Duration, v.Privacy, err, want)
			}
			r.stop()
		}
		expect(catalog.Public)

		// If music does get into the episode, it is withdrawn.
		caches, _ := filepath.Glob(filepath.Join(dir, "*.samples"))
		for _, cache := range append(caches, filepath.Join(dir, recording.HashCacheFile)) {
			_ = os.Remove(cache) // the episode has its own
		}
		assert.NoError(r, os.CopyFS(filepath.Join(filepath.Dir(dir), episode), os.DirFS(dir)))
		expect(catalog.Private)
	})
}
