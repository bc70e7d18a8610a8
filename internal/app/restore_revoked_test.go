package app_test

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/config"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
)

// restoredSite is a site whose recordings disk moves from card to card.
type restoredSite struct {
	adminClient
	node *apptest.Node
	disk string
}

func startRestoredSite(t *testing.T) *restoredSite {
	cfg := apptest.Config(t, "--broadcast.grace", "1s", "--cluster.listen", "127.0.0.1:0")
	n, c := startOldMill(t, cfg)
	return &restoredSite{adminClient: c, node: n, disk: filepath.Join(cfg.Data, "recordings")}
}

func (s *restoredSite) text(method, path, body string) string {
	s.Helper()
	var reply []byte
	s.must(method, path, body, &reply)
	return string(reply)
}

// field returns the first value with the given name in a reply.
func (s *restoredSite) field(name, method, path, body string) string {
	s.Helper()
	reply := s.text(method, path, body)
	match := regexp.MustCompile(`"` + name + `":"?([^",}]+)`).FindStringSubmatch(reply)
	if match == nil {
		s.Fatalf("%s: no %s in %s", path, name, reply)
	}
	return match[1]
}

// awaitList waits until the stored list has all changes so far.
func (s *restoredSite) awaitList() {
	s.hideAndAwaitList(s.createStream(), filepath.Join(s.disk, ".backups"))
}

// replaceCard moves the disk to a new card, which is restored from the backup if there is one.
func (s *restoredSite) replaceCard(backup string) *config.Config {
	s.node.Stop()
	cfg := apptest.Config(s.T)
	disk := filepath.Join(cfg.Data, "recordings")
	assert.NoError(s, os.Rename(s.disk, disk))
	if backup != "" {
		_, err := app.Restore(s.Context(), cfg, "test", strings.NewReader(backup))
		assert.NoError(s, err)
	}
	s.disk = disk
	s.node = apptest.Start(s.T, cfg)
	s.adminClient = logInAsRoot(s.T, s.node)
	return cfg
}

// advanceLog raises the log index above that of a card that has only had a few changes.
func (s *restoredSite) advanceLog() {
	for range 60 {
		s.createStream()
	}
}

func TestRestoreOneBackupTwice(t *testing.T) {
	t.Parallel()
	s := startRestoredSite(t)
	hidden := s.createStream()
	first := s.text("GET", stateBackup, "")

	s.replaceCard(first)
	s.advanceLog()
	added := s.createStream()
	key := s.field("streamKey", "GET", "/../videos/live/"+added, "")
	second := s.text("GET", stateBackup, "")

	s.replaceCard(first)
	s.hideAndAwaitList(hidden, filepath.Join(s.disk, ".backups"))

	s.replaceCard(second)
	s.wantGuestStatus("hidden after the other restore", "/videos/"+hidden, http.StatusUnauthorized)
	s.wantGuestStatus("unknown to the other restore", "/videos/"+added, http.StatusOK)
	if s.field("streamKey", "GET", "/../videos/live/"+added, "") != key {
		t.Error("a key that the other restore never had was replaced")
	}
}

func TestRestoreIgnoresListOfNewCard(t *testing.T) {
	t.Parallel()
	s := startRestoredSite(t)
	replay := s.recordReplay(s.node)
	backup := s.text("GET", stateBackup, "")

	cfg := s.replaceCard("")
	s.advanceLog()
	s.node.Stop() // a card that is in use recovers recordings when it starts
	s.node = apptest.Start(t, cfg)
	s.adminClient = logInAsRoot(t, s.node)
	eventually.NoError(s, "the recovered recording", func() error {
		// If the card recovered it before advanceLog, the streams fill the first page of the whole list.
		var reply []byte
		if err := s.call("GET", "/../users/me/videos?isLive=false", "", &reply); err != nil {
			return err
		}
		if !bytes.Contains(reply, []byte("Recovered recording")) {
			return fmt.Errorf("got %s", reply)
		}
		return nil
	})
	s.awaitList()

	s.replaceCard(backup)
	s.wantGuestStatus("public replay", "/videos/"+replay, http.StatusOK)
}

func TestRestoreKeepsRevocations(t *testing.T) {
	t.Parallel()
	s := startRestoredSite(t)
	const (
		crew        = "/../video-channels/helper_channel/collaborators"
		invitations = "/video-channels/root_channel/crew-links"
		targets     = `{"targets":[{"url":"rtmp://127.0.0.1/live","key":"secret"}]}`
	)
	addUser := func(name string, role int) string {
		body := fmt.Sprintf(`{"username":%q,"password":"a long password","email":"%[1]s@example.org","role":%d}`, name, role)
		var reply struct{ User struct{ ID int } }
		s.must("POST", "/../users", body, &reply)
		return fmt.Sprint("/../users/", reply.User.ID)
	}
	helper, leaver, admin := addUser("helper", 2), addUser("leaver", 2), addUser("second", 0)
	s.must("POST", crew+"/invite", `{"accountHandle":"root"}`, nil)
	s.must("POST", crew+"/1/accept", "", nil)
	crewStream := s.field("uuid", "POST", "/../videos/live", `{"name":"Hall","channelId":2,"privacy":1}`)
	s.must("PUT", "/lives/"+crewStream+"/restream", targets, nil)

	// addSecrets returns a stream's secrets by the route that shows them.
	addSecrets := func(uuid string) map[string]string {
		live := "/lives/" + uuid
		s.must("PUT", live+"/restream", targets, nil)
		return map[string]string{
			"/../videos/live/" + uuid: s.field("streamKey", "GET", "/../videos/live/"+uuid, ""),
			live + "/control":         s.field("key", "PUT", live+"/control", `{}`),
			live + "/captions":        s.field("key", "PUT", live+"/captions", `{"language":"en"}`),
			live + "/languages":       s.field("key", "PUT", live+"/languages", `{"languages":[{"code":"fr"}]}`),
			live + "/presenters":      s.field("password", "POST", live+"/presenters", `{"name":"Morning"}`),
			live + "/restream":        `"paused":false`,
		}
	}
	changed, deleted, published := s.createStream(), s.createUnlistedStream(), s.createUnlistedStream()
	kept, revoked := addSecrets(s.createStream()), addSecrets(changed)
	ended := s.createStream()
	maps.Copy(kept, addSecrets(ended))
	playlist := "/video-playlists/" + s.field("uuid", "POST", "/../video-playlists", `{"displayName":"Talks","privacy":2}`)
	token := s.field("id", "POST", "/api-tokens", `{"name":"Script"}`)
	s.must("POST", invitations, "", nil)
	revoked[invitations] = s.field("id", "GET", invitations, "")
	revoked["/api-tokens"] = "Script"
	revoked[crew] = `"root"`
	revoked["/lives/"+crewStream+"/restream"] = `"paused":false`
	revoked[leaver] = `"blocked":false`
	kept[helper] = `"blocked":false`
	revoked[admin] = `"blocked":false`
	hook := `{"name":"Chat","url":"` + s.url + `/missing","events":["report.created"]}`
	webhook := s.field("id", "POST", "/webhooks", hook)
	revoked["/webhooks"] = `"enabled":true`
	kept["/relays"] = s.field("id", "POST", "/relays", `{"name":"Library"}`)
	revoked["/relays"] = s.field("id", "POST", "/relays", `{"name":"School"}`)
	addCamera := func() string {
		path := "/lives/" + s.createStream() + "/pull"
		s.must("PUT", path, `{"url":"`+s.url+`/missing.m3u8"}`, nil)
		return path
	}
	removedCamera, mutedCamera := addCamera(), addCamera()
	revoked[removedCamera] = s.url
	revoked[mutedCamera] = `"mute":false`
	kept[mutedCamera] = s.url
	kept[addCamera()] = `"mute":false`
	webdav := foreign.FreeAddress(t)
	foreign.NginxWebDAV(t, webdav, t.TempDir(), "user", "password")
	connect := func(folder string) string {
		body := fmt.Sprintf(`{"kind":"webdav","url":"http://%s/%s","username":"user","password":"password"}`, webdav, folder)
		return s.field("id", "POST", "/publishing", body)
	}
	kept["/publishing"] = connect("kept")
	revoked["/publishing"] = connect("revoked")
	s.awaitList()
	backup := s.text("GET", stateBackup, "")

	s.recordStream(s.node, ended) // the end of a one-time stream revokes nothing
	live := "/lives/" + changed
	s.must("POST", "/studio/"+changed+"/key", "", nil)
	s.must("PUT", live+"/control", `{"renew":true}`, nil)
	s.must("PUT", "/../videos/"+published, `{"privacy":1}`, nil)
	s.must("PUT", mutedCamera, `{"url":"`+s.url+`/missing.m3u8","mute":true}`, nil)
	s.must("PUT", helper, `{"password":"another password"}`, nil)
	presenter := live + "/presenters/" + s.field("id", "GET", live+"/presenters", "")
	for _, path := range []string{
		live + "/captions", live + "/languages", live + "/restream", presenter, crew + "/1", leaver, admin,
		"/api-tokens/" + token, invitations + "/" + revoked[invitations], "/../videos/" + deleted, "/.." + playlist,
		"/publishing/" + revoked["/publishing"], "/relays/" + revoked["/relays"], "/webhooks/" + webhook, removedCamera,
	} {
		s.must("DELETE", path, "", nil)
	}
	s.awaitList()
	s.awaitList() // a later list must keep the revocations

	s.replaceCard(backup)
	s.wantGuestStatus("deleted unlisted stream", "/videos/"+deleted, http.StatusUnauthorized)
	s.wantGuestStatus("deleted unlisted playlist", playlist, http.StatusNotFound)
	s.wantGuestStatus("published stream", "/videos/"+published, http.StatusOK)
	for path, value := range revoked {
		if strings.Contains(s.text("GET", path, ""), value) {
			t.Errorf("%s has %s again", path, value)
		}
	}
	for path, value := range kept {
		if !strings.Contains(s.text("GET", path, ""), value) {
			t.Errorf("%s has lost %s", path, value)
		}
	}
	const oldLogin = `{"username":"helper","password":"a long password"}`
	if s.call("POST", "/session", oldLogin, nil) == nil {
		t.Fatal("a replaced password works again")
	}
	s.must("PUT", helper, `{"password":"a long password"}`, nil)
	s.must("POST", "/session", oldLogin, nil)
}

func (s *restoredSite) createUnlistedStream() string {
	return s.field("uuid", "POST", "/../videos/live", `{"name":"Rehearsal","channelId":1,"privacy":2}`)
}
