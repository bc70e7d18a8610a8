package captions

import (
	"errors"
	"strings"
	"testing"

	"golang.org/x/text/encoding/htmlindex"
)

const (
	srtHead = "1\r\n00:00:01,000 --> 00:00:02,000\r\n"
	vttHead = "WEBVTT\n\n00:00:01.000 --> 00:00:02.000\n"
)

func wantCue(t *testing.T, in, lang, want string) {
	t.Helper()
	if got, err := Convert([]byte(in), lang); err != nil || string(got) != vttHead+want+"\n" {
		t.Errorf("Convert(%q, %s) = %q, %v; want text %q", in, lang, got, err, want)
	}
}

func encode(t *testing.T, name, text string) string {
	t.Helper()
	enc, err := htmlindex.Get(name)
	if err == nil {
		text, err = enc.NewEncoder().String(text)
	}
	if err != nil {
		t.Fatal(name, err)
	}
	return text
}

func TestEncodings(t *testing.T) {
	for _, tt := range []struct{ lang, encodings, text string }{
		{"fr", "windows-1252 utf-16le utf-16be", "Œuvre de Šárka — ‘oui’"},
		{"FR", "windows-1252 iso-8859-15", "Un cœur en été"},
		{"de", "windows-1252", "„Größe: 3 m³, viel\nSpaß“"},
		{"ru", "windows-1251 koi8-r", "Добрый вечер"},
		{"pl", "windows-1250 iso-8859-2", "Zażółć gęślą jaźń"},
		{"cs", "windows-1250 iso-8859-2", "Příliš žluťoučký kůň"},
		{"sr", "windows-1250", "Dobro veče, šta radiš"},
		{"sr", "windows-1251", "Добро вече"},
		{"el", "windows-1253 iso-8859-7", "Άλλος κόσμος"},
		{"tr", "windows-1254", "Işık ve düşüş"},
		{"lt", "windows-1257", "Ačiū"},
		{"he", "windows-1255", "ערב טוב"},
		{"ar", "windows-1256", "مساء الخير"},
		{"th", "windows-874", "สวัสดี"},
		{"ja", "shift_jis euc-jp", "こんばんは、世界"},
		{"ko", "euc-kr", "안녕하세요"},
		{"zh", "gbk big5", "大家晚上好，今天很高興"},
		{"zh-TW", "big5", "謝謝"},
	} {
		for name := range strings.FieldsSeq(tt.encodings) {
			wantCue(t, encode(t, name, srtHead+tt.text), tt.lang, tt.text)
		}
	}
	wantCue(t, encode(t, "utf-16le", "\ufeff"+srtHead+"Été"), "en", "Été")
	wantCue(t, srtHead+"Été à Noël \xa9 us", "fr", "Été à Noël © us")
	wantCue(t, srtHead+"Noël\nd\xe9j\xe0 l'\xe9t\xe9", "fr", "Noël\ndéjà l'été")
}

func TestCueText(t *testing.T) {
	long := strings.Repeat("word ", 200) + strings.Repeat("line\n", 12) + "end"
	for in, want := range map[string]string{
		" \nhello all":                         "hello all",
		"one\n\ntwo":                           "one\ntwo",
		"we<00:00:02.300><c.red> begin</c>":    "we begin",
		"It&#39;s &quot;on&quot; &notes; R&D":  `It's "on" &amp;notes; R&amp;D`,
		"<laughs> Vec<String>, a <b and c> d":  "&lt;laughs&gt; Vec&lt;String&gt;, a &lt;b and c&gt; d",
		"top<br/>middle<BR>bottom":             "top\nmiddle\nbottom",
		"<I>a</I> {b}b{/b} <u onclick=x>c</u>": "<i>a</i> <b>b</b> <u>c</u>",
		"&lt;b&gt;":                            "&lt;b&gt;",
		"10:30 -> 11:00\nParis --> Lyon":       "10:30 -&gt; 11:00\nParis --&gt; Lyon",
		"1984":                                 "1984",
		long:                                   long,
	} {
		wantCue(t, srtHead+in, "en", want)
		wantCue(t, vttHead+in, "en", want)
	}
}

func TestTimings(t *testing.T) {
	for _, line := range []string{
		"00:00:01 --> 00:00:02", "00:01 --> 00:02", "00:00:01,000 -> 00:00:01,1000", "0:0:1.0-->0:0:2.000000",
		"00:00:01:000 —> 00:00:02:000", "00: 00: 01,000 -- > 00: 00: 02,000 X1:10",
	} {
		wantCue(t, "1\n"+line+"\none", "en", "one")
	}
	for _, separator := range []string{"\n2\n", "\n\n2\n\n", "\n \n2 \n", "\n\n"} {
		wantCue(t, srtHead+"42"+separator+"0:03.0 --> 0:04.0\ntwo", "en", "42\n\n00:00:03.000 --> 00:00:04.000\ntwo")
	}
}

func TestErrorsNameTheLine(t *testing.T) {
	const first = srtHead + "one\n\n2\n"
	for _, tt := range []struct{ in, lang, want string }{
		{first + "00:00:04,000 --> 00:00:03,000\ntwo", "en", "line 6: the cue ends before"},
		{first + "00:00:03,000 --> 00:00:O4,000\ntwo", "en", "line 6: expected"},
		{first + "00:00:03:12 --> 00:00:04:00\ntwo", "en", "line 6: expected"},
		{first + "00:00:03,000 00:00:04,000\ntwo", "en", "line 6: expected"},
		{first + "two", "en", "line 6: expected"},
		{vttHead + "one\n\n00:03.000 00:04.000\ntwo", "en", "line 6: expected"},
		{encode(t, "windows-1251", srtHead+"Добрый вечер"), "fr", "line 3: unrecognized text encoding"},
		{encode(t, "windows-1252", srtHead+"déjà vu"), "ru", "line 3: unrecognized text encoding"},
		{encode(t, "macintosh", srtHead+"déjà vu"), "fr", "line 3: unrecognized text encoding"},
	} {
		if _, err := Convert([]byte(tt.in), tt.lang); !errors.Is(err, ErrFormat) || !strings.HasPrefix(err.Error(), tt.want) {
			t.Errorf("Convert(%q, %s): got %v, want %q", tt.in, tt.lang, err, tt.want)
		}
	}
}
