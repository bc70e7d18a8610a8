package httpsig

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"strings"
)

// Digest returns the Digest header for a body (RFC 3230 with SHA-256).
func Digest(body []byte) string {
	sum := sha256.Sum256(body)
	return "SHA-256=" + base64.StdEncoding.EncodeToString(sum[:])
}

// checkDigest verifies a Digest header. It ignores other algorithms. There must be at least one
// SHA-256 value, and all of them must match.
func checkDigest(header string, body []byte) error {
	if header == "" {
		return fmt.Errorf("%w: missing Digest header", ErrUnsigned)
	}
	// Take the base64 checksum that follows "SHA-256=".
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
