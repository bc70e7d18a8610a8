package captions

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"
)

func TestLongestTrackCanBeUploadedAgain(t *testing.T) {
	vtt := []byte("WEBVTT\n")
	for at := time.Duration(0); at < 48*time.Hour; at += time.Second {
		vtt = AppendCue(vtt, at, at+time.Second, "just a few words")
	}
	got, err := Convert(vtt, "en")
	if err != nil || !bytes.Equal(got, vtt) {
		t.Errorf("got %d of %d bytes: %v", len(got), len(vtt), err)
	}
}

func TestLimits(t *testing.T) {
	const timing = "0:1 --> 0:2\n"
	for name, tc := range map[string]struct{ text, want string }{
		"lines":     {strings.Repeat("\n", MaxFileSize), "a million lines"},
		"cues":      {strings.Repeat(timing, maxCues+1), "200,000 cues"},
		"long line": {timing + strings.Repeat("<b>", maxLineSize), "line 2: the line is longer"},
		"escapes":   {timing + strings.Repeat(strings.Repeat("&", 1000)+"\n", 8000), "8 MiB"},
	} {
		_, err := Convert([]byte(tc.text), "en")
		if !errors.Is(err, ErrFormat) || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: %v, want %q", name, err, tc.want)
		}
	}
}
