//go:build linux

package acceptance

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"mime/multipart"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

var fixtureRevision = flag.String("fixture", "", "git revision whose binary TestCompatGenerate writes a fixture with")

// fixtureStreams names one stream per privacy, in the order of PeerTube's privacy IDs.
var fixtureStreams = []string{"public", "unlisted", "private", "internal", "password"}

// fixtureMedia holds ffmpeg's arguments for three seconds of very small video and audio.
const fixtureMedia = "-f lavfi -i testsrc2=size=160x90:rate=10 -f lavfi -i sine=sample_rate=48000 -t 3 " +
	"-c:v libx264 -pix_fmt yuv420p -g 10 -bf 0 -b:v 30k -c:a aac -b:a 16k "

// TestCompatGenerate fills a node of a released revision, and saves its data directory, its backup
// and its responses in testdata/compat/REVISION:
//
//	go test ./internal/acceptance -run 'TestCompatGenerate$' -fixture ca85ccd6a
//
// The recorded responses leave out what expires: tokens, notifications and daily quotas. The node
// never forms a cluster, so it has no certificates.
func TestCompatGenerate(t *testing.T) {
	r := fixtureRelease(t)
	binary, dir := buildRevision(t, r.revision), t.TempDir()
	f := startFixture(t, binary, filepath.Join(dir, "data"), map[string]string{})
	f.addAccounts()
	if r.commands >= state.CommandSet050 {
		f.addWithdrawals() // first, so that its backup is small
	}
	f.addVideos()
	f.addInteractions()
	requests := fixtureRequests()
	for _, addition := range []struct {
		since int // a command set
		add   func() []fixtureRequest
	}{
		{state.CommandSetSecondRelease, f.addSecondRelease},
		{state.CommandSet030, f.addThirdRelease},
		{state.CommandSet040, f.addFourthRelease},
		{state.CommandSet050, f.addFifthRelease},
		{state.CommandSet060, f.addSixthRelease},
		{state.CommandSet070, f.addSeventhRelease},
	} {
		if r.commands >= addition.since {
			requests = append(requests, addition.add()...)
		}
	}
	f.node.Stop()

	// After a restart, the responses depend on stored data alone.
	f = startFixture(t, binary, f.node.Data, f.ids)
	manifest := f.manifest(requests)
	runCommand(t, binary, "backup", filepath.Join(dir, "backup"), "--recordings", "--data", f.node.Data)
	f.node.Stop()
	saveFixture(t, r.revision, dir, manifest)
}

// fixtureRelease returns the release that -fixture names, and skips the test without that flag.
func fixtureRelease(t *testing.T) release {
	t.Helper()
	if *fixtureRevision == "" {
		t.Skip("writes a fixture only with -fixture REVISION")
	}
	i := slices.IndexFunc(releases, func(r release) bool { return r.revision == *fixtureRevision })
	if i < 0 {
		t.Fatalf("revision %s is not a release; add it to compat_release_test.go", *fixtureRevision)
	}
	return releases[i]
}

// saveFixture stores the files in dir and their manifest in testdata/compat.
func saveFixture(t *testing.T, name, dir string, manifest []byte) {
	t.Helper()
	var files bytes.Buffer
	archive := zip.NewWriter(&files)
	out := filepath.Join("testdata", "compat", name)
	assert.NoError(t, errors.Join(archive.AddFS(os.DirFS(dir)), archive.Close(), os.MkdirAll(out, 0o755)))
	assert.NoError(t, os.WriteFile(filepath.Join(out, "files.zip"), files.Bytes(), 0o644))
	assert.NoError(t, os.WriteFile(filepath.Join(out, "manifest.json"), manifest, 0o644))
}

func runCommand(t *testing.T, name string, args ...string) []byte {
	t.Helper()
	out, err := testenv.Command(t, name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
	return out
}

// createdObject identifies the object in a response such as {"video": {"id": 1, "uuid": "..."}}.
type createdObject struct {
	ID   json.Number
	UUID string
}

// call makes an API call that must succeed. A string body is JSON with placeholders.
func (f *fixtureNode) call(user, route string, body any) {
	f.Helper()
	if text, ok := body.(string); ok {
		body = json.RawMessage(f.expand(text))
	}
	method, path, _ := strings.Cut(f.expand(route), " ")
	assert.NoError(f.T, f.account(user).Call(waitContext(f.T), method, path, body, nil))
}

// create posts an object as fixtureUser, and defines the placeholders {name} and {name.id}.
func (f *fixtureNode) create(name, path, body string) {
	f.Helper()
	var reply map[string]createdObject
	assert.NoError(f.T,
		f.account(fixtureUser).Call(waitContext(f.T), http.MethodPost, f.expand(path), json.RawMessage(f.expand(body)), &reply))
	for _, object := range reply {
		f.ids[name], f.ids[name+".id"] = object.UUID, object.ID.String()
	}
}

func (f *fixtureNode) addAccounts() {
	var settings map[string]any
	f.mustCall(http.MethodGet, "/api/v1/shoal/settings", nil, &settings)
	settings["name"], settings["terms"], settings["language"] = "Théâtre", "Terms of use", "fr"
	settings["live"].(map[string]any)["maxUser"] = 9
	f.call("root", "PUT /api/v1/shoal/settings", settings)
	for i, name := range []string{"moderator", fixtureUser, "muted"} {
		f.call("root", "POST /api/v1/users", map[string]any{
			"username": name, "email": name + "@example.org", "password": fixturePassword,
			"role": min(i+1, 2), "videoQuota": 1 << 30,
		})
	}
	f.call(fixtureUser, "POST /api/v1/users/me/blocklist/accounts", `{"accountName": "muted"}`)
	f.call("root", "POST /api/v1/server/blocklist/servers", `{"host": "blocked.test"}`)
	f.create("channel", "/api/v1/video-channels", `{"name": "concerts", "displayName": "Concerts", "description": "Music"}`)
}

func (f *fixtureNode) addVideos() {
	for i, name := range fixtureStreams {
		passwords := ""
		if name == "password" {
			passwords = `, "videoPasswords": ["` + fixturePassword + `"]`
		}
		f.create(name, "/api/v1/videos/live", fmt.Sprintf(`{"name": "Stream (%s)", "channelId": {channel.id},
			"privacy": %d, "tags": ["music"], "permanentLive": true, "saveReplay": true,
			"replaySettings": {"privacy": %d}%s}`, name, i+1, min(i+1, 3), passwords))
	}
	f.ids["replay"], f.ids["private-replay"] = f.recordReplay("public"), f.recordReplay("private")

	f.upload(encodeFile(f.T, "upload.mp4", nil, fixtureMedia))
	image := encodeFile(f.T, "image.png", nil, "-f lavfi -i color=teal:size=320x180 -frames:v 1")
	f.call(fixtureUser, "PUT /api/v1/shoal/videos/{upload}/poster", image)
	f.call(fixtureUser, "POST /api/v1/video-channels/concerts/avatar/pick", node.Files{"avatarfile": image})
	f.call(fixtureUser, "PUT /api/v1/videos/{upload}/captions/fr", []byte("WEBVTT\n\n00:00.000 --> 00:02.000\nBonsoir\n"))
}

// recordReplay broadcasts on a stream and returns the UUID of the new replay.
func (f *fixtureNode) recordReplay(stream string) (replay string) {
	f.Helper()
	id := f.ids[stream]
	earlier := len(f.sessions(id))
	runCommand(f.T, testenv.Program(f.T, "ffmpeg"),
		strings.Fields(fixtureMedia+"-f flv "+f.node.Server()+"/"+f.ingestOf(id).Key)...)
	assert.NoError(f.T, assert.Await(waitContext(f.T), "the replay is published", func() error {
		sessions := f.sessions(id)
		slices.SortFunc(sessions, func(a, b session) int { return a.Start.Compare(b.Start) })
		if len(sessions) == earlier || sessions[earlier].Replay == nil {
			return fmt.Errorf("sessions: %+v", sessions)
		}
		replay = sessions[earlier].Replay.UUID
		return nil
	}))
	f.awaitPublished(replay)
	return replay
}

func (f *fixtureNode) awaitPublished(id string) {
	f.Helper()
	f.awaitVideo(id, "published", func(v video) bool { return v.State.ID == published && v.Duration > 0 })
}

func (f *fixtureNode) upload(file []byte) {
	var form bytes.Buffer
	w := multipart.NewWriter(&form)
	part, err := w.CreateFormFile("videofile", "upload.mp4")
	assert.NoError(f.T, err)
	_, err = part.Write(file)
	assert.NoError(f.T, errors.Join(err, w.WriteField("name", "Rehearsal"), w.WriteField("privacy", "1"),
		w.WriteField("channelId", f.ids["channel.id"]), w.Close()))
	res, err := f.account(fixtureUser).Send(waitContext(f.T), http.MethodPost, "/api/v1/videos/upload",
		http.Header{"Content-Type": {w.FormDataContentType()}}, &form, int64(form.Len()))
	assert.NoError(f.T, err)
	defer res.Body.Close()
	var reply struct{ Video createdObject }
	if err := json.NewDecoder(res.Body).Decode(&reply); err != nil || res.StatusCode != http.StatusOK {
		f.Fatalf("upload: %s, %v", res.Status, err)
	}
	f.ids["upload"], f.ids["upload.id"] = reply.Video.UUID, reply.Video.ID.String()
	f.awaitPublished(reply.Video.UUID)
}

func (f *fixtureNode) addInteractions() {
	f.create("comment", "/api/v1/videos/{upload}/comment-threads", `{"text": "A comment"}`)
	f.call("root", "POST /api/v1/videos/{upload}/comments/{comment.id}", `{"text": "A reply"}`)
	f.call("root", "PUT /api/v1/videos/{upload}/rate", `{"rating": "like"}`)
	f.call("root", "POST /api/v1/users/me/subscriptions", `{"uri": "concerts@`+fixtureHost+`"}`)
	f.call("root", "POST /api/v1/abuses", `{"reason": "A report", "video": {"id": {upload.id}}}`)
	f.create("playlist", "/api/v1/video-playlists", `{"displayName": "Season", "privacy": 1, "videoChannelId": {channel.id}}`)
	f.create("element", "/api/v1/video-playlists/{playlist}/videos", `{"videoId": "{upload}", "startTimestamp": 1}`)
	f.call(fixtureUser, "POST /api/v1/video-playlists/{playlist}/videos", `{"videoId": "{replay}"}`)
}

// addSecondRelease stores what command sets 2 to 6 added, and returns the requests that read it
// back. The webhook's event never occurs and the restream is paused, so the node connects to nothing.
func (f *fixtureNode) addSecondRelease() (requests []fixtureRequest) {
	read := func(user, path string) {
		requests = append(requests, fixtureRequest{Path: "/api/v1/" + path, User: user})
	}
	store := func(user, route string, body any) {
		method, path, _ := strings.Cut(route, " ")
		f.call(user, method+" /api/v1/shoal/"+path, body)
		read(user, "shoal/"+path)
	}
	f.create("event", "/api/v1/videos/live", `{"name": "Première", "channelId": {channel.id}, "privacy": 1,
		"rehearsal": true, "absenceTimeout": 600, "schedules": [{"startAt": "2099-06-01T18:00:00Z"}]}`)
	read(fixtureUser, "videos/live/{event}")

	f.ids["trimmed"] = f.recordReplay("unlisted")
	store(fixtureUser, "PUT videos/{trimmed}/trim", `{"start": 1000}`)
	f.call(fixtureUser, "PUT /api/v1/videos/{trimmed}", `{"name": "Répétition", "privacy": 1}`)
	read(fixtureUser, "videos/{trimmed}")
	read("", "search/videos?search=repetition")

	store("root", "POST videos/{upload}/links", `{"name": "tonight"}`)
	store(fixtureUser, "PUT video-channels/concerts/podcast", `{"category": "Music", "audioOnly": true}`)
	store(fixtureUser, "PUT lives/{internal}/rollover", `{"minutes": 60, "keepAll": true}`)
	store(fixtureUser, "PUT lives/{internal}/deadair", `{"seconds": 45}`)
	store(fixtureUser, "PUT lives/{event}/fallback", `{"playlist": "{playlist}"}`)
	store("root", "PUT lives/{event}/restream", `{"targets": [{"url": "rtmp://relay.test/live", "key": "key", "paused": true}]}`)
	store("root", "POST webhooks", `{"name": "Pager", "url": "https://pager.test/hook", "events": ["node.lost"]}`)
	store("root", "PUT settings/appearance", `{"color": "#336699", "frontChannel": "concerts"}`)
	store("root", "PUT settings/uplink", `{"bitRate": 500000000}`)
	store("root", "PUT settings/logo", encodeFile(f.T, "logo.png", nil, "-f lavfi -i color=navy:size=64x64 -frames:v 1"))

	_, plugin := f.request(http.MethodGet, fixtureRequest{Path: "/plugins/annotations.zip"})
	store("root", "POST plugins", plugin)
	f.call("root", "PUT /api/v1/shoal/plugins/annotations/settings", `{"seconds": 7}`)
	f.call(fixtureUser, "PUT /api/v1/shoal/videos/{upload}/plugins/annotations", `[{"time": 1, "text": "Encore"}]`)
	read("", "shoal/videos/{upload}/plugins")
	return requests
}

// addThirdRelease stores what release 0.3.0 added, and returns the requests that read it back. The
// station is off the air, and email is not set up, because an alert would connect to its server.
func (f *fixtureNode) addThirdRelease() (requests []fixtureRequest) {
	store := func(user, route, body string) {
		method, path, _ := strings.Cut(route, " ")
		f.call(user, method+" /api/v1/shoal/"+path, body)
		requests = append(requests, fixtureRequest{Path: "/api/v1/shoal/" + path, User: user})
	}
	f.call("root", "POST /api/v1/users", `{"username": "presenter", "email": "presenter@example.org",
		"password": "`+fixturePassword+`", "role": 2, "channelName": "mornings"}`)
	f.create("station", "/api/v1/videos/live", `{"name": "Harbor Radio", "channelId": {channel.id}, "privacy": 1, "permanentLive": true}`)
	store(fixtureUser, "PUT lives/{station}/station", `{"name": "harbor", "codec": "aac"}`)
	store(fixtureUser, "POST lives/{station}/presenters", `{"name": "Morning team"}`)
	store(fixtureUser, "PUT lives/{station}/schedule", `{"timeZone": "Europe/Paris", "includePrivate": true, "slots": [
		{"name": "Matinée", "days": [1, 5], "start": "07:00", "end": "09:00", "playlist": "{playlist}", "show": true}]}`)
	store("presenter", "PUT video-channels/mornings/podcast", `{"category": "Music", "ownerEmail": "owner@example.org"}`)
	store("root", "POST relays", `{"name": "Library"}`)
	store("root", "PUT settings/cdn", `{"url": "https://cdn.test"}`)
	return requests
}

// addFourthRelease stores what release 0.4.0 added, and returns the requests that read it back.
func (f *fixtureNode) addFourthRelease() (requests []fixtureRequest) {
	f.addCrew()
	f.addConference()
	f.addMusic()
	add := func(user, paths string) {
		for path := range strings.FieldsSeq(paths) {
			requests = append(requests, fixtureRequest{Path: "/api/v1/" + path, User: user})
		}
	}
	add(fixtureUser, `video-channels/concerts/collaborators shoal/lives/{room}/talks shoal/lives/{room}/captions
		shoal/lives/{room}/languages videos/live/{room}/sessions`)
	add("presenter", "videos/live/{room}") // as a member of the crew
	add("", "shoal/lives/{room}/talks videos/{opening} videos/{opening}/captions videos/{closing}")
	add("root", "shoal/tracks shoal/tracks?playlist={music} shoal/lives/{night}/station shoal/lives/{night}/plays")
	return requests
}

// addCrew gives the channel one member and one open invitation.
func (f *fixtureNode) addCrew() {
	const crew = "/api/v1/video-channels/concerts/collaborators/"
	f.create("member", crew+"invite", `{"accountHandle": "presenter"}`)
	f.call("presenter", "POST "+crew+"{member.id}/accept", nil)
	f.call(fixtureUser, "POST "+crew+"invite", `{"accountHandle": "moderator"}`)
}

// addConference broadcasts a talk with captions, an unrecorded talk and a third talk in one room.
func (f *fixtureNode) addConference() {
	f.create("room", "/api/v1/videos/live", `{"name": "Main hall", "channelId": {channel.id}, "privacy": 1, "saveReplay": true}`)
	room := f.ids["room"]
	now := f.saveTalks(room) + "/now"
	captionURL := f.captionURL(room)
	f.setLanguage(room, "fr")
	f.call("presenter", "PUT "+now, `{"talk": "two"}`)
	in := ingestEndpoint{URL: f.node.Server(), Key: f.ingestOf(room).Key}
	end := f.publishUntilEnd(room, in, fixtureClip(f.T).Loop())
	f.awaitCaptionState(captionURL, "live")
	f.postCaption(captionURL, "Welcome.")
	f.awaitRecorded(room, 6)
	f.call("presenter", "PUT "+now, `{"talk": "secret"}`)
	f.publishNeighbor(room)
	f.awaitTalks(room, "two")
	f.sleep(3 * time.Second)
	f.call("presenter", "PUT "+now, `{"talk": "three"}`)
	f.sleep(cutMargin + 4*time.Second)
	end()
	f.publishNeighbor(room)
	replays := f.awaitTalks(room, "two", "three")
	f.ids["opening"], f.ids["closing"] = replays[0].UUID, replays[1].UUID
	f.savedCaptions(f.ids["opening"])
	f.call("presenter", "PUT "+now, `{"talk": ""}`) // Finish talk
}

// publishNeighbor reviews the replay next to an unrecorded talk. Releases before 0.8.0 publish it at once.
func (h *site) publishNeighbor(room string) {
	h.Helper()
	err := h.Call(waitContext(h.T), http.MethodGet, "/api/v1/shoal/reviews", nil, nil)
	if !hasStatus(err, http.StatusNotFound) {
		h.publishWaiting(room, 1)
	}
}

// addMusic has a station play a track from the library, and takes it off the air again.
func (f *fixtureNode) addMusic() {
	file := encodeFile(f.T, "song.mp3", nil, "-f lavfi -i anullsrc -t 3 -metadata artist=Trio -metadata title=Song")
	track := f.uploadTrack("song", file, true)
	f.ids["track.id"], f.ids["music"] = fmt.Sprint(track.ID), f.newMusicPlaylist()
	f.call("root", "POST /api/v1/shoal/tracks/tags", `{"ids": [{track.id}], "album": "Tides"}`)
	f.call("root", "POST /api/v1/shoal/tracks/playlists/{music}/add", `{"ids": [{track.id}]}`)

	station, _ := f.createLive("Night Radio", map[string]any{"permanentLive": true})
	f.ids["night"] = station.UUID
	settings := "/api/v1/shoal/lives/" + station.UUID
	f.call("root", "PUT "+settings+"/station", `{"name": "night", "codec": "mp3"}`)
	f.call("root", "PUT "+settings+"/schedule", `{"timeZone": "UTC", "includePrivate": true, "slots": [
		{"name": "All day", "days": [1, 2, 3, 4, 5, 6, 7], "start": "00:00", "end": "00:00", "playlist": "{music}"}]}`)
	f.call("root", "POST "+settings+"/on-air", nil)
	f.awaitReply(settings+"/plays", "Song")
	f.awaitRecorded(station.UUID, 2)
	f.call("root", "POST /api/v1/shoal/studio/"+station.UUID+"/end", nil)
	f.waitFor("the station's replay", func() bool { return f.sessions(station.UUID)[0].Replay != nil })
}

// addFifthRelease stores what release 0.5.0 added, and returns the requests that read it back. The
// WebDAV folder has nothing left to receive, so the node does not connect to it again.
func (f *fixtureNode) addFifthRelease() (requests []fixtureRequest) {
	f.create("service", "/api/v1/videos/live", `{"name": "Service", "channelId": {channel.id}, "privacy": 1, "permanentLive": true}`)
	f.call(fixtureUser, "PUT /api/v1/shoal/lives/{service}/calendar", `{"timeZone": "Europe/Paris", "times": [
		{"repeat": "once", "date": "2099-06-01", "start": "10:00", "end": "11:00"}]}`)
	f.call(fixtureUser, "PUT /api/v1/shoal/lives/{service}/control", `{}`)
	f.call(fixtureUser, "POST /api/v1/shoal/api-tokens", `{"name": "Dashboard", "readOnly": true}`)

	address := foreign.FreeAddress(f.T)
	foreign.NginxWebDAV(f.T, address, f.TempDir(), "user", fixturePassword)
	folder := f.connectDestination(map[string]any{
		"kind":     "webdav",
		"url":      "http://" + address + "/talks",
		"username": "user",
		"password": fixturePassword,
	})
	folder.act("publish", f.ids["kept"])
	folder.await(f.ids["kept"], "published")

	return []fixtureRequest{
		{Path: "/api/v1/shoal/lives/{service}/calendar", User: fixtureUser},
		{Path: "/api/v1/shoal/lives/{service}/control", User: fixtureUser},
		{Path: "/api/v1/shoal/api-tokens", User: fixtureUser},
		{Path: publishingPath, User: "root"},
	}
}

// addSixthRelease stores what release 0.6.0 added, and returns the requests that read it back.
func (f *fixtureNode) addSixthRelease() (requests []fixtureRequest) {
	var settings map[string]any
	f.mustCall(http.MethodGet, "/api/v1/shoal/settings", nil, &settings)
	settings["sharing"] = "auto"
	f.call("root", "PUT /api/v1/shoal/settings", settings)

	// Grants now have authors, and a deletion leaves a record.
	f.call("presenter", "PUT /api/v1/shoal/lives/{room}/control", `{}`)
	f.ids["mistake"] = f.recordSpeech("Mistake")
	f.call("root", "DELETE /api/v1/videos/{mistake}", nil)

	return []fixtureRequest{
		{Path: "/api/v1/shoal/lives/{room}/control", User: fixtureUser},
		{Path: "/api/v1/videos/{mistake}"},
	}
}

// fixtureRequests lists the requests that read back what the fixture stores.
func fixtureRequests() (requests []fixtureRequest) {
	add := func(user, accept, prefix, paths string) {
		for path := range strings.FieldsSeq(paths) {
			requests = append(requests, fixtureRequest{Path: prefix + path, User: user, Accept: accept})
		}
	}
	add("root", "", "/api/v1/", `shoal/settings users abuses server/blocklist/servers
		users/me/subscriptions users/me/videos/{upload}/rating`)
	add("", "", "/api/v1/", `videos accounts video-channels search/videos?search=rehearsal videos/{upload}/captions
		videos/{upload}/comment-threads/{comment.id} video-playlists/{playlist} video-playlists/{playlist}/videos`)
	add(fixtureUser, "", "/api/v1/", "users/me/blocklist/accounts")
	add("", activityJSON, "/", "accounts/peertube accounts/streamer video-channels/concerts") // with their public keys
	for _, name := range fixtureStreams {
		add(fixtureUser, "", "/api/v1/videos/live/", "{"+name+"} {"+name+"}/sessions")
	}
	for _, name := range append([]string{"replay", "private-replay", "upload"}, fixtureStreams...) {
		add(fixtureUser, "", "/api/v1/videos/", "{"+name+"}")
		add("", "", "/api/v1/videos/", "{"+name+"}/description") // shows whether anonymous users have access
	}
	return requests
}

var fileLink = regexp.MustCompile(`/(static|lazy-static|download)/[^"?]+`)

// manifest records the responses to the requests and the files they link to, one per line.
func (f *fixtureNode) manifest(requests []fixtureRequest) []byte {
	var lines []string
	for i := 0; i < len(requests); i++ {
		response := f.fetch(requests[i])
		if response.Status != http.StatusOK && response.User+response.TokenFor != "" {
			f.Fatalf("%s: status %d", response.Path, response.Status)
		}
		if response.Status == http.StatusForbidden && strings.HasSuffix(response.Path, ".mp4") {
			requests = append(requests, fixtureRequest{Path: response.Path, TokenFor: "private-replay"})
		}
		line, err := json.Marshal(response)
		assert.NoError(f.T, err)
		lines = append(lines, string(line))
		for _, path := range fileLink.FindAllString(string(line), -1) {
			if strings.HasSuffix(path, "-0.jpg") {
				continue // a placeholder thumbnail, which is rendered on request
			}
			if r := (fixtureRequest{Path: path}); !slices.Contains(requests, r) {
				requests = append(requests, r)
			}
		}
	}
	ids, err := json.Marshal(f.ids)
	assert.NoError(f.T, err)
	return fmt.Appendf(nil, "{\"IDs\":%s,\"Responses\":[\n%s\n]}\n", ids, strings.Join(lines, ",\n"))
}
