package provision

import (
	"os"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestKeepListeners(t *testing.T) {
	text, err := os.ReadFile("../../deploy/shoal.yaml")
	assert.NoError(t, err)
	const srt, rtsp = `srt: ":8890" ` + installerComment + ":8890", `rtsp: ":8554" ` + installerComment + ":8554"
	sample := string(text)
	image := strings.NewReplacer("\nhttp: \":8080\"", "\nhttp: \":80\"", "\nsrt: \"\"", "\n"+srt, "\nrtsp: \"\"", "\n"+rtsp).Replace(sample)
	for _, tt := range []struct {
		name, next, current string
		want                string // http, srt and rtsp; a star marks what the browser may change
	}{
		{"other keys", "log:\n  level: debug", image, ":80 :8890* :8554*"},
		{"flow style", `{"log": {"level": "debug"}}`, image, ":80 :8890* :8554*"},
		{"indented", "---\n  log: {level: debug}\n...\n", image, ":80 :8890* :8554*"},
		{"only comments", "# http: \":8080\"", image, ":80 :8890* :8554*"},
		{"no values", "http:\nsrt:\n", image, ":80 :8890* :8554*"},
		{"copy of the sample", sample, image, ":80 :8890* :8554*"},
		{"edited sample", strings.Replace(sample, "\nsrt: \"\"", "\nsrt: \":9000\"", 1), image, ":80 :9000 :8554*"},
		{"chosen values", "http: \":8080\"\nsrt: \"\"\n'rtsp': \":554\"", image, ":8080  :554"},
		{"after an earlier file", "log: {level: debug}", "http: \":81\"\nsrt: \":9000\"\nrtsp: \"\"", ":81 :9000* -"},
		{"unreadable current file", "log: {level: debug}", "\t[", ":80 :8890* :8554*"},
	} {
		merged, err := keepListeners([]byte(tt.next), []byte(tt.current), []byte(image))
		if err != nil {
			t.Fatalf("%s: %v", tt.name, err)
		}
		document, err := parseConfig(merged)
		if err != nil {
			t.Fatalf("%s: %v", tt.name, err)
		}
		var got []string
		for _, key := range []string{"http", "srt", "rtsp"} {
			switch value := valueOf(document, key); {
			case value == nil:
				got = append(got, "-")
			case value.LineComment == installerComment+value.Value:
				got = append(got, value.Value+"*")
			default:
				got = append(got, value.Value)
			}
		}
		if strings.Join(got, " ") != tt.want || strings.Contains(tt.next, "debug") && !strings.Contains(string(merged), "debug") {
			t.Errorf("%s: got %q, want %q, in:\n%.300s", tt.name, got, tt.want, merged)
		}
	}
}

func FuzzKeepListeners(f *testing.F) {
	const image = "http: \":80\"\nsrt: \":8890\" " + installerComment + ":8890\n"
	f.Add([]byte("{log: &a {level: debug}, srt: }"))
	f.Fuzz(func(t *testing.T, next []byte) {
		merged, err := keepListeners(next, []byte(image), []byte(image))
		if err == nil && !strings.Contains(string(merged), "srt") {
			t.Errorf("%q became %q", next, merged)
		}
	})
}
