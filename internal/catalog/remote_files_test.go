package catalog

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/testkit/assert"
)

// remoteFilesScript adds a remote video's files, exceeds their limits, and removes them.
func remoteFilesScript(t *testing.T, s *fsmtest.State) {
	c := New(s, s)
	file := RemoteFile{URL: "https://tube.example/1.webm", MediaType: "video/webm", Width: 640, Height: 360, Bytes: 5 << 30}
	var many []RemoteCaption
	for n := range maxCaptions + 1 {
		many = append(many, RemoteCaption{fmt.Sprint("l", n), fmt.Sprint("https://tube.example/", n)})
	}
	long := RemoteCaption{"fr", strings.Repeat("x", maxCaptionURLs)}
	for _, step := range []struct{ input, kept RemoteFiles }{
		{RemoteFiles{File: file}, RemoteFiles{File: file}},
		{RemoteFiles{Captions: many}, RemoteFiles{Captions: many[:maxCaptions]}},
		{},
		{RemoteFiles{file, []RemoteCaption{many[0], many[0], long, many[1]}}, RemoteFiles{file, many[:2]}},
	} {
		v := newRemoteVideo("tube.example", 1, func(v *Video) { v.Remote.RemoteFiles = step.input })
		put(t, c, v)
		got, err := c.Video(t.Context(), v.UUID)
		if err != nil || !reflect.DeepEqual(got.Remote.RemoteFiles, step.kept) {
			t.Fatalf("%+v, %v; want %+v", got.Remote, err, step.kept)
		}
		before := c.Index()
		if put(t, c, v); c.Index() != before {
			t.Errorf("%+v was written again", step.input)
		}
	}
}

func TestRemoteFiles(t *testing.T) { remoteFilesScript(t, fsmtest.New(t, Register)) }

func TestListRemoteVideosByFile(t *testing.T) {
	s := fsmtest.New(t, Register)
	c := New(s, s)
	withFile := newRemoteVideo("tube.example", 1, func(v *Video) { v.Remote.File.URL = "https://tube.example/1.mp4" })
	withCaptions := newRemoteVideo("tube.example", 2, func(v *Video) {
		v.Remote.Captions = []RemoteCaption{{Language: "fr", URL: "https://tube.example/fr.vtt"}}
	})
	put(t, c, withFile)
	put(t, c, withCaptions)
	for hasFile, want := range map[bool]string{true: withFile.UUID, false: withCaptions.UUID} {
		videos, total, err := c.Videos(t.Context(), VideoFilter{Locality: RemoteOnly, HasFile: &hasFile})
		assert.NoError(t, err)
		if total != 1 || videos[0].UUID != want {
			t.Errorf("HasFile %v: got %d videos, want only %s", hasFile, total, want)
		}
	}
}
