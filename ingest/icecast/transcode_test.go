package icecast

import (
	"slices"
	"testing"
	"time"

	"shoal/internal/media"
	"shoal/internal/media/mpegaudio"
	"shoal/internal/testkit/clips"
)

func TestStationFormat(t *testing.T) {
	defer func(d time.Duration) { flushTimeout = d }(flushTimeout)
	flushTimeout = time.Minute // these sources end before ffmpeg has started
	second := func(args string) string {
		return string(clips.Encode(t, "-f lavfi -i sine=r=48000:d=1 "+args+" -"))
	}
	station := mpegaudio.Format{Codec: mpegaudio.MP3, SampleRate: 44100, Channels: 2}
	const put = "PUT /live HTTP/1.1\r\n"
	for name, tt := range map[string]struct {
		body   string
		titles []string
	}{
		"AAC, then the station's format": {second("-f adts") + second("-ar 44100 -ac 2 -f mp3"), nil},
		"chained Opus":                   {second("-metadata title=A -f opus") + second("-metadata title=B -f opus"), []string{"A", "B"}},
	} {
		r := exchangeWithStation(t, put+basic("key")+"\r\n"+tt.body, station)
		var length time.Duration
		for _, p := range r.packets {
			if p.Codec != nil {
				continue
			}
			if h, _ := mpegaudio.ParseHeader(p.Data); h.Format != station || media.TicksToDuration(p.DTS, p.Timescale) < length {
				t.Fatalf("%s: got %+v at %d", name, h, p.DTS)
			}
			length = media.TicksToDuration(p.DTS, p.Timescale)
		}
		if length < 1900*time.Millisecond || length > 2300*time.Millisecond || !slices.Equal(r.titles, tt.titles) || r.rejection.Code != "" {
			t.Errorf("%s: got %v with titles %q and rejection %q", name, length, r.titles, r.rejection.Code)
		}
	}

	unchanged := mpegaudio.Format{Codec: mpegaudio.MP3, SampleRate: 48000, Channels: 2}
	if r := exchangeWithStation(t, put+basic("key")+"\r\n"+mp3, unchanged); len(r.packets) != 6 || !slices.Equal(r.packets[5].Data, mp3Frame) {
		t.Errorf("MP3 in the station's format was changed: %d packets", len(r.packets))
	}
}
