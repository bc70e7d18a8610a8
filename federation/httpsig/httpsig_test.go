package httpsig

import (
	"bytes"
	"context"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

const (
	actor = "https://remote.example/accounts/alice"
	inbox = "https://shoal.example/inbox"
)

var (
	now  = time.Date(2026, 11, 23, 15, 44, 49, 0, time.UTC)
	body = []byte(`{"type":"Follow","id":"https://remote.example/follows/1"}`)
)

// testKey returns the nth key. Keys are cached because generating them is slow.
func testKey(n, bits int) *rsa.PrivateKey {
	keysMu.Lock()
	defer keysMu.Unlock()
	at := [2]int{n, bits}
	if keys[at] == nil {
		key, err := rsa.GenerateKey(rand.Reader, bits)
		if err != nil {
			panic(err)
		}
		keys[at] = key
	}
	return keys[at]
}

var (
	keysMu sync.Mutex
	keys   = map[[2]int]*rsa.PrivateKey{}
)

// fakeKeySource has a cached and a fresh key, and records lookups.
type fakeKeySource struct {
	owner       string
	kept, fresh *rsa.PublicKey
	err         error
	lookups     []string
}

func (s *fakeKeySource) Key(_ context.Context, name string, fresh bool) (string, *rsa.PublicKey, error) {
	s.lookups = append(s.lookups, fmt.Sprint(name, " ", fresh))
	if s.err != nil {
		return "", nil, s.err
	}
	if fresh {
		return s.owner, s.fresh, nil
	}
	return s.owner, s.kept, nil
}

func sourceWithKey(key *rsa.PrivateKey) *fakeKeySource {
	return &fakeKeySource{owner: actor, kept: &key.PublicKey, fresh: &key.PublicKey}
}

func verifier(s *fakeKeySource) *Verifier {
	return &Verifier{Keys: s, Now: func() time.Time { return now }, Host: "shoal.example"}
}

// signedRequest returns a request signed by Sign, as a server receives it.
func signedRequest(t testing.TB, method, url string, body []byte, keyID string) *http.Request {
	t.Helper()
	out, err := http.NewRequest(method, url, bytes.NewReader(body))
	assert.NoError(t, err)
	assert.NoError(t, Sign(out, body, keyID, testKey(0, 2048), now))
	return received(out, url)
}

func received(out *http.Request, url string) *http.Request {
	in := httptest.NewRequest(out.Method, url, nil)
	in.RequestURI = in.URL.RequestURI() // origin form, as sent to a server rather than a proxy
	in.Header = out.Header.Clone()
	return in
}

// signManually signs the given lines, for forms that Sign does not produce.
func signManually(t *testing.T, r *http.Request, params, names string, lines ...string) {
	t.Helper()
	sum := sha256.Sum256([]byte(strings.Join(lines, "\n")))
	value, err := rsa.SignPKCS1v15(nil, testKey(0, 2048), crypto.SHA256, sum[:])
	assert.NoError(t, err)
	r.Header.Set("Signature", params+`,headers="`+names+`",signature="`+base64.StdEncoding.EncodeToString(value)+`"`)
}

func TestSign(t *testing.T) {
	post := signedRequest(t, "POST", inbox+"?x=1", body, actor)
	if got := post.Header.Get("Signature"); !strings.HasPrefix(got,
		`keyId="`+actor+`",algorithm="rsa-sha256",headers="(request-target) host date digest",signature="`) {
		t.Errorf("POST is signed as %s", got)
	}
	if got := post.Header.Get("Date"); got != "Mon, 23 Nov 2026 15:44:49 GMT" {
		t.Errorf("date %s", got)
	}
	if got := post.Header.Get("Digest"); got != Digest(body) {
		t.Errorf("digest %s", got)
	}
	get := signedRequest(t, "GET", "https://shoal.example/videos/watch/1/announces?page=1", nil, actor)
	h, err := ParseHeader(get.Header.Get("Signature"))
	if err != nil || strings.Join(h.Names, " ") != "(request-target) host date" || get.Header.Get("Digest") != "" {
		t.Errorf("GET is signed over %q, %v", h.Names, err)
	}
	// The target is the path alone.
	text, err := h.signatureString(get, "/videos/watch/1/announces")
	assert.NoError(t, err)
	sum := sha256.Sum256([]byte(text))
	if !verifiesAny(&testKey(0, 2048).PublicKey, [][sha256.Size]byte{sum}, h.Value) {
		t.Error("GET is not signed over its path")
	}
	if text != "(request-target): get /videos/watch/1/announces\nhost: shoal.example\ndate: Mon, 23 Nov 2026 15:44:49 GMT" {
		t.Errorf("signed text %q", text)
	}
	for _, id := range []string{"", "https://x/\"", "https://x/\r\n"} {
		if Sign(get, nil, id, testKey(0, 2048), now) == nil {
			t.Errorf("signed for key %q", id)
		}
	}
}

func TestVerify(t *testing.T) {
	for _, tc := range []struct {
		name     string
		method   string
		url      string
		keyID    string
		wantName string // the name looked up in the key source
		change   func(r *http.Request, body *[]byte, s *fakeKeySource, v *Verifier)
		want     error
	}{
		{name: "POST"},
		{name: "POST, key with a fragment", keyID: actor + "#main-key"},
		{name: "POST, key by account", keyID: "acct:alice@Remote.example", wantName: "acct:alice@remote.example"},
		{name: "POST, key by account of another domain", keyID: "acct:alice@example.net", wantName: "acct:alice@example.net"},
		{name: "GET", method: "GET", url: "https://shoal.example/accounts/peertube"},
		{name: "GET with a query, signed without", method: "GET", url: "https://shoal.example/accounts/peertube/outbox?page=2"},
		{name: "leading word", change: func(r *http.Request, _ *[]byte, _ *fakeKeySource, _ *Verifier) {
			r.Header.Set("Signature", "Signature "+r.Header.Get("Signature"))
		}},
		{name: "Authorization header", change: func(r *http.Request, _ *[]byte, _ *fakeKeySource, _ *Verifier) {
			r.Header.Set("Authorization", "Signature "+r.Header.Get("Signature"))
			r.Header.Del("Signature")
		}},
		{name: "half an hour ago", change: func(_ *http.Request, _ *[]byte, _ *fakeKeySource, v *Verifier) {
			v.Now = func() time.Time { return now.Add(Skew) }
		}},
		{name: "host in capitals at the verifier", change: func(_ *http.Request, _ *[]byte, _ *fakeKeySource, v *Verifier) { v.Host = "SHOAL.example" }},
		{name: "no signature", want: ErrUnsigned, change: func(r *http.Request, _ *[]byte, _ *fakeKeySource, _ *Verifier) { r.Header.Del("Signature") }},
		{name: "two signatures", want: ErrMalformed, change: func(r *http.Request, _ *[]byte, _ *fakeKeySource, _ *Verifier) {
			r.Header.Add("Signature", r.Header.Get("Signature"))
		}},
		{name: "changed body", want: ErrDigest, change: func(_ *http.Request, b *[]byte, _ *fakeKeySource, _ *Verifier) { *b = append(bytes.Clone(*b), ' ') }},
		{name: "changed body and digest", want: ErrSignature, change: func(r *http.Request, b *[]byte, _ *fakeKeySource, _ *Verifier) {
			*b = []byte("{}")
			r.Header.Set("Digest", Digest(*b))
		}},
		{name: "missing digest", want: ErrUnsigned, change: func(r *http.Request, _ *[]byte, _ *fakeKeySource, _ *Verifier) { r.Header.Del("Digest") }},
		{name: "changed path", want: ErrSignature, change: func(r *http.Request, _ *[]byte, _ *fakeKeySource, _ *Verifier) {
			r.RequestURI, r.URL.Path = "/accounts/bob/inbox", "/accounts/bob/inbox"
		}},
		{name: "changed method", want: ErrSignature, change: func(r *http.Request, _ *[]byte, _ *fakeKeySource, _ *Verifier) { r.Method = "PUT" }},
		{name: "other host", want: ErrHost, change: func(r *http.Request, _ *[]byte, _ *fakeKeySource, _ *Verifier) { r.Host = "other.example" }},
		{name: "other host, verifier accepts any host", want: ErrSignature, change: func(r *http.Request, _ *[]byte, _ *fakeKeySource, v *Verifier) {
			r.Host, v.Host = "other.example", ""
		}},
		{name: "changed date", want: ErrSignature, change: func(r *http.Request, _ *[]byte, _ *fakeKeySource, _ *Verifier) {
			r.Header.Set("Date", now.Add(time.Minute).Format(http.TimeFormat))
		}},
		{name: "invalid date", want: ErrMalformed, change: func(r *http.Request, _ *[]byte, _ *fakeKeySource, _ *Verifier) { r.Header.Set("Date", "today") }},
		{name: "too late", want: ErrSkew, change: func(_ *http.Request, _ *[]byte, _ *fakeKeySource, v *Verifier) {
			v.Now = func() time.Time { return now.Add(Skew + time.Second) }
		}},
		{name: "too early", want: ErrSkew, change: func(_ *http.Request, _ *[]byte, _ *fakeKeySource, v *Verifier) {
			v.Now = func() time.Time { return now.Add(-Skew - time.Second) }
		}},
		{name: "key not available", want: ErrKeyUnavailable, change: func(_ *http.Request, _ *[]byte, s *fakeKeySource, _ *Verifier) {
			s.err = errors.New("no route to host")
		}},
		{name: "no key", want: ErrKey, change: func(_ *http.Request, _ *[]byte, s *fakeKeySource, _ *Verifier) { s.kept = nil }},
		{name: "key of another host's actor", want: ErrKey, change: func(_ *http.Request, _ *[]byte, s *fakeKeySource, _ *Verifier) {
			s.owner = "https://evil.example/accounts/alice"
		}},
		{name: "key too short", want: ErrKey, change: func(_ *http.Request, _ *[]byte, s *fakeKeySource, _ *Verifier) { s.kept = &testKey(0, 1024).PublicKey }},
		{name: "invalid keyId", keyID: "alice", want: ErrMalformed},
		{name: "other algorithm", want: ErrAlgorithm, change: func(r *http.Request, _ *[]byte, _ *fakeKeySource, _ *Verifier) {
			r.Header.Set("Signature", strings.Replace(r.Header.Get("Signature"), "rsa-sha256", "rsa-sha1", 1))
		}},
		{name: "incomplete RFC 9421", want: ErrUnsigned, change: func(r *http.Request, _ *[]byte, _ *fakeKeySource, _ *Verifier) {
			r.Header.Set("Signature", `sig1=:AAAA:`)
			r.Header.Set("Signature-Input", `sig1=("@method");keyid="x"`)
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			method, url, keyID, text := "POST", inbox, actor, body
			if tc.method != "" {
				method, url, text = tc.method, tc.url, nil
			}
			if tc.keyID != "" {
				keyID = tc.keyID
			}
			r := signedRequest(t, method, url, text, keyID)
			s := sourceWithKey(testKey(0, 2048))
			v := verifier(s)
			if tc.change != nil {
				tc.change(r, &text, s, v)
			}
			signer, err := v.Verify(t.Context(), r, text)
			if !errors.Is(err, tc.want) || (err == nil) != (tc.want == nil) {
				t.Fatalf("got %v, want %v", err, tc.want)
			}
			if err != nil {
				return
			}
			if signer.Owner != actor || signer.KeyID != keyID {
				t.Errorf("signer %+v", signer)
			}
			wantName := actor
			if tc.wantName != "" {
				wantName = tc.wantName
			}
			if len(s.lookups) != 1 || s.lookups[0] != wantName+" false" {
				t.Errorf("looked up %q", s.lookups)
			}
		})
	}
}

// TestVerifyForms covers signature forms that Sign does not produce.
func TestVerifyForms(t *testing.T) {
	date := now.Format(http.TimeFormat)
	unix := fmt.Sprint(now.Unix())
	const target, host = "(request-target): get /a?b=c", "host: shoal.example"
	for _, tc := range []struct {
		name   string
		params string
		names  string
		lines  []string
		want   error
	}{
		{"with its query", `algorithm="rsa-sha256"`, "(request-target) host date", []string{target, host, "date: " + date}, nil},
		{"hs2019", `algorithm="hs2019"`, "(request-target) host date", []string{target, host, "date: " + date}, nil},
		{"no algorithm", `x=y`, "(request-target) host date", []string{target, host, "date: " + date}, nil},
		{"in capitals", `algorithm="RSA-SHA256"`, "(Request-Target) Host Date", []string{target, host, "date: " + date}, nil},
		{
			"created", `algorithm="hs2019",created=` + unix, "(request-target) (created) host",
			[]string{target, "(created): " + unix, host},
			nil,
		},
		{
			"created and expires", `algorithm="hs2019",created=` + unix + `,expires=` + unix + `.5`, "(request-target) (created) (expires) host",
			[]string{target, "(created): " + unix, "(expires): " + unix + ".5", host},
			nil,
		},
		{
			"more headers", `algorithm="hs2019"`, "(request-target) host date x-many",
			[]string{target, host, "date: " + date, "x-many: one, two"},
			nil,
		},
		{"missing header", `x=y`, "(request-target) host date x-none", []string{"-"}, ErrUnsigned},
		{"no target", `x=y`, "host date", []string{host, "date: " + date}, ErrUnsigned},
		{"no host", `x=y`, "(request-target) date", []string{target, "date: " + date}, ErrUnsigned},
		{"no date", `x=y`, "(request-target) host", []string{target, host}, ErrUnsigned},
		{"empty header list", `x=y`, "", []string{"-"}, ErrMalformed},
		{"created covered but missing", `algorithm="hs2019"`, "(request-target) host (created)", []string{"-"}, ErrMalformed},
		{
			"created with rsa-sha256", `algorithm="rsa-sha256",created=` + unix, "(request-target) host (created)",
			[]string{target, host, "(created): " + unix},
			ErrMalformed,
		},
		{"created too early", `algorithm="hs2019",created=1`, "(request-target) host (created)", []string{target, host, "(created): 1"}, ErrSkew},
		{"over", `algorithm="hs2019",expires=1`, "(request-target) host date", []string{target, host, "date: " + date}, ErrSkew},
		{
			"conflicting created parameters", `algorithm="hs2019",created=` + unix + `,created=1`, "(request-target) host (created)",
			[]string{target, host, "(created): " + unix},
			ErrMalformed,
		},
		{
			"a digest that is covered on a GET", `x=y`, "(request-target) host date digest",
			[]string{target, host, "date: " + date, "digest: " + Digest([]byte("other"))},
			ErrDigest,
		},
		{"different signed text", `x=y`, "(request-target) host date", []string{target, host, "date: " + date + " "}, ErrSignature},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := httptest.NewRequest("GET", "/a?b=c", nil)
			r.Host = "shoal.example"
			r.Header.Set("Date", date)
			r.Header.Set("Digest", Digest([]byte("other")))
			r.Header.Add("X-Many", " one")
			r.Header.Add("X-Many", "two ")
			signManually(t, r, `keyId="`+actor+`",`+tc.params, tc.names, tc.lines...)
			_, err := verifier(sourceWithKey(testKey(0, 2048))).Verify(t.Context(), r, nil)
			if !errors.Is(err, tc.want) || (err == nil) != (tc.want == nil) {
				t.Fatalf("got %v, want %v", err, tc.want)
			}
		})
	}
}

// TestRefetch checks that a key that fails verification is refetched once.
func TestRefetch(t *testing.T) {
	right, wrong, small := &testKey(0, 2048).PublicKey, &testKey(1, 2048).PublicKey, &testKey(0, 1024).PublicKey
	for _, tc := range []struct {
		name        string
		kept, fresh *rsa.PublicKey
		wantLookups int
		want        error
	}{
		{"cached key matches", right, wrong, 1, nil},
		{"key rotated", wrong, right, 2, nil},
		{"key not rotated", wrong, wrong, 2, ErrSignature},
		{"new key too short", wrong, small, 2, ErrKey},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := &fakeKeySource{owner: actor, kept: tc.kept, fresh: tc.fresh}
			_, err := verifier(s).Verify(t.Context(), signedRequest(t, "POST", inbox, body, actor), body)
			if !errors.Is(err, tc.want) || len(s.lookups) != tc.wantLookups {
				t.Fatalf("got %v after %q, want %v after %d", err, s.lookups, tc.want, tc.wantLookups)
			}
			if tc.wantLookups == 2 && s.lookups[1] != actor+" true" {
				t.Errorf("looked up %q", s.lookups)
			}
		})
	}
}

func TestStatus(t *testing.T) {
	for err, want := range map[error]int{
		nil: 200, ErrMalformed: 400, ErrAlgorithm: 400, ErrUnsigned: 401, ErrSkew: 401, ErrDigest: 403, ErrHost: 403, ErrKey: 403,
		ErrSignature: 403, ErrKeyUnavailable: 503, errors.New("other"): 500,
	} {
		wrapped := err
		if err != nil {
			wrapped = fmt.Errorf("verify: %w", err)
		}
		if got := Status(wrapped); got != want {
			t.Errorf("%v: status %d, want %d", err, got, want)
		}
	}
}

func BenchmarkSign(b *testing.B) {
	key := testKey(0, 2048)
	r, err := http.NewRequest("POST", inbox, nil)
	assert.NoError(b, err)
	b.ReportAllocs()
	for b.Loop() {
		assert.NoError(b, Sign(r, body, actor, key, now))
	}
}

func BenchmarkVerify(b *testing.B) {
	r := signedRequest(b, "POST", inbox, body, actor)
	v := verifier(sourceWithKey(testKey(0, 2048)))
	v.Keys = fixedKeySource{&testKey(0, 2048).PublicKey}
	b.ReportAllocs()
	for b.Loop() {
		_, err := v.Verify(b.Context(), r, body)
		assert.NoError(b, err)
	}
}

type fixedKeySource struct{ key *rsa.PublicKey }

func (c fixedKeySource) Key(context.Context, string, bool) (string, *rsa.PublicKey, error) {
	return actor, c.key, nil
}
