package vod

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"github.com/klauspost/compress/gzip"

	"shoal/internal/live/m3u8"
)

// sendBufferSize is the size of each request's output buffer, in bytes.
const sendBufferSize = 32 << 10

// send writes the playlist. If the token is not empty, it is added to every URI. The text is
// streamed from the shared compressed copy, because the playlist of a three-day replay takes 20 MB
// uncompressed.
func (t *cachedText) send(w io.Writer, token string, compress bool) error {
	if compress && token == "" {
		_, err := w.Write(t.gzipped)
		return err
	}
	plain, err := gzip.NewReader(bytes.NewReader(t.gzipped))
	switch {
	case err != nil:
		return err
	case token == "":
		_, err = io.Copy(w, plain)
		return err
	case !compress:
		return copyWithToken(w, plain, token)
	}
	// Compress without state, because a stateful compressor would hold a megabyte of memory until a
	// slow client had finished reading.
	z, _ := gzip.NewWriterLevel(w, gzip.StatelessCompression) // the level is valid
	return errors.Join(copyWithToken(z, plain, token), z.Close())
}

func copyWithToken(w io.Writer, playlist io.Reader, token string) error {
	out, lines := bufio.NewWriterSize(w, sendBufferSize), bufio.NewScanner(playlist)
	var line []byte
	for lines.Scan() {
		line = append(m3u8.AppendToken(line[:0], lines.Bytes(), token), '\n')
		if _, err := out.Write(line); err != nil {
			return err
		}
	}
	return errors.Join(lines.Err(), out.Flush())
}
