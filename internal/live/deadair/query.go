package deadair

import (
	"bytes"
	"context"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/media/mpegaudio"
)

// Silent reports whether a stream is known to have been silent for the given time.
func (m Meter) Silent(ctx context.Context, hub *live.Hub, id media.LiveID, span time.Duration) bool {
	w := audioWindow(hub, id)
	// Silence is measured in whole blocks, so fetch one block more than the span.
	segments := newestSegments(w, span+blockDuration)
	if _, loud := sinceLoudMP3(segments); loud || len(segments) == 0 {
		return false
	}
	level, err := m.Measure(ctx, w.Rendition, segments)
	return err == nil && level.TrailingSilence >= span
}

// Audible reports whether MP3 or ADTS frames contain sound. Frames that cannot be measured count as
// audible.
func (m Meter) Audible(ctx context.Context, frames []byte) bool {
	format := "mp3"
	// Detect the format, and skip decoding if an MP3 frame is clearly loud.
	for r := mpegaudio.NewReader(bytes.NewReader(frames)); ; {
		h, frame, err := r.Next()
		if err != nil {
			break
		}
		if h.Codec == mpegaudio.AAC {
			format = "aac"
		} else if mpegaudio.PeakLowerBound(frame) > loudPeak {
			return true
		}
	}
	level, err := m.decode(ctx, format, bytes.NewReader(frames))
	if err != nil {
		return true
	}
	return level.Audible
}
