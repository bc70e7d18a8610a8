package browser

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

var firefoxPreferences = []string{
	`network.proxy.type=0`, `network.dns.disabled=true`, `network.dns.localDomains="shoal.test"`,
	`dom.security.https_first=false`, `media.autoplay.default=0`, `ui.prefersReducedMotion=1`,
	`media.peerconnection.ice.loopback=true`, `media.peerconnection.ice.obfuscate_host_addresses=false`,
	`fission.autostart=false`, `dom.ipc.processPrelaunch.enabled=false`,
}

// Firefox runs a headless Firefox until the test ends and returns its only tab. It accepts any
// certificate and resolves only localhost and shoal.test, both to loopback. Preferences have the
// form "name=JSON value". The page does not support Press or Requests, and its Errors method
// lists only exceptions and console errors. Only the soak suite installs Firefox.
func Firefox(tb testing.TB, preferences ...string) *Page {
	tb.Helper()
	bidi := &bidiTab{conn: startFirefox(tb, preferences)}
	bidi.page = &Page{tb: tb, ctx: tb.Context(), bidi: bidi}
	bidi.mustCall("session.new", object{"capabilities": object{"alwaysMatch": object{"acceptInsecureCerts": true}}}, nil)
	bidi.mustCall("session.subscribe", object{"events": []string{"log.entryAdded"}}, nil)
	var tab struct{ Context string }
	bidi.mustCall("browsingContext.create", object{"type": "tab"}, &tab)
	bidi.tab = tab.Context
	return bidi.page
}

func startFirefox(tb testing.TB, preferences []string) *websocket.Conn {
	tb.Helper()
	profile := tb.TempDir()
	var script []byte
	for _, p := range slices.Concat(firefoxPreferences, preferences) {
		name, value, _ := strings.Cut(p, "=")
		script = fmt.Appendf(script, "user_pref(%q, %s);\n", name, value)
	}
	assert.NoError(tb, os.WriteFile(filepath.Join(profile, "user.js"), script, 0o600))
	cmd := exec.Command(testenv.Program(tb, "firefox-esr"), "--headless", "--no-remote", "--profile", profile, "--remote-debugging-port=0")
	cmd.Env = append(os.Environ(), "HOME="+profile, "MOZ_HEADLESS_WIDTH=640", "MOZ_HEADLESS_HEIGHT=560")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		tb.Fatalf("start Firefox: %v", err)
	}
	tb.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		_ = cmd.Wait()
	})
	var server struct {
		Port int `json:"ws_port"`
	}
	eventually := assert.Poller{Timeout: 2 * startTimeout, Interval: 100 * time.Millisecond}
	eventually.NoError(tb, "Firefox opens its WebDriver port", func() error {
		data, err := os.ReadFile(filepath.Join(profile, "WebDriverBiDiServer.json"))
		if err != nil {
			return err
		}
		return json.Unmarshal(data, &server)
	})
	conn, _, err := new(websocket.Dialer).DialContext(tb.Context(), fmt.Sprintf("ws://127.0.0.1:%d/session", server.Port), nil)
	if err != nil {
		tb.Fatalf("connect to Firefox: %v", err)
	}
	tb.Cleanup(func() { _ = conn.Close() })
	return conn
}

type object = map[string]any

// bidiTab drives a tab over WebDriver BiDi, one command at a time. It serves both Firefox and
// WebKit.
type bidiTab struct {
	page *Page
	conn interface {
		WriteJSON(any) error
		ReadJSON(any) error
	}
	tab string
}

// call sends a command and decodes its result, recording the events that arrive meanwhile.
func (b *bidiTab) call(method string, params object, result any) error {
	// The ID can be constant, because only one command is under way at a time.
	if err := b.conn.WriteJSON(object{"id": 1, "method": method, "params": params}); err != nil {
		return err
	}
	for {
		reply := struct {
			Type, Message string
			Result        any
			Params        struct{ Level, Text string }
		}{Result: result}
		if err := b.conn.ReadJSON(&reply); err != nil {
			return err
		}
		switch {
		case reply.Type == "success":
			return nil
		case reply.Type == "error":
			return errors.New(reply.Message)
		case reply.Params.Level == "error":
			b.page.recordError("console: " + reply.Params.Text)
		}
	}
}

// mustCall is like call, but fails the test on an error.
func (b *bidiTab) mustCall(method string, params object, result any) {
	b.page.tb.Helper()
	if err := b.call(method, params, result); err != nil {
		b.page.tb.Fatalf("%s %v: %v", method, params, err)
	}
}

// run evaluates a script, awaits its value and returns it if it is a string.
func (b *bidiTab) run(script string) (string, error) {
	var r struct {
		Result           struct{ Value any }
		ExceptionDetails *struct{ Text string }
	}
	err := b.call("script.evaluate", object{"expression": script, "target": object{"context": b.tab}, "awaitPromise": true}, &r)
	if r.ExceptionDetails != nil {
		err = errors.New(r.ExceptionDetails.Text)
	}
	text, _ := r.Result.Value.(string)
	return text, err
}

func (b *bidiTab) eval(expression string, value any) error {
	text, err := b.run("Promise.resolve(" + expression + ").then((v) => JSON.stringify(v ?? null))")
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(text), value)
}

func (b *bidiTab) click(selector string) {
	b.page.tb.Helper()
	element := fmt.Sprintf("document.querySelector(%q)", selector)
	b.page.Wait(time.Minute, element+".checkVisibility()")
	b.page.Do(element + `.scrollIntoView({block: "nearest"})`)
	box := Eval[struct{ X, Y, Width, Height float64 }](b.page, element+".getBoundingClientRect()")
	mouse := object{"type": "pointer", "id": "mouse", "actions": []object{
		{"type": "pointerMove", "x": int(box.X + box.Width/2), "y": int(box.Y + box.Height/2)},
		{"type": "pointerDown", "button": 0},
		{"type": "pointerUp", "button": 0},
	}}
	b.mustCall("input.performActions", object{"context": b.tab, "actions": []object{mouse}}, nil)
}
