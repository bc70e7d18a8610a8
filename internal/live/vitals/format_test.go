package vitals

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

func TestFormatFindings(t *testing.T) {
	for _, tc := range []struct {
		name string
		edit func(i int, u *media.Unit) // a unit without a payload is unreadable
		want []string
	}{
		{"intra refresh", func(_ int, u *media.Unit) { u.Key, u.Recovery = false, u.Key }, nil},
		{"open GOP", func(_ int, u *media.Unit) {
			if u.Key {
				u.Key, u.Recovery, u.PTS = false, true, u.PTS+7200
			}
		}, []string{OpenGOP}},
		{"stills", func(i int, u *media.Unit) { u.Key, u.Repeat = true, i%125 != 0 }, []string{FrameRateLow}},
		{"pause", func(i int, u *media.Unit) { u.Repeat = i > 100 }, []string{NoVideo}},
		{"no parameters", func(_ int, u *media.Unit) { u.Payload = nil }, []string{VideoUnreadable}},
	} {
		m := New()
		m.Connected(day, 0)
		in := newFakeIngest(t, m)
		in.video, in.audio = true, true
		in.begin("start", 0, day)
		for i := range 500 {
			at, dts := day.Add(time.Duration(i)*40*time.Millisecond), int64(i)*3600
			u := media.Unit{Track: 1, DTS: dts, PTS: dts, Key: i%50 == 0, Payload: make([]byte, 50)}
			m.Unit(&media.Unit{Track: 2, DTS: int64(i) * 1920, Payload: u.Payload}, at)
			if tc.edit(i, &u); u.Payload == nil {
				m.Unreadable(media.Video, at)
			} else {
				m.Unit(&u, at)
			}
		}
		var got []string
		for _, f := range m.Report(day.Add(20 * time.Second)).Findings {
			got = append(got, f.Code)
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: findings %v, want %v", tc.name, got, tc.want)
		}
	}
}

// Ingest fills short pauses of a variable frame rate, which must not hide the keyframe interval.
func TestShortPausesKeepKeyframeInterval(t *testing.T) {
	m := New()
	m.Connected(day, 0)
	in := newFakeIngest(t, m)
	in.video = true
	in.begin("start", 0, day)
	for i := range 500 {
		dts := int64(i) * 3600
		u := media.Unit{Track: 1, DTS: dts, PTS: dts, Key: i%50 == 0, Repeat: i%25 > 15, Payload: make([]byte, 50)}
		m.Unit(&u, day.Add(time.Duration(i)*40*time.Millisecond))
	}
	if got := m.timing.lastKeyframeInterval; got != 2*time.Second {
		t.Errorf("the keyframe interval is %v, want 2s", got)
	}
}

func TestBitRateIsReportedBeforeAndAfterRejection(t *testing.T) {
	m := New()
	m.Connected(day, 10e6)
	in := newFakeIngest(t, m)
	in.video = true
	in.begin("start", 0, day)
	at, payload := day, make([]byte, 100_000)
	for i := range int64(200) {
		m.Unit(&media.Unit{Track: 1, DTS: i * 3600, PTS: i * 3600, Key: true, Payload: payload}, at)
		at = at.Add(40 * time.Millisecond)
	}
	want := func(code string) {
		t.Helper()
		if f := m.Report(at).Findings; len(f) == 0 || f[0].Code != code || !strings.Contains(Text(f[0]), "20 Mbit/s, above the limit of 10 Mbit/s") {
			t.Errorf("findings %+v, want %s", f, code)
		}
	}
	want(BitRateOverLimit)
	m.Reject(Rejection{Code: RejectedBitRate}, at)
	m.Disconnected(at, true)
	want(RejectedBitRate)
	if m.Connected(at, 0); m.RejectionText() != "" {
		t.Error("the rejection outlived the next connection")
	}
}

func TestEveryCodeIsTranslated(t *testing.T) {
	for _, language := range []string{"en", "fr"} {
		locale, err := os.ReadFile("../../web/ui/locales/" + language + "/studio.json")
		assert.NoError(t, err)
		for _, code := range Codes() {
			for _, key := range []string{code + ".title", code + ".cure"} {
				if !strings.Contains(string(locale), `"finding.`+key) {
					t.Errorf("%s lacks finding.%s", language, key)
				}
			}
		}
	}
}
