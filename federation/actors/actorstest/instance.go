// Package actorstest simulates a remote instance for tests. It runs a real HTTPS server on loopback
// with actors, keys, NodeInfo and WebFinger at PeerTube's URLs, serves the documents that a test
// supplies, and signs its requests.
package actorstest

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/httpsig"
	"shoal/internal/network/fetch"
)

// Key returns the private key that all simulated actors share, and Other returns a key that belongs
// to no actor.
var (
	Key   = sync.OnceValue(newKey)
	Other = sync.OnceValue(newKey)
)

func newKey() *rsa.PrivateKey {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		panic(err)
	}
	return key
}

// Instance is a server that simulates a remote PeerTube instance. It is safe for concurrent use.
type Instance struct {
	activitypub.Builder // builds the instance's activities
	*httptest.Server

	Instance, Account, Channel *activitypub.Actor // named peertube, alice and venue

	mu       sync.Mutex
	paths    map[string]http.HandlerFunc // guarded by mu
	requests map[string]int              // guarded by mu
	inbox    [][]byte                    // guarded by mu
}

// New starts an Instance that is closed when the test ends.
func New(t testing.TB) *Instance {
	t.Helper()
	i := &Instance{paths: map[string]http.HandlerFunc{}, requests: map[string]int{}}
	i.Server = httptest.NewTLSServer(i)
	t.Cleanup(i.Close)
	addrs, err := activitypub.NewAddresses(i.URL)
	if err != nil {
		t.Fatal(err)
	}
	i.At = addrs
	pem, err := httpsig.MarshalPublicKey(&Key().PublicKey)
	if err != nil {
		t.Fatal(err)
	}
	input := func(name string) activitypub.ActorFacts {
		return activitypub.ActorFacts{Name: name, PublicKey: pem, Account: "alice", Created: time.Unix(1e9, 0)}
	}
	i.Instance = i.Application(input("")) // Application sets the name itself
	i.Account = i.Person(input("alice"))
	i.Channel = i.Group(input("venue"))
	for _, a := range []*activitypub.Actor{i.Instance, i.Account, i.Channel} {
		i.ServeObject(a.ID, a)
	}
	i.Document("/.well-known/nodeinfo", "application/json", i.NodeInfoLinks())
	i.Handle("/.well-known/webfinger", func(w http.ResponseWriter, r *http.Request) {
		for _, a := range []*activitypub.Actor{i.Instance, i.Account, i.Channel} {
			if r.URL.Query().Get("resource") == "acct:"+addrs.Handle(a.PreferredUsername) {
				write(w, activitypub.MediaJRD, i.WebFinger(a.PreferredUsername, a.ID, ""))
				return
			}
		}
		http.NotFound(w, r)
	})
	return i
}

// Host returns the instance's host and port.
func (i *Instance) Host() string { return i.At.Host() }

// ServeObject serves doc as an ActivityPub object at one of the instance's URLs.
func (i *Instance) ServeObject(url string, doc any) {
	i.Document(strings.TrimPrefix(url, i.URL), activitypub.MediaActivity, doc)
}

// Document serves doc at path with the given content type.
func (i *Instance) Document(path, contentType string, doc any) {
	i.Handle(path, func(w http.ResponseWriter, _ *http.Request) { write(w, contentType, doc) })
}

func write(w http.ResponseWriter, contentType string, doc any) {
	text, err := activitypub.Encode(doc)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", contentType)
	_, _ = w.Write(text)
}

// Handle sets the handler for a path.
func (i *Instance) Handle(path string, h http.HandlerFunc) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.paths[path] = h
}

// Status makes a path respond with only a status code.
func (i *Instance) Status(path string, status int) {
	i.Handle(path, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
}

// RequestCount returns the number of requests for a path.
func (i *Instance) RequestCount(path string) int {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.requests[path]
}

// Received returns the bodies posted to the instance's inboxes.
func (i *Instance) Received() [][]byte {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.inbox
}

// ServeHTTP implements http.Handler. A POST to any path without a handler counts as a delivery to
// an inbox, and its body is kept for Received.
func (i *Instance) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	i.mu.Lock()
	i.requests[r.URL.Path]++
	h := i.paths[r.URL.Path]
	if r.Method == http.MethodPost && h == nil {
		i.inbox = append(i.inbox, body)
	}
	i.mu.Unlock()
	switch {
	case h != nil:
		h(w, r)
	case r.Method == http.MethodPost:
		w.WriteHeader(http.StatusNoContent)
	default:
		http.NotFound(w, r)
	}
}

// Signed returns a POST request to an inbox, signed by the actor at the given time. The body is
// doc, which is either a document or its encoded bytes.
func Signed(t testing.TB, inbox, actor string, doc any, key *rsa.PrivateKey, now time.Time) *http.Request {
	t.Helper()
	body, ok := doc.([]byte)
	if !ok {
		var err error
		if body, err = activitypub.Encode(doc); err != nil {
			t.Fatal(err)
		}
	}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, inbox, bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", activitypub.MediaActivity)
	if err := httpsig.Sign(r, body, actor, key, now); err != nil {
		t.Fatal(err)
	}
	return r
}

// Client returns a client that can reach every Instance.
func Client(t testing.TB, instance *Instance) *fetch.Client {
	t.Helper()
	roots := x509.NewCertPool()
	roots.AddCert(instance.Certificate()) // all instances share one certificate
	c := fetch.New(fetch.Options{UserAgent: "test", Roots: roots, Private: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}})
	t.Cleanup(c.Close)
	return c
}
