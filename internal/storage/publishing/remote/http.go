package remote

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"shoal/internal/sys/retry"
)

const (
	// stallTimeout ends a request that has neither sent data nor been answered.
	stallTimeout  = 90 * time.Second
	maxReplyBytes = 4 << 20
	// If the server asks for a wait of at most maxInlineWait (status 429), Do sleeps and repeats
	// the request, up to maxInlineRetries times. A series of requests then need not start over.
	maxInlineWait    = 15 * time.Second
	maxInlineRetries = 3
)

// Client sends requests. It follows no redirects, so credentials reach only the chosen server.
type Client struct{ transport *http.Transport }

// NewClient returns a Client for a dialer from fetch.Dialer.
func NewClient(d *net.Dialer) *Client {
	return &Client{&http.Transport{
		DialContext:            d.DialContext,
		TLSHandshakeTimeout:    20 * time.Second,
		IdleConnTimeout:        20 * time.Second,
		MaxResponseHeaderBytes: 64 << 10,
	}}
}

// Close closes the idle connections.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// Body is a request body that can be sent more than once. The zero value is empty.
type Body struct {
	contentType string
	length      int64
	open        func() (io.ReadCloser, error)
}

// Bytes returns a body with the given data.
func Bytes(contentType string, data []byte) Body {
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(data)), nil }
	return Body{contentType: contentType, length: int64(len(data)), open: open}
}

// Range returns a body that streams a part of the file.
func (f File) Range(offset, length int64) Body {
	open := func() (io.ReadCloser, error) { return f.Open(offset, length) }
	return Body{contentType: "application/octet-stream", length: length, open: open}
}

// Reply is a complete response.
type Reply struct {
	Status int
	Header http.Header
	Body   []byte
}

// OK reports whether the request has succeeded.
func (r *Reply) OK() bool { return r.Status/100 == 2 }

// Failure classifies an unwanted reply by its status.
func (r *Reply) Failure() *Error {
	e := &Error{Reason: Unexpected, Detail: fmt.Sprintf("HTTP %d %s", r.Status, http.StatusText(r.Status)), status: r.Status}
	switch {
	case r.Status == http.StatusTooManyRequests:
		seconds, _ := strconv.Atoi(r.Header.Get("Retry-After"))
		e.Reason = RateLimited
		// Wait between a second and an hour. A missing or invalid header counts as a second.
		e.RetryAfter = time.Duration(min(max(seconds, 1), 3600)) * time.Second
	case r.Status == http.StatusInsufficientStorage:
		e.Reason = Quota
	case r.Status >= 500, r.Status == http.StatusRequestTimeout, r.Status == http.StatusConflict, r.Status == http.StatusLocked:
		e.Reason = ServerError
	case r.Status >= 400 && r.Status != http.StatusNotFound:
		e.Reason = Refused
	}
	return e
}

// Do sends a request. It returns a Reply for every status except 429.
func (c *Client) Do(ctx context.Context, method, address string, header http.Header, body Body) (*Reply, error) {
	for retries := 0; ; retries++ {
		reply, err := c.roundTrip(ctx, method, address, header, body, nil)
		if err != nil {
			return reply, err
		}
		if reply.Status != http.StatusTooManyRequests {
			return reply, nil
		}
		failure := reply.Failure()
		if failure.RetryAfter > maxInlineWait || retries == maxInlineRetries {
			return nil, failure
		}
		if retry.Sleep(ctx, failure.RetryAfter) != nil {
			return nil, failure
		}
	}
}

// Download passes a file of any size to receive. It fails unless the status is 200.
func (c *Client) Download(ctx context.Context, address string, header http.Header, receive func(io.Reader) error) error {
	reply, err := c.roundTrip(ctx, "GET", address, header, Body{}, receive)
	if err == nil && reply.Status != http.StatusOK {
		return reply.Failure()
	}
	return err
}

// roundTrip sends one request. If receive is not nil, it gets the body of a reply with status 200.
func (c *Client) roundTrip(
	ctx context.Context,
	method, address string,
	header http.Header,
	body Body,
	receive func(io.Reader) error,
) (*Reply, error) {
	// The context's Guard may forbid the request. guardedBody asks it again while the body is sent.
	if err := Authorize(ctx); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := time.AfterFunc(stallTimeout, func() { cancel(errors.New("the server does not respond")) })
	defer stall.Stop()
	request, err := http.NewRequestWithContext(ctx, method, address, nil)
	if err != nil {
		return nil, err
	}
	maps.Copy(request.Header, header)
	request.Header.Set("User-Agent", "Shoal")
	if body.length > 0 {
		content, err := body.open()
		if err != nil {
			return nil, err
		}
		request.Body = guardedBody{watchedBody: &watchedBody{ReadCloser: content, stall: stall}, ctx: ctx}
		request.ContentLength = body.length
		request.Header.Set("Content-Type", body.contentType)
	}
	response, err := c.transport.RoundTrip(request)
	if err != nil {
		return nil, connectionError(err)
	}
	defer response.Body.Close()
	reply := &Reply{Status: response.StatusCode, Header: response.Header}
	if receive != nil && reply.Status == http.StatusOK {
		return reply, receive(&watchedBody{ReadCloser: response.Body, stall: stall})
	}
	reply.Body, err = io.ReadAll(io.LimitReader(response.Body, maxReplyBytes))
	if err != nil {
		return nil, connectionError(err)
	}
	return reply, nil
}

func connectionError(err error) error {
	// An error that already has a reason comes from reading the request's body, not from the network.
	if ReasonOf(err) != "" {
		return err
	}
	return &Error{Reason: Unreachable, Detail: fmt.Sprintf("%.300s", err), cause: err}
}

// watchedBody postpones the stall timeout while data flows.
type watchedBody struct {
	io.ReadCloser
	stall *time.Timer
}

func (b *watchedBody) Read(p []byte) (int, error) {
	b.stall.Reset(stallTimeout)
	return b.ReadCloser.Read(p)
}

// Form returns a body with URL-encoded fields.
func Form(values url.Values) Body {
	return Bytes("application/x-www-form-urlencoded", []byte(values.Encode()))
}
