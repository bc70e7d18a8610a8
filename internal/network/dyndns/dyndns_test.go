package dyndns

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/network/fetch"
)

const secret = "s3cret"

var (
	firstAddr  = netip.MustParseAddr("203.0.113.1")
	secondAddr = netip.MustParseAddr("203.0.113.2")
)

// handlerTransport answers requests without a socket.
type handlerTransport http.HandlerFunc

func (h handlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h(w, r)
	return w.Result(), nil
}

func urlClient(h handlerTransport) *Client {
	c := New(Account{Name: "mill.example", UpdateURL: "https://mill:" + secret + "@dns.example/update?myip={ip}&token=" + secret})
	c.http.Transport = h
	c.useDNS(fakeDNS{}, fakeDNS{})
	return c
}

func TestFollow(t *testing.T) {
	const changeAt = 10 * checkInterval
	for _, tt := range []struct {
		name       string
		firstReply int
		want       []time.Duration // when updates are sent
	}{
		{"accepted", http.StatusOK, []time.Duration{changeAt, changeAt + refreshInterval}},
		{"rate limit", http.StatusTooManyRequests, []time.Duration{changeAt, changeAt + time.Hour}},
		{"wrong token", http.StatusUnauthorized, []time.Duration{changeAt, changeAt + rejectedRetryDelay}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				var sent []time.Duration
				c := urlClient(func(w http.ResponseWriter, r *http.Request) {
					sent = append(sent, time.Since(start))
					if _, password, _ := r.BasicAuth(); password != secret || r.FormValue("myip") != secondAddr.String() {
						t.Errorf("unexpected update %s", r.URL)
					}
					if len(sent) == 1 {
						w.Header().Set("Retry-After", "3600")
						w.WriteHeader(tt.firstReply)
					}
				})
				address := func(context.Context) (netip.Addr, error) {
					if time.Since(start) < changeAt {
						return firstAddr, nil
					}
					return secondAddr, nil
				}
				ctx, cancel := context.WithTimeout(t.Context(), changeAt+refreshInterval+time.Minute)
				defer cancel()
				for record, err := range c.Follow(ctx, "mill.example", Record{Address: firstAddr, Updated: start}, address) {
					if current, _ := address(ctx); (record.Address == current) != (err == nil) {
						t.Fatalf("record %v with error %v while the address is %v", record, err, current)
					}
				}
				if !slices.Equal(sent, tt.want) {
					t.Errorf("updates at %v, want %v", sent, tt.want)
				}
			})
		})
	}
}

func TestUpdateReplies(t *testing.T) {
	for reply, rejected := range map[string]bool{"good 203.0.113.1": false, "nochg": false, "OK": false, "KO": true, "badauth\n": true} {
		c := urlClient(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, reply) })
		if err := c.Publish(t.Context(), "mill.example", firstAddr); errors.Is(err, ErrRejected) != rejected {
			t.Errorf("reply %q: error %v", reply, err)
		}
	}
}

func TestPrivateUpdateURL(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	target := server.URL + "/?token=" + secret
	err := New(Account{UpdateURL: target}).Publish(t.Context(), "mill.example", firstAddr)
	if IsUpdateURL(target) || !errors.Is(err, fetch.ErrForbidden) || strings.Contains(err.Error(), secret) {
		t.Errorf("error %v, want a refusal without the token", err)
	}
}

// FuzzUpdateError checks that a reply that repeats the token does not put it into an error.
func FuzzUpdateError(f *testing.F) {
	f.Add("badauth ")
	f.Add("911 ")
	f.Fuzz(func(t *testing.T, reply string) {
		if err := updateError(reply + secret); err != nil && strings.Contains(err.Error(), secret) {
			t.Error(err)
		}
	})
}
