package vod

import (
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"net/http"
	"strconv"

	"shoal/internal/storage/recording"
)

// hashesAtOnce is how many segments of an index are read at once for a list of hashes: some 30 KB of text.
const hashesAtOnce = 256

// hashes answers with the SHA-256 of every segment of a replay: a JSON object of the recorded files' names, each with an object of
// inclusive ranges of bytes, as PeerTube's players read it for playlists of ranges. The recorder has computed them. The text is
// written while it is sent, since it is long, hardly shrinks, and is asked for once by each player.
func (s *Server) hashes(v *visit, a *address) error {
	_, recs, err := s.video(v, a)
	if err != nil {
		return err
	}
	all := renditions(recs)
	of := editionOf(recs, all...)
	sum := crc32.ChecksumIEEE([]byte(of.sessions))
	tag := fmt.Sprintf(`"hashes-%x-%d-%d"`, sum, of.segments, of.bytes)
	h := v.w.Header()
	h.Set("Cache-Control", again)
	if v.token != "" {
		h.Set("Cache-Control", privateAgain)
	}
	h.Set("ETag", tag)
	if matches(v.r.Header["If-None-Match"], tag) {
		v.w.WriteHeader(http.StatusNotModified)
		return nil
	}
	h.Set("Content-Type", "application/json")
	v.w.WriteHeader(http.StatusOK)
	if v.r.Method != http.MethodGet {
		return nil
	}
	b, next := []byte("{"), false
	for _, r := range all {
		for _, rec := range recs {
			for _, run := range rec.Runs(r) {
				if next {
					b = append(b, ',')
				}
				next = true
				b = append(append(append(b, '"'), runFile(a.uuid, &run)...), `":{`...)
				if b, err = s.hashesOf(v, rec, run, b); err != nil {
					return nil // the viewer is gone, which is no news
				}
				b = append(b, '}')
			}
		}
	}
	_, _ = v.w.Write(append(b, "}\n"...))
	return nil
}

// hashesOf writes those of a run behind what is in b, and gives what is not written yet. Of a run that cannot be read there are
// none, as in the playlist.
func (s *Server) hashesOf(v *visit, rec *recorded, run recording.Run, b []byte) ([]byte, error) {
	next := false
	for from, n := 0, rec.Len(run); from < n; from += hashesAtOnce {
		segments, err := rec.Segments(run, from, min(n, from+hashesAtOnce))
		if err != nil {
			s.log.Error("omitting unreadable recording file from segment hashes", "session", rec.session, "error", err)
			return b, nil
		}
		for i := range segments {
			g := &segments[i]
			if g.Size == 0 {
				continue
			}
			if next {
				b = append(b, ',')
			}
			next = true
			b = strconv.AppendInt(append(b, '"'), g.Offset, 10)
			b = strconv.AppendInt(append(b, '-'), g.Offset+g.Size-1, 10)
			b = append(hex.AppendEncode(append(b, `":"`...), g.SHA256[:]), '"')
		}
		if _, err := v.w.Write(b); err != nil {
			return nil, err
		}
		b = b[:0]
	}
	return b, nil
}
