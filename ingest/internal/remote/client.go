package remote

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"path"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/media"
	"shoal/internal/network/fetch"
)

const (
	// idleTimeout is how long a server may send nothing.
	idleTimeout = 10 * time.Second
	// downloadTimeout bounds the download of a playlist or segment.
	downloadTimeout = time.Minute
	maxRedirects    = 5
	maxHeaderSize   = 32 << 10
	maxCookies      = 64
	// icyProtocol replaces "ICY" in a status line. No real server sends this version.
	icyProtocol = "HTTP/0.9"
)

var uuidPattern = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

// client makes the HTTP requests of a Source.
type client struct {
	opts   Options
	dialer *dialer
	http   *http.Client
	memory *reservation // the Source's share of the memory budget for downloads
}

func newClient(o Options) *client {
	// fetch.Dialer(false) refuses private addresses.
	c := &client{opts: o, dialer: &dialer{dialPublic: fetch.Dialer(false).DialContext, allowPrivate: o.AllowPrivate}}
	c.memory = &reservation{pool: o.Memory, costs: map[fileKind]int64{}}
	const plain, secure = false, true
	c.http = &http.Client{
		Jar: new(jar),
		Transport: &http.Transport{
			DialContext:    func(ctx context.Context, _, address string) (net.Conn, error) { return c.dial(ctx, address, plain) },
			DialTLSContext: func(ctx context.Context, _, address string) (net.Conn, error) { return c.dial(ctx, address, secure) },
			MaxIdleConns:   8, MaxIdleConnsPerHost: 3, MaxResponseHeaderBytes: maxHeaderSize,
		},
		CheckRedirect: func(r *http.Request, via []*http.Request) error {
			if len(via) > maxRedirects {
				return errRedirect
			}
			r.Header.Del("Referer") // the previous URL may hold a secret
			c.authorize(r)
			return nil
		},
	}
	return c
}

func (c *client) dial(ctx context.Context, address string, secure bool) (net.Conn, error) {
	raw, err := c.dialer.dial(ctx, "tcp", address)
	if err != nil {
		return &conn{Conn: raw}, err
	}
	if !secure {
		return &conn{Conn: raw}, nil
	}
	host, _, _ := net.SplitHostPort(address)
	config := &tls.Config{ServerName: host}
	if c.opts.TLS != nil && strings.EqualFold(host, c.opts.URL.Hostname()) {
		config = c.opts.TLS
	}
	_ = raw.SetDeadline(time.Now().Add(idleTimeout))
	encrypted := tls.Client(raw, config)
	if err := encrypted.HandshakeContext(ctx); err != nil {
		_ = raw.Close()
		return nil, err
	}
	return &conn{Conn: encrypted}, nil
}

// authorize adds the credentials if the request goes to the host of the URL that the user entered,
// and is no less secure than that URL.
func (c *client) authorize(r *http.Request) {
	r.Header.Del("Authorization")
	entered := c.opts.URL
	isAsSecure := r.URL.Scheme == entered.Scheme || r.URL.Scheme == "https"
	if c.opts.Username != "" && strings.EqualFold(r.URL.Host, entered.Host) && isAsSecure {
		r.SetBasicAuth(c.opts.Username, c.opts.Password)
	}
}

// get returns the response to a GET request, whatever its status. It takes ownership of header.
func (c *client) get(ctx context.Context, u *url.URL, header http.Header) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, fail(reasonFormat, "the server refers to a URL that is not HTTP or HTTPS")
	}
	if !isHTTP(u) {
		return nil, fail(reasonFormat, "the server refers to a URL that is not HTTP or HTTPS")
	}
	r.Header = header
	// The name must start with "Shoal/". The nginx configuration for edge mode exempts such agents
	// from its redirects.
	r.Header.Set("User-Agent", "Shoal/pull")
	c.authorize(r)
	response, err := c.http.Do(r)
	if err != nil {
		return nil, networkError(err)
	}
	return response, nil
}

func isHTTP(u *url.URL) bool { return u.Host != "" && (u.Scheme == "http" || u.Scheme == "https") }

// isOwn reports whether text has the UUID of one of this instance's streams. Unlike a comparison
// of addresses, that also recognizes other nodes, proxies, relays and mirrors.
func (c *client) isOwn(ctx context.Context, text string) bool {
	const maxUUIDs = 4 // each one costs a lookup
	for _, id := range uuidPattern.FindAllString(strings.ToLower(text), maxUUIDs) {
		if c.opts.IsOwn != nil && c.opts.IsOwn(ctx, media.LiveID(id)) {
			return true
		}
	}
	return false
}

// open requests a file or byte range, and returns a successful response. at is the location of the
// playlist against which r's URI is resolved.
func (c *client) open(ctx context.Context, at location, r resource, kind fileKind) (*http.Response, error) {
	u, err := at.resolve(r.uri, kind)
	if err != nil {
		return nil, err
	}
	header := http.Header{}
	if r.length > 0 {
		header.Set("Range", fmt.Sprintf("bytes=%d-%d", r.offset, r.offset+r.length-1))
	}
	response, err := c.get(ctx, u, header)
	if err != nil {
		return nil, err
	}
	if err := statusError(response); err != nil {
		_ = response.Body.Close()
		return nil, err
	}
	return response, nil
}

// download returns a file or byte range and its URL after redirects. It reuses buf if it can.
func (c *client) download(ctx context.Context, at location, r resource, kind fileKind, buf []byte) ([]byte, *url.URL, error) {
	ctx, cancel := context.WithTimeout(ctx, downloadTimeout)
	defer cancel()
	response, err := c.open(ctx, at, r, kind)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	if r.length > 0 && response.StatusCode != http.StatusPartialContent && response.ContentLength != r.length {
		return nil, nil, fail(reasonFormat, "the playlist has byte ranges, but the server does not support them")
	}
	data, err := c.memory.read(kind, response.Body, response.ContentLength, buf)
	if err == nil && r.length > 0 && int64(len(data)) != r.length {
		err = errClosed
	}
	return data, response.Request.URL, err
}

// conn enforces idleTimeout, and turns SHOUTcast's "ICY 200 OK" into HTTP.
type conn struct {
	net.Conn
	requested atomic.Bool  // the next bytes start a response
	rewritten bytes.Buffer // the unread rest of a response's start, with "ICY" replaced
}

func (c *conn) Write(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(idleTimeout)) // also extends the read that awaits the response
	c.requested.Store(true)
	return c.Conn.Write(p)
}

func (c *conn) Read(p []byte) (int, error) {
	if c.rewritten.Len() == 0 {
		_ = c.SetReadDeadline(time.Now().Add(idleTimeout))
		n, err := c.Conn.Read(p)
		startsResponse := n != 0 && c.requested.Swap(false)
		if !startsResponse || !bytes.HasPrefix(p[:n], []byte("ICY")) {
			return n, err
		}
		c.rewritten.WriteString(icyProtocol)
		c.rewritten.Write(p[len("ICY"):n])
	}
	return c.rewritten.Read(p)
}

// jar keeps the session cookies that CDNs require for segments. It starts afresh at
// maxCookies, because cookiejar has no limit.
type jar struct {
	mu      sync.Mutex
	names   map[[4]string]bool // host, domain, path and name of each cookie, for counting them
	cookies *cookiejar.Jar
}

func (j *jar) SetCookies(u *url.URL, cookies []*http.Cookie) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, c := range cookies {
		if j.cookies == nil || len(j.names) >= maxCookies {
			j.cookies, _ = cookiejar.New(nil)
			j.names = map[[4]string]bool{}
		}
		scope := c.Path
		// A cookie without a valid path applies to the directory of the request.
		if !strings.HasPrefix(scope, "/") {
			scope = path.Dir(u.Path)
		}
		j.names[[4]string{u.Host, c.Domain, scope, c.Name}] = true
		j.cookies.SetCookies(u, []*http.Cookie{c})
	}
}

func (j *jar) Cookies(u *url.URL) []*http.Cookie {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.cookies == nil {
		return nil
	}
	return j.cookies.Cookies(u)
}
