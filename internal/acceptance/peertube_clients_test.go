//go:build linux

package acceptance

import (
	"bytes"
	"image/jpeg"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// runClient runs a program in a new home directory, and returns that directory and the output.
func runClient(t *testing.T, program string, args ...string) (dir, output string) {
	t.Helper()
	dir = t.TempDir()
	cmd := exec.CommandContext(processingContext(t), program, args...)
	cmd.Dir, cmd.Env = dir, []string{"HOME=" + dir, "PATH=" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
	return dir, string(out)
}

// connectProxy returns the URL of a proxy that tunnels every CONNECT request to address.
func connectProxy(t *testing.T, address string) string {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		server, err := net.Dial("tcp", address)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		defer server.Close()
		client, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		_, _ = io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
		var copies sync.WaitGroup
		copies.Go(func() { _, _ = io.Copy(server, client); _ = server.Close() })
		copies.Go(func() { _, _ = io.Copy(client, server); _ = client.Close() })
		copies.Wait()
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}

// TestPeerTubeClients uploads with peertube-cli, and downloads with yt-dlp and aria2.
func TestPeerTubeClients(t *testing.T) {
	testenv.SoakOnly(t)
	cli := testenv.Program(t, testenv.Path("build/tools/peertube-cli/node_modules/.bin/peertube-cli"))
	ytdlp := testenv.Program(t, "yt-dlp")
	aria2 := testenv.Program(t, "aria2c")
	parallel(t, 30*time.Second)
	cert, key, _ := certificate(t)
	https := foreign.FreeAddress(t)
	h := newSite(t, node.Options{Args: []string{"--https", https, "--tls.cert", cert, "--tls.key", key}})
	const password = "password-of-the-uploader"
	h.mustCall(http.MethodPost, "/api/v1/users",
		map[string]any{"username": "uploader", "password": password, "email": "uploader@shoal.test", "role": 2}, nil)

	clip, thumbnail := filepath.Join(t.TempDir(), "clip.mp4"), filepath.Join(t.TempDir(), "white.png")
	assert.NoError(t,
		os.WriteFile(clip, encodeSample(t, "clip.mp4", "-c:v libx264 -preset ultrafast -qp 1 -pix_fmt yuv420p -g 50 -c:a aac"), 0o600))
	assert.NoError(t, os.WriteFile(thumbnail, encodeFile(t, "white.png", nil, "-f lavfi -i color=white:850x480 -frames:v 1"), 0o600))
	runClient(t, cli, "upload", "--url", h.node.URL(""), "--username", "uploader", "--password", password,
		"--file", clip, "--thumbnail", thumbnail, "--video-name", "From the CLI", "--tags", "one,two")
	v := h.videoDetails("1")
	if v.Name != "From the CLI" || v.Duration != 8 || len(v.Tags) != 2 {
		t.Fatalf("uploaded video: %+v", v)
	}
	preview, err := jpeg.Decode(bytes.NewReader(h.mustGet(waitContext(t), h.node.URL(v.PreviewPath))))
	assert.NoError(t, err)
	if r, g, b, _ := preview.At(200, 200).RGBA(); min(r, g, b) < 0xf000 {
		t.Error("the uploaded thumbnail is not used")
	}

	_, table := runClient(t, cli, "redundancy", "list-remote-redundancies", "--url", h.node.URL(""), "--username", "root", "--password", node.RootPassword)
	if !strings.Contains(table, "by instances") {
		t.Errorf("list of mirrors:\n%s", table)
	}

	// yt-dlp's PeerTube extractor only connects to port 443.
	proxy := connectProxy(t, https)
	for _, tc := range []struct{ url, proxy, extractor string }{
		{"https://shoal.test/w/" + v.ShortUUID, proxy, "PeerTube"},
		{"https://shoal.test/videos/embed/" + v.UUID, proxy, "PeerTube"},
		{h.node.URL("/w/" + v.ShortUUID), "", "generic"},
	} {
		dir, out := runClient(t, ytdlp, "--no-check-certificates", "--proxy", tc.proxy, "--no-simulate",
			"--print", "%(extractor)s: %(title)s", "--output", "video.mp4", tc.url)
		got, warnings, err := mediacheck.Decode(waitContext(t), filepath.Join(dir, "video.mp4"), 20)
		if !strings.Contains(out, tc.extractor+": "+v.Name) || err != nil || warnings != "" || got.Video != 200 || got.Audio < 370 {
			t.Errorf("yt-dlp %s: %+v, %v, %s\n%s", tc.url, got, err, warnings, out)
		}
	}

	file := v.WebVideos[0]
	want := h.mustGet(waitContext(t), file.URL)
	download := func(torrent string) {
		dir, out := runClient(t, aria2, "--enable-dht=false", "--enable-dht6=false", "--bt-enable-lpd=false",
			"--enable-peer-exchange=false", "--disable-ipv6", "--interface=127.0.0.1", "--seed-time=0", "--bt-stop-timeout=30", torrent)
		got, err := os.ReadFile(filepath.Join(dir, path.Base(file.URL)))
		if err != nil || !bytes.Equal(got, want) || len(got) <= 1<<20 {
			t.Errorf("aria2c: %d bytes, %v; want %d bytes in several pieces\n%s", len(got), err, len(want), out)
		}
		t.Logf("aria2c verified %d bytes", len(got))
	}
	download(file.TorrentDownload)
	h.mustCall(http.MethodPut, "/api/v1/videos/"+v.UUID, map[string]any{"privacy": 3}, nil)
	download(file.Torrent + h.fileTokenQuery(v.UUID))
}
