package m3u8

import (
	"bytes"
	"strconv"
)

// "The draft" is the HLS specification, draft-pantos-hls-rfc8216bis.

// Pathway is one of several servers that offer the same variants (the draft, section 7).
type Pathway struct {
	ID   string // must satisfy IsPathwayID
	Base string // prefix for the variants' URIs; "" for the playlist's own server
}

// MaxPathwayLength is the maximum length of a pathway ID in bytes.
const MaxPathwayLength = 64

// IsPathwayID reports whether s is a valid pathway ID: letters, digits, dots, dashes and
// underscores (the draft, section 4.4.6.6).
func IsPathwayID(s string) bool {
	for i := range len(s) {
		if c := s[i]; !isAlphanumeric(c) && c != '-' && c != '.' && c != '_' {
			return false
		}
	}
	return s != "" && len(s) <= MaxPathwayLength
}

// AppendSteered appends a multivariant playlist that lists the variants on each pathway. Players
// that support content steering start with the first pathway, and request the steering manifest
// from the given server URI. Other players treat the pathways as redundant streams, in order. There
// must be at least one pathway, and their IDs must differ.
func AppendSteered(dst []byte, serverURI string, pathways []Pathway, variants ...Variant) []byte {
	dst = appendCaptions(appendSteering(dst, serverURI, pathways), variants)
	for i := range pathways {
		for j := range variants {
			dst = variants[j].append(dst, &pathways[i])
		}
	}
	return dst
}

func appendSteering(dst []byte, serverURI string, pathways []Pathway) []byte {
	dst = append(dst, multivariantHead...)
	dst = append(dst, `#EXT-X-CONTENT-STEERING:SERVER-URI="`...)
	dst = append(dst, serverURI...)
	dst = append(dst, '"')
	return append(pathways[0].append(dst), '\n')
}

// append appends the PATHWAY-ID attribute.
func (p *Pathway) append(dst []byte) []byte {
	dst = append(dst, `,PATHWAY-ID="`...)
	dst = append(dst, p.ID...)
	return append(dst, '"')
}

// AppendPathways converts the output of AppendMultivariant, possibly from another node, to the
// format that AppendSteered writes. It appends nothing and returns false for any other text, or if
// a variant's URI is not in the playlist's directory.
func AppendPathways(dst, playlist []byte, serverURI string, pathways []Pathway) ([]byte, bool) {
	body, ok := bytes.CutPrefix(playlist, []byte(multivariantHead))
	// Skip the EXT-X-MEDIA lines, which declare the captions. The variants follow them.
	variants := body
	for bytes.HasPrefix(variants, []byte(mediaTag)) {
		_, variants, _ = bytes.Cut(variants, []byte("\n"))
	}
	// ok is false if the playlist does not start with the header that this package writes.
	if !ok || len(variants) == 0 || !arePlainVariants(variants) {
		return dst, false
	}
	dst = appendSteering(dst, serverURI, pathways)
	dst = append(dst, body[:len(body)-len(variants)]...) // all pathways share the captions
	for i := range pathways {
		dst = pathways[i].appendVariants(dst, variants)
	}
	return dst, true
}

// arePlainVariants reports whether a text consists only of variants that have no pathway yet, and
// whose URIs are file names.
func arePlainVariants(variants []byte) bool {
	for len(variants) > 0 {
		attributes, uri, rest, ok := cutVariant(variants)
		isPlainVariant := bytes.HasPrefix(attributes, []byte(streamInf)) && !bytes.Contains(attributes, []byte("PATHWAY-ID="))
		isFileName := len(uri) > 0 && uri[0] != '#' && !bytes.ContainsAny(uri, "/:")
		if !ok || !isPlainVariant || !isFileName {
			return false
		}
		variants = rest
	}
	return true
}

// appendVariants appends the variants on this pathway. They must satisfy arePlainVariants.
func (p *Pathway) appendVariants(dst, variants []byte) []byte {
	for len(variants) > 0 {
		attributes, uri, rest, _ := cutVariant(variants)
		dst = append(dst, attributes...)
		dst = append(p.append(dst), '\n')
		dst = append(dst, p.Base...)
		dst = append(dst, uri...)
		dst = append(dst, '\n')
		variants = rest
	}
	return dst
}

// cutVariant splits off the two lines of the first entry.
func cutVariant(playlist []byte) (attributes, uri, rest []byte, ok bool) {
	attributes, rest, ok = bytes.Cut(playlist, []byte("\n"))
	if ok {
		uri, rest, ok = bytes.Cut(rest, []byte("\n"))
	}
	return attributes, uri, rest, ok
}

// SteeringManifest is a steering manifest (the draft, section 7.2).
type SteeringManifest struct {
	TTL    int    // seconds until the player reloads the manifest
	Reload string // the URI to reload; must need no JSON escaping
	// Priority lists pathway IDs, best first. Players do not use pathways that are missing from it.
	Priority []string
}

// AppendSteeringManifest appends a steering manifest.
func AppendSteeringManifest(dst []byte, m *SteeringManifest) []byte {
	dst = append(dst, `{"VERSION":1,"TTL":`...)
	dst = strconv.AppendInt(dst, int64(m.TTL), 10)
	dst = append(dst, `,"RELOAD-URI":"`...)
	dst = append(dst, m.Reload...)
	dst = append(dst, `","PATHWAY-PRIORITY":[`...)
	for i, id := range m.Priority {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(dst, '"')
		dst = append(dst, id...)
		dst = append(dst, '"')
	}
	return append(dst, "]}\n"...)
}
