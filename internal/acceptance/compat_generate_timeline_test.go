//go:build linux

package acceptance

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/storage/timeline"
	"shoal/internal/testkit/assert"
)

// addSeventhRelease stores what release 0.7.0 added, and returns the requests that read it back.
func (f *fixtureNode) addSeventhRelease() []fixtureRequest {
	f.addInterpretedRoom()
	f.addTimelineEdits()
	f.call("root", "PUT /api/v1/shoal/videos/{first-part}/event-name", `{"name": "Harbor Days"}`)
	f.addArchive()

	return []fixtureRequest{
		{Path: "/api/v1/shoal/lives/{workshop}/timeline", User: "root"},
		{Path: "/api/v1/shoal/lives/{workshop}/languages", User: "root"},
		{Path: "/api/v1/shoal/lives/{workshop}/talks"},
		{Path: "/api/v1/videos/{first-part}"},
		{Path: "/api/v1/videos/{second-part}"},
		{Path: "/w/{joined-part}"}, // redirects to the second part
		{Path: "/api/v1/shoal/videos/{second-part}/languages"},
		{Path: "/api/v1/shoal/collections?video={first-part}"},
		{Path: "/api/v1/shoal/lives/{station}/archive", User: fixtureUser},
		{Path: "/api/v1/videos/{episode}"},
	}
}

// addInterpretedRoom records one talk with an interpreter's language.
func (f *fixtureNode) addInterpretedRoom() {
	room, in := f.createLive("Workshop", map[string]any{"permanentLive": true, "replaySettings": map[string]any{"privacy": 1}})
	f.ids["workshop"] = room.UUID
	now := f.saveNamedTalks(room.UUID, "one", "two") + "/now"
	key := f.saveLanguage(room.UUID, map[string]any{"code": "fr", "record": true})
	f.call("root", "PUT "+now, `{"talk": "one"}`)

	in.URL = f.node.Server()
	end := f.publishUntilEnd(room.UUID, in, fixtureClip(f.T).Loop())
	silence := opusSource(f.T, func(time.Time) []byte { return []byte(silentOpus) })
	stopInterpreter := runPublisher(f.T, &encoder.Publisher{URL: in.URL + "/" + key, Source: silence})
	f.awaitInterpreterRecorded(room.UUID)
	f.awaitRecorded(room.UUID, 8)
	end()
	stopInterpreter()
}

// addTimelineEdits splits the workshop's replay in three, publishes the parts, and joins the last two.
func (f *fixtureNode) addTimelineEdits() {
	room := f.ids["workshop"]
	whole := f.awaitTimeline(room, 1).Parts[0]
	third := whole.End.Sub(whole.Start) / 3
	split := f.editTimeline(room, 1,
		timeline.WantedPart{Start: whole.Start, End: whole.Start.Add(third), Talk: "one"},
		timeline.WantedPart{Start: whole.Start.Add(third), End: whole.End.Add(-third), Talk: "two"},
		timeline.WantedPart{Start: whole.End.Add(-third), End: whole.End, Title: "Questions"},
	)
	for _, part := range split {
		f.call("root", "PUT /api/v1/videos/"+part.Video, `{"privacy": 1}`)
	}

	joined := f.editTimeline(room, 3,
		timeline.WantedPart{Start: split[0].Start, End: split[0].End, Talk: "one"},
		timeline.WantedPart{Start: split[1].Start, End: split[2].End, Talk: "two", KeepPrivacy: true},
	)
	f.ids["first-part"], f.ids["second-part"] = joined[0].Video, joined[1].Video
	for _, part := range split[1:] {
		if part.Video != joined[1].Video {
			f.ids["joined-part"] = part.Video
		}
	}
}

// addArchive publishes the music that addMusic has broadcast as an episode. The station that gets
// days to keep has no replays, so nothing in the fixture expires.
func (f *fixtureNode) addArchive() {
	f.call(fixtureUser, "PUT /api/v1/shoal/lives/{station}/archive", `{"days": 30}`)

	now := time.Now()
	lastHour := url.Values{"from": {now.Add(-time.Hour).Format(time.RFC3339)}, "to": {now.Format(time.RFC3339)}}
	path := f.expand("/api/v1/shoal/lives/{night}/archive/episodes?") + lastHour.Encode()
	var created struct{ Video string }
	f.mustCall(http.MethodPost, path, map[string]any{"title": "Best of the night"}, &created)
	f.ids["episode"] = created.Video
	f.awaitPublished(created.Video)
	f.call("root", "PUT /api/v1/videos/{episode}", `{"privacy": 1}`)
}

// awaitTimeline waits until a stream's timeline has the given number of parts, which can all be edited.
func (h *site) awaitTimeline(stream string, parts int) (got timeline.Timeline) {
	h.Helper()
	assert.NoError(h.T, assert.Await(waitContext(h.T), "the timeline can be edited", func() error {
		got = timeline.Timeline{}
		err := h.Call(waitContext(h.T), http.MethodGet, "/api/v1/shoal/lives/"+stream+"/timeline", nil, &got)
		if err != nil {
			return err // timeline_changed, if an edit ends during the request
		}
		isLocked := slices.ContainsFunc(got.Parts, func(p timeline.Part) bool { return p.Locked != "" })
		if isLocked || len(got.Parts) != parts || got.Edit.State != timeline.StateIdle {
			return fmt.Errorf("want %d parts, got %+v with the edit %+v", parts, got.Parts, got.Edit)
		}
		return nil
	}))
	return got
}

// editTimeline replaces all of a stream's parts, whose number is given, and returns the new ones.
func (h *site) editTimeline(stream string, parts int, wanted ...timeline.WantedPart) []timeline.Part {
	h.Helper()
	edit := timeline.Edit{Version: h.awaitTimeline(stream, parts).Version, Parts: wanted}
	h.mustCall(http.MethodPost, "/api/v1/shoal/lives/"+stream+"/timeline/edit", edit, nil)
	return h.awaitTimeline(stream, len(wanted)).Parts
}

// splitInHalves splits a stream's only replay, and returns the titles of the halves.
func (h *site) splitInHalves(stream string) []string {
	h.Helper()
	whole := h.awaitTimeline(stream, 1).Parts[0]
	middle := whole.Start.Add(whole.End.Sub(whole.Start) / 2)
	halves := h.editTimeline(stream, 1,
		timeline.WantedPart{Start: whole.Start, End: middle, Title: "First half"},
		timeline.WantedPart{Start: middle, End: whole.End, Title: "Second half"},
	)
	return []string{halves[0].Title, halves[1].Title}
}
