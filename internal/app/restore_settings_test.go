package app_test

import (
	"regexp"
	"strings"
	"testing"

	"shoal/internal/app/apptest"
)

func TestRestoreKeepsNarrowerSettings(t *testing.T) {
	t.Parallel()
	cfg := apptest.Config(t)
	old, c := startOldMill(t, cfg)
	radio, widened, room := "/lives/"+c.createStream(), "/lives/"+c.createStream(), "/lives/"+c.createStream()
	video, reopened := "/../videos/"+c.createStream(), "/../videos/"+c.createStream()
	const podcast = "/video-channels/root_channel/podcast"
	withSharing := func(mode string) string {
		return regexp.MustCompile(`"sharing":"\w+"`).ReplaceAllString(c.read("/settings"), `"sharing":"`+mode+`"`)
	}
	cases := []struct {
		path, before, after string // an empty body is a DELETE
		want, gone          string // parts of the restored setting
	}{
		{path: radio + "/station", before: `{"publish":"all"}`, after: `{"publish":"shows"}`, want: `"publish":"shows"`},
		{path: widened + "/station", before: `{"publish":"shows"}`, after: `{"publish":"all"}`, want: `"publish":"shows"`},
		{path: "/settings", before: withSharing("on"), after: withSharing("off"), want: `"sharing":"off"`},
		{path: room + "/delay", after: `{"seconds":45}`, want: `"seconds":45`},
		{path: radio + "/delay", before: `{"seconds":30}`, want: `"seconds":30`},
		{path: room + "/captions", before: `{"language":"en"}`, want: `"value":null`},
		{
			path:   room + "/languages",
			before: `{"languages":[{"code":"fr"},{"code":"de","name":"German by Ada"}]}`,
			after:  `{"languages":[{"code":"de","name":"German for all our guests"}]}`,
			want:   "German for all",
			gone:   `"fr"`,
		},
		{path: room + "/deadair", before: `{"seconds":10}`, after: `{"seconds":20}`, want: `"seconds":10`},
		{path: podcast, before: `{"category":"Arts"}`, after: `{"category":"Arts","audioOnly":true}`, want: `"audioOnly":true`},
		{
			path:   video,
			before: `{"name":"With Ada","licence":1}`,
			after:  `{"name":"With a guest who has no name","licence":2,"downloadEnabled":false}`,
			want:   `"downloadEnabled":false`,
			gone:   "Ada",
		},
		{path: reopened, before: `{"commentsPolicy":2}`, after: `{"commentsPolicy":1}`, want: `"commentsEnabled":false`},
	}
	save := func(path, body string) {
		method := "PUT"
		if body == "" {
			method = "DELETE"
		}
		c.must(method, path, body, nil)
	}
	for _, tt := range cases {
		save(tt.path, tt.before)
	}
	var backup []byte
	c.must("GET", stateBackup, "", &backup)
	for _, tt := range cases {
		save(tt.path, tt.after)
	}
	old.Stop()

	_, c = restoreWithOldDisk(t, cfg, backup)
	for _, tt := range cases {
		reply := c.read(tt.path)
		isBack := tt.gone != "" && strings.Contains(reply, tt.gone)
		if isBack || !strings.Contains(reply, tt.want) {
			t.Errorf("%s: got %s, want %s and not %q", tt.path, reply, tt.want, tt.gone)
		}
	}
}
