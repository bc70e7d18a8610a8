package app_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"shoal/internal/app/apptest"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

const shoalAPI = "/api/v1/shoal"

// controlledRoom is a stream with two talks and a control link.
type controlledRoom struct{ uuid, streamKey, controlKey string }

func (n *rolloutNode) newControlledRoom() controlledRoom {
	var created struct{ Video struct{ UUID string } }
	n.expect("200", "POST", "/api/v1/videos/live", `{"name":"Hall","channelId":1,"privacy":1,"permanentLive":true,"rehearsal":true}`, &created)
	uuid := created.Video.UUID
	var link struct{ Value struct{ Key string } }
	n.retry("200", "PUT", shoalAPI+"/lives/"+uuid+"/control", `{}`, &link)
	n.expect("200", "PUT", shoalAPI+"/lives/"+uuid+"/talks", `{"talks":[
		{"title":"One","start":"2130-05-17T10:00:00Z","end":"2130-05-17T11:00:00Z"},
		{"title":"Two","start":"2130-05-17T11:00:00Z","end":"2130-05-17T12:00:00Z"}]}`, nil)
	var studio struct{ StreamKey string }
	n.expect("200", "GET", shoalAPI+"/studio/"+uuid, "", &studio)
	return controlledRoom{uuid: uuid, streamKey: studio.StreamKey, controlKey: link.Value.Key}
}

func (n *rolloutNode) newAPIToken(readOnly bool) (token, path string) {
	var created struct {
		ID    int64
		Token string
	}
	n.retry("200", "POST", shoalAPI+"/api-tokens", fmt.Sprintf(`{"name":"Script","readOnly":%v}`, readOnly), &created)
	return created.Token, fmt.Sprint(shoalAPI, "/api-tokens/", created.ID)
}

// curl returns an error unless the response's body or "status=CODE" contains want.
func (n *rolloutNode) curl(want, path string, flags ...string) error {
	args := []string{"-q", "-sS", "--noproxy", "*", "-m", "30", "-w", "status=%{http_code}", "http://" + n.node.Addr("http").String() + path}
	out, err := exec.CommandContext(n.t.Context(), testenv.Program(n.t, "curl"), append(args, flags...)...).CombinedOutput()
	if err != nil || !strings.Contains(string(out), want) {
		return fmt.Errorf("curl %s: got %s (%v), want %s", path, out, err, want)
	}
	return nil
}

// TestAutomationAtVenue runs a stream with curl, first through the public server, and then on the
// board while that server is unreachable.
//
//shoal:test e2e
func TestAutomationAtVenue(t *testing.T) {
	t.Parallel()
	testenv.Program(t, "curl")
	cloud := startRolloutNode(t, http.DefaultClient, "cloud", nil)
	hall := startRolloutNode(t, http.DefaultClient, "hall", nil)
	hall.join(cloud)
	admin := hall.loggedInAs("root", apptest.RootPassword)
	var server struct{ Node string }
	cloud.loggedInAs("root", apptest.RootPassword).expect("200", "GET", shoalAPI+"/status", "", &server)
	admin.retry("204", "PUT", shoalAPI+"/cluster/voter", fmt.Sprintf(`{"node":%q}`, server.Node), nil)
	room := admin.newControlledRoom()
	token, tokenPath := admin.newAPIToken(false)
	bearer := "Authorization: Bearer " + token

	monitor := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer monitor.Close()
	admin.expect("200", "PUT", shoalAPI+"/settings/heartbeat", fmt.Sprintf(`{"url":%q}`, monitor.URL), nil)
	awaitHeartbeat := func(state string) {
		t.Helper()
		eventually.NoError(hall.t, "the heartbeat", func() error { return hall.curl(state, shoalAPI+"/heartbeat", "-XPOST", "-H", bearer) })
	}
	awaitHeartbeat(`"sent"`)
	// A board is off between events, which is no fault.
	hall.stop()
	eventually.NoError(hall.t, "the board's absence", func() error { return cloud.curl(`"alive":false`, shoalAPI+"/nodes", "-H", bearer) })
	eventually.NoError(hall.t, "a heartbeat", func() error { return cloud.curl(`"sent"`, shoalAPI+"/heartbeat", "-XPOST", "-H", bearer) })
	hall.start()
	admin = hall.loggedInAs("root", apptest.RootPassword) // at its new port
	awaitHeartbeat(`"sent"`)

	link := shoalAPI + "/control/" + room.controlKey
	awaitStatus := func(n *rolloutNode, want string) {
		t.Helper()
		eventually.NoError(n.t, want, func() error { return n.curl(want, link) })
	}
	press := func(n *rolloutNode, action, wantStatus string) {
		t.Helper()
		// This is the request that Companion's generic HTTP module sends by default.
		assert.NoError(n.t, n.curl("status=204", link+action, "-H", "Content-Type: application/json", "-d", "{}"))
		awaitStatus(n, wantStatus)
	}
	clip, err := encoder.Demo()
	assert.NoError(hall.t, err)
	var encoders sync.WaitGroup
	t.Cleanup(encoders.Wait)
	rehearse := func() {
		p := encoder.Publisher{URL: "rtmp://" + hall.node.Addr("rtmp").String() + "/live/" + room.streamKey, Source: clip.Loop()}
		encoders.Go(func() { _ = p.Run(t.Context()) })
		awaitStatus(hall, `"phase":"rehearsal"`)
	}

	rehearse()
	for _, action := range []string{"/go-live", "/break", "/resume", "/next-talk", "/end"} {
		assert.NoError(hall.t, hall.curl("status=405", link+action))
		assert.NoError(hall.t, hall.curl("invalid_control_link", link+"X"+action, "-XPOST"))
	}
	assert.NoError(hall.t, hall.curl("live_not_running", link+"/break", "-XPOST"))
	press(cloud, "/go-live", `"phase":"live"`)
	press(cloud, "/next-talk", `"talk":"One","nextTalk":"Two"`)
	press(cloud, "/end", `"phase":"offline"`)
	awaitStatus(hall, `"phase":"offline"`)

	cloud.stop()
	eventually.NoError(hall.t, "the outage", func() error { return hall.curl(`"noQuorum":true`, shoalAPI+"/session", "-H", bearer) })
	awaitHeartbeat(`"withheld"`)
	rehearse()
	press(hall, "/go-live", `"phase":"live"`)
	press(hall, "/break?message=Back+soon", `"phase":"break"`)
	assert.NoError(hall.t, hall.curl("Back soon", shoalAPI+"/lives/"+room.uuid))
	press(hall, "/resume", `"phase":"live"`)
	press(hall, "/next-talk", `"talk":"Two"`)
	assert.NoError(hall.t, hall.curl("no_next_talk", link+"/next-talk", "-XPOST"))
	press(hall, "/end", `"phase":"offline"`)

	admin.expect("204", "DELETE", shoalAPI+"/lives/"+room.uuid+"/control", "", nil)
	assert.NoError(hall.t, hall.curl("status=403", link))
	admin.expect("204", "DELETE", tokenPath, "", nil)
	assert.NoError(hall.t, hall.curl("status=401", "/api/v1/users/me", "-H", bearer))
}

func TestControlLinkIgnoresDoublePress(t *testing.T) {
	runRadio(t, func(t *testing.T, r *radio) {
		room := newTalkRoom(r)
		room.say("welcome", 3)
		var link struct{ Value struct{ Key string } }
		r.call("PUT", shoalAPI+"/lives/"+room.uuid+"/control", "{}", &link)
		next := shoalAPI + "/control/" + link.Value.Key + "/next-talk"
		r.call("POST", next, "", nil)
		if got := r.request("POST", next, "", "").Code; got != http.StatusTooManyRequests {
			t.Errorf("second press: got status %d", got)
		}
		room.say("one", 3)
		r.call("POST", next, "", nil)
		room.end()
	})
}

// TestReadOnlyTokenGetsNoSecrets calls every operation with an administrator's read-only token.
func TestReadOnlyTokenGetsNoSecrets(t *testing.T) {
	t.Parallel()
	admin := startRolloutNode(t, http.DefaultClient, "hall", nil).loggedInAs("root", apptest.RootPassword)
	room := admin.newControlledRoom()
	readOnly, _ := admin.newAPIToken(true)
	full, _ := admin.newAPIToken(false)
	send := func(token, method, path string) string {
		r, err := http.NewRequestWithContext(t.Context(), method, "http://"+admin.node.Addr("http").String()+path, strings.NewReader(`{"name":"Copy"}`))
		assert.NoError(admin.t, err)
		r.Header.Set("Authorization", "Bearer "+token)
		r.Header.Set("Content-Type", "application/json")
		response, err := admin.client.Transport.RoundTrip(r)
		assert.NoError(admin.t, err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		assert.NoError(admin.t, err)
		return fmt.Sprint(response.StatusCode, " ", string(body))
	}

	stream := shoalAPI + "/lives/" + room.uuid
	var links struct {
		Value struct {
			Key       string
			Languages []struct{ Key string }
		}
	}
	admin.expect("200", "PUT", stream+"/captions", `{"language":"en"}`, &links)
	admin.expect("200", "PUT", stream+"/languages", `{"languages":[{"code":"fr"}]}`, &links)
	secrets := map[string]string{
		shoalAPI + "/studio/" + room.uuid:  room.streamKey,
		"/api/v1/videos/live/" + room.uuid: room.streamKey,
		stream + "/control":                room.controlKey,
		stream + "/captions":               links.Value.Key,
		stream + "/languages":              links.Value.Languages[0].Key,
	}
	for path, secret := range secrets {
		if got := send(full, "GET", path); !strings.Contains(got, secret) {
			t.Errorf("%s with full access: got %s", path, got)
		}
	}
	if got := send(full, "POST", shoalAPI+"/api-tokens"); !strings.HasPrefix(got, "403") {
		t.Errorf("a token created another: %s", got)
	}
	for path, want := range map[string]string{
		shoalAPI + "/studio/" + room.uuid:  "200",
		shoalAPI + "/problems/studio":      "200",
		shoalAPI + "/status":               "200",
		"/api/v1/users/me/videos":          "200",
		shoalAPI + "/backup":               "403",
		shoalAPI + "/appliance/board/logs": "403",
		shoalAPI + "/relays":               "403",
		stream + "/presenters":             "403",
	} {
		if got := send(readOnly, "GET", path); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %.200s, want %s", path, got, want)
		}
	}

	var document struct {
		Paths map[string]map[string]json.RawMessage
	}
	admin.expect("200", "GET", shoalAPI+"/openapi.json", "", &document)
	if len(document.Paths) < 100 {
		t.Fatalf("the API has only %d paths", len(document.Paths))
	}
	delete(document.Paths[shoalAPI+"/session"], "delete") // logging out would revoke the token
	for pattern, methods := range document.Paths {
		for method := range methods {
			got := send(readOnly, strings.ToUpper(method), strings.ReplaceAll(pattern, "{id}", room.uuid))
			// Routes with their own credentials, such as logging in, ignore the token.
			if method != "get" && !strings.Contains(got, "insufficient_scope") {
				if anonymous := send("", strings.ToUpper(method), strings.ReplaceAll(pattern, "{id}", room.uuid)); got != anonymous {
					t.Errorf("%s %s: got %s", method, pattern, got)
				}
			}
			for source, secret := range secrets {
				if strings.Contains(got, secret) {
					t.Errorf("LEAK: %s %s returns the secret of %s", method, pattern, source)
				}
			}
		}
	}
}

func TestFailingBucketIsListed(t *testing.T) {
	t.Parallel()
	bucket := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	t.Cleanup(bucket.Close)
	n := startRolloutNode(t, http.DefaultClient, "hall", nil, "--s3.endpoint", bucket.URL, "--s3.bucket", "replays",
		"--s3.region", "local", "--s3.access-key", "expired", "--s3.secret-key", "expired", "--s3.path-style")
	admin := n.loggedInAs("root", apptest.RootPassword)
	eventually.NoError(admin.t, "the problem", func() error {
		var problems json.RawMessage
		admin.expect("200", "GET", shoalAPI+"/problems", "", &problems)
		if !strings.Contains(string(problems), `"bucket_failed"`) {
			return fmt.Errorf("got %s", problems)
		}
		return nil
	})
}

func TestAPITokenCannotTakeOverItsOwner(t *testing.T) {
	t.Parallel()
	n := apptest.Start(t, apptest.Config(t))
	owner := logInAsRoot(t, n)
	var created struct{ Token bearerToken }
	owner.must("POST", "/api-tokens", `{"name":"Script"}`, &created)
	owner.must("POST", "/../users", `{"username":"second","password":"a long password","role":0}`, nil)
	script := adminClient{t, owner.url, &http.Client{Transport: created.Token}}
	script.must("POST", "/../users", `{"username":"third","password":"a long password","role":1}`, nil)
	script.must("PUT", "/../users/3", `{"password":"another password"}`, nil)
	script.must("PUT", "/../users/1", `{"videoQuota":-1,"role":0}`, nil)

	for _, request := range []struct{ method, path, body string }{
		{"PUT", "/../users/1", `{"password":"another password"}`},
		{"PUT", "/../users/1", `{"email":"other@example.org"}`},
		{"PUT", "/setup", `{"instanceName":"Hall","replays":true,"password":"another password"}`},
		// Another administrator's login could set the owner's password.
		{"PUT", "/../users/2", `{"password":"another password"}`},
		{"PUT", "/../users/3", `{"role":0}`},
		{"POST", "/../users", `{"username":"fourth","password":"a long password","role":0}`},
	} {
		script.wantError("insufficient_scope", request.method, request.path, request.body)
	}
	script.wantError("currentPassword", "PUT", "/../users/me", `{"password":"another password"}`)
	logInAsRoot(t, n)
	script.must("PUT", "/../users/me", `{"currentPassword":"`+apptest.RootPassword+`","password":"another password"}`, nil)
}
