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
	f := feeder{normalizer: normalizer, start: time.Now()}
	err := encoder.ReadFLV(file, func(t encoder.Tag) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		timestamp := time.Duration(t.Time) * time.Millisecond
		onProgress(timestamp)
		return f.feed(t, timestamp)
	})
	if err == nil {
		err = normalizer.Drain()
	}
	videoStalled := normalizer.Stats().Video.Units > 0 && f.audioTime-f.videoTime > maxVideoGap
	if err == nil && (f.uneven || videoStalled) {
		err = &UnevenError{End: max(f.videoTime, f.audioTime)}
	}
	return err
}

// feeder passes the tags of one file to a normalizer.
type feeder struct {
	normalizer *normalize.Normalizer
	start      time.Time // the arrival time for timestamp 0
	parser     flv.Parser

	videoCodec           media.Codec
	videoTime, audioTime time.Duration // last video and audio timestamps
	corruptFrames        int
	uneven               bool // the timestamps have jumped, or the codec parameters have changed
}

func (f *feeder) feed(t encoder.Tag, timestamp time.Duration) error {
	parse := f.parser.Audio
	switch t.Type {
	case encoder.Script:
		if meta, ok, err := flv.Metadata(t.Data); err == nil && ok {
			f.normalizer.Announce(meta)
		}
		return nil
	case encoder.Video:
		parse = f.parser.Video
	}
	p, ok, err := parse(t.Data, uint32(t.Time), f.start.Add(timestamp))
	if err != nil {
		return err
	}
	if !ok {
		return nil
	}
	switch {
	case p.Codec != nil && p.Kind == media.Video:
		f.videoCodec = p.Codec
	case p.Codec != nil: // audio parameters need no check
	case p.Kind == media.Video:
		f.videoTime = timestamp
		if err := f.checkVideo(p.Data); err != nil {
			return err
		}
	default:
		f.audioTime = timestamp
	}
	if f.uneven {
		return nil // the rest is read only to find the file's duration
	}
	err = f.normalizer.Packet(p)
	// The normalizer starts a second run at a timestamp jump or a change of codec parameters.
	f.uneven = f.normalizer.Stats().Runs > 1
	return err
}

// checkVideo is like checkFrame, but tolerates maxCorruptFrames corrupt frames.
func (f *feeder) checkVideo(frame []byte) error {
	err := checkFrame(f.videoCodec, frame)
	if err == nil {
		return nil
	}
	f.corruptFrames++
	if f.corruptFrames > maxCorruptFrames || errors.Is(err, errOpenGOP) {
		return err
	}
	return nil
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
