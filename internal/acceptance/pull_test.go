//go:build linux

package acceptance

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// cameraPassword has the characters that break a URL, and that MediaMTX allows in a password.
const cameraPassword = "s3cret@#&+"

type pullStatus struct{ State, Node, Reason string }

func (h *site) setCamera(uuid, url string) {
	h.Helper()
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+uuid+"/pull", map[string]any{"url": url}, nil)
}

// awaitCamera also checks that no reply and no log line has the password.
func (h *site) awaitCamera(uuid, what string, match func(pullStatus) bool) (s pullStatus) {
	h.Helper()
	h.waitFor("the camera "+what, func() bool {
		var text json.RawMessage
		var reply struct{ Status []pullStatus }
		h.mustCall(http.MethodGet, "/api/v1/shoal/lives/"+uuid+"/pull", nil, &text)
		assert.NoError(h.T, json.Unmarshal(text, &reply))
		if all := string(text) + h.node.Log(); strings.Contains(all, "s3cret") {
			h.Fatalf("the camera's password was revealed:\n%s", all)
		}
		s = append(reply.Status, pullStatus{})[0]
		return match(s)
	})
	return s
}

func pulling(s pullStatus) bool { return s.State == "running" }

func (h *site) awaitRecorded(uuid string, more float64) {
	h.Helper()
	want := h.studioOf(uuid).Recording.Seconds + more
	h.waitFor("the recording grows", func() bool { return h.studioOf(uuid).Recording.Seconds >= want })
}

func openPullPanel(h *site, uuid string) *browser.Page {
	p := openStudioAsRoot(h, uuid)
	p.Click("#source-pull")
	return p
}

func openStudioAsRoot(h *site, uuid string) *browser.Page {
	p := browser.Shared(h.T).Open(h.T, browser.Emulation{Width: 390, Height: 900})
	p.Goto(h.node.URL("/login"))
	p.Wait(waitTimeout, `document.querySelector('#login-form button')`)
	p.Click("#username")
	p.Press("root")
	p.Click("#password")
	p.Press(node.RootPassword + "\r")
	p.Wait(waitTimeout, `location.pathname !== '/login'`)
	p.Goto(h.node.URL("/studio/" + uuid))
	p.Wait(waitTimeout, `document.querySelector('#panel-pull form:not([hidden])')`)
	return p
}

// enterPullField types into a field, saves, and waits for a text in the panel.
func enterPullField(p *browser.Page, field, text, want string) {
	p.Click("#panel-pull [name=" + field + "]")
	p.Press(text + "\r")
	p.Wait(waitTimeout, fmt.Sprintf(`document.querySelector('#panel-pull').innerText.includes(%q)`, want))
}

// serveForbiddenVariant returns the URL of a multivariant playlist whose media playlist is refused.
func serveForbiddenVariant(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/live.m3u8" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		fmt.Fprint(w, "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=500000\nvideo.m3u8\n")
	}))
	t.Cleanup(server.Close)
	return server.URL + "/live.m3u8"
}

// TestPullPanel pulls another site's stream from the studio: first by its watch link, and then with
// a password over RTSP, like a camera.
func TestPullPanel(t *testing.T) {
	parallel(t, 30*time.Second)
	origin, h := newSite(t, node.Options{Args: rtspFlags}), newSite(t, node.Options{})
	event, in := origin.createLive("Event", nil)
	v, _ := h.createLive("Hall", nil)
	link := origin.node.URL("/w/" + event.UUID)

	p := openPullPanel(h, v.UUID)
	enterPullField(p, "url", "", "Enter a URL that starts with")
	enterPullField(p, "url", serveForbiddenVariant(t), "the playlist that it leads to cannot be loaded")
	keepScreenshot(t, "studio-pull-error.png", p)
	enterPullField(p, "url", h.node.URL("/w/"+v.UUID), "one of this server’s own streams")
	enterPullField(p, "url", origin.node.URL("/about"), "is a web page")
	enterPullField(p, "url", link, "Nothing is live")
	enterPullField(p, "creditName", "<b>Opera</b>", "Nothing is live")
	keepScreenshot(t, "studio-url.png", p)
	runPublisher(t, &encoder.Publisher{URL: in.address(), Source: clip(t, "25 small").Loop()})
	h.awaitCamera(v.UUID, "is pulled", pulling)
	for name, path := range map[string]string{"watch": "/w/", "embed": "/videos/embed/"} {
		p.Goto(h.node.URL(path + v.UUID + "?autoplay=1&muted=1"))
		p.Wait(waitTimeout, fmt.Sprintf(`document.querySelector('#credit:not([hidden]) a[href=%q]')?.textContent === 'Rebroadcast from <b>Opera</b>' &&
			document.querySelector('video').played.length > 0`, link))
		keepScreenshot(t, "credit-"+name+".png", p)
	}

	origin.mustCall(http.MethodPut, "/api/v1/videos/"+event.UUID, map[string]any{"privacy": 2}, nil)
	h.awaitCamera(v.UUID, "is withdrawn", func(s pullStatus) bool { return s.Reason == "not_public" })
	if v = h.video(v.UUID); !v.IsLive || len(v.StreamingPlaylists) > 0 {
		t.Errorf("got %+v, want a stream that has ended without a replay", v)
	}

	origin.mustCall(http.MethodPut, "/api/v1/videos/"+event.UUID, map[string]any{"privacy": 5, "videoPasswords": []string{cameraPassword}}, nil)
	checkCameraSetup(h, p, playURL(t, origin.node, "admin:not-s3cret@", event.UUID))
	if strings.Contains(origin.node.Log(), "s3cret") {
		t.Error("the RTSP server has logged a password")
	}
}

// checkCameraSetup enters a camera's URL with a wrong password, corrects it, records and stops.
func checkCameraSetup(h *site, p *browser.Page, url string) {
	v, _ := h.createLive("Foyer", nil)
	p.Goto(h.node.URL("/studio/" + v.UUID))
	p.Wait(waitTimeout, `document.querySelector('#panel-pull form:not([hidden])')`)
	p.Click("#source-pull")
	enterPullField(p, "url", url, "refused the username or password")
	keepScreenshot(h.T, "studio-camera.png", p)
	enterPullField(p, "password", cameraPassword, "Active")
	h.awaitCamera(v.UUID, "is pulled", pulling)
	h.awaitRecorded(v.UUID, 1)

	p.Wait(waitTimeout, `document.querySelector("[data-view=live]")`)
	p.Click("#tab-source")
	p.Click("#panel-pull .form-actions [type=button]")
	h.awaitVideo(v.UUID, "a replay", isReplay)
}

func TestPullPrivateAddressNeedsAdmin(t *testing.T) {
	parallel(t, time.Second)
	h := newSite(t, node.Options{Args: rtspFlags})
	h.mustCall(http.MethodPost, "/api/v1/users", map[string]any{
		"username": "venue", "password": node.RootPassword, "email": "venue@example.org", "role": 2, "videoQuota": -1, "videoQuotaDaily": -1,
	}, nil)
	account, err := h.node.LogIn(waitContext(t), "venue", node.RootPassword)
	assert.NoError(t, err)
	var me struct{ VideoChannels []struct{ ID int64 } }
	assert.NoError(t, account.Call(waitContext(t), http.MethodGet, "/api/v1/users/me", nil, &me))
	user := &site{T: t, Account: account, node: h.node, channel: me.VideoChannels[0].ID}
	v, _ := user.createLive("Hall", nil)
	url := playURL(t, h.node, "", v.UUID)
	user.expectStatus(account, http.StatusForbidden, http.MethodPut, "/api/v1/shoal/lives/"+v.UUID+"/pull", map[string]any{"url": url})
	h.setCamera(v.UUID, url)
	user.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+v.UUID+"/pull", map[string]any{"mute": true}, nil)
	user.expectStatus(account, http.StatusForbidden, http.MethodPut, "/api/v1/shoal/lives/"+v.UUID+"/pull", map[string]any{"url": url + "/other"})
	user.awaitCamera(v.UUID, "is reached", func(s pullStatus) bool { return s.Reason == "not_found" })
}

const mediaMTXCamera = `logLevel: error
rtmp: false
hls: false
webrtc: false
srt: false
rtspTransports: [tcp]
rtspAddress: %s
rtspAuthMethods: [%s]
authInternalUsers:
  - {user: admin, pass: %q, permissions: [{action: read}]}
  - {user: any, permissions: [{action: publish}]}
paths:
  cam:
    useAbsoluteTimestamp: true
    runOnInit: ffmpeg -v error -nostdin -re -stream_loop -1 -i %s -c copy -f rtsp -rtsp_transport tcp rtsp://%[1]s/cam
`

// newCamera returns the URL of a MediaMTX that plays a pulseClip, and a function that starts it.
func newCamera(t *testing.T, auth, encode string) (url string, powerOn func() *program) {
	mediamtx := testenv.Program(t, "mediamtx")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	assert.NoError(t, l.Close())
	config := filepath.Join(t.TempDir(), "mediamtx.yml")
	text := fmt.Appendf(nil, mediaMTXCamera, l.Addr(), auth, cameraPassword, pulseClip(t, "clip.mov", encode, false))
	assert.NoError(t, os.WriteFile(config, text, 0o600))
	return fmt.Sprintf("rtsp://admin:%s@%s/cam", cameraPassword, l.Addr()), func() *program {
		p, err := startProcess(t, nil, mediamtx, config)
		assert.NoError(t, err)
		return p
	}
}

func TestPullFromMediaMTX(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, time.Minute)
	for auth, encode := range map[string]string{
		"basic":  "",
		"digest": "-c:v libx265 -preset ultrafast -x265-params log-level=error -c:a pcm_mulaw -ar 8000",
	} {
		t.Run(auth, func(t *testing.T) {
			url, powerOn := newCamera(t, auth, encode)
			h := newSite(t, node.Options{})
			v, _ := h.createLive("Hall", nil)
			h.setCamera(v.UUID, strings.Replace(url, "s3cret", "not-s3cret", 1))
			h.awaitCamera(v.UUID, "is unreachable", func(s pullStatus) bool { return s.Reason == "unreachable" })
			camera := powerOn()
			h.awaitCamera(v.UUID, "refuses the password", func(s pullStatus) bool { return s.Reason == "unauthorized" })
			h.setCamera(v.UUID, url)
			h.awaitCamera(v.UUID, "is pulled", pulling)
			h.awaitRecorded(v.UUID, 5)

			camera.signal(syscall.SIGKILL)
			h.awaitCamera(v.UUID, "is lost", func(s pullStatus) bool { return s.State == "retrying" })
			powerOn()
			h.awaitCamera(v.UUID, "is pulled again", pulling)
			h.awaitRecorded(v.UUID, 5)

			h.mustCall(http.MethodDelete, "/api/v1/shoal/lives/"+v.UUID+"/pull", nil, nil)
			v, _ = h.awaitVideo(v.UUID, "a replay", func(v video) bool { return isReplay(v) && len(v.StreamingPlaylists[0].Files) > 0 })
			checkPulses(t, v.StreamingPlaylists[0].Files[0].Download, false, 8, 1)
		})
	}
}

// TestPullTakeover kills the node that pulls, while a player watches over RTSP on another node.
func TestPullTakeover(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 40*time.Second)
	url, powerOn := newCamera(t, "digest", "")
	powerOn()
	c, names := &cluster{t: t}, []string{"n0", "n1", "n2"}
	for _, name := range names {
		c.nodes = append(c.nodes, node.Start(t, node.Options{Args: append([]string{"--cluster.name", name}, rtspFlags...)}))
	}
	c.joinAll()
	h := logInAsRoot(t, c.nodes[0])
	v, _ := h.createLive("Hall", nil)
	h.setCamera(v.UUID, url)
	first := h.awaitCamera(v.UUID, "is pulled", pulling).Node
	victim := slices.Index(names, first)
	logInAsRoot(t, c.nodes[victim]).awaitRecorded(v.UUID, 5)

	h = logInAsRoot(t, c.nodes[c.other(victim)])
	player, status := playRTSP(t, playURL(t, h.node, "", v.UUID))
	if player == nil {
		t.Fatalf("playing on another node: status %d", status)
	}
	defer player.Close()
	h.waitFor("video arrives", func() bool { return len(player.video()) > 0 })

	killed := time.Now()
	c.nodes[victim].Kill()
	h.awaitCamera(v.UUID, "is pulled by another node", func(s pullStatus) bool { return pulling(s) && s.Node != first })
	t.Logf("another node took over after %v", time.Since(killed).Round(100*time.Millisecond))
	received := len(player.video())
	h.waitFor("the player continues", func() bool { return len(player.video()) > received+2000 })
	if sessions := h.sessions(v.UUID); len(sessions) != 1 {
		t.Errorf("got %d broadcasts, want the same one throughout", len(sessions))
	}
	h.mustCall(http.MethodDelete, "/api/v1/shoal/lives/"+v.UUID+"/pull", nil, nil)
	h.awaitVideo(v.UUID, "a replay", isReplay)
}
