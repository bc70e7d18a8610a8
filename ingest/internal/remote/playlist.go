package remote

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// keptSegments is how many of a playlist's last segments are kept, at least.
	keptSegments       = 256
	maxSegmentDuration = time.Minute
)

// resource is a file, or a byte range of it if length is not 0.
type resource struct {
	uri            string
	offset, length int64
}

// segment is an entry of a media playlist.
type segment struct {
	resource
	sequence      int64
	duration      time.Duration
	init          resource // EXT-X-MAP
	date, title   string
	discontinuity bool
	gap           bool
}

// playlist is an HLS media playlist (RFC 8216, section 4.3). Low-latency parts are ignored.
type playlist struct {
	target   time.Duration
	segments []segment
	ended    bool
}

// tail returns the last segment, if there is one.
func (p playlist) tail() segment {
	if len(p.segments) == 0 {
		return segment{}
	}
	return p.segments[len(p.segments)-1]
}

func parsePlaylist(text string) (p playlist, err error) {
	switch {
	case isMultivariant(text):
		return p, fail(reasonPlaylist, "the playlist lists further playlists instead of segments")
	case !strings.Contains(text, "#EXT") && strings.TrimSpace(text) != "":
		return p, fail(reasonPlaylist, "the server sent something other than a playlist")
	}
	// Tags describe the segment whose URI follows them, so they are collected in next.
	var next segment
	var rangeEnd int64   // of the previous segment; where a byte range without an offset starts
	hasDuration := false // next has had its EXTINF tag, without which a URI is ignored
	for line := range lines(text) {
		tag, value, _ := strings.Cut(line, ":")
		value = strings.TrimSpace(value)
		switch tag {
		case "#EXT-X-TARGETDURATION":
			p.target, err = parseDuration(value)
		case "#EXT-X-MEDIA-SEQUENCE":
			if len(p.segments) == 0 {
				next.sequence, err = parseCount(value)
			}
		case "#EXT-X-PLAYLIST-TYPE":
			if value == "VOD" {
				return p, errRecording
			}
		case "#EXT-X-KEY":
			if attributes(value)["METHOD"] != "NONE" {
				return p, errEncrypted
			}
		case "#EXT-X-MAP":
			a := attributes(value)
			next.init = resource{uri: a["URI"]}
			if a["BYTERANGE"] != "" {
				err = next.init.setRange(a["BYTERANGE"], 0)
			}
		case "#EXT-X-BYTERANGE":
			err = next.setRange(value, rangeEnd)
		case "#EXT-X-PROGRAM-DATE-TIME":
			next.date = value
		case "#EXT-X-DISCONTINUITY":
			next.discontinuity = true
		case "#EXT-X-GAP":
			next.gap = true
		case "#EXT-X-ENDLIST":
			p.ended = true
		case "#EXTINF":
			value, next.title, _ = strings.Cut(value, ",")
			next.duration, err = parseDuration(strings.TrimSpace(value))
			hasDuration = true
		default:
			if line[0] == '#' || !hasDuration {
				continue
			}
			// This line is the URI of a segment.
			next.uri = line
			p.addSegment(next)
			rangeEnd = next.offset + next.length
			next = segment{sequence: next.sequence + 1, init: next.init}
			hasDuration = false
		}
		if err != nil {
			return p, fail(reasonFormat, "the playlist has an invalid %s tag", tag[1:])
		}
	}
	p.target = max(p.target, time.Second)
	return p, nil
}

func (p *playlist) addSegment(s segment) {
	// To bound memory, drop the older half of a long list.
	if len(p.segments) == 2*keptSegments {
		p.segments = slices.Delete(p.segments, 0, keptSegments)
	}
	p.segments = append(p.segments, s)
	// Raise a target duration that is missing or shorter than a segment.
	p.target = max(p.target, s.duration.Round(time.Second))
}

func parseDuration(seconds string) (time.Duration, error) {
	d, err := time.ParseDuration(seconds + "s")
	return min(max(d, 0), maxSegmentDuration), err
}

// parseCount reads a number that is small enough to add to another.
func parseCount(text string) (int64, error) {
	n, err := strconv.ParseUint(text, 10, 61)
	return int64(n), err
}

// setRange reads "LENGTH[@OFFSET]".
func (r *resource) setRange(text string, defaultOffset int64) (err error) {
	length, offset, hasOffset := strings.Cut(text, "@")
	r.offset = defaultOffset
	r.length, err = parseCount(length)
	if err == nil && hasOffset {
		r.offset, err = parseCount(offset)
	}
	return err
}

var attributePattern = regexp.MustCompile(`([\w-]+)\s*=\s*(?:"([^"]*)"|([^,\s]*))`)

// attributes reads an attribute list. The keys are in upper case.
func attributes(text string) map[string]string {
	all := map[string]string{}
	for _, m := range attributePattern.FindAllStringSubmatch(text, 32) {
		all[strings.ToUpper(m[1])] = m[2] + m[3]
	}
	return all
}
