//go:build linux

package acceptance

import (
	"bytes"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/node"
)

// nginx runs nginx in front of a node, with the configuration from docs/network.md.
func nginx(t *testing.T, at, to, cert, key string) {
	t.Helper()
	foreign.Start(t, nginxCommand(t, at, to, cert, key), foreign.ListeningProbe(at), waitTimeout)
}

func nginxCommand(t *testing.T, at, to, cert, key string) *exec.Cmd {
	t.Helper()
	page, err := os.ReadFile("../../docs/network.md")
	assert.NoError(t, err)
	_, text, _ := strings.Cut(string(page), "\n    map $http_upgrade")
	text, _, ok := strings.Cut(text, "\n        }\n    }\n")
	if !ok {
		t.Fatal("nginx configuration not found in docs/network.md")
	}
	folder := t.TempDir()
	text = strings.NewReplacer(
		"listen 443", "listen "+at, "http://127.0.0.1:8080", "http://"+to,
		"/etc/letsencrypt/live/live.example.org/fullchain.pem", cert, "/etc/letsencrypt/live/live.example.org/privkey.pem", key,
	).Replace("map $http_upgrade" + text + "\n}}")
	conf := filepath.Join(folder, "nginx.conf")
	text = "daemon off; master_process off; pid nginx.pid; error_log stderr; events {} http { access_log off; client_body_temp_path body; proxy_temp_path proxy; " + text + "\n}\n"
	assert.NoError(t, os.WriteFile(conf, []byte(text), 0o600))
	return exec.Command("nginx", "-p", folder, "-c", conf, "-e", "stderr")
}

// TestBehindNginx checks federation, uploads and the tracker through nginx.
func TestBehindNginx(t *testing.T) {
	parallel(t, 10*time.Second)
	cert, key, client := certificate(t)
	at := foreign.FreeAddress(t)
	a := &instance{newSite(t, node.Options{Args: []string{"--public-url", "https://" + at, "--federation.private", "127.0.0.0/8", "--federation.roots", cert}}), at}
	a.createSigningKey()
	nginx(t, at, a.node.HTTP, cert, key)
	b := newInstance(t, cert, key, client)

	b.mustCall(http.MethodPost, "/api/v1/server/following", map[string]any{"hosts": []string{a.host}}, nil)
	if err := assert.Await(longContext(t), "the follow is accepted", func() error {
		if all := b.follows("following"); len(all) != 1 || all[0].State != "accepted" {
			return errors.New("not yet")
		}
		return nil
	}); err != nil {
		t.Errorf("%v\n%s", err, a.node.Log())
	}

	chunk := bytes.NewReader(make([]byte, 8<<20))
	upload, err := http.NewRequest(http.MethodPost, "https://"+at+"/api/v1/videos/upload-resumable", chunk)
	assert.NoError(t, err)
	upload.Header.Set("Content-Type", "application/octet-stream")
	upload.Close = true // nginx closes the connection after an early reply, which can break the next request
	res, err := client.Do(upload)
	assert.NoError(t, err)
	_ = res.Body.Close()
	if res.StatusCode != http.StatusUnauthorized { // from the node, so nginx did not limit the size
		t.Errorf("upload chunk: %s", res.Status)
	}

	wantInboxesClose(t, client, "https://"+at)

	a.enableSharing()
	dial := websocket.Dialer{TLSClientConfig: client.Transport.(*http.Transport).TLSClientConfig}
	conn, _, err := dial.DialContext(waitContext(t), "wss://"+at+"/tracker/socket", nil)
	if err != nil {
		t.Fatalf("the tracker: %v", err)
	}
	_ = conn.Close()
}
