package m3u8

import (
	"bytes"
	"strconv"
)

// Pathway is one of several places that have the same variants (the draft, section 7).
type Pathway struct {
	ID   string // by IsPathway
	Base string // put before the variants' URIs; "" for the place of the playlist itself
}

// MaxPathway is the most bytes that a pathway's name may have.
const MaxPathway = 64

// IsPathway says whether a text may name a pathway (the draft, section 4.4.6.6: letters, digits, dot, dash, underscore).
func IsPathway(s string) bool {
	for i := range len(s) {
		if c := s[i]; !isAlphanumeric(c) && c != '-' && c != '.' && c != '_' {
			return false
		}
	}
	return s != "" && len(s) <= MaxPathway
}

// AppendSteered appends a multivariant playlist whose variants are at several places. Players that know content steering
// start with the first pathway and ask at server, a URI, which to take; to others the places are redundant streams in the
// given order. The pathways have different IDs; there is at least one.
func AppendSteered(dst []byte, server string, pathways []Pathway, variants ...Variant) []byte {
	dst = appendSteering(dst, server, pathways)
	for i := range pathways {
		for j := range variants {
			dst = variants[j].append(dst, &pathways[i])
		}
	}
	return dst
}

func appendSteering(dst []byte, server string, pathways []Pathway) []byte {
	dst = append(dst, multivariantHead...)
	dst = append(dst, `#EXT-X-CONTENT-STEERING:SERVER-URI="`...)
	dst = append(dst, server...)
	dst = append(dst, '"')
	return append(pathways[0].append(dst), '\n')
}

// append appends the attribute that names the pathway.
func (p *Pathway) append(dst []byte) []byte {
	dst = append(dst, `,PATHWAY-ID="`...)
	dst = append(dst, p.ID...)
	return append(dst, '"')
}

// AppendPathways appends a multivariant playlist that AppendMultivariant has written, here or on another node, as AppendSteered
// would have. Any other text is refused, and so is one whose variants are not beside it: then nothing is appended.
func AppendPathways(dst, playlist []byte, server string, pathways []Pathway) ([]byte, bool) {
	variants, ok := bytes.CutPrefix(playlist, []byte(multivariantHead))
	if !ok || len(variants) == 0 {
		return dst, false
	}
	for rest := variants; len(rest) > 0; {
		var attributes, uri []byte
		if attributes, uri, rest, ok = cutVariant(rest); !ok || !bytes.HasPrefix(attributes, []byte(streamInf)) ||
			bytes.Contains(attributes, []byte("PATHWAY-ID=")) || len(uri) == 0 || uri[0] == '#' || bytes.ContainsAny(uri, "/:") {
			return dst, false
		}
	}
	dst = appendSteering(dst, server, pathways)
	for i := range pathways {
		for rest := variants; len(rest) > 0; {
			var attributes, uri []byte
			attributes, uri, rest, _ = cutVariant(rest)
			dst = append(pathways[i].append(append(dst, attributes...)), '\n')
			dst = append(dst, pathways[i].Base...)
			dst = append(append(dst, uri...), '\n')
		}
	}
	return dst, true
}

// cutVariant takes the two lines of the first entry.
func cutVariant(playlist []byte) (attributes, uri, rest []byte, ok bool) {
	attributes, rest, ok = bytes.Cut(playlist, []byte("\n"))
	if ok {
		uri, rest, ok = bytes.Cut(rest, []byte("\n"))
	}
	return attributes, uri, rest, ok
}

// Manifest is a steering manifest (the draft, section 7.2).
type Manifest struct {
	TTL    int    // seconds until a player asks again
	Reload string // the URI that it asks then: without what JSON must escape
	// Priority are pathways by IsPathway, the best first. Those that are not named are not taken.
	Priority []string
}

// AppendManifest appends a steering manifest.
func AppendManifest(dst []byte, m *Manifest) []byte {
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
