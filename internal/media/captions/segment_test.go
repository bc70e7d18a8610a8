package captions

import (
	"strings"
	"testing"
)

const twoCues = "WEBVTT\n\n00:00:01.000 --> 00:00:02.000\nOne\n\n00:00:08.000 --> 00:00:11.000\nTwo\n"

func TestSegment(t *testing.T) {
	for text, want := range map[string]string{
		"0-5000-0":           "0,LOCAL:00:00:00.000\n\n00:00:01.000 --> 00:00:02.000\nOne\n",
		"9000-14000-60000":   "5400000,LOCAL:00:00:09.000\n\n00:00:09.000 --> 00:00:11.000\nTwo\n",
		"3000-4000-95443718": "28,LOCAL:00:00:03.000\n\n",
	} {
		s, ok := ParseSegment(text)
		if got := string(s.Cut([]byte(twoCues))); !ok || got != "WEBVTT\nX-TIMESTAMP-MAP=MPEGTS:"+want {
			t.Errorf("%s: got %q, %v", text, got, ok)
		}
	}
	for _, text := range []string{"", "1-2", "2-1-0", "-1-2-0", "1-2--3", "1-2-3x", "0-9999999999999999-0"} {
		if _, ok := ParseSegment(text); ok {
			t.Errorf("accepted %q", text)
		}
	}
}

func FuzzSegment(f *testing.F) {
	f.Add("0-5000-0")
	f.Fuzz(func(t *testing.T, text string) {
		if s, ok := ParseSegment(text); ok && strings.Contains(string(s.Cut([]byte(twoCues))), ":-") {
			t.Error("a time is negative")
		}
	})
}
