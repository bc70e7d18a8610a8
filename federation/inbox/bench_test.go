package inbox

import (
	"context"
	"crypto/rsa"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/federation/activitypub"
	"shoal/federation/actors/actorstest"
	"shoal/federation/ldsig"
	"shoal/internal/testkit/assert"
)

// BenchmarkInbox measures how many PeerTube-sized activities from known actors one core verifies
// per second. Forwarded activities carry the actor's signature as well as the sender's.
func BenchmarkInbox(b *testing.B) {
	for _, passedOn := range []bool{false, true} {
		name := "own"
		if passedOn {
			name = "forwarded"
		}
		b.Run(name, func(b *testing.B) {
			s := start(b)
			other := actorstest.New(b)
			requests := make([]*http.Request, 400)
			for i := range requests {
				sender := s.remote.Instance.ID
				var doc any = s.remote.ViewCount(localURL+"/videos/watch/1", "1", strconv.Itoa(i), activitypub.Public)
				if passedOn {
					text, err := ldsig.Sign(other.ViewCount(localURL+"/videos/watch/1", "1", strconv.Itoa(i)), other.Instance.ID, actorstest.Key(), s.now())
					assert.NoError(b, err)
					doc = text
				}
				requests[i] = s.request(b, sender, doc)
			}
			b.ReportAllocs()
			n := 0
			for b.Loop() {
				if n%len(requests) == 0 {
					s.dedup.processed = map[uint64]dedupEntry{}
				}
				s.advance(requestWindow / maxRequests) // stay within the per-address rate limit
				if w := s.send(requests[n%len(requests)]); w.Code != http.StatusNoContent {
					b.Fatal(w.Code, w.Body)
				}
				if n++; n%40_000 == 0 {
					s.offset.Store(0) // keep the signatures from expiring
				}
			}
			b.ReportMetric(float64(n)/b.Elapsed().Seconds(), "activities/s")
		})
	}
}

// fixedKeys returns one key for every actor. Fetching keys would make fuzz coverage
// nondeterministic.
type fixedKeys struct{}

func (fixedKeys) Known(string) (string, *rsa.PublicKey, bool) { return "", nil, false }

func (fixedKeys) Near(string, bool) bool { return true }

func (fixedKeys) Key(_ context.Context, name string, _ bool) (string, *rsa.PublicKey, error) {
	return name, &actorstest.Key().PublicKey, nil
}

// FuzzInbox sends arbitrary signatures, and arbitrary bodies with a valid signature.
func FuzzInbox(f *testing.F) {
	at, err := activitypub.NewAddresses("https://far.example")
	assert.NoError(f, err)
	s := &fixture{remote: &actorstest.Instance{
		Builder: activitypub.Builder{At: at}, Server: &httptest.Server{URL: at.Base()}, Instance: &activitypub.Actor{ID: at.Instance()},
	}}
	s.Inbox = New(Options{
		Keys: fixedKeys{}, Taker: s, Host: "shoal.example", Now: s.now, Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(),
	})
	text, err := activitypub.Encode(s.follow("1"))
	assert.NoError(f, err)
	signed, err := ldsig.Sign(s.follow("2"), at.Account("alice"), actorstest.Key(), s.now())
	assert.NoError(f, err)
	for _, body := range []string{string(text), string(signed), `{"type":"Delete","actor":"far","object":"far"}`, `{"type":["Undo"],"object":{"type":"Undo","object":{}}}`} {
		f.Add(`keyId="far/accounts/peertube",headers="(request-target) host date digest",signature="AAAA"`, strings.ReplaceAll(body, s.remote.URL, "far"))
	}
	f.Fuzz(func(t *testing.T, signature, body string) {
		s.advance(time.Millisecond)
		body = strings.ReplaceAll(body, "far", s.remote.URL)
		good := s.request(t, s.remote.Instance.ID, []byte(body))
		if w := s.send(good); w.Code >= 500 && w.Code != http.StatusServiceUnavailable {
			t.Errorf("%d %s", w.Code, w.Body)
		}
		if got := s.drain(); got != "" && !strings.HasPrefix(got, "far/accounts/") {
			t.Errorf("accepted: %s", got)
		}
		bad := httptest.NewRequest(http.MethodPost, localURL+"/inbox", io.NopCloser(strings.NewReader(body)))
		bad.Header = good.Header.Clone()
		bad.Header.Set("Signature", strings.ReplaceAll(signature, "far", s.remote.URL))
		if w := s.send(bad); w.Code >= 500 && w.Code != http.StatusServiceUnavailable {
			t.Errorf("%d %s", w.Code, w.Body)
		}
		if got := s.drain(); got != "" {
			t.Errorf("forged: %s", got)
		}
	})
}
