package web_test

import (
	"io"
	"net/http"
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

// startNginx runs nginx with the content of an http block that listens on the given address.
func startNginx(t *testing.T, address, conf string) *foreign.Program {
	t.Helper()
	dir := t.TempDir()
	conf = `daemon off; master_process off; pid nginx.pid; error_log stderr; events {} http { access_log off;
		client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;` + conf + "}"
	assert.NoError(t, os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(conf), 0o600))
	command := exec.Command(testenv.Program(t, "nginx"), "-p", dir, "-c", "nginx.conf", "-e", "stderr")
	return foreign.Start(t, command, foreign.ListeningProbe(address), waitTimeout)
}

// The proxy has a password, passes no headers of its own, and limits requests to 1 MiB.
func TestBehindMinimalNginx(t *testing.T) {
	const public = "https://radio.test"
	s, address, users := ownSite(t, "--public-url", public), foreign.FreeAddress(t), filepath.Join(t.TempDir(), "users")
	assert.NoError(t, os.WriteFile(users, []byte("crew:{PLAIN}door\n"), 0o600))
	nginx := startNginx(t, address, "server { listen "+address+"; auth_basic crew; auth_basic_user_file "+users+"; location / { proxy_pass "+s.base+"; } }")
	live := s.root.newStream("Radio", nil)
	defer s.publish(live)()
	for _, path := range []string{"/listen/" + live.uuid + ".m3u", "/status-json.xsl"} {
		res, err := http.Get("http://crew:door@" + address + path)
		assert.NoError(t, err)
		body, _ := io.ReadAll(res.Body)
		if _ = res.Body.Close(); !strings.Contains(string(body), public+"/listen/"+live.uuid) {
			t.Errorf("%s lacks the public URL: %s", path, body)
		}
	}

	p := s.open(browser.Emulation{})
	p.Goto("http://crew:door@" + address + "/healthz") // the browser remembers the password
	logInAt(p, "http://"+address, "root")
	// The first file passes for an MP4 until it is processed. The second is refused at once.
	for start, result := range map[string]string{`\0\0\0 ftypisom`: "Upload complete|Processing failed", "text": "unsupported format"} {
		p.Goto("http://" + address + "/my/upload")
		p.Wait(waitTimeout, `document.querySelector('#upload-privacy')?.value`)
		p.Do(`{
			const files = new DataTransfer();
			files.items.add(new File(['` + start + `', new Uint8Array(3e6)], 'song.m4a'));
			document.querySelector('#upload-file').files = files.files;
		}`)
		p.Do(fill("#upload-form", map[string]string{"name": "Song"}))
		submit(p, "#upload-form")
		p.Wait(waitTimeout, `/`+result+`/.test(document.body.innerText)`)
	}
	if !strings.Contains(nginx.Log(), "too large body") {
		t.Error("nginx refused nothing")
	}
}
