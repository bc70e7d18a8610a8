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

// HashFile is the name of a live's list of hashes: a JSON object of the names of complete segments, each with the SHA-256 of its
// bytes. Players of PeerTube check by it what others give them, and what we give them too.
const HashFile = "segments-sha256.json"

// hashFor bounds how long a list waits for segments whose bytes are on other nodes only, and whose hash none has told: players
// ask again for what a list lacks.
const hashFor = 2 * time.Second

// hashes answers with the hashes of all segments that are in memory, listed or not: who is behind has read of them.
func (s *Server) hashes(ctx context.Context, t *target) Answer {
	stream, ok := s.hub.Stream(t.live)
	if !ok {
		return noLive.answer(t.kind)
	}
	b := make([]byte, 0, 8<<10) // 30 s of both renditions in memory take some 3 KB
	b = append(b, '{')
	var lacking []lack
	for _, r := range stream.Renditions() {
		w := AdmittedWindow(s.gate, stream, r)
		if w == nil {
			continue
		}
		lacking, b = appendMergedHashes(lacking, b, w)
		for g := w.Last(); g != nil; g = w.Segment(g.Number - 1) {
			if !g.Complete || g.Size == 0 {
				continue
			}
			name := m3u8.Name{Sort: m3u8.SegmentFile, Rendition: r, Epoch: g.Init.Epoch, Number: g.Number}
			if sum, ok := g.SHA256(); ok {
				b = appendHash(b, name, &sum)
			} else if g.Number >= w.First().Number {
				lacking = append(lacking, lack{g, name})
			}
		}
	}
	b = s.lacking(ctx, b, stream, lacking)
	if len(b) == 1 {
		return nothingYet.answer(t.kind)
	}
	b[len(b)-1] = '}' // in place of the last comma
	return Answer{
		Status: http.StatusOK, Fields: hashFields.of(t.token), ContentLength: []string{decimal(int64(len(b)))}, Body: pieceBody(b), kind: t.kind,
	}
}

// lack is a segment of which neither the bytes nor the hash are here.
type lack struct {
	segment *media.Segment
	name    m3u8.Name
}

// lacking has the bytes come that are wanted for hashes, the newest first.
func (s *Server) lacking(ctx context.Context, b []byte, stream *live.Stream, all []lack) []byte {
	f, ok := s.hub.(Fetcher)
	if r := s.rooms.of(stream); !ok || len(all) == 0 || !s.enter(r) {
		return b
	} else {
		defer s.leave(r)
	}
	ctx, cancel := context.WithTimeout(ctx, hashFor)
	defer cancel()
	defer context.AfterFunc(s.stopping, cancel)()
	for _, l := range all {
		data, err := fetchFile(ctx, f, stream.ID(), l.name)
		if err != nil {
			continue
		}
		sum := sha256.Sum256(data)
		l.segment.Learn(sum)
		b = appendHash(b, l.name, &sum)
	}
	return b
}

// appendHash appends a member of the list and a comma. A name needs no escaping.
func appendHash(b []byte, name m3u8.Name, sum *[sha256.Size]byte) []byte {
	b = append(name.Append(append(b, '"')), `":"`...)
	return append(hex.AppendEncode(b, sum[:]), `",`...)
}
