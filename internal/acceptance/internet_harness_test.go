//go:build linux

package acceptance

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/admin/netconfig/internet"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/dnshost"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
)

const (
	internetRoute    = "/api/v1/shoal/network/internet"
	homeGateway      = "192.168.0.1"
	homePlainOrigin  = "http://192.168.0.2:8080"
	homeLocalOrigin  = "https://192.168.0.2:8443"
	homePublicOrigin = "https://" + dnshost.Domain
	homeHallName     = "hall." + dnshost.Domain
	homeHallOrigin   = "https://" + homeHallName + ":8443"
	usualLifetime    = 90 * 24 * time.Hour
)

var localHTTPSFlags = []string{"--https", ":8443", "--tls.local-ca"}

// homeLine is a board behind a router, with deSEC and Pebble outside, all in network namespaces.
type homeLine struct {
	*testing.T
	network *testnet.Network
	outside *dnshost.Services
	router  *testnet.Router
	stopDNS func()
	board   *node.Node
	root    *node.Account
}

func newHomeLine(t *testing.T, certificateLifetime time.Duration) *homeLine {
	h := &homeLine{T: t, network: testnet.NewRoutable(t, 1)}
	host := h.network.Host(t, "outside")
	host.UseCUBIC(t)
	h.outside = dnshost.Start(t, host, certificateLifetime)
	h.useRouter(h.network.Router(t, "board"))
	return h
}

// useRouter chooses the router for the next startBoard, and restarts its resolver.
func (h *homeLine) useRouter(r *testnet.Router, dnsFlags ...string) {
	if h.stopDNS != nil {
		h.stopDNS()
	}
	h.router, h.stopDNS = r, r.StartDNSMasq(h, h.outside.Host.Addr, dnsFlags...)
	eventuallyListens(h.T, lanNode{host: r.Inside}, homeGateway+":53")
}

func (h *homeLine) startUPnP(lines ...string) (stop func()) {
	stop = h.router.StartMiniUPnPd(h, append([]string{"enable_upnp=yes", "http_port=5000"}, lines...)...)
	eventuallyListens(h.T, lanNode{host: h.router.Inside}, homeGateway+":5000")
	return stop
}

func (h *homeLine) nodeOptions(host *testnet.Host, flags []string) node.Options {
	return node.Options{
		Binary: node.Binary(h),
		HTTP:   host.HTTP(),
		Env:    []string{"SSL_CERT_FILE=" + h.outside.RootsFile, "HTTPS_PROXY=", "https_proxy="},
		Args:   append([]string{"--http", ":8080", "--rtmp", ":1935", "--cluster.listen", ":4433", "--tls.acme-directory", dnshost.Directory}, flags...),
	}
}

// startBoard starts the board, with its previous data if it has run before.
func (h *homeLine) startBoard(flags ...string) {
	o := h.nodeOptions(h.router.Inside, flags)
	if h.board != nil {
		o.Data = h.board.Data
	}
	h.router.Inside.DoWithResolver(h, homeGateway, func() { h.board = node.Start(h, o) })
	h.root = h.board.Root(waitContext(h.T))
	board := h.board
	h.Cleanup(func() {
		if strings.Contains(board.Log(), dnshost.Token) {
			h.Error("the log contains the token")
		}
	})
}

// startBrowser starts a Chromium that trusts Pebble's certificates and no others.
func (h *homeLine) startBrowser(host *testnet.Host, resolver string, flags ...string) (b *browser.Browser) {
	issuer := sha256.Sum256(h.outside.Issuer.RawSubjectPublicKeyInfo)
	flags = append(flags, "no-proxy-server", "ignore-certificate-errors-spki-list="+base64.StdEncoding.EncodeToString(issuer[:]))
	host.DoWithResolver(h, resolver, func() { b = browser.StartOnThread(h, flags...) })
	return b
}

func (h *homeLine) change(c internet.Change) {
	h.Helper()
	assert.NoError(h.T, h.root.Call(waitContext(h.T), http.MethodPut, internetRoute, c, nil))
}

func (h *homeLine) open(hall bool) {
	h.Helper()
	h.change(internet.Change{Name: new(dnshost.Domain), Token: dnshost.Token, Open: new(true), Password: node.RootPassword, Hall: &hall})
}

// eventually allows for a restart of the node.
func (h *homeLine) eventually(what string, check func() error) {
	h.Helper()
	assert.Poller{Timeout: restartPatience}.NoError(h, what, check)
}

func (h *homeLine) await(what string, done func(internet.State) bool) {
	h.Helper()
	h.eventually(what, func() error {
		var reply json.RawMessage
		var state internet.State
		err := h.root.Call(waitContext(h.T), http.MethodGet, internetRoute, nil, &reply)
		if err == nil && (json.Unmarshal(reply, &state) != nil || !done(state) || strings.Contains(string(reply), dnshost.Token)) {
			return fmt.Errorf("the state is %s", reply)
		}
		return err
	})
}

func (h *homeLine) awaitMappings(want int) {
	h.Helper()
	h.eventually("the router's rules change", func() error {
		if got := h.router.Mappings(h); got != want {
			time.Sleep(time.Second) // each count starts a program
			return fmt.Errorf("%d mappings, want %d", got, want)
		}
		return nil
	})
}

// client returns a client that connects to the given address, or to the URL's if that is empty.
func (h *homeLine) client(from *testnet.Host, address string, config *tls.Config) *http.Client {
	dial := func(ctx context.Context, network, requested string) (net.Conn, error) {
		return from.Dial(ctx, network, cmp.Or(address, requested))
	}
	c := &http.Client{Transport: &http.Transport{DialContext: dial, TLSClientConfig: config}, Timeout: waitTimeout}
	h.Cleanup(c.CloseIdleConnections)
	return c
}

// visitor returns a client on the Internet that trusts Pebble.
func (h *homeLine) visitor() *http.Client {
	roots := x509.NewCertPool()
	roots.AddCert(h.outside.Issuer)
	return h.client(h.outside.Host, h.router.ExternalAddr.String()+":443", &tls.Config{RootCAs: roots})
}

// neighbor returns a client on the local network that trusts the board's own authority.
func (h *homeLine) neighbor() *http.Client {
	_, authority, err := h.board.Get(waitContext(h.T), h.board.URL("/ca.pem"))
	assert.NoError(h.T, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	return h.client(h.router.Inside, "", &tls.Config{RootCAs: roots})
}

// expect waits until a URL has a status, or cannot be fetched if that is 0. It returns the body.
func (h *homeLine) expect(c *http.Client, url string, want int) string {
	h.Helper()
	var body []byte
	h.eventually(url, func() error {
		status := 0
		res, err := c.Get(url)
		if err == nil {
			defer res.Body.Close()
			status = res.StatusCode
			body, err = io.ReadAll(res.Body)
		}
		if status != want {
			return fmt.Errorf("status %d with error %v, want %d", status, err, want)
		}
		return nil
	})
	return string(body)
}

// expectPublicOnly checks what the Internet can and cannot get from an open board.
func (h *homeLine) expectPublicOnly() {
	h.Helper()
	visitor := h.visitor()
	if reply := h.expect(visitor, homePublicOrigin+"/api/v1/shoal/node", http.StatusOK); strings.Contains(reply, "192.168.") {
		h.Errorf("the Internet sees a private address: %s", reply)
	}
	for _, path := range []string{"/metrics", "/cluster/link", "/setup", "/welcome", "/api/v1/shoal/appliance/claim"} {
		h.expect(visitor, homePublicOrigin+path, http.StatusForbidden)
	}
	byAddress := h.client(h.outside.Host, h.router.ExternalAddr.String()+":443", &tls.Config{InsecureSkipVerify: true})
	h.expect(byAddress, homeLocalOrigin+"/metrics", 0)
	h.expect(h.neighbor(), homeLocalOrigin+"/metrics", http.StatusOK)
}

// expectInterpreterAt opens an interpreter's link by the board's address, and checks whether it moves
// to a trusted origin or offers the local authority's.
func (h *homeLine) expectInterpreterAt(b *browser.Browser, origin string) {
	h.Helper()
	const link = "/interpret#0123456789abcdef"
	p := b.Open(h, smallWindow)
	p.Do(fmt.Sprintf(`void setTimeout(() => location.assign(%q))`, homePlainOrigin+link))
	if !strings.Contains(origin, dnshost.Domain) {
		p.Wait(waitTimeout, fmt.Sprintf(`document.querySelector("#secure-link")?.href === %q`, origin+link))
	} else {
		p.Wait(waitTimeout, fmt.Sprintf(`location.href === %q && isSecureContext && document.querySelector("#microphone")`, origin+link))
	}
	p.Goto("about:blank")
}

// sendVideo runs an encoder on the local network until it is stopped.
func (h *homeLine) sendVideo(key string) (stop func()) {
	ctx, cancel := context.WithCancel(h.Context())
	var encoding sync.WaitGroup
	source := encoder.Publisher{URL: h.board.Server() + "/" + key, Source: clip(h.T, "25 small").Loop()}
	encoding.Go(func() { _ = h.router.Inside.Do(func() { h.Logf("the encoder stopped: %v", source.Run(ctx)) }) })
	return func() {
		cancel()
		encoding.Wait()
	}
}

// expectVideoOutside plays a live stream through the forwarded port.
func (h *homeLine) expectVideoOutside(p *browser.Page, stream string) {
	h.Helper()
	p.Goto(homePublicOrigin + "/w/" + stream)
	p.Wait(restartPatience, `document.querySelector("video")?.getVideoPlaybackQuality().totalVideoFrames > 25`)
	p.Goto("about:blank")
	for _, path := range []string{"/w/", "/api/v1/shoal/lives/", "/api/v1/videos/"} {
		if reply := h.expect(h.visitor(), homePublicOrigin+path+stream, http.StatusOK); strings.Contains(reply, "192.168.") {
			h.Errorf("%s shows the Internet a private address: %s", path, reply)
		}
	}
}

// askForEncryption opens the poster's link, and chooses the hall's trusted name.
func (p adminTab) askForEncryption(stream string) {
	p.Goto(homePlainOrigin + "/w/" + stream)
	p.awaitText("#encrypt button", "encrypted")
	p.checkLayout("internet-guest")
	p.press("#encrypt button")
}

// openPage logs in on the local network and opens Admin > Reach people at home.
func (h *homeLine) openPage(b *browser.Browser) adminTab {
	p := adminTab{b.Open(h, laptopWindow), h.T}
	p.Goto(homePlainOrigin + "/login")
	p.logIn()
	p.Goto(homePlainOrigin + "/admin/internet")
	return p
}
