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

// Sign signs a request that is about to be sent, as PeerTube does: a GET or HEAD over "(request-target) host date",
// another over "(request-target) host date digest" of body. It sets Date, Digest and Signature. The request's target is
// its path without a query, as PeerTube signs it. keyID is the id of the actor's publicKey, fragment and all: Mastodon
// looks keys up by it (models/keypair.rb), and PeerTube takes it as it takes the actor's bare URL.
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

// carriesBody says whether a request must be signed with a digest.
func carriesBody(r *http.Request) bool {
	return method(r) != http.MethodGet && method(r) != http.MethodHead
}

// method is the request's method: a client's request may have none, for GET.
func method(r *http.Request) string {
	if r.Method == "" {
		return http.MethodGet
	}
	return r.Method
}
