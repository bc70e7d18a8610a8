package screenshots

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/testenv"
)

// originConf serves files as PeerTube's nginx does.
const originConf = `daemon off; master_process off; pid nginx.pid; events {}
http {
  access_log off;
  client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
  %s
  server {
    listen %s;
    root .;
    add_header Access-Control-Allow-Origin *;
    %s
  }
}`

// TestEdge follows docs/edge.md, with the local CA instead of ACME and nginx instead of PeerTube.
func TestEdge(t *testing.T) {
	s := startSite(t)
	https, origin := foreign.FreeAddress(t), foreign.FreeAddress(t)
	url := "https://" + https
	s.shown = [][2]string{{"http://" + origin, "https://tube.example.org"}, {origin, "tube.example.org"}, {https, "live.example.org"}}
	p := s.logIn(s.url)
	p.click("Other", "Offload another site")
	p.fill("Name", "Example Edge")
	p.click("Finish setup")
	p.await("Add an origin")

	p.click("Reach people at home", "Address and protocols")
	p.fill("Public URL", url)
	p.fill("HTTPS", "For the local network")
	p.fill("HTTPS port", port(https))
	p.click("Federation", "Apply")
	p.await("Listening")
	p = s.logIn(url)
	p.Goto(url + "/admin/network")
	p.await("Listening")

	p.click("Streaming", "Edge", "Add an origin")
	p.fill("Site URL", "http://"+origin)
	p.click("Add origin")
	p.await("No traffic yet")
	p.click("Bandwidth budget")
	p.fill("Limit for all origins", "500")
	p.save("Limit for all origins")

	const playlist = "/static/streaming-playlists/hls/video/0.m3u8"
	root := t.TempDir()
	lines := browser.Eval[[]string](p.Page, `[...document.querySelectorAll("#origins pre")].map((e) => e.textContent)`)
	conf := fmt.Appendf(nil, originConf, strings.ReplaceAll(lines[0], "/var/cache", root), origin, lines[1])
	assert.NoError(t, os.WriteFile(filepath.Join(root, "nginx.conf"), conf, 0o600))
	assert.NoError(t, os.MkdirAll(filepath.Dir(root+playlist), 0o755))
	assert.NoError(t, exec.Command(testenv.Program(t, "ffmpeg"), "-i", demoClip, "-c", "copy", "-hls_list_size", "0", root+playlist).Run())
	foreign.Start(t, exec.Command(testenv.Program(t, "nginx"), "-p", root, "-c", "nginx.conf", "-e", "stderr"), foreign.ListeningProbe(origin), timeout)

	// watch downloads the video as a player on the origin does, and checks who served it.
	viewer := s.open(s.url+"/healthz", browser.Emulation{})
	watch := func(server string) {
		t.Helper()
		viewer.Goto("http://" + origin + "/")
		got := browser.Eval[string](viewer.Page, fmt.Sprintf(`(async () => {
			const list = await fetch(%q, { cache: "no-store" });
			let last;
			for (const name of (await list.text()).match(/^\w+\.ts$/gm)) {
				last = await fetch(new URL(name, list.url), { cache: "no-store" });
				await last.arrayBuffer();
			}
			return last.status + " " + last.url;
		})()`, playlist))
		if !strings.HasPrefix(got, "200 "+server) {
			t.Fatalf("got %s, want a segment from %s", got, server)
		}
	}
	for range 10 {
		watch(url)
	}
	p.Reload()
	p.await("Active")
	p.click("nginx lines")
	p.shoot("edge", "#origins")

	p.click("Pause")
	p.await("Paused")
	watch("http://" + origin)
}
