package remote

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// keptSegments is how many of a playlist's last segments are kept, at least.
	keptSegments       = 256
	maxVariants        = 256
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

func parsePlaylist(text string) (p playlist, err error) {
	var next segment
	var rangeEnd int64
	hasDuration := false
	for line := range lines(text) {
		tag, value, _ := strings.Cut(line, ":")
		switch value = strings.TrimSpace(value); tag {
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
			if len(p.segments) == 2*keptSegments {
				p.segments = slices.Delete(p.segments, 0, keptSegments)
			}
			next.uri, rangeEnd, hasDuration = line, next.offset+next.length, false
			p.segments = append(p.segments, next)
			p.target = max(p.target, next.duration.Round(time.Second))
			next = segment{sequence: next.sequence + 1, init: next.init}
		}
		if err != nil {
			return p, fail(reasonFormat, "the playlist has an invalid %s tag", tag[1:])
		}
	}
	p.target = max(p.target, time.Second)
	return p, nil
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

// variant is an entry of a multivariant playlist.
type variant struct {
	uri, codecs, audioGroup string
	height, bitRate         int
}

var videoCodec = regexp.MustCompile(`avc[13]|hvc1|hev1|av01|vp09|dvh`)

// rank orders variants: those with video first, then those that every browser plays, and then the
// best within the limits, or else the smallest.
func (v variant) rank(maxHeight, maxBitRate int) []int {
	rank := []int{0, 0, 0, 1, v.height, v.bitRate}
	if v.height > 0 || videoCodec.MatchString(v.codecs) {
		rank[0] = 2
	} else if v.codecs == "" { // unknown
		rank[0] = 1
	}
	if v.codecs == "" || strings.Contains(v.codecs, "avc") {
		rank[1] = 1
	}
	if !strings.Contains(v.codecs, "c-3") { // Dolby audio
		rank[2] = 1
	}
	if maxHeight > 0 && v.height > maxHeight || maxBitRate > 0 && v.bitRate > maxBitRate {
		rank = append(rank[:3], 0, -v.height, -v.bitRate)
	}
	return rank
}

// chooseVariant returns the URI of a multivariant playlist's best variant, followed by that of its
// separate audio, if any.
func chooseVariant(text string, maxHeight, maxBitRate int) ([]string, error) {
	var variants []variant
	var next *variant
	audio := map[string]string{} // URIs by group
	for line := range lines(text) {
		switch tag, value, _ := strings.Cut(line, ":"); {
		case len(variants)+len(audio) > maxVariants:
			return nil, fail(reasonTooLarge, "the playlist has more than %d variants", maxVariants)
		case tag == "#EXT-X-MEDIA":
			a := attributes(value)
			if _, known := audio[a["GROUP-ID"]]; a["TYPE"] == "AUDIO" && (!known || a["DEFAULT"] == "YES") {
				audio[a["GROUP-ID"]] = a["URI"]
			}
		case tag == "#EXT-X-STREAM-INF":
			a := attributes(value)
			next = &variant{codecs: a["CODECS"], audioGroup: a["AUDIO"]}
			next.bitRate, _ = strconv.Atoi(cmp.Or(a["AVERAGE-BANDWIDTH"], a["BANDWIDTH"]))
			width, height, _ := strings.Cut(a["RESOLUTION"], "x")
			w, _ := strconv.Atoi(width)
			h, _ := strconv.Atoi(height)
			next.height = min(w, h) // portrait video is named by its width
		case line[0] != '#' && next != nil:
			next.uri = line
			variants, next = append(variants, *next), nil
		}
	}
	if len(variants) == 0 {
		return nil, ErrOffline
	}
	best := slices.MaxFunc(variants, func(a, b variant) int {
		return slices.Compare(a.rank(maxHeight, maxBitRate), b.rank(maxHeight, maxBitRate))
	})
	if uri := audio[best.audioGroup]; uri != "" && uri != best.uri && best.rank(0, 0)[0] > 0 {
		return []string{best.uri, uri}, nil
	}
	return []string{best.uri}, nil
}
