package app_test

import (
	"encoding/csv"
	"encoding/xml"
	"errors"
	"fmt"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

const podcastFeed = "/feeds/podcast/videos.xml?videoChannelId=1"

// TestStationWeek runs a station in Berlin through the week in which the clocks go forward. It plays
// the minutes around every event and skips the hours in between. The node finds ffmpeg only while the
// presenter who sends AAC connects, so all MP3 must pass through.
func TestStationWeek(t *testing.T) {
	runRadio(t, func(t *testing.T, r *radio) {
		berlin, err := time.LoadLocation("Europe/Berlin")
		assert.NoError(r, err)
		const monday, tuesday, wednesday, thursday, friday, saturday, sunday = 22, 23, 24, 25, 26, 27, 28
		at := func(day, hour int) time.Time { return time.Date(2027, time.March, day, hour, 0, 0, 0, berlin) }
		// reach arrives at a time as if the clock had run all along.
		reach := func(t time.Time) {
			r.skipTo(t.Add(-5 * time.Second))
			time.Sleep(t.Sub(r.now()))
		}
		r.skipTo(at(monday, 9))
		r.start()
		r.login()

		stream, _ := r.newStream("Harbor Radio", true)
		api := "/api/v1/shoal/lives/" + stream
		onAir := func(want string) {
			t.Helper()
			var got struct{ Source, Name string }
			if r.call("GET", api+"/on-air", "", &got); strings.TrimSpace(got.Source+" "+got.Name) != want {
				t.Fatalf("%v: %+v is on the air, want %s", r.now().In(berlin), got, want)
			}
		}
		// Music raises the alert for a lost source only if it replaces a playlist or URL that failed.
		alerts := func(want bool) {
			t.Helper()
			if r.node.RecordingParts().Lives.HasSource(media.LiveID(stream)) == want {
				t.Errorf("%v: alert is %v", r.now().In(berlin), !want)
			}
		}
		r.call("PUT", api+"/station", `{"name": "/harbor.mp3", "publish": "all"}`, nil)
		var anna, ben struct{ ID, Password string }
		r.call("POST", api+"/presenters", `{"name": "Anna"}`, &anna)
		r.call("POST", api+"/presenters", `{"name": "Ben"}`, &ben)
		day, dayTracks := r.newPlaylist("Day 1", "Day 2", "Day 3", "Day 4")
		owls, _ := r.newPlaylist("Owls 1")
		_, later := r.newPlaylist("Owls 2")
		folk, folkTracks := r.newPlaylist("Folk 1")
		empty, _ := r.newPlaylist()
		schedule := func(more string) string {
			return fmt.Sprintf(`{"timeZone": "Europe/Berlin", "includePrivate": true, "slots": [
				{"name": "Daytime", "days": [1, 2, 3, 4, 5, 6, 7], "start": "06:00", "end": "18:00", "playlist": %q},
				{"name": "Drive time", "days": [1, 2, 3], "start": "18:00", "end": "19:00", "show": true},
				{"name": "Folk", "days": [4], "start": "18:00", "end": "20:00", "playlist": %q},
				{"name": "Late jazz", "days": [5], "start": "23:00", "end": "01:00", "show": true},
				{"name": "Night owls", "days": [7], "start": "01:00", "end": "04:00", "show": true, "playlist": %q}%s]}`, day, folk, owls, more)
		}
		r.refuses("POST", api+"/on-air", "", "Schedule a playlist or choose a fallback first")
		r.refuses("PUT", api+"/schedule", schedule(`, {"name": "News", "days": [6], "start": "00:30", "end": "02:00", "show": true}`),
			`"News" on Saturday overlap "Late jazz"`)
		r.refuses("PUT", api+"/schedule", schedule(`, {"name": "Pop", "days": [6], "start": "20:00", "end": "21:00", "playlist": "`+empty+`"}`),
			`playlist of "Pop" is empty`)
		r.call("PUT", api+"/schedule", schedule(""), nil)
		r.call("PUT", "/api/v1/videos/"+later[0], `{"privacy": 3}`, nil)
		r.call("POST", "/api/v1/video-playlists/"+owls+"/videos", `{"videoId": "`+later[0]+`"}`, nil)
		r.call("POST", api+"/on-air", "", nil)
		time.Sleep(7 * time.Second)
		onAir("schedule Daytime")
		if got := r.call("GET", "/listen/Harbor.mp3.m3u", "", nil); got != "http://example.com/listen/harbor.mp3\r\n" {
			t.Errorf("the playlist is %q", got)
		}
		connected := r.listen("/listen/harbor")
		time.Sleep(30 * time.Second)

		for _, day := range []int{monday, tuesday, wednesday} {
			reach(at(day, 18))
			assert.NoError(r, r.node.SetTitle(t.Context(), anna.Password, "only cued"))
			source := r.connect(anna.Password, false)
			time.Sleep(900 * time.Millisecond) // her encoder is slow to start
			source.play(fmt.Sprint("Anna ", day), 35*time.Second)
			onAir("presenter Anna")
			switch day {
			case tuesday: // her connection stalls
				<-source.Done()
				source.Close(broadcast.Lost)
				time.Sleep(6 * time.Second)
				onAir("schedule Daytime")
				alerts(false)
				source = r.connect(anna.Password, false)
			case wednesday:
				if !connected() {
					t.Fatal("the listener was disconnected")
				}
				source.send(fmt.Sprint("Anna ", day), time.Minute, 1) // the log may lose its last minute
				time.Sleep(time.Second)                               // the listener gets the last of it
				r.powerCut(10 * time.Minute)
				source.Close(broadcast.Lost)
				time.Sleep(7 * time.Second)
				connected = r.listen("/listen/harbor")
				time.Sleep(time.Second)
				source = r.connect(anna.Password, false)
			}
			r.skipTo(at(day, 19).Add(-12 * time.Second))
			source.play("=Anna's last", 12*time.Second)
			source.Close(broadcast.Lost)
			time.Sleep(35 * time.Second)
			alerts(false)
		}

		// A file is lost, another is damaged, and then a playlist becomes empty.
		problem := func(want string) {
			t.Helper()
			var setting struct{ Status []struct{ Error string } }
			if r.call("GET", api+"/schedule", "", &setting); !strings.HasPrefix(setting.Status[0].Error, want) {
				t.Errorf("the schedule's status is %+v, want %s", setting.Status, want)
			}
		}
		lost, err := r.node.RecordingParts().Catalog.Video(t.Context(), dayTracks[1])
		assert.NoError(r, errors.Join(err, r.node.RecordingParts().Store.EraseRecording(lost.Recordings[0].Session)))
		reach(at(thursday, 12))
		time.Sleep(time.Minute)
		problem(`"Day 2" cannot be read and was skipped`)
		r.call("DELETE", "/api/v1/videos/"+dayTracks[1], "", nil)
		r.damage(dayTracks[2])
		time.Sleep(time.Minute)
		problem(`"Day 3" cannot be read and was skipped`)
		r.call("DELETE", "/api/v1/videos/"+dayTracks[2], "", nil)
		r.call("DELETE", "/api/v1/videos/"+folkTracks[0], "", nil)
		reach(at(thursday, 18))
		time.Sleep(21 * time.Second)
		problem(`"Folk": its playlist has nothing that can be played`)
		onAir("schedule Daytime")
		alerts(true)

		reach(at(friday, 23))
		source := r.connectAAC(ben.Password, 35*time.Second)
		source.play("Ben 1", 15*time.Second)
		source.play("Ben 2", 20*time.Second)
		r.call("DELETE", api+"/presenters/"+ben.ID, "", nil)
		<-source.Done()
		source.Close(broadcast.Lost)
		if _, err := r.node.RecordingParts().Publish(t.Context(), broadcast.Request{Key: ben.Password}); !errors.Is(err, broadcast.ErrUnknownKey) {
			t.Errorf("with a revoked password: %v", err)
		}
		time.Sleep(7 * time.Second)
		reach(at(saturday, 1))
		time.Sleep(35 * time.Second)

		reach(at(sunday, 1))
		time.Sleep(33 * time.Second)
		r.skipTo(at(sunday, 1).Add(2*time.Hour - 3*time.Second)) // three hours by the clock
		time.Sleep(time.Second)
		onAir("schedule Night owls")
		time.Sleep(10 * time.Second)
		onAir("schedule Daytime")

		r.mu.Lock()
		heard, maxLag, silence := slices.Clone(r.heard), r.maxLag, r.silence
		r.mu.Unlock()
		// A receiver starts with 6 s in its buffer.
		if !connected() || maxLag > 0 || silence > time.Second {
			t.Errorf("connected: %v; the listener's buffer was empty for %v, and it got %v of silence", connected(), maxLag, silence)
		}
		r.checkLog(api, heard)
		r.checkEpisodes(map[string][]string{
			"Drive time - 2027-03-22 18:00": {"Anna 22", "=Anna's last"},
			"Drive time - 2027-03-23 18:00": {"Anna 23", "=Anna's last"},
			"Drive time - 2027-03-24 18:00": {"Anna 24", "=Anna's last"},
			"Late jazz - 2027-03-26 23:00":  {"Ben 1", "Ben 2"},
			"Night owls - 2027-03-28 01:00": {"Owls 1", "Owls 2"},
		})

		var replays struct{ Data []struct{ UUID, Name string } }
		r.call("GET", "/api/v1/videos?isLive=false&search=Harbor", "", &replays)
		r.call("PUT", "/api/v1/videos/"+replays.Data[0].UUID, `{"name": "Surprise guest"}`, nil)
		if !strings.Contains(r.call("GET", podcastFeed, "", nil), "Surprise guest") {
			t.Errorf("%q did not become an episode when it was renamed", replays.Data[0].Name)
		}
	})
}

// The parts of a split replay are videos of their own, which may be private.
func TestFallbackOmitsSplitParts(t *testing.T) {
	runRadio(t, func(t *testing.T, r *radio) {
		r.skipTo(time.Date(2027, time.March, 1, 0, 0, 0, 0, time.UTC))
		r.start()
		r.login()
		replay, key := r.newStream("Two codecs", false)
		source := r.connect(key, false)
		source.send("kept", 8*time.Second, 1)
		source.Close(broadcast.Lost)
		source = r.connect(key, true)
		source.send("split off", 4*time.Second, 1)
		source.Close(broadcast.CleanStop)
		time.Sleep(5 * time.Second)
		if list := r.call("GET", "/api/v1/users/me/videos", "", nil); !strings.Contains(list, "Two codecs (AAC)") {
			t.Fatalf("the replay was not split: %s", list)
		}

		stream, _ := r.newStream("Radio", true)
		api := "/api/v1/shoal/lives/" + stream
		r.call("PUT", api+"/fallback", `{"video": "`+replay+`"}`, nil)
		r.call("POST", api+"/on-air", "", nil)
		time.Sleep(20 * time.Second)
		var heard strings.Builder
		s, _ := r.node.RecordingParts().Lives.Hub.Stream(media.LiveID(stream))
		for _, segment := range s.Window(media.Main).Retained() {
			for _, part := range segment.Parts {
				for _, chunk := range part.Chunks {
					heard.Write(chunk.Data)
				}
			}
		}
		if got := titlesIn(heard.String()); !slices.Equal(got, []string{"kept"}) {
			t.Errorf("the fallback played %q", got)
		}
	})
}

func (r *radio) checkLog(api string, heard []string) {
	export := func(query string) [][]string {
		rows, err := csv.NewReader(strings.NewReader(r.call("GET", api+"/plays.csv"+query, "", nil))).ReadAll()
		assert.NoError(r, err)
		return rows[1:]
	}
	var logged []string
	for _, row := range export("") {
		if title := row[2]; title != "" {
			logged = append(logged, strings.TrimPrefix(title, "'"))
		}
	}
	if logged = slices.Compact(logged); !slices.Equal(logged, heard) {
		r.Errorf("the log has\n%q\nbut the listener heard\n%q", logged, heard)
	}
	for query, want := range map[string]string{
		"?to=2027-03-22":   "2027-03-22 18:59:48,UTC+01:00,'=Anna's last,presenter,Anna,1",
		"?from=2027-03-28": "2027-03-28 01:00:00,UTC+01:00,Owls 1,schedule,Night owls,1,,Owls 1,,,20",
		"?to=2027-03-28":   "2027-03-28 04:00:00,UTC+02:00,Day",
	} {
		rows := export(query)
		if !slices.ContainsFunc(rows, func(row []string) bool { return strings.HasPrefix(strings.Join(row, ","), want) }) {
			r.Errorf("%s lacks %s: %q", query, want, rows)
		}
	}
}

// checkEpisodes expects each show once in the podcast, with its titles in the audio and as chapters.
func (r *radio) checkEpisodes(want map[string][]string) {
	var feed struct {
		Items []struct {
			Title     string `xml:"title"`
			Link      string `xml:"link"`
			Enclosure struct {
				URL string `xml:"url,attr"`
			} `xml:"enclosure"`
		} `xml:"channel>item"`
	}
	assert.NoError(r, xml.Unmarshal([]byte(r.call("GET", podcastFeed, "", nil)), &feed))
	for _, item := range feed.Items {
		titles, ok := want[item.Title]
		if delete(want, item.Title); !ok {
			if strings.Contains(item.Title, " - 2027") { // such as the time between shows
				r.Errorf("unexpected episode %q", item.Title)
			}
			continue
		}
		enclosure, err := url.Parse(item.Enclosure.URL)
		assert.NoError(r, err)
		v, err := r.node.RecordingParts().Catalog.Video(r.Context(), item.Link[strings.LastIndex(item.Link, "/")+1:])
		assert.NoError(r, err)
		var chapters []string
		for _, c := range v.Chapters() {
			chapters = append(chapters, c.Title)
		}
		file := r.call("GET", enclosure.RequestURI(), "", nil)
		decoder := exec.CommandContext(r.Context(), r.ffmpeg, strings.Fields("-v error -xerror -i - -ac 1 -ar 1000 -f s8 -")...)
		decoder.Stdin = strings.NewReader(file)
		if pcm, err := decoder.Output(); err != nil || (time.Duration(len(pcm))*time.Millisecond-v.Duration).Abs() > time.Second {
			r.Errorf("%s plays for %d ms, want %v: %v", item.Title, len(pcm), v.Duration, err)
		}
		for what, got := range map[string][]string{"audio": titlesIn(file), "chapters": chapters} {
			if got = slices.DeleteFunc(got, func(title string) bool { return strings.HasPrefix(title, "Day ") }); !slices.Equal(got, titles) {
				r.Errorf("%s has the %s %q, want %q\n%s", item.Title, what, got, titles, v.Description)
			}
		}
	}
	for name := range want {
		r.Errorf("the podcast lacks %q", name)
	}
}
