//go:build linux

package acceptance

import (
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/testenv"
)

// streamFormat is the format that the API reports for a running stream.
type streamFormat struct {
	width, height int     // 0: no video
	rate          float64 // declared frames per second, 0 if undeclared
	audio         bool
}

// input is one kind of encoder input.
type input struct {
	name    string // also the stream's name
	publish publishFunc
	format  streamFormat

	events      time.Duration // time by which all of the input's events have occurred
	breaks      int           // minimum number of discontinuities
	extraBreaks int           // additional discontinuities allowed
	pauses      bool          // parts may be late
	change      bool          // tracks change
	lag         bool          // audio arrives after the matching video, and lands in later parts
	burst       bool          // a burst is longer than the window in which parts are listed
	// decodeCaveat explains why a decoder that starts mid-stream may warn. If it is empty, warnings
	// fail the test.
	decodeCaveat string
}

const (
	openGOP   = "the first frames reference frames before the start"
	noKey     = "a segment need not begin with a keyframe where these are far apart"
	oneInit   = "ffmpeg's HLS demuxer does not accept a second init segment"
	thinned   = "reference frames are missing"
	lostFrame = "a frame was lost"
)

var (
	at25   = streamFormat{320, 180, 25, true}
	at30   = streamFormat{320, 180, 30, true}
	silent = streamFormat{320, 180, 25, false}
)

// A freeze outlasts both a held request and the 6 s for which parts are listed.
var (
	freezeAt  = testenv.Scale(4*time.Second, 10*time.Second)
	freezeFor = testenv.Scale(10*time.Second, 18*time.Second)
)

// inputs lists the streams that are checked concurrently. An input without events must have no
// discontinuity.
var inputs = []input{
	{name: "ffmpeg", publish: ffmpeg("25"), format: at25},
	{name: "ffmpeg-b-frames", publish: ffmpeg("24 B"), format: streamFormat{320, 180, 24, true}, decodeCaveat: openGOP},
	// These encode in real time, so they start late on a busy machine.
	{name: "gstreamer", publish: gstreamer("rtmpsink"), format: at25, pauses: true, extraBreaks: 1},
	{name: "gstreamer-2", publish: gstreamer("rtmp2sink"), format: at25, pauses: true, extraBreaks: 1},
	{name: "b-frames", publish: looped("24 B"), format: streamFormat{320, 180, 24, true}, decodeCaveat: openGOP},
	{name: "keyframes-2s", publish: looped("25"), format: at25},
	{name: "keyframes-4s", publish: looped("25 4s"), format: at25},
	{name: "keyframes-10s", publish: looped("30 10s"), format: at30, decodeCaveat: noKey},
	{name: "intra-refresh", publish: looped("30 intra refresh"), format: at30, decodeCaveat: noKey},
	{name: "rate-29-97", publish: looped("29.97"), format: streamFormat{320, 180, 29.97, true}},
	{name: "rate-50", publish: looped("50"), format: streamFormat{320, 180, 50, true}},
	{name: "rate-60", publish: looped("60"), format: streamFormat{320, 180, 60, true}},
	{name: "audio-only", publish: oneTrack("25", encoder.Audio), format: streamFormat{audio: true}},
	{name: "video-only", publish: oneTrack("25", encoder.Video), format: silent},
	{name: "variable-rate", publish: looped("25", encoder.DropRandomFrames(0.5, 1, encoder.Always)), format: at25, decodeCaveat: thinned},
	{name: "interleaved-badly", publish: looped("25", encoder.DelayTrack(encoder.Audio, 400*time.Millisecond)), format: at25, lag: true},
	{name: "empty-tags", publish: looped("25", encoder.InsertEmptyTags(encoder.Audio, 7), encoder.InsertEmptyTags(encoder.Video, 11)), format: at25},
	// RTMP timestamps have 24 bits of milliseconds, or 32 in the extended form, which wraps after
	// 49.7 days.
	{name: "clock-past-24-bits", publish: looped("25", encoder.StartAt(1<<24-5000)), format: at25},
	{name: "clock-past-24-bits-ffmpeg", publish: ffmpeg("25", "-output_ts_offset", "17000"), format: at25},
	{name: "clock-past-24-bits-old-obs", publish: oldOBS("25", encoder.StartAt(1<<24-5000)), format: at25},
	{name: "clock-past-32-bits", publish: looped("25", encoder.StartAt(1<<32-6000)), format: at25},

	{name: "no-audio-4s", publish: looped("25", encoder.Drop(encoder.Audio, between(8, 12))), format: at25, events: 13 * time.Second, lag: true},
	{name: "no-video-0-8s", publish: looped("25", encoder.Drop(encoder.Video, between(8.01, 8.8))), format: at25, events: 10 * time.Second, extraBreaks: 1, pauses: true, decodeCaveat: lostFrame},
	{
		name: "clock-jumps", publish: looped("25", encoder.JumpTimestamps(6*time.Second, 3_600_000), encoder.JumpTimestamps(9*time.Second, -7_200_000)),
		format: at25, events: 10 * time.Second, breaks: 2,
	},
	{
		name: "audio-comes-late", publish: looped("25", encoder.StartTrackLate(encoder.Audio, 6*time.Second)),
		format: at25, events: 8 * time.Second, breaks: 1, change: true,
	},
	{
		name: "resolution", publish: alternating(8*time.Second, "25", "25 small"),
		format: streamFormat{rate: 25, audio: true, width: -1}, events: 10 * time.Second, breaks: 1, extraBreaks: 100, change: true, decodeCaveat: oneInit,
	},
	{
		name: "cut-and-back", publish: reconnecting("25", 8*time.Second, 1500*time.Millisecond),
		format: at25, events: 12 * time.Second, breaks: 1, extraBreaks: 100, pauses: true,
	},
	{
		name: "taken-over", publish: takenOver("25", "50", 8*time.Second, 4*time.Second),
		format: streamFormat{320, 180, 50, true}, events: 14 * time.Second, breaks: 1, pauses: true, change: true, decodeCaveat: oneInit,
	},
	{
		name: "frozen-clock-ran", publish: looped("25", encoder.Freeze(freezeAt, freezeFor, encoder.ClockRan)),
		format: at25, events: freezeAt + freezeFor + 4*time.Second, breaks: 1, pauses: true,
	},
	{
		name: "frozen-backlog", publish: looped("25", encoder.Freeze(freezeAt, freezeFor, encoder.Backlog)),
		format: at25, events: freezeAt + freezeFor + 4*time.Second, pauses: true, burst: true,
	},
}

func between(from, to float64) encoder.Interval {
	second := float64(time.Second)
	return encoder.Interval{From: time.Duration(from * second), To: time.Duration(to * second)}
}
