package rest

import (
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"shoal/internal/api"
	"shoal/internal/api/cluster"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

// path fills in an operation's path parameters with alice's resources.
func (s *fixture) path(o *api.Operation, live catalog.Video) string {
	id := map[*api.Subject]string{
		api.VideoSubject: live.UUID, api.LiveSubject: live.UUID, api.ChannelSubject: "alice_channel", api.AccountSubject: "alice",
		api.UserSubject: fmt.Sprint(s.users["alice"].ID), cluster.NodeSubject: "n2", cluster.TokenSubject: "TOKEN1", followSubject: "peertube@a.example",
		blockedSubject: "eve@a.example", hostSubject: "a.example", subscriptionSubject: "boats@a.example",
	}[o.Subject]
	switch o.Subject {
	case reportSubject:
		id = fmt.Sprint(s.report().ID)
	case registrationSubject:
		id = fmt.Sprint(s.pendingRegistration().ID)
	case playlistSubject:
		id = s.playlist()
	}
	p := strings.NewReplacer("{id}", id, "{message}", "1", "{file}", live.UUID+"-0.jpg").Replace(o.Path)
	return p
}

// testEveryOperation checks that each operation is routed and enforces its access level.
func testEveryOperation(t *testing.T, s *fixture) {
	live := s.createStream("alice")
	for i := range s.api.server.Operations() {
		o := &s.api.server.Operations()[i]
		path := s.path(o, live)
		r, err := http.NewRequest(o.Method, path, nil)
		assert.NoError(t, err)
		if pattern := s.api.server.Pattern(r); pattern != o.Method+" "+o.Path {
			t.Errorf("%s: the mux finds %q", o.ID, pattern)
		}
		if o.Access != api.Anyone {
			s.do("", o.Method, path, nil).wantProblem(http.StatusUnauthorized, api.CodeUnauthorized)
			s.do("no-such-token", o.Method, path, nil).wantProblem(http.StatusUnauthorized, api.CodeInvalidToken)
		}
		switch o.Access {
		case api.Owner, api.Moderator, api.Admin:
			s.do("bob", o.Method, path, nil).wantProblem(http.StatusForbidden, "")
		}
		if o.Access == api.Admin {
			s.do("mod", o.Method, path, nil).wantProblem(http.StatusForbidden, "")
		}
	}
}

// unknownIDs names a nonexistent resource for each subject.
var unknownIDs = map[*api.Subject]string{
	api.VideoSubject: "6b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11", api.LiveSubject: "12345", api.ChannelSubject: "nobodys_channel", api.AccountSubject: "nobody@elsewhere.example", api.UserSubject: "4711",
	cluster.NodeSubject: "n9", cluster.TokenSubject: "TOKEN9", followSubject: "peertube@nowhere.example",
	reportSubject: "4711", registrationSubject: "4711", blockedSubject: "nobody@nowhere.example", hostSubject: "nowhere.example", subscriptionSubject: "nobody@nowhere.example", playlistSubject: "4711",
}

func testNotFound(t *testing.T, s *fixture) {
	for i := range s.api.server.Operations() {
		o := &s.api.server.Operations()[i]
		if o.Subject != nil {
			s.do("root", o.Method, strings.ReplaceAll(o.Path, "{id}", unknownIDs[o.Subject]), nil).wantProblem(http.StatusNotFound, "")
		}
	}
}

// testInvalidBodies sends invalid bodies to every operation that accepts a body.
func testInvalidBodies(t *testing.T, s *fixture) {
	oversized := `{"a":"` + strings.Repeat("x", api.MaxTextBytes) + `"}`
	live := s.createStream("root")
	for i := range s.api.server.Operations() {
		o := &s.api.server.Operations()[i]
		if o.Body == nil || o.Body == reflect.TypeFor[api.ImageBody]() || o.Body == reflect.TypeFor[api.FileBody]() || o.Body == reflect.TypeFor[api.JSONBody]() {
			continue
		}
		t.Run(o.ID, func(t *testing.T) {
			outer := s.t
			s.t = t
			defer func() { s.t = outer }()
			path := s.path(o, live)
			as := "root"
			if o.SkipAuth {
				as = ""
			}
			send := func(kind, body string) response {
				return s.do(as, o.Method, path, strings.NewReader(body), header("Content-Type", kind))
			}
			send(api.TypeJSON, `{"a":`).wantProblem(http.StatusBadRequest, "")
			send(api.TypeJSON, `[]`).wantProblem(http.StatusBadRequest, "")
			send(api.TypeJSON, `{} {}`).wantProblem(http.StatusBadRequest, "")
			send(api.TypeJSON, strings.Repeat(`{"a":`, 100)+"1"+strings.Repeat("}", 100)).wantProblem(http.StatusBadRequest, "")
			send(api.TypeJSON, oversized).wantProblem(http.StatusRequestEntityTooLarge, "")
			send("text/plain", "hello").wantProblem(http.StatusUnsupportedMediaType, "")
			field, name := firstField(o.Body)
			wrong := map[reflect.Kind]string{
				reflect.String: `{"x":1}`, reflect.Bool: `"perhaps"`, reflect.Int64: `"many"`, reflect.Int: `"many"`, reflect.Float64: `"much"`, reflect.Struct: `7`, reflect.Slice: `{"x":1}`,
			}[field.Kind()]
			if wrong == "" {
				t.Fatalf("no wrong value for %s", field)
			}
			invalidField := name
			if field.Kind() == reflect.Slice {
				invalidField += "[0]" // a single value counts as a list of one
			}
			send(api.TypeJSON, fmt.Sprintf(`{%q:%s}`, name, wrong)).wantInvalid(invalidField)
			if o.Native {
				send(api.TypeJSON, `{"noSuchField":1}`).wantInvalid("noSuchField")
				send(api.TypeForm, "a=b").wantProblem(http.StatusUnsupportedMediaType, "")
			} else {
				send(api.TypeForm, "%zz").wantProblem(http.StatusBadRequest, "")
				send(api.TypeForm, "a[=b").wantInvalid("a[")
				send(api.TypeMultipart, "x").wantProblem(http.StatusUnsupportedMediaType, "") // no boundary
				send(api.TypeMultipart+"; boundary=b", "x").wantProblem(http.StatusBadRequest, "")
			}
		})
	}
}

// firstField finds the first field of a body that is a plain value.
func firstField(t reflect.Type) (kind reflect.Type, name string) {
	for _, f := range reflect.VisibleFields(t) {
		if f.Anonymous {
			continue
		}
		kind = f.Type
		if v := kind; v.Kind() == reflect.Struct && v.NumField() == 2 && v.Field(0).Name == "Set" {
			kind = v.Field(1).Type // a Clearable
		}
		if kind.Kind() == reflect.Pointer {
			kind = kind.Elem()
		}
		name, _, _ = strings.Cut(f.Tag.Get("json"), ",")
		return kind, name
	}
	return nil, ""
}

// testInvalidQueries sends an invalid query to every list operation.
func testInvalidQueries(t *testing.T, s *fixture) {
	live := s.createStream("root")
	for i := range s.api.server.Operations() {
		o := &s.api.server.Operations()[i]
		if o.Query == nil || o.Method != http.MethodGet {
			continue
		}
		if _, isList := o.Query.FieldByName("Count"); !isList {
			continue
		}
		path := s.path(o, live)
		s.do("root", "GET", path+"?count=101", nil).wantInvalid("count")
		s.do("root", "GET", path+"?start=-1&count=x", nil).wantInvalid("start")
		s.do("root", "GET", path+"?start=1&start=2", nil).wantInvalid("start")
		s.do("root", "GET", path+"?a=%zz", nil).wantProblem(http.StatusBadRequest, "")
		valid := "?unknown=1&start=1&count=2"
		if o.ID == "getMirroredVideos" {
			valid += "&target=my-videos"
		}
		s.do("root", "GET", path+valid, nil).want(http.StatusOK)
	}
}

func testOtherRequests(t *testing.T, s *fixture) {
	for _, tc := range []struct {
		method, path string
		status       int
		allow        string
		open         bool
	}{
		{"GET", "/api/v1/nothing", 404, "", false},
		{"GET", "/api/v1/videos/live/x/y/z", 404, "", false},
		{"GET", "/lazy-static/other", 404, "", false},
		{"DELETE", "/api/v1/videos", 405, "GET", false},
		{"DELETE", "/api/v1/videos/live/7/sessions", 405, "GET", false},
		{"PATCH", "/api/v1/videos/7", 405, "GET, PUT, DELETE", false},
		{"OPTIONS", "/api/v1/videos/7", 204, "GET, PUT, DELETE", true},
		{"OPTIONS", "/api/v1/videos/live", 204, "GET, POST, PUT, DELETE", true}, // "live" may be a video's alias
		{"OPTIONS", "/api/v1/shoal/session", 204, "GET, POST, DELETE", false},
	} {
		a := s.do("", tc.method, tc.path, nil, header("Origin", "https://elsewhere.example"))
		a.want(tc.status)
		if got := a.Header().Get("Allow"); got != tc.allow {
			t.Errorf("%s: Allow is %q; want %q", a.call, got, tc.allow)
		}
		if got := a.Header().Get("Access-Control-Allow-Methods") != ""; got != tc.open {
			t.Errorf("%s: cross-origin access = %v; want %v", a.call, got, tc.open)
		}
		if tc.status >= 400 {
			a.wantProblem(tc.status, "")
		}
	}
	head := s.do("", "HEAD", "/api/v1/config", nil).want(http.StatusOK)
	if head.Body.Len() > 0 || head.Header().Get("Content-Length") == "" {
		t.Errorf("HEAD: %v, %d bytes", head.Header(), head.Body.Len())
	}
}

// TestHost checks that links do not use the Host header if it is invalid or a public URL is
// configured.
func TestHost(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	live := s.createStream("alice")
	for _, host := range []string{"", "a b", "a/b", "user@live.example", "live.example?x", "<script>", strings.Repeat("a", 256)} {
		s.host = host
		s.do("", "GET", "/api/v1/videos/"+live.UUID, nil).wantProblem(http.StatusBadRequest, "")
	}
	for _, host := range []string{"live.example", "Live.Example:8080", "[2001:db8::1]:80", "127.0.0.1"} {
		s.host = host
		s.do("", "GET", "/api/v1/videos/"+live.UUID, nil).want(200).wantFields("url", "http://"+strings.ToLower(host)+"/videos/watch/"+live.UUID)
	}
	s = newFixture(t, func(o *Options) { o.PublicURL = "https://Tube.Example/" })
	live = s.createStream("alice")
	s.host = "<script>"
	s.do("", "GET", "/api/v1/videos/"+live.UUID, nil).want(200).wantFields(
		"url", "https://tube.example/videos/watch/"+live.UUID, "account.host", "tube.example")
	s.do("", "GET", "/api/v1/accounts/alice@TUBE.example", nil).want(200)
	for _, bad := range []string{"tube.example", "ftp://tube.example", "https://tube.example/live", "https://a b", "https://u@tube.example", "://"} {
		if _, err := New(Options{PublicURL: bad}); err == nil {
			t.Errorf("the public URL %q was accepted", bad)
		}
	}
}
