package delivery

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/federation/httpsig"
	"shoal/internal/network/fetch"
	"shoal/internal/testkit/assert"
)

// instances is a set of remote HTTPS servers, each on its own port.
type instances struct {
	server *httptest.Server
	client *fetch.Client
	inbox  []string
	key    *rsa.PrivateKey
}

// serve starts n instances. They call handle for each correctly signed request.
func serve(t testing.TB, n int, handle func(w http.ResponseWriter, inbox, body string)) *instances {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	assert.NoError(t, err)
	all := &instances{key: key}
	verifier := httpsig.Verifier{Keys: all, Now: time.Now}
	all.server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // the sender is no longer the leader
		}
		signer, err := verifier.Verify(r.Context(), r, body)
		if err != nil || signer.KeyID != instance || r.Method != http.MethodPost || r.Header.Get("Content-Type") != mediaType {
			t.Errorf("%s %s by %q: %v", r.Method, r.Header.Get("Content-Type"), signer.KeyID, err)
		}
		handle(w, "https://"+r.Host+r.URL.Path, string(body))
	}))
	all.server.StartTLS()
	t.Cleanup(all.server.Close)
	all.inbox = []string{all.server.URL + "/inbox"}
	var serving sync.WaitGroup
	for len(all.inbox) < n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		assert.NoError(t, err)
		all.inbox = append(all.inbox, "https://"+l.Addr().String()+"/inbox")
		serving.Go(func() { _ = all.server.Config.Serve(tls.NewListener(l, all.server.TLS)) })
	}
	t.Cleanup(serving.Wait)
	t.Cleanup(func() { _ = all.server.Config.Close() })
	roots := x509.NewCertPool()
	roots.AddCert(all.server.Certificate())
	all.client = fetch.New(fetch.Options{UserAgent: "test", Roots: roots, Private: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}})
	t.Cleanup(all.client.Close)
	return all
}

// Key implements httpsig.KeySource.
func (all *instances) Key(_ context.Context, name string, _ bool) (string, *rsa.PublicKey, error) {
	return name, &all.key.PublicKey, nil
}

func (all *instances) sign(r *http.Request, body []byte, actor string) error {
	return httpsig.Sign(r, body, actor, all.key, time.Now())
}

// TestDeliveryOverHTTPS checks that real servers receive everything in order, apart from
// duplicates, across a leader change.
func TestDeliveryOverHTTPS(t *testing.T) {
	const hosts, changes = 5, 12
	w := newFixture(t)
	var mu sync.Mutex
	next := map[string]int{} // the next change that each inbox expects
	total := 0
	half, complete := make(chan struct{}), make(chan struct{})
	all := serve(t, hosts, func(w http.ResponseWriter, inbox, body string) {
		w.WriteHeader(http.StatusNoContent)
		mu.Lock()
		defer mu.Unlock()
		switch at := strings.Index(body, fmt.Sprintf(" v%02d ", next[inbox])); {
		case at >= 0:
			next[inbox]++
			total++
		case !strings.Contains(body, " v") || body[strings.Index(body, " v"):] > fmt.Sprintf(" v%02d", next[inbox]):
			t.Errorf("%s gets %q before %d", inbox, body, next[inbox])
		default:
			return
		}
		switch total {
		case hosts * changes / 2:
			close(half)
		case hosts * changes:
			close(complete)
		}
	})
	leaders := []*fakeLeader{newFakeLeader(true), newFakeLeader(false)}
	for _, leader := range leaders {
		o := leaderOptions(t, w, all.client)
		o.Sign, o.Leader = all.sign, leader
		_, stop := run(t, o)
		defer stop()
	}
	w.follow(all.inbox...)
	<-w.firstWrite
	for i := range changes {
		w.change(fmt.Sprintf("v%02d", i), false)
	}
	<-half
	leaders[0].set(false)
	leaders[1].set(true)
	<-complete
}

// BenchmarkDeliver delivers 20 changes to 500 hosts as signed HTTPS requests.
func BenchmarkDeliver(b *testing.B) {
	const hosts, changes = 500, 20
	var mu sync.Mutex
	var first time.Time
	total := 0
	complete := make(chan struct{})
	all := serve(b, hosts, func(w http.ResponseWriter, _, _ string) {
		w.WriteHeader(http.StatusNoContent)
		mu.Lock()
		defer mu.Unlock()
		if total++; total == 1 {
			first = time.Now()
		}
		if total == hosts*changes {
			total = 0
			complete <- struct{}{}
		}
	})
	w := newFixture(b)
	o := leaderOptions(b, w, all.client)
	o.Sign = all.sign
	_, stop := run(b, o)
	defer stop()
	w.follow(all.inbox...)
	<-w.firstWrite
	var late time.Duration
	rounds := 0
	for b.Loop() {
		start := time.Now()
		for i := range changes {
			w.change(fmt.Sprintf("v%d", i), false)
		}
		<-complete
		mu.Lock()
		late = max(late, first.Sub(start))
		mu.Unlock()
		rounds++
	}
	b.ReportMetric(float64(rounds*hosts*changes)/b.Elapsed().Seconds(), "deliveries/s")
	b.ReportMetric(float64(late.Milliseconds()), "ms-to-first")
	b.ReportMetric(float64(w.writes.Load())/b.Elapsed().Seconds(), "writes/s")
}
