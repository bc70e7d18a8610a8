package activitypub

import (
	"strings"
	"testing"

	"golang.org/x/net/html"
)

func TestTextToHTML(t *testing.T) {
	link := func(url string) string { return anchor(url, url) }
	for text, want := range map[string]string{
		" \n":                               "",
		"Vec<T> & **bold**":                 "<p>Vec&lt;T&gt; &amp; **bold**</p>",
		"one\r\ntwo\r\n \r\nthree":          "<p>one<br>two</p><p>three</p>",
		"See https://example.org/a?b=1&c.":  "<p>See " + link("https://example.org/a?b=1&c") + ".</p>",
		"(https://example.org/Go_(game))":   "<p>(" + link("https://example.org/Go_(game)") + ")</p>",
		"[slides](https://example.org/s)":   "<p>[slides](" + link("https://example.org/s") + ")</p>",
		`https://example.org/"onclick="x`:   "<p>" + link("https://example.org/") + "&#34;onclick=&#34;x</p>",
		"javascript:alert(1) and https://.": "<p>javascript:alert(1) and https://.</p>",
	} {
		if got := TextToHTML(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func FuzzTextToHTML(f *testing.F) {
	f.Add("<b>a</b> (https://example.org/a_(b)).\n\n&amp;")
	f.Fuzz(func(t *testing.T, text string) {
		var shown strings.Builder
		for tokens := html.NewTokenizer(strings.NewReader(TextToHTML(text))); tokens.Next() != html.ErrorToken; {
			switch token := tokens.Token(); {
			case token.Type == html.TextToken:
				shown.WriteString(token.Data)
			case token.Data != "p" && token.Data != "br" && token.Data != "a", len(token.Attr) > 1:
				t.Errorf("%q has produced the markup %v", text, token)
			}
		}
		withoutSpace := func(s string) string { return strings.Join(strings.Fields(s), "") }
		if withoutSpace(shown.String()) != withoutSpace(text) {
			t.Errorf("%q is shown as %q", text, shown.String())
		}
	})
}
