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
	prefix     = "SHOAL1"
	idSize     = 5
	secretSize = 20
)

// ErrToken says that a text is no token.
var ErrToken = errors.New("invalid join token: expected four parts starting with SHOAL1-; copy the full token from \"shoal cluster token\"")

// Token lets a node into a cluster: it says which (by the authority's digest), and proves that somebody there wants it.
type Token struct {
	Digest [DigestSize]byte
	ID     string // names it, in the cluster
	Secret []byte // 20 random bytes
}

var encoding = base32.StdEncoding.WithPadding(base32.NoPadding)

// NewToken makes one for the cluster of an authority.
func NewToken(digest [DigestSize]byte) Token {
	raw := make([]byte, idSize+secretSize)
	_, _ = rand.Read(raw)
	return Token{digest, encoding.EncodeToString(raw[:idSize]), raw[idSize:]}
}

// String is SHOAL1-<digest>-<id>-<secret> in base 32, which a QR code takes in its short form.
func (t Token) String() string {
	return strings.Join([]string{prefix, encoding.EncodeToString(t.Digest[:]), t.ID, encoding.EncodeToString(t.Secret)}, "-")
}

// ParseToken reads what String has made, in either case and with space around it. ErrToken if it is anything else.
func ParseToken(s string) (t Token, err error) {
	if len(s) > 200 {
		return t, ErrToken
	}
	parts := strings.Split(strings.ToUpper(strings.TrimSpace(s)), "-")
	if len(parts) != 4 || parts[0] != prefix {
		return t, ErrToken
	}
	digest, err1 := encoding.DecodeString(parts[1])
	id, err2 := encoding.DecodeString(parts[2])
	secret, err3 := encoding.DecodeString(parts[3])
	if errors.Join(err1, err2, err3) != nil || len(digest) != DigestSize || len(id) != idSize || len(secret) != secretSize {
		return t, ErrToken
	}
	t = Token{[DigestSize]byte(digest), parts[2], secret}
	if t.String() != strings.Join(parts, "-") {
		return Token{}, ErrToken
	}
	return t, nil
}

// Key is what the cluster keeps of the secret, and what a node proves that it has: its SHA-256.
func (t Token) Key() []byte {
	k := sha256.Sum256(t.Secret)
	return k[:]
}

// QR draws a text as a QR code for a terminal, two modules per character.
func QR(text string) (string, error) {
	c, err := qrcode.New(text, qrcode.Low)
	if err != nil {
		return "", fmt.Errorf("generate QR code: %w", err)
	}
	return c.ToSmallString(false), nil
}
