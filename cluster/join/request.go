package join

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"shoal/cluster/ca"
	"shoal/internal/sys/atomicfile"
)

// pendingFile is the file that holds the key and token ID of a pending join request.
const pendingFile = "asking.pem"

// tokenHeader is the PEM header in pendingFile that holds the token's ID.
const tokenHeader = "Token"

// Asked reports whether dir holds a pending join request for the given token. A request is pending
// from Apply until Store.Save.
func Asked(dir string, t ca.Token) bool {
	_, pendingID, err := readPending(dir)
	return err == nil && pendingID == t.ID
}

// Apply prepares a join request with the given token and returns the private key for it. If a
// request with the same token is pending, it reuses that key. Otherwise it generates a key and
// writes it to disk before returning. A node that missed the response or lost power therefore
// repeats the same request. Store.Save clears the pending request.
func Apply(dir string, t ca.Token) (*ecdsa.PrivateKey, error) {
	key, pendingID, err := readPending(dir)
	switch {
	case err == nil && pendingID == t.ID:
		return key, nil
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("read key of pending join request: %s: %w. Delete the file to generate a new key",
			filepath.Join(dir, pendingFile), err)
	}
	if key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
		return nil, fmt.Errorf("generate private key: %w", err)
	}
	raw, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("save key of pending join request: %w", err)
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Headers: map[string]string{tokenHeader: t.ID}, Bytes: raw})
	if err := atomicfile.Write(filepath.Join(dir, pendingFile), text, 0o600); err != nil {
		return nil, fmt.Errorf("save key of pending join request: %w", err)
	}
	return key, nil
}

// readPending returns the private key and token ID of the pending join request in dir.
func readPending(dir string) (key *ecdsa.PrivateKey, tokenID string, err error) {
	raw, err := os.ReadFile(filepath.Join(dir, pendingFile))
	if err != nil {
		return nil, "", err
	}
	b, _ := pem.Decode(raw)
	if b == nil {
		return nil, "", errors.New("no private key found")
	}
	key, err = x509.ParseECPrivateKey(b.Bytes)
	return key, b.Headers[tokenHeader], err
}
