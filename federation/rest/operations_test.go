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
)

// path fills in an operation's path with things of alice's.
func (s *stand) path(o *api.Operation, live catalog.Video) string {
	id := map[*api.Subject]string{
		api.VideoSubject: live.UUID, api.LiveSubject: live.UUID, api.ChannelSubject: "alice_channel", api.AccountSubject: "alice",
		api.UserSubject: fmt.Sprint(s.users["alice"].ID), cluster.NodeSubject: "n2", cluster.TokenSubject: "TOKEN1", followSubject: "peertube@a.example",
		blockedSubject: "eve@a.example", hostSubject: "a.example", subscriptionSubject: "boats@a.example",
	}[o.Subject]
	switch o.Subject {
	case reportSubject:
		id = fmt.Sprint(s.report().ID)
	case registrationSubject:
		id = fmt.Sprint(s.newcomer().ID)
	case playlistSubject:
		id = s.playlist()
	}
	p := strings.NewReplacer("{id}", id, "{message}", "1", "{file}", live.UUID+"-0.jpg").Replace(o.Path)
	return p
}

// testEveryOperation walks the table: each call is in the mux, and wants of its callers what it says.
func testEveryOperation(t *testing.T, s *stand) {
	live := s.live("alice")
	for i := range s.api.server.Operations() {
		o := &s.api.server.Operations()[i]
		path := s.path(o, live)
		r, err := http.NewRequest(o.Method, path, nil)
		if err != nil {
			t.Fatal(err)
		}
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

// strangers are paths of things that are not there.
var strangers = map[*api.Subject]string{
	api.VideoSubject: "6b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11", api.LiveSubject: "12345", api.ChannelSubject: "nobodys_channel", api.AccountSubject: "nobody@elsewhere.example", api.UserSubject: "4711",
	cluster.NodeSubject: "n9", cluster.TokenSubject: "TOKEN9", followSubject: "peertube@nowhere.example",
	reportSubject: "4711", registrationSubject: "4711", blockedSubject: "nobody@nowhere.example", hostSubject: "nowhere.example", subscriptionSubject: "nobody@nowhere.example", playlistSubject: "4711",
}

func testNothingThere(t *testing.T, s *stand) {
	for i := range s.api.server.Operations() {
		o := &s.api.server.Operations()[i]
		if o.Subject != nil {
			s.do("root", o.Method, strings.ReplaceAll(o.Path, "{id}", strangers[o.Subject]), nil).wantProblem(http.StatusNotFound, "")
		}
	}
}

// testWrongBodies sends every call that takes a body others than it takes.
func testWrongBodies(t *testing.T, s *stand) {
	oversized := `{"a":"` + strings.Repeat("x", api.MaxTextBytes) + `"}`
	live := s.live("root")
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
			send := func(kind, body string) answer {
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
			mistaken := name
			if field.Kind() == reflect.Slice {
				mistaken += "[0]" // one value is a list of one
			}
			send(api.TypeJSON, fmt.Sprintf(`{%q:%s}`, name, wrong)).wantMistake(mistaken)
			if o.Native {
				send(api.TypeJSON, `{"noSuchField":1}`).wantMistake("noSuchField")
				send(api.TypeForm, "a=b").wantProblem(http.StatusUnsupportedMediaType, "")
			} else {
				send(api.TypeForm, "%zz").wantProblem(http.StatusBadRequest, "")
				send(api.TypeForm, "a[=b").wantMistake("a[")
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

// testWrongQueries sends every list a query that it does not take.
func testWrongQueries(t *testing.T, s *stand) {
	live := s.live("root")
	for i := range s.api.server.Operations() {
		o := &s.api.server.Operations()[i]
		if o.Query == nil || o.Method != http.MethodGet {
			continue
		}
		if _, isList := o.Query.FieldByName("Count"); !isList {
			continue
		}
		path := s.path(o, live)
		s.do("root", "GET", path+"?count=101", nil).wantMistake("count")
		s.do("root", "GET", path+"?start=-1&count=x", nil).wantMistake("start")
		s.do("root", "GET", path+"?start=1&start=2", nil).wantMistake("start")
		s.do("root", "GET", path+"?a=%zz", nil).wantProblem(http.StatusBadRequest, "")
		valid := "?unknown=1&start=1&count=2"
		if o.ID == "getMirroredVideos" {
			valid += "&target=my-videos"
		}
		s.do("root", "GET", path+valid, nil).want(http.StatusOK)
	}
}

func testOtherRequests(t *testing.T, s *stand) {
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
			t.Errorf("%s: other sites may call: %v; want %v", a.call, got, tc.open)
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

// TestHost sees that nobody gets links to where a client says that we are, if that is no place, or if we know better.
func TestHost(t *testing.T) {
	t.Parallel()
	s := newStand(t)
	live := s.live("alice")
	for _, host := range []string{"", "a b", "a/b", "user@live.example", "live.example?x", "<script>", strings.Repeat("a", 256)} {
		s.host = host
		s.do("", "GET", "/api/v1/videos/"+live.UUID, nil).wantProblem(http.StatusBadRequest, "")
	}
	for _, host := range []string{"live.example", "Live.Example:8080", "[2001:db8::1]:80", "127.0.0.1"} {
		s.host = host
		s.do("", "GET", "/api/v1/videos/"+live.UUID, nil).want(200).is("url", "http://"+strings.ToLower(host)+"/videos/watch/"+live.UUID)
	}
	s = newStand(t, func(o *Options) { o.PublicURL = "https://Tube.Example/" })
	live = s.live("alice")
	s.host = "<script>"
	s.do("", "GET", "/api/v1/videos/"+live.UUID, nil).want(200).is(
		"url", "https://tube.example/videos/watch/"+live.UUID, "account.host", "tube.example")
	s.do("", "GET", "/api/v1/accounts/alice@TUBE.example", nil).want(200)
	for _, bad := range []string{"tube.example", "ftp://tube.example", "https://tube.example/live", "https://a b", "https://u@tube.example", "://"} {
		if _, err := New(Options{PublicURL: bad}); err == nil {
			t.Errorf("the public URL %q was taken", bad)
		}
	}
}
