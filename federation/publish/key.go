package publish

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"

	"shoal/federation/activitypub"
	"shoal/federation/httpsig"
	"shoal/federation/internal/keypem"
	"shoal/internal/catalog"
)

const (
	// keyName is the key's name among the catalog's secrets.
	keyName = catalog.SigningKeyName
	// keyBits is a key size that all versions of PeerTube and Mastodon accept.
	keyBits = 2048
)

// Key returns the key with which all local actors sign. The first call in the cluster generates the
// key. That call needs a quorum, and takes a second or two on a Raspberry Pi-class board.
func (p *Publisher) Key(ctx context.Context) (*rsa.PrivateKey, error) {
	select {
	case p.keyLock <- struct{}{}:
		defer func() { <-p.keyLock }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	text, err := p.store.Secret(ctx, keyName, newKey)
	if err != nil {
		return nil, fmt.Errorf("load instance key: %w", err)
	}
	// Reuse the parsed key unless an administrator has replaced the stored key.
	if text == p.keyText {
		return p.key, nil
	}
	key, err := keypem.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("parse instance key: %w", err)
	}
	p.key, p.keyText = key, text
	return key, nil
}

// Sign signs a request as the local actor with the given URL.
func (p *Publisher) Sign(r *http.Request, body []byte, actor string) error {
	key, err := p.Key(r.Context())
	if err != nil {
		return err
	}
	return httpsig.Sign(r, body, activitypub.KeyID(actor), key, p.now())
}

// newKey generates a PEM-encoded key. It panics on failure, which can only be a bug, so that no
// invalid key is stored.
func newKey() string {
	key, err := rsa.GenerateKey(rand.Reader, keyBits)
	if err != nil {
		panic("publish: generate key: " + err.Error())
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		panic("publish: encode key: " + err.Error())
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: keypem.BlockType, Bytes: der}))
}

func isNotFound(err error) bool { return errors.Is(err, catalog.ErrNotFound) }
