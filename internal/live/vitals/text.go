package vitals

import (
	"cmp"
	"fmt"
	"math"
	"strings"
)

// findingText is the English message for a finding: the problem and its remedy. {name} is replaced
// with a value.
type findingText struct {
	code string
	// matches selects among a code's texts by the finding's values. The first match is used, and
	// nil always matches.
	matches func(map[string]float64) bool
	text    string
}

func valueIs(name string, value float64) func(map[string]float64) bool {
	return func(v map[string]float64) bool { return v[name] == value }
}

var findingTexts = []findingText{
	{
		NoKeyframe, nil,
		"No keyframe received for {seconds}, so new viewers cannot start playback. Set the encoder's keyframe interval to 2 s.",
	},
	{
		KeyframeDistance, nil,
		"The keyframe interval is {seconds}, which delays the start of playback. Set the encoder's keyframe interval to 2 s.",
	},
	{
		FrameRateVariable, nil,
		"The frame rate is variable ({rate} fps on average, {percent} of frames irregular), so video stutters. " +
			"Set the encoder to a constant frame rate. If that is already set, the encoder is overloaded: " +
			"use a faster preset, a lower resolution or a lower frame rate.",
	},
	{
		FramesMissing, nil,
		"{count} frames were dropped in the last 10 s ({percent}). If the encoder reports overload, " +
			"use a faster preset, a lower resolution or a lower frame rate. " +
			"If it reports dropped frames, lower the bit rate or use a better connection.",
	},
	{
		NoVideo, valueIs("expected", 0),
		"The stream has audio but no video. If you expected video, add a video source and restart the stream.",
	},
	{NoVideo, nil, "No video is arriving. Check the encoder's video source and restart the encoder."},
	{NoAudio, valueIs("track", 0), "The stream has no audio. If you expected audio, add an audio source and restart the stream."},
	{NoAudio, nil, "Audio has stopped and viewers hear silence. Check the microphone, the mixer and the encoder's audio source."},
	{AudioMissing, nil, "The encoder announced audio, but no audio is arriving. Check its audio source and restart it."},
	{
		AudioMismatch, nil,
		"The source announced {format} audio, but sends RTP payload type {type}, which cannot be used. Set it to AAC or G.711.",
	},
	{AudioSilent, nil, "The audio is silent. Check whether the microphone or mixer is muted."},
	{
		AudioDropouts, nil,
		"The audio dropped out {count} times in the last 30 s ({percent} is missing), and viewers hear gaps. " +
			"If the encoder is overloaded, close other programs or use a faster preset. " +
			"Otherwise use a wired connection, and check the sound card.",
	},
	{
		AudioLate, nil,
		"{seconds} of audio arrived too late and was replaced with silence. " +
			"Close other programs on the encoder, or use a wired connection.",
	},
	{
		ClockSlow, nil,
		"The stream is arriving {percent} slower than real time ({seconds} behind), so playback keeps buffering. " +
			"The encoder or network cannot keep up: use a faster preset, a lower resolution or a lower bit rate, and close other programs.",
	},
	{
		ClockFast, nil,
		"The stream is arriving {percent} faster than real time ({seconds} ahead), so latency is growing. " +
			"If you are streaming a file, send it in real time (ffmpeg: -re). Otherwise restart the encoder.",
	},
	{
		BitRateOverLimit, nil,
		"The bit rate is {actual}, above the limit of {limit}. " +
			"The stream will be disconnected if this continues. Lower the encoder's bit rate.",
	},
	{BitRateNearLimit, nil, "The bit rate is {actual}, close to the limit of {limit}. Lower the bit rate slightly."},
	{
		BitRateCollapsed, valueIs("actual", 0),
		"The encoder is connected but is sending no data. Check its network connection and whether it is paused.",
	},
	{
		BitRateCollapsed, valueIs("late", 1),
		"The bit rate has dropped from {usual} to {actual} and frames are late or missing. " +
			"The connection to the server is too slow: use a wired connection, move closer to the access point or lower the bit rate.",
	},
	{
		BitRateCollapsed, nil,
		"The bit rate has dropped from {usual} to {actual}. This is normal for a static scene. " +
			"If the video looks blurry, the connection is too slow: use a wired connection or move closer to the access point.",
	},
	{
		EncoderReconnecting, nil,
		"The encoder disconnected {count} times in the last 5 minutes. Check its network: " +
			"use a wired connection, move closer to the access point or lower the bit rate.",
	},
	{BFrames, nil, "B-frames add {seconds} of latency. Set B-frames to 2 or fewer, or set the tune to zerolatency."},
	{
		PixelFormat, nil,
		"The video is {depth}-bit {format}, which many phones and browsers cannot play. Set the encoder to 8-bit 4:2:0 (NV12 or yuv420p).",
	},
	{
		OpenGOP, nil,
		"The video uses open GOPs, so viewers may be unable to join or seek. Set the encoder to closed GOPs (x264 and x265: open-gop=0).",
	},
	{
		CodecH265, nil,
		"Some viewers cannot play H.265. On Windows and Linux, Chrome needs a hardware decoder for it. " +
			"Edge on Windows also needs an extension. To reach everyone, set the encoder to H.264.",
	},
	{
		CodecAV1, nil,
		"Some viewers cannot play AV1. iPhones, iPads and Safari need a hardware decoder for it, " +
			"which only recent models have. Older TVs lack one too. To reach everyone, set the encoder to H.264.",
	},
	{
		CodecOpus, nil,
		"Some viewers cannot play Opus. Safari, iPhones and iPads need at least Safari 17 or iOS 17. " +
			"To reach everyone, set the encoder to AAC if it offers that.",
	},
	{
		CodecMP3, nil,
		"Some viewers cannot play MP3. It plays on this site in Chrome and Firefox, but may fail in Safari and, " +
			"with video, in Chrome on PeerTube sites. To reach everyone, set the encoder to AAC.",
	},
	{
		FrameRateLow, nil,
		"Video frames are {seconds} apart, which can delay or stall playback. " +
			"Set the encoder to send at least 1 frame per second, even for a still image.",
	},
	{
		VideoUnreadable, nil,
		"Video is arriving, but it is corrupt or lacks its codec headers (such as SPS and PPS). " +
			"Restart the encoder, and set it to repeat the headers with each keyframe.",
	},
	{
		TrackMisaligned, nil,
		"A lower quality is not offered, because its keyframes are not aligned with the main track's. " +
			"Set the same fixed keyframe interval for all tracks.",
	},
	{AudioUnreadable, nil, "Audio is arriving, but it is corrupt or lacks its codec header. Set the encoder to AAC-LC and restart it."},
	{
		InternetDown, nil,
		"The stream is not reaching the public server, so Internet viewers receive nothing. " +
			"Check the venue's Internet connection, or connect a phone as a spare line.",
	},
	{
		InternetGaps, nil,
		"Internet viewers are missing parts of the stream, because the line cannot carry it. Lower the encoder's bit rate to {advised}.",
	},
	{
		InternetAudioOnly, nil,
		"Internet viewers receive only audio, because the line cannot carry the video. " +
			"Lower the encoder's bit rate to {advised}, or add a lower quality.",
	},
	{
		InternetReduced, nil,
		"Internet viewers receive a lower quality, because the line cannot carry the original. Lower the encoder's bit rate to {advised}.",
	},
	{
		InternetReserve, nil,
		"The line is down or too slow, and Internet viewers are watching the reserve. " +
			"Restore the connection or lower the bit rate before the reserve runs out.",
	},
	{SpareLine, nil, "The spare line is in use, which may cost mobile data. Check the wired connection."},
	{
		ViewersFreezing, nil,
		"Playback is freezing for {count} viewers ({percent}). Lower the bit rate or add a lower quality, and check the Wi-Fi.",
	},
	{RecordingStopped, nil, "The recording has stopped. Check the recordings disk and its free space."},
	{
		QuotaExceeded, nil,
		"No replay is being saved, because the owner's video quota ran out. " +
			"Delete videos or have an administrator raise the quota. " +
			"The current recording is still saved in full if that happens before it ends.",
	},
	{IngestLost, nil, "The node that receives the stream is unreachable from another node. Check its power and Internet connection."},
}

// HealthUnknown is the code that replaces a Monitor's findings if the Monitor's node cannot be
// asked.
const HealthUnknown = "health_unknown"

const healthUnknownText = "Stream health is unknown, " +
	"because the server that receives the stream does not respond or runs an older version. " +
	"Check that server, or point the encoder at another one."

// formatters holds the formatter for each value.
var formatters = map[string]func(float64) string{
	"seconds": func(v float64) string { return fmt.Sprintf("%.1f s", v) },
	"percent": func(v float64) string {
		if v < 10 {
			return fmt.Sprintf("%.1f %%", v)
		}
		return fmt.Sprintf("%.0f %%", v)
	},
	"rate":    func(v float64) string { return fmt.Sprintf("%.1f", v) },
	"count":   func(v float64) string { return fmt.Sprintf("%.0f", v) },
	"type":    func(v float64) string { return fmt.Sprintf("%.0f", v) },
	"depth":   func(v float64) string { return fmt.Sprintf("%.0f", v) },
	"actual":  formatBitRate,
	"advised": formatBitRate,
	"usual":   formatBitRate,
	"limit":   formatBitRate,
}

// formatBitRate formats a rate in bit/s. Its thresholds are the values that round up to 10 Mbit/s
// and to 1 Mbit/s.
func formatBitRate(v float64) string {
	switch {
	case v >= 9.95e6:
		return fmt.Sprintf("%.0f Mbit/s", v/1e6)
	case v >= 999.5e3:
		return fmt.Sprintf("%.1f Mbit/s", v/1e6)
	}
	return fmt.Sprintf("%.0f kbit/s", math.Round(v/1e3))
}

// Text returns an English explanation of a finding and its remedy. For an unknown code without
// a Text it returns the code.
func Text(f Finding) string {
	switch f.Code {
	case HealthUnknown:
		return healthUnknownText
	case SourceLost:
		return "The connection to the source was lost. Check its network and power."
	case NodeRestarted:
		return "The server restarted during the broadcast. If nobody restarted it, check its power supply."
	}
	template := cmp.Or(rejectionTexts[f.Code], f.Text, f.Code)
	for _, t := range findingTexts {
		if t.code == f.Code && (t.matches == nil || t.matches(f.Values)) {
			template = t.text
			break
		}
	}
	if template == f.Text { // a finding's own text may quote a user, so braces in it are not placeholders
		return template
	}
	pairs := []string{"{format}", cmp.Or(f.Format, "unknown")}
	for name, v := range f.Values {
		if formatter := formatters[name]; formatter != nil {
			pairs = append(pairs, "{"+name+"}", formatter(v))
		}
	}
	return strings.NewReplacer(pairs...).Replace(template)
}
