package vitals

import (
	"maps"
	"slices"
	"time"
)

// Severity is the seriousness of a finding.
type Severity string

// The severities.
const (
	Info    Severity = "info"    // informational
	Warning Severity = "warning" // viewers notice a problem
	Error   Severity = "error"   // viewers get no video or audio, or cannot join
)

func (s Severity) rank() int {
	switch s {
	case Error:
		return 0
	case Warning:
		return 1
	}
	return 2
}

// The codes of findings. The comment beside or above each code lists its keys in Finding.Values.
const (
	NoKeyframe        = "no_keyframe"         // seconds: longest time since a keyframe
	KeyframeDistance  = "keyframe_distance"   // seconds: between keyframes
	FrameRateVariable = "frame_rate_variable" // rate: average fps; percent: irregular frames
	FramesMissing     = "frames_missing"      // count, percent: of the last 10 s
	// expected: 0 if the encoder announced only audio, else 1
	NoVideo = "no_video"
	// track: 0 if there is no audio track, 1 if it has stopped
	NoAudio     = "no_audio"
	AudioSilent = "audio_silent" // long: 1 if it has lasted too long for a pause
	// count: gaps in the last 30 s; percent: of the audio in that time
	AudioDropouts = "audio_dropouts"
	// seconds: of audio that was dropped
	AudioLate = "audio_late"
	// percent: of elapsed time; seconds: how far behind
	ClockSlow        = "clock_slow"
	ClockFast        = "clock_fast"          // percent: of elapsed time; seconds: how far ahead
	BitRateOverLimit = "bit_rate_over_limit" // actual, limit: bit/s
	BitRateNearLimit = "bit_rate_near_limit" // actual, limit: bit/s
	// actual, usual: bit/s; late: 1 if frames are late or missing
	BitRateCollapsed    = "bit_rate_collapsed"
	EncoderReconnecting = "encoder_reconnecting" // count: lost connections in the last 5 min
	BFrames             = "b_frames"             // seconds: reordering delay
	// PixelFormat has the key depth, in bits per sample. Format is the chroma subsampling.
	PixelFormat     = "pixel_format"
	OpenGOP         = "open_gop"         // none
	CodecH265       = "codec_h265"       // none
	CodecAV1        = "codec_av1"        // none
	CodecOpus       = "codec_opus"       // none
	CodecMP3        = "codec_mp3"        // none
	FrameRateLow    = "frame_rate_low"   // seconds: between frames
	VideoUnreadable = "video_unreadable" // none
	AudioUnreadable = "audio_unreadable" // none
	TrackMisaligned = "track_misaligned" // none
	// AudioMissing has the key video, which is 1 if there is video without the announced audio.
	AudioMissing = "audio_missing"
	// AudioMismatch has the key type, the RTP payload type. Format is the announced codec.
	AudioMismatch = "audio_mismatch"
)

// Finding is a problem or observation to show to the stream's owner.
type Finding struct {
	Code     string
	Severity Severity
	Since    time.Time
	Values   map[string]float64 // measurements, under the keys that the comment on each code lists
	Format   string             // the codec or pixel format at fault, such as "MP3" or "4:4:4"

	// FromCheck is set if the finding is the problem of a check, and not a Monitor's own measurement.
	// Such a finding has its own Text, and may name the Items that it is about, such as two languages.
	FromCheck bool     `json:",omitempty"`
	Text      string   `json:",omitempty"`
	Items     []string `json:",omitempty"`
}

// IsAboutEncoder reports whether a Monitor has found the problem in the encoder's media.
func (f Finding) IsAboutEncoder() bool {
	return slices.ContainsFunc(rules[:firstDeliveryRule], func(r rule) bool { return r.code == f.Code })
}

// rule defines when a finding is raised and cleared.
type rule struct {
	code string
	// raiseAfter is the number of consecutive seconds for which the condition must hold before the
	// finding is raised. clearAfter is the number of consecutive seconds for which it must be
	// absent before the finding is cleared. Many conditions already cover several seconds.
	raiseAfter, clearAfter int
	values                 []string // names of the finding's values, in order
	severity               func(values [3]float64) Severity
}

func always(s Severity) func([3]float64) Severity { return func([3]float64) Severity { return s } }

// ruleIndex is an index into rules.
type ruleIndex int

const (
	noKeyframe ruleIndex = iota
	keyframeDistance
	frameRateVariable
	framesMissing
	noVideo
	noAudio
	audioSilent
	audioDropouts
	audioLate
	clockSlow
	clockFast
	bitRateOverLimit
	bitRateNearLimit
	bitRateCollapsed
	encoderReconnecting
	bFrames
	pixelFormat
	openGOP
	codecH265
	codecAV1
	codecOpus
	codecMP3
	frameRateLow
	videoUnreadable
	audioUnreadable
	trackMisaligned
	audioMissing
	audioMismatch
	internetDown
	internetGaps
	internetAudioOnly
	internetReduced
	internetReserve
	spareLine
	viewersFreezing
	ingestLost
	ruleCount

	// The rules from here on do not depend on the encoder.
	firstDeliveryRule = internetDown
)

// rules defines every finding. The unnamed fields are code, raiseAfter, clearAfter, values and
// severity. In a severity function, v[i] is the value that values[i] names.
var rules = [ruleCount]rule{
	// Each keyframe clears the condition for up to 4 s, so clearAfter bridges keyframes that are
	// 10 s apart.
	noKeyframe:        {NoKeyframe, 1, 6, []string{"seconds"}, always(Error)},
	keyframeDistance:  {KeyframeDistance, 1, 10, []string{"seconds"}, always(Warning)},
	frameRateVariable: {FrameRateVariable, 5, 10, []string{"rate", "percent"}, always(Warning)},
	framesMissing:     {FramesMissing, 1, 10, []string{"count", "percent"}, always(Warning)},
	noVideo: {NoVideo, 1, 3, []string{"expected"}, func(v [3]float64) Severity {
		if v[0] == 0 { // no video is expected
			return Info
		}
		return Error
	}},
	noAudio: {code: NoAudio, raiseAfter: 1, clearAfter: 3, values: []string{"track"}, severity: always(Warning)},
	audioSilent: {
		code:       AudioSilent,
		raiseAfter: 1,
		clearAfter: 3,
		values:     []string{"long"},
		severity: func(v [3]float64) Severity {
			if v[0] == 0 { // short enough to be a pause
				return Info
			}
			return Warning
		},
	},
	audioDropouts:    {code: AudioDropouts, raiseAfter: 1, clearAfter: 10, values: []string{"count", "percent"}, severity: always(Warning)},
	audioLate:        {code: AudioLate, raiseAfter: 1, clearAfter: 1, values: []string{"seconds"}, severity: always(Warning)},
	clockSlow:        {ClockSlow, 5, 10, []string{"percent", "seconds"}, always(Warning)},
	clockFast:        {ClockFast, 5, 10, []string{"percent", "seconds"}, always(Warning)},
	bitRateOverLimit: {BitRateOverLimit, 3, 5, []string{"actual", "limit"}, always(Error)},
	bitRateNearLimit: {BitRateNearLimit, 3, 5, []string{"actual", "limit"}, always(Info)},
	bitRateCollapsed: {BitRateCollapsed, 1, 5, []string{"actual", "usual", "late"}, func(v [3]float64) Severity {
		switch {
		case v[0] == 0: // nothing arrives
			return Error
		case v[2] != 0: // frames are late
			return Warning
		}
		return Info
	}},
	encoderReconnecting: {EncoderReconnecting, 1, 1, []string{"count"}, always(Warning)},
	bFrames:             {BFrames, 5, 10, []string{"seconds"}, always(Info)},
	pixelFormat:         {PixelFormat, 1, 1, []string{"depth"}, always(Warning)},
	openGOP:             {OpenGOP, 1, 1, nil, always(Warning)},
	codecH265:           {CodecH265, 1, 1, nil, always(Warning)},
	codecAV1:            {CodecAV1, 1, 1, nil, always(Warning)},
	codecOpus:           {CodecOpus, 1, 1, nil, always(Info)},
	codecMP3:            {CodecMP3, 1, 1, nil, always(Info)},
	frameRateLow:        {FrameRateLow, 1, 15, []string{"seconds"}, always(Warning)},
	videoUnreadable:     {VideoUnreadable, 1, 3, nil, always(Error)},
	audioUnreadable:     {AudioUnreadable, 1, 3, nil, always(Error)},
	trackMisaligned:     {TrackMisaligned, 1, 3, nil, always(Warning)},
	audioMissing: {AudioMissing, 1, 1, []string{"video"}, func(v [3]float64) Severity {
		if v[0] == 0 { // there is no video either
			return Error
		}
		return Warning
	}},
	audioMismatch: {AudioMismatch, 1, 1, []string{"type"}, always(Warning)},

	internetDown: {code: InternetDown, raiseAfter: 1, clearAfter: 1, values: nil, severity: always(Error)},
	internetGaps: {
		code:       InternetGaps,
		raiseAfter: 1,
		clearAfter: 1,
		values:     []string{"advised"},
		severity:   always(Error),
	},
	internetAudioOnly: {
		code:       InternetAudioOnly,
		raiseAfter: 1,
		clearAfter: 1,
		values:     []string{"advised"},
		severity:   always(Error),
	},
	internetReduced: {
		code:       InternetReduced,
		raiseAfter: 1,
		clearAfter: 1,
		values:     []string{"advised"},
		severity:   always(Warning),
	},
	internetReserve: {
		code:       InternetReserve,
		raiseAfter: 1,
		clearAfter: 1,
		values:     nil,
		severity:   always(Warning),
	},
	spareLine: {code: SpareLine, raiseAfter: 1, clearAfter: 1, values: nil, severity: always(Warning)},
	viewersFreezing: {
		code:       ViewersFreezing,
		raiseAfter: 3,
		clearAfter: 10,
		values:     []string{"count", "percent"},
		severity:   always(Warning),
	},
	ingestLost: {code: IngestLost, raiseAfter: 1, clearAfter: 1, values: nil, severity: always(Error)},
}

// Codes lists the codes that have their text in this package.
func Codes() []string {
	all := make([]string, 0, len(rules))
	for _, r := range rules {
		all = append(all, r.code)
	}
	all = append(all, RecordingStopped, QuotaExceeded)
	return append(all, slices.Sorted(maps.Keys(rejectionTexts))...)
}

// condition is the state of a rule.
type condition struct {
	active  bool          // the finding is raised
	counted bool          // the history has counted this occurrence
	streak  int           // consecutive seconds that disagreed with active
	since   time.Duration // when the condition started to hold
	values  [3]float64
}

// update records whether the rule holds in the second that ends at now.
func (c *condition) update(r *rule, holds bool, now time.Duration, values ...float64) {
	if holds {
		copy(c.values[:], values)
	}
	switch {
	case holds == c.active:
		c.streak = 0
		return
	case holds && c.streak == 0:
		c.since = now
	}
	c.streak++
	raises := holds && c.streak >= r.raiseAfter
	clears := !holds && c.streak >= r.clearAfter
	if raises || clears {
		c.active, c.streak, c.counted = holds, 0, false
	}
}

// finding describes the condition. base is the time from which c.since is measured.
func (c *condition) finding(r *rule, base time.Time) Finding {
	f := Finding{Code: r.code, Severity: r.severity(c.values), Since: base.Add(c.since), Values: make(map[string]float64, len(r.values))}
	for i, name := range r.values {
		f.Values[name] = c.values[i]
	}
	return f
}
