package vod

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"github.com/klauspost/compress/gzip"

	"shoal/internal/live/m3u8"
)

// sendBufferSize is how much of a playlist a request holds at a time, in bytes.
const sendBufferSize = 32 << 10

// send writes the playlist, with the token, if any, in every URI. It streams from the shared
// compressed copy, because the playlist of a three-day replay takes 20 MB uncompressed.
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
	// A stateful compressor would hold a megabyte for as long as a slow client takes.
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
