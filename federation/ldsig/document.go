package ldsig

import (
	"bytes"
	"crypto"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"time"

	"shoal/federation/httpsig"
)

// MaxSize limits the size of a signed document in bytes. The largest document that PeerTube signs,
// a Video with ten resolutions, is 60 KB.
const MaxSize = 256 << 10

const signatureType = "RsaSignature2017"

// Document is a signed document. It is not safe for concurrent use.
type Document struct {
	Creator string    // actor URL (PeerTube) or key URL (Mastodon); see httpsig.KeyName
	Created time.Time // as claimed by the signature
	Expires time.Time // zero for never; the caller must check it

	options   string // the signature's creator and times, as signed; see optionsQuads
	signature []byte

	content     map[string]any // without the signature; nil once hashed
	contentHash [sha256.Size]byte
	err         error // canonicalization error
}

// dateTimePattern matches the allowed forms of created and expires, which are copied into N-Quads
// unescaped.
var dateTimePattern = regexp.MustCompile(`^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?(Z|[+-]\d\d:\d\d)$`)

// Read parses an untrusted signed document. It returns ErrUnsigned if there is no RsaSignature2017
// signature.
func Read(text []byte) (*Document, error) {
	content, err := parseObject(text)
	if err != nil {
		return nil, err
	}
	sig, ok := content["signature"].(map[string]any)
	if !ok || sig["type"] != signatureType {
		return nil, ErrUnsigned
	}
	d, err := parseSignatureObject(sig)
	if err != nil {
		return nil, err
	}
	delete(content, "signature")
	d.content = content
	return d, nil
}

// parseSignatureObject parses the value of "signature", and returns a Document without content.
func parseSignatureObject(sig map[string]any) (*Document, error) {
	for key := range sig {
		switch key {
		case "type", "id", "creator", "created", "expires", "signatureValue":
		default:
			return nil, fmt.Errorf("%w: unexpected signature field %.40q", ErrMalformed, key)
		}
	}
	creator, _ := sig["creator"].(string)
	created, _ := sig["created"].(string)
	encoded, _ := sig["signatureValue"].(string)
	d := &Document{Creator: creator}
	var valid bool
	if d.Created, valid = parseDateTime(created); !valid {
		return nil, fmt.Errorf("%w: invalid signature creation time %.40q", ErrMalformed, created)
	}
	expires, _ := sig["expires"].(string)
	d.Expires, valid = parseDateTime(expires)
	if sig["expires"] != nil && !valid {
		return nil, fmt.Errorf("%w: invalid signature expiry time %.40q", ErrMalformed, expires)
	}
	if !isValidCreator(creator) {
		return nil, fmt.Errorf("%w: invalid signature creator %.100q", ErrMalformed, creator)
	}
	var err error
	d.signature, err = base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		return nil, fmt.Errorf("%w: signature is not valid base64", ErrMalformed)
	}
	if len(d.signature) == 0 || len(d.signature) > httpsig.MaxBits/8 {
		return nil, fmt.Errorf("%w: signature is not valid base64", ErrMalformed)
	}
	d.options = optionsQuads(creator, created, expires)
	return d, nil
}

// parseDateTime parses a signature's creation or expiry time, and reports whether it is valid.
func parseDateTime(text string) (time.Time, bool) {
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return time.Time{}, false
	}
	return t, dateTimePattern.MatchString(text)
}

// isValidCreator reports whether creator is both a key ID and an absolute IRI.
func isValidCreator(creator string) bool {
	if _, _, err := httpsig.KeyName(creator); err != nil {
		return false
	}
	return isAbsoluteIRI(creator)
}

// Verify checks the signature against key. minBits is the minimum key size in bits, or 0 for
// httpsig.MinBits. The canonical hash is cached, so trying another key is cheap.
func (d *Document) Verify(key *rsa.PublicKey, minBits int) error {
	if err := httpsig.CheckSize(key, minBits); err != nil {
		return err
	}
	if d.content != nil {
		d.contentHash, d.err = canonicalHash(d.content)
		d.content = nil
	}
	if d.err != nil {
		return d.err
	}
	sum := hashToSign(d.options, d.contentHash)
	if rsa.VerifyPKCS1v15(key, crypto.SHA256, sum[:], d.signature) != nil {
		return ErrSignature
	}
	return nil
}

// Sign encodes doc as JSON and appends a signature. Its @context (see Context) must define every
// term. Otherwise both Verify and PeerTube (in jsonld "safe" mode) would reject it. The creator
// argument is the ID of the actor's publicKey.
func Sign(doc any, creator string, key *rsa.PrivateKey, now time.Time) ([]byte, error) {
	text, err := marshal(doc)
	if err != nil {
		return nil, fmt.Errorf("sign document: %w", err)
	}
	content, err := parseObject(text)
	if err != nil {
		return nil, fmt.Errorf("sign document: %w", err)
	}
	if _, found := content["signature"]; found {
		return nil, fmt.Errorf("sign document: %w: already signed", ErrMalformed)
	}
	if !isValidCreator(creator) {
		return nil, fmt.Errorf("sign document: invalid creator %q", creator)
	}
	contentHash, err := canonicalHash(content)
	if err != nil {
		return nil, fmt.Errorf("sign document: %w", err)
	}
	created := now.UTC().Format("2006-01-02T15:04:05.000Z")
	const noExpiry = ""
	sum := hashToSign(optionsQuads(creator, created, noExpiry), contentHash)
	value, err := rsa.SignPKCS1v15(nil, key, crypto.SHA256, sum[:])
	if err != nil {
		return nil, fmt.Errorf("sign document for %s: %w", creator, err)
	}
	sig, err := marshal(struct {
		Type    string `json:"type"`
		Creator string `json:"creator"`
		Created string `json:"created"`
		Value   string `json:"signatureValue"`
	}{signatureType, creator, created, base64.StdEncoding.EncodeToString(value)})
	if err != nil {
		return nil, fmt.Errorf("sign document: %w", err)
	}
	// Insert the signature before the closing brace of the encoded document.
	out := append(bytes.TrimSuffix(bytes.TrimSpace(text), []byte("}")), `,"signature":`...)
	out = append(out, sig...)
	return append(out, '}'), nil
}

// optionsQuads returns a signature's options, which are its creator and times, in the form that is
// hashed. That form is N-Quads: one line per statement, with a subject, a property and a value. The
// result is already canonical, because the lines are sorted and their only subject has the
// canonical name _:c14n0. The expiry time may be "", because only Mastodon sets it.
func optionsQuads(creator, created, expires string) string {
	const dateTimeSuffix = `"^^<http://www.w3.org/2001/XMLSchema#dateTime> .` + "\n"
	quads := `_:c14n0 <http://purl.org/dc/terms/created> "` + created + dateTimeSuffix +
		`_:c14n0 <http://purl.org/dc/terms/creator> <` + creator + "> .\n"
	if expires != "" {
		quads += `_:c14n0 <https://w3id.org/security#expiration> "` + expires + dateTimeSuffix
	}
	return quads
}

// hashToSign returns the hash to sign: the SHA-256 of the hex-encoded options and content hashes.
func hashToSign(options string, content [sha256.Size]byte) [sha256.Size]byte {
	optionsHash := sha256.Sum256([]byte(options))
	return sha256.Sum256([]byte(hex.EncodeToString(optionsHash[:]) + hex.EncodeToString(content[:])))
}

// parseObject parses a JSON object of at most MaxSize bytes.
func parseObject(text []byte) (map[string]any, error) {
	if len(text) > MaxSize {
		return nil, fmt.Errorf("%w: %d bytes", ErrTooLarge, len(text))
	}
	dec := json.NewDecoder(bytes.NewReader(text))
	var content map[string]any
	err := dec.Decode(&content)
	if err != nil {
		return nil, fmt.Errorf("%w: not a JSON object", ErrMalformed)
	}
	if content == nil {
		return nil, fmt.Errorf("%w: not a JSON object", ErrMalformed)
	}
	if _, err := dec.Token(); err != io.EOF {
		return nil, fmt.Errorf("%w: trailing data after the object", ErrMalformed)
	}
	return content, nil
}

// marshal is json.Marshal without HTML escaping, to match other implementations.
func marshal(v any) ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), nil
}
