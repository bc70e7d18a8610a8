package fallback

import (
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/ingest"
	"shoal/ingest/internal/playout"
	"shoal/internal/catalog/tracks"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/titles"
	"shoal/internal/media"
	"shoal/internal/media/mpegaudio"
)

// A slot of a station's schedule can name another server's live audio stream. The connection to
// that stream is called a relay. This file plays the relay, and gives way to the station's stored
// music while the relay delivers no audio.

const (
	// relayStallTimeout is short enough for the music to start before listeners hear silence.
	relayStallTimeout = 3 * time.Second
	// A relay that has stalled or was silent reconnects only after a delay, so that it does not
	// alternate with the music.
	stalledRelayDelay, silentRelayDelay = 10 * time.Second, 5 * time.Minute
)

var (
	errRelayFailed  = errors.New("its URL cannot be relayed")
	errRelayStalled = errors.New("the stream has stopped")
	errRelaySilent  = errors.New("the stream is silent")

	audioAnnouncement = ingest.Announcement{Audio: true}
)

// tune connects to the relay of the scheduled program, and disconnects from any other. If the relay
// is already running but has failed, tune reports that as a problem.
func (p *Player) tune(ctx context.Context, scheduled *Program) {
	if p.relay != nil && !p.isTunedTo(scheduled) {
		p.relay.Close()
		p.relay = nil
	}
	switch {
	case scheduled.Relay == nil: // nothing to connect to
	case p.relay == nil:
		p.relay = playout.StartRelay(ctx, *scheduled.Relay, nil, 0) // no earlier failure, no delay
	case !p.relay.Ready() && p.relay.Err() != nil:
		p.reportProblem(p.relay.ID, fmt.Errorf("%q: %w: %w", scheduled.Name, errRelayFailed, p.relay.Err()))
		if p.onProblem != nil {
			p.onProblem(p.problem.err)
		}
	}
}

func (p *Player) isTunedTo(program *Program) bool {
	return program.Relay != nil && program.Relay.ID == p.relay.ID
}

// playRelay forwards the relay's frames until the relay fails or its slot ends. It reports each new
// title as a track of its own. If the relay stalls or is silent, playRelay schedules a reconnect
// and returns nil, so that the caller plays music meanwhile.
func (p *Player) playRelay(ctx context.Context, program *Program, out *sender) error {
	p.isSubstitute = false
	out.audioOnly, out.show = true, program.Show
	if err := out.connect(audioAnnouncement); err != nil {
		return err
	}
	var last playout.Frame // its Codec is nil until the first frame
	titleStart, lastFrameAt := out.end, time.Now()
	// endTitle tells the deck, which tracks what is playing, how long the current title has played.
	// out.end is the end time of the media sent so far.
	endTitle := func() {
		if last.Codec != nil {
			const interrupted = false
			p.deck.End(out.end-titleStart, interrupted)
		}
		titleStart = out.end
	}
	defer endTitle()
	reconnectAfter := func(cause error, delay time.Duration) error {
		p.relay.Close()
		p.relay = playout.StartRelay(ctx, *program.Relay, cause, delay)
		return nil
	}
	for check := time.Tick(checkInterval); out.err == nil; {
		select {
		case f := <-p.relay.Frames:
			if last.Codec == nil || f.Title != last.Title {
				endTitle()
				playing := playout.Playing{Relay: true, Program: program.Name, Track: tracks.Track{Name: titles.Clean(f.Title)}}
				p.reportStarted(playing, p.relay.ID)
			}
			hasNewCodec := f.Codec != last.Codec
			out.err = out.forward(f, hasNewCodec)
			last, lastFrameAt = f, time.Now()
		case <-check:
			programs, err := p.programs(ctx)
			if err != nil {
				return err
			}
			hasSlotEnded := !p.isTunedTo(&programs[0]) || programs[0].Name != program.Name
			switch {
			case hasSlotEnded:
				return nil
			// Users cannot skip a relay. The station skips it only when it has detected silence.
			case p.deck.Skipped():
				return reconnectAfter(errRelaySilent, silentRelayDelay)
			case !p.relay.Ready() && time.Since(lastFrameAt) >= relayStallTimeout:
				return reconnectAfter(errRelayStalled, stalledRelayDelay)
			}
		case <-out.session.Done():
			return broadcast.ErrExpelled
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return out.err
}

// forward sends a relayed frame at once, because the other server sets the pace.
func (s *sender) forward(f playout.Frame, newCodec bool) error {
	h, ok := mpegaudio.ParseHeader(f.Data)
	if !ok {
		return nil
	}
	t := track{codec: f.Codec, timescale: uint32(h.SampleRate)}
	if newCodec {
		if err := s.declare(t); err != nil {
			return err
		}
	}
	dts := ticks(s.end, t.timescale)
	s.end = media.TicksToDuration(dts+int64(h.Samples), t.timescale)
	// The other server may send faster than real time. s.startTime plus s.end is when the media
	// sent so far is due to end. If that is in the future, move it to now, so that the track after
	// the relay does not wait.
	if ahead := time.Until(s.startTime.Add(s.end)); ahead > 0 {
		s.startTime = s.startTime.Add(-ahead)
	}
	return s.session.Packet(ingest.Packet{Kind: media.Audio, Timescale: t.timescale, DTS: dts, PTS: dts, Data: f.Data, Arrival: time.Now()})
}
