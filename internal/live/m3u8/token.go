package m3u8

import (
	"bytes"

	"shoal/internal/media"
)

// "The draft" is the HLS specification, draft-pantos-hls-rfc8216bis.

// TokenKey is the query parameter that carries the access token for non-public media. The name is
// PeerTube's.
const TokenKey = media.TokenKey

// MaxTokenLength is the maximum length of a token in bytes. A long playlist repeats it thousands of
// times.
const MaxTokenLength = 512

// IsToken reports whether s can be used as a token without escaping, both in a query (RFC 3986,
// section 3.4) and in a quoted string (the draft, section 4.2).
func IsToken(s string) bool {
	for i := range len(s) {
		if c := s[i]; !isAlphanumeric(c) && c != '-' && c != '.' && c != '_' && c != '~' && c != '%' {
			return false
		}
	}
	return s != "" && len(s) <= MaxTokenLength
}

// AppendToken appends a copy of playlist with the token added to the query of every URI, including
// those in tags' attributes. The URIs must have no fragment, and the token must satisfy IsToken. It
// takes linear time, and handles only the syntax that this package writes.
func AppendToken(dst, playlist []byte, token string) []byte {
	for len(playlist) > 0 {
		line, rest, hasNewline := bytes.Cut(playlist, newline)
		switch {
		case len(line) == 0:
		case line[0] != '#':
			dst = appendURI(dst, line, token)
		case bytes.HasPrefix(line, tagPrefix):
			dst = appendTag(dst, line, token)
		default:
			dst = append(dst, line...)
		}
		if hasNewline {
			dst = append(dst, '\n')
		}
		playlist = rest
	}
	return dst
}

var (
	newline      = []byte("\n")
	tagPrefix    = []byte("#EXT-X-")
	uriAttribute = []byte("URI=")
	serverPrefix = []byte("SERVER-")
)

// appendTag appends a tag, adding the token to its URI attributes. It does not look for attribute
// names inside quoted strings.
func appendTag(dst, line []byte, token string) []byte {
	for {
		open := bytes.IndexByte(line, '"')
		if open < 0 {
			return append(dst, line...)
		}
		n := bytes.IndexByte(line[open+1:], '"')
		if n < 0 {
			return append(dst, line...)
		}
		before, value := line[:open+1], line[open+1:open+1+n]
		dst = append(dst, before...)
		if isURIAttribute(before[:open]) {
			dst = appendURI(dst, value, token)
		} else {
			dst = append(dst, value...)
		}
		dst = append(dst, '"')
		line = line[open+n+2:]
	}
}

// isURIAttribute reports whether the text before a quoted string ends with the attribute name URI
// or SERVER-URI, as in "#EXT-X-MAP:URI=" or ",URI=".
func isURIAttribute(before []byte) bool {
	before, ok := bytes.CutSuffix(before, uriAttribute)
	if !ok {
		return false
	}
	if before = bytes.TrimSuffix(before, serverPrefix); len(before) == 0 {
		return false
	}
	c := before[len(before)-1]
	return c == ':' || c == ','
}

func appendURI(dst, uri []byte, token string) []byte {
	dst = append(dst, uri...)
	separator := byte('?')
	if bytes.IndexByte(uri, '?') >= 0 {
		separator = '&'
	}
	dst = append(dst, separator)
	dst = append(dst, TokenKey...)
	dst = append(dst, '=')
	return append(dst, token...)
}
