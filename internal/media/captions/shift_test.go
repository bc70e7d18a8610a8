package captions

import (
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

func TestShift(t *testing.T) {
	vtt, err := Convert([]byte("WEBVTT\n\n00:01.000 --> 00:04.000\nbefore\n\n00:03.000 --> 00:05.000 line:0\ntwo\nlines\n\n"+
		"00:07.000 --> 00:09.000\nlast\n\n00:08.000 --> 00:09.000\nafter\n"), "en")
	assert.NoError(t, err)
	const want = "WEBVTT\n\n00:00:00.000 --> 00:00:01.000 line:0\ntwo\nlines\n\n00:00:03.000 --> 00:00:04.000\nlast\n"
	if got := Shift(vtt, -4*time.Second, 4*time.Second); string(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := Shift(Shift(vtt, time.Hour, 0), -time.Hour, 0); string(got) != string(vtt) {
		t.Errorf("a round trip gives %q, want %q", got, vtt)
	}
}
