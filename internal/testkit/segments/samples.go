package segments

import (
	"shoal/internal/media"
	"shoal/segmenter/cmaf"
)

// Sample is a frame of a chunk.
type Sample = cmaf.Sample

// ChunkOf returns a chunk with the given samples of a track.
func ChunkOf(track *media.Track, dts int64, samples []Sample) *media.Chunk {
	c := &media.Chunk{Track: track.ID, DTS: dts, Timescale: track.Timescale, Data: cmaf.Chunk(nil, 1, track.ID, dts, samples)}
	for _, s := range samples {
		c.Duration += s.Duration
	}
	return c
}
