package hls

import (
	"context"
	"slices"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
)

// mergedFile responds with a merged file: the segments from one keyframe to the next, concatenated
// for players without low-latency HLS.
func mergedFile(t *target, w *live.Window) Answer {
	// In the name of a merged file, Part holds the number of segments.
	g := live.Group{Epoch: t.name.Epoch, First: t.name.Number, Count: t.name.Part}
	switch m := g.Merge(w.Retained()); {
	case m == nil || m.Size == 0 || g.Count > live.MaxGroupSegments:
		return archiveFallback(notOnNode, t)
	case m.Absent(): // some of its bytes are only on another node
		return notLocal(t, m, w)
	default:
		return mediaAnswer(t, fieldsFor(m.Init, w.Rendition), partsBody(m.Parts))
	}
}

// fetchMerged loads a merged file's segments from another node into the window, and then answers
// from the window. Building the file for each viewer would take several megabytes per viewer. If a
// fetch fails, fetchMerged returns its last argument, the caller's error response.
func (s *Server) fetchMerged(ctx context.Context, f Fetcher, t *target, failure Answer) Answer {
	for _, name := range t.name.Split() {
		if _, err := f.Fetch(ctx, t.live, name); err != nil {
			return failure
		}
	}
	a, _, _ := s.resolve(t) // repeats the lookup, which now finds the bytes
	return a
}

// fetchFile is like Fetcher.Fetch, but also accepts the name of a merged file.
func fetchFile(ctx context.Context, f Fetcher, id media.LiveID, name m3u8.Name) ([]byte, error) {
	var merged []byte
	for _, n := range name.Split() {
		data, err := f.Fetch(ctx, id, n)
		if err != nil {
			return nil, err
		}
		merged = append(merged, data...)
	}
	return merged, nil
}

// appendMergedHashes appends the known hashes of a window's merged files to b. Merged files with an
// unknown hash are appended to the list of missing segments.
func appendMergedHashes(missing []missingSegment, b []byte, w *live.Window) ([]missingSegment, []byte) {
	for i, g := range slices.Backward(w.Groups) {
		m := g.Merge(w.Retained())
		// A group of one segment has no merged file. The caller lists it as an ordinary segment.
		if g.Count == 1 || m == nil || m.Size == 0 || m.Dropped() {
			continue
		}
		// The last group may still grow, so its hash counts as missing only once the stream has ended.
		// If its hash is known, include it, because another node may already list the group.
		name := m3u8.SegmentName(w.Rendition, g.Epoch, g.First, g.Count)
		if sum, ok := m.SHA256(); ok {
			b = AppendHash(b, name, &sum)
		} else if i < len(w.Groups)-1 || w.Ended {
			missing = append(missing, missingSegment{m, name})
		}
	}
	return missing, b
}
