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
)

const (
	// Limit is how many bytes of an answer are taken where a request does not say.
	Limit = 1 << 20
	// Timeout is how long a request may take in all, redirects and answer included, where it does not say.
	Timeout = 10 * time.Second

	redirects  = 3
	maxHeader  = 32 << 10
	maxAddress = 2000 // bytes, as the field's validators have it
)

// Errors of Do, beside ErrForbidden, *StatusError and the network's own.
var (
	ErrTooLarge = errors.New("response is too large")
	ErrRedirect = errors.New("redirect not allowed")
	ErrAddress  = errors.New("invalid HTTP URL")
)

// StatusError is an answer other than 2xx.
type StatusError struct {
	Status     int
	RetryAfter time.Duration // what the answer asks for; 0 if nothing
}

// Error names the status.
func (e *StatusError) Error() string {
	return fmt.Sprintf("unexpected status %d %s", e.Status, http.StatusText(e.Status))
}

// Gone says whether an error is the host's word that there is nothing (404, 410).
func Gone(err error) bool {
	var s *StatusError
	return errors.As(err, &s) && (s.Status == http.StatusNotFound || s.Status == http.StatusGone)
}

// Temporary says whether it makes sense to try again later. What is forbidden stays so; an answer 4xx does too, but for those
// that say "later", or "not you" while our key may not be known there yet.
func Temporary(err error) bool {
	if s := (*StatusError)(nil); errors.As(err, &s) {
		switch s.Status {
		case http.StatusUnauthorized, http.StatusForbidden, http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests:
			return true
		}
		return s.Status >= 500
	}
	return err != nil && !errors.Is(err, ErrForbidden) && !errors.Is(err, ErrTooLarge) && !errors.Is(err, ErrRedirect) && !errors.Is(err, ErrAddress)
}

// Options are a Client's.
type Options struct {
	UserAgent string
	// Roots are the authorities that hosts' certificates are held against; nil for the system's.
	Roots *x509.CertPool
	// Private are networks that may be reached though they are internal, also without TLS.
	Private []netip.Prefix
	// PerHost is how many requests to one host run at once; 0 for 4.
	PerHost int
}

// Client makes requests. It is safe for concurrent use.
type Client struct {
	o     Options
	http  *http.Client
	hosts gates
}

// New makes a client.
func New(o Options) *Client {
	if o.PerHost == 0 {
		o.PerHost = 4
	}
	c := &Client{o: o, hosts: gates{width: o.PerHost}}
	c.http = &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext: c.dial, TLSClientConfig: &tls.Config{RootCAs: o.Roots, MinVersion: tls.VersionTLS12}, ForceAttemptHTTP2: true,
			TLSHandshakeTimeout: 5 * time.Second, ResponseHeaderTimeout: Timeout, IdleConnTimeout: 30 * time.Second,
			MaxIdleConns: 64, MaxIdleConnsPerHost: 2, MaxConnsPerHost: o.PerHost, MaxResponseHeaderBytes: maxHeader,
		},
	}
	return c
}

// Close ends connections that nobody uses.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// plain marks the context of a request without TLS.
type plain struct{}

// dial connects; what a name resolves to is judged when the address is known, and not before, so that it cannot change in
// between.
func (c *Client) dial(ctx context.Context, network, address string) (net.Conn, error) {
	clear, _ := ctx.Value(plain{}).(bool)
	d := net.Dialer{Timeout: 5 * time.Second, Control: func(_, address string, _ syscall.RawConn) error {
		return c.judge(address, clear)
	}}
	return d.DialContext(ctx, network, address)
}

// Request is what is asked of a host.
type Request struct {
	Method      string // "" for GET
	URL         string
	Accept      string
	ContentType string
	Body        []byte
	Range       string        // what is wanted of it, such as "bytes=0-99"; "" for all. The answer may have all the same
	Limit       int64         // bytes of the answer; 0 for Limit
	Timeout     time.Duration // of all; 0 for Timeout
	// Straight takes no redirect: what is asked for is at its address, or nowhere.
	Straight bool
	// Sign puts a signature on the request, and again after each redirect; nil for none.
	Sign func(*http.Request) error
}

// Response is an answer 2xx.
type Response struct {
	URL    *url.URL // where it came from, after redirects
	Status int
	Header http.Header
	Body   []byte
}

// Do makes a request and reads the whole answer. A GET follows up to three redirects, each judged as an address of its own; other
// methods follow none.
func (c *Client) Do(ctx context.Context, r Request) (*Response, error) {
	limit := r.Limit
	if limit == 0 {
		limit = Limit
	}
	timeout := r.Timeout
	if timeout == 0 {
		timeout = Timeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if r.Method == "" {
		r.Method = http.MethodGet
	}
	u, err := c.address(r.URL)
	if err != nil {
		return nil, err
	}
	for hop := 0; ; hop++ {
		next, response, err := c.once(ctx, &r, u, limit)
		if err != nil {
			return nil, fmt.Errorf("%s %s: %w", r.Method, u.Host, err)
		}
		if response != nil {
			return response, nil
		}
		if hop == redirects || r.Method != http.MethodGet || r.Straight {
			return nil, fmt.Errorf("%s %s: %w", r.Method, u.Host, ErrRedirect)
		}
		u = next
	}
}

// address reads and judges an address, before anything is sent.
func (c *Client) address(s string) (*url.URL, error) {
	u, err := url.Parse(s)
	if err != nil || len(s) > maxAddress || u.Host == "" || u.Hostname() == "" || u.User != nil || u.Opaque != "" {
		return nil, ErrAddress
	}
	u.Fragment, u.RawFragment = "", ""
	switch {
	case u.Scheme == "https", u.Scheme == "http" && len(c.o.Private) > 0:
		return u, nil
	case u.Scheme == "http":
		return nil, fmt.Errorf("%w: HTTPS is required for %s", ErrForbidden, u.Host)
	}
	return nil, ErrAddress
}

// once makes one request: an answer, or where it leads.
func (c *Client) once(ctx context.Context, r *Request, u *url.URL, limit int64) (next *url.URL, _ *Response, _ error) {
	leave, err := c.hosts.enter(ctx, u.Host)
	if err != nil {
		return nil, nil, err
	}
	defer leave()
	ctx = context.WithValue(ctx, plain{}, u.Scheme == "http")
	var body io.Reader
	if r.Body != nil {
		body = bytes.NewReader(r.Body)
	}
	req, err := http.NewRequestWithContext(ctx, r.Method, u.String(), body)
	if err != nil {
		return nil, nil, ErrAddress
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
			return nil, nil, err
		}
	}
	resp, err := c.http.Do(req)
	if err != nil {
		var outer *url.Error
		if errors.As(err, &outer) {
			err = outer.Err // it would name the whole address again
		}
		return nil, nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	switch resp.StatusCode {
	case http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
		to, err := resp.Location()
		if err != nil {
			return nil, nil, ErrRedirect
		}
		if to, err = c.address(to.String()); err != nil {
			return nil, nil, err
		}
		if u.Scheme == "https" && to.Scheme != "https" {
			return nil, nil, fmt.Errorf("%w: downgrade from HTTPS to HTTP", ErrRedirect)
		}
		return to, nil, nil
	}
	if resp.StatusCode < 200 || resp.StatusCode > 299 {
		return nil, nil, &StatusError{resp.StatusCode, retryAfter(resp.Header.Get("Retry-After"))}
	}
	if resp.ContentLength > limit {
		return nil, nil, ErrTooLarge
	}
	data, err := io.ReadAll(io.LimitReader(resp.Body, limit+1))
	if err = cmp.Or(err, ctx.Err()); err != nil { // an answer that was cut off may seem to end
		return nil, nil, fmt.Errorf("read response: %w", err)
	}
	if int64(len(data)) > limit {
		return nil, nil, ErrTooLarge
	}
	return nil, &Response{u, resp.StatusCode, resp.Header, data}, nil
}

// retryAfter reads the seconds of a Retry-After (RFC 9110, section 10.2.3), a day at most; a date is not heeded.
func retryAfter(s string) time.Duration {
	n, err := strconv.Atoi(s)
	if err != nil || n < 0 {
		return 0
	}
	return min(time.Duration(min(n, 86400))*time.Second, 24*time.Hour)
}
