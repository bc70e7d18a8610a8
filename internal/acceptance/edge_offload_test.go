//go:build linux

package acceptance

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/s3"
	"shoal/internal/testkit/testenv"
)

// offload is a node in edge mode, and the nginx that redirects to it.
type offload struct {
	*site
	root, addr string // of nginx
	origins    []map[string]any
}

func newOffload(t *testing.T, more ...map[string]any) *offload {
	o := &offload{root: t.TempDir(), addr: foreign.FreeAddress(t)}
	o.site = newSite(t, node.Options{Args: []string{"--http", foreign.FreeAddress(t)}})
	o.origins = append([]map[string]any{{"url": "http://" + o.addr}}, more...)
	o.save(0)
	return o
}

func (o *offload) save(budget int) {
	o.mustCall(http.MethodPut, "/api/v1/shoal/settings/edge", map[string]any{"origins": o.origins, "budget": budget}, nil)
}

type edgeOrigin struct {
	Nginx    string
	Lines    struct{ HTTP, Server, BaseURL string }
	Outdated bool
}

func (o *offload) status() []edgeOrigin {
	var status struct{ Origins []edgeOrigin }
	o.mustCall(http.MethodGet, "/api/v1/shoal/edge", nil, &status)
	return status.Origins
}

// startNginx starts the origin with the lines of all origins.
func (o *offload) startNginx(app string) {
	var httpLines, serverLines string
	for _, origin := range o.status() {
		httpLines, serverLines = httpLines+origin.Lines.HTTP, serverLines+origin.Lines.Server
	}
	startOrigin(o.T, o.root, o.addr, app, httpLines, serverLines)
}

func (o *offload) restartNode() {
	o.site = newSite(o.T, node.Options{Data: o.node.Data, Args: []string{"--http", o.node.HTTP}})
}

// file returns the path on disk of a file in originDir.
func (o *offload) file(name string) string {
	path := filepath.Join(o.root, strings.TrimPrefix(originDir, "/static"), name)
	assert.NoError(o.T, os.MkdirAll(filepath.Dir(path), 0o755))
	return path
}

// download gets a path from nginx, following redirects, and returns the response and its checksum.
func (o *offload) download(path string) (*http.Response, uint32) {
	o.Helper()
	r, _ := http.NewRequestWithContext(o.Context(), http.MethodGet, "http://"+o.addr+path, nil)
	r.Close = true
	res, err := http.DefaultClient.Do(r)
	assert.NoError(o.T, err)
	defer res.Body.Close()
	sum := crc32.NewIEEE()
	_, err = io.Copy(sum, res.Body)
	assert.NoError(o.T, err)
	return res, sum.Sum32()
}

// awaitOffload waits until nginx redirects a path to the node, or until it no longer does.
func (o *offload) awaitOffload(path string, want bool) {
	o.Helper()
	o.waitFor(fmt.Sprintf("offloading is %t", want), func() bool {
		r, _ := http.NewRequestWithContext(o.Context(), http.MethodGet, "http://"+o.addr+path, nil)
		r.Close = true
		r.Header.Set("Range", "bytes=0-1")
		res, err := http.DefaultTransport.RoundTrip(r)
		assert.NoError(o.T, err)
		defer res.Body.Close()
		if res.StatusCode != http.StatusPartialContent && res.StatusCode != http.StatusTemporaryRedirect {
			o.Fatalf("nginx answered %s", res.Status)
		}
		return strings.HasPrefix(res.Header.Get("Location"), o.node.URL("/")) == want
	})
}

// offloadPlayer plays a stream with hls.js's default settings, and counts the stalls.
const offloadPlayer = `import("/modules/hls.js/dist/hls.mjs").then(({ default: Hls }) => {
	const video = document.body.appendChild(document.createElement("video")), hls = new Hls();
	window.seen = { stalls: 0, played: 0 };
	video.muted = true;
	video.ontimeupdate = () => (seen.played = video.played.length && video.played.end(0) - video.played.start(0));
	video.onwaiting = () => seen.played > 0.5 && seen.stalls++;
	hls.on("hlsManifestParsed", () => video.play());
	hls.loadSource(%q), hls.attachMedia(video);
})`

// TestEdgeOutages checks that the origin takes over whenever the node cannot serve. The long form
// also plays a live stream with PeerTube's segment length in Chromium.
func TestEdgeOutages(t *testing.T) {
	t.Parallel()
	players, err := mediacheck.PlayerHandler()
	assert.NoError(t, err)
	pages := httptest.NewServer(players)
	t.Cleanup(pages.Close)
	o := newOffload(t)
	o.startNginx(pages.URL)
	const segment = originDir + "other/0.ts"
	data := bytes.Repeat([]byte("media"), 1000)
	assert.NoError(t, os.WriteFile(o.file("other/0.ts"), data, 0o644))

	var viewer *browser.Page
	watch := func() *browser.Page {
		p := browser.Shared(t).Open(t, smallWindow)
		p.Goto(pages.URL + "/modules/")
		p.Do(fmt.Sprintf(offloadPlayer, "http://"+o.addr+originDir+"live/0.m3u8"))
		p.Wait(waitTimeout, `window.seen?.played > 1`)
		return p
	}
	playFor := func(seconds float64) {
		viewer.Wait(waitTimeout, fmt.Sprint("seen.played > ", browser.Eval[float64](viewer, "seen.played")+seconds))
	}
	if testenv.Scale(false, true) {
		clip := clips.File(t, "-f lavfi -i testsrc2=size=160x90:rate=10 -t 4 -c:v libx264 -preset ultrafast -g 20 -b:v 3M -maxrate 3M -bufsize 1M -nal-hrd cbr clip.flv")
		_, err := startProcess(t, nil, "ffmpeg", strings.Fields("-v error -nostdin -re -stream_loop -1 -i "+clip+" -c copy -f hls -hls_time 4 -hls_list_size 15 "+o.file("live/0.m3u8"))...)
		assert.NoError(t, err)
		o.waitFor("the stream has three segments", func() bool { _, err := os.Stat(o.file("live/03.ts")); return err == nil })
		viewer = watch()
	}

	pause := func(paused bool) { o.origins[0]["paused"] = paused; o.save(0) }
	o.awaitOffload(segment, true)
	for _, fault := range []struct {
		name       string
		begin, end func()
	}{
		{"killed", func() { o.node.Kill() }, o.restartNode},
		{"hung", func() { o.node.Signal(syscall.SIGSTOP) }, func() { o.node.Signal(syscall.SIGCONT) }},
		{"paused", func() { pause(true) }, func() { pause(false) }},
		{"over budget", func() { o.save(8); o.mustGet(t.Context(), o.node.URL("/edge/"+o.addr+segment+"?shoal=checked")) }, func() { o.save(0) }},
	} {
		if viewer != nil {
			playFor(6)
		}
		fault.begin()
		o.awaitOffload(segment, false)
		if res, sum := o.download(segment); sum != crc32.ChecksumIEEE(data) || res.Header.Get("Access-Control-Allow-Origin") != "*" {
			t.Errorf("%s: the origin answered %s with %v", fault.name, res.Status, res.Header)
		}
		if viewer != nil {
			watch().Goto("about:blank") // a newcomer
			playFor(16)
			if stalls := browser.Eval[int](viewer, "seen.stalls"); stalls > 0 {
				t.Errorf("%s: %d stalls so far", fault.name, stalls)
			}
		}
		fault.end()
		returned := time.Now()
		o.awaitOffload(segment, true)
		testenv.Within(t, "offloading again after being "+fault.name, time.Since(returned), 5*time.Second)
	}
	if o.status()[0].Outdated {
		t.Error("the current lines are reported as outdated")
	}
}

func TestEdgeReplayCache(t *testing.T) {
	t.Parallel()
	o, size := newOffload(t), testenv.Scale[int64](24<<20, 1e9)
	f, err := os.Create(o.file("replay/720-fragmented.mp4"))
	assert.NoError(t, err)
	want := crc32.NewIEEE()
	_, err = io.CopyN(io.MultiWriter(f, want), rand.NewChaCha8([32]byte{}), size)
	assert.NoError(t, err)
	assert.NoError(t, f.Close())
	o.startNginx(o.node.URL(""))
	const replay = originDir + "replay/720-fragmented.mp4"
	for i := range testenv.Scale(2, 10) {
		if i == 1 { // empty the memory cache
			o.node.Kill()
			o.restartNode()
		}
		o.awaitOffload(replay, true)
		if _, sum := o.download(replay); sum != want.Sum32() {
			t.Fatalf("download %d is damaged", i)
		}
	}
	log, err := os.ReadFile(filepath.Join(o.root, "access.log"))
	assert.NoError(t, err)
	var copies float64
	for _, m := range regexp.MustCompile(`(?m)^\d+ (\d+)`).FindAllStringSubmatch(string(log), -1) {
		n, _ := strconv.ParseFloat(m[1], 64)
		copies += n / float64(size)
	}
	if t.Logf("the origin sent %.3f copies", copies); copies < 1 || copies > 1.1 {
		t.Error("want 1 to 1.1 copies")
	}
}

// TestEdgeObjectStorage also replaces the lines of 0.3.0, which must work until then.
func TestEdgeObjectStorage(t *testing.T) {
	t.Parallel()
	bucket := s3.Start(t)
	bucketHost := strings.TrimPrefix(bucket.URL(), "http://")
	client, err := minio.New(bucketHost, &minio.Options{Creds: credentials.NewStaticV4(s3.AccessKey, s3.SecretKey, ""), Region: s3.Region})
	assert.NoError(t, err)
	assert.NoError(t, client.SetBucketPolicy(t.Context(), s3.Bucket,
		`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::`+s3.Bucket+`/hls/a/*"}]}`))
	data := []byte("#EXTM3U\n" + strings.Repeat("0.mp4\n", 100))
	for _, key := range []string{"hls/a/0.m3u8", "hls/a/0.mp4", "hls/a/segments-sha256.json", "hls/secret/0.mp4"} {
		_, err := client.PutObject(t.Context(), s3.Bucket, key, bytes.NewReader(data), int64(len(data)), minio.PutObjectOptions{})
		assert.NoError(t, err)
	}
	o := newOffload(t, map[string]any{"url": bucket.URL(), "path": s3.Bucket, "bucket": true})
	assert.NoError(t, os.WriteFile(o.file("a/0.m3u8"), data, 0o644))
	want := func(path, server string) {
		t.Helper()
		res, sum := o.download(path)
		if sum != crc32.ChecksumIEEE(data) || res.Request.URL.Host != server || res.Uncompressed != strings.HasSuffix(path, ".m3u8") {
			t.Errorf("%s: %s from %s, gzip = %t; want it from %s", path, res.Status, res.Request.URL, res.Uncompressed, server)
		}
	}

	old := startOrigin(t, o.root, o.addr, o.node.URL(""), "", o.status()[0].Nginx)
	if want(originDir+"a/0.m3u8", o.node.HTTP); !o.status()[0].Outdated {
		t.Error("the lines of 0.3.0 are not reported as outdated")
	}
	old.Kill()

	o.startNginx(o.node.URL(""))
	dir := o.status()[1].Lines.BaseURL + "/" + s3.Bucket + "/hls/"
	want(originDir+"a/0.m3u8", o.addr)
	want(dir+"a/0.m3u8", o.addr)
	want(dir+"a/segments-sha256.json", bucketHost)
	o.awaitOffload(dir+"a/0.mp4", true)
	want(dir+"a/0.mp4", o.node.HTTP)
	if res, _ := o.download(dir + "secret/0.mp4"); res.StatusCode != http.StatusForbidden {
		t.Errorf("private object: %s", res.Status)
	}
	o.node.Kill()
	o.awaitOffload(dir+"a/0.mp4", false)
	want(dir+"a/0.mp4", bucketHost)
}
