package icecast

import (
	"net"
	"strings"
)

// metadataInterval is the number of audio bytes between two ICY metadata blocks, as in Icecast.
const metadataInterval = 16000

// unchangedMetadata is the metadata block that keeps the current title.
var unchangedMetadata = []byte{0}

// icyMetadata returns a metadata block: a length in units of 16 bytes, and the padded text. The
// block has room for a title of titles.MaxLength.
func icyMetadata(title string) string {
	// ICY has no escapes. Players end the value at the first "';".
	text := "StreamTitle='" + strings.ReplaceAll(title, "';", "’;") + "';"
	units := len(text)/16 + 1
	return string([]byte{byte(units)}) + text + strings.Repeat("\x00", units*16-len(text))
}

// interleaver inserts metadata into one listener's audio.
type interleaver struct {
	offset int    // audio bytes since the last metadata block
	title  string // the last title sent, encoded by icyMetadata as block.title is
}

// append adds a block of audio to out without copying it, and inserts a metadata block after every
// metadataInterval bytes.
func (i *interleaver) append(out net.Buffers, b *block) net.Buffers {
	data := b.data
	for i.offset+len(data) >= metadataInterval {
		n := metadataInterval - i.offset
		metadata := unchangedMetadata
		if b.title != i.title {
			metadata, i.title = []byte(b.title), b.title
		}
		out, data, i.offset = append(out, data[:n], metadata), data[n:], 0
	}
	i.offset += len(data)
	return append(out, data)
}
