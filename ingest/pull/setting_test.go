package pull

import (
	"errors"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestPastedURLs(t *testing.T) {
	for text, want := range map[string]struct{ url, user, password string }{
		"rtsp://10.0.0.2/main":                             {"rtsp://10.0.0.2/main", "", ""},
		"\u200b RTSP://admin:pw@cam:554/a?b=1&c=2\u00a0\n": {"rtsp://cam:554/a?b=1&c=2", "admin", "pw"},
		`"rtsps://admin:p%40ss@[fd00::1]:322/x"`:           {"rtsps://[fd00::1]:322/x", "admin", "p@ss"},
		"rtsp://admin:p@ss/w#r?d:100%@10.0.0.2/main":       {"rtsp://10.0.0.2/main", "admin", "p@ss/w#r?d:100%"},
		"rtsp://admin:123/45@cam.local":                    {"rtsp://cam.local", "admin", "123/45"},
		"rtsp://me@example.org:pä ss@cam.local/x":          {"rtsp://cam.local/x", "me@example.org", "pä ss"},
		"rtsp://admin:@10.0.0.2/live@main":                 {"rtsp://10.0.0.2/live@main", "admin", ""},
		"rtsp://10.0.0.2/x?user=a&password=b@c#1%":         {"rtsp://10.0.0.2/x?user=a&password=b@c%231%25", "", ""},
	} {
		s, err := Request{URL: text}.Apply(nil)
		if err != nil || s.URL != want.url || s.Username != want.user || s.Password != want.password {
			t.Errorf("%q: got %+v, %v; want %+v", text, s, err, want)
		}
	}
}

func TestInvalidRequests(t *testing.T) {
	for request, field := range map[Request]string{
		{}:                                   "url",
		{URL: "srt://cam?passphrase=secret"}: "url",
		{URL: "http://a.example/", CreditURL: "javascript://a/secret"}: "creditUrl",
		{URL: "rtmp://admin:secret@cam/"}:                              "url",
		{URL: "rtsp://a.b:123/secret@cam/"}:                            "url",
		{URL: "rtsp://admin:secret@"}:                                  "url",
		{URL: "rtsp://admin:secret@cam:70000/"}:                        "url",
		{URL: "rtsp://cam/secret\r\nCSeq: 1"}:                          "url",
		{URL: "rtsp://a%0d%0ab:secret@cam/"}:                           "username",
		{URL: "rtsp://cam/", Password: "secret"}:                       "username",
		{URL: "rtsps://cam/", Fingerprint: "ab"}:                       "fingerprint",
	} {
		_, err := request.Apply(nil)
		if e, ok := errors.AsType[*FieldError](err); !ok || e.Field != field || strings.Contains(e.Error(), "secret") {
			t.Errorf("%+v: got %v, want an error about %s", request, err, field)
		}
	}
}

func TestSavedCredentialsStayWithTheirHost(t *testing.T) {
	old, err := Request{URL: "rtsp://admin:secret@cam/main"}.Apply(nil)
	assert.NoError(t, err)
	for request, want := range map[Request]string{
		{Mute: true}:             "secret",
		{URL: "rtsp://cam/sub"}:  "secret",
		{Password: "new "}:       "new",
		{URL: "rtsp://other/"}:   "",
		{URL: "rtsp://cam:8554"}: "",
	} {
		if s, err := request.Apply(&old); err != nil || s.Password != want {
			t.Errorf("%+v: got password %q, %v; want %q", request, s.Password, err, want)
		}
	}
}

func FuzzParseURL(f *testing.F) {
	f.Add("rtsp://admin:p@ss/w#r?d%@10.0.0.2:554/main?x=%zz")
	f.Add("rtsps://[fe80::1%25eth0]/")
	f.Fuzz(func(t *testing.T, text string) {
		s, err := parseURL(text)
		if u := s.url(); err == nil && (u.Host == "" || u.User != nil || strings.ContainsAny(s.URL, "\r\n ")) {
			t.Errorf("%q became %q", text, s.URL)
		}
	})
}

func TestKeepsCamera(t *testing.T) {
	pin := strings.Repeat("ab", 32)
	old := Setting{URL: "rtsps://10.0.0.2/main", Username: "admin", Password: "secret", Fingerprint: pin}
	for request, want := range map[Request]bool{
		{Mute: true, Fingerprint: pin}:          true,
		{Fingerprint: strings.ToUpper(pin)}:     true,
		{Mute: true}:                            false,
		{Fingerprint: strings.Repeat("cd", 32)}: false,
		{Fingerprint: pin, URL: "rtsps://cam/"}: false,
		{Fingerprint: pin, URL: old.URL}:        false,
		{Fingerprint: pin, Username: "admin"}:   false,
		{Fingerprint: pin, Password: "secret"}:  false,
	} {
		if got := request.KeepsCamera(old); got != want {
			t.Errorf("%+v: got %v, want %v", request, got, want)
		}
	}
}

func TestCredit(t *testing.T) {
	for request, want := range map[Request][2]string{
		{URL: "https://tube.example.org/w/abc?token=secret#t"}:        {"tube.example.org", "https://tube.example.org/w/abc"},
		{URL: "https://tube.example.org/videos/embed/abc"}:            {"tube.example.org", "https://tube.example.org/w/abc"},
		{URL: "http://me:secret@radio.example.org:8000/secret"}:       {"radio.example.org", "http://radio.example.org:8000/"},
		{URL: "http://10.0.0.2/live.m3u8"}:                            {},
		{URL: "rtsp://cam.example.org/"}:                              {},
		{URL: "srt://example.org:9000", Password: "secret"}:           {},
		{URL: "srt://example.org:9000", CreditName: " Opera "}:        {"Opera", ""},
		{URL: "http://10.0.0.2/", CreditURL: "https://example.org/a"}: {"example.org", "https://example.org/a"},
	} {
		if s, err := request.Apply(nil); err != nil || [2]string{s.Credit.Name, s.Credit.URL} != want {
			t.Errorf("%+v: got %+v, %v; want %q", request, s.Credit, err, want)
		}
	}
}
