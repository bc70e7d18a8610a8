package app_test

import (
	"bytes"
	"os"
	"time"

	"shoal/internal/testkit/assert"
)

// unreadableEdit splits a replay whose media is damaged, and again once it is whole.
func unreadableEdit(s *checkSite) scene {
	stream, key := s.newRecordedStream()
	whole := s.recordPart(stream, key)
	path := s.replayFile()
	content, err := os.ReadFile(path)
	assert.NoError(s, err)
	splitWith := func(content []byte) {
		assert.NoError(s, os.WriteFile(path, content, 0o640))
		s.splitInTwo(stream, whole, 2*time.Second, "", "")
	}
	damaged := bytes.Clone(content)
	damaged[len(damaged)/2]++
	return scene{breakIt: func() { splitWith(damaged) }, repair: func() { splitWith(content) }}
}
