package hls

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"time"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
)

// HashFile is the name of a stream's hash list, a JSON object that maps the name of each complete
// segment to its SHA-256. PeerTube players use it to verify segments from peers and from the
// server.
const HashFile = "segments-sha256.json"

// hashTimeout limits how long the hash list waits for a segment to be fetched from another node. A
// fetch is needed if this node has neither the segment nor its hash. Players request the list again
// if an entry is missing.
const hashTimeout = 2 * time.Second

// MinHashListSpan is the minimum span of media, counted back from the live edge, that a hash list
// covers when it includes fillers and rewind (DVR) segments. A player at the live edge needs no
// older hashes.
const MinHashListSpan = time.Minute

// answerHashes responds with the hashes of all segments in memory. That includes segments no longer
// listed, because a lagging player may still be loading them.
func (s *Server) answerHashes(ctx context.Context, t *target) Answer {
	stream, ok := s.hub.Stream(t.live)
	if !ok {
		return noStream.answer(t.kind)
	}
	b := make([]byte, 0, 8<<10) // 30 s of both renditions take about 3 KB
	b = append(b, '{')
	var missing []missingSegment
	hashCtx, cancel := context.WithTimeout(ctx, hashTimeout)
	defer cancel()
	for _, r := range stream.Renditions() {
		w := AdmittedWindow(s.gate, stream, r)
		if w == nil {
			continue
		}
		// Besides the plain segments below, list the merged files, which join several segments, and
		// the derived files, which are MPEG-TS segments and fillers (placeholders for a break).
		missing, b = appendMergedHashes(missing, b, w)
		b = s.appendDerivedHashes(hashCtx, b, stream, w)
		missing, b = appendSegmentHashes(missing, b, r, w)
	}
	b = s.appendFetchedHashes(ctx, b, stream, missing)
	if len(b) == 1 { // only the opening brace
		return noMediaYet.answer(t.kind)
	}
	b[len(b)-1] = '}' // replaces the last comma
	return Answer{
		Status:        http.StatusOK,
		Fields:        hashFields.forToken(t.token),
		ContentLength: []string{decimal(int64(len(b)))},
		Body:          bytesBody(b),
		kind:          t.kind,
	}
}

// appendSegmentHashes appends the known hashes of a rendition's complete segments to b. It adds the
// segments that should be fetched for their hash to missing.
func appendSegmentHashes(missing []missingSegment, b []byte, r media.RenditionID, w *live.Window) ([]missingSegment, []byte) {
	for seg := w.Last(); seg != nil; seg = w.Segment(seg.Number - 1) {
		if !seg.Complete || seg.Size == 0 {
			continue
		}
		name := m3u8.Name{Sort: m3u8.SegmentFile, Rendition: r, Epoch: seg.Init.Epoch, Number: seg.Number}
		if sum, ok := seg.SHA256(); ok {
			b = AppendHash(b, name, &sum)
		} else if seg.Number >= w.First().Number && !seg.Dropped() {
			// Fetch a segment for its hash only if the playlist still lists it, and if it was not
			// dropped for being too much for the link between the nodes.
			missing = append(missing, missingSegment{seg, name})
		}
	}
	return missing, b
}

// missingSegment is a segment for which this node has neither the bytes nor the hash.
type missingSegment struct {
	segment *media.Segment
	name    m3u8.Name
}

// appendFetchedHashes fetches the given segments in order and appends their hashes to b. It omits
// segments that do not arrive in time.
func (s *Server) appendFetchedHashes(ctx context.Context, b []byte, stream *live.Stream, missing []missingSegment) []byte {
	f, ok := s.hub.(Fetcher)
	state := s.streams.get(stream)
	if !ok || len(missing) == 0 {
		return b
	}
	// The fetches may be slow, so they count against the limit on blocking requests.
	if !s.acquireSlot(state) {
		return b
	}
	defer s.releaseSlot(state)
	ctx, cancel := context.WithTimeout(ctx, hashTimeout)
	defer cancel()
	defer context.AfterFunc(s.stopping, cancel)()
	for _, item := range missing {
		data, err := fetchFile(ctx, f, stream.ID(), item.name)
		if err != nil {
			continue
		}
		sum := sha256.Sum256(data)
		item.segment.SetSHA256(sum)
		b = AppendHash(b, item.name, &sum)
	}
	return b
}

// AppendHash appends one entry of a hash list (a JSON member with the file name and its hash),
// followed by a comma. Names need no escaping.
func AppendHash[N interface{ Append([]byte) []byte }](b []byte, name N, sum *[sha256.Size]byte) []byte {
	b = append(name.Append(append(b, '"')), `":"`...)
	return append(hex.AppendEncode(b, sum[:]), `",`...)
}
