package fetch

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) {
	// Resolve names from the hosts file only, so that no test sends a DNS query.
	net.DefaultResolver.PreferGo = true
	net.DefaultResolver.Dial = func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("DNS is disabled in tests")
	}
	goleak.VerifyTestMain(m)
}

var loopback = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}

func serve(t *testing.T, h http.HandlerFunc) (*httptest.Server, *x509.CertPool) {
	t.Helper()
	s := httptest.NewTLSServer(h)
	t.Cleanup(s.Close)
	roots := x509.NewCertPool()
	roots.AddCert(s.Certificate())
	return s, roots
}

func client(t *testing.T, o Options) *Client {
	t.Helper()
	o.UserAgent = "test"
	c := New(o)
	t.Cleanup(c.Close)
	return c
}

func TestInternal(t *testing.T) {
	for address, want := range map[string]bool{
		"127.0.0.1": true, "10.1.2.3": true, "172.16.0.1": true, "192.168.1.1": true, "169.254.169.254": true, "100.64.0.1": true,
		"0.0.0.0": true, "0.1.2.3": true, "224.0.0.1": true, "255.255.255.255": true, "240.0.0.1": true, "198.18.0.1": true,
		"192.0.2.1": true, "::": true, "::1": true, "fe80::1": true, "fd00::1": true, "ff02::1": true, "::ffff:127.0.0.1": true,
		"::ffff:10.0.0.1": true, "64:ff9b::7f00:1": true, "64:ff9b::a00:1": true, "2002:7f00:1::": true, "2001:db8::1": true,
		"fec0::1": true, "fe80::1%eth0": true, "2001:0:1::": true, "::127.0.0.1": true, "::ffff:0:127.0.0.1": true,
		"64:ff9b:1::1": true, "100::1": true, "5f00::1": true, "4000::1": true,
		"8.8.8.8": false, "172.15.0.1": false, "172.32.0.1": false, "100.63.0.1": false, "2606:4700::1111": false, "64:ff9b::808:808": false,
		"::ffff:8.8.8.8": false,
	} {
		if got := isInternal(netip.MustParseAddr(address)); got != want {
			t.Errorf("internal(%s) = %v", address, got)
		}
	}
}

// TestLocalNetworkAddresses checks that public addresses on the machine's own network count as
// internal.
func TestLocalNetworkAddresses(t *testing.T) {
	var own []net.Addr
	for _, s := range []string{"127.0.0.1/8", "192.168.1.2/24", "2606:4700:1:2::7/64", "fe80::1/64"} {
		ip, n, err := net.ParseCIDR(s)
		assert.NoError(t, err)
		own = append(own, &net.IPNet{IP: ip, Mask: n.Mask})
	}
	for address, want := range map[string]bool{"2606:4700:1:2::99": true, "2606:4700:1:2::7": true, "2606:4700:1:3::99": false, "2606:4700::1111": false} {
		if got := isOnLink(netip.MustParseAddr(address), own); got != want {
			t.Errorf("%s: %v", address, got)
		}
	}
}

func TestForbidden(t *testing.T) {
	var requests atomic.Int64
	s, roots := serve(t, func(http.ResponseWriter, *http.Request) { requests.Add(1) })
	plainServer := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
	t.Cleanup(plainServer.Close)
	port := s.URL[strings.LastIndexByte(s.URL, ':'):]
	c := client(t, Options{Roots: roots})
	for _, u := range []string{
		s.URL, plainServer.URL, "https://localhost" + port, "https://[::ffff:127.0.0.1]" + port, "https://0.0.0.0" + port,
		"https://2130706433" + port, "https://0x7f.1" + port,
	} {
		_, err := c.Do(t.Context(), Request{URL: u, Timeout: 2 * time.Second})
		if err == nil {
			t.Errorf("%s: reached", u)
		}
		if strings.Contains(u, "127.0.0.1") && (!errors.Is(err, ErrForbidden) || Temporary(err)) {
			t.Errorf("%s: %v", u, err)
		}
	}
	for address, plain := range map[string]bool{"[::1]:443": false, "10.0.0.1:443": false, "192.0.2.1:80": true} {
		if err := c.checkAddress(address, plain); !errors.Is(err, ErrForbidden) {
			t.Errorf("%s: %v", address, err)
		}
	}
	for _, u := range []string{"", "/path", "ftp://127.0.0.1" + port, "https:///x", "https://user:pw@127.0.0.1" + port, "https://" + port, "file://" + t.TempDir(), s.URL + "/" + strings.Repeat("a", maxURLLength), "javascript:1"} {
		if _, err := c.Do(t.Context(), Request{URL: u}); !errors.Is(err, ErrInvalidURL) {
			t.Errorf("%.40q: %v", u, err)
		}
	}
	if requests.Load() != 0 {
		t.Errorf("got %d requests", requests.Load())
	}
}

func TestResponses(t *testing.T) {
	forbidden, err := net.Listen("tcp", "127.0.0.2:0")
	assert.NoError(t, err)
	defer forbidden.Close()
	s, roots := serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/ok":
			body, _ := io.ReadAll(r.Body)
			_, _ = fmt.Fprintf(w, "%s %s %s %s %s", r.Method, r.Header.Get("Accept"), r.Header.Get("Content-Type"), r.Header.Get("Signature"), body)
		case "/long":
			_, _ = w.Write(make([]byte, 2000))
		case "/endless":
			w.Header().Set("Content-Type", "x")
			for {
				if _, err := w.Write(make([]byte, 1<<16)); err != nil {
					return
				}
			}
		case "/slow":
			w.WriteHeader(http.StatusOK)
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		case "/to-ok":
			http.Redirect(w, r, "/ok", http.StatusFound)
		case "/round":
			http.Redirect(w, r, "/round", http.StatusFound)
		case "/inside":
			http.Redirect(w, r, "https://"+forbidden.Addr().String(), http.StatusFound)
		case "/clear":
			http.Redirect(w, r, "http://"+r.Host, http.StatusFound)
		case "/busy":
			w.Header().Set("Retry-After", "7")
			w.WriteHeader(http.StatusTooManyRequests)
		case "/gone":
			w.WriteHeader(http.StatusGone)
		case "/broken":
			w.WriteHeader(http.StatusBadGateway)
		default:
			w.WriteHeader(http.StatusBadRequest)
		}
	})
	c := client(t, Options{Roots: roots, Private: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}})
	signed := 0
	sign := func(r *http.Request) error {
		signed++
		r.Header.Set("Signature", "s")
		return nil
	}
	do := func(r Request) (string, error) {
		r.URL = s.URL + r.URL
		got, err := c.Do(t.Context(), r)
		if err != nil {
			return "", err
		}
		return string(got.Body), nil
	}
	if got, err := do(Request{Method: "POST", URL: "/ok", Accept: "a", ContentType: "c", Body: []byte("b"), Sign: sign}); err != nil || got != "POST a c s b" {
		t.Errorf("%q, %v", got, err)
	}
	if got, err := do(Request{URL: "/to-ok", Sign: sign}); err != nil || !strings.HasPrefix(got, "GET") || signed != 3 {
		t.Errorf("redirect: %q, %v, signed %d times", got, err, signed)
	}
	for _, tc := range []struct {
		r               Request
		is              error
		temporary, gone bool
	}{
		{Request{URL: "/long", Limit: 1999}, ErrTooLarge, false, false},
		{Request{URL: "/endless"}, ErrTooLarge, false, false},
		{Request{URL: "/slow", Timeout: 50 * time.Millisecond}, context.DeadlineExceeded, true, false},
		{Request{URL: "/round"}, ErrRedirect, false, false},
		{Request{URL: "/to-ok", Method: "POST", Body: []byte("b")}, ErrRedirect, false, false},
		{Request{URL: "/to-ok", NoRedirects: true}, ErrRedirect, false, false},
		{Request{URL: "/inside"}, ErrForbidden, false, false},
		{Request{URL: "/clear"}, ErrRedirect, false, false},
		{Request{URL: "/busy"}, nil, true, false},
		{Request{URL: "/gone"}, nil, false, true},
		{Request{URL: "/broken"}, nil, true, false},
		{Request{URL: "/nothing"}, nil, false, false},
	} {
		_, err := do(tc.r)
		if err == nil || tc.is != nil && !errors.Is(err, tc.is) || Temporary(err) != tc.temporary || IsGone(err) != tc.gone {
			t.Errorf("%s: %v, temporary %v, gone %v", tc.r.URL, err, Temporary(err), IsGone(err))
		}
	}
	var busy *StatusError
	if _, err := do(Request{URL: "/busy"}); !errors.As(err, &busy) || busy.RetryAfter != 7*time.Second {
		t.Errorf("%+v", busy)
	}
	if _, err := client(t, Options{Private: loopback}).Do(t.Context(), Request{URL: s.URL + "/ok"}); err == nil {
		t.Error("an untrusted certificate was accepted")
	}
}

func TestPlainHTTP(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "yes") }))
	t.Cleanup(s.Close)
	if got, err := client(t, Options{Private: loopback}).Do(t.Context(), Request{URL: s.URL}); err != nil || string(got.Body) != "yes" {
		t.Error(err)
	}
	otherRange := client(t, Options{Private: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}})
	if _, err := otherRange.Do(t.Context(), Request{URL: s.URL}); !errors.Is(err, ErrForbidden) {
		t.Error(err)
	}
	if err := otherRange.checkAddress("8.8.8.8:80", true); !errors.Is(err, ErrForbidden) {
		t.Errorf("plain HTTP outside the private ranges: %v", err)
	}
	if err := otherRange.checkAddress("8.8.8.8:443", false); err != nil {
		t.Error(err)
	}
}

// TestPerHost checks that an unresponsive host blocks only its own requests.
func TestPerHost(t *testing.T) {
	release, arrived := make(chan struct{}), make(chan struct{}, 10)
	slow, roots := serve(t, func(http.ResponseWriter, *http.Request) { arrived <- struct{}{}; <-release })
	fast, _ := serve(t, func(http.ResponseWriter, *http.Request) {})
	roots.AddCert(fast.Certificate())
	c := client(t, Options{Roots: roots, Private: loopback, PerHost: 2})
	results := make(chan error, 2)
	for range 2 {
		go func() {
			_, err := c.Do(t.Context(), Request{URL: slow.URL})
			results <- err
		}()
	}
	<-arrived
	<-arrived
	if _, err := c.Do(t.Context(), Request{URL: slow.URL, Timeout: 50 * time.Millisecond}); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("third request: %v", err)
	}
	if _, err := c.Do(t.Context(), Request{URL: fast.URL}); err != nil {
		t.Errorf("another host: %v", err)
	}
	close(release)
	for range 2 {
		if err := <-results; err != nil {
			t.Error(err)
		}
	}
	if c.hosts.Len() != 0 {
		t.Errorf("%d host queues are left", c.hosts.Len())
	}
}
