package livecaptions

import (
	"cmp"
	"context"
	"strconv"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/media/cea608"
)

// decoder decodes the CEA-608 captions of one epoch.
type decoder struct {
	cea608.Decoder
	id     string             // begins the IDs of its cues
	last   *live.CaptionFrame // the latest video frame with caption data
	dataAt time.Time          // when that frame was decoded
}

// decodeEmbedded decodes the new CEA-608 captions, which are embedded in the video, of the streams
// that this node ingests, and accepts the text like a post. It adds a decoder to decoders for each
// stream that needs one, and removes those of idle streams and of streams that are no longer local.
// It also sets the caption language, which playlists announce, on every stream that has such
// captions.
func (s *Service) decodeEmbedded(ctx context.Context, decoders map[*live.Stream]*decoder) {
	for stream, d := range decoders {
		if time.Since(d.dataAt) > forgetAfter || !s.opts.Lives.IsLocal(stream.ID()) {
			delete(decoders, stream)
		}
	}
	for _, stream := range s.opts.Hub.Streams() {
		if stream.Window(media.Main) == nil || !stream.HasClosedCaptions() {
			continue
		}
		language := s.guessLanguage(ctx, stream.ID())
		stream.SetCaptionLanguage(language)
		frames, d := stream.TakeCaptionFrames(), decoders[stream]
		hasNothingToDecode := len(frames) == 0 && d == nil
		if hasNothingToDecode || !s.opts.Lives.IsLocal(stream.ID()) {
			continue
		}
		p := post{Stream: stream.ID(), Language: language, embedded: true}
		decoders[stream] = s.decodeFrames(&p, stream, d, frames)
		if len(p.Fragments) > 0 {
			s.acceptEmbedded(p)
		}
	}
}

// decodeFrames adds the text of the frames to p, and returns the decoder for the stream's next frames.
// Each epoch gets a new decoder. d may be nil only if there are frames.
func (s *Service) decodeFrames(p *post, stream *live.Stream, d *decoder, frames []live.CaptionFrame) *decoder {
	for _, f := range frames {
		if d == nil || d.last.Epoch != f.Epoch {
			d = &decoder{id: newID(), last: &f}
		}
		// The decoder is told how much time has passed since the previous frame, because a pause
		// can complete a piece of text.
		s.addPieces(p, stream, d, d.Pause(f.PTS-d.last.PTS))
		d.last, d.dataAt = &f, time.Now()
		s.addPieces(p, stream, d, d.Decode(f.Pairs, f.PTS))
	}
	// The time since the last caption data counts as a pause too.
	s.addPieces(p, stream, d, d.Pause(time.Since(d.dataAt)))
	return d
}

// addPieces adds decoded text to p. Empty text clears the screen. Encoders without captions may keep
// sending it, so it is dropped until the stream has had some text.
func (s *Service) addPieces(p *post, stream *live.Stream, d *decoder, pieces []cea608.Piece) {
	for _, piece := range pieces {
		f := d.fragmentOf(piece, stream.Window(media.Main))
		if f.Text != "" || len(p.Fragments) > 0 || s.hasLines(p.Stream) {
			p.Fragments = append(p.Fragments, f)
		}
	}
}

// acceptEmbedded accepts text from the video. If a limit refuses it, the session is marked as having
// lost captions, because there is no way to send the encoder an error.
func (s *Service) acceptEmbedded(p post) {
	if r := s.accept(p).Result; r == tooFast || r == tooManyLanguages {
		status, _ := s.opts.Lives.Get(p.Stream)
		s.journals.markDropped(journalID{Session: status.Session, Language: p.Language})
	}
}

// fragmentOf converts a piece of decoded text to a fragment at the position of the last frame.
func (d *decoder) fragmentOf(piece cea608.Piece, w *live.Window) fragment {
	f := fragment{Text: piece.Text, decoded: &cue{
		ID:       d.cueID(piece.ID),
		Epoch:    d.last.Epoch,
		Segment:  d.last.Segment,
		Offset:   offsetOf(d.last, w),
		Embedded: true,
	}}
	for _, c := range piece.Corrections {
		f.decoded.Corrections = append(f.decoded.Corrections, correction{ID: d.cueID(c.ID), Text: c.Text})
		// A piece that only corrects must not have empty text, which would clear the screen.
		f.Text = cmp.Or(f.Text, noText)
	}
	return f
}

func (d *decoder) cueID(piece int) string { return d.id + strconv.Itoa(piece) }

// EmbeddedLanguage returns the language of a stream's CEA-608 captions, or "" if it has had none.
func (s *Service) EmbeddedLanguage(id media.LiveID) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if st := s.streams[id]; st != nil {
		return st.embedded
	}
	return ""
}

// guessLanguage guesses the language of a stream's embedded captions, because their CEA-608 channel
// (CC1) does not declare one. It tries the video's language, then the caption link's, then English.
func (s *Service) guessLanguage(ctx context.Context, id media.LiveID) string {
	if v, ok := s.opts.Library.Video(string(id)); ok {
		if language, ok := parseLanguage(v.Language); ok {
			return language
		}
	}
	if link := s.linkOf(ctx, id); link != nil {
		return link.Language
	}
	return "en"
}

// offsetOf returns a frame's time within its segment, or 0 if the segment has only just begun.
func offsetOf(f *live.CaptionFrame, w *live.Window) time.Duration {
	if segment := w.Segment(f.Segment); segment != nil {
		return f.PTS - segment.Start
	}
	return 0
}
