package fetch

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"syscall"
	"time"

	"shoal/internal/sys/keyed"
)

const (
	// DefaultLimit is the default maximum response size in bytes.
	DefaultLimit = 1 << 20
	// DefaultTimeout is the default time limit for a request, including redirects and the response
	// body.
	DefaultTimeout = 10 * time.Second

	maxRedirects   = 3
	maxHeaderBytes = 32 << 10
	maxURLLength   = 2000 // bytes, as in other fediverse validators
)

// Errors returned by Do, in addition to ErrForbidden, *StatusError and network errors.
var (
	ErrTooLarge   = errors.New("response is too large")
	ErrRedirect   = errors.New("redirect not allowed")
	ErrInvalidURL = errors.New("invalid HTTP URL")
)

// StatusError reports a non-2xx response.
type StatusError struct {
	Status     int
	RetryAfter time.Duration // from the Retry-After header, or 0
}

// Error names the status.
func (e *StatusError) Error() string {
	return fmt.Sprintf("unexpected status %d %s", e.Status, http.StatusText(e.Status))
}

// IsGone reports whether err is a 404 or 410 response.
func IsGone(err error) bool {
	var s *StatusError
	return errors.As(err, &s) && (s.Status == http.StatusNotFound || s.Status == http.StatusGone)
}

// Temporary reports whether a request that failed with err is worth retrying. This package's own
// rejections are permanent. Most 4xx responses are permanent too. The exceptions are 408, 425 and
// 429, which mean "try later", and 401 and 403, because the remote server may not know our key yet.
func Temporary(err error) bool {
	if s := (*StatusError)(nil); errors.As(err, &s) {
		switch s.Status {
		case http.StatusUnauthorized, http.StatusForbidden, http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests:
			return true
		}
		return s.Status >= 500
	}
	if err == nil {
		return false
	}
	return !errors.Is(err, ErrForbidden) && !errors.Is(err, ErrTooLarge) && !errors.Is(err, ErrRedirect) && !errors.Is(err, ErrInvalidURL)
}

// Options configures a Client.
type Options struct {
	UserAgent string
	// Roots are the trusted certificate authorities; nil means the system's roots.
	Roots *x509.CertPool
	// Private lists internal networks that may be reached anyway, even without TLS.
	Private []netip.Prefix
	// PerHost limits concurrent requests to one host; 0 means 4.
	PerHost int
}

// Client makes requests. It is safe for concurrent use.
type Client struct {
	o     Options
	http  *http.Client
	hosts keyed.Semaphore[string]
}

// New returns a client.
func New(o Options) *Client {
	if o.PerHost == 0 {
		o.PerHost = 4
	}
	c := &Client{o: o, hosts: keyed.Semaphore[string]{Slots: o.PerHost}}
	c.http = &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext: c.dial, TLSClientConfig: &tls.Config{RootCAs: o.Roots, MinVersion: tls.VersionTLS12}, ForceAttemptHTTP2: true,
			TLSHandshakeTimeout: 5 * time.Second, ResponseHeaderTimeout: DefaultTimeout, IdleConnTimeout: 30 * time.Second,
			MaxIdleConns: 64, MaxIdleConnsPerHost: 2, MaxConnsPerHost: o.PerHost, MaxResponseHeaderBytes: maxHeaderBytes,
		},
	}
	return c
}

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// plaintextKey marks the context of a request without TLS.
type plaintextKey struct{}

// dial checks the resolved IP address just before connecting, which prevents DNS rebinding.
func (c *Client) dial(ctx context.Context, network, address string) (net.Conn, error) {
	plaintext, _ := ctx.Value(plaintextKey{}).(bool)
	d := net.Dialer{Timeout: 5 * time.Second, Control: func(_, address string, _ syscall.RawConn) error {
		return c.checkAddress(address, plaintext)
	}}
	return d.DialContext(ctx, network, address)
}

// Request describes an HTTP request.
type Request struct {
	Method      string // "" for GET
	URL         string
	Accept      string
	ContentType string
	Body        []byte
	Range       string        // such as "bytes=0-99", or ""; the server may ignore it
	Limit       int64         // maximum response size in bytes; 0 means DefaultLimit
	Timeout     time.Duration // for the whole request; 0 means DefaultTimeout
	// NoRedirects disables redirects.
	NoRedirects bool
	// Sign, if not nil, signs the request. It is called again after each redirect.
	Sign func(*http.Request) error
}

// Response is a 2xx response.
type Response struct {
	URL    *url.URL // final URL, after redirects
	Status int
	Header http.Header
	Body   []byte
}

// Do sends a request and reads the whole response. A GET follows up to three redirects, checking
// each destination. Other methods do not follow redirects.
func (c *Client) Do(ctx context.Context, r Request) (*Response, error) {
	limit := r.Limit
	if limit == 0 {
		limit = DefaultLimit
	}
	timeout := r.Timeout
	if timeout == 0 {
		timeout = DefaultTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if r.Method == "" {
		r.Method = http.MethodGet
	}
	u, err := c.parseURL(r.URL)
	if err != nil {
		return nil, err
	}
	for hop := 0; ; hop++ {
		next, response, err := c.roundTrip(ctx, &r, u, limit)
		if err != nil {
			return nil, fmt.Errorf("%s %s: %w", r.Method, u.Host, err)
		}
		if response != nil {
			return response, nil
		}
		if hop == maxRedirects || r.Method != http.MethodGet || r.NoRedirects {
			return nil, fmt.Errorf("%s %s: %w", r.Method, u.Host, ErrRedirect)
		}
		u = next
	}
}

// parseURL parses and validates a URL.
func (c *Client) parseURL(s string) (*url.URL, error) {
	u, err := url.Parse(s)
	if err != nil {
		return nil, ErrInvalidURL
	}
	if len(s) > maxURLLength || u.Host == "" || u.Hostname() == "" || u.User != nil || u.Opaque != "" {
		return nil, ErrInvalidURL
	}
	u.Fragment, u.RawFragment = "", ""
	switch {
	// Plain HTTP is allowed only to Options.Private. dial checks that once the host is resolved.
	case u.Scheme == "https", u.Scheme == "http" && len(c.o.Private) > 0:
		return u, nil
	case u.Scheme == "http":
		return nil, fmt.Errorf("%w: HTTPS is required for %s", ErrForbidden, u.Host)
	}
	return nil, ErrInvalidURL
}

// roundTrip sends one request and returns either the response or the redirect target.
func (c *Client) roundTrip(ctx context.Context, r *Request, u *url.URL, limit int64) (next *url.URL, _ *Response, _ error) {
	release, err := c.hosts.Acquire(ctx, u.Host)
	if err != nil {
		return nil, nil, err
	}
	defer release()
	ctx = context.WithValue(ctx, plaintextKey{}, u.Scheme == "http")
	req, err := c.buildRequest(ctx, r, u)
	if err != nil {
		return nil, nil, err
	}
	resp, err := c.http.Do(req)
	if err != nil {
		if outer, ok := errors.AsType[*url.Error](err); ok {
			err = outer.Err // the wrapper repeats the full URL
		}
		return nil, nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	switch resp.StatusCode {
	case http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
		next, err = c.redirectTarget(u, resp)
		return next, nil, err
	}
	if resp.StatusCode < 200 || resp.StatusCode > 299 {
		return nil, nil, &StatusError{resp.StatusCode, retryAfter(resp.Header.Get("Retry-After"))}
	}
	data, err := readLimitedBody(ctx, resp, limit)
	if err != nil {
		return nil, nil, err
	}
	return nil, &Response{URL: u, Status: resp.StatusCode, Header: resp.Header, Body: data}, nil
}

// buildRequest builds and signs the HTTP request for u, which is r's URL or a redirect target.
func (c *Client) buildRequest(ctx context.Context, r *Request, u *url.URL) (*http.Request, error) {
	var body io.Reader
	if r.Body != nil {
		body = bytes.NewReader(r.Body)
	}
	req, err := http.NewRequestWithContext(ctx, r.Method, u.String(), body)
	if err != nil {
		return nil, ErrInvalidURL
	}
	req.Header.Set("User-Agent", c.o.UserAgent)
	if r.Accept != "" {
		req.Header.Set("Accept", r.Accept)
	}
	if r.ContentType != "" {
		req.Header.Set("Content-Type", r.ContentType)
	}
	if r.Range != "" {
		req.Header.Set("Range", r.Range)
	}
	if r.Sign != nil {
		if err := r.Sign(req); err != nil {
			return nil, err
		}
	}
	return req, nil
}

// redirectTarget returns the validated target of a redirect.
func (c *Client) redirectTarget(from *url.URL, resp *http.Response) (*url.URL, error) {
	location, err := resp.Location()
	if err != nil {
		return nil, ErrRedirect
	}
	to, err := c.parseURL(location.String())
	if err != nil {
		return nil, err
	}
	if from.Scheme == "https" && to.Scheme != "https" {
		return nil, fmt.Errorf("%w: downgrade from HTTPS to HTTP", ErrRedirect)
	}
	return to, nil
}

// readLimitedBody reads a response's body, or returns ErrTooLarge if it exceeds limit bytes.
func readLimitedBody(ctx context.Context, resp *http.Response, limit int64) ([]byte, error) {
	if resp.ContentLength > limit {
		return nil, ErrTooLarge
	}
	data, err := io.ReadAll(io.LimitReader(resp.Body, limit+1))
	if err = cmp.Or(err, ctx.Err()); err != nil { // a canceled response can look complete
		return nil, fmt.Errorf("read response: %w", err)
	}
	if int64(len(data)) > limit {
		return nil, ErrTooLarge
	}
	return data, nil
}

// retryAfter parses a Retry-After value in seconds (RFC 9110, section 10.2.3), capped at one day.
// It ignores dates.
func retryAfter(s string) time.Duration {
	n, err := strconv.Atoi(s)
	if err != nil {
		return 0
	}
	if n < 0 {
		return 0
	}
	// Cap the seconds before converting them, so that the multiplication cannot overflow.
	return min(time.Duration(min(n, 86400))*time.Second, 24*time.Hour)
}
