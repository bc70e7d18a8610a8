package httpsig

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	maxHeaderBytes   = 8 << 10 // bytes of a Signature header, which is 1.5 KB for an 8192-bit key
	maxParams        = 16
	maxSignedHeaders = 32       // signed headers
	maxKeyID         = 2000     // PeerTube's limit on IDs
	maxSignatureSize = 8192 / 8 // bytes, for an 8192-bit key
	maxUnixTime      = 1 << 40  // bounds created and expires; far in the future, yet no overflow
)

// Header is a Signature header, draft-cavage-http-signatures-12 section 2.1.
type Header struct {
	KeyID     string
	Algorithm string    // lower case; "" if absent
	Names     []string  // signed headers, lower case, in order; "date" by default (section 2.1.6)
	Created   time.Time // zero if absent
	Expires   time.Time // zero if absent
	Value     []byte    // the signature

	created, expires string // the parameters' original text, which the signature covers
}

// ParseHeader parses a Signature header. It skips a leading "Signature" scheme, as found in an
// Authorization header. Unknown parameters are ignored, and duplicates are an error. All errors
// wrap ErrMalformed.
func ParseHeader(s string) (Header, error) {
	var h Header
	if len(s) > maxHeaderBytes {
		return h, fmt.Errorf("%w: longer than %d bytes", ErrMalformed, maxHeaderBytes)
	}
	s = strings.TrimSpace(s)
	const schemeLen = len("Signature")
	hasScheme := len(s) > schemeLen+1 && strings.EqualFold(s[:schemeLen], "Signature") && (s[schemeLen] == ' ' || s[schemeLen] == '\t')
	if hasScheme {
		s = strings.TrimSpace(s[schemeLen+1:])
	}
	params := make(map[string]string, 6)
	for n := 0; s != ""; n++ {
		if n == maxParams {
			return h, fmt.Errorf("%w: more than %d parameters", ErrMalformed, maxParams)
		}
		name, value, rest, err := cutParameter(s)
		if err != nil {
			return h, err
		}
		if _, duplicate := params[name]; duplicate {
			return h, fmt.Errorf("%w: duplicate parameter %q", ErrMalformed, name)
		}
		params[name], s = value, rest
	}
	return h, h.setParameters(params)
}

// cutParameter parses the first name=value pair of a list.
func cutParameter(s string) (name, value, rest string, err error) {
	name, rest, ok := strings.Cut(s, "=")
	name = strings.TrimSpace(name)
	if !ok || name == "" || strings.ContainsAny(name, " \t\",") {
		return "", "", "", fmt.Errorf("%w: missing parameter name or value", ErrMalformed)
	}
	rest = strings.TrimLeft(rest, " \t")
	if quoted, isQuoted := strings.CutPrefix(rest, `"`); isQuoted {
		value, rest, err = unquote(quoted)
		if err != nil {
			return "", "", "", err
		}
		rest = strings.TrimLeft(rest, " \t")
	} else {
		end := strings.IndexByte(rest, ',')
		if end < 0 {
			end = len(rest)
		}
		value, rest = strings.TrimSpace(rest[:end]), rest[end:]
		if value == "" || strings.ContainsAny(value, " \t\"") {
			return "", "", "", fmt.Errorf("%w: parameter %q has no value", ErrMalformed, name)
		}
	}
	if rest == "" {
		return name, value, "", nil
	}
	rest, ok = strings.CutPrefix(rest, ",")
	if rest = strings.TrimSpace(rest); !ok || rest == "" {
		return "", "", "", fmt.Errorf("%w: expected a comma and another parameter after %q", ErrMalformed, name)
	}
	return name, value, rest, nil
}

// unquote parses a quoted string (RFC 9110 section 5.6.4) after its opening quote.
func unquote(s string) (value, rest string, err error) {
	// If no backslash precedes the closing quote, there is nothing to unescape.
	if end := strings.IndexAny(s, `"\`); end >= 0 && s[end] == '"' {
		return s[:end], s[end+1:], nil
	}
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		switch s[i] {
		case '"':
			return b.String(), s[i+1:], nil
		case '\\':
			i++ // drop the backslash and keep the character after it
			if i == len(s) {
				return "", "", fmt.Errorf("%w: unterminated quoted string", ErrMalformed)
			}
		}
		b.WriteByte(s[i])
	}
	return "", "", fmt.Errorf("%w: unterminated quoted string", ErrMalformed)
}

// setParameters sets h from the known parameters.
func (h *Header) setParameters(params map[string]string) error {
	h.KeyID = params["keyId"]
	if h.KeyID == "" || len(h.KeyID) > maxKeyID {
		return fmt.Errorf("%w: keyId is missing or longer than %d bytes", ErrMalformed, maxKeyID)
	}
	h.Algorithm = strings.ToLower(params["algorithm"])
	names, given := params["headers"]
	if !given {
		names = "date"
	}
	h.Names = strings.Fields(strings.ToLower(names))
	if len(h.Names) == 0 || len(h.Names) > maxSignedHeaders {
		return fmt.Errorf("%w: headers must list 1 to %d names", ErrMalformed, maxSignedHeaders)
	}
	for i, name := range h.Names {
		if slices.Contains(h.Names[:i], name) {
			return fmt.Errorf("%w: duplicate header %q", ErrMalformed, name)
		}
	}
	invalid := fmt.Errorf("%w: signature must be base64 of at most %d bytes", ErrMalformed, maxSignatureSize)
	var err error
	if h.Value, err = base64.StdEncoding.DecodeString(params["signature"]); err != nil {
		return invalid
	}
	if len(h.Value) == 0 || len(h.Value) > maxSignatureSize {
		return invalid
	}
	h.created, h.expires = params["created"], params["expires"]
	const wholeSeconds, allowFraction = false, true
	if h.Created, err = parseUnixTime(h.created, wholeSeconds); err != nil {
		return err
	}
	h.Expires, err = parseUnixTime(h.expires, allowFraction)
	return err
}

// parseUnixTime parses a Unix time. If allowFraction is set, a fractional part is accepted and
// truncated. The "expires" parameter may have a fractional part (section 2.1.5).
func parseUnixTime(s string, allowFraction bool) (time.Time, error) {
	if s == "" {
		return time.Time{}, nil
	}
	whole := s
	before, fraction, _ := strings.Cut(s, ".")
	hasFraction := fraction != "" && strings.Trim(fraction, "0123456789") == ""
	if allowFraction && hasFraction {
		whole = before
	}
	n, err := strconv.ParseInt(whole, 10, 64)
	if err != nil {
		return time.Time{}, fmt.Errorf("%w: invalid Unix timestamp %q", ErrMalformed, s)
	}
	if n < 0 || n > maxUnixTime {
		return time.Time{}, fmt.Errorf("%w: invalid Unix timestamp %q", ErrMalformed, s)
	}
	return time.Unix(n, 0), nil
}
