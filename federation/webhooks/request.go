package webhooks

import (
	"bytes"
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"syscall"
	"time"

	"shoal/cluster/state"
	"shoal/internal/network/fetch"
)

const requestTimeout = 15 * time.Second

// retryDelays holds the wait after each failed attempt, about 21 hours in all.
var retryDelays = []time.Duration{
	5 * time.Second, 30 * time.Second, 2 * time.Minute, 10 * time.Minute, 30 * time.Minute, 2 * time.Hour, 6 * time.Hour, 12 * time.Hour,
}

// newClient returns the client for deliveries. It allows private addresses, because only
// administrators configure webhooks. It does not follow redirects, because a redirect would drop
// the body or send it to another host.
func newClient() *http.Client {
	const allowPrivate = true
	return &http.Client{
		Timeout: requestTimeout,
		Transport: &http.Transport{
			DialContext:            fetch.Dialer(allowPrivate).DialContext,
			DisableKeepAlives:      true,
			MaxResponseHeaderBytes: 64 << 10,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// message is a pending delivery with all that is needed to send it.
type message struct {
	id, at, retryAt, version     int64 // times in Unix milliseconds; see the webhook_delivery table
	attempts                     int
	event, data                  string
	webhook, url, secret, origin string
}

// messageQuery selects the next pending delivery of each webhook.
const messageQuery = `SELECT d.id, d.at, d.next_at, d.version, d.attempts, d.event, d.data, w.id, w.url, w.secret, w.origin
	FROM webhook w JOIN webhook_delivery d ON d.id =
		(SELECT id FROM webhook_delivery WHERE webhook = w.id AND state = 'pending' ORDER BY next_at, id LIMIT 1)`

func scanMessage(r state.Row) (m message, err error) {
	err = r.Scan(&m.id, &m.at, &m.retryAt, &m.version, &m.attempts, &m.event, &m.data, &m.webhook, &m.url, &m.secret, &m.origin)
	return m, err
}

// request builds a signed request with the given data. Its webhook-id is the same on every
// attempt and every node.
func (m message) request(ctx context.Context, data map[string]any, publicURL string, now time.Time) (*http.Request, error) {
	// The stored link is only a path. Prefix it with the instance's public URL, or else with the
	// origin at which the webhook was created.
	if path, ok := data["url"].(string); ok {
		data["url"] = strings.TrimSuffix(cmp.Or(publicURL, m.origin), "/") + path
	}
	body, err := json.Marshal(struct {
		Type      string         `json:"type"`
		Timestamp time.Time      `json:"timestamp"`
		Data      map[string]any `json:"data"`
	}{m.event, time.UnixMilli(m.at).UTC(), data})
	if err != nil {
		return nil, err
	}
	key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(m.secret, secretPrefix))
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, m.url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	id, timestamp := m.messageID(), strconv.FormatInt(now.Unix(), 10)
	// Standard Webhooks signs the ID, the timestamp and the body, separated by dots.
	mac := hmac.New(sha256.New, key)
	mac.Write(fmt.Appendf(nil, "%s.%s.%s", id, timestamp, body))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "Shoal")
	r.Header.Set("Webhook-Id", id)
	r.Header.Set("Webhook-Timestamp", timestamp)
	r.Header.Set("Webhook-Signature", "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	return r, nil
}

// messageID returns the value of the Webhook-Id header. It hashes the event's content as well as
// the row ID, because row IDs repeat after a backup is restored.
func (m message) messageID() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d %d %s %s", m.webhook, m.id, m.version, m.event, m.data))
	return fmt.Sprintf("msg_%x", sum[:16])
}

// result converts the response or error of a delivery attempt to the command that records the
// attempt. It schedules a retry unless the delivery succeeded, was a test, got 410 Gone or has no
// retries left.
func (m message) result(res *http.Response, err error, now time.Time) attempt {
	a := attempt{Delivery: m.id, Number: m.attempts + 1, At: m.at, State: Failed}
	var retryAfter time.Duration
	if err != nil {
		a.Reason = failureReason(err)
	} else {
		a.Status = res.StatusCode
		// A Retry-After header that is missing or not a number counts as 0. The delay is limited to
		// an hour.
		seconds, _ := strconv.ParseUint(res.Header.Get("Retry-After"), 10, 31)
		retryAfter = min(time.Duration(seconds)*time.Second, time.Hour)
	}
	switch {
	case a.Status/100 == 2:
		a.State = Delivered
	case m.attempts < len(retryDelays) && m.event != Test && a.Status != http.StatusGone:
		a.State, a.Next = Pending, now.Add(max(retryDelays[m.attempts], retryAfter)).UnixMilli()
	}
	return a
}

// failureReason returns a one-word category for an error. The error's own text is not used because
// it contains the URL, which may be secret.
func failureReason(err error) string {
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return "dns"
	}
	if e, ok := errors.AsType[net.Error](err); ok && e.Timeout() {
		return "timeout"
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok || errors.Is(err, http.ErrSchemeMismatch) {
		return "tls"
	}
	if errors.Is(err, syscall.ECONNREFUSED) {
		return "refused"
	}
	return "connection"
}
