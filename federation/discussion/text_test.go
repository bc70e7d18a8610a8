package discussion

import (
	"strings"
	"testing"

	"shoal/federation/activitypub"
)

var texts = map[string]string{
	"<p>One</p><p>Two<br>lines</p>":                  "One\n\nTwo\nlines",
	"a &lt;b&gt; &amp; c":                            "a <b> & c",
	"<script>alert(1)</script><b onclick=x>bold</b>": "bold",
	`<a href="https://a.example/long/path"><span class="invisible">https://</span><span class="ellipsis">a.example/lo</span><span class="invisible">ng/path</span></a>!`: "https://a.example/long/path!",
	`<a href="https://a.example/@bea">@<span>bea</span></a> hi`:        "@bea@a.example hi",
	`<a href="https://a.example/@bea">@bea@b.example</a>`:              "@bea@b.example",
	`<a href="https://a.example/x">the programme</a>`:                  "the programme (https://a.example/x)",
	`<a href="javascript:alert(1)">click</a>`:                          "click",
	"<pre><code>if x {<br>  y()<br>}</code></pre>":                     "if x {\n  y()\n}",
	"<p>One\n  <b>two</b>\n  <br>\n  three</p>":                        "One two\nthree",
	"<ul><li>a</li><li>b</li></ul>":                                    "- a\n- b",
	"<style>p{}</style><title>x</title>text</style> <a href='https://": "text",
}

func TestHTMLToText(t *testing.T) {
	for source, want := range texts {
		checkEqual(t, source, htmlToText(source), want)
	}
	checkEqual(t, "line breaks beside tags", htmlToText("<p>very\n<b>good</b>\ntalk\n</p>\n<p>Thanks</p>"), "very good talk\n\nThanks")
	checkEqual(t, "source text", noteText(&activitypub.Note{Content: "a < b\n*c*", MediaType: "text/markdown"}), "a < b\n*c*")
	checkEqual(t, "with a warning", noteText(&activitypub.Note{Content: "<p>The end</p>", Summary: "Spoiler"}), "Spoiler\n\nThe end")
}

func TestStripMentions(t *testing.T) {
	names := []string{"town@here.example", "bea@a.example"}
	for text, want := range map[string]string{
		"@town@here.example Hello":                                "Hello",
		"@Bea@a.example @town@here.example\nHello @bea@a.example": "Hello @bea@a.example",
		"@eve@a.example @bea@a.example Hello":                     "@eve@a.example @bea@a.example Hello",
		"@bea@a.example":                                          "@bea@a.example",
		"Hello":                                                   "Hello",
		"@bea@a.example.org Hello":                                "@bea@a.example.org Hello",
	} {
		checkEqual(t, text, stripMentions(text, names), want)
	}
}

func FuzzHTMLToText(f *testing.F) {
	for source := range texts {
		f.Add(source)
	}
	f.Fuzz(func(t *testing.T, source string) {
		if got := htmlToText(source); len(got) > 4*len(source)+16 && !strings.Contains(source, "&") {
			t.Errorf("%q became %q", source, got)
		}
	})
}
