package hlscheck

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// parsePlaylist parses a media playlist. It rejects anything that Shoal would not write.
func parsePlaylist(text string) (*playlist, error) {
	lines, err := tagLines(text)
	if err != nil {
		return nil, err
	}
	pp := playlistParser{p: &playlist{}, seenTags: map[string]bool{}}
	// lines leaves out #EXTM3U, so lines[n] is line n+2 of the file.
	for n, l := range lines {
		if pp.p.ended {
			return nil, fmt.Errorf("line %d follows EXT-X-ENDLIST", n+2)
		}
		if err := pp.line(l); err != nil {
			return nil, fmt.Errorf("line %d, %q: %w", n+2, l, err)
		}
	}
	if pp.p.independent && pp.p.hint != "" {
		return nil, errors.New("EXT-X-INDEPENDENT-SEGMENTS cannot be promised for a hinted part")
	}
	return pp.finish()
}

// playlistParser reads the lines of a media playlist.
type playlistParser struct {
	p        *playlist
	seenTags map[string]bool // single-use tags seen so far

	open               segment // segment being parsed
	begun              bool    // a tag of the segment being parsed has been read
	hasExtinf          bool
	currentMap         string
	discontinuityCount uint64
	inTrailer          bool // a tag that must follow all segments was seen
}

func (pp *playlistParser) line(l string) error {
	if !strings.HasPrefix(l, "#") {
		return pp.uri(l)
	}
	tag, value, _ := strings.Cut(l, ":")
	switch tag {
	case "#EXT-X-VERSION", "#EXT-X-TARGETDURATION", "#EXT-X-SERVER-CONTROL", "#EXT-X-PART-INF", "#EXT-X-MEDIA-SEQUENCE",
		"#EXT-X-DISCONTINUITY-SEQUENCE", "#EXT-X-SKIP", "#EXT-X-INDEPENDENT-SEGMENTS":
		if pp.seenTags[tag] {
			return errors.New("duplicate tag")
		}
		pp.seenTags[tag] = true
		if pp.begun || len(pp.p.segments) > 0 || pp.p.skipped > 0 {
			return errors.New("the tag follows a segment")
		}
		return pp.header(tag, value)
	case "#EXT-X-PRELOAD-HINT", "#EXT-X-RENDITION-REPORT", "#EXT-X-ENDLIST":
		pp.inTrailer = true
		return pp.trailer(tag, value)
	}
	if pp.inTrailer {
		return errors.New("a segment tag follows the trailing tags")
	}
	pp.begun = true
	return pp.media(tag, value)
}

func (pp *playlistParser) header(tag, value string) (err error) {
	p := pp.p
	switch tag {
	case "#EXT-X-VERSION":
		p.version, err = parseInteger(value)
	case "#EXT-X-TARGETDURATION":
		p.targetSeconds, err = parseInteger(value)
		p.hasTarget = true
	case "#EXT-X-MEDIA-SEQUENCE":
		p.sequence, err = parseInteger(value)
		p.hasSequence = true
	case "#EXT-X-DISCONTINUITY-SEQUENCE":
		p.discontinuities, err = parseInteger(value)
		p.hasDisc = true
	case "#EXT-X-INDEPENDENT-SEGMENTS":
		p.independent = true
	case "#EXT-X-PART-INF":
		p.lowLatency = true
		var a attributes
		if a, err = parseAttributes(value, nil, []string{"PART-TARGET"}); err == nil {
			p.partTarget, err = parseSeconds(a["PART-TARGET"])
		}
	case "#EXT-X-SERVER-CONTROL":
		p.lowLatency, p.hasControl = true, true
		return pp.control(value)
	case "#EXT-X-SKIP":
		p.lowLatency = true
		return pp.skip(value)
	}
	return err
}

// skip parses EXT-X-SKIP.
func (pp *playlistParser) skip(value string) error {
	a, err := parseAttributes(value, nil, []string{"SKIPPED-SEGMENTS"})
	if err != nil {
		return err
	}
	n, err := parseInteger(a["SKIPPED-SEGMENTS"])
	if err != nil {
		return fmt.Errorf("skips %d segments (%v)", n, err)
	}
	if n == 0 || n > 1<<20 {
		return fmt.Errorf("skips %d segments", n)
	}
	pp.p.skipped = int(n)
	return nil
}

// control parses EXT-X-SERVER-CONTROL.
func (pp *playlistParser) control(value string) error {
	a, err := parseAttributes(value, nil, []string{"CAN-BLOCK-RELOAD", "PART-HOLD-BACK", "HOLD-BACK", "CAN-SKIP-UNTIL"})
	if err != nil {
		return err
	}
	if err := a.require("CAN-BLOCK-RELOAD", "PART-HOLD-BACK", "HOLD-BACK", "CAN-SKIP-UNTIL"); err != nil {
		return err
	}
	p := pp.p
	var errs [4]error
	p.canBlock, errs[0] = a.flag("CAN-BLOCK-RELOAD")
	p.partHoldBack, errs[1] = parseSeconds(a["PART-HOLD-BACK"])
	p.holdBack, errs[2] = parseSeconds(a["HOLD-BACK"])
	p.skipUntil, errs[3] = parseSeconds(a["CAN-SKIP-UNTIL"])
	return errors.Join(errs[:]...)
}

// media parses a tag that belongs to the current segment.
func (pp *playlistParser) media(tag, value string) (err error) {
	s := &pp.open
	if len(s.parts) > 0 && tag != "#EXT-X-PART" && tag != "#EXTINF" {
		return errors.New("the tag follows a part of its segment")
	}
	switch tag {
	case "#EXT-X-DISCONTINUITY":
		if s.discontinuity {
			return errors.New("duplicate tag")
		}
		s.discontinuity = true
	case "#EXT-X-MAP":
		return pp.initMap(value)
	case "#EXT-X-PROGRAM-DATE-TIME":
		if !s.date.IsZero() {
			return errors.New("duplicate tag")
		}
		s.date, err = time.Parse("2006-01-02T15:04:05.000Z", value)
	case "#EXT-X-GAP":
		s.gap = true
	case "#EXT-X-PART":
		pp.p.lowLatency = true
		return pp.part(value)
	case "#EXTINF":
		if pp.hasExtinf {
			return errors.New("duplicate tag")
		}
		duration, ok := strings.CutSuffix(value, ",")
		if !ok {
			return errors.New("EXTINF must end with a comma and have no title")
		}
		pp.hasExtinf = true
		s.duration, err = parseSeconds(duration)
	default:
		return errors.New("tag is not allowed in a live playlist")
	}
	return err
}

// initMap parses EXT-X-MAP, which names the init segment.
func (pp *playlistParser) initMap(value string) error {
	a, err := parseAttributes(value, []string{"URI"}, nil)
	if err != nil {
		return err
	}
	if err := a.require("URI"); err != nil {
		return err
	}
	if a["URI"] == pp.currentMap {
		return errors.New("the tag repeats the current init")
	}
	pp.currentMap = a["URI"]
	return nil
}

// part parses EXT-X-PART.
func (pp *playlistParser) part(value string) error {
	a, err := parseAttributes(value, []string{"URI"}, []string{"DURATION", "INDEPENDENT"})
	if err != nil {
		return err
	}
	if err := a.require("URI", "DURATION"); err != nil {
		return err
	}
	if pp.hasExtinf {
		return errors.New("a part follows its segment's EXTINF")
	}
	p := part{uri: a["URI"]}
	if p.duration, err = parseSeconds(a["DURATION"]); err != nil {
		return err
	}
	if p.independent, err = a.flag("INDEPENDENT"); err != nil {
		return err
	}
	pp.open.parts = append(pp.open.parts, p)
	return nil
}

func (pp *playlistParser) uri(l string) error {
	if pp.inTrailer {
		return errors.New("a segment follows the trailing tags")
	}
	if !pp.hasExtinf {
		return errors.New("a segment without EXTINF")
	}
	pp.open.uri = l
	pp.close()
	return nil
}

// close completes the segment being parsed.
func (pp *playlistParser) close() {
	s := pp.open
	if s.discontinuity {
		pp.discontinuityCount++
	}
	s.number = pp.p.sequence + uint64(pp.p.skipped+len(pp.p.segments))
	s.discSeq, s.init = pp.p.discontinuities+pp.discontinuityCount, pp.currentMap
	pp.p.segments = append(pp.p.segments, s)
	pp.open, pp.begun, pp.hasExtinf = segment{}, false, false
}

// trailer parses a tag that must come after all segments.
func (pp *playlistParser) trailer(tag, value string) error {
	p := pp.p
	switch tag {
	case "#EXT-X-ENDLIST":
		if value != "" {
			return errors.New("the tag has a value")
		}
		p.ended = true
	case "#EXT-X-PRELOAD-HINT":
		p.lowLatency = true
		a, err := parseAttributes(value, []string{"URI"}, []string{"TYPE"})
		if err != nil {
			return err
		}
		if a["TYPE"] != "PART" || a["URI"] == "" || p.hint != "" {
			return errors.New("expected a single hint of type PART")
		}
		p.hint = a["URI"]
	case "#EXT-X-RENDITION-REPORT":
		p.lowLatency = true
		return pp.renditionReport(value)
	}
	return nil
}

// renditionReport parses EXT-X-RENDITION-REPORT.
func (pp *playlistParser) renditionReport(value string) error {
	a, err := parseAttributes(value, []string{"URI"}, []string{"LAST-MSN", "LAST-PART"})
	if err != nil {
		return err
	}
	if err := a.require("URI", "LAST-MSN"); err != nil {
		return err
	}
	rep := report{uri: strings.TrimSuffix(a["URI"], withoutParts), part: noPart}
	if rep.segment, err = parseInteger(a["LAST-MSN"]); err != nil {
		return err
	}
	if v, ok := a["LAST-PART"]; ok {
		n, err := parseInteger(v)
		if err != nil {
			return fmt.Errorf("LAST-PART is %q", v)
		}
		if n > 1<<20 {
			return fmt.Errorf("LAST-PART is %q", v)
		}
		rep.part = int(n)
	}
	pp.p.reports = append(pp.p.reports, rep)
	return nil
}

// finish adds the last segment if it is incomplete, and checks that no required tag is missing.
func (pp *playlistParser) finish() (*playlist, error) {
	p := pp.p
	switch {
	case pp.hasExtinf:
		return nil, errors.New("ends after EXTINF")
	case pp.begun && len(pp.open.parts) == 0:
		return nil, errors.New("ends with tags that belong to no segment")
	case pp.begun:
		pp.close()
	}
	switch {
	case !p.hasTarget || !p.hasSequence || !p.hasDisc || p.version == 0:
		return nil, errors.New("EXT-X-VERSION, TARGETDURATION, MEDIA-SEQUENCE or DISCONTINUITY-SEQUENCE is missing")
	case p.lowLatency && (!p.hasControl || p.partTarget == 0):
		return nil, errors.New("EXT-X-SERVER-CONTROL or PART-INF is missing")
	case len(p.segments) == 0:
		return nil, errors.New("lists no segment")
	case p.skipped == 0 && p.segments[0].init == "":
		return nil, errors.New("the first segment has no EXT-X-MAP")
	}
	for i := range p.segments {
		if p.segments[i].date.IsZero() {
			return nil, fmt.Errorf("segment %d has no EXT-X-PROGRAM-DATE-TIME", p.segments[i].number)
		}
	}
	return p, nil
}
