package testenv

import (
	"strings"
	"testing"
)

func TestProgramChecksOptionalParts(t *testing.T) {
	for _, tt := range []struct{ command, want string }{
		{"ffmpeg -i library -c:v libx264 -c:a aac -", "pass"},
		{"ffmpeg -i in -c:v libx264 -c:a:1 libabsent -", "skip"},
		{"gst-launch-1.0 -e fakesrc num-buffers=1 ! video/x-raw,width=2 ! tee name=t t. ! fakesink", "pass"},
		{"gst-launch-1.0 fakesrc ! absentenc ! fakesink", "skip"},
		{"timeout 5 gst-launch-1.0 fakesrc ! absentenc ! fakesink", "skip"},
	} {
		t.Run(tt.command, func(t *testing.T) {
			words := strings.Fields(tt.command)
			Program(t, words[0])
			t.Setenv("CI", "")
			r := &recorder{TB: t, outcome: "pass"}
			if Program(r, words[0], words[1:]...); r.outcome != tt.want {
				t.Errorf("outcome = %s, want %s", r.outcome, tt.want)
			}
		})
	}
}

func TestRootChecksFeatures(t *testing.T) {
	Root(t, "mounts", Mounts)
	t.Setenv("CI", "")
	r := &recorder{TB: t, outcome: "pass"}
	if Root(r, "mounts", Feature{"an unknown file system", "mount -t absentfs none /tmp"}); r.outcome != "skip" {
		t.Errorf("outcome = %s, want skip", r.outcome)
	}
}
