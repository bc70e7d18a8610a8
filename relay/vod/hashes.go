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
	// Hash the bytes that players receive, in which a trimmed recording's timestamps start at 0.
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

// writeHashes writes the JSON body for serveHashes. Like the playlist, it omits the interpreters'
// languages, and any recording file whose index cannot be read.
func (s *Server) writeHashes(ex *exchange, uuid string, recs []*sessionRecording) error {
	list := hashListWriter{out: bufio.NewWriterSize(ex.w, sendBufferSize), uuid: uuid, tsSuffix: ex.tsSuffix()}
	_ = list.out.WriteByte('{') // Flush reports any error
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
				if err := list.add(rec, m, sum[:]); err != nil {
					return err
				}
			}
		}
	}
	return list.finish()
}

// hashListWriter writes the entries of a replay's hash list as JSON.
type hashListWriter struct {
	out      *bufio.Writer
	uuid     string
	tsSuffix string

	currentFile string // the file whose object of byte ranges is open; "" if there is none
	entryEnd    string // the text that must be written before the next file's entry
}

// add writes the hash of one segment of the playlist, for which m holds the recorded segments. The
// segment is either an MPEG-TS file, "FILE":"HASH", or a byte range, "FILE":{"FROM-TO":"HASH",...}.
func (w *hashListWriter) add(rec *sessionRecording, m recording.Merged, sum []byte) error {
	isTS := m[0].Run.UsesTS()
	file, offset := locate(w.uuid, rec, m, isTS)
	if isTS {
		_, err := fmt.Fprintf(w.out, `%s"%s%d.ts%s":"%x"`, w.entryEnd, file, m[0].Number, w.tsSuffix, sum)
		w.currentFile, w.entryEnd = "", ","
		return err
	}
	separator := ","
	if file != w.currentFile {
		separator = w.entryEnd + `"` + file + `":{`
		w.currentFile, w.entryEnd = file, "},"
	}
	_, err := fmt.Fprintf(w.out, `%s"%d-%d":"%x"`, separator, offset, offset+m.Size()-1, sum)
	return err
}

// finish closes the last entry and the list, and flushes them.
func (w *hashListWriter) finish() error {
	_, _ = w.out.WriteString(strings.TrimSuffix(w.entryEnd, ",") + "}\n")
	return w.out.Flush()
}
