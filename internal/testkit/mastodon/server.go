// Package mastodon is a stand-in for a Mastodon server with one user. Mastodon itself is too large
// for the tests, so this package applies the rules by which Mastodon 4.7 turns activities into posts.
// Each rule names its file in Mastodon's source.
package mastodon

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

const mediaType = "application/activity+json"

// Object is a JSON object.
type Object map[string]any

// Text returns a property that is a string, or "".
func (o Object) Text(name string) string {
	text, _ := o[name].(string)
	return text
}

// Child returns a property that is an object, or nil.
func (o Object) Child(name string) Object {
	child, _ := o[name].(map[string]any)
	return child
}

// ids returns the IDs in a property that is a URL, an object or a list of them (json_ld_helper.rb).
func (o Object) ids(name string) (all []string) {
	values, isList := o[name].([]any)
	if !isList {
		values = []any{o[name]}
	}
	for _, value := range values {
		switch value := value.(type) {
		case string:
			all = append(all, value)
		case map[string]any:
			all = append(all, Object(value).Text("id"))
		}
	}
	return all
}

// id returns the first of ids, or "".
func (o Object) id(name string) string { return append(o.ids(name), "")[0] }

// Server is a running stand-in. It is safe for concurrent use.
type Server struct {
	User            string // ID of the user's actor
	CertificateFile string // what a node must trust to reach the server

	tb     testing.TB
	client *http.Client
	url    string
	key    *rsa.PrivateKey

	inbox sync.Mutex // held while an activity is processed
	mu    sync.Mutex
	state state
}

// Start starts a server on the loopback interface, which stops when the test ends. It sends its
// own requests with client.
func Start(tb testing.TB, client *http.Client) *Server {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	assert.NoError(tb, err)
	s := &Server{CertificateFile: filepath.Join(tb.TempDir(), "mastodon.pem"), tb: tb, client: client, key: key, state: newState()}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /users/bea", s.serveActor)
	mux.HandleFunc("GET /.well-known/webfinger", s.serveWebFinger)
	mux.HandleFunc("POST /inbox", s.serveInbox)
	server := httptest.NewUnstartedServer(mux)
	s.url = "https://" + server.Listener.Addr().String()
	s.User = s.url + "/users/bea"
	server.StartTLS()
	tb.Cleanup(server.Close)
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	assert.NoError(tb, os.WriteFile(s.CertificateFile, certificate, 0o600))
	return s
}

func (s *Server) serveActor(w http.ResponseWriter, _ *http.Request) {
	der, _ := x509.MarshalPKIXPublicKey(&s.key.PublicKey) // an RSA key can always be encoded
	w.Header().Set("Content-Type", mediaType)
	_ = json.NewEncoder(w).Encode(Object{
		"@context":          "https://www.w3.org/ns/activitystreams",
		"type":              "Person",
		"id":                s.User,
		"preferredUsername": "bea",
		"inbox":             s.url + "/inbox",
		"publicKey": Object{
			"id":           s.User + "#main-key",
			"owner":        s.User,
			"publicKeyPem": string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})),
		},
	})
}

func (s *Server) serveWebFinger(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/jrd+json")
	links := []Object{{"rel": "self", "type": mediaType, "href": s.User}}
	_ = json.NewEncoder(w).Encode(Object{"subject": r.FormValue("resource"), "links": links})
}

func (s *Server) serveInbox(w http.ResponseWriter, r *http.Request) {
	var activity Object
	if err := json.NewDecoder(r.Body).Decode(&activity); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	s.inbox.Lock()
	defer s.inbox.Unlock()
	// A boosted post that is not known yet is fetched (activity.rb, status_from_object).
	var fetched Object
	if activity.Text("type") == "Announce" {
		fetched, _ = s.Fetch(activity.id("object"))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state.process(activity, fetched, s.User)
	w.WriteHeader(http.StatusAccepted)
}

// Fetch returns a remote object.
func (s *Server) Fetch(url string) (Object, error) {
	request, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept", mediaType)
	request.Header.Set("User-Agent", "Mastodon/4.7.0")
	response, err := s.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("fetch %s: %s", url, response.Status)
	}
	var o Object
	err = json.NewDecoder(response.Body).Decode(&o)
	return o, err
}

// NewID returns an ID on this server.
func (s *Server) NewID() string { return s.User + "/objects/" + rand.Text() }

// Send delivers an activity to an inbox, and fails the test unless it is accepted. It adds an ID.
// It signs the request as in RFC 9421, which Mastodon does after an inbox has refused its usual
// signature (request.rb).
func (s *Server) Send(inbox string, activity Object) {
	s.tb.Helper()
	activity["@context"], activity["id"] = "https://www.w3.org/ns/activitystreams", s.NewID()
	body, err := json.Marshal(activity)
	assert.NoError(s.tb, err)
	sum := sha256.Sum256(body)
	digest := "sha-256=:" + base64.StdEncoding.EncodeToString(sum[:]) + ":"
	input := fmt.Sprintf(`("@method" "@target-uri" "content-digest");created=%d;keyid="%s#main-key"`, time.Now().Unix(), s.User)
	const baseFormat = "\"@method\": POST\n\"@target-uri\": %s\n\"content-digest\": %s\n\"@signature-params\": %s"
	sum = sha256.Sum256(fmt.Appendf(nil, baseFormat, inbox, digest, input))
	signature, err := rsa.SignPKCS1v15(nil, s.key, crypto.SHA256, sum[:])
	assert.NoError(s.tb, err)

	request, err := http.NewRequest(http.MethodPost, inbox, bytes.NewReader(body))
	assert.NoError(s.tb, err)
	request.Header.Set("Content-Type", mediaType)
	request.Header.Set("Content-Digest", digest)
	request.Header.Set("Signature-Input", "sig1="+input)
	request.Header.Set("Signature", "sig1=:"+base64.StdEncoding.EncodeToString(signature)+":")
	response, err := s.client.Do(request)
	assert.NoError(s.tb, err)
	defer response.Body.Close()
	if text, _ := io.ReadAll(response.Body); response.StatusCode/100 != 2 {
		s.tb.Fatalf("%s: %s %s", activity["type"], response.Status, text)
	}
}
