package httpsig

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"strings"
)

// Digest gives the Digest header of a body (RFC 3230 with SHA-256).
func Digest(body []byte) string {
	sum := sha256.Sum256(body)
	return "SHA-256=" + base64.StdEncoding.EncodeToString(sum[:])
}

// checkDigest compares a Digest header with a body. Digests of other algorithms are left out; there must be one of
// SHA-256, and each must be right.
func checkDigest(header string, body []byte) error {
	if header == "" {
		return fmt.Errorf("%w: missing Digest header", ErrUnsigned)
	}
	_, want, _ := strings.Cut(Digest(body), "=")
	found := false
	for part := range strings.SplitSeq(header, ",") {
		name, value, ok := strings.Cut(strings.TrimSpace(part), "=")
		if !ok {
			return fmt.Errorf("%w: Digest header has no value", ErrMalformed)
		}
		if !strings.EqualFold(name, "SHA-256") {
			continue
		}
		if subtle.ConstantTimeCompare([]byte(value), []byte(want)) != 1 {
			return ErrDigest
		}
		found = true
	}
	if !found {
		return fmt.Errorf("%w: Digest header has no SHA-256 value", ErrUnsigned)
	}
	return nil
}
