package httpsig

import (
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/url"
	"strings"
)

const (
	// MinBits and MaxBits limit the size of a remote key. PeerTube uses 2048 bits, and some servers
	// use 4096. With more than 8192 bits, one verification would take milliseconds.
	MinBits = 2048
	MaxBits = 8192

	// minPEM and maxPEM are PeerTube's bounds on publicKeyPem, in characters.
	minPEM, maxPEM = 10, 5000
)

const pemType = "PUBLIC KEY"

// ParsePublicKey parses an actor's publicKeyPem, an RSA key in SubjectPublicKeyInfo form. Like
// PeerTube, it rejects PKCS #1 ("RSA PUBLIC KEY"). The key's size is checked when it is used.
// Errors wrap ErrKey.
func ParsePublicKey(text string) (*rsa.PublicKey, error) {
	if len(text) < minPEM || len(text) > maxPEM {
		return nil, fmt.Errorf("%w: invalid PEM length %d", ErrKey, len(text))
	}
	text = strings.TrimSpace(text)
	if !strings.HasPrefix(text, "-----BEGIN "+pemType+"-----") {
		return nil, fmt.Errorf("%w: expected a PEM block of type %q (SubjectPublicKeyInfo)", ErrKey, pemType)
	}
	block, _ := pem.Decode([]byte(text + "\n"))
	if block == nil || block.Type != pemType {
		return nil, fmt.Errorf("%w: malformed PEM", ErrKey)
	}
	parsed, err := x509.ParsePKIXPublicKey(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrKey, err)
	}
	key, ok := parsed.(*rsa.PublicKey)
	if !ok {
		return nil, fmt.Errorf("%w: not an RSA key", ErrKey)
	}
	return key, nil
}

// MarshalPublicKey encodes a key in the form that ParsePublicKey accepts.
func MarshalPublicKey(key *rsa.PublicKey) (string, error) {
	der, err := x509.MarshalPKIXPublicKey(key)
	if err != nil {
		return "", fmt.Errorf("encode public key: %w", err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: pemType, Bytes: der})), nil
}

// CheckSize returns ErrKey unless the key has between minimum and MaxBits bits and a valid
// exponent. If minimum is 0, MinBits is used.
func CheckSize(key *rsa.PublicKey, minimum int) error {
	if minimum == 0 {
		minimum = MinBits
	}
	if bits := key.N.BitLen(); bits < minimum || bits > MaxBits {
		return fmt.Errorf("%w: size is %d bits, expected %d to %d", ErrKey, bits, minimum, MaxBits)
	}
	if key.E < 3 || key.E%2 == 0 {
		return fmt.Errorf("%w: unsupported exponent %d", ErrKey, key.E)
	}
	return nil
}

// KeyName normalizes a keyId to either an http(s) URL without its fragment or "acct:name@host",
// which is resolved by WebFinger. As in PeerTube, "https://h/a#main-key" and "https://h/a" name the
// same key. The returned host is in lower case and includes any port. Errors wrap ErrMalformed.
func KeyName(keyID string) (name, host string, err error) {
	if rest, isAcct := strings.CutPrefix(keyID, "acct:"); isAcct {
		user, host, ok := strings.Cut(rest, "@")
		if !ok || user == "" || host == "" || strings.ContainsAny(rest, " \t/?#") || strings.Contains(host, "@") {
			return "", "", fmt.Errorf("%w: keyId %.100q is not a valid account", ErrMalformed, keyID)
		}
		host = strings.ToLower(host)
		return "acct:" + user + "@" + host, host, nil
	}
	u, err := url.Parse(keyID)
	if err != nil {
		return "", "", fmt.Errorf("%w: keyId %.100q is not a valid URL", ErrMalformed, keyID)
	}
	if (u.Scheme != "https" && u.Scheme != "http") || u.Host == "" || u.User != nil {
		return "", "", fmt.Errorf("%w: keyId %.100q is not a valid URL", ErrMalformed, keyID)
	}
	name, _, _ = strings.Cut(keyID, "#")
	return name, strings.ToLower(u.Host), nil
}
