package program

import (
	"strings"
	"testing"
	"time"
)

func TestAbstracts(t *testing.T) {
	const event = "SUMMARY:A\nDTSTART:20300517T090000Z\nDESCRIPTION"
	table := func(heading, cell string) string {
		return "Date;Start;Title;" + heading + "\n2030-05-17;9:00;A;" + cell
	}
	schedule := func(elements string) string {
		return `<schedule><day date="2030-05-17"><room><event><title>A</title><start>09:00</start><duration>00:30</duration>` +
			elements + `</event></room></day></schedule>`
	}
	for _, tt := range []struct{ file, want string }{
		{table("Abstract", "\"One;  two\r\n\r\n\r\nThree\""), "One; two\n\nThree"},
		{table("Résumé", "<video> & <b>"), "<video> & <b>"},
		{table("Description", strings.Repeat("é", 3000)), strings.Repeat("é", 1999) + "…"},
		{table("Notes", "Fee not paid"), ""},
		{"Date,Start,Description\n2030-05-17,9:00,A", ""},
		{icsFile(event + `:One\, two\nThree`), "One, two\nThree"},
		{icsFile(event + `:<b>Q&amp\;A</b><br>on <video>`), "Q&A\non <video>"},
		{icsFile(event + ":Every day\nRRULE:FREQ=DAILY;COUNT=2"), "Every day"},
		{table("Abstract", `"Q&amp;A"`), "Q&A"},
		{icsFile(event + `;ALTREP="` + strings.Repeat("x", maxPropertyBytes) + `":One`), ""},
		{schedule("<description>Long</description><abstract>A <em>short</em> one</abstract>"), "A short one"},
		{schedule("<abstract/><description>&lt;p&gt;Long&lt;/p&gt;</description>"), "Long"},
	} {
		p, err := parse([]byte(tt.file), defaults{zone: time.UTC})
		if err != nil {
			t.Errorf("%.200q: %v", tt.file, err)
		} else if got := p.Rooms[0].Talks[0].Abstract; got != tt.want {
			t.Errorf("%.200q: abstract %q, want %q", tt.file, got, tt.want)
		}
	}
}

func TestPlainText(t *testing.T) {
	for text, want := range map[string]string{
		"<i>Keynote</i>: A beginner&#x27;s mesh":  "Keynote: A beginner's mesh",
		"A<br>B,<BR />C\nD<br>":                   "A, B, C, D",
		`<a href="/a">A</a>&nbsp;<img src="b">`:   "A",
		"<p>A</p><p>B</p>":                        "A, B",
		"Drawing on <canvas>":                     "Drawing on <canvas>",
		"<video></video> and <b>":                 "<video></video> and <b>",
		"&lt;i&gt;Italics&lt;/i&gt;":              "<i>Italics</i>",
		"Cut&copy, R&D; 1 < 2 > 0, Vec<T>, <3 <3": "Cut&copy, R&D; 1 < 2 > 0, Vec<T>, <3 <3",
	} {
		if got := plainText(text, ", "); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
