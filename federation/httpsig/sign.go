package httpsig

import (
	"crypto"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// Sign signs an outgoing request as PeerTube does, setting Date, Signature and, unless the method
// is GET or HEAD, Digest. The signature covers "(request-target) host date" and any digest. The
// target excludes the query, as in PeerTube.
//
// keyID is the ID of the actor's publicKey, including the fragment. Mastodon looks keys up by that
// ID (models/keypair.rb), and PeerTube treats it like the actor's URL.
func Sign(r *http.Request, body []byte, keyID string, key *rsa.PrivateKey, now time.Time) error {
	if strings.ContainsAny(keyID, "\"\\\r\n") || keyID == "" {
		return fmt.Errorf("sign request: key ID %q is not valid in a header", keyID)
	}
	host := r.Host
	if host == "" {
		host = r.URL.Host
	}
	if host == "" {
		return errors.New("sign request: missing host")
	}
	target, _, _ := strings.Cut(r.URL.RequestURI(), "?")
	lines := []string{"(request-target): " + strings.ToLower(method(r)) + " " + target, "host: " + host}
	names := "(request-target) host date"
	date := now.UTC().Format(http.TimeFormat)
	r.Header.Set("Date", date)
	lines = append(lines, "date: "+date)
	if carriesBody(r) {
		digest := Digest(body)
		r.Header.Set("Digest", digest)
		lines = append(lines, "digest: "+digest)
		names += " digest"
	}
	sum := sha256.Sum256([]byte(strings.Join(lines, "\n")))
	value, err := rsa.SignPKCS1v15(nil, key, crypto.SHA256, sum[:])
	if err != nil {
		return fmt.Errorf("sign request with key %s: %w", keyID, err)
	}
	r.Header.Set("Signature", `keyId="`+keyID+`",algorithm="rsa-sha256",headers="`+names+`",signature="`+
		base64.StdEncoding.EncodeToString(value)+`"`)
	return nil
}

// carriesBody reports whether a request's signature must cover a digest.
func carriesBody(r *http.Request) bool {
	return method(r) != http.MethodGet && method(r) != http.MethodHead
}

// method returns the request's method. In a client request, "" means GET.
func method(r *http.Request) string {
	if r.Method == "" {
		return http.MethodGet
	}
	return r.Method
}
