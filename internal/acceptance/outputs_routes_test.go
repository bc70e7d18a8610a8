//go:build linux

package acceptance

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// routeTable holds the routes that a client without a login can use, as patterns of an http.ServeMux.
type routeTable struct {
	mounted    []string // the node's own mux
	operations []string // the API
	settings   []string // names of the per-stream settings
	requests   []routeRequest

	mountedMux *http.ServeMux
}

// routeRequest is a GET request. Its path may have the placeholders of subject.expand.
type routeRequest struct{ path, accept string }

// readRoutes reads the API from the node's OpenAPI document, and the rest from the list that
// TestNodeWithAllFeatures compares with the node's mux.
func readRoutes(h *site) *routeTable {
	table := &routeTable{
		mounted:    readLines(h.T, "internal/app/testdata/routes.golden"),
		requests:   pagesToRequest(),
		mountedMux: http.NewServeMux(),
	}
	for _, pattern := range table.mounted {
		table.mountedMux.Handle(pattern, http.NotFoundHandler())
	}
	var document struct {
		Paths map[string]map[string]json.RawMessage
	}
	h.mustCall(http.MethodGet, "/api/v1/shoal/openapi.json", nil, &document)
	for path, methods := range document.Paths {
		for method, description := range methods {
			table.addOperation(h.T, strings.ToUpper(method), path, description)
		}
	}
	return table
}

func readLines(t *testing.T, path string) []string {
	text, err := os.ReadFile(testenv.Path(path))
	assert.NoError(t, err)
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

// operationPaths turns the path of an operation into one that names a subject.
var operationPaths = strings.NewReplacer(
	"/accounts/{id}", "/accounts/streamer",
	"/video-channels/{id}", "/video-channels/concerts",
	"/video-playlists/{id}", "/video-playlists/{playlist}",
	"/control/{id}", "/control/{control}",
	"{id}", "{uuid}",
	"{comment}", "{comment.id}",
)

// queryValues make a list include the subject.
var queryValues = map[string]string{"search": "streamer", "count": "100", "videoCount": "100", "includeScheduledLive": "true"}

func (table *routeTable) addOperation(t *testing.T, method, path string, description []byte) {
	var operation struct {
		Access     string `json:"x-access"`
		Parameters []struct{ In, Name string }
	}
	assert.NoError(t, json.Unmarshal(description, &operation))
	setting, isOfStream := strings.CutPrefix(path, "/api/v1/shoal/lives/{id}/")
	if isOfStream && method == http.MethodPut && !strings.Contains(setting, "/") {
		table.settings = append(table.settings, setting)
	}
	if operation.Access != "anyone" {
		return
	}
	table.operations = append(table.operations, method+" "+path)
	if method != http.MethodGet || strings.Contains(path, "{file}") {
		return // files are found through links
	}
	query := url.Values{}
	for _, p := range operation.Parameters {
		if value, ok := queryValues[p.Name]; ok && p.In == "query" {
			query.Set(p.Name, value)
		}
	}
	table.requests = append(table.requests, routeRequest{path: operationPaths.Replace(path) + "?" + query.Encode()})
}

// accountPages need a login, and get all content from the API.
var accountPages = regexp.MustCompile(`^/(admin|my|moderation|station|help)\b`)

// pagesToRequest returns the requests for what is not in the OpenAPI document.
func pagesToRequest() (requests []routeRequest) {
	for path := range strings.FieldsSeq(pageRoutes + " /s/streamer /status-json.xsl /metrics") {
		if !accountPages.MatchString(path) {
			requests = append(requests, routeRequest{path: path, accept: "text/html"})
		}
	}
	for path := range strings.FieldsSeq(federationRoutes) {
		requests = append(requests, routeRequest{path: path, accept: activityJSON})
	}
	for _, p := range metadataProbes {
		requests = append(requests, routeRequest{path: p.path, accept: p.accept})
	}
	return requests
}

// routeOf returns the pattern that serves a GET request.
func (table *routeTable) routeOf(path string) string {
	request := &http.Request{Method: http.MethodGet, URL: &url.URL{Path: strings.Split(path, "?")[0]}}
	best := ""
	for _, operation := range table.operations {
		// A literal segment wins over a parameter, which sorts after it.
		if matchesOperation(operation, request.URL.Path) && (best == "" || operation < best) {
			best = operation
		}
	}
	if best != "" {
		return best
	}
	_, pattern := table.mountedMux.Handler(request)
	return pattern
}

func matchesOperation(operation, path string) bool {
	template, isGet := strings.CutPrefix(operation, "GET ")
	return isGet && slices.EqualFunc(strings.Split(template, "/"), strings.Split(path, "/"), func(want, got string) bool {
		return want == got || strings.HasPrefix(want, "{")
	})
}

// expand replaces the placeholders and the example names of pageRoutes, federationRoutes and
// metadataProbes with those of the subject and one of its videos.
func (s *subject) expand(path, uuid string) string {
	return strings.NewReplacer(
		"{uuid}", uuid, "{upload}", uuid, "{public}", uuid,
		"{playlist}", s.playlist, "{element.id}", fmt.Sprint(s.element), "{comment.id}", fmt.Sprint(s.comment),
		"{control}", s.control, "{channel}", fmt.Sprint(s.owner.channel), "{origin}", s.site.origin,
		"streamer", s.name, "concerts", s.name+"_channel", fixtureHost, strings.TrimPrefix(s.site.origin, "https://"),
	).Replace(path)
}

// linkedFile matches the paths of files in JSON, XML and HTML.
var linkedFile = regexp.MustCompile(`/(static|lazy-static|download)/[^"'<>\s\\&)]+`)

// crawl requests every route for each of the subject's videos, then the files that the replies link
// to, and the links that showed a mark before.
func (s *subject) crawl(n *node.Node, into sightings) {
	replays := s.replays()
	videos := append(slices.Clone(replays), s.uuid)
	visited := map[routeRequest]bool{}
	files := maps.Clone(s.oldLinks)
	for _, uuid := range videos {
		for _, template := range s.site.routes.requests {
			request := routeRequest{path: s.expand(template.path, uuid), accept: template.accept}
			if visited[request] {
				continue
			}
			visited[request] = true
			body := s.fetch(n, request)
			into.add(s.site.routes.routeOf(request.path), kindOfRoute(request.path), request.path, s.textMarksIn(body))
			for _, link := range linkedFile.FindAllString(string(body), -1) {
				if s.ownsFile(link, videos) {
					files[link] = true
				}
			}
		}
	}
	for path := range files {
		marks := s.marksIn(s.fetch(n, routeRequest{path: path}))
		for _, m := range marks {
			into.add(s.site.routes.routeOf(path), kindOfFile(m), path, []mark{m})
			s.oldLinks[path] = true
		}
	}
}

// ownsFile reports whether a linked file belongs to the subject. A stream's playlists are left to
// mediaProbes, because a request for them can wait.
func (s *subject) ownsFile(path string, videos []string) bool {
	if strings.HasPrefix(path, "/lazy-static/avatars/") || strings.HasPrefix(path, "/lazy-static/banners/") {
		return s.hides(pagesAndAPI, avatarPicture) // no other subject of a site has any
	}
	isOfStream := s.phase != afterStream && strings.Contains(path, s.uuid)
	if isOfStream && strings.HasPrefix(path, "/static/") {
		return false
	}
	return slices.ContainsFunc(videos, func(uuid string) bool { return strings.Contains(path, uuid) })
}

func kindOfRoute(path string) outputKind {
	switch {
	case strings.HasPrefix(path, "/s/"):
		return shortLinks
	case strings.HasPrefix(path, "/api/v1/shoal/control/"):
		return controlLinks
	}
	return pagesAndAPI
}

// kindOfFile returns the kind of output that a linked file with a mark is.
func kindOfFile(m mark) outputKind {
	if m == earlyMedia || m == laterMedia || m == earlyVoice || m == laterVoice {
		return replayFiles
	}
	return pagesAndAPI
}

// fetch returns the headers and the body of a reply, whatever its status. It follows redirects on the node.
func (s *subject) fetch(n *node.Node, r routeRequest) []byte {
	request, err := http.NewRequestWithContext(s.t.Context(), http.MethodGet, n.URL(r.path), nil)
	assert.NoError(s.t, err)
	request.Header.Set("Accept", r.accept)
	response, err := guestClient.Do(request)
	assert.NoError(s.t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	assert.NoError(s.t, err)
	if response.StatusCode == http.StatusTooManyRequests {
		s.t.Fatalf("GET %s: %s", r.path, response.Status)
	}
	return fmt.Append(body, response.Header) // a download's name is in a header
}

var guestClient = &http.Client{
	Timeout:   waitTimeout,
	Transport: &http.Transport{MaxIdleConnsPerHost: 32, DisableCompression: true},
	CheckRedirect: func(next *http.Request, previous []*http.Request) error {
		if len(previous) > 3 {
			return http.ErrUseLastResponse
		}
		next.URL.Scheme, next.URL.Host = "http", previous[0].URL.Host // nothing listens at the public URL
		return nil
	},
}
