//go:build linux

package acceptance

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/golden"
	"shoal/internal/testkit/node"
)

// Pages and federation routes have no published index, so TestCompatRoutes requests each of these
// paths. Add new routes here.
const (
	pageRoutes = `/ /about /search /login /register /invitation /setup /welcome /studio /studio/{public} /remote-interaction
		/w/{upload} /w/p/{playlist} /c/concerts /a/streamer /videos/embed/{upload} /video-playlists/embed/{playlist}
		/videos/watch/{upload} /video-playlists/{playlist} /video-channels/concerts /accounts/streamer
		/c/concerts/videos /c/concerts/video-playlists /a/streamer/videos /a/streamer/video-channels
		/my /my/videos /my/videos/{upload} /my/upload /my/account /my/mutes /my/reports /my/notifications
		/my/subscriptions /my/playlists /my/library /my/event-report /my/crew /my/monitor /my/publishing
		/moderation /moderation/reports /moderation/blocks /moderation/registrations /moderation/log
		/station/on-air /station/schedule /station/presenters /station/reports /station/settings
		/admin/edge
		/captioner /captions/{public}
		/admin /admin/users /admin/limits /admin/storage /admin/nodes /admin/federation /admin/instance
		/feeds/videos.xml /feeds/videos.atom /feeds/videos.json /feeds/podcast/videos.xml?videoChannelName=concerts
		/admin/board
		/admin/network /admin/internet /admin/backup
		/admin/search /search-index
		/admin/plugins
		/hall/{public} /studio/{public}/timeline /interpret /present /phone-test
		/admin/access /admin/delivery /admin/signup /admin/webhooks /admin/overview /admin/alerts /admin/automation
		/help /help/venue /my/hall-check
		/streams /archive /poster /poster/{public}
		/feeds/subscriptions.xml /feeds/subscriptions.atom /feeds/subscriptions.json
		/services/oembed?url=https://shoal.test/w/{upload}`
	federationRoutes = `/.well-known/nodeinfo /.well-known/host-meta /nodeinfo/2.0.json
		/.well-known/webfinger?resource=acct:streamer@shoal.test
		/accounts/peertube /accounts/streamer /accounts/streamer/outbox /accounts/streamer/followers
		/accounts/streamer/following /accounts/streamer/playlists
		/video-channels/concerts /video-channels/concerts/outbox /video-channels/concerts/followers
		/video-channels/concerts/following /video-channels/concerts/playlists
		/videos/watch/{upload} /videos/watch/{upload}/activity /videos/watch/{upload}/announces
		/videos/watch/{upload}/likes /videos/watch/{upload}/dislikes /videos/watch/{upload}/comments
		/videos/watch/{upload}/comments/{comment.id} /videos/watch/{upload}/chapters
		/videos/watch/{upload}/announces/concerts
		/video-playlists/{playlist} /video-playlists/{playlist}/videos/{element.id}
		/w/{upload} /w/p/{playlist} /c/concerts /a/streamer
		/c/concerts/videos /c/concerts/video-playlists /a/streamer/videos /a/streamer/video-channels`
	inboxRoutes = `/inbox /accounts/streamer/inbox /video-channels/concerts/inbox`
)

func TestCompatRoutes(t *testing.T) {
	parallel(t, time.Second)
	dir, manifest := unpackFixture(t, firstRelease)
	f := startFixture(t, "", filepath.Join(dir, "data"), manifest.IDs)
	golden.AppendOnly(t, "compat/rest.golden", f.restOperations())
	golden.AppendOnly(t, "compat/pages.golden", f.probeRoutes(http.MethodGet, "text/html", pageRoutes))
	golden.AppendOnly(t, "compat/federation.golden", append(
		f.probeRoutes(http.MethodGet, activityJSON, federationRoutes),
		f.probeRoutes(http.MethodPost, activityJSON, inboxRoutes)...))
}

// probeRoutes lists the status and media type with which each path answers an anonymous request.
func (f *fixtureNode) probeRoutes(method, accept, paths string) (lines []string) {
	for path := range strings.FieldsSeq(paths) {
		res, _ := f.request(method, fixtureRequest{Path: path, Accept: accept})
		if res.StatusCode == http.StatusNotFound {
			f.Errorf("%s %s: %s", method, path, res.Status)
			continue
		}
		mediaType, _, _ := strings.Cut(res.Header.Get("Content-Type"), ";")
		lines = append(lines, strings.TrimSpace(fmt.Sprintln(method, path, res.StatusCode, mediaType)))
	}
	return lines
}

// restOperations lists the operations and query parameters in the node's OpenAPI document.
func (f *fixtureNode) restOperations() (lines []string) {
	var document struct {
		Paths map[string]map[string]struct{ Parameters []struct{ In, Name string } }
	}
	_, text := f.request(http.MethodGet, fixtureRequest{Path: "/api/v1/shoal/openapi.json"})
	assert.NoError(f.T, json.Unmarshal(text, &document))
	for path, operations := range document.Paths {
		for method, operation := range operations {
			route := strings.ToUpper(method) + " " + path
			lines = append(lines, route)
			for _, p := range operation.Parameters {
				if p.In == "query" {
					lines = append(lines, route+" ?"+p.Name)
				}
			}
		}
	}
	return lines
}

func TestCompatConfigKeys(t *testing.T) {
	parallel(t, time.Second)
	// The keys of a list's elements are printed only if the list has one.
	file := filepath.Join(t.TempDir(), "shoal.yaml")
	assert.NoError(t, os.WriteFile(file, []byte(`lives: [{name: stage, key: a-long-secret-stream-key, title: Stage,
  replay: true, uuid: 7f3c1d52-9b1e-4c57-8a40-2f6d0e5b9c11}]`), 0o600))
	printed, err := node.NeverStarted(t).Shoal(waitContext(t), "config", "print", "--config", file)
	assert.NoError(t, err)
	var config any
	assert.NoError(t, yaml.Unmarshal([]byte(printed), &config))
	golden.AppendOnly(t, "compat/config-keys.golden", yamlKeys("", config))
}

func yamlKeys(prefix string, value any) (keys []string) {
	switch value := value.(type) {
	case map[string]any:
		for key, child := range value {
			keys = append(append(keys, prefix+key), yamlKeys(prefix+key+".", child)...)
		}
	case []any:
		for _, element := range value {
			keys = append(keys, yamlKeys(prefix, element)...)
		}
	}
	return keys
}

func TestCompatConfigFlags(t *testing.T) {
	parallel(t, time.Second)
	help := runCommand(t, node.Binary(t), "serve", "--help")
	var names []string
	for _, match := range regexp.MustCompile(`(?m)^\s*(--[\w.-]*\w)|(SHOAL_\w+)`).FindAllStringSubmatch(string(help), -1) {
		names = append(names, match[1]+match[2])
	}
	golden.AppendOnly(t, "compat/config-flags.golden", names)
}
