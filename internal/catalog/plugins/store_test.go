package plugins

import (
	"errors"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
)

var update = flag.Bool("update", false, "record scripts that have no corpus file yet")

func register(reg *state.Registry) {
	catalogtest.Register(reg)
	Register(reg)
}

func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *update, register, fsmtest.Script{Name: "plugins-1", Run: script})
}

func TestStore(t *testing.T) { script(t, fsmtest.New(t, register)) }

func theme(name string) Package {
	return must(ReadArchive(files{
		"plugin.json": `{"name": "` + name + `", "version": "1", "api": 1, "theme": "a.css", "settings": [
			{"key": "tint", "type": "color", "default": "#000000"}, {"key": "motto", "type": "text", "default": ""}]}`,
		"a.css": "a{}", "img/empty.png": "", "notes.html": "<p>",
	}.tar()))
}

func script(t *testing.T, db *fsmtest.State) {
	ctx, s := t.Context(), New(db, db)
	want := func(err, want error) {
		t.Helper()
		if !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		}
	}
	wantData := func(video int64, want string) {
		t.Helper()
		if got := must(s.Data(ctx, "hello", video)); string(got) != want {
			t.Fatalf("video %d has data %q, want %q", video, got, want)
		}
	}
	must(db.Propose(ctx, catalogtest.User(1, "alice")))
	must(db.Propose(ctx, catalogtest.Video(1, "one", 1)))
	must(db.Propose(ctx, catalogtest.Video(2, "two", 1)))

	hello := must(ReadArchive(in("").tar()))
	want(s.Install(ctx, hello), nil)
	want(s.Configure(ctx, "hello", nil, map[string]any{"greeting": 1.0}), ErrSetting)
	want(s.Configure(ctx, "hello", nil, map[string]any{"other": ""}), ErrSetting)
	want(s.Configure(ctx, "hello", nil, map[string]any{"greeting": "Salut"}), nil)
	want(s.SetData(ctx, "hello", 1, []byte(`[1]`)), nil)
	want(s.SetData(ctx, "hello", 2, []byte(`[2]`)), nil)
	want(s.SetData(ctx, "hello", 2, []byte(`null`)), nil)
	wantData(2, "")
	want(s.SetData(ctx, "hello", 2, []byte(`[2]`)), nil)
	must(db.Propose(ctx, catalogtest.SQLCommand{SQL: `DELETE FROM video WHERE id = 2`}))
	wantData(2, "")

	want(s.Configure(ctx, "hello", new(false), nil), nil)
	want(s.SetData(ctx, "hello", 1, []byte(`[3]`)), catalog.ErrNotFound)
	before := must(s.Get(ctx, "hello"))
	hello.Manifest.Version = "2.0.0"
	want(s.Install(ctx, hello), nil)
	if p := must(s.Get(ctx, "hello")); p.Version != "2.0.0" || p.Enabled || p.Values["greeting"] != "Salut" || p.URL() == before.URL() {
		t.Fatalf("after an upgrade: %+v", p)
	}
	wantData(1, `[1]`)
	want(s.Remove(ctx, "hello"), nil)
	want(s.Remove(ctx, "hello"), catalog.ErrNotFound)
	wantData(1, "")

	for i := range maxPlugins {
		want(s.Install(ctx, theme(fmt.Sprint("t", i))), nil)
	}
	want(s.Install(ctx, hello), ErrLimit)
	want(s.Install(ctx, theme("t0")), nil)
	want(s.Configure(ctx, "t3", new(true), nil), nil)
	for _, p := range must(s.List(ctx)) {
		if p.Enabled != (p.Name == "t3") {
			t.Errorf("theme %s: enabled is %v", p.Name, p.Enabled)
		}
	}
}

func TestServeFile(t *testing.T) {
	db := fsmtest.New(t, register)
	ctx, s := t.Context(), New(db, db)
	must(0, errors.Join(s.Install(ctx, theme("off")), s.Install(ctx, theme("on")), s.Install(ctx, must(ReadArchive(in("").tar())))))
	must(0, s.Configure(ctx, "on", nil, map[string]any{"tint": "#112233", "motto": "\"}\n"}))
	mux := http.NewServeMux()
	mux.HandleFunc(FilePattern, s.ServeFile)
	on := must(s.Get(ctx, "on"))
	for _, tt := range []struct {
		path, kind, cache, body string
		status                  int
	}{
		{on.URL(), "text/css", "immutable", "a{}\n:root { --setting-tint: #112233; }\n:root { --setting-motto: \"\\000022 }\\00000a \"; }", 200},
		{"/plugins/on/stale/img/empty.png", "image/png", "no-cache", "", 200},
		{"/plugins/hello/stale/src/main.js", "text/plain", "no-cache", module, 200},
		{path: "/plugins/on/stale/notes.html", status: 404},
		{path: "/plugins/off/stale/a.css", status: 404},
		{path: "/plugins/none/stale/a.css", status: 404},
	} {
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, httptest.NewRequest("GET", tt.path, nil))
		h := w.Header()
		if w.Code != tt.status || w.Code == 200 && (w.Body.String() != tt.body || !strings.HasPrefix(h.Get("Content-Type"), tt.kind) ||
			!strings.HasSuffix(h.Get("Cache-Control"), tt.cache) || !strings.HasPrefix(h.Get("Content-Security-Policy"), "sandbox;")) {
			t.Errorf("%s: %d %v %q", tt.path, w.Code, h, w.Body)
		}
	}
}

func TestMixedCluster(t *testing.T) {
	db := fsmtest.NewAt(t, register, state.Versions{Commands: state.CommandSetFirstRelease, Schemas: map[string]int{"catalog": 1}})
	s := New(db, db)
	if all, err := s.List(t.Context()); err != nil || len(all) != 0 {
		t.Errorf("List = %v, %v", all, err)
	}
	if err := s.Install(t.Context(), theme("a")); !errors.Is(err, state.ErrNotYet) {
		t.Errorf("Install = %v, want ErrNotYet", err)
	}
}
