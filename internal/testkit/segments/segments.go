// Package segments exposes the real segmenter to the tests of other components. Those tests use it
// when the layout of the chunks matters.
package segments

import (
	"shoal/internal/media"
	"shoal/segmenter/cmaf"
	"shoal/segmenter/cutter"
)

// Cutter turns access units into chunks.
type Cutter = cutter.Cutter

// NewCutter returns a Cutter with the default settings.
func NewCutter(id media.LiveID, epoch media.Epoch, at media.Position, out cutter.Output) *Cutter {
	return cutter.New(id, epoch, at, out, cutter.Config{})
}

// NewFileCutter returns a Cutter with the settings for an upload.
func NewFileCutter(id media.LiveID, epoch media.Epoch, at media.Position, out cutter.Output) *Cutter {
	return cutter.New(id, epoch, at, out, cutter.Config{File: true})
}

// Chunk returns a CMAF chunk with one frame at which decoding can start.
func Chunk(track uint32, dts, duration int64, payload []byte) []byte {
	const sequenceNumber = 1
	return cmaf.Chunk(nil, sequenceNumber, track, dts, []cmaf.Sample{{Duration: duration, Sync: true, Payload: payload}})
}
