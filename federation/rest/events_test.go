package rest

import (
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	ics "github.com/arran4/golang-ical"

	"shoal/internal/catalog"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/live/broadcast"
	"shoal/internal/sys/recurrence"
)

func startingAt(times ...time.Time) map[string]any {
	schedules := []map[string]any{}
	for _, t := range times {
		schedules = append(schedules, map[string]any{"startAt": t})
	}
	return map[string]any{"schedules": schedules}
}

func TestSchedules(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	soon := time.Now().Add(time.Hour).UTC().Truncate(time.Second)
	later, text := soon.Add(24*time.Hour), soon.Format(time.RFC3339)
	body, kind := form(t, [][2]string{ // as PeerTube's web client sends it
		{"name", "Tonight"},
		{"channelId", strconv.FormatInt(s.channel("alice"), 10)},
		{"schedules[0][startAt]", soon.In(time.FixedZone("", 7200)).Format("2006-01-02T15:04:05.000Z07:00")},
	}, nil)
	tonight := s.do("alice", "POST", "/api/v1/videos/live", body, kind).want(200).at("video.uuid").(string)
	tomorrow, unscheduled := s.createStream("bob"), s.createStream("bob")
	private := s.createStream("bob", func(n *catalog.NewLive) { n.Privacy = catalog.Private })
	remote := s.addRemoteVideo("1", func(v *catalog.Video) {
		v.IsLive, v.State, v.Remote.Schedules = true, catalog.WaitingForLive, []time.Time{later, {}}
	})
	s.do("bob", "PUT", "/api/v1/videos/live/"+tomorrow.UUID, startingAt(later, soon.Add(-48*time.Hour))).want(204)
	s.do("bob", "PUT", "/api/v1/videos/live/"+private.UUID, startingAt(soon)).want(204)

	s.do("", "GET", "/api/v1/videos/live/"+tonight, nil).want(200).wantFields("schedules.0.startAt", text)
	s.do("", "GET", "/api/v1/videos/"+tonight, nil).want(200).wantFields("liveSchedules.0.startAt", text)
	s.do("", "GET", "/api/v1/shoal/lives/"+remote.UUID, nil).want(200).wantFields("scheduledAt", later.Format(time.RFC3339))
	s.do("", "GET", "/api/v1/videos", nil).want(200).wantFields("total", 0)
	s.do("", "GET", "/api/v1/videos?includeScheduledLive=true", nil).want(200).wantFields("total", 3)
	s.do("", "GET", "/api/v1/search/videos?search=tonight&includeScheduledLive=true", nil).want(200).wantFields(
		"total", 1, "data.0.state.id", 4, "data.0.liveSchedules.0.startAt", text)
	s.do("", "GET", "/api/v1/shoal/upcoming", nil).want(200).wantFields("lives.0.uuid", tonight, "lives.0.scheduledAt", text,
		"lives.1.uuid", tomorrow.UUID, "lives.1.scheduledAt", later.Format(time.RFC3339), "lives.2.uuid", unscheduled.UUID, "lives.3", nil)
	s.do("", "GET", "/api/v1/shoal/upcoming?channel=alice_channel", nil).want(200).wantFields("lives.0.uuid", tonight, "lives.1", nil)

	calendar := func(uuid string) string { return "/api/v1/shoal/lives/" + uuid + "/calendar.ics" }
	s.do("", "GET", calendar(private.UUID), nil).want(http.StatusUnauthorized)
	s.do("alice", "GET", calendar(private.UUID), nil).want(http.StatusForbidden)
	s.do("bob", "GET", calendar(private.UUID), nil).want(200)
	s.do("", "GET", calendar(unscheduled.UUID), nil).want(http.StatusNotFound)

	path := "/api/v1/videos/live/" + tonight
	for _, bad := range []any{"soon", []any{map[string]any{}}, []any{map[string]any{"startAt": "tonight"}}, []any{map[string]any{"startAt": "1800-01-01T00:00:00Z"}}} {
		s.do("alice", "PUT", path, map[string]any{"schedules": bad}).want(http.StatusBadRequest)
	}
	s.do("alice", "PUT", path, startingAt(make([]time.Time, catalog.MaxSchedules+1)...)).wantInvalid("schedules")
	s.do("alice", "PUT", path, map[string]any{"takeover": 1}).want(204)
	s.do("", "GET", path, nil).want(200).wantFields("schedules.0.startAt", text)
	s.do("alice", "PUT", path, map[string]any{"schedules": nil}).want(204)
	s.do("", "GET", path, nil).want(200).wantFields("schedules.0", nil)
}

func FuzzCalendar(f *testing.F) {
	f.Add("Brass; strings, \\n and more", "One\r\nEND:VEVENT\rBEGIN:VALARM\x00\n"+strings.Repeat("é🎺", 60))
	f.Fuzz(func(t *testing.T, name, description string) {
		if !utf8.ValidString(name) || !utf8.ValidString(description) || strings.TrimSpace(calendarText(name)) == "" {
			t.Skip()
		}
		file := string(buildCalendar(&catalog.Video{UUID: "id", Name: name, Description: description}, []recurrence.Period{{Start: time.Unix(1e9, 0), End: time.Unix(2e9, 0)}}, "https://live.example/w/id"))
		for line := range strings.SplitSeq(file, "\r\n") {
			if len(line) > 75 || strings.ContainsAny(line, "\r\n\x00") || !utf8.ValidString(line) {
				t.Fatalf("invalid line %q", line)
			}
		}
		parsed, err := ics.ParseCalendar(strings.NewReader(file))
		if err != nil || len(parsed.Events()) != 1 || strings.Count(file, "\nBEGIN:") != 1 {
			t.Fatalf("%v in\n%s", err, file)
		}
		if got := parsed.Events()[0].GetProperty(ics.ComponentPropertySummary).Value; got != calendarText(name) {
			t.Errorf("summary %q, want %q", got, name)
		}
	})
}

func TestRehearsalAPI(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	v := s.createStream("alice")
	settings, studio := "/api/v1/videos/live/"+v.UUID, "/api/v1/shoal/studio/"+v.UUID
	s.do("alice", "GET", studio, nil).want(200).wantFields("rehearsal", false, "absenceTimeout", 0)
	s.do("alice", "PUT", settings, map[string]any{"rehearsal": true, "absenceTimeout": 900}).want(204)
	s.do("alice", "PUT", settings, map[string]any{"absenceTimeout": 86401}).wantInvalid("absenceTimeout")
	id := catalog.RehearsalID(v.LiveID())
	s.lives.status[id] = broadcast.Status{State: broadcast.Running, Encoder: "OBS"}
	s.do("alice", "GET", studio, nil).want(200).wantFields("state", "waiting", "rehearsing", true, "rehearsalRunning", true, "encoder", "OBS")
	for as, want := range map[string]string{"": v.UUID, "bob": v.UUID, "alice": string(id)} {
		s.do(as, "GET", "/api/v1/shoal/lives/"+v.UUID+"?preview=true", nil).want(200).wantFields("uuid", want)
	}
	s.do("mod", "POST", studio+"/release", nil).want(http.StatusForbidden)
	s.do("mod", "PUT", settings, map[string]any{"rehearsal": false}).want(http.StatusForbidden)
	s.do("alice", "POST", studio+"/release", nil).want(204)
	s.do("alice", "GET", studio, nil).want(200).wantFields("rehearsing", false)
	s.do("alice", "DELETE", studio+"/release", nil).want(204)
	s.do("alice", "GET", settings, nil).want(200).wantFields("shoal.rehearsing", true, "shoal.absenceTimeout", 900)

	s.begin(v)
	s.lives.status[v.LiveID()] = broadcast.Status{
		Live: broadcast.Live{Keep: time.Hour}, State: broadcast.Interrupted, Recording: broadcast.RecordingStatus{On: true},
	}
	s.do("alice", "GET", studio, nil).want(200).wantFields("live.onBreak", true, "rehearsalRunning", false, "recording.rewindOnly", true)

	// A source that still feeds the preview is about to resume.
	s.do("alice", "GET", studio, nil).want(200).wantFields("live.sourceLost", nil)
	delete(s.lives.status, id)
	s.do("alice", "GET", studio, nil).want(200).wantFields("live.sourceLost", true)
}

func TestSetUpChannelIsDefault(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.api.SiteConfig = siteconfig.New(s.state, s.state)
	s.do("root", "PUT", "/api/v1/shoal/setup", map[string]any{
		"instanceName": "Mill", "channel": map[string]any{"name": "mill", "displayName": "The mill"},
	}).want(204)
	s.do("root", "GET", "/api/v1/shoal/session", nil).want(200).wantFields("channels.0.name", "mill", "channels.1.name", "root_channel")
	s.do("root", "GET", "/api/v1/users/me", nil).want(200).wantFields("videoChannels.0.name", "mill")
}
