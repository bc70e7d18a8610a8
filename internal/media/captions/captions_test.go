package captions

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

var cases = map[string]struct{ in, want string }{
	"SubRip": {
		"\ufeff1\r\n00:00:01,000 --> 00:00:02,500\r\n<font color=\"red\">Hello</font> <i>you</i>\r\nSecond & last\r\n\r\n2\r\n00:00:03,0 --> 00:00:04,000\r\n{\\an8}Top\r\n",
		"WEBVTT\n\n00:00:01.000 --> 00:00:02.500\nHello <i>you</i>\nSecond &amp; last\n\n00:00:03.000 --> 00:00:04.000\nTop\n",
	},
	"WebVTT": {
		"WEBVTT - made by\n\nSTYLE\n::cue { background: url(https://evil.example) }\n\nNOTE no\n\nname\n01:01.000 --> 01:02.000 align:start region:x line:0\n<v Ann>a &lt; b</v> <script>x</script>\n",
		"WEBVTT\n\n00:01:01.000 --> 00:01:02.000 align:start line:0\na &lt; b &lt;script&gt;x&lt;/script&gt;\n",
	},
	"an older encoding": {"1\n00:00:01,000 --> 00:00:02,000\nd\xe9j\xe0 \x9cuvre\n", "WEBVTT\n\n00:00:01.000 --> 00:00:02.000\ndéjà œuvre\n"},
	"no empty line":     {"0:01.000 --> 0:02.000\none\n0:02.000 --> 0:03.000\ntwo", "WEBVTT\n\n00:00:01.000 --> 00:00:02.000\none\n\n00:00:02.000 --> 00:00:03.000\ntwo\n"},
	"end before start":  {"0:03.000 --> 0:02.000\none\n\n0:02.000 --> 0:03.000\ntwo", "WEBVTT\n\n00:00:02.000 --> 00:00:03.000\ntwo\n"},
	"very long line":    {"0:01.000 --> 0:02.000\n" + strings.Repeat("x", 600), "WEBVTT\n\n00:00:01.000 --> 00:00:02.000\n" + strings.Repeat("x", 600) + "\n"},
	"no captions":       {"#EXTM3U\n", ""},
	"nothing":           {"", ""},
	"too large":         {strings.Repeat("x", MaxFileSize+1), ""},
}

func TestConvertLenient(t *testing.T) {
	t.Parallel()
	for name, tc := range cases {
		got, err := ConvertLenient([]byte(tc.in))
		if string(got) != tc.want || errors.Is(err, ErrFormat) != (tc.want == "") {
			t.Errorf("%s: %q, %v; want %q", name, got, err, tc.want)
		}
	}
}

func FuzzConvertLenient(f *testing.F) {
	for _, tc := range cases {
		if len(tc.in) < 1000 {
			f.Add([]byte(tc.in))
		}
	}
	f.Fuzz(func(t *testing.T, in []byte) {
		once, err := ConvertLenient(in)
		if err != nil {
			return
		}
		twice, err := ConvertLenient(once)
		if err != nil || !bytes.Equal(once, twice) {
			t.Fatalf("%q becomes %q, then %q, %v", in, once, twice, err)
		}
		packed, err := Compress(once)
		assert.NoError(t, err)
		if again, err := Decompress(packed); err != nil || !bytes.Equal(again, once) {
			t.Fatalf("%q, %v", again, err)
		}
	})
}
