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

// MaxSize bounds a signed document, in bytes. The largest that PeerTube signs, a Video with ten resolutions, has 60 KB.
const MaxSize = 256 << 10

const signatureType = "RsaSignature2017"

// Document is a signed document. It is used by one goroutine at a time.
type Document struct {
	Creator string    // whose key signed it: an actor's URL (PeerTube) or a key's (Mastodon), see httpsig.KeyName
	Created time.Time // when, as the signature says
	Expires time.Time // until when it holds, which the caller has to see to; zero for ever

	options string // the canonical statements about the signature
	value   []byte

	content map[string]any // without the signature; nil once it was hashed
	sum     [sha256.Size]byte
	err     error // why it could not be
}

// dateTime is what created and expires may look like: such a text stands in N-Quads as it is.
var dateTime = regexp.MustCompile(`^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?(Z|[+-]\d\d:\d\d)$`)

// Read takes a document apart, which may come from anybody. It says ErrUnsigned for one without a signature of this type.
func Read(text []byte) (*Document, error) {
	content, err := object(text)
	if err != nil {
		return nil, err
	}
	sig, ok := content["signature"].(map[string]any)
	if !ok || sig["type"] != signatureType {
		return nil, ErrUnsigned
	}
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
	d := &Document{Creator: creator, content: content}
	if d.Created, err = time.Parse(time.RFC3339, created); err != nil || !dateTime.MatchString(created) {
		return nil, fmt.Errorf("%w: invalid signature creation time %.40q", ErrMalformed, created)
	}
	expires, _ := sig["expires"].(string)
	if d.Expires, err = time.Parse(time.RFC3339, expires); sig["expires"] != nil && (err != nil || !dateTime.MatchString(expires)) {
		return nil, fmt.Errorf("%w: invalid signature expiry time %.40q", ErrMalformed, expires)
	}
	if _, _, err := httpsig.KeyName(creator); err != nil || !absolute(creator) {
		return nil, fmt.Errorf("%w: invalid signature creator %.100q", ErrMalformed, creator)
	}
	if d.value, err = base64.StdEncoding.DecodeString(encoded); err != nil || len(d.value) == 0 || len(d.value) > httpsig.MaxBits/8 {
		return nil, fmt.Errorf("%w: signature is not valid base64", ErrMalformed)
	}
	d.options = options(creator, created, expires)
	delete(content, "signature")
	return d, nil
}

// Verify says whether a key made the signature. least is the least number of bits of the key, 0 for httpsig.MinBits. The
// work of making the document canonical is done once, so that another key may be tried.
func (d *Document) Verify(key *rsa.PublicKey, least int) error {
	if err := httpsig.CheckSize(key, least); err != nil {
		return err
	}
	if d.content != nil {
		d.sum, d.err = canonical(d.content)
		d.content = nil
	}
	if d.err != nil {
		return d.err
	}
	sum := signed(d.options, d.sum)
	if rsa.VerifyPKCS1v15(key, crypto.SHA256, sum[:], d.value) != nil {
		return ErrSignature
	}
	return nil
}

// Sign writes a document as JSON with a signature at its end. The document must have a @context (see Context) that defines
// each name in it: PeerTube refuses the copy of a document that has others (its jsonld "safe" mode), and so does Verify.
// creator is the id of the actor's publicKey.
func Sign(doc any, creator string, key *rsa.PrivateKey, now time.Time) ([]byte, error) {
	text, err := marshal(doc)
	if err != nil {
		return nil, fmt.Errorf("sign document: %w", err)
	}
	content, err := object(text)
	if err != nil {
		return nil, fmt.Errorf("sign document: %w", err)
	}
	if _, has := content["signature"]; has {
		return nil, fmt.Errorf("sign document: %w: already signed", ErrMalformed)
	}
	if _, _, err := httpsig.KeyName(creator); err != nil || !absolute(creator) {
		return nil, fmt.Errorf("sign document: invalid creator %q", creator)
	}
	sum, err := canonical(content)
	if err != nil {
		return nil, fmt.Errorf("sign document: %w", err)
	}
	created := now.UTC().Format("2006-01-02T15:04:05.000Z")
	sum = signed(options(creator, created, ""), sum)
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
	out := append(bytes.TrimSuffix(bytes.TrimSpace(text), []byte("}")), `,"signature":`...)
	out = append(out, sig...)
	return append(out, '}'), nil
}

// options writes what is said about a signature as N-Quads, which are canonical as they stand: one node, its statements in order.
// expires, which Mastodon's have, may be "".
func options(creator, created, expires string) string {
	const typed = `"^^<http://www.w3.org/2001/XMLSchema#dateTime> .` + "\n"
	quads := `_:c14n0 <http://purl.org/dc/terms/created> "` + created + typed + `_:c14n0 <http://purl.org/dc/terms/creator> <` + creator + "> .\n"
	if expires != "" {
		quads += `_:c14n0 <https://w3id.org/security#expiration> "` + expires + typed
	}
	return quads
}

// signed is the hash that is signed: of the two hashes' hexadecimal digits.
func signed(options string, content [sha256.Size]byte) [sha256.Size]byte {
	o := sha256.Sum256([]byte(options))
	return sha256.Sum256([]byte(hex.EncodeToString(o[:]) + hex.EncodeToString(content[:])))
}

// object reads a JSON object within the bounds.
func object(text []byte) (map[string]any, error) {
	if len(text) > MaxSize {
		return nil, fmt.Errorf("%w: %d bytes", ErrTooLarge, len(text))
	}
	dec := json.NewDecoder(bytes.NewReader(text))
	var content map[string]any
	if err := dec.Decode(&content); err != nil || content == nil {
		return nil, fmt.Errorf("%w: not a JSON object", ErrMalformed)
	}
	if _, err := dec.Token(); err != io.EOF {
		return nil, fmt.Errorf("%w: trailing data after the object", ErrMalformed)
	}
	return content, nil
}

// marshal is json.Marshal without escapes for HTML, which other writers do not make.
func marshal(v any) ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), nil
}
