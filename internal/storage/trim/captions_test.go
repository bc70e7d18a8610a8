package trim

import (
	"strings"
	"testing"
	"time"

	"shoal/internal/media/captions"
)

func TestCorrectionKeepsTrimmedCaptions(t *testing.T) {
	const cues = "\n\n00:00:01.000 --> 00:00:02.000\nbefore\n\n00:00:09.000 --> 00:00:11.000\nat the start\n" +
		"\n00:00:14.000 --> 00:00:15.000\nmisteak\n\n00:00:19.000 --> 00:00:21.000\nat the end\n\n00:00:25.000 --> 00:00:26.000\nafter\n"
	correct := func(vtt []byte) string { return strings.Replace(string(vtt), "misteak", "mistake", 1) }
	trim := Trim{Start: 10 * time.Second, End: 20 * time.Second}
	for _, header := range []string{"WEBVTT", captions.LiveHeader} {
		stored := []byte(header + cues)
		upload := correct(trim.Captions(stored))
		replaced := trim.ReplaceCaptions(stored, []byte(upload))
		if got := string(trim.Captions(replaced)); got != upload {
			t.Errorf("the trimmed video has %q, want the upload %q", got, upload)
		}
		if got, want := string(Trim{}.Captions(replaced)), correct(stored); got != want {
			t.Errorf("without the trim, the video has %q, want %q", got, want)
		}
		if got := string(Trim{End: 14500 * time.Millisecond}.Captions(replaced)); !strings.Contains(got, "mistake") {
			t.Errorf("a trim hides the corrected cue as if it were live: %q", got)
		}
		if got := string(Trim{}.ReplaceCaptions(stored, []byte(upload))); got != upload {
			t.Errorf("an upload to an untrimmed video stores %q, want %q", got, upload)
		}
	}
}

func TestUploadBeyondTrimReplacesThatTime(t *testing.T) {
	const stored = "WEBVTT\n\n00:00:01.000 --> 00:00:02.000\nold\n\n00:00:25.000 --> 00:00:26.000\nold\n"
	upload := strings.ReplaceAll(stored, "old", "new")
	if got := string(Trim{End: 20 * time.Second}.ReplaceCaptions([]byte(stored), []byte(upload))); got != upload {
		t.Errorf("got %q, want %q", got, upload)
	}
}
