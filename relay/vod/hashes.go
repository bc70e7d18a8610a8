package vod

import (
	"bufio"
	"cmp"
	"fmt"
	"hash/crc32"
	"net/http"
	"strings"
)

// serveHashes responds with the SHA-256 of every segment of a replay. The format is PeerTube's for
// byte-range playlists: a JSON object keyed by file name, then by inclusive byte range. The entry
// for an MPEG-TS segment is a single hash, without byte ranges. The list is streamed instead of
// cached, because it is long, compresses poorly and is requested once per player.
func (s *Server) serveHashes(v *exchange, a *resource) error {
	_, recs, err := s.openVideo(v, a)
	if err != nil {
		return err
	}
	if recs, err = retimed(recs...); err != nil {
		return err
	}
	all := renditions(recs)
	version := versionOf(recs, all...)
	sum := crc32.ChecksumIEEE([]byte(version.sessions))
	tag := fmt.Sprintf(`"retimed-%x-%d-%d"`, sum, version.segments, version.bytes)
	h := v.w.Header()
	h.Set("Cache-Control", cacheRevalidate)
	if v.token != "" {
		h.Set("Cache-Control", privateRevalidate)
	}
	h.Set("ETag", tag)
	if matchesETag(v.r.Header["If-None-Match"], tag) {
		v.w.WriteHeader(http.StatusNotModified)
		return nil
	}
	h.Set("Content-Type", "application/json")
	v.w.WriteHeader(http.StatusOK)
	if v.r.Method != http.MethodGet {
		return nil
	}
	if err := s.writeHashes(v, a.uuid, recs); err != nil {
		if v.r.Context().Err() == nil {
			s.log.Warn("failed to send segment hashes", "video", a.uuid, "error", err)
		}
		panic(http.ErrAbortHandler) // a truncated list must not be cached
	}
	return nil
}

// writeHashes writes the JSON body for serveHashes. Like the playlist, it omits runs whose index
// cannot be read.
func (s *Server) writeHashes(v *exchange, uuid string, recs []*sessionRecording) error {
	out := bufio.NewWriterSize(v.w, sendBufferSize)
	_ = out.WriteByte('{') // Flush reports any error
	// currentFile is the file whose object of byte ranges is open. entryEnd is the text that must
	// be written before the next file's entry.
	current, closing, suffix := "", "", v.tsSuffix()
	for _, rec := range recs {
		hasher := rec.Hasher()
		for _, r := range rec.Renditions() {
			for m, err := range rec.Merged(r) {
				if err != nil {
					s.log.Error("omitting unreadable recording file from segment hashes", "session", rec.session, "error", err)
				}
				if m.Size() == 0 {
					continue
				}
				sum, err := hasher.Sum(m)
				if err := cmp.Or(err, v.r.Context().Err()); err != nil {
					return err
				}
				file, offset := locate(uuid, rec, m, m[0].Run.UsesTS())
				if m[0].Run.UsesTS() {
					if _, err := fmt.Fprintf(out, `%s"%s%d.ts%s":"%x"`, closing, file, m[0].Number, suffix, sum[:]); err != nil {
						return err
					}
					current, closing = "", ","
					continue
				}
				separator := ","
				if file != current {
					separator = closing + `"` + file + `":{`
					current, closing = file, "},"
				}
				if _, err := fmt.Fprintf(out, `%s"%d-%d":"%x"`, separator, offset, offset+m.Size()-1, sum[:]); err != nil {
					return err
				}
			}
		}
	}
	_, _ = out.WriteString(strings.TrimSuffix(closing, ",") + "}\n")
	return out.Flush()
}
