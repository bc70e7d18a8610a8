package netconfig

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/api"
	"shoal/internal/config"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

func load(t *testing.T, flags ...string) *config.Config {
	t.Helper()
	cfg, _, err := config.Load(append([]string{"--data", t.TempDir(), "--http", "127.0.0.1:0", "--rtmp", "127.0.0.1:0"}, flags...), nil)
	assert.NoError(t, err)
	return cfg
}

// run is one run of a node, from its start to a restart or a power cut.
type run struct {
	*Service
	cfg       *config.Config
	streams   int
	restarted bool
	opened    map[string]uint16 // without a restart
	openErr   error
}

func start(base *config.Config) *run { return startFrom(Open(base, slog.New(slog.DiscardHandler))) }

func startFrom(store *Store) *run {
	r := &run{cfg: store.Config(), opened: map[string]uint16{}}
	r.Service = NewService(store, Node{
		Config: r.cfg, Port: func(name string) uint16 { return r.opened[name] }, Streams: func() int { return r.streams },
		Restart: func() { r.restarted = true },
		Open: func(name string, _ *config.Config) error {
			if r.openErr == nil {
				r.opened[name] = 1
			}
			return r.openErr
		},
		Domain:   func(context.Context) (string, error) { return "", nil },
		ClientID: func(context.Context) (string, error) { return "ours", nil },
	})
	return r
}

// apply makes a change and returns the next run.
func (r *run) apply(t *testing.T, c Change) *run {
	t.Helper()
	_, err := r.Change(c)
	assert.NoError(t, err)
	if !r.restarted && len(r.opened) == 0 {
		t.Fatal("the change had no effect")
	}
	return start(r.store.base)
}

func (r *run) state(t *testing.T) State {
	t.Helper()
	s, err := r.State(t.Context())
	assert.NoError(t, err)
	return s
}

func on(name string) Change { return Change{Protocols: []ProtocolChange{{Name: name, On: true}}} }

func TestProtocolNeedsNoConfirmation(t *testing.T) {
	base := load(t)
	start(base).apply(t, on("srt")).awaitTrial(t.Context())
	r := start(base)
	if r.cfg.SRT != "127.0.0.1:0" || r.state(t).Undone != nil || ConfirmedConfig(base).SRT != r.cfg.SRT {
		t.Errorf("srt is %q, undone %v; want it on RTMP's interface", r.cfg.SRT, r.state(t).Undone)
	}
	if restarts, err := r.Change(on("srt")); restarts || err != nil {
		t.Errorf("repeating the change: restarts %v, error %v", restarts, err)
	}
}

func TestWebAddressNeedsConfirmation(t *testing.T) {
	change := Change{PublicURL: new(" https://Live.example.org:443/ "), HTTPS: &HTTPSChange{Mode: httpsLocal}}
	for name, tt := range map[string]struct {
		then func(*testing.T, *run)
		kept bool
	}{
		"power cut": {func(*testing.T, *run) {}, false},
		"confirmed": {func(t *testing.T, r *run) {
			if err := r.Confirm(); err != nil {
				t.Error(err)
			}
			r.awaitTrial(t.Context())
		}, true},
		"timeout": {func(t *testing.T, r *run) {
			began := time.Now()
			if r.awaitTrial(t.Context()); !r.restarted || time.Since(began) < confirmTimeout {
				t.Errorf("restarted %v after %v", r.restarted, time.Since(began))
			}
		}, false},
		"a new stream delays the timeout": {func(t *testing.T, r *run) {
			r.streams = 1
			ctx, cancel := context.WithTimeout(t.Context(), 2*confirmTimeout)
			defer cancel()
			if r.awaitTrial(ctx); r.restarted {
				t.Error("interrupted the stream")
			}
		}, false},
		"another change confirms nothing": {func(t *testing.T, r *run) { r.apply(t, on("srt")) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				base := load(t)
				r := start(base).apply(t, change)
				if r.cfg.PublicURL != "https://live.example.org" || !r.cfg.TLS.LocalCA || r.state(t).ConfirmWithin == 0 {
					t.Fatalf("on trial: public URL %q, state %+v", r.cfg.PublicURL, r.state(t))
				}
				tt.then(t, r)
				r = start(base)
				if undone := r.state(t).Undone; (r.cfg.HTTPS != "") != tt.kept || (undone == nil) != tt.kept {
					t.Errorf("next start: https %q, undone %v; want kept %v", r.cfg.HTTPS, undone, tt.kept)
				}
			})
		})
	}
}

func TestRecover(t *testing.T) {
	base := load(t)
	start(base).apply(t, Change{Protocols: []ProtocolChange{{Name: "srt", On: true}, {Name: "rtsp", On: true}}}).awaitTrial(t.Context())
	store := start(base).apply(t, on("icecast")).store
	busy := errors.New("busy")
	if !store.Recover("", busy) || store.Config().Icecast != "" || store.saved.Undone.Detail != "busy" {
		t.Errorf("a failed start did not undo the change: %+v", store.saved)
	}
	if !store.Recover("srt", busy) || store.Recover("srt", busy) || store.Recover("http", busy) {
		t.Error("want one more attempt, and only for a listener of the settings")
	}
	r := startFrom(store)
	if srt := r.state(t).Protocols[0]; r.cfg.SRT != "" || r.cfg.RTSP == "" || !srt.On || srt.Error != "busy" {
		t.Errorf("srt %q, rtsp %q, state %+v; want only SRT left out", r.cfg.SRT, r.cfg.RTSP, srt)
	}
	r = r.apply(t, on("icecast"))
	if r.cfg.SRT == "" {
		t.Error("the next start does not try SRT again")
	}
	if !r.store.Recover("srt", busy) || r.store.Config().Icecast == "" {
		t.Error("a listener that failed before undid an unrelated change")
	}
}

func TestBadFileDoesNotPreventStart(t *testing.T) {
	for text, icecast := range map[string]string{
		`{"settings":`: "",
		`{"settings":{"ports":{"rtmps":1,"rtsp":-1,"icecast":2,"future":3},"publicUrl":"ftp:"}}`: "127.0.0.1:2",
		`{"settings":{"ports":{"https":1,"icecast":2},"certificate":"public"}}`:                  "127.0.0.1:2",
	} {
		base := load(t)
		assert.NoError(t, os.WriteFile(filepath.Join(base.Data, fileName), []byte(text), 0o600))
		if cfg := start(base).cfg; cfg.Validate() != nil || cfg.Icecast != icecast {
			t.Errorf("%s: icecast %q, error %v", text, cfg.Icecast, cfg.Validate())
		}
	}
}

func TestConfigurationWins(t *testing.T) {
	base := load(t, "--config", "../../../deploy/shoal.yaml")
	r := start(base).apply(t, Change{Protocols: on("srt").Protocols, PublicURL: new("https://a.example"), Federation: new(false)})
	if err := r.Confirm(); err != nil || r.cfg.SRT == "" || r.cfg.Federation.Enabled {
		t.Fatalf("the sample file locks keys: srt %q, error %v", r.cfg.SRT, err)
	}
	file := filepath.Join(t.TempDir(), "shoal.yaml")
	assert.NoError(t, os.WriteFile(file, []byte("public_url: https://b.example\nfederation.enabled: true\n"), 0o600))
	r = start(load(t, "--data", base.Data, "--config", file, "--srt="))
	if s := r.state(t); r.cfg.SRT != "" || s.Protocols[0].LockedBy != "--srt" || !r.cfg.Federation.Enabled || s.PublicURL != (URLState{"https://b.example", "https://b.example", "shoal.yaml:1"}) {
		t.Errorf("srt is %q, state %+v", r.cfg.SRT, s)
	}
}

func TestInstalledProtocols(t *testing.T) {
	root, data := t.TempDir(), t.TempDir()
	testenv.Program(t, "install")
	install := testenv.Command(t, testenv.Path("internal/tools/install.sh"), "/bin/true")
	install.Env = append(os.Environ(), "DESTDIR="+root)
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	installed, err := os.ReadFile(root + "/etc/shoal/shoal.yaml")
	assert.NoError(t, err)
	// edited starts the node with replacements in the installed file.
	edited := func(oldNew ...string) *run {
		file := filepath.Join(t.TempDir(), "shoal.yaml")
		assert.NoError(t, os.WriteFile(file, []byte(strings.NewReplacer(oldNew...).Replace(string(installed))), 0o600))
		return start(load(t, "--data", data, "--config", file))
	}
	expect := func(r *run, want string) {
		t.Helper()
		var got []string
		for i, address := range []string{r.cfg.SRT, r.cfg.WebRTC, r.cfg.Icecast, r.cfg.RTSP, r.cfg.RTMPS, r.cfg.WebTransport} {
			if address = cmp.Or(address, "off"); r.state(t).Protocols[i].LockedBy != "" {
				address += "(locked)"
			}
			got = append(got, address)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
	expect(edited(), ":8890 :8189 :8000 :8554 off :8080")
	edited().apply(t, Change{Protocols: []ProtocolChange{{Name: "srt"}, {Name: "rtsp"}}}).awaitTrial(t.Context())
	expect(edited(), "off :8189 :8000 off off :8080")
	expect(edited(`srt: ":8890"`, `srt: ":9000"`, `icecast: ":8000"`, `icecast: ""`, " # Admin can change this while it is :8554", "", "webrtc: ", "# "),
		":9000(locked) off off(locked) :8554(locked) off :8080")

	store := edited().store
	if !store.Recover("webrtc", errors.New("busy")) || store.Config().WebRTC != "" {
		t.Error("the node does not start when a port that the installer enabled is in use")
	}
}

func TestConflictLeavesOutOneSetting(t *testing.T) {
	base := load(t)
	text := `{"settings":{"ports":{"https":1,"icecast":2},"certificate":"local"}}`
	assert.NoError(t, os.WriteFile(filepath.Join(base.Data, fileName), []byte(text), 0o600))
	r := start(load(t, "--data", base.Data, "--rtsp", "127.0.0.1:2"))
	if icecast := r.state(t).Protocols[2]; r.cfg.HTTPS == "" || r.cfg.Icecast != "" || icecast.Error == "" {
		t.Errorf("https is %q and icecast %+v", r.cfg.HTTPS, icecast)
	}
}

func TestRejectedChanges(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	defer taken.Close()
	port := taken.Addr().(*net.TCPAddr).Port
	public := &HTTPSChange{Mode: httpsPublic}
	for _, tt := range []struct {
		change      Change
		field, code string
	}{
		{on("rtsp"), "rtsp", codeLocked},
		{on("rtmps"), "rtmps", codeHTTPSRequired},
		{Change{Protocols: []ProtocolChange{{"icecast", true, &port}}}, "icecast", codePortInUse},
		{Change{HTTPS: &HTTPSChange{Mode: httpsLocal, Port: &port}}, "https", codePortInUse},
		{Change{PublicURL: new("https://live.example.org#top")}, "publicUrl", codeInvalidURL},
		{Change{PublicURL: new("https://live.example.org?")}, "publicUrl", codeInvalidURL},
		{Change{PublicURL: new("https://live.example.org:70000")}, "publicUrl", codeInvalidURL},
		{Change{PublicURL: new("https://live example")}, "publicUrl", codeInvalidURL},
		{Change{PublicURL: new("live.example.org")}, "publicUrl", codeInvalidURL},
		{Change{PublicURL: new("https://live.example.org/watch")}, "publicUrl", codeInvalidURL},
		{Change{HTTPS: public}, "publicUrl", codeDomainRequired},
		{Change{HTTPS: public, PublicURL: new("https://shoal.local")}, "publicUrl", codeDomainRequired},
		{Change{HTTPS: public, PublicURL: new("https://192.0.2.1")}, "publicUrl", codeDomainRequired},
		{Change{HTTPS: &HTTPSChange{Mode: httpsPublic, Email: "me"}, PublicURL: new("https://a.example")}, "email", codeInvalidContact},
		{on("srt"), "", "restart_interrupts"},
	} {
		r := start(load(t, "--rtsp="))
		r.streams = 1
		_, err := r.Change(tt.change)
		e, ok := errors.AsType[*api.Error](err)
		if !ok || e.Code != tt.code || tt.field != "" && e.Fields[0].Field != tt.field {
			t.Errorf("got %v, want %s for %q", err, tt.code, tt.field)
		}
		if files, _ := os.ReadDir(r.cfg.Data); r.restarted || len(files) > 0 {
			t.Errorf("%s: the change had an effect", tt.code)
		}
	}
}

func TestPublicCertificate(t *testing.T) {
	r := start(load(t)).apply(t, Change{HTTPS: &HTTPSChange{Mode: httpsPublic, Email: "me@a.example"}, PublicURL: new("https://bücher.example")})
	if c := r.cfg.TLS; !c.ACME || fmt.Sprint(c.Hosts) != "[xn--bcher-kva.example]" || c.Email != "me@a.example" {
		t.Errorf("got %+v", c)
	}
}

func TestCheckURL(t *testing.T) {
	answer := func(id string) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, `{"client_id":%q}`, id) })
	}
	for want, server := range map[string]*httptest.Server{
		"ok":          httptest.NewServer(answer("ours")),
		"elsewhere":   httptest.NewServer(answer("theirs")),
		"certificate": httptest.NewTLSServer(answer("ours")),
		"connection":  httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })),
	} {
		if got, err := start(load(t, "--public-url", server.URL)).CheckURL(t.Context()); err != nil || got.Result != want {
			t.Errorf("got %+v, %v; want %s", got, err, want)
		}
		reached := start(load(t, "--public-url", server.URL))
		reached.node.WasReached = func(url string) bool { return url == server.URL }
		if want == "connection" || want == "certificate" {
			want = "outside"
		}
		if got, err := reached.CheckURL(t.Context()); err != nil || got.Result != want {
			t.Errorf("after a visit from the Internet: got %+v, %v; want %s", got, err, want)
		}
		server.Close()
	}
}
