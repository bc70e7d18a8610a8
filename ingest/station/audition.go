package station

import (
	"context"
	"time"

	"shoal/ingest"
	"shoal/ingest/internal/deferred"
	"shoal/ingest/internal/playout"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

const (
	// The time between two measurements doubles, because each may start ffmpeg.
	minAuditionInterval, maxAuditionInterval = time.Second, 16 * time.Second
	maxAuditionBytes                         = 1 << 20
	auditionTimeout                          = 20 * time.Second
)

// audition is the session of a source that reconnects after it was disconnected for silence. It
// discards the audio until there is sound, and then asks to go on the air. Refusing the source would
// lock out a studio that was only muted, and accepting it would bring the silence back.
type audition struct {
	*deferred.Session
	audible func(frames []byte) bool

	codecs     map[media.Kind]media.Codec
	framer     playout.Framer
	frames     []byte
	measuredAt time.Time
	interval   time.Duration
}

var (
	_ ingest.Rejecter      = (*audition)(nil)
	_ ingest.WatchReporter = (*audition)(nil)
)

func (s *Service) audition(ctx context.Context, st *streamState, name string, r broadcast.Request, open ingest.Open) *audition {
	// The request's context ends once the source has its reply, but the audition lasts longer.
	ctx = context.WithoutCancel(ctx)
	// An Icecast source looks up its stream once, just after it was accepted. This entry makes
	// StreamByPassword answer that lookup, although the source is not on the air.
	st.auditioning.Store(name, true)
	r.AwaitsMedia = false // admit below runs only after audio has arrived
	admit := func() (ingest.Session, error) {
		ctx, cancel := context.WithTimeout(ctx, auditionTimeout)
		defer cancel()
		st.refusals.unblock(name)
		return s.admit(ctx, r, open)
	}
	return &audition{
		Session: deferred.New(admit),
		codecs:  map[media.Kind]media.Codec{}, measuredAt: time.Now(), interval: minAuditionInterval,
		audible: func(frames []byte) bool {
			st.refusals.renew(name) // the source stays blocked while it is silent
			return s.opts.Audible == nil || s.opts.Audible(ctx, frames)
		},
	}
}

func (a *audition) Packet(p ingest.Packet) error {
	if !a.IsOpen() {
		if !a.hasSound(p) {
			return nil
		}
		if err := a.declareCodecs(p); err != nil {
			return err
		}
	}
	return a.Session.Packet(p)
}

// hasSound collects a packet, and measures the audio when that is due. Audio that cannot be
// measured counts as sound.
func (a *audition) hasSound(p ingest.Packet) bool {
	if p.Codec != nil && p.Track == 0 {
		a.codecs[p.Kind] = p.Codec
	}
	frames, err := a.framer.Frames(p)
	if len(frames) == 0 {
		cannotMeasure := err != nil // the codec is neither MP3 nor AAC
		return cannotMeasure
	}
	a.frames = append(a.frames, frames...)
	if time.Since(a.measuredAt) < a.interval && len(a.frames) < maxAuditionBytes {
		return false
	}
	frames, a.frames = a.frames, nil
	a.measuredAt, a.interval = time.Now(), min(2*a.interval, maxAuditionInterval)
	return a.audible(frames)
}

// declareCodecs repeats the codec parameters that came before the first packet with sound.
func (a *audition) declareCodecs(first ingest.Packet) error {
	for kind, codec := range a.codecs {
		first.Kind, first.Codec, first.Data = kind, codec, nil
		if err := a.Session.Packet(first); err != nil {
			return err
		}
	}
	return nil
}
