// Package fallback loops stored videos into a broadcast while its source is absent.
//
// The fallback is an ordinary ingest session, which any encoder replaces at once. It never starts a
// broadcast. It sends the stored frames as they are, except that an audio-only station keeps its
// audio format if ffmpeg is installed.
package fallback

import (
	"context"
	"errors"
	"iter"
	"time"

	"shoal/ingest"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/retry"
	"shoal/internal/sys/sandbox"
)

// Protocol is the broadcast.Request.Protocol of a fallback session.
const Protocol = "fallback"

const pollInterval = 200 * time.Millisecond

// ErrNothingToPlay means that the chosen videos are deleted, unreadable or no longer allowed.
var ErrNothingToPlay = errors.New("none of the fallback's videos can be played")

// Player plays one stream's fallback.
type Player struct {
	Stream  media.LiveID
	Key     string
	Setting Setting
	Library Library
	Publish ingest.Open
	// Fragments reads a rendition of a recording.
	Fragments func(ctx context.Context, session string, id media.RenditionID) iter.Seq2[recording.Fragment, error]
	// Needed reports whether the broadcast is open and nothing feeds it.
	Needed func() bool
	// Init returns the broadcast's latest init segment, or nil if it is unknown.
	Init    func() []byte
	Sandbox *sandbox.Sandbox
	// OnPlay is called when a video starts, and OnIdle when the fallback stands by.
	OnPlay func(title string)
	OnIdle func()

	next int // index of the next item; an interrupted item is not repeated
}

// Run plays the fallback whenever it is needed, until ctx ends or nothing can be played.
func (p *Player) Run(ctx context.Context) error {
	// Report an unusable fallback before it is needed.
	if _, err := p.Library.items(ctx, p.Stream, &p.Setting); err != nil {
		return err
	}
	p.OnIdle()
	for range retry.Poll(ctx, pollInterval) {
		if p.Needed() {
			if err := p.loop(ctx); !errors.Is(err, broadcast.ErrExpelled) && !errors.Is(err, broadcast.ErrFallbackNotNeeded) {
				return err
			}
			p.OnIdle()
		}
	}
	return ctx.Err()
}

// loop plays items in one session until it ends. It reads the playlist again for each item.
func (p *Player) loop(ctx context.Context) error {
	station, audioOnly := formatOf(p.Init())
	out := &sender{audioOnly: audioOnly, open: func() (ingest.Session, error) {
		return p.Publish(ctx, broadcast.Request{Key: p.Key, Protocol: Protocol, Fallback: true})
	}}
	defer out.close()
	for failures := 0; ; {
		items, err := p.Library.items(ctx, p.Stream, &p.Setting)
		if err != nil {
			return err
		}
		index := p.next % len(items)
		p.next = index + 1
		before := out.end
		err = p.play(ctx, &items[index], station, out)
		switch {
		case out.err != nil:
			return out.err
		case out.end > before:
			failures = 0
		default:
			if failures++; failures >= len(items) {
				return errors.Join(ErrNothingToPlay, err)
			}
		}
	}
}

// play sends one item. It stops within a segment if the video's privacy no longer allows it.
func (p *Player) play(ctx context.Context, item *item, station format, out *sender) error {
	all := p.read(ctx, item, media.Main)
	if out.audioOnly {
		if all = p.read(ctx, item, media.AudioOnly); ffmpeg.Check() == nil {
			all = convert(ctx, p.Sandbox, all, station)
		}
	}
	started := false
	for f, err := range all {
		if err != nil {
			return err
		}
		if ok, err := p.Library.stillAllowed(ctx, p.Stream, &p.Setting, item.video.UUID); !ok {
			return err
		}
		if f.StartsRun {
			if err := out.begin(f.Init); err != nil {
				return err
			}
		}
		if !started {
			started = true
			p.OnPlay(item.video.Name)
		}
		if err := out.send(ctx, f.Data); err != nil {
			return err
		}
	}
	return nil
}

// read yields an item's segments from the first keyframe in its range.
func (p *Player) read(ctx context.Context, item *item, rendition media.RenditionID) fragments {
	return func(yield func(recording.Fragment, error) bool) {
		var position time.Duration
		started := false
		for _, r := range item.video.Recordings {
			for f, err := range p.Fragments(ctx, r.Session, rendition) {
				if err != nil {
					yield(f, err)
					return
				}
				if item.stop > 0 && position >= item.stop {
					return
				}
				if position += f.Duration; !started && (position <= item.start || !f.Independent) {
					continue
				}
				if f.StartsRun, started = f.StartsRun || !started, true; !yield(f, nil) {
					return
				}
			}
		}
	}
}
