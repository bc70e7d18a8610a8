package httpsig

import (
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// These are test vectors of RFC 9421: the key of appendix B.1.2, the request of B.2, and the signature of B.2.3.
const (
	exampleKey = `-----BEGIN PUBLIC KEY-----
MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEAr4tmm3r20Wd/PbqvP1s2
+QEtvpuRaV8Yq40gjUR8y2Rjxa6dpG2GXHbPfvMs8ct+Lh1GH45x28Rw3Ry53mm+
oAXjyQ86OnDkZ5N8lYbggD4O3w6M6pAvLkhk95AndTrifbIFPNU8PPMO7OyrFAHq
gDsznjPFmTOtCEcN2Z1FpWgchwuYLPL+Wokqltd11nqqzi+bJ9cvSKADYdUAAN5W
Utzdpiy6LbTgSxP7ociU4Tn0g5I6aDZJ7A8Lzo0KSyZYoA485mqcO0GVAdVw9lq4
aOT9v6d+nb4bnNkQVklLQ3fVAvJm+xdDOp9LCNCN48V2pnDOkFV6+U9nV5oyc6XI
2wIDAQAB
-----END PUBLIC KEY-----
`
	exampleBody   = `{"hello": "world"}`
	exampleDigest = "sha-512=:WZDPaVn/7XgHaAy8pmojAkGWoRx2UFChF41A2svX+TaPm+AbwAgBWnrIiYllu7BNNyealdVLvRwEmTHWXvJwew==:"
	exampleInput  = `sig-b23=("date" "@method" "@path" "@query" "@authority" "content-type" "content-digest" "content-length")` +
		`;created=1618884473;keyid="test-key-rsa-pss"`
	exampleSignature = "sig-b23=:bbN8oArOxYoyylQQUU6QYwrTuaxLwjAC9fbY2F6SVWvh0yBiMIRGOnMYwZ/5MR6fb0Kh1rIRASVxFkeGt683+qRpRRU5p2voTp768Z" +
		"rCUb38K0fUxN0O0iC59DzYx8DFll5GmydPxSmme9v6ULbMFkl+V5B1TP/yPViV7KsLNmvKiLJH1pFkh/aYA2HXXZzNBXmIkoQoLd7YfW91kE9o/CCoC1xMy7JA" +
		"1ipwvKvfrs65ldmlu9bpG6A9BmzhuzF8Eim5f8ui9eH8LZH896+QIF61ka39VBrohr9iyMUJpvRX2Zbhl5ZJzSRxpJyoEZAFL2FUo5fTIztsDZKEgM4cUA==:"
)

var exampleTime = time.Unix(1618884473, 0)

func exampleRequest() *http.Request {
	r := httptest.NewRequest(http.MethodPost, "/foo?param=Value&Pet=dog", nil) // its host is example.com
	r.Header.Set("Date", "Tue, 20 Apr 2021 02:07:55 GMT")
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Content-Digest", exampleDigest)
	r.Header.Set("Content-Length", "18")
	r.Header.Set("Signature-Input", exampleInput)
	r.Header.Set("Signature", exampleSignature)
	return r
}

func TestMessageSignature(t *testing.T) {
	block, _ := pem.Decode([]byte(exampleKey))
	key, err := x509.ParsePKIXPublicKey(block.Bytes)
	assert.NoError(t, err)
	editInput := func(old, replacement string) func(*http.Request) {
		return func(r *http.Request) {
			r.Header.Set("Signature-Input", strings.Replace(exampleInput, old, replacement, 1))
		}
	}
	tests := []struct {
		name   string
		change func(*http.Request)
		body   string
		delay  time.Duration
		want   int
	}{
		{name: "the RFC's example", want: http.StatusOK},
		{name: "extra spaces", change: editInput(`"date" `, ` "date"  `), want: http.StatusOK},
		{name: "another body", body: `{"hello": "there"}`, want: http.StatusForbidden},
		{name: "another path", change: func(r *http.Request) { r.RequestURI = "/bar?param=Value&Pet=dog" }, want: http.StatusForbidden},
		{name: "another host", change: func(r *http.Request) { r.Host = "example.org" }, want: http.StatusForbidden},
		{name: "another time", change: editInput("4473", "4474"), want: http.StatusForbidden},
		// Mastodon retries after a 401, but not after a 400.
		{name: "a wrong clock", delay: 40 * time.Minute, want: http.StatusUnauthorized},
		{name: "expired", change: editInput(";keyid", ";expires=1618884400;keyid"), want: http.StatusUnauthorized},
		{name: "no digest", change: editInput(` "content-digest"`, ""), want: http.StatusUnauthorized},
		{name: "no target", change: editInput(` "@path"`, ""), want: http.StatusUnauthorized},
		{name: "no time", change: editInput(";created=1618884473", ""), want: http.StatusUnauthorized},
		{name: "another algorithm", change: editInput(";keyid", `;alg="ed25519";keyid`), want: http.StatusUnauthorized},
		{name: "a repeated component", change: editInput(`"date"`, `"date" "date"`), want: http.StatusBadRequest},
		{name: "not a list", change: editInput("(", ""), want: http.StatusBadRequest},
	}
	for _, test := range tests {
		r, body := exampleRequest(), exampleBody
		if test.change != nil {
			test.change(r)
		}
		if test.body != "" {
			body = test.body
		}
		v := Verifier{Host: "example.com", Now: func() time.Time { return exampleTime.Add(test.delay) }}
		c, err := v.prepareMessage(r, []byte(body))
		if err == nil && !c.verifies(key.(*rsa.PublicKey)) {
			err = ErrSignature
		}
		if Status(err) != test.want {
			t.Errorf("%s: got %v, want status %d", test.name, err, test.want)
		}
	}
}

func FuzzMessageSignature(f *testing.F) {
	f.Add(exampleInput, exampleSignature, exampleDigest)
	f.Fuzz(func(t *testing.T, input, signature, digest string) {
		r := exampleRequest()
		r.Header.Set("Signature-Input", input)
		r.Header.Set("Signature", signature)
		r.Header.Set("Content-Digest", digest)
		v := Verifier{Now: func() time.Time { return exampleTime }}
		if _, err := v.prepareMessage(r, []byte(exampleBody)); Status(err) == http.StatusInternalServerError {
			t.Errorf("%v has no status", err)
		}
	})
}
