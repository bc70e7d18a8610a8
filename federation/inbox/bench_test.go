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
)

// BenchmarkInbox takes activities of known actors, of the size of PeerTube's: what one core verifies in a second. "passed on" have
// their actor's own signature beside that of who brings them.
func BenchmarkInbox(b *testing.B) {
	for _, passedOn := range []bool{false, true} {
		name := "own"
		if passedOn {
			name = "passed on"
		}
		b.Run(name, func(b *testing.B) {
			s := start(b)
			other := actorstest.New(b)
			requests := make([]*http.Request, 400)
			for i := range requests {
				bearer := s.far.Instance.ID
				var doc any = s.far.ViewCount(us+"/videos/watch/1", "1", strconv.Itoa(i), activitypub.Public)
				if passedOn {
					text, err := ldsig.Sign(other.ViewCount(us+"/videos/watch/1", "1", strconv.Itoa(i)), other.Instance.ID, actorstest.Key(), s.now())
					if err != nil {
						b.Fatal(err)
					}
					doc = text
				}
				requests[i] = s.request(b, bearer, doc)
			}
			b.ReportAllocs()
			n := 0
			for b.Loop() {
				if n%len(requests) == 0 {
					s.dedup.processed = map[uint64]dedupEntry{}
				}
				s.pass(requestWindow / maxRequests) // an address may send no faster
				if w := s.send(requests[n%len(requests)]); w.Code != http.StatusNoContent {
					b.Fatal(w.Code, w.Body)
				}
				if n++; n%40_000 == 0 {
					s.at.Store(0) // the signatures have a time
				}
			}
			b.ReportMetric(float64(n)/b.Elapsed().Seconds(), "activities/s")
		})
	}
}

// everybody has one key, and it is here: asking others would make the fuzzer see something new each time.
type everybody struct{}

func (everybody) Known(string) (string, *rsa.PublicKey, bool) { return "", nil, false }

func (everybody) Near(string, bool) bool { return true }

func (everybody) Key(_ context.Context, name string, _ bool) (string, *rsa.PublicKey, error) {
	return name, &actorstest.Key().PublicKey, nil
}

// FuzzInbox sends any text as any signature says, and any body under a good one.
func FuzzInbox(f *testing.F) {
	at, err := activitypub.NewAddresses("https://far.example")
	if err != nil {
		f.Fatal(err)
	}
	s := &stand{far: &actorstest.Instance{
		Builder: activitypub.Builder{At: at}, Server: &httptest.Server{URL: at.Base()}, Instance: &activitypub.Actor{ID: at.Instance()},
	}}
	s.Inbox = New(Options{
		Keys: everybody{}, Taker: s, Host: "shoal.example", Now: s.now, Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(),
	})
	text, err := activitypub.Encode(s.follow("1"))
	if err != nil {
		f.Fatal(err)
	}
	signed, err := ldsig.Sign(s.follow("2"), at.Account("alice"), actorstest.Key(), s.now())
	if err != nil {
		f.Fatal(err)
	}
	for _, body := range []string{string(text), string(signed), `{"type":"Delete","actor":"far","object":"far"}`, `{"type":["Undo"],"object":{"type":"Undo","object":{}}}`} {
		f.Add(`keyId="far/accounts/peertube",headers="(request-target) host date digest",signature="AAAA"`, strings.ReplaceAll(body, s.far.URL, "far"))
	}
	f.Fuzz(func(t *testing.T, signature, body string) {
		s.pass(time.Millisecond)
		body = strings.ReplaceAll(body, "far", s.far.URL)
		good := s.request(t, s.far.Instance.ID, []byte(body))
		if w := s.send(good); w.Code >= 500 && w.Code != http.StatusServiceUnavailable {
			t.Errorf("%d %s", w.Code, w.Body)
		}
		if got := s.took(); got != "" && !strings.HasPrefix(got, "far/accounts/") {
			t.Errorf("taken: %s", got)
		}
		bad := httptest.NewRequest(http.MethodPost, us+"/inbox", io.NopCloser(strings.NewReader(body)))
		bad.Header = good.Header.Clone()
		bad.Header.Set("Signature", strings.ReplaceAll(signature, "far", s.far.URL))
		if w := s.send(bad); w.Code >= 500 && w.Code != http.StatusServiceUnavailable {
			t.Errorf("%d %s", w.Code, w.Body)
		}
		if got := s.took(); got != "" {
			t.Errorf("forged: %s", got)
		}
	})
}
