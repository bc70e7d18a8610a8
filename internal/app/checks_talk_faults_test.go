package app_test

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

var talkFaults = []fault{
	{check: "refused_talk", name: "next press is forgotten", reason: "refusal_overrun", arrange: overrunningRefusal},
	{check: "recording", name: "talk is unknown", reason: "recording_held", arrange: unknownTalk},
}

// saveRefusal saves a program with a refused talk of the given length, and a recorded one.
func (s *checkSite) saveRefusal(stream string, revision int, length time.Duration) {
	start := time.Now().Add(-time.Hour).UTC()
	s.must("PUT", "/lives/"+stream+"/talks", fmt.Sprintf(`{"revision": %d, "talks": [
		{"id": "secret", "title": "Incident review", "start": %q, "end": %q, "doNotRecord": true},
		{"id": "next", "title": "Tides", "start": %[3]q, "end": %[3]q}]}`,
		revision, start.Format(time.RFC3339), start.Add(length).Format(time.RFC3339)), nil)
}

func (s *checkSite) press(stream, talk string) {
	s.must("PUT", "/lives/"+stream+"/talks/now", `{"talk": "`+talk+`"}`, nil)
}

// overrunningRefusal shortens a refused talk that first went on the air an hour ago.
func overrunningRefusal(s *checkSite) scene {
	stream, key := s.newRecordedStream()
	s.saveRefusal(stream, 0, 2*time.Hour)
	s.press(stream, "secret")
	videos, began := s.node.RecordingParts().Catalog, time.Now().Add(-time.Hour)
	session, err := videos.BeginSession(s.Context(), catalog.NewSession{Video: stream, At: began, MaxLives: 1, MaxUser: 1})
	assert.NoError(s, err)
	_, err = videos.EndSession(s.Context(), catalog.EndSession{UUID: session.UUID, At: time.Now()})
	assert.NoError(s, err)
	s.broadcastOn(stream, key)
	return scene{
		stream:  stream,
		breakIt: func() { s.saveRefusal(stream, 1, 30*time.Minute) },
		repair:  func() { s.press(stream, "next") },
	}
}

// unknownTalk restarts a node that had no room to note which talk it must not record.
func unknownTalk(s *checkSite) scene {
	stream, key := s.newRecordedStream()
	s.saveRefusal(stream, 0, time.Hour)
	stop := s.broadcastOn(stream, key)
	return scene{
		stream: stream,
		breakIt: func() {
			s.whileOff(func() {
				stop()
				assert.NoError(s, os.WriteFile(filepath.Join(s.cfg.Data, "unrecorded-talk."+stream), nil, 0o600))
			})
			s.broadcastOn(stream, key)
		},
		repair: func() { s.press(stream, "next") },
	}
}
