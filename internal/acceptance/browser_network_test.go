//go:build linux

//shoal:test studio

package acceptance

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

const applyNetwork = "#network-form [type=submit]"

// openNetworkSettings first completes the setup, to which a new node's login leads.
func (v venueLAN) openNetworkSettings(origin string) adminTab {
	p := v.open(origin, "/setup")
	p.enter("#instance-name", "Old Mill\r")
	p.Wait(waitTimeout, `location.pathname === "/studio"`)
	p.Goto(origin + "/admin/network")
	return p
}

// TestBrowserHTTPS turns HTTPS on and off again, and changes a protocol during a stream.
func TestBrowserHTTPS(t *testing.T) {
	testenv.SoakOnly(t)
	v := newVenueLAN(t)
	n := v.startNode("first", "--rtsp=")
	p := v.openNetworkSettings(n.origin)
	p.awaitText("#protocol-rtsp-state", "Locked by")
	p.checkLayout("network-new")
	boot := func() string {
		return browser.Eval[string](p.Page, `fetch("/api/v1/shoal/boot").then((r) => r.text())`)
	}
	before := boot()
	p.press("#protocol-rtmps")
	p.expectRejected("#protocol-rtmps-port", "1936", "HTTPS must be on")
	p.press("#protocol-rtmps")
	p.choose("#https-mode", "public")
	p.expectRejected("#public-url", "192.168.0.10", "public domain name")
	p.enter("#public-url", "live.example.org")
	p.expectRejected("#https-email", "nobody", "valid email address")
	p.checkLayout("network-bad-email")
	p.Reload()
	p.choose("#https-mode", "local")
	p.expectRejected("#https-port", "0", "1")
	p.expectRejected("#https-port", "1935", "already in use")
	if boot() != before {
		t.Error("a rejected value restarted the node")
	}

	p.enter("#https-port", "8443\r")
	p.awaitText("#network-form .outcome", "Saved")
	p.awaitText("#https-state", "Listening")
	p.checkLayout("https-local")

	// A browser that has seen only HTTPS has a secure cookie, which HTTP cannot replace.
	p = v.open("https://"+n.host.Addr.String()+":8443", "/admin/network")
	p.choose("#https-mode", "off")
	before = boot()
	p.press(applyNetwork)
	p.awaitText("#network-continue", n.origin)
	p.checkLayout("https-leaving")
	// An HTTPS page cannot check an HTTP address, so it offers the link while the node restarts.
	for range retry.Poll(waitContext(t), 50*time.Millisecond) {
		if status, now, _ := n.Get(t.Context(), n.URL("/api/v1/shoal/boot")); status == http.StatusOK && string(now) != before {
			break
		}
	}
	p.press("#network-continue")
	p.logIn()
	p.awaitText("#https-mode", "")
	p.Wait(waitTimeout, `location.protocol === "http:" && document.querySelector("#https-mode").value === "off" && document.querySelector("#network-progress").hidden`)

	p.Goto(n.origin + "/studio")
	p.press("#create-more summary")
	p.press("#live-rehearsal")
	p.enter("#live-name", "Spring concert\r")
	p.Wait(waitTimeout, `location.pathname.startsWith("/studio/")`)
	key := browser.Eval[string](p.Page, `fetch("/api/v1/videos/live/" + location.pathname.split("/")[2]).then((r) => r.json()).then((l) => l.streamKey)`)
	p.Goto(n.origin + "/admin/overview")
	clip, err := encoder.Demo()
	assert.NoError(t, err)
	ended := make(chan error, 1)
	go func() {
		publisher := encoder.Publisher{URL: "rtmp://" + n.host.Addr.String() + "/live/" + key, Source: clip.Loop()}
		ended <- v.client.Do(func() { _ = publisher.Run(t.Context()) }) // the restart disconnects it
	}()
	p.awaitText("#streams", "Spring concert")
	p.checkLayout("overview-live")
	p.Goto(n.origin + "/admin/network")
	before = boot()
	p.press("#protocol-srt")
	p.press(applyNetwork)
	p.awaitText("#confirm-heading", "Interrupt the live streams?")
	p.checkLayout("interrupt")
	p.press("#confirm-no")
	p.awaitText("#network-form .outcome", "would interrupt")
	if boot() != before || len(ended) > 0 {
		t.Error("the stream was interrupted although the administrator declined")
	}
	p.press(applyNetwork)
	p.press("#confirm-yes")
	p.awaitText("#protocol-srt-state", "Listening")
}

// TestBrowserPortsTaken restarts a node after another program has taken its SRT and HTTPS ports.
func TestBrowserPortsTaken(t *testing.T) {
	testenv.SoakOnly(t)
	v := newVenueLAN(t)
	n := v.startNode("first")
	p := v.openNetworkSettings(n.origin)
	p.press("#protocol-srt")
	p.choose("#https-mode", "local")
	p.enter("#protocol-srt-port", "8890\r")
	p.awaitText("#network-form .outcome.good", "Saved")
	n.Stop()
	srt, err := n.host.ListenUDP(8890)
	assert.NoError(t, err)
	defer srt.Close()
	https, err := n.host.Listen(8443)
	assert.NoError(t, err)
	defer https.Close()
	v.startOn(n.host, "first", node.Options{Data: n.Data})

	p.Goto(n.origin + "/studio")
	p.enter("#live-name", "Spring concert\r")
	p.press("#source-browser")
	p.press("#browser-speech")
	p.press("#browser-prepare")
	p.awaitText("#browser-setup .outcome.bad", "failed to start")
	p.checkLayout("ports-taken-studio")
	p.Goto(n.origin + "/admin/overview")
	p.awaitText("[data-problem=network_error]", "failed to start on first")
	p.checkLayout("ports-taken-overview")
	p.press("[data-problem=network_error] a")
	p.awaitText("#protocol-srt-state", "Choose another port")
	p.awaitText("#https-state", "Choose another port")
	p.press(applyNetwork)
	p.awaitText("#network-form .outcome.bad", "failed to start")
	p.press("#protocol-srt-state summary")
	p.awaitText("#protocol-srt-state p", "8890")
	p.checkLayout("ports-taken")

	srt.Close()
	https.Close()
	p.press(applyNetwork)
	p.awaitText("#protocol-srt-state", "Listening")
	p.awaitText("#https-state", "Listening")
	p.awaitText("#network-form .outcome.good", "Saved")
}

// TestBrowserLockout redirects the administrator's pages to a closed port, and waits for the undo.
func TestBrowserLockout(t *testing.T) {
	testenv.SoakOnly(t)
	v := newVenueLAN(t)
	v.startNode("first")
	p := v.openNetworkSettings("http://live.example.org:8080")
	// Nodes of a cluster adopt its domain, which must not bring the URL back.
	second := v.open(v.startNode("second").origin, "/setup")
	second.press("#purposes-other summary")
	second.press("#purpose-join")
	second.awaitText("#join-code code", "-")
	p.Goto("http://live.example.org:8080/admin/nodes#add=" + browser.Eval[string](second.Page, `document.querySelector("#join-code code").textContent`))
	p.press("#confirm-yes")
	second.awaitText("#join-done", "")
	second.Goto("about:blank")

	p.Goto("http://live.example.org:8080/admin/network")
	p.choose("#https-mode", "local")
	p.enter("#public-url", "live.example.org\r")
	p.awaitText("#network-continue", "https://live.example.org")
	p.checkLayout("locked-out")
	p.Wait(3*time.Minute+restartPatience, `document.querySelector("#network-undone").checkVisibility()`)
	p.Wait(waitTimeout, `document.querySelector("#public-url").value === "" && document.querySelector("#https-mode").value === "off"`)
	p.awaitText("#federation-state", "It starts once")
	if browser.Eval[bool](p.Page, `document.querySelector("#network-form .outcome.good") !== null`) {
		t.Error("the page reports the undone change as saved")
	}
	p.checkLayout("undone")
	p.press("#network-undone button")
	p.Wait(waitTimeout, `document.querySelector("#network-undone").hidden`)
}

// TestBrowserCertificate gets a certificate from Pebble, which is slow to answer.
func TestBrowserCertificate(t *testing.T) {
	testenv.SoakOnly(t)
	v := newVenueLAN(t)
	pebble, roots := pebbleCommand(t)
	n := v.startNode("first", "--tls.acme-directory", "https://127.0.0.1:14000/dir", "--tls.acme-roots", roots)
	assert.NoError(t, n.host.Start(pebble))
	t.Cleanup(func() { _, _ = pebble.Process.Kill(), pebble.Wait() })
	p := v.openNetworkSettings("http://live.example.org:8080")
	p.choose("#https-mode", "public")
	eventuallyListens(t, n, "127.0.0.1:14000")
	assert.NoError(t, pebble.Process.Signal(syscall.SIGSTOP))
	p.enter("#public-url", "live.example.org:8443\r")
	p.awaitText("#network-progress", "Waiting for the certificate")
	p.checkLayout("certificate-waiting")
	assert.NoError(t, pebble.Process.Signal(syscall.SIGCONT))
	p.awaitText("#network-continue", "https://live.example.org:8443")
	p.checkLayout("certificate-issued")
	p.press("#network-continue")
	p.Wait(restartPatience, `location.protocol === "https:" && document.querySelector("#network-progress").hidden`)
	p.awaitText("#https-state", "Listening")
	p.checkLayout("https-public")
	p.Goto("https://live.example.org:8443/admin/overview")
	p.awaitText("[data-problem=dns]", "DNS record") // only the browser knows the domain
	p.checkLayout("overview-findings")
}

func eventuallyListens(t *testing.T, n lanNode, address string) {
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	for range retry.Poll(ctx, 100*time.Millisecond) {
		if conn, err := n.host.Dial(ctx, "tcp", address); err == nil {
			conn.Close()
			return
		}
	}
	t.Fatalf("nothing listens on %s", address)
}

// pebbleCommand prepares an ACME server on port 14000 that validates nothing. It also returns the
// file with that server's own certificate.
func pebbleCommand(t *testing.T) (cmd *exec.Cmd, roots string) {
	write := func(content []byte) string {
		path := filepath.Join(t.TempDir(), "file")
		assert.NoError(t, os.WriteFile(path, content, 0o600))
		return path
	}
	certSource := httptest.NewTLSServer(nil) // provides a certificate for 127.0.0.1
	certSource.Close()
	key, _ := x509.MarshalPKCS8PrivateKey(certSource.TLS.Certificates[0].PrivateKey)
	roots = write(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certSource.Certificate().Raw}))
	config, _ := json.Marshal(map[string]any{"pebble": map[string]any{
		"listenAddress": "127.0.0.1:14000", "certificate": roots, "privateKey": write(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})),
		"profiles": map[string]any{"default": map[string]any{"validityPeriod": 7776000}},
	}})
	cmd = exec.Command(foreign.Tool(t, "pebble@v2.10.0"), "-config", write(config))
	cmd.Env = append(os.Environ(), "PEBBLE_VA_ALWAYS_VALID=1", "PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0")
	return cmd, roots
}
