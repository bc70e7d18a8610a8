package httpd

import (
	"bytes"
	"strings"
)

// plainRequest is the parsed head (request line and header fields) of a request that is simple
// enough for the fast path. parseHead lists the conditions.
type plainRequest struct {
	Head
	close        bool // the client sent "Connection: close"
	forwardedFor string
}

// parseHead parses b, a request head including its final empty line. It returns true only for a
// plain GET or HEAD whose path starts with prefix. A request is not plain if it has a body, an
// Upgrade or Expect header, a repeated or folded field, a path that needs decoding, or a version
// other than HTTP/1.1. Those requests, and invalid ones, are left to net/http.
func parseHead(b []byte, prefix string) (r plainRequest, plain bool) {
	head := string(b) // the only copy; all fields are substrings of it
	line, rest, _ := strings.Cut(head, "\r\n")
	method, line, _ := strings.Cut(line, " ")
	target, version, _ := strings.Cut(line, " ")
	isGetOrHead := method == "GET" || method == "HEAD"
	if !isGetOrHead || version != "HTTP/1.1" || !strings.HasPrefix(target, prefix) {
		return r, false
	}
	r.Method = method
	r.Path, r.Query, _ = strings.Cut(target, "?")
	if !isPlainTarget(target) {
		return r, false
	}
	var seen seenFields
	for rest != "" {
		line, rest, _ = strings.Cut(rest, "\r\n")
		if line == "" {
			break
		}
		name, value, ok := strings.Cut(line, ":")
		if !ok || !isToken(name) || !isText(value) {
			return r, false
		}
		value = strings.Trim(value, " \t")
		// Note any credentials, cookies or signs of a proxy in this field.
		r.Sender.readField(name, value)
		if !r.addField(name, value, &seen) {
			return r, false
		}
	}
	// The fast path does not evaluate If-Range. Ignoring the range, and so sending the whole
	// response, is always correct.
	if seen.ifRange {
		r.Range = ""
	}
	return r, seen.host
}

// isPlainTarget reports whether a request target is printable ASCII without an escape or a
// fragment.
func isPlainTarget(target string) bool {
	for i := range len(target) {
		if c := target[i]; c <= ' ' || c >= 0x7f || c == '%' || c == '#' {
			return false
		}
	}
	return true
}

// seenFields records the header fields whose presence matters, although their values are not kept.
type seenFields struct{ host, ifRange bool }

// addField stores a header field if the fast path needs it. It returns false if the field means
// that the request is not plain.
func (r *plainRequest) addField(name, value string, seen *seenFields) (plain bool) {
	switch len(name) { // few fields matter, and the length rules out most
	case len("Host"):
		if strings.EqualFold(name, "Host") {
			if seen.host || !IsHost(value) {
				return false
			}
			seen.host = true
		}
	case len("Range"):
		if strings.EqualFold(name, "Range") {
			return storeOnce(&r.Range, value)
		}
	case len("Expect"):
		if strings.EqualFold(name, "Expect") {
			return false
		}
	case len("Upgrade"): // Trailer has the same length
		if strings.EqualFold(name, "Upgrade") || strings.EqualFold(name, "Trailer") {
			return false
		}
	case len("If-Range"):
		if strings.EqualFold(name, "If-Range") {
			seen.ifRange = true
		}
	case len("Connection"):
		if strings.EqualFold(name, "Connection") {
			if strings.EqualFold(value, "close") {
				r.close = true
				return true
			}
			return strings.EqualFold(value, "keep-alive")
		}
	case len("Content-Length"):
		if strings.EqualFold(name, "Content-Length") {
			return false
		}
	case len("Accept-Encoding"): // X-Forwarded-For has the same length
		if strings.EqualFold(name, "Accept-Encoding") {
			return storeOnce(&r.AcceptEncoding, value)
		}
		if strings.EqualFold(name, "X-Forwarded-For") {
			return storeOnce(&r.forwardedFor, value)
		}
	case len("Transfer-Encoding"):
		if strings.EqualFold(name, "Transfer-Encoding") {
			return false
		}
	}
	return true
}

// storeOnce stores a header field's value. It returns false if the field is repeated.
func storeOnce(field *string, value string) bool {
	if *field != "" {
		return false
	}
	*field = value
	return true
}

// headLength returns the length of the request head at the start of b, including its empty line, or
// 0 if it is incomplete. The second argument is the number of bytes that an earlier call has
// scanned. A bare line feed also ends a line, because net/http accepts that form. parseHead then
// rejects such a request, so that it goes to net/http.
func headLength(b []byte, scanned int) int {
	// Go back two bytes, because the earlier call may have stopped inside the final "\n\r\n".
	for i := max(0, scanned-2); ; i++ {
		n := bytes.IndexByte(b[i:], '\n')
		if n < 0 {
			return 0
		}
		i += n
		rest := b[i+1:]
		if len(rest) > 0 && rest[0] == '\r' {
			rest = rest[1:]
		}
		if len(rest) > 0 && rest[0] == '\n' {
			return len(b) - len(rest) + 1
		}
	}
}

// maxHostLength is the maximum length of a DNS name (RFC 1035, section 2.3.4).
const maxHostLength = 255

// IsHost reports whether s, such as a Host header, has only the characters of a host and port, so
// that it is safe to put in a URL (RFC 9112, section 3.2). It rejects some rare characters that are
// valid in names.
func IsHost(s string) bool {
	for i := range len(s) {
		c := s[i]
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		case strings.IndexByte(".-_:[]", c) >= 0:
		default:
			return false
		}
	}
	return s != "" && len(s) <= maxHostLength
}

// isToken reports whether s is a valid field name (RFC 9110, section 5.6.2).
func isToken(s string) bool {
	for i := range len(s) {
		c := s[i]
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		case strings.IndexByte("!#$%&'*+-.^_`|~", c) >= 0:
		default:
			return false
		}
	}
	return s != ""
}

// isText reports whether a field value is free of control characters (RFC 9110, section 5.5).
func isText(s string) bool {
	for i := range len(s) {
		if c := s[i]; c < ' ' && c != '\t' || c == 0x7f {
			return false
		}
	}
	return true
}
