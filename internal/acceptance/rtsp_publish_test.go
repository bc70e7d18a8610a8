//go:build linux

package acceptance

import (
	"strings"
	"testing"
)

var rtspFlags = []string{"--rtsp", "127.0.0.1:0"}

func ffmpegRTSP(name, transport, encode string, options ...string) sourceCase {
	return sourceCase{
		name: name, soak: true, flags: rtspFlags, wrongKey: "403 invalid stream key", encode: encode, file: "clip.nut",
		command: func(in sourceInput) []string {
			return in.ffmpeg(append(options, "-f", "rtsp", "-rtsp_transport", transport, in.field("rtsp", "url"))...)
		},
	}
}

func gstreamerRTSP(transport string) sourceCase {
	return sourceCase{
		name: "GStreamer " + transport, soak: true, flags: rtspFlags, wrongKey: "(?i)forbidden|403",
		noGoodbye: true, // rtspclientsink 1.22 sometimes cancels its own TEARDOWN when it stops
		command: func(in sourceInput) []string {
			// Without -e: over UDP, rtspclientsink 1.22 sometimes waits forever for its own EOS, with any server.
			return strings.Fields("gst-launch-1.0 filesrc location=" + in.file + " ! flvdemux name=d" +
				" d.video ! queue ! h264parse ! s. d.audio ! queue ! aacparse ! s." +
				" rtspclientsink name=s protocols=" + transport + " location=" + in.field("rtsp", "url"))
		},
	}
}

func TestSourceRTSP(t *testing.T) {
	const (
		h264    = "-flags +global_header -c:v libx264 -preset ultrafast "
		bFrames = h264 + "-x264-params bframes=3:b-adapt=0 "
		h265    = "-flags +global_header -c:v libx265 -preset ultrafast -x265-params log-level=error "
		aac     = "-c:a aac -aac_coder fast -b:a 48k"
	)
	basic := ffmpegRTSP("ffmpeg", "tcp", bFrames+aac)
	basic.soak = false
	dropouts := ffmpegRTSP("dropouts", "tcp", h264+"-c:a libopus")
	dropouts.dropouts = true
	testSources(t, basic, dropouts,
		ffmpegRTSP("UDP", "udp", h264+aac),
		ffmpegRTSP("H.265 and Opus", "tcp", h265+"-c:a libopus"),
		ffmpegRTSP("LATM", "tcp", h264+aac, "-rtpflags", "latm"),
		ffmpegRTSP("MP3", "udp", h264+"-c:a libmp3lame -ar 24000"),
		ffmpegRTSP("G.711", "udp", h264+"-c:a pcm_alaw -ar 8000"),
		ffmpegRTSP("L16", "tcp", h264+"-c:a pcm_s16be"),
		gstreamerRTSP("tcp"), gstreamerRTSP("udp"),
	)
}
