package vod

import (
	"bufio"
	"cmp"
	"fmt"
	"hash/crc32"
	"net/http"
	"slices"
	"strings"

	"shoal/internal/storage/recording"
)

// serveHashes responds with the SHA-256 of every segment of a replay. The format is PeerTube's for
// byte-range playlists: a JSON object keyed by file name, then by inclusive byte range. The entry
// for an MPEG-TS segment is a single hash, without byte ranges. The list is streamed instead of
// cached, because it is long, compresses poorly and is requested once per player.
func (s *Server) serveHashes(ex *exchange, res *resource) error {
	_, recs, err := s.openVideo(ex, res)
	if err != nil {
		return err
	}
	if recs, err = retimed(recs...); err != nil {
		return err
	}
	renditionIDs := renditions(recs)
	version := versionOf(recs, renditionIDs...)
	sum := crc32.ChecksumIEEE([]byte(version.sessions))
	tag := fmt.Sprintf(`"retimed-%x-%d-%d"`, sum, version.segments, version.bytes)
	h := ex.w.Header()
	h.Set("Cache-Control", cacheRevalidate)
	if ex.token != "" {
		h.Set("Cache-Control", privateRevalidate)
	}
	h.Set("ETag", tag)
	if matchesETag(ex.r.Header["If-None-Match"], tag) {
		ex.w.WriteHeader(http.StatusNotModified)
		return nil
	}
	h.Set("Content-Type", "application/json")
	ex.w.WriteHeader(http.StatusOK)
	if ex.r.Method != http.MethodGet {
		return nil
	}
	if err := s.writeHashes(ex, res.uuid, recs); err != nil {
		if ex.r.Context().Err() == nil {
			s.log.Warn("failed to send segment hashes", "video", res.uuid, "error", err)
		}
		panic(http.ErrAbortHandler) // a truncated list must not be cached
	}
	return nil
}

// writeHashes writes the JSON body for serveHashes. Like the playlist, it omits runs whose index
// cannot be read.
func (s *Server) writeHashes(ex *exchange, uuid string, recs []*sessionRecording) error {
	out := bufio.NewWriterSize(ex.w, sendBufferSize)
	_ = out.WriteByte('{') // Flush reports any error
	// currentFile is the file whose object of byte ranges is open. entryEnd is the text that must
	// be written before the next file's entry.
	currentFile, entryEnd, suffix := "", "", ex.tsSuffix()
	for _, rec := range recs {
		hasher := rec.Hasher()
		for _, r := range slices.DeleteFunc(rec.Renditions(), recording.IsLanguage) {
			for m, err := range rec.Merged(r) {
				if err != nil {
					s.log.Error("omitting unreadable recording file from segment hashes", "session", rec.session, "error", err)
				}
				if m.Size() == 0 {
					continue
				}
				sum, err := hasher.Sum(m)
				if err := cmp.Or(err, ex.r.Context().Err()); err != nil {
					return err
				}
				file, offset := locate(uuid, rec, m, m[0].Run.UsesTS())
				if m[0].Run.UsesTS() {
					if _, err := fmt.Fprintf(out, `%s"%s%d.ts%s":"%x"`, entryEnd, file, m[0].Number, suffix, sum[:]); err != nil {
						return err
					}
					currentFile, entryEnd = "", ","
					continue
				}
				separator := ","
				if file != currentFile {
					separator = entryEnd + `"` + file + `":{`
					currentFile, entryEnd = file, "},"
				}
				if _, err := fmt.Fprintf(out, `%s"%d-%d":"%x"`, separator, offset, offset+m.Size()-1, sum[:]); err != nil {
					return err
				}
			}
		}
	}
	_, _ = out.WriteString(strings.TrimSuffix(entryEnd, ",") + "}\n")
	return out.Flush()
}
