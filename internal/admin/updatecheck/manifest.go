package updatecheck

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"time"
)

const (
	manifestName = "update.json"
	// maxFileBytes limits the manifest and its signature.
	maxFileBytes = 256 << 10
	fetchTimeout = 20 * time.Second
)

var (
	errSignature = errors.New("the manifest is not signed with the key that this build trusts")
	// versionSyntax is the rule of firmware/image/build.sh, with a length that suits an alert.
	versionSyntax = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._+~-]{0,49}$`)
)

// Manifest describes the latest release. deploy/release/manifest.mjs writes it.
type Manifest struct {
	Version   string `json:"version"`
	Changelog string `json:"changelog"` // plain text, followed by that of earlier releases
	// Bundles holds the update bundles by board.
	Bundles map[string]Bundle `json:"bundles"`
}

// Bundle identifies an update bundle.
type Bundle struct {
	SHA256 string `json:"sha256"`
}

// Source is where releases are published.
type Source struct {
	manifest     *url.URL
	certificates []*x509.Certificate
}

// NewSource returns the Source whose manifest is beside the bundles at bundleURL, and is signed for one
// of the PEM certificates in keyring. It returns nil without a URL or a certificate.
func NewSource(bundleURL string, keyring []byte) *Source {
	base, err := url.Parse(bundleURL)
	if err != nil {
		return nil
	}
	if base.Host == "" {
		return nil
	}
	s := &Source{manifest: base.ResolveReference(&url.URL{Path: manifestName})}
	for block, rest := pem.Decode(keyring); block != nil; block, rest = pem.Decode(rest) {
		if certificate, err := x509.ParseCertificate(block.Bytes); err == nil {
			s.certificates = append(s.certificates, certificate)
		}
	}
	if len(s.certificates) == 0 {
		return nil
	}
	return s
}

// Host returns the name of the server that is contacted.
func (s *Source) Host() string { return s.manifest.Host }

// Fetch downloads and verifies the manifest.
func (s *Source) Fetch(ctx context.Context) (*Manifest, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	text, err := get(ctx, s.manifest.String())
	if err != nil {
		return nil, err
	}
	signature, err := get(ctx, s.manifest.String()+".sig")
	if err != nil {
		return nil, err
	}
	isSigner := func(c *x509.Certificate) bool {
		algorithm := x509.ECDSAWithSHA256
		if c.PublicKeyAlgorithm == x509.RSA {
			algorithm = x509.SHA256WithRSA
		}
		return c.CheckSignature(algorithm, text, signature) == nil
	}
	if !slices.ContainsFunc(s.certificates, isSigner) {
		return nil, errSignature
	}
	return parseManifest(text)
}

// get downloads a file of at most maxFileBytes. The request is the same from every installation, so
// that it reveals nothing about this one. Private addresses are allowed, as they are for the
// download of a bundle, because the URL comes from the configuration.
func get(ctx context.Context, address string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	request.Close = true
	request.Header.Set("User-Agent", "Shoal")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s returned status %d", address, response.StatusCode)
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, maxFileBytes+1))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", address, err)
	}
	if len(body) > maxFileBytes {
		return nil, fmt.Errorf("%s is larger than %d KiB", address, maxFileBytes>>10)
	}
	return body, nil
}

func parseManifest(text []byte) (*Manifest, error) {
	var m Manifest
	if err := json.Unmarshal(text, &m); err != nil {
		return nil, fmt.Errorf("decode the manifest: %w", err)
	}
	if !versionSyntax.MatchString(m.Version) {
		return nil, errors.New("the manifest has no valid version")
	}
	return &m, nil
}
