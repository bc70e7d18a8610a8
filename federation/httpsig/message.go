package httpsig

import (
	"crypto"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/dunglas/httpsfv"
)

// This file verifies HTTP Message Signatures (RFC 9421), the successor of the draft that the rest of
// the package implements. Only RSA is supported, because that is the type of an actor's key.

// The algorithms of RFC 9421, section 3.3.
const (
	algorithmPKCS = "rsa-v1_5-sha256"
	algorithmPSS  = "rsa-pss-sha512"
)

// messageSignature is one signature of a request.
type messageSignature struct {
	keyID      string
	algorithm  string // "" if the signer has not named it
	created    time.Time
	expires    time.Time // zero if absent
	components []string  // names of the signed headers, and of derived values such as "@method"
	parameters string    // the value of the component "@signature-params"
	value      []byte
}

// parseMessageSignature parses the first signature that the Signature-Input header describes.
func parseMessageSignature(header http.Header) (*messageSignature, error) {
	inputs, err := parseDictionary(header, "Signature-Input")
	if err != nil {
		return nil, err
	}
	values, err := parseDictionary(header, "Signature")
	if err != nil {
		return nil, err
	}
	label := inputs.Names()[0]
	member, _ := inputs.Get(label)
	input, ok := member.(httpsfv.InnerList)
	if !ok || len(input.Items) > maxSignedHeaders {
		return nil, fmt.Errorf("%w: Signature-Input must list at most %d components", ErrMalformed, maxSignedHeaders)
	}
	s := &messageSignature{
		keyID:     parameter[string](input, "keyid"),
		algorithm: parameter[string](input, "alg"),
		created:   timeParameter(input, "created"),
		expires:   timeParameter(input, "expires"),
		value:     byteSequence(values, label),
	}
	if s.keyID == "" || len(s.keyID) > maxKeyID || len(s.value) == 0 {
		return nil, fmt.Errorf("%w: the keyid or the signature is missing or too long", ErrMalformed)
	}
	for _, item := range input.Items {
		name, ok := item.Value.(string)
		if !ok || slices.Contains(s.components, name) {
			return nil, fmt.Errorf("%w: a component is repeated or is not a string", ErrMalformed)
		}
		if len(item.Params.Names()) > 0 {
			return nil, fmt.Errorf("%w: parameters of components are not supported", ErrUnsigned)
		}
		s.components = append(s.components, name)
	}
	s.parameters, err = httpsfv.Marshal(httpsfv.List{input})
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return s, nil
}

// parseDictionary parses a header that is a structured dictionary (RFC 8941), and is not empty.
func parseDictionary(header http.Header, name string) (*httpsfv.Dictionary, error) {
	text := strings.Join(header.Values(name), ",")
	if text == "" {
		return nil, fmt.Errorf("%w: missing %s header", ErrUnsigned, name)
	}
	if len(text) > maxHeaderBytes {
		return nil, fmt.Errorf("%w: %s is longer than %d bytes", ErrMalformed, name, maxHeaderBytes)
	}
	dictionary, err := httpsfv.UnmarshalDictionary([]string{text})
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrMalformed, name, err)
	}
	if len(dictionary.Names()) == 0 {
		return nil, fmt.Errorf("%w: %s is empty", ErrMalformed, name)
	}
	return dictionary, nil
}

// parameter returns a parameter of the given type, or the zero value.
func parameter[T any](list httpsfv.InnerList, name string) T {
	value, _ := list.Params.Get(name)
	typed, _ := value.(T)
	return typed
}

func timeParameter(list httpsfv.InnerList, name string) time.Time {
	seconds := parameter[int64](list, name)
	if seconds == 0 {
		return time.Time{}
	}
	return time.Unix(seconds, 0)
}

// byteSequence returns a dictionary's member, or nil unless it is a byte sequence.
func byteSequence(dictionary *httpsfv.Dictionary, name string) []byte {
	member, _ := dictionary.Get(name)
	item, _ := member.(httpsfv.Item)
	value, _ := item.Value.([]byte)
	return value
}

// check checks the algorithm, the covered components, the times and the digest.
func (s *messageSignature) check(r *http.Request, body []byte, now time.Time) error {
	covers := func(name string) bool { return slices.Contains(s.components, name) }
	coversHost := covers("@authority") || covers("host")
	coversPath := covers("@path") || covers("@request-target")
	coversTarget := covers("@target-uri") || coversHost && coversPath
	switch {
	case s.algorithm != "" && s.algorithm != algorithmPKCS && s.algorithm != algorithmPSS:
		// Status maps ErrUnsigned to 401 and ErrAlgorithm to 400. A sender tries another kind of
		// signature only after a 401.
		return fmt.Errorf("%w: the algorithm must be %s or %s", ErrUnsigned, algorithmPKCS, algorithmPSS)
	case !covers("@method") || !coversTarget:
		return fmt.Errorf("%w: the signature does not cover the method and the target", ErrUnsigned)
	case carriesBody(r) && !covers("content-digest"):
		return fmt.Errorf("%w: the signature does not cover content-digest", ErrUnsigned)
	case s.created.IsZero():
		return fmt.Errorf("%w: the signature has no time of creation", ErrUnsigned)
	case now.Sub(s.created).Abs() > Skew:
		return fmt.Errorf("%w: %s", ErrSkew, s.created.UTC().Format(time.RFC3339))
	case !s.expires.IsZero() && now.After(s.expires):
		return fmt.Errorf("%w: expired at %s", ErrSkew, s.expires.UTC().Format(time.RFC3339))
	case covers("content-digest"):
		return checkContentDigest(r.Header, body)
	}
	return nil
}

// checkContentDigest verifies a Content-Digest header (RFC 9530). It must have a SHA-256 or a SHA-512
// value, and both must match if it has both.
func checkContentDigest(header http.Header, body []byte) error {
	digests, err := parseDictionary(header, "Content-Digest")
	if err != nil {
		return err
	}
	sum256, sum512 := sha256.Sum256(body), sha512.Sum512(body)
	found := false
	for name, want := range map[string][]byte{"sha-256": sum256[:], "sha-512": sum512[:]} {
		got := byteSequence(digests, name)
		if got != nil && subtle.ConstantTimeCompare(got, want) != 1 {
			return ErrDigest
		}
		found = found || got != nil
	}
	if !found {
		return fmt.Errorf("%w: Content-Digest has neither a SHA-256 nor a SHA-512 value", ErrUnsigned)
	}
	return nil
}

// bases returns the texts that the sender may have signed, which section 2.5 calls signature bases.
// There is one for each scheme, because a proxy may have ended the sender's TLS connection.
func (s *messageSignature) bases(r *http.Request) ([]string, error) {
	var all []string
	for _, scheme := range []string{"https", "http"} {
		var base strings.Builder
		for _, name := range s.components {
			value, ok := component(r, scheme, name)
			if !ok {
				return nil, fmt.Errorf("%w: signed component %.40q is missing or not supported", ErrUnsigned, name)
			}
			fmt.Fprintf(&base, "%q: %s\n", name, value)
		}
		base.WriteString(`"@signature-params": ` + s.parameters)
		all = append(all, base.String())
	}
	return slices.Compact(all), nil
}

// component returns the value of a header (section 2.1) or of a derived component (section 2.2).
func component(r *http.Request, scheme, name string) (string, bool) {
	target := requestTarget(r)
	path, query, _ := strings.Cut(target, "?")
	switch name {
	case "@method":
		return method(r), true
	case "@target-uri":
		return scheme + "://" + r.Host + target, true
	case "@authority":
		return strings.ToLower(r.Host), true
	case "@scheme":
		return scheme, true
	case "@request-target":
		return target, true
	case "@path":
		return path, true
	case "@query":
		return "?" + query, true
	case "host":
		return r.Host, true // net/http removes Host from the headers
	}
	values := r.Header.Values(name) // net/http has trimmed them
	return strings.Join(values, ", "), len(values) > 0
}

// verifies reports whether key has made the signature over the base. If the signer has named no
// algorithm, it tries both.
func (s *messageSignature) verifies(key *rsa.PublicKey, base string) bool {
	sum256, sum512 := sha256.Sum256([]byte(base)), sha512.Sum512([]byte(base))
	mayBePKCS, mayBePSS := s.algorithm != algorithmPSS, s.algorithm != algorithmPKCS
	if mayBePKCS && rsa.VerifyPKCS1v15(key, crypto.SHA256, sum256[:], s.value) == nil {
		return true
	}
	return mayBePSS && rsa.VerifyPSS(key, crypto.SHA512, sum512[:], s.value, nil) == nil
}

// prepareMessage checks everything about an RFC 9421 signature that needs no key.
func (v *Verifier) prepareMessage(r *http.Request, body []byte) (claim, error) {
	s, err := parseMessageSignature(r.Header)
	if err != nil {
		return claim{}, err
	}
	if err := v.checkHost(r); err != nil {
		return claim{}, err
	}
	if err := s.check(r, body, v.Now()); err != nil {
		return claim{}, err
	}
	bases, err := s.bases(r)
	if err != nil {
		return claim{}, err
	}
	verifies := func(key *rsa.PublicKey) bool {
		return slices.ContainsFunc(bases, func(base string) bool { return s.verifies(key, base) })
	}
	return claim{keyID: s.keyID, verifies: verifies}, nil
}
