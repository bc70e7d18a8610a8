// Package file ingests a media file through the same pipeline as a live encoder.
package file

import (
	"context"
	"errors"
	"io"
	"time"

	"shoal/ingest/flv"
	"shoal/ingest/normalize"
	"shoal/internal/media"
	"shoal/internal/simulate/encoder"
)

// UnevenError reports a file that must be transcoded before it plays smoothly: its timestamps jump,
// its codec parameters change, or its video ends well before its audio.
type UnevenError struct {
	End time.Duration // timestamp of the last sample
}

func (*UnevenError) Error() string { return "file has discontinuous timestamps" }

// errOpenGOP reports keyframes that are not IDR frames. Browsers cannot seek to them.
var errOpenGOP = errors.New("video has open GOPs or intra refresh")

// maxCorruptFrames is how many corrupt frames are skipped. An interrupted recording usually ends
// with a corrupt frame, and that is no reason to transcode hours of video.
const maxCorruptFrames = 5

// maxVideoGap is how long audio may continue after the last video frame. After a gap of up to this
// length, players stop less than a second before the end of the file.
const maxVideoGap = 3 * time.Second

// Play feeds an FLV file to a normalizer as fast as it can be read, with the arrival times of a
// live stream, and calls onProgress with each timestamp. If the file is uneven (see UnevenError),
// Play still reads it to the end, so that the error can report the file's duration. Video with open
// GOPs or corrupt frames is an error too, so that the caller can transcode it.
func Play(ctx context.Context, file io.Reader, onProgress func(time.Duration), normalizer *normalize.Normalizer) error {
	var parser flv.Parser
	var videoCodec media.Codec
	corruptFrames := 0
	var videoTime, audioTime time.Duration // last video and audio timestamps
	start, uneven := time.Now(), false
	err := encoder.ReadFLV(file, func(t encoder.Tag) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		timestamp := time.Duration(t.Time) * time.Millisecond
		onProgress(timestamp)
		parse := parser.Audio
		switch t.Type {
		case encoder.Script:
			if meta, ok, err := flv.Metadata(t.Data); err == nil && ok {
				normalizer.Announce(meta)
			}
			return nil
		case encoder.Video:
			parse = parser.Video
		}
		p, ok, err := parse(t.Data, uint32(t.Time), start.Add(timestamp))
		if err != nil {
			return err
		}
		if !ok {
			return nil
		}
		switch {
		case p.Codec != nil && p.Kind == media.Video:
			videoCodec = p.Codec
		case p.Codec != nil: // audio parameters need no check
		case p.Kind == media.Video:
			videoTime = timestamp
			if err := checkFrame(videoCodec, p.Data); err != nil {
				corruptFrames++
				if corruptFrames > maxCorruptFrames || errors.Is(err, errOpenGOP) {
					return err
				}
			}
		default:
			audioTime = timestamp
		}
		if uneven {
			return nil // the rest is read only to find the file's duration
		}
		err = normalizer.Packet(p)
		// The normalizer starts a second run at a timestamp jump or a change of codec parameters.
		uneven = normalizer.Stats().Runs > 1
		return err
	})
	if err == nil {
		err = normalizer.Drain()
	}
	videoStalled := normalizer.Stats().Video.Units > 0 && audioTime-videoTime > maxVideoGap
	if err == nil && (uneven || videoStalled) {
		err = &UnevenError{End: max(videoTime, audioTime)}
	}
	return err
}

// checkFrame returns an error if a video frame is corrupt, or errOpenGOP if it is a non-IDR
// keyframe. Browsers cannot seek to such a keyframe.
func checkFrame(codec media.Codec, frame []byte) error {
	if codec == nil || len(frame) == 0 {
		return nil
	}
	access, err := codec.Access(frame)
	if err == nil && access.Recovery && !access.Key {
		return errOpenGOP
	}
	return err
}
