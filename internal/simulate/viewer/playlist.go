package viewer

import (
	"strconv"
	"strings"
	"time"
)

// part is one file to download. It is a partial segment, or a whole segment if the playlist does
// not list that segment's parts.
type part struct {
	segment     uint64 // media sequence number
	number      int    // index within the segment, or wholeSegment
	uri         string
	duration    time.Duration
	independent bool // it can be decoded without earlier parts
}

// wholeSegment is the part number of a complete segment.
const wholeSegment = -1

// after reports whether p comes after q.
// A whole segment includes all of its parts, so none of them comes after it.
func (p part) after(q part) bool {
	return p.segment > q.segment || p.segment == q.segment && q.number != wholeSegment && p.number > q.number
}

// playlist holds the fields of a media playlist (RFC 8216bis) that a viewer needs. Its strings
// alias the parsed text.
type playlist struct {
	partTarget time.Duration
	holdBack   time.Duration // PART-HOLD-BACK
	canBlock   bool
	canSkip    bool
	ended      bool
	initURI    string // of the last EXT-X-MAP; empty if a delta update omits it
	parts      []part // in order; parts where they are listed, whole segments elsewhere
	hint       string // URI of the next part (EXT-X-PRELOAD-HINT)

	// The position for the next blocking reload.
	nextSegment uint64
	nextPart    int
}

// length returns the total duration of the listed parts.
func (p *playlist) length() (sum time.Duration) {
	for _, q := range p.parts {
		sum += q.duration
	}
	return sum
}

// parse parses a media playlist. It skips unknown tags and does not validate. To save allocations,
// it overwrites reuse with the new parts.
func parse(text string, reuse []part) playlist {
	// While parsing, p.nextSegment is the number of the segment whose lines are being read.
	p := playlist{parts: reuse[:0]}
	var duration time.Duration // of the current segment
	var partCount int          // of the current segment
	for text != "" {
		var line string
		line, text, _ = strings.Cut(text, "\n")
		line = strings.TrimRight(line, "\r ")
		if line == "" {
			continue
		}
		if line[0] != '#' {
			// This line is a segment's URI. List the whole segment only if its parts were not
			// listed.
			if partCount == 0 {
				p.parts = append(p.parts, part{
					segment: p.nextSegment, number: wholeSegment, uri: line, duration: duration, independent: true,
				})
			}
			p.nextSegment++
			partCount = 0
			continue
		}
		tag, value, _ := strings.Cut(line, ":")
		switch tag {
		case "#EXTINF":
			value, _, _ = strings.Cut(value, ",")
			duration = parseSeconds(value)
		case "#EXT-X-PART":
			p.parts = append(p.parts, part{
				segment: p.nextSegment, number: partCount, uri: attribute(value, "URI"),
				duration: parseSeconds(attribute(value, "DURATION")), independent: attribute(value, "INDEPENDENT") == "YES",
			})
			partCount++
		case "#EXT-X-MEDIA-SEQUENCE":
			p.nextSegment, _ = strconv.ParseUint(value, 10, 64)
		case "#EXT-X-SKIP":
			n, _ := strconv.ParseUint(attribute(value, "SKIPPED-SEGMENTS"), 10, 64)
			p.nextSegment += n
		case "#EXT-X-PART-INF":
			p.partTarget = parseSeconds(attribute(value, "PART-TARGET"))
		case "#EXT-X-SERVER-CONTROL":
			p.canBlock = attribute(value, "CAN-BLOCK-RELOAD") == "YES"
			p.canSkip = attribute(value, "CAN-SKIP-UNTIL") != ""
			p.holdBack = parseSeconds(attribute(value, "PART-HOLD-BACK"))
		case "#EXT-X-MAP":
			p.initURI = attribute(value, "URI")
		case "#EXT-X-PRELOAD-HINT":
			if attribute(value, "TYPE") == "PART" {
				p.hint = attribute(value, "URI")
			}
		case "#EXT-X-ENDLIST":
			p.ended = true
		}
	}
	p.nextPart = partCount
	return p
}

// attribute returns the value of an attribute without its quotes, empty if there is none.
func attribute(list, name string) string {
	for list != "" {
		key, rest, ok := strings.Cut(list, "=")
		if !ok {
			return ""
		}
		var value string
		if strings.HasPrefix(rest, `"`) {
			value, rest, _ = strings.Cut(rest[1:], `"`)
			rest = strings.TrimPrefix(rest, ",")
		} else {
			value, rest, _ = strings.Cut(rest, ",")
		}
		if strings.TrimSpace(key) == name {
			return value
		}
		list = rest
	}
	return ""
}

func parseSeconds(s string) time.Duration {
	f, _ := strconv.ParseFloat(s, 64)
	return time.Duration(f * float64(time.Second))
}

// firstVariant returns the URI of a multivariant playlist's first variant, or "" for any other
// text.
func firstVariant(text string) string {
	afterStreamInf := false
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		switch {
		case strings.HasPrefix(line, "#EXT-X-STREAM-INF:"):
			afterStreamInf = true
		case afterStreamInf && line != "" && line[0] != '#':
			return line
		}
	}
	return ""
}

// resolve converts a URI from the playlist at base to a request target. It does not support
// absolute URLs, because everything must come from the measured node.
func resolve(base, uri string) string {
	if strings.HasPrefix(uri, "/") {
		return uri
	}
	path, _, _ := strings.Cut(base, "?")
	return path[:strings.LastIndexByte(path, '/')+1] + uri
}
