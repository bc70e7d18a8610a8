package app_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/firmware/helper"
	"shoal/firmware/portal"
	"shoal/firmware/provision"
	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/config"
	"shoal/internal/network/control"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
)

const claimPath = "/api/v1/shoal/appliance/claim"

// flashedBoard is an appliance in a temporary directory, with the real helper calls.
type flashedBoard struct {
	*testing.T
	root string
	cfg  *config.Config
	url  string
	// busy delays the calls to the helper while it is locked.
	busy *sync.RWMutex
}

// flash boots a board with the given setup file, up to the start of the node.
func flash(t *testing.T, setupFile string, flags ...string) *flashedBoard {
	root, err := os.MkdirTemp("", "board") // t.TempDir is too long for a socket
	assert.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(root) })
	for name, content := range map[string]string{
		"boot/firmware/shoal-setup.yaml": setupFile, "proc/meminfo": "MemTotal: 500000 kB", "proc/sys/kernel/hostname": "",
	} {
		path := filepath.Join(root, name)
		assert.NoError(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)))
	}
	system := &provision.System{
		Root: root, Log: slog.New(slog.NewTextHandler(t.Output(), nil)),
		Run:        func(context.Context, string, ...string) ([]byte, error) { return nil, nil },
		Interfaces: func() ([]provision.Interface, error) { return nil, nil },
	}
	assert.NoError(t, system.Boot(t.Context()))
	socket, mux := filepath.Join(root, "helper.sock"), http.NewServeMux()
	service := provision.NewService(system, provision.DefaultTiming())
	service.Register(mux)
	var busy sync.RWMutex
	delayed := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		busy.RLock()
		defer busy.RUnlock()
		mux.ServeHTTP(w, r)
	})
	var running sync.WaitGroup
	running.Go(func() { _ = service.Run(t.Context()) })
	running.Go(func() { _ = helper.Serve(t.Context(), socket, delayed) })
	t.Cleanup(running.Wait)

	b := &flashedBoard{T: t, root: root, busy: &busy, cfg: apptest.Config(t, append(flags, "--appliance.helper", socket)...)}
	b.cfg.RootPassword = ""
	promptly.True(b, "the helper", func() bool {
		return helper.NewClient(socket).Call(t.Context(), provision.CallNetworkGet, nil, nil) == nil
	})
	return b
}

func (b *flashedBoard) start() *apptest.Node {
	n := apptest.Start(b.T, b.cfg)
	b.url = n.URL
	return n
}

func (b *flashedBoard) read(name string) string {
	content, _ := os.ReadFile(filepath.Join(b.root, name))
	return string(content)
}

func (b *flashedBoard) awaitLog(text string) {
	b.Helper()
	promptly.True(b, text, func() bool { return strings.Contains(b.read("boot/firmware/shoal-setup-log.txt"), text) })
}

// promptly is for conditions that are cheap to check, or that do not last.
var promptly = assert.Poller{Timeout: time.Minute, Interval: 10 * time.Millisecond}

// send returns the status of a request, and its Location header if there is one.
func (b *flashedBoard) send(method, path, body string, headers ...string) string {
	req, err := http.NewRequestWithContext(b.Context(), method, b.url+path, strings.NewReader(body))
	if err != nil {
		return err.Error()
	}
	req.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	req.Host = req.Header.Get("Host")
	res, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return err.Error()
	}
	defer res.Body.Close()
	_, _ = io.Copy(io.Discard, res.Body)
	return strings.TrimSpace(fmt.Sprint(res.StatusCode, " ", res.Header.Get("Location")))
}

func (b *flashedBoard) want(want, method, path, body string, headers ...string) {
	b.Helper()
	if got := b.send(method, path, body, headers...); got != want {
		b.Errorf("%s %s %s %q: got %s, want %s", method, path, body, headers, got, want)
	}
}

func (b *flashedBoard) wantLogin(password string) {
	b.Helper()
	b.want("200", "POST", "/api/v1/shoal/session", fmt.Sprintf(`{"username": "root", "password": %q}`, password))
}

func TestFirstVisitorChoosesPassword(t *testing.T) {
	b := flash(t, "")
	n := b.start()
	const claim = `{"password": "chosen too early"}`
	b.want("302 /welcome", "GET", "/", "")
	b.want("302 /welcome", "GET", "/login", "")
	b.want("200", "GET", "/welcome", "")
	b.want("204", "GET", claimPath, "")
	b.want("403", "POST", claimPath, claim, "Host", "example.com")
	b.want("403", "POST", claimPath, claim, "Origin", "http://example.com")
	b.want("403", "POST", claimPath, claim, "X-Forwarded-For", "192.168.1.7")
	b.want("415", "POST", claimPath, claim, "Content-Type", "text/plain")
	b.want("400", "POST", claimPath, `{"password": "short"}`)

	var winner atomic.Pointer[string]
	var visitors sync.WaitGroup
	for i := range 3 {
		visitors.Go(func() {
			password := fmt.Sprint("password ", i)
			got := b.send("POST", claimPath, fmt.Sprintf(`{"password": %q}`, password), "Host", "shoal.local", "Origin", "http://shoal.local")
			if got != "409" && (got != "204" || !winner.CompareAndSwap(nil, &password)) {
				t.Errorf("visitor %d: got %s, want one 204 and otherwise 409", i, got)
			}
		})
	}
	visitors.Wait()
	if winner.Load() == nil {
		t.Fatal("no claim succeeded")
	}
	n.Stop()
	b.start()
	b.want("200", "GET", "/", "")
	b.want("409", "POST", claimPath, claim)
	b.wantLogin(*winner.Load())
}

func TestPlainNodeCannotBeClaimed(t *testing.T) {
	b := &flashedBoard{T: t, cfg: apptest.Config(t)}
	b.cfg.RootPassword = ""
	b.start()
	b.want("200", "GET", "/", "")
	b.want("409", "POST", claimPath, `{"password": "long enough"}`)
}

func TestPasswordFromCard(t *testing.T) {
	b := flash(t, "admin_password: 00123456\njoin_token: SHOAL1-AA-AAAAAAAA-"+strings.Repeat("A", 32))
	b.start()
	b.want("409", "POST", claimPath, `{"password": "a faster visitor"}`)
	b.awaitLog("The password of the user root was set.")
	b.awaitLog("Could not join the cluster: invalid join token")
	b.wantLogin("00123456")
	if stored := b.read("data/system/provision.json"); strings.Contains(stored, "00123456") || strings.Contains(stored, "SHOAL1") {
		t.Errorf("finished tasks are still stored: %s", stored)
	}
}

func TestReadinessWaitsForPasswordFromCard(t *testing.T) {
	b := flash(t, "admin_password: 00123456")
	b.busy.Lock()
	release := sync.OnceFunc(b.busy.Unlock)
	defer release()
	n := b.start()
	promptly.True(b, "the listeners", func() bool { _, err := os.Stat(filepath.Join(b.cfg.Data, "addresses.json")); return err == nil })
	if got := status(t, n.URL+"/readyz"); got != http.StatusServiceUnavailable {
		t.Errorf("/readyz before the helper has replied: status %d", got)
	}
	release()
	promptly.True(b, "readiness", func() bool { return b.send("GET", "/readyz", "") == "200" })
	b.wantLogin("00123456")
}

func TestJoinFromCard(t *testing.T) {
	t.Parallel()
	clustered := []string{"--cluster.listen", "127.0.0.1:0"}
	cfg := apptest.Config(t, clustered...)
	first := apptest.Start(t, cfg)
	token, err := control.Dial(cfg.Data).Token(t.Context(), control.TokenRequest{})
	assert.NoError(t, err)
	file := fmt.Sprintf("join_token: %s\njoin_address: %s", token.Token, first.Addr("cluster"))
	b := flash(t, file, clustered...)
	// A factory reset leaves the recordings on a USB disk.
	old := filepath.Join(b.cfg.Data, "recordings", "0b9e4c52-7d1f-4a6e-9c3b-2f8a5d6e7c10")
	assert.NoError(t, errors.Join(os.MkdirAll(old, 0o700), os.WriteFile(filepath.Join(old, "media"), []byte("old"), 0o600)))
	n, err := app.New(t.Context(), b.cfg, app.Options{Version: "test", Log: slog.New(slog.NewTextHandler(t.Output(), nil))})
	assert.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := n.Run(ctx); !errors.Is(err, app.ErrRestart) {
		t.Fatalf("got %v, want a restart", err)
	}
	b.awaitLog("Joined the cluster.")
	b.start()
	b.want("409", "GET", claimPath, "")
	b.wantLogin(apptest.RootPassword)

	second := flash(t, file, clustered...)
	second.start()
	second.awaitLog("Could not join the cluster: ")
	promptly.True(second, "the setup page", func() bool { return second.send("GET", claimPath, "") == "204" })
}

func TestPortalLeadsToLiveStream(t *testing.T) {
	b := flash(t, "", "--lives", "[{name: hall, key: secret}]")
	n := b.start()
	probe := func() string {
		ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP(portal.RedirectAddress), Port: 80})
		r, w := httptest.NewRequestWithContext(ctx, "GET", "http://captive.apple.com/hotspot-detect.html", nil), httptest.NewRecorder()
		r.RemoteAddr = "10.42.0.7:50000"
		n.Handler().ServeHTTP(w, r)
		return w.Header().Get("Location")
	}
	if got := probe(); got != "http://10.42.0.1/" {
		t.Errorf("before the stream: redirected to %q", got)
	}
	clip, err := encoder.Demo()
	assert.NoError(t, err)
	publisher := encoder.Publisher{URL: "rtmp://" + n.Addr("rtmp").String() + "/live/secret", Source: clip.Loop()}
	var publishing sync.WaitGroup
	publishing.Go(func() { _ = publisher.Run(t.Context()) })
	t.Cleanup(publishing.Wait)
	promptly.True(b, "the watch page", func() bool { return probe() == "http://10.42.0.1/w/"+string(b.cfg.Lives[0].ID()) })
}

func TestWelcomePage(t *testing.T) {
	t.Parallel()
	b := flash(t, "")
	b.start()
	chromium := browser.Start(t)
	p := chromium.Open(t, browser.Emulation{Width: 320, Height: 640, Phone: true, Language: "fr-FR"})
	p.Goto(b.url)
	p.Wait(time.Minute, `location.pathname === '/welcome' && document.activeElement.id === 'password'`)
	p.Press("mon mot de passe\r")
	p.Wait(time.Minute, `location.pathname === '/setup' && document.querySelector('#purposes').checkVisibility() && document.querySelector('#setup-password').hidden`)
	p.Click("#instance-name")
	p.Press("Le moulin\r")
	p.Wait(time.Minute, `location.pathname === '/studio'`)
	b.wantLogin("mon mot de passe")
}
