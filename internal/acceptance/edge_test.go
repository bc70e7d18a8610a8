//go:build linux

package acceptance

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

const originDir = "/static/streaming-playlists/hls/"

// originConf has the kinds of locations that PeerTube's has: private files and pages go to the
// application, and public files are rewritten to the storage directory. The generated lines come last.
const originConf = `daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
http {
  log_format requests '$status $body_bytes_sent $request_uri $http_user_agent';
  access_log access.log requests;
  client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
  types { application/vnd.apple.mpegurl m3u8; }
%s
  server {
    listen %s;
    root .;
    gzip on;
    gzip_types text/css;
    location / { proxy_pass %s; }
    location ~ ^/static/streaming-playlists/hls/private/ { return 401; }
    location ~ ^/static/streaming-playlists/ {
      add_header Access-Control-Allow-Origin *;
      rewrite ^/static/(.*)$ /$1 break;
    }
%s
  }
}`

// startOrigin runs nginx in root with the generated lines, in front of the application at app.
func startOrigin(t *testing.T, root, addr, app, httpLines, serverLines string) *foreign.Program {
	httpLines = strings.ReplaceAll(httpLines, "/var/cache", root)
	assert.NoError(t,
		os.WriteFile(filepath.Join(root, "nginx.conf"), fmt.Appendf(nil, originConf, httpLines, addr, app, serverLines), 0o600))
	return foreign.Start(t, exec.Command(testenv.Program(t, "nginx"), "-p", root, "-c", "nginx.conf", "-e", "stderr"), foreign.ListeningProbe(addr), waitTimeout)
}

// writeOriginMedia starts a live stream and writes a recording with byte ranges and PeerTube's hash list.
func writeOriginMedia(t *testing.T, dir string) {
	encode := func(name, input, muxer string) *program {
		assert.NoError(t, os.MkdirAll(filepath.Join(dir, name), 0o755))
		args := "-v error -nostdin " + input + " -f lavfi -i testsrc2=size=64x36:rate=5 -c:v libx264 -preset ultrafast -pix_fmt yuv420p -b:v 30k -g 5" +
			" -f hls -hls_time 1 -hls_list_size 0 -master_pl_name master.m3u8 " + muxer
		p, err := startProcess(t, nil, "ffmpeg", append(strings.Fields(args), filepath.Join(dir, name, "0.m3u8"))...)
		assert.NoError(t, err)
		return p
	}
	encode("live", "-re", "")
	recording := encode("film", "-t 20", "-hls_playlist_type vod -hls_segment_type fmp4 -hls_flags single_file")
	<-recording.ended
	playlist, _ := os.ReadFile(filepath.Join(dir, "film/0.m3u8"))
	data, err := os.ReadFile(filepath.Join(dir, "film/0.m4s"))
	if err != nil {
		t.Fatal(err, recording.output())
	}
	hashes := map[string]string{}
	for _, m := range regexp.MustCompile(`(\d+)@(\d+)`).FindAllStringSubmatch(string(playlist), -1) {
		length, _ := strconv.Atoi(m[1])
		from, _ := strconv.Atoi(m[2])
		hashes[fmt.Sprintf("%d-%d", from, from+length-1)] = fmt.Sprintf("%x", sha256.Sum256(data[from:from+length]))
	}
	text, _ := json.Marshal(map[string]any{"0.m4s": hashes})
	assert.NoError(t, os.WriteFile(filepath.Join(dir, "film/segments-sha256.json"), text, 0o644))
}

// TestEdgeMode adds an origin in Admin, pastes the page's lines into nginx, and plays ffmpeg's HLS
// output through the edge with hls.js and PeerTube's loaders.
//
//shoal:test quick
func TestEdgeMode(t *testing.T) {
	parallelHeavy(t, 25*time.Second)
	players, err := mediacheck.PlayerHandler()
	assert.NoError(t, err)
	pages := httptest.NewServer(players)
	t.Cleanup(pages.Close)
	root := t.TempDir()
	files := filepath.Join(root, strings.TrimPrefix(originDir, "/static"))
	writeOriginMedia(t, files)
	h := newSite(t, node.Options{})
	reserved := httptest.NewServer(nil) // holds nginx's port until the lines are known
	t.Cleanup(reserved.Close)
	origin, addr := reserved.URL, reserved.Listener.Addr().String()

	admin := browser.Shared(t).Open(t, browser.Emulation{Width: 380, Height: 1900})
	fill := func(selector, text string) {
		admin.Reveal(selector)
		admin.Do(`document.querySelector("` + selector + `").select()`)
		admin.Press(text)
	}
	admin.Goto(h.node.URL("/admin/edge"))
	admin.Wait(waitTimeout, `location.pathname === "/login" && document.querySelector("#login-form .outcome")`)
	fill("#username", "root")
	fill("#password", node.RootPassword+"\r")
	admin.Wait(waitTimeout, `location.pathname !== "/login"`)
	admin.Goto(h.node.URL("/admin/edge"))
	admin.Wait(waitTimeout, `document.querySelector("#origins-none")?.hidden === false`)
	fill("#origin-url", origin+"/w/video\r")
	admin.Wait(waitTimeout, `document.querySelector("#origin-url[aria-invalid]") && document.querySelector("#origin-form .outcome").textContent.includes("without a path")`)
	fill("#origin-url", origin+"\r")
	admin.Wait(waitTimeout, `document.querySelector("#origins pre")?.textContent`)
	lines := browser.Eval[[]string](admin, `[...document.querySelectorAll("#origins pre")].map((e) => e.textContent)`)
	saveArtifact(t, "edge-nginx.conf", []byte(lines[0]+lines[1]))
	reserved.Close()
	nginx := startOrigin(t, root, addr, pages.URL, lines[0], lines[1])
	request := func(method, target string, header http.Header) (int, string) {
		t.Helper()
		r, _ := http.NewRequestWithContext(waitContext(t), method, target, nil)
		r.Header = header
		res, err := http.DefaultTransport.RoundTrip(r)
		assert.NoError(t, err)
		defer res.Body.Close()
		body, _ := io.ReadAll(res.Body)
		return res.StatusCode, res.Header.Get("Location") + string(body)
	}
	edgeDir := h.node.URL("/edge/" + addr + originDir)
	h.waitFor("segments are redirected", func() bool {
		_, text := request("GET", origin+originDir+"film/0.m4s", http.Header{})
		return strings.HasPrefix(text, edgeDir+"film/0.m4s")
	})
	for _, tc := range []struct {
		method, name, authorization string
		status                      int
	}{
		{"GET", "film/0.m3u8", "", 200},
		{"GET", "film/segments-sha256.json", "", 200},
		{"GET", "film/0.m4s?videoFileToken=x", "", 200},
		{"GET", "film/0.m4s", "Bearer x", 200},
		{"OPTIONS", "film/0.m4s", "", 405},
		{"GET", "film/notes.txt", "", 404},
		{"GET", "private/film/0.m4s", "", 401},
		{"GET", "film/../private/film/0.m4s", "", 401},
		{"GET", "%70rivate/film/0.m4s", "", 401},
	} {
		header := http.Header{}
		if tc.authorization != "" {
			header.Set("Authorization", tc.authorization)
		}
		if status, text := request(tc.method, origin+originDir+tc.name, header); status != tc.status {
			t.Errorf("%v: got %d %.100q", tc, status, text)
		}
	}

	player := browser.Shared(t).Open(t, browser.Emulation{})
	play := func(site, video, flags, condition string) {
		t.Helper()
		dir := origin + originDir + video
		query := url.Values{"src": {dir + "/master.m3u8"}, "hashes": {dir + "/segments-sha256.json"}, "tracker": {"ws://" + h.node.HTTP + "/tracker/socket"}}
		player.Goto(site + "/?" + query.Encode() + flags)
		player.Wait(waitTimeout, `document.querySelector("video").played.length > 0 && `+condition)
		player.Goto("about:blank")
	}
	directDownloads := func() []string {
		log, err := os.ReadFile(filepath.Join(root, "access.log"))
		assert.NoError(t, err)
		return regexp.MustCompile(`(?m)^20\d \d+ /static/\S+\.(ts|m4s)\S* Mozilla`).FindAllString(string(log), -1)
	}
	h.waitFor("the live stream has begun", func() bool {
		_, err := os.Stat(filepath.Join(files, "live/05.ts"))
		return err == nil
	})
	const verified = `seen.good > 1 && seen.refused === 0`
	play(pages.URL, "live", "&live", `seen.http > 0`) // on a third site, as a federated instance would
	play(origin, "film", "&old", verified)
	if direct := directDownloads(); len(direct) > 0 {
		t.Errorf("the browser bypassed the edge: %q", direct)
	}
	request("GET", edgeDir+"film/0.m4s", http.Header{})
	request("GET", edgeDir+"film/0.m4s", http.Header{})
	admin.Reload()
	admin.Wait(waitTimeout, `parseFloat(document.querySelector("#origins dd")?.textContent) > 0`)
	admin.Wait(waitTimeout, `document.querySelector("#origins .notice").innerText.includes("outdated") && !document.querySelector("#origins .notice").hidden`)

	admin.Click("#origins .form-actions button")
	admin.Wait(waitTimeout, `document.querySelector("#origins .badge").textContent.startsWith("Paused")`)
	player = browser.Shared(t).Open(t, browser.Emulation{}) // with an empty cache
	play(origin, "film", "&old", verified)
	if len(directDownloads()) == 0 {
		t.Error("a paused edge did not send the browser back")
	}
	admin.Click("#origins .form-actions button")
	admin.Wait(waitTimeout, `!document.querySelector("#origins .badge").textContent.startsWith("Paused")`)

	nginx.Kill()
	if status, text := request("GET", edgeDir+"other/0.m3u8", http.Header{}); status != http.StatusBadGateway || !strings.Contains(text, "connection to the origin") {
		t.Errorf("dead origin: %d %s", status, text)
	}
	admin.Reload()
	admin.Wait(waitTimeout, `document.querySelector("#origins")?.textContent.includes("The connection to the origin failed.") && !document.querySelector("#budget-form").hidden`)
	fill("#budget", "2.5\r")
	admin.Wait(waitTimeout, `document.querySelector("#budget-form .outcome.good")`)
	admin.Wait(waitTimeout, `!document.querySelector("#disk-form").hidden`)
	fill("#disk-cache", "0\r")
	admin.Wait(waitTimeout, `document.querySelector("#disk-form .outcome.good") && document.querySelector("#disk-state").textContent.includes("Only live")`)
	var setting struct{ Value struct{ Budget int } }
	if h.mustCall(http.MethodGet, "/api/v1/shoal/settings/edge", nil, &setting); setting.Value.Budget != 2_500_000 {
		t.Errorf("saved %+v", setting.Value)
	}
	admin.Do(`document.querySelector("#origins details").open = true`)
	if wide := browser.Eval[int](admin, `document.documentElement.scrollWidth - document.documentElement.clientWidth`); wide > 0 {
		t.Errorf("the page is %d pixels too wide", wide)
	}
	keepScreenshot(t, "edge.png", admin)

	admin.Click("#origins .danger")
	admin.Wait(waitTimeout, `document.querySelector("#confirm-yes")`)
	admin.Click("#confirm-yes")
	admin.Wait(waitTimeout, `!document.querySelector("#origins-none").hidden`)
	if status, _ := request("GET", edgeDir+"film/0.m4s", http.Header{}); status != http.StatusNotFound {
		t.Errorf("removed origin: status %d", status)
	}
}
