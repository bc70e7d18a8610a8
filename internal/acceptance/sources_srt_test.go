//go:build linux

package acceptance

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/network/listen"
	"shoal/internal/testkit/node"
)

func TestSourceSRT(t *testing.T) {
	flags := []string{"--srt", "127.0.0.1:0"}
	ffmpeg := func(in sourceInput) []string { return in.ffmpeg("-f", "mpegts", in.field("srt", "url")) }
	withCodecs := func(name, encode string) sourceCase {
		return sourceCase{name: name, soak: true, flags: flags, file: "clip.mkv", encode: encode, wrongKey: "failed", command: ffmpeg}
	}
	testSources(t, sourceCase{name: "ffmpeg", flags: flags, wrongKey: "failed", command: ffmpeg},
		withCodecs("H.265 and Opus", "-c:v libx265 -preset ultrafast -x265-params open-gop=0:pools=none -frames:v 500 -c:a libopus"),
		withCodecs("MP3", "-c:v libx264 -preset ultrafast -c:a libmp3lame"),
		withCodecs("MP2", "-c:v libx264 -preset ultrafast -c:a mp2"),
		withCodecs("AC-3", "-c:v libx264 -preset ultrafast -c:a ac3"),
		sourceCase{
			name: "dropouts", soak: true, flags: flags, dropouts: true, wrongKey: "failed",
			command: func(in sourceInput) []string {
				return in.ffmpeg("-pes_payload_size", "0", "-f", "mpegts", in.field("srt", "url"))
			},
		},
		sourceCase{
			name: "GStreamer with a passphrase", soak: true, wrongKey: "(?i)error|warning",
			flags: append(flags, "--srt-passphrase", "correct-horse-battery"),
			command: func(in sourceInput) []string {
				return strings.Fields("gst-launch-1.0 -e filesrc location=" + in.file + " ! flvdemux name=d" +
					" d.video ! queue ! h264parse ! m. d.audio ! queue ! aacparse ! m. mpegtsmux name=m alignment=7" +
					" ! srtsink uri=" + in.field("srt", "url") + " passphrase=" + in.field("srt", "passphrase"))
			},
		})
}

var rtmpsFlags = []string{"--rtmps", "127.0.0.1:0", "--https", "127.0.0.1:0", "--tls.local-ca", "--tls.hosts", "127.0.0.1"}

func TestSourceRTMPS(t *testing.T) {
	testSources(t, sourceCase{
		name: "ffmpeg", flags: rtmpsFlags, wrongKey: "invalid stream key",
		command: func(in sourceInput) []string {
			return in.ffmpeg("-f", "flv", "-tls_verify", "1", "-ca_file", filepath.Join(in.node.Data, listen.CAFile), in.field("rtmps", "server")+"/"+in.key)
		},
	}, sourceCase{
		name: "GStreamer", soak: true, flags: rtmpsFlags, wrongKey: "(?i)denied",
		command: func(in sourceInput) []string {
			return strings.Fields("gst-launch-1.0 -e filesrc location=" + in.file + " ! flvdemux name=d" +
				" d.video ! queue ! h264parse ! m. d.audio ! queue ! aacparse ! m. flvmux name=m streamable=true" +
				" ! rtmp2sink tls-validation-flags=0 location=" + in.field("rtmps", "server") + "/" + in.key)
		},
	})
}

func TestRTMPSURL(t *testing.T) {
	parallel(t, time.Second)
	h := newSite(t, node.Options{Args: rtmpsFlags})
	v, _ := h.createLive("Secure", nil)
	var live struct{ RTMPSURL string }
	h.mustCall(http.MethodGet, "/api/v1/videos/live/"+v.UUID, nil, &live)
	if want := (sourceInput{studio: h.studioOf(v.UUID), key: "key"}).field("rtmps", "server"); live.RTMPSURL != want {
		t.Errorf("rtmpsUrl is %q, want %q", live.RTMPSURL, want)
	}
}
