package uploads

import (
	"bytes"
	"io"
)

// audioRetimer reads the FLV of an audio file that ffmpeg has encoded, and derives each frame's
// timestamp from the number of frames before it. ffmpeg's own timestamps start again wherever the
// input's sample rate or channels change, because it then rebuilds its filters.
type audioRetimer struct {
	flv       io.Reader
	pending   bytes.Reader // the unread part of a header
	unchanged int64        // bytes after the header that are passed on unchanged
	header    [13]byte     // of a tag, with the first two bytes of its data
	frames    int64
}

func retimeAudio(flv io.Reader) io.Reader {
	const fileHeaderSize = 13
	return &audioRetimer{flv: flv, unchanged: fileHeaderSize}
}

func (r *audioRetimer) Read(p []byte) (int, error) {
	if r.pending.Len() == 0 && r.unchanged == 0 {
		if err := r.nextTag(); err != nil {
			return 0, err
		}
	}
	if r.pending.Len() > 0 {
		return r.pending.Read(p)
	}
	n, err := r.flv.Read(p[:min(int64(len(p)), r.unchanged)])
	r.unchanged -= int64(n)
	return n, err
}

// nextTag reads the header of the next FLV tag, and replaces the timestamp if the tag is an audio
// frame. Byte 0 is the tag's type, bytes 1 to 3 the size of its data, and bytes 4 to 7 the time in
// milliseconds. The data starts at byte 11 with the codec and, for AAC, the packet type.
func (r *audioRetimer) nextTag() error {
	const audioTag, aac, trailerSize = 8, 10, 4
	h := r.header[:]
	if _, err := io.ReadFull(r.flv, h); err != nil {
		return err
	}
	r.pending.Reset(h)
	// Two bytes of the data have already been read with the header.
	r.unchanged = int64(h[1])<<16 + int64(h[2])<<8 + int64(h[3]) - 2 + trailerSize
	isAAC := h[11]>>4 == aac
	if isConfig := isAAC && h[12] == 0; h[0] != audioTag || isConfig {
		return nil
	}
	// An MP3 frame has 1152 samples and an AAC frame 1024. ffmpegArgs sets the sample rates.
	ms := r.frames * 1152 * 1000 / 44100
	if isAAC {
		ms = r.frames * 1024 * 1000 / 48000
	}
	// FLV stores the low 24 bits of the time first, and then the high byte.
	h[4], h[5], h[6], h[7] = byte(ms>>16), byte(ms>>8), byte(ms), byte(ms>>24)
	r.frames++
	return nil
}
