package broadcast

import (
	"bytes"
	"slices"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/media/bframes"
)

// Resumed reports whether the session continues a broadcast that an earlier session started.
func (s *Session) Resumed() bool { return s.resumed }

// PreviousAudio returns the audio parameters of the encoder whose broadcast the feed continues. It
// returns nil if there was none, or if its media is no longer in memory.
func (f *Feed) PreviousAudio() media.Codec {
	s := f.session.Load()
	w := s.stream.Window(media.Main)
	if !s.resumed || w == nil {
		return nil
	}
	for _, segment := range slices.Backward(w.Retained()) {
		if audio := segment.Init.Track(media.Audio); audio != nil && segment.Init.Reason != media.ReasonFallback {
			return audio.Codec
		}
	}
	return nil
}

// Flush calls the given function, which may add final units to the session even if the session has
// been expelled.
func (s *Session) Flush(flush func() error) {
	s.flushing = true
	if err := flush(); err != nil {
		s.actor.lives.Log.Debug("failed to pad the end of the session", "live", s.Name(), "error", err)
	}
	s.flushing = false
}

// timelineEnd returns the time at which a stream's buffered media ends, or 0 if it has none. A video
// frame may be shown later than it is decoded. Unless the video was padded at its end to make up for
// that (see bframes.IsPadded), the result is at least the time until which any frame is shown.
func timelineEnd(stream *live.Stream) time.Duration {
	w := stream.Window(media.Main)
	if w == nil || len(w.Segments) == 0 {
		return 0
	}
	last := w.Segments[len(w.Segments)-1]
	end := last.Start + last.Duration
	// The frame that is presented last may be in the previous segment.
	for _, s := range w.Segments[max(0, len(w.Segments)-2):] {
		if s.Init == last.Init {
			end = extendByChunks(end, s)
		}
	}
	return end
}

// extendByChunks returns the later of end and the time at which the chunks of s end.
func extendByChunks(end time.Duration, s *media.Segment) time.Duration {
	video := s.Init.Track(media.Video)
	unpadded := video != nil && !bframes.IsPadded(video.Codec)
	for _, p := range s.Parts {
		for _, c := range p.Chunks {
			ticks := c.DTS + c.Duration
			if unpadded && c.Track == video.ID {
				ticks += max(0, bframes.CompositionOffset(c.Data))
			}
			end = max(end, media.TicksToDuration(ticks, c.Timescale))
		}
	}
	return end
}

// reuseInit copies the init segment data from the previous Init to the next Init if both configure
// the same decoders. Without the copy, the data could still differ in the declared bit rate, and
// some players stop when they see a second init segment.
func reuseInit(next, previous *media.Init) {
	sameDecoder := func(a, b media.Track) bool {
		return a.ID == b.ID && a.Timescale == b.Timescale && a.Width == b.Width && bytes.Equal(a.Codec.Config(), b.Codec.Config())
	}
	if previous != nil && slices.EqualFunc(next.Tracks, previous.Tracks, sameDecoder) {
		next.Data = previous.Data
	}
}
