package httpsig

import (
	"context"
	"crypto"
	"crypto/rsa"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// In this file, "the draft" is draft-cavage-http-signatures, the predecessor of RFC 9421. Section
// numbers refer to the draft.

// Skew is the maximum difference between a request's date and now, as in PeerTube.
const Skew = 1800 * time.Second

// A KeySource looks up actors' keys. Key returns the named key (see KeyName) and its owner's ID.
// The refresh argument is true if a cached key failed to verify and should be refetched. The source
// may rate-limit refetches and return the cached key. Key should return ErrKeyUnavailable for a
// temporary failure and ErrKey for an unusable key.
type KeySource interface {
	Key(ctx context.Context, name string, refresh bool) (owner string, key *rsa.PublicKey, err error)
}

// Verifier verifies request signatures. It is safe for concurrent use once its fields are set.
type Verifier struct {
	Keys KeySource
	Now  func() time.Time
	Host string // required request host, including any port; "" for any
	// MinBits is the minimum key size, or 0 for the package's MinBits. Only tests should set it.
	MinBits int
}

// Signer identifies the signer of a request.
type Signer struct {
	Owner string // the actor's ID, from the KeySource
	KeyID string // as given in the request
}

// claim is a signature that has passed every check that needs no key.
type claim struct {
	keyID    string
	verifies func(*rsa.PublicKey) bool
}

// Verify verifies a request's signature, which follows either the draft or RFC 9421. The body must
// be complete and unmodified. The signature must cover the method, the target, the host and a time.
// Unless the method is GET or HEAD, it must also cover the body's digest. If verification fails,
// Verify refetches the key once. Errors wrap those of this package; see Status.
func (v *Verifier) Verify(ctx context.Context, r *http.Request, body []byte) (Signer, error) {
	prepare := v.prepareDraft
	if r.Header.Get("Signature-Input") != "" {
		prepare = v.prepareMessage // RFC 9421
	}
	c, err := prepare(r, body)
	if err != nil {
		return Signer{}, err
	}
	name, host, err := KeyName(c.keyID)
	if err != nil {
		return Signer{}, err
	}
	const allowCached, refresh = false, true
	owner, key, err := v.lookupKey(ctx, name, host, allowCached)
	if err != nil {
		return Signer{}, err
	}
	if !c.verifies(key) {
		// The signer may have replaced its key, so fetch the key again and retry if it has changed.
		cachedKey := key
		if owner, key, err = v.lookupKey(ctx, name, host, refresh); err != nil {
			return Signer{}, err
		}
		if key.Equal(cachedKey) || !c.verifies(key) {
			return Signer{}, fmt.Errorf("%w: verification failed with key %s", ErrSignature, name)
		}
	}
	return Signer{Owner: owner, KeyID: c.keyID}, nil
}

// SignatureValue returns the bytes of the signature that Verify checks, or nil if there is none. They
// identify a request, however its headers are spelled.
func SignatureValue(r *http.Request) []byte {
	if r.Header.Get("Signature-Input") == "" {
		h, _ := new(Verifier).parseSignature(r) // parsing uses none of the Verifier's fields
		return h.Value
	}
	s, err := parseMessageSignature(r.Header)
	if err != nil {
		return nil
	}
	return s.value
}

// prepareDraft checks everything about a signature of the draft that needs no key. The target may be
// signed with or without its query, since PeerTube omits it.
func (v *Verifier) prepareDraft(r *http.Request, body []byte) (claim, error) {
	h, err := v.parseSignature(r)
	if err != nil {
		return claim{}, err
	}
	if err := v.checkHeaders(h, r, body); err != nil {
		return claim{}, err
	}
	hashes, err := h.signedHashes(r)
	if err != nil {
		return claim{}, err
	}
	verifies := func(key *rsa.PublicKey) bool { return verifiesAny(key, hashes, h.Value) }
	return claim{keyID: h.KeyID, verifies: verifies}, nil
}

func (v *Verifier) checkHost(r *http.Request) error {
	if v.Host != "" && !strings.EqualFold(r.Host, v.Host) {
		return fmt.Errorf("%w: %.100q", ErrHost, r.Host)
	}
	return nil
}

// requestTarget returns a request's path and query.
func requestTarget(r *http.Request) string {
	// RequestURI is empty in a client request, and a full URL in a request to a proxy.
	if strings.HasPrefix(r.RequestURI, "/") {
		return r.RequestURI
	}
	return r.URL.RequestURI()
}

// parseSignature finds and parses the request's signature.
func (v *Verifier) parseSignature(r *http.Request) (Header, error) {
	values := r.Header.Values("Signature")
	if len(values) == 0 {
		// The signature may also be sent as "Authorization: Signature ...". The scheme name and its
		// space are 10 bytes long.
		if a := r.Header.Get("Authorization"); len(a) > 10 && strings.EqualFold(a[:10], "Signature ") {
			values = []string{a}
		}
	}
	switch len(values) {
	case 0:
		return Header{}, fmt.Errorf("%w: missing Signature header", ErrUnsigned)
	case 1:
		return ParseHeader(values[0])
	}
	return Header{}, fmt.Errorf("%w: found %d signatures, expected one", ErrMalformed, len(values))
}

// checkHeaders checks the algorithm, the covered headers, the host, the date and the digest.
func (v *Verifier) checkHeaders(h Header, r *http.Request, body []byte) error {
	if h.Algorithm != "" && h.Algorithm != "rsa-sha256" && h.Algorithm != "hs2019" {
		return fmt.Errorf("%w (got %.40q)", ErrAlgorithm, h.Algorithm)
	}
	required := []string{"(request-target)", "host"}
	if carriesBody(r) {
		required = append(required, "digest")
	}
	for _, name := range required {
		if !slices.Contains(h.Names, name) {
			return fmt.Errorf("%w: the signature does not cover %s", ErrUnsigned, name)
		}
	}
	if err := v.checkHost(r); err != nil {
		return err
	}
	if err := v.checkTimestamps(h, r); err != nil {
		return err
	}
	if slices.Contains(h.Names, "digest") {
		return checkDigest(strings.Join(r.Header.Values("Digest"), ","), body)
	}
	return nil
}

// checkTimestamps checks the signed timestamps. At least one of date and (created) must be signed.
func (v *Verifier) checkTimestamps(h Header, r *http.Request) error {
	now := v.Now()
	checkSkew := func(t time.Time) error {
		if d := now.Sub(t); d > Skew || d < -Skew {
			return fmt.Errorf("%w: %s", ErrSkew, t.UTC().Format(time.RFC3339))
		}
		return nil
	}
	signsDate := slices.Contains(h.Names, "date")
	if signsDate {
		t, err := http.ParseTime(r.Header.Get("Date"))
		if err != nil {
			return fmt.Errorf("%w: invalid Date header", ErrMalformed)
		}
		if err := checkSkew(t); err != nil {
			return err
		}
	}
	signsCreated := slices.Contains(h.Names, "(created)")
	signsExpires := slices.Contains(h.Names, "(expires)")
	if (signsCreated && h.Created.IsZero()) || (signsExpires && h.Expires.IsZero()) {
		return fmt.Errorf("%w: (created) or (expires) is signed but missing", ErrMalformed)
	}
	if (signsCreated || signsExpires) && strings.HasPrefix(h.Algorithm, "rsa") {
		// Section 2.3 forbids (created) and (expires) with the RSA algorithms.
		return fmt.Errorf("%w: (created) and (expires) require the hs2019 algorithm", ErrMalformed)
	}
	if signsCreated {
		if err := checkSkew(h.Created); err != nil {
			return err
		}
	}
	if !signsDate && !signsCreated {
		return fmt.Errorf("%w: the signature covers neither date nor (created)", ErrUnsigned)
	}
	if !h.Expires.IsZero() && now.After(h.Expires) {
		return fmt.Errorf("%w: expired at %s", ErrSkew, h.Expires.UTC().Format(time.RFC3339))
	}
	return nil
}

// signedHashes returns the candidate hashes that the sender may have signed. The first uses the
// full request target. If the target has a query, a second hash omits the query.
func (h Header) signedHashes(r *http.Request) ([][sha256.Size]byte, error) {
	target := requestTarget(r)
	targets := []string{target}
	if path, _, found := strings.Cut(target, "?"); found {
		targets = append(targets, path)
	}
	out := make([][sha256.Size]byte, 0, len(targets))
	for _, t := range targets {
		text, err := h.signatureString(r, t)
		if err != nil {
			return nil, err
		}
		out = append(out, sha256.Sum256([]byte(text)))
	}
	return out, nil
}

// signatureString builds the signature string of section 2.3.
func (h Header) signatureString(r *http.Request, target string) (string, error) {
	lines := make([]string, len(h.Names))
	for i, name := range h.Names {
		value, err := h.signedValue(r, target, name)
		if err != nil {
			return "", err
		}
		lines[i] = name + ": " + value
	}
	return strings.Join(lines, "\n"), nil
}

// signedValue returns the value of a header, or of a pseudo-header, as it appears in the signature
// string.
func (h Header) signedValue(r *http.Request, target, name string) (string, error) {
	switch name {
	case "(request-target)":
		return strings.ToLower(method(r)) + " " + target, nil
	case "(created)":
		return h.created, nil
	case "(expires)":
		return h.expires, nil
	case "host":
		return r.Host, nil // net/http removes Host from the headers
	}
	var values []string
	for _, value := range r.Header.Values(name) {
		values = append(values, strings.TrimSpace(value))
	}
	if len(values) == 0 {
		return "", fmt.Errorf("%w: signed header %.40q is missing", ErrUnsigned, name)
	}
	return strings.Join(values, ", "), nil
}

// lookupKey looks up a key and checks its size. It also checks that the key's owner is on the
// keyId's host. An acct: name may resolve to another host, because WebFinger is authoritative for
// it.
func (v *Verifier) lookupKey(ctx context.Context, name, host string, refresh bool) (string, *rsa.PublicKey, error) {
	owner, key, err := v.Keys.Key(ctx, name, refresh)
	switch {
	case err != nil && !errors.Is(err, ErrKey) && !errors.Is(err, ErrKeyUnavailable):
		return "", nil, fmt.Errorf("%w: %w", ErrKeyUnavailable, err)
	case err != nil:
		return "", nil, err
	case key == nil:
		return "", nil, fmt.Errorf("%w: %s has no public key", ErrKey, name)
	}
	_, ownerHost, err := KeyName(owner)
	if err != nil {
		return "", nil, fmt.Errorf("%w: %s belongs to %.100q", ErrKey, name, owner)
	}
	if ownerHost != host && !strings.HasPrefix(name, "acct:") {
		return "", nil, fmt.Errorf("%w: %s belongs to %.100q", ErrKey, name, owner)
	}
	if err := CheckSize(key, v.MinBits); err != nil {
		return "", nil, err
	}
	return owner, key, nil
}

func verifiesAny(key *rsa.PublicKey, hashes [][sha256.Size]byte, signature []byte) bool {
	for _, sum := range hashes {
		if rsa.VerifyPKCS1v15(key, crypto.SHA256, sum[:], signature) == nil {
			return true
		}
	}
	return false
}
