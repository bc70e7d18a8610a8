package uploads

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"math/bits"
	"os"
	"strings"
	"time"
)

// checkSize rejects a file that is smaller than its headers declare. ffmpeg would convert such a
// truncated file and report success.
func checkSize(file *os.File, format string) error {
	info, err := file.Stat()
	if err != nil {
		return fmt.Errorf("read upload: %w", err)
	}
	head, offset, err := readHead(file)
	if err != nil {
		return err
	}
	const slack = 16 // some writers miscount their own header or padding
	if want := declaredSize(file, format, head, offset); want > info.Size()+slack {
		return badFileError(fmt.Sprintf("The file is incomplete: it has only %d%% of its data. Copy or export it again, then upload it.",
			100*info.Size()/want))
	}
	return nil
}

// declaredSize returns the minimum size of a complete file, according to its headers. head holds the
// first bytes after any ID3 tags, which start at offset. It returns 0 if the file declares no size,
// for example because a recorder was interrupted.
func declaredSize(r io.ReaderAt, format string, head []byte, offset int64) int64 {
	// The cases below read fixed offsets within the first 64 bytes.
	if len(head) < 64 {
		return 0
	}
	switch format {
	case "mov":
		return mp4Size(r, offset)
	case "matroska":
		return matroskaSize(head)
	case "avi", "wav":
		return riffSize(head)
	case "aiff":
		if size := int64(binary.BigEndian.Uint32(head[4:])); size < 1<<30 { // larger ones may be placeholders
			return size
		}
	case "mp3":
		return xingSize(head)
	}
	return 0
}

// riffSize returns the size in a RIFF header. Programs that write to a pipe cannot know the size, and
// declare a placeholder near 2 or 4 GiB instead. For those it returns 0.
func riffSize(head []byte) int64 {
	size := int64(binary.LittleEndian.Uint32(head[4:]))
	const mib, gib = 1 << 20, 1 << 30
	isPlaceholder := size >= gib && (size+mib)%(2*gib) <= 2*mib // within 1 MiB of 2 or 4 GiB
	if isPlaceholder {
		return 0
	}
	return size
}

// xingSize returns the minimum size of an MP3 file whose first frame has a Xing or Info header, or else
// 0. That name is followed by 4 bytes each of flags, frame count and byte count.
func xingSize(head []byte) int64 {
	const hasFramesAndBytes = 3
	i := max(bytes.Index(head[:48], []byte("Xing")), bytes.Index(head[:48], []byte("Info")))
	if i <= 0 || head[i+7]&hasFramesAndBytes != hasFramesAndBytes {
		return 0
	}
	// The byte count may include tags that have since been removed, so allow the file to be slightly
	// smaller.
	return int64(binary.BigEndian.Uint32(head[i+12:])) * 15 / 16
}

// mp4Size returns the end of the last moov or mdat box (ISO/IEC 14496-12, section 4.2). It returns
// 0 for a fragmented file without a sidx index.
func mp4Size(r io.ReaderAt, offset int64) (end int64) {
	const maxBoxes = 100_000
	hasSidx := false
	var header [16]byte
	for range maxBoxes {
		if _, err := r.ReadAt(header[:], offset); err != nil {
			break
		}
		size := int64(binary.BigEndian.Uint32(header[:]))
		if size == 1 { // a 64-bit size follows the box's type
			size = int64(binary.BigEndian.Uint64(header[8:]))
		}
		// Stop at a size that is invalid, unknown or a placeholder, or that would overflow the
		// offset.
		if size < 8 || size == math.MaxUint32 || size > math.MaxInt64-offset {
			break
		}
		offset += size
		switch string(header[4:8]) {
		case "moov", "mdat":
			end = offset
		case "sidx":
			hasSidx = true
		case "moof":
			if !hasSidx {
				return 0 // a fragmented file from an interrupted recorder is usable as it is
			}
		}
	}
	return end
}

// matroskaSize returns the end of the Segment element (RFC 8794, section 6).
func matroskaSize(head []byte) int64 {
	_, rest, _ := bytes.Cut(head, []byte{0x18, 0x53, 0x80, 0x67}) // the ID of the Segment element
	if len(rest) < 8 || rest[0] == 0 {
		return 0
	}
	// The size follows the element's ID. Its leading zero bits give its width in bytes, and a
	// value with all bits set means that the size is unknown.
	width := bits.LeadingZeros8(rest[0]) + 1
	unknown := uint64(1)<<(7*width) - 1
	field := binary.BigEndian.Uint64(rest) >> (64 - 8*width)
	size := field & unknown // without the bits that give the width
	if size == unknown {
		return 0
	}
	return int64(len(head)-len(rest)+width) + int64(size)
}

// checkDuration rejects a result that is much shorter than the file declares. This detects
// truncated files in formats that declare no size, and incomplete copies that were padded with
// zeros. It uses the audio's duration, because the last frame of a video may last for any time.
func (r *probeResult) checkDuration(format string, got time.Duration) error {
	audio := r.defaultStream("audio")
	if audio == nil {
		return nil
	}
	var want time.Duration
	// Each format declares the audio's duration in its own place. In all other cases, want stays 0
	// and the check passes. That includes most files without video, because gaps in their audio are
	// removed, so the result may rightly be shorter than declared.
	switch hasVideo := r.defaultStream("video") != nil; {
	case format == "flac", format == "mov" && hasVideo && audio.Frames != "":
		// Fragmented MP4 has no frame count, so it does not match this case.
		want = parseProbeTime(audio.Duration)
	case format == "matroska" && hasVideo:
		want = parseProbeTime(audio.Tags.Duration) - parseProbeTime(audio.Start)
	case format == "flv" && hasVideo:
		want = r.duration() - parseProbeTime(audio.Start)
	}
	want = min(want, r.duration())
	tolerance := want/50 + time.Second
	if got < want-tolerance {
		return badFileError(fmt.Sprintf("The file is incomplete or corrupt: only %v of %v can be played. "+
			"Copy or export it again, then upload it.",
			got.Round(time.Second), want.Round(time.Second)))
	}
	return nil
}

// parseProbeTime parses ffprobe's "90.5" or "00:01:30.5". It returns 0 for anything else.
func parseProbeTime(text string) time.Duration {
	// Rewrite the text as a Go duration, such as "90.5s" or "00h01m30.5s".
	d, _ := time.ParseDuration(strings.Replace(strings.Replace(text, ":", "h", 1), ":", "m", 1) + "s")
	return d
}
