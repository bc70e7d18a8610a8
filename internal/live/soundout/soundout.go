// Package soundout plays a stream's audio out of a sound card, for a transmitter or loudspeakers.
//
// A sandboxed ffmpeg decodes the audio into a buffer, which the card drains at its own pace. The
// card stays open between broadcasts and plays silence, because many cards click when they start.
package soundout

import (
	"context"
	"errors"
	"sync"
	"time"

	"shoal/internal/live"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/sys/alsa"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/sandbox"
)

// blockFrames is the size of a write to the card, about 20 ms.
const blockFrames = 1024

// underrunMemory is how long the status reports a gap.
const underrunMemory = time.Minute

var errUnderrun = jobs.NewError("underrun", errors.New("the audio has gaps because the server is overloaded"))

// Cards gives access to the nodes' sound cards.
type Cards interface {
	// HasNode reports whether a node can have sound cards.
	HasNode(id string) bool
	// OpenOutput opens one of this node's cards for a job. It may wait for the card to be plugged in.
	OpenOutput(ctx context.Context, job *jobs.Job, device string) (alsa.Output, error)
}

// Service plays streams on this node's sound cards. All fields are required.
type Service struct {
	Self    string // this node's ID
	Cards   Cards
	Sandbox *sandbox.Sandbox
	// Find returns a stream as viewers receive it, from any node.
	Find func(context.Context, media.LiveID) (*live.Stream, bool)
}

func (svc *Service) run(ctx context.Context, job *jobs.Job, s Setting) error {
	return jobs.WithReason(svc.play(ctx, job, s), map[string]error{
		"busy":      alsa.ErrBusy,
		"format":    alsa.ErrFormat,
		"stalled":   alsa.ErrStalled,
		"no_ffmpeg": ffmpeg.ErrNotInstalled,
	})
}

// play continues until ctx ends, or the card or the decoder fails.
func (svc *Service) play(ctx context.Context, job *jobs.Job, s Setting) error {
	if err := ffmpeg.Check(); err != nil {
		return err
	}
	card, err := svc.Cards.OpenOutput(ctx, job, s.Device)
	if err != nil {
		return err
	}
	defer card.Close()

	var feeding sync.WaitGroup
	defer feeding.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	audio := newBuffer(card.Rate(), time.Duration(s.Buffer)*time.Millisecond, s.Gain)
	f := &feed{Service: svc, id: job.Stream, buffer: audio}
	// If the feed fails, its error cancels ctx and is returned below as the cause.
	feeding.Go(func() { stop(f.run(ctx)) })

	block := make([]alsa.Frame, blockFrames)
	for ctx.Err() == nil {
		hasAudio := audio.read(block)
		if s.Mono {
			mixToMono(block)
		}
		if err := job.Authorize(ctx); err != nil {
			return err
		}
		if err := card.Write(block); err != nil {
			return err
		}
		if hasAudio {
			const lateness = 0 // the card is not reported as behind the stream
			job.Delivered(lateness)
		}
		switch {
		case !hasAudio:
			job.Waiting()
		case time.Since(card.LastUnderrun()) < underrunMemory:
			job.Degraded(errUnderrun)
		default:
			job.Running()
		}
	}
	return context.Cause(ctx)
}

func mixToMono(frames []alsa.Frame) {
	for i, frame := range frames {
		mix := frame[0]/2 + frame[1]/2
		frames[i] = alsa.Frame{mix, mix}
	}
}
