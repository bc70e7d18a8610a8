// Package recordings writes recordings that would take too long to broadcast.
package recordings

import (
	"bytes"
	"context"
	"errors"
	"io"
	"iter"
	"time"

	"shoal/ingest/file"
	"shoal/ingest/normalize"
	"shoal/internal/media"
	"shoal/internal/simulate/encoder"
	"shoal/segmenter/cutter"
	"shoal/segmenter/recorder"
)

const flvHeaderBytes = 13

// Write records packets in a new directory, as fast as the disk allows.
func Write(ctx context.Context, dir string, packets iter.Seq[encoder.Packet]) error {
	epoch := media.Epoch{N: 1}
	out, err := recorder.NewFileRecorder(dir, epoch, recorder.Config{})
	if err != nil {
		return err
	}
	r, w := io.Pipe()
	defer r.Close()
	go func() { w.CloseWithError(writeFLV(w, packets)) }()
	segmenter := cutter.New(out.Live(), epoch, out.Position(), out, cutter.DefaultConfig())
	ignoreProgress := func(time.Duration) {}
	err = file.Play(ctx, r, ignoreProgress, normalize.New(segmenter, normalize.Config{}))
	err = errors.Join(err, segmenter.Close())
	_, closeErr := out.Close()
	return errors.Join(err, closeErr)
}

// writeFLV is like encoder.Clip.WriteFLV, but holds only one packet in memory.
func writeFLV(w io.Writer, packets iter.Seq[encoder.Packet]) error {
	var buffer bytes.Buffer
	skip := 0
	for p := range packets {
		clip := encoder.Clip{Frames: []encoder.Tag{p.Tag}}
		if err := clip.WriteFLV(&buffer); err != nil {
			return err
		}
		// WriteFLV starts each packet with the file header. Keep only the first of those headers.
		buffer.Next(skip)
		skip = flvHeaderBytes
		if _, err := buffer.WriteTo(w); err != nil {
			return err
		}
	}
	return nil
}
