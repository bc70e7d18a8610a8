package app_test

import (
	"bytes"
	"os"
	"path/filepath"
	"time"

	"shoal/internal/testkit/assert"
)

// unreadableEdit splits a replay whose media is damaged, and again once it is whole.
func unreadableEdit(s *checkSite) scene {
	stream, key := s.newRecordedStream()
	whole := s.recordPart(stream, key)
	replay, err := s.node.RecordingParts().Catalog.Video(s.Context(), whole.Video)
	assert.NoError(s, err)
	files, err := filepath.Glob(filepath.Join(s.disk, replay.Recordings[0].Session, "main*.mp4"))
	assert.NoError(s, err)
	path := files[0]
	content, err := os.ReadFile(path)
	assert.NoError(s, err)
	splitWith := func(content []byte) {
		assert.NoError(s, os.WriteFile(path, content, 0o640))
		s.splitInTwo(stream, whole, 2*time.Second, "", "")
	}
	damaged := bytes.Clone(content)
	clear(damaged[len(damaged)/3 : len(damaged)/2]) // several chunks, with their headers
	return scene{breakIt: func() { splitWith(damaged) }, repair: func() { splitWith(content) }}
}

// conflictingEdit splits a replay on a board without its server, where someone restricts that replay.
func conflictingEdit(s *checkSite) scene {
	stream, key := s.newRecordedStream()
	server := s.moveToBoard()
	whole := s.recordPart(stream, key)
	return scene{breakIt: func() {
		s.loseServer(server)
		s.splitInTwo(stream, whole, 2*time.Second, "", "")
		s.whileOff(func() {
			server.start(server.cfg)
			restrict := func() error { return server.call("PUT", "/../videos/"+whole.Video, `{"privacy":2}`, nil) }
			eventually.NoError(s, "the restriction", restrict)
		})
	}}
}
