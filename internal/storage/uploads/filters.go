package uploads

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// frameRate returns the output frame rate for the fps filter. The rate is computed here because
// that filter accepts no expressions before ffmpeg 5.0.
func (s *probedStream) frameRate() string {
	text, rate := s.BaseRate, parseRatio(s.BaseRate)
	// The base rate may be the rate of the container's clock, or may count interlaced fields
	// instead of frames. Use the mean rate if the base rate is missing, implausibly high, or twice
	// the mean rate.
	mean := parseRatio(s.MeanRate)
	isClockRate := mean > 0 && rate > 210
	countsFields := mean >= 20 && math.Abs(rate-2*mean) < 0.1
	if rate == 0 || isClockRate || countsFields {
		text, rate = s.MeanRate, mean
	}
	// Keep a rate of 20 to 60 fps. A lower or unknown rate becomes 30, and a higher one 60.
	switch {
	case rate < 20:
		return "30"
	case rate > 60:
		return "60"
	}
	return text
}

// interleaveArgs returns the output options that keep transcoded video and audio in order. ffmpeg 4
// encodes all repeats of a long-lasting frame at once, and its muxer waits only 10 s for the audio
// that belongs between them. The options make the muxer wait without a limit. They are omitted if
// the audio ends early, because the muxer would then hold the remaining video in memory.
func (r *probeResult) interleaveArgs(audio *probedStream) []string {
	end := max(parseProbeTime(audio.Start)+parseProbeTime(audio.Duration), parseProbeTime(audio.Tags.Duration))
	hasDuration := audio.Duration != "" || audio.Tags.Duration != ""
	endsEarly := hasDuration && end < r.duration()-time.Minute
	isFFmpeg4 := strings.HasPrefix(strings.TrimPrefix(r.Program.Version, "n"), "4.")
	if endsEarly || !isFFmpeg4 {
		return nil
	}
	return []string{"-max_interleave_delta", "0"}
}

// parseRatio parses ffprobe's "30000/1001". It returns 0 for anything else.
func parseRatio(text string) float64 {
	var num, den int64
	if _, err := fmt.Sscanf(text, "%d/%d", &num, &den); err != nil {
		return 0
	}
	if den == 0 {
		return 0
	}
	return float64(num) / float64(den)
}

// hdrLuminance maps HDR transfer functions to ffmpeg expressions that convert the signal in ld(0)
// to cd/m² (ITU-R BT.2100, tables 4 and 5; HLG for a display of 1000 cd/m²).
var hdrLuminance = map[string]string{
	"smpte2084":    "10000*pow(max(st(1,pow(ld(0),1/78.84375))-0.8359375,0)/(18.8515625-18.6875*ld(1)),1/0.1593017578125)",
	"arib-std-b67": "1000*pow(if(lte(ld(0),0.5),ld(0)*ld(0)/3,(exp((ld(0)-0.55991073)/0.17883277)+0.28466892)/12),1.2)",
}

func (s *probedStream) isHDR() bool { return hdrLuminance[s.Transfer] != "" }

// toneMap returns the filters that convert HDR video to BT.709, with a leading comma. It returns ""
// for other video. The filters use lookup tables because ffmpeg's tonemap filter needs zscale,
// which many builds lack.
//
// The steps are: convert to 16-bit RGB, map the signal to linear light, convert the primaries,
// apply a gamma of 2.4, and convert back to YUV. In ffmpeg's expressions, st(n,x) stores x in
// variable n, and ld(n) loads it.
func (s *probedStream) toneMap() string {
	if !s.isHDR() {
		return ""
	}
	lut := func(expr string) string {
		return fmt.Sprintf("lutrgb=r='%[1]s':g='%[1]s':b='%[1]s'", "st(0,val/maxval);maxval*("+expr+")")
	}
	filters := []string{
		"", "scale=in_color_matrix=auto", "format=gbrp16le",
		// Light is linear up to half of reference white, 203 cd/m² (ITU-R BT.2408), then rolls off.
		lut("st(2," + hdrLuminance[s.Transfer] + "/203);if(lt(ld(2),0.5),ld(2),1-0.25/ld(2))"),
	}
	if s.Primaries != "bt709" { // BT.2020 to BT.709 (ITU-R BT.2407)
		filters = append(filters, "colorchannelmixer=1.6605:-0.5876:-0.0728:0:-0.1246:1.1329:-0.0083:0:-0.0182:-0.1006:1.1187:0")
	}
	return strings.Join(append(filters, lut("pow(ld(0),1/2.4)"), "scale=out_color_matrix=bt709:out_range=tv", "format=yuv420p",
		"sidedata=delete", "setparams=range=tv:color_primaries=bt709:color_trc=bt709:colorspace=bt709"), ",")
}

// dolbyVisionOnly reports whether the video has no HDR10 or HLG base layer. Such video would look
// green and purple after conversion.
func (s *probedStream) dolbyVisionOnly() bool {
	for _, side := range s.SideData {
		if side.DolbyProfile == 5 {
			return true
		}
	}
	return false
}
