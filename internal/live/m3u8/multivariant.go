package m3u8

import (
	"math"
	"slices"
	"strconv"
)

// Variant is an entry of a multivariant playlist (EXT-X-STREAM-INF).
type Variant struct {
	URI string
	// Bandwidth is the peak segment bit rate and Average the mean, in bit/s. Average is 0 if
	// unknown.
	Bandwidth, Average int
	Codecs             string      // RFC 6381
	Width, Height      int         // in pixels; 0 if unknown or audio only
	FrameRate          float64     // frames per second; 0 if unknown or audio only
	ClosedCaptions     bool        // the stream has CEA-608 captions
	CaptionLanguage    string      // their BCP 47 tag; "" if unknown
	Subtitles          []Subtitles // must be the same in all variants
}

// NoAudioOnlyQuery is a query parameter that removes the audio-only variant from a multivariant
// playlist with video. The player sets it for AirPlay, because tvOS forbids such a variant (Apple,
// "HLS Authoring Specification for Apple Devices", rule 9.20).
const NoAudioOnlyQuery = "audioOnly=no"

// HasNoAudioOnlyQuery reports whether a raw query contains NoAudioOnlyQuery.
func HasNoAudioOnlyQuery(query string) bool { return hasPair(query, NoAudioOnlyQuery) }

// WithoutAudioOnly returns the variants that have video, in the same slice. If none has, as for a
// radio station, it returns all of them.
func WithoutAudioOnly(variants []Variant) []Variant {
	hasVideo := func(v Variant) bool { return v.Height > 0 }
	if !slices.ContainsFunc(variants, hasVideo) {
		return variants
	}
	return slices.DeleteFunc(variants, func(v Variant) bool { return !hasVideo(v) })
}

// AppendMultivariant appends a multivariant playlist with the variants in the given order. Players
// start with the first.
func AppendMultivariant(dst []byte, variants ...Variant) []byte {
	dst = appendCaptions(append(dst, multivariantHead...), variants)
	for i := range variants {
		dst = variants[i].append(dst, &Pathway{}) // an empty pathway, because there is no content steering
	}
	return dst
}

// Prefixes of a multivariant playlist and of each entry.
const (
	multivariantHead = "#EXTM3U\n#EXT-X-VERSION:6\n"
	streamInf        = "#EXT-X-STREAM-INF:"
	mediaTag         = "#EXT-X-MEDIA:"
)

// appendCaptions declares the first CEA-608 channel and the subtitles (RFC 8216, section 4.3.4.1).
func appendCaptions(dst []byte, variants []Variant) []byte {
	if i := slices.IndexFunc(variants, func(v Variant) bool { return v.ClosedCaptions }); i >= 0 {
		dst = append(dst, mediaTag+`TYPE=CLOSED-CAPTIONS,GROUP-ID="cc",NAME="CC1",AUTOSELECT=YES,INSTREAM-ID="CC1"`...)
		if language := variants[i].CaptionLanguage; language != "" {
			dst = append(dst, `,LANGUAGE="`...)
			dst = append(dst, language...)
			dst = append(dst, '"')
		}
		dst = append(dst, '\n')
	}
	if len(variants) > 0 {
		for _, s := range variants[0].Subtitles {
			dst = s.append(dst)
		}
	}
	return dst
}

// append appends the variant's entry. If the given pathway has an ID, the entry is marked as
// belonging to that pathway.
func (v *Variant) append(dst []byte, pathway *Pathway) []byte {
	dst = append(append(dst, streamInf...), "BANDWIDTH="...)
	// Never write zero, because some players divide by the bandwidth.
	dst = strconv.AppendInt(dst, int64(max(v.Bandwidth, v.Average, 1)), 10)
	if v.Average > 0 {
		dst = append(dst, ",AVERAGE-BANDWIDTH="...)
		dst = strconv.AppendInt(dst, int64(v.Average), 10)
	}
	if v.Codecs != "" {
		dst = append(dst, `,CODECS="`...)
		dst = append(dst, v.Codecs...)
		dst = append(dst, '"')
	}
	if v.Width > 0 && v.Height > 0 {
		dst = append(dst, ",RESOLUTION="...)
		dst = strconv.AppendInt(dst, int64(v.Width), 10)
		dst = append(dst, 'x')
		dst = strconv.AppendInt(dst, int64(v.Height), 10)
	}
	if v.FrameRate > 0 && !math.IsInf(v.FrameRate, 0) {
		dst = append(dst, ",FRAME-RATE="...)
		dst = strconv.AppendFloat(dst, v.FrameRate, 'f', 3, 64)
	}
	if v.ClosedCaptions {
		dst = append(dst, `,CLOSED-CAPTIONS="cc"`...)
	}
	if len(v.Subtitles) > 0 {
		dst = append(dst, `,SUBTITLES="subtitles"`...)
	}
	if pathway.ID != "" {
		dst = pathway.append(dst)
	}
	dst = append(dst, '\n')
	dst = append(dst, pathway.Base...)
	dst = append(dst, v.URI...)
	return append(dst, '\n')
}
