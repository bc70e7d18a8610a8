// Package fallback loops stored videos into a broadcast while no encoder is connected. Playing a
// non-public video requires its owner's Consent.
//
// The fallback is an ordinary ingest session, and any encoder that connects replaces it at once. It
// never starts a broadcast. It normally sends the stored frames unchanged. If ffmpeg is installed,
// it converts audio to the broadcast's format: any audio for an audio-only broadcast or a radio
// station, and AAC for a video. A station's schedule is played by the same Player, as a list of
// programs.
package fallback

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"time"

	"shoal/ingest"
	"shoal/ingest/internal/playout"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/media/mpegaudio"
	"shoal/internal/storage/origin"
	"shoal/internal/storage/recording"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/retry"
	"shoal/internal/sys/sandbox"
)

// Protocol is the broadcast.Request.Protocol of a fallback session.
const Protocol = "fallback"

const (
	pollInterval = retry.Grid
	// recheckInterval is how often a Player that is not needed checks that it could play.
	recheckInterval = 10 * time.Second
)

// ErrNothingToPlay means that the chosen videos are deleted, unreadable or no longer allowed.
var ErrNothingToPlay = errors.New("none of the fallback's videos can be played")

// Player plays one stream's fallback.
type Player struct {
	Stream  media.LiveID
	Key     func(context.Context) string // returns the stream key
	Setting Setting
	Library Library
	Publish ingest.Open // opens the ingest session
	// Fragments reads a rendition of a recording.
	Fragments func(ctx context.Context, session string, id media.RenditionID) iter.Seq2[recording.Fragment, error]
	// Needed reports whether the broadcast is open and has no source.
	Needed func() bool
	// Init returns the broadcast's latest init segment, or nil if it is unknown.
	Init    func() []byte
	Sandbox *sandbox.Sandbox
	// OnPlay is called when a video starts, and OnIdle is called when the Player starts waiting to
	// be needed.
	OnPlay func(title string)
	OnIdle func()

	// The other fields are optional.

	// Programs, if set, is used instead of Setting. It returns the current program first. The
	// remaining programs are fallbacks, for use if the earlier ones have no playable videos.
	Programs func(context.Context) ([]Program, error)
	// OnProgram is called after OnPlay, with the program's name and any recent problem.
	OnProgram func(name, title string, problem error)
	// Station returns a radio station's format, and the gain in dB that evens out a video's
	// loudness. The format is zero for other streams.
	Station func(ctx context.Context, video int64) (mpegaudio.Format, float64)
	// MediaDeficit returns how much audio listeners have missed while sources changed. When the
	// fallback starts, it sends that much extra audio in advance to refill the listeners' buffers.
	MediaDeficit func() time.Duration
	// MediaMissing reports whether a video must be skipped because its media cannot be reached.
	MediaMissing func(*catalog.Video) bool
	// Origins checks that a recording has not been trimmed or cut since it began to play, so that
	// the Player can stop it. A node must set it.
	Origins *origin.Checker
	Log     *slog.Logger

	deck  *playout.Deck  // the playing track and the history, shared with the station
	relay *playout.Relay // another server's stream; nil unless one is scheduled
	// isSubstitute is set while other music plays because the scheduled playlist cannot.
	isSubstitute bool
	problem      problem
	onProblem    func(error) // reports a problem that arises in the middle of a video
}

// Run plays the fallback whenever it is needed, until ctx ends or nothing can be played.
func (p *Player) Run(ctx context.Context) error {
	if p.deck == nil {
		p.deck = &playout.Deck{Now: time.Now}
	}
	p.Library.Cache = &p.deck.Lists
	// Report an unusable fallback before it is needed.
	if err := p.checkPrograms(ctx); err != nil {
		return err
	}
	p.OnIdle()
	for {
		if err := p.awaitNeed(ctx); err != nil {
			return err
		}
		err := p.playSession(ctx)
		// A session ends normally if an encoder or the schedule takes over, or the broadcast ends.
		isNoLongerNeeded := errors.Is(err, broadcast.ErrExpelled) || errors.Is(err, broadcast.ErrFallbackNotNeeded) ||
			errors.Is(err, errNoPrograms)
		if !isNoLongerNeeded {
			return err
		}
		p.OnIdle()
		if err := retry.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// awaitNeed waits until the Player is needed. It fails if the videos become unusable meanwhile.
func (p *Player) awaitNeed(ctx context.Context) error {
	checkedAt := time.Now()
	for range retry.Poll(ctx, pollInterval) {
		if p.Needed() {
			return nil
		}
		if time.Since(checkedAt) < recheckInterval {
			continue
		}
		checkedAt = time.Now()
		if _, err := p.programs(ctx); errors.Is(err, errNoPrograms) {
			continue // the schedule's Player checks its own programs
		}
		if err := p.checkPrograms(ctx); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// playSession plays one video after another until the broadcast ends its ingest session.
func (p *Player) playSession(ctx context.Context) error {
	if err := p.deck.Refresh(ctx); err != nil {
		return err
	}
	out := &sender{deficit: p.MediaDeficit, open: func(show bool) (ingest.Session, error) {
		return p.Publish(ctx, broadcast.Request{Key: p.Key(ctx), Protocol: Protocol, Fallback: true, Show: show})
	}}
	init := p.Init()
	out.format, out.audioOnly = formatOf(init)
	out.resampler = newResampler(p.Sandbox, init)
	// An empty program has no relay, so this disconnects any relay when the session ends.
	defer p.tune(ctx, &Program{})
	defer out.close()
	for ctx.Err() == nil {
		if err := p.playNext(ctx, out); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// play sends one item (a chosen video), and reports whether it went on the air. For a radio
// station, it first sets the sender to the station's audio format and the video's gain. It returns
// errStopped as soon as the interrupted callback returns true.
func (p *Player) play(ctx context.Context, item *item, out *sender, interrupted func() bool) (started bool, _ error) {
	out.gain, out.show = 0, item.show
	if p.Station != nil {
		if f, gain := p.Station(ctx, item.video.ID); f.Codec != 0 {
			out.format, out.audioOnly, out.gain = stationFormat(f), true, gain
		}
	}
	// The item can be interrupted only after some of its media has been sent, which advances
	// out.end.
	before := out.end
	mustStop := func() bool { return out.end > before && (p.isWithdrawn(ctx, item) || interrupted()) }
	announce := func() {
		if !started {
			started = true
			p.reportStarted(item.Playing, item.setting.sourceID())
		}
	}
	// The spans are the parts of the track between its silent pauses, less the Offset that has
	// already been played.
	for _, s := range spansOf(item.Choice.Track, item.pauses, item.Choice.Offset) {
		if err := p.playSpan(ctx, item, s, out, announce, mustStop); err != nil {
			return started, err
		}
	}
	return started, nil
}

// playSpan sends one stretch of an item. It calls announce before it sends the first segment.
func (p *Player) playSpan(ctx context.Context, item *item, s span, out *sender, announce func(), interrupted func() bool) error {
	// readFragments can skip only whole segments. It stores the time at which its first segment
	// starts in audible.position, and audible.cut then removes the audio frames outside the span.
	audible := &audioRange{span: s}
	segments := p.readFragments(ctx, item, s, media.Main, &audible.position)
	if out.audioOnly {
		segments = p.readFragments(ctx, item, s, media.AudioOnly, &audible.position)
		if ffmpeg.Check() == nil {
			segments = convertAudio(ctx, p.Sandbox, segments, out.format, out.gain)
		}
	}
	started := false
	for f, err := range markLast(segments) {
		if err != nil {
			return err
		}
		parts, err := parseSegment(f.Data) // parse first, so that a damaged track is not announced
		if err != nil {
			return err
		}
		if f.StartsRun {
			if err := out.begin(ctx, f.Init); err != nil {
				return err
			}
		}
		if !started {
			started = true
			// Remove the silence that encoders add at both ends of a track, which would be heard as
			// a gap between two tracks.
			if out.audioOnly && audible.start == 0 {
				out.dropLeadIn(parts)
			}
			announce()
		}
		if f.last && out.audioOnly {
			out.dropLeadOut(parts)
		}
		if out.audioOnly {
			audible.cut(parts, out.tracks)
		}
		if err := out.send(ctx, parts, interrupted); err != nil {
			return err
		}
	}
	return nil
}

// readFragments yields an item's segments from the first keyframe in a span, which is a time range
// of the video. Before it yields the first segment, it sets *skipped to the total duration of the
// earlier segments that it has left out.
func (p *Player) readFragments(ctx context.Context, item *item, s span, rendition media.RenditionID, skipped *time.Duration) fragments {
	return func(yield func(recording.Fragment, error) bool) {
		var position time.Duration
		started := false
		for _, r := range item.video.Recordings {
			for f, err := range p.Fragments(ctx, r.Session, rendition) {
				if err != nil {
					yield(f, err)
					return
				}
				if s.stop > 0 && position >= s.stop {
					return
				}
				// Skip segments until the span has begun and a segment starts with a keyframe.
				position += f.Duration
				if !started && (position <= s.start || !f.Independent) {
					*skipped = position
					continue
				}
				// The first segment is always marked as the start of a run, so that the caller
				// reads its init segment.
				f.StartsRun = f.StartsRun || !started
				started = true
				if !yield(f, nil) {
					return
				}
			}
		}
	}
}
