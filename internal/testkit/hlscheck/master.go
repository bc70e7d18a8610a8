package hlscheck

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// withoutParts is the URI suffix that requests a variant's playlist without partial segments.
const withoutParts = "?parts=no"

// variant is an EXT-X-STREAM-INF.
type variant struct {
	listed             string // the URI as it appears
	uri                string // the URI with the withoutParts suffix removed
	bandwidth, average uint64
	codecs             []string
	resolution         string
	frameRate          string
}

func (v *variant) hasVideo() bool {
	return slices.ContainsFunc(v.codecs, func(c string) bool { return !strings.HasPrefix(c, "mp4a.") && c != "opus" })
}

var (
	resolution = regexp.MustCompile(`^[1-9][0-9]*x[1-9][0-9]*$`)
	frameRate  = regexp.MustCompile(`^[0-9]{1,3}\.[0-9]{3}$`)
)

// parseMaster parses a multivariant playlist. It rejects anything that Shoal would not write.
func parseMaster(text string) ([]variant, error) {
	lines, err := tagLines(text)
	if err != nil {
		return nil, err
	}
	var variants []variant
	var next *variant // an EXT-X-STREAM-INF that waits for its URI
	// lines leaves out #EXTM3U, so lines[n] is line n+2 of the file.
	for n, l := range lines {
		fail := func(err error) error { return fmt.Errorf("line %d, %q: %w", n+2, l, err) }
		tag, value, _ := strings.Cut(l, ":")
		switch {
		case !strings.HasPrefix(l, "#"):
			if next == nil {
				return nil, fail(errors.New("no EXT-X-STREAM-INF before it"))
			}
			next.listed, next.uri = l, strings.TrimSuffix(l, withoutParts)
			variants, next = append(variants, *next), nil
		case next != nil:
			return nil, fail(errors.New("appears between EXT-X-STREAM-INF and its URI"))
		case tag == "#EXT-X-VERSION" && n == 0:
			if _, err := strconv.ParseUint(value, 10, 8); err != nil {
				return nil, fail(err)
			}
		case tag == "#EXT-X-STREAM-INF":
			if next, err = parseVariant(value); err != nil {
				return nil, fail(err)
			}
		default:
			return nil, fail(errors.New("tag is not allowed in a live playlist"))
		}
	}
	if next != nil || len(variants) == 0 {
		return nil, errors.New("lists no variant, or ends before its URI")
	}
	return variants, nil
}

func parseVariant(value string) (*variant, error) {
	a, err := parseAttributes(value, []string{"CODECS"}, []string{"BANDWIDTH", "AVERAGE-BANDWIDTH", "RESOLUTION", "FRAME-RATE"})
	if err != nil {
		return nil, err
	}
	if err := a.require("BANDWIDTH", "CODECS"); err != nil {
		return nil, err
	}
	v := &variant{codecs: strings.Split(a["CODECS"], ","), resolution: a["RESOLUTION"], frameRate: a["FRAME-RATE"]}
	if v.bandwidth, err = parseInteger(a["BANDWIDTH"]); err != nil {
		return nil, fmt.Errorf("BANDWIDTH is %q", a["BANDWIDTH"])
	}
	if v.bandwidth == 0 {
		return nil, fmt.Errorf("BANDWIDTH is %q", a["BANDWIDTH"])
	}
	if s, ok := a["AVERAGE-BANDWIDTH"]; ok {
		if v.average, err = parseInteger(s); err != nil {
			return nil, fmt.Errorf("AVERAGE-BANDWIDTH is %q", s)
		}
		if v.average == 0 || v.average > v.bandwidth {
			return nil, fmt.Errorf("AVERAGE-BANDWIDTH is %q", s)
		}
	}
	if v.resolution != "" && !resolution.MatchString(v.resolution) {
		return nil, fmt.Errorf("RESOLUTION is %q", v.resolution)
	}
	if v.frameRate != "" && !frameRate.MatchString(v.frameRate) {
		return nil, fmt.Errorf("FRAME-RATE is %q", v.frameRate)
	}
	return v, nil
}
