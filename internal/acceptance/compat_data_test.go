//go:build linux

package acceptance

import (
	"archive/zip"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
)

// Each release's binary wrote a fixture in testdata/compat; see TestCompatGenerate. Never edit one.
const (
	fixtureHost     = "shoal.test"
	fixtureUser     = "streamer"
	fixturePassword = "password-of-the-fixture" // of fixtureUser and of the protected stream
)

// fixtureManifest describes the contents of a fixture.
type fixtureManifest struct {
	IDs       map[string]string // values for the {placeholders} in paths
	Responses []fixtureResponse // what the released binary served
}

type fixtureRequest struct {
	Path     string
	User     string `json:",omitempty"` // empty for an anonymous request
	Accept   string `json:",omitempty"`
	TokenFor string `json:",omitempty"` // the private video whose media token is sent
}

type fixtureResponse struct {
	fixtureRequest
	Status int
	Body   any `json:",omitempty"` // decoded JSON, a checksum of other content, or nil for an error
}

// fixtureNode is a node that runs on a fixture's data.
type fixtureNode struct {
	*site
	users map[string]*node.Account
	ids   map[string]string
}

func TestCompatDataDirectory(t *testing.T) {
	parallel(t, 5*time.Second)
	forEachRelease(t, func(t *testing.T, r release) {
		dir, manifest := unpackFixture(t, r)
		startFixture(t, "", filepath.Join(dir, "data"), manifest.IDs).verify(manifest)
	})
}

func TestCompatBackup(t *testing.T) {
	parallel(t, 5*time.Second)
	forEachRelease(t, func(t *testing.T, r release) {
		dir, manifest := unpackFixture(t, r)
		restored := node.NeverStarted(t)
		_, err := restored.Shoal(waitContext(t), "restore", filepath.Join(dir, "backup"))
		assert.NoError(t, err)
		f := startFixture(t, "", restored.Data, manifest.IDs)
		f.checkRefused(f.node.Anonymous(), f.expand("/api/v1/videos/{upload}"))
		f.confirmGrants("video")
		f.verify(manifest)
	})
}

// unpackFixture returns a temporary directory that holds "data" and "backup".
func unpackFixture(t *testing.T, r release) (dir string, manifest fixtureManifest) {
	t.Helper()
	dir = unpackFiles(t, r.revision, &manifest)
	return dir, manifest
}

// unpackFiles copies the files of a fixture in testdata/compat to a temporary directory, and
// decodes its manifest.
func unpackFiles(t *testing.T, name string, manifest any) (dir string) {
	t.Helper()
	fixtureDir := filepath.Join("testdata", "compat", name)
	archive, err := zip.OpenReader(filepath.Join(fixtureDir, "files.zip"))
	assert.NoError(t, err)
	defer archive.Close()
	dir = t.TempDir()
	assert.NoError(t, os.CopyFS(dir, archive))
	text, err := os.ReadFile(filepath.Join(fixtureDir, "manifest.json"))
	assert.NoError(t, err)
	assert.NoError(t, json.Unmarshal(text, manifest))
	return dir
}

// startFixture runs binary, or this tree's if it is empty, on a data directory.
func startFixture(t *testing.T, binary, data string, ids map[string]string) *fixtureNode {
	t.Helper()
	h := newSite(t, node.Options{Binary: binary, Data: data, Args: []string{
		"--public-url", "https://" + fixtureHost, "--cluster.name", "fixture",
	}})
	return &fixtureNode{h, map[string]*node.Account{"root": h.Account, "": h.node.Anonymous()}, ids}
}

// verify checks that the node serves everything that the released binary did, and accepts changes.
func (f *fixtureNode) verify(manifest fixtureManifest) {
	for _, want := range manifest.Responses {
		got := f.fetch(want.fixtureRequest)
		if got.Status != want.Status {
			f.Errorf("%+v: status %d, want %d", want.fixtureRequest, got.Status, want.Status)
			continue
		}
		for _, difference := range jsonLosses("body", want.Body, got.Body) {
			f.Errorf("%+v: %s", want.fixtureRequest, difference)
		}
	}
	f.call("", "POST /api/v1/shoal/lives/{password}/unlock", `{"password": "`+fixturePassword+`"}`)
	f.call(fixtureUser, "POST /api/v1/videos/{upload}/comment-threads", `{"text": "After the upgrade"}`)
	f.recordReplay("public")
}

func (f *fixtureNode) account(user string) *node.Account {
	f.Helper()
	if f.users[user] == nil {
		account, err := f.node.LogIn(waitContext(f.T), user, fixturePassword)
		assert.NoError(f.T, err)
		f.users[user] = account
	}
	return f.users[user]
}

// expand replaces the {placeholders} in text.
func (f *fixtureNode) expand(text string) string {
	for name, id := range f.ids {
		text = strings.ReplaceAll(text, "{"+name+"}", id)
	}
	return text
}

// request sends a request without a body. Anonymous requests do not follow redirects.
func (f *fixtureNode) request(method string, r fixtureRequest) (*http.Response, []byte) {
	f.Helper()
	path := f.expand(r.Path)
	if r.TokenFor != "" {
		var reply struct{ Files struct{ Token string } }
		f.mustCall(http.MethodPost, "/api/v1/videos/"+f.ids[r.TokenFor]+"/token", map[string]any{}, &reply)
		path += "?videoFileToken=" + reply.Files.Token
	}
	req, err := http.NewRequestWithContext(waitContext(f.T), method, f.node.URL(path), nil)
	assert.NoError(f.T, err)
	req.Header.Set("Accept", r.Accept)
	if r.Accept == "application/activity+json" {
		req.Header.Set("User-Agent", "PeerTube/8.2.1") // other software gets its texts as HTML
	}
	var res *http.Response
	if r.User == "" {
		res, err = http.DefaultTransport.RoundTrip(req)
	} else {
		res, err = f.account(r.User).Send(req.Context(), method, path, req.Header, nil, 0)
	}
	assert.NoError(f.T, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	assert.NoError(f.T, err)
	return res, body
}

// volatileFields matches values that are not stored data: login times, display text, the
// machine's addresses and the status of jobs.
var volatileFields = regexp.MustCompile(`"(lastLoginDate|label|rtmpUrls|status)":("[^"]*"|\[("[^"]*",?|\{[^{}]*\},?)*\]|null)`)

// calendarClock matches the fields of a stream's calendar that depend on the machine's clock.
var calendarClock = regexp.MustCompile(`"(now|clockConfirmed|next)":("[^"]*"|\{[^{}]*\}|\w+)`)

// subtitleEntries matches what a replay's multivariant playlist has gained since 0.4.0.
var subtitleEntries = regexp.MustCompile(`#EXT-X-MEDIA:TYPE=SUBTITLES,.*\n|,SUBTITLES="subtitles"`)

// fetch returns a response without the parts that differ between runs.
func (f *fixtureNode) fetch(r fixtureRequest) fixtureResponse {
	f.Helper()
	res, body := f.request(http.MethodGet, r)
	got := fixtureResponse{fixtureRequest: r, Status: res.StatusCode}
	switch {
	case res.StatusCode != http.StatusOK: // error messages may be reworded
	case strings.Contains(res.Header.Get("Content-Type"), "json"):
		_, rtmpPort, _ := net.SplitHostPort(f.node.RTMP)
		text := strings.NewReplacer(f.node.HTTP, fixtureHost, ":"+rtmpPort+"/", ":1935/").Replace(string(body))
		if strings.HasSuffix(r.Path, "/calendar") {
			text = calendarClock.ReplaceAllString(text, `"$1":""`)
		}
		assert.NoError(f.T, json.Unmarshal([]byte(volatileFields.ReplaceAllString(text, `"$1":""`)), &got.Body))
	default:
		if strings.Contains(r.Path, "-master.m3u8") {
			body = subtitleEntries.ReplaceAll(body, nil)
		}
		got.Body = fmt.Sprintf("%d bytes, SHA-256 %x", len(body), sha256.Sum256(body))
	}
	return got
}

// filledFields matches the fields that the first release always left empty for local videos.
var filledFields = regexp.MustCompile(`^body\.files$|\.torrent(Download)?Url$`)

// webVideoFields matches the fields that described fragmented MP4 files up to 0.6.0, and now describe
// ordinary ones. The fixtures also request the earlier URLs, whose bytes must not change.
var webVideoFields = regexp.MustCompile(`^body\.(files\[\d+\]\.(size|(file|torrent)(Download)?Url)|downloadUrl)$`)

// jsonLosses lists the values of want that got lacks or has changed. Objects may gain fields.
func jsonLosses(path string, want, got any) (losses []string) {
	if filledFields.MatchString(path) && slices.Contains([]string{"", "[]", "<nil>"}, fmt.Sprint(want)) {
		return nil
	}
	if webVideoFields.MatchString(path) && (want == "") == (got == "") {
		return nil
	}
	switch want := want.(type) {
	case map[string]any:
		if got, ok := got.(map[string]any); ok {
			for key := range want {
				if _, ok := got[key]; !ok {
					losses = append(losses, path+"."+key+" is missing")
					continue
				}
				losses = append(losses, jsonLosses(path+"."+key, want[key], got[key])...)
			}
			return losses
		}
	case []any:
		if got, ok := got.([]any); ok && len(got) == len(want) {
			for i := range want {
				losses = append(losses, jsonLosses(fmt.Sprintf("%s[%d]", path, i), want[i], got[i])...)
			}
			return losses
		}
	default:
		if want == got {
			return nil
		}
	}
	return []string{fmt.Sprintf("%s = %v, want %v", path, got, want)}
}

func TestCompatJSONLosses(t *testing.T) {
	want := map[string]any{"a": []any{1.0}, "b": nil}
	for text, count := range map[string]int{
		`{"a": [1], "b": null, "new": 1}`: 0,
		`{"a": [1]}`:                      1,
		`{"a": [], "b": null}`:            1,
		`{"a": [2], "b": {}}`:             2,
		`[]`:                              1,
	} {
		var got any
		assert.NoError(t, json.Unmarshal([]byte(text), &got))
		if losses := jsonLosses("", want, got); len(losses) != count {
			t.Errorf("%s: losses %q, want %d", text, losses, count)
		}
	}
}
