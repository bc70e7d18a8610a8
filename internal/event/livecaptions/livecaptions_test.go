package livecaptions

import (
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"shoal/internal/catalog"
	"shoal/internal/media"
	"shoal/internal/media/captions"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

func TestParseBody(t *testing.T) {
	for body, want := range map[string][]fragment{
		"":                                 nil,
		"2012-12-24T00:00:06.873\n\n":      nil,
		"\ufeffGood \x00 day\r\n\r\nall\r": {{Text: "Good day\nall\n"}},
		"2012-12-24T23:59:59.500 region:reg1#cue1\r\none\r\n2012-12-25T00:00:00.500\r\ntwo<br>three\r\n": {
			{Text: "one", Age: time.Second, Written: 1356393599500}, {Text: "two\nthree", Written: 1356393600500},
		},
	} {
		if got, err := parseBody([]byte(body)); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: got %+v, %v; want %+v", body, got, err, want)
		}
	}
	for _, body := range []string{"caf\xe9", "2012-13-24T00:00:06.873\ntext", strings.Repeat("x", maxCueLength+1)} {
		if _, err := parseBody([]byte(body)); err == nil {
			t.Errorf("%.40q was accepted", body)
		}
	}
}

func TestParseLanguage(t *testing.T) {
	for code, want := range map[string]string{"en-US": "en", "FR": "fr", "jp-JP": "ja", "zh-TW": "zh-Hant", "": "", "und": "", "<b>": ""} {
		if got, ok := parseLanguage(code); ok != (want != "") || ok && got != want {
			t.Errorf("%q: got %q, %v; want %q", code, got, ok, want)
		}
	}
}

func render(t *testing.T, duration time.Duration, cues ...placedCue) (body []byte, vtt string) {
	t.Helper()
	body, _, err := encodeTrack(cues, duration)
	assert.NoError(t, err)
	text, err := captions.Decompress(body)
	assert.NoError(t, err)
	return body, string(text)
}

// FuzzPost checks that no request can add markup or cues to a replay's captions.
func FuzzPost(f *testing.F) {
	f.Add([]byte("2012-12-24T00:00:06.873\n<b>one<br><br>00:00.000 --> 00:01.000<br>two"))
	f.Fuzz(func(t *testing.T, body []byte) {
		fragments, _ := parseBody(body)
		var cues []placedCue
		for _, f := range fragments {
			cues = append(cues, placedCue{text: f.Text})
		}
		if _, vtt := render(t, time.Minute, cues...); strings.Contains(vtt, "<") || strings.Count(vtt, "-->") > 1 || strings.Count(vtt, "\n\n") > 2 {
			t.Errorf("got %q", vtt)
		}
	})
}

func TestEncodeTrack(t *testing.T) {
	at := func(seconds time.Duration, text string) placedCue {
		return placedCue{at: seconds * time.Second, text: text}
	}
	body, got := render(t, 22*time.Second, at(1, "Good"), at(2, "day"), at(2, "."), at(3, "Q&A"), at(4, ""), at(20, "Bye"))
	want := "WEBVTT\n\nNOTE live captions: 6 cues, 22 s\n\n00:00:01.000 --> 00:00:03.000\nGood day.\n\n" +
		"00:00:03.000 --> 00:00:04.000\nQ&amp;A\n\n00:00:20.000 --> 00:00:22.000\nBye\n"
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if cut := string(captions.Shown([]byte(got), 2*time.Second, 20*time.Second)); strings.Contains(cut, "Good") || !strings.Contains(cut, "Bye") {
		t.Errorf("after a trim: %q", cut)
	}
	if improves(body, 6, 22*time.Second) || !improves(body, 7, 22*time.Second) || !improves(body, 6, time.Minute) {
		t.Error("only more cues or more media must replace saved captions")
	}
	uploaded, err := captions.Convert([]byte(got), "en")
	if body, _ = captions.Compress(uploaded); err != nil || improves(body, 7, time.Minute) {
		t.Errorf("an uploaded file would be replaced: %v", err)
	}
	for _, tt := range []struct {
		vtt   string
		until time.Duration
		want  string
	}{
		{got, time.Second, got},
		{got, 3500 * time.Millisecond, "WEBVTT\n\nNOTE live captions: 6 cues, 22 s\n\n00:00:20.000 --> 00:00:22.000\nBye\n"},
		{string(uploaded), time.Minute, string(uploaded)},
	} {
		if kept := string(dropBefore([]byte(tt.vtt), tt.until)); kept != tt.want {
			t.Errorf("dropBefore(%v) = %q, want %q", tt.until, kept, tt.want)
		}
	}
}

// TestLongTrack has 150 words a minute, with word frequencies like those of a natural language.
// The longest replay, that of a radio show, lasts 48 hours.
//
//shoal:test norace
func TestLongTrack(t *testing.T) {
	length := testenv.Scale(12*time.Hour, 48*time.Hour)
	words := rand.NewZipf(rand.New(rand.NewPCG(1, 2)), 1.1, 2, 10_000)
	var cues []placedCue
	for at := time.Duration(0); at < length; at += 401 * time.Millisecond {
		cues = append(cues, placedCue{at, at, strconv.FormatUint(words.Uint64()*77_773, 26)})
	}
	body, vtt := render(t, length, append(cues, placedCue{length, length, "Goodbye"})...)
	t.Logf("%v: %d bytes, %d compressed", length, len(vtt), len(body))
	if len(body) > catalog.MaxCaptionBytes || !strings.HasSuffix(vtt, "Goodbye\n") {
		t.Error("the track does not fit")
	}
}

func TestJournalCarriesAndSurvivesTornWrites(t *testing.T) {
	j, first, second := &journals{dir: t.TempDir()}, journalID{uuid.NewString(), "en"}, journalID{uuid.NewString(), "en"}
	j.add(first.Session, cue{ID: "a", Segment: 1, Language: "en"})
	j.add(first.Session, cue{ID: "b", Segment: 2, Language: "en"})
	j.add(first.Session, cue{ID: "x", Segment: 2, Language: "fr"})
	j.add(second.Session, cue{ID: "c", Segment: 2, Language: "en"})
	pastCut := func(c cue) bool { return c.Segment >= 2 }
	var got string
	for _, err := range []error{
		j.write(second, []byte("\n{\"i\":")), j.flush(), j.carry(first, second.Session, pastCut), j.carry(first, second.Session, pastCut),
		j.read(second, func(c cue) { got += c.ID }),
	} {
		if err != nil {
			t.Error(err)
		}
	}
	if got != "bc" {
		t.Errorf("got cues %q, want bc", got)
	}
}

func TestJournalLimitIsPerLanguage(t *testing.T) {
	j, session := &journals{dir: t.TempDir()}, uuid.NewString()
	full, other := journalID{session, "en"}, journalID{session, "zh-Hant"}
	assert.NoError(t, errors.Join(j.write(full, nil), os.Truncate(j.path(full, journalExt), maxJournalBytes+1)))
	for _, language := range []string{"en", "zh-Hant", "/../x"} {
		j.add(session, cue{Language: language})
	}
	if err := j.flush(); !errors.Is(err, errJournalFull) || j.size(other) == 0 {
		t.Errorf("flush returned %v and wrote %d bytes in the second language", err, j.size(other))
	}
	if got := j.list(journalExt); !slices.Equal(got, []journalID{full, other}) {
		t.Errorf("got journals %v", got)
	}
}

func TestDelayOfPosts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var in input
		for _, tt := range []struct {
			name                string
			seq                 uint64
			wait, written, want time.Duration // seconds
		}{
			{"first", 1, 0, 1000, 0},
			{"after a pause", 2, 60, 1060, 0},
			{"start of a backlog", 3, 100, 1062, 98},
			{"same time", 4, 0, 1062, 98},
			{"another sender", 70, 0, 500, 0},
			{"rest of the backlog", 5, 1, 1150, 11},
			{"caught up", 6, 1, 1162, 0},
			{"clock set back", 7, 1, 100, 0},
			{"clock set forward", 8, 1, 9000, 0},
			{"plain text", 9, 60, 0, 0},
			{"after skipped numbers", 20, 0, 9020, 40},
			{"steady", 21, 5, 9025, 40},
			{"steady for long, so a slower clock", 22, 5, 9030, 0},
		} {
			time.Sleep(tt.wait * time.Second)
			p := post{Seq: &tt.seq, Fragments: []fragment{{Written: int64(tt.written) * 1000}}}
			got := p.lateness(in.recent)
			if got.delay != tt.want*time.Second {
				t.Errorf("%s: got %v, want %d s", tt.name, got.delay, tt.want)
			}
			in.recent = append(in.recent, acceptedPost{p, time.Now(), got})
		}
	})
}

func TestBatchesAreRepeatedButAppliedOnce(t *testing.T) {
	receiver := New(Options{Delayed: func(id media.LiveID) bool { return id == "delayed" }})
	sender := &outbox{process: "p"}
	for _, id := range []media.LiveID{"direct", "delayed", "direct"} {
		sender.add(entry{Stream: id})
		receiver.receive("sender", sender.take("receiver"))
		sender.finish("receiver", 0) // the answer was lost
	}
	if n := len(receiver.feeds["direct"].lines); n != 2 || receiver.hasLines("delayed") || len(receiver.streams["delayed"].held) != 1 {
		t.Errorf("published %d lines, want 2, and one held", n)
	}
}
