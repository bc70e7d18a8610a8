//go:build linux

package acceptance

import (
	"net/http"

	"shoal/internal/storage/timeline"
)

// splitOffMarkedPart leaves the video with its harmless end, and the rest in private parts. The longest
// part keeps a video, so the rest is cut into shorter ones.
func splitOffMarkedPart(s *subject) {
	const path = "/shoal/lives/{uuid}/timeline"
	var before timeline.Timeline
	s.await("the replay can be edited", func() bool {
		s.call(http.MethodGet, path, nil, &before)
		return len(before.Parts) == 1 && before.Parts[0].Locked == ""
	})
	whole := before.Parts[0]
	parts := []timeline.WantedPart{{Start: whole.End.Add(-harmlessLength * 3 / 4), End: whole.End}}
	for end := parts[0].Start; end.After(whole.Start); end = parts[0].Start {
		parts = append([]timeline.WantedPart{{Start: end.Add(-harmlessLength / 3), End: end}}, parts...)
	}
	s.call(http.MethodPost, path+"/edit", timeline.Edit{Version: before.Version, Parts: parts}, nil)
	var progress timeline.Progress
	s.await("the edit has ended", func() bool {
		s.call(http.MethodGet, path+"/edit", nil, &progress)
		return progress.State != timeline.StateRunning
	})
	if progress.State != timeline.StateIdle {
		s.t.Fatalf("the edit has ended with %+v", progress)
	}
}
