package ca

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"strings"

	"github.com/skip2/go-qrcode"
)

const (
	tokenPrefix     = "SHOAL1"
	tokenIDSize     = 5
	tokenSecretSize = 20
)

// ErrToken means that a string is not a valid join token.
var ErrToken = errors.New("invalid join token: expected four parts starting with SHOAL1-; copy the full token from \"shoal cluster token\"")

// Token authorizes a node to join the cluster whose CA has the given digest.
type Token struct {
	Digest [DigestSize]byte
	ID     string // identifies the token within the cluster
	Secret []byte // 20 random bytes
}

var encoding = base32.StdEncoding.WithPadding(base32.NoPadding)

// NewToken returns a random token for the CA with the given digest.
func NewToken(digest [DigestSize]byte) Token {
	raw := make([]byte, tokenIDSize+tokenSecretSize)
	_, _ = rand.Read(raw)
	return Token{digest, encoding.EncodeToString(raw[:tokenIDSize]), raw[tokenIDSize:]}
}

// String returns SHOAL1-<digest>-<id>-<secret> in base 32, which fits a QR code's compact
// alphanumeric mode.
func (t Token) String() string {
	return strings.Join([]string{tokenPrefix, encoding.EncodeToString(t.Digest[:]), t.ID, encoding.EncodeToString(t.Secret)}, "-")
}

// ParseToken is the inverse of String, ignoring case and surrounding space. It returns ErrToken for
// any other input.
func ParseToken(s string) (t Token, err error) {
	if len(s) > 200 {
		return t, ErrToken
	}
	parts := strings.Split(strings.ToUpper(strings.TrimSpace(s)), "-")
	if len(parts) != 4 || parts[0] != tokenPrefix {
		return t, ErrToken
	}
	digest, err1 := encoding.DecodeString(parts[1])
	id, err2 := encoding.DecodeString(parts[2])
	secret, err3 := encoding.DecodeString(parts[3])
	if errors.Join(err1, err2, err3) != nil || len(digest) != DigestSize || len(id) != tokenIDSize || len(secret) != tokenSecretSize {
		return t, ErrToken
	}
	t = Token{[DigestSize]byte(digest), parts[2], secret}
	// The decoder ignores unused trailing bits and line breaks. Accept only the canonical spelling.
	if t.String() != strings.Join(parts, "-") {
		return Token{}, ErrToken
	}
	return t, nil
}

// Key returns the SHA-256 of the token's secret. The cluster stores this hash, and a joining node
// must prove that it knows the hash.
func (t Token) Key() []byte {
	k := sha256.Sum256(t.Secret)
	return k[:]
}

// QR renders text as a QR code for a terminal, with two modules per character.
func QR(text string) (string, error) {
	c, err := qrcode.New(text, qrcode.Low)
	if err != nil {
		return "", fmt.Errorf("generate QR code: %w", err)
	}
	const invertColors = false
	return c.ToSmallString(invertColors), nil
}
