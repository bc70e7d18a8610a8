// Package dyndns keeps a DNS name pointed at a changing IPv4 address, through deSEC or any service
// with an update URL. With deSEC it also sets TXT records. Its errors never contain credentials.
package dyndns

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"shoal/internal/network/fetch"
)

const (
	requestTimeout = 15 * time.Second
	maxReplyLength = 64 << 10
	// addressPlaceholder stands for the address in an update URL.
	addressPlaceholder = "{ip}"
)

// ErrRejected means that repeating the request will not help.
var ErrRejected = errors.New("the DNS service rejected the name or its credentials")

// ErrRefused means that the service accepts the credentials but not the request, such as an address
// in a range that it blocks.
var ErrRefused = errors.New("the DNS service refused the request")

// NeedsAttention reports whether an error is unlikely to end without the owner's help.
func NeedsAttention(err error) bool {
	return errors.Is(err, ErrRejected) || errors.Is(err, ErrRefused) || errors.Is(err, ErrMismatch)
}

// Account gives access to a name. Exactly one of Token and UpdateURL is set, and it is a secret.
type Account struct {
	Name      string `json:"name,omitempty"`
	Token     string `json:"token,omitempty"` // for deSEC
	UpdateURL string `json:"updateUrl,omitempty"`
}

// Client changes an account's records. It is safe for concurrent use.
type Client struct {
	account    Account
	http       *http.Client
	resolver   resolver // the network's
	resolverAt func(server string) resolver
}

// New returns a client that connects only to public addresses.
func New(a Account) *Client {
	return &Client{account: a, resolver: net.DefaultResolver, resolverAt: resolverAt, http: &http.Client{
		Transport:     &http.Transport{DialContext: dialIPv4, DisableKeepAlives: true, MaxResponseHeaderBytes: maxReplyLength},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Timeout:       requestTimeout,
	}}
}

// dialIPv4 avoids IPv6, because a service may record the address of the connection.
func dialIPv4(ctx context.Context, _, address string) (net.Conn, error) {
	const allowPrivate = false
	return fetch.Dialer(allowPrivate).DialContext(ctx, "tcp4", address)
}

// IsUpdateURL reports whether text is an HTTPS URL that does not name a private address.
func IsUpdateURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil {
		return false
	}
	if strings.Contains(text, " ") {
		return false
	}
	return u.Scheme == "https" && u.Hostname() != "" && fetch.CheckHost(u.Hostname()) == nil
}

// Publish points host at addr. Only with deSEC may host be a subdomain of the account's name.
func (c *Client) Publish(ctx context.Context, host string, addr netip.Addr) error {
	target := strings.ReplaceAll(c.account.UpdateURL, addressPlaceholder, addr.String())
	if c.account.Token != "" {
		// An empty myipv6 deletes any AAAA record. Certificate authorities would otherwise connect
		// to that IPv6 address instead of the IPv4 one.
		target = desecUpdateURL + "?" + url.Values{"hostname": {host}, "myipv4": {addr.String()}, "myipv6": {""}}.Encode()
	}
	reply, err := c.send(ctx, http.MethodGet, target, c.account.Token, nil)
	if err != nil {
		return err
	}
	return updateError(string(reply))
}

// updateError finds the failures that dyndns2 services and DuckDNS report with status 200.
func updateError(reply string) error {
	words := strings.Fields(reply)
	if len(words) == 0 {
		return nil
	}
	switch code := words[0]; code {
	case "badauth", "nohost", "notfqdn", "numhost", "abuse", "badagent", "!donator", "!yours", "KO":
		return fmt.Errorf("%w (%s)", ErrRejected, code)
	// These codes mean that the service itself has a fault, and that the client should wait.
	case "911", "dnserr":
		return &fetch.StatusError{Status: http.StatusServiceUnavailable, RetryAfter: 30 * time.Minute}
	}
	return nil
}

func (c *Client) send(ctx context.Context, method, target, token string, body []byte) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, target, bytes.NewReader(body))
	if err != nil {
		return nil, fetch.ErrInvalidURL
	}
	req.Header.Set("User-Agent", "Shoal")
	if token != "" {
		req.Header.Set("Authorization", "Token "+token)
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	res, err := c.http.Do(req)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", req.URL.Host, errors.Unwrap(err)) // the wrapper quotes the URL
	}
	defer res.Body.Close()
	switch status := res.StatusCode; {
	case status == http.StatusUnauthorized, status == http.StatusForbidden, status == http.StatusNotFound:
		return nil, fmt.Errorf("%w (status %d)", ErrRejected, status)
	case status == http.StatusBadRequest:
		return nil, fmt.Errorf("%w (%s)", ErrRefused, refusalReason(req.URL, res.Body))
	case status >= http.StatusMultipleChoices:
		seconds, _ := strconv.ParseUint(res.Header.Get("Retry-After"), 10, 16) // at most 18 hours
		return nil, fmt.Errorf("%s: %w", req.URL.Host, &fetch.StatusError{Status: status, RetryAfter: time.Duration(seconds) * time.Second})
	}
	return io.ReadAll(io.LimitReader(res.Body, maxReplyLength))
}
