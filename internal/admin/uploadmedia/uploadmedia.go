// Package uploadmedia stores an uploaded file in the same format as a live recording.
package uploadmedia

import (
	"context"
	"errors"
	"io"
	"time"

	"shoal/ingest/file"
	"shoal/ingest/normalize"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/uploads"
	"shoal/segmenter/cutter"
	"shoal/segmenter/recorder"
)

// Recorder passes ffmpeg's output through the normalizer, the cutter and the recorder.
type Recorder struct{ Config recorder.Config }

// Record implements uploads.Options.Record.
func (r Recorder) Record(ctx context.Context, flv io.Reader, dir string, progress func(time.Duration)) (recording.Summary, error) {
	epoch := media.Epoch{N: 1} // a file is recorded in one run, so it has only the first epoch
	fileRecorder, err := recorder.NewFileRecorder(dir, epoch, r.Config)
	if err != nil {
		return recording.Summary{}, err
	}
	segmenter := cutter.New(fileRecorder.Live(), epoch, fileRecorder.Position(), fileRecorder, cutter.Config{File: true})
	err = file.Play(ctx, flv, progress, normalize.New(segmenter, normalize.Config{}))
	if uneven, ok := errors.AsType[*file.UnevenError](err); ok {
		err = &uploads.DiscontinuityError{End: uneven.End}
	}
	err = errors.Join(err, segmenter.Close())
	summary, closeErr := fileRecorder.Close()
	if err = errors.Join(err, closeErr); errors.Is(err, recorder.ErrNoRoom) {
		err = errors.Join(uploads.ErrNoSpace, err)
	}
	return summary, err
}
