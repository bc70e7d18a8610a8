package uploads

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"
)

// readCart returns the artist and the title in a WAV file's cart chunk (AES46), which radio automation
// systems write and ffprobe ignores. The texts have no declared encoding.
func readCart(r io.ReaderAt) (artist, title string) {
	// The chunk starts with a version, the title and the artist. Shorter texts are padded with NUL.
	const versionSize, textSize = 4, 64
	chunk := findWAVChunk(r, "cart")
	if chunk == nil {
		return "", ""
	}
	var texts [2 * textSize]byte
	if _, err := chunk.ReadAt(texts[:], versionSize); err != nil {
		return "", ""
	}
	text := func(field []byte) string {
		field, _, _ = bytes.Cut(field, []byte{0})
		return string(bytes.TrimSpace(field))
	}
	return text(texts[textSize:]), text(texts[:textSize])
}

// findWAVChunk returns the content of a WAV file's first chunk with an ID, or nil. Unlike
// golang.org/x/image/riff, it skips the audio without reading it.
func findWAVChunk(r io.ReaderAt, id string) *io.SectionReader {
	const fileHeaderSize, chunkHeaderSize, maxChunks = 12, 8, 100
	var file [fileHeaderSize]byte
	if _, err := r.ReadAt(file[:], 0); err != nil {
		return nil
	}
	if string(file[8:]) != "WAVE" { // after RIFF or RF64, and a size
		return nil
	}
	offset := int64(fileHeaderSize)
	for range maxChunks {
		var header [chunkHeaderSize]byte
		if _, err := r.ReadAt(header[:], offset); err != nil {
			return nil
		}
		size := int64(binary.LittleEndian.Uint32(header[4:]))
		if size == math.MaxUint32 { // unknown, so the next chunk cannot be found
			return nil
		}
		offset += chunkHeaderSize
		if string(header[:4]) == id {
			return io.NewSectionReader(r, offset, size)
		}
		offset += size + size%2 // chunks start at even offsets
	}
	return nil
}
