package pull

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"shoal/cluster/state"
	"shoal/ingest/capture"
	"shoal/internal/api"
	"shoal/internal/live/jobs"
	"shoal/internal/sys/retry"
)

// Sound selects a sound card whose audio replaces a camera's.
type Sound struct {
	Node     string `json:"node" narrow:"none" rule:"line,max=100" doc:"ID of the node that has the card, which then pulls the camera. The default is the node that handles the request."`
	Device   string `json:"device" narrow:"id" rule:"line,max=400" doc:"ID of an audio input, or empty for the camera's own audio. Only an administrator can choose one."`
	Channels string `json:"channels,omitempty" narrow:"id" enum:"stereo,mono,left,right" doc:"Except for stereo, the default, both sides get the same audio: a mix, or one input."`
	Gain     int    `json:"gain" narrow:"none" rule:"min=-30,max=30" doc:"Added to the card's level, in dB."`
	Offset   int    `json:"offset" narrow:"none" rule:"min=-2000,max=5000" doc:"Milliseconds by which to delay the audio. A negative value delays the video."`
}

// SoundCards gives access to the nodes' audio inputs.
type SoundCards struct {
	Self string // this node's ID
	// HasNode and Listen are the methods of capture.Service.
	HasNode func(id string) bool
	Listen  func(ctx context.Context, s capture.Setting, emit func(frame []byte, at time.Time)) error
	// Upgraded reports whether every node knows Setting.Sound.
	Upgraded func() bool
}

func (s Setting) usesSoundCard() bool { return s.Sound.Device != "" && !s.Mute }

// pinnedNode returns the node that must run the pull, or "" if any can.
func (s Setting) pinnedNode() string { return s.Sound.Node }

// chooseSound validates a request for s. Only an administrator may choose a card, because its
// microphone may be in someone else's room.
func (p *Puller) chooseSound(s Setting, in Sound, isAdmin bool) (Sound, error) {
	if in.Device == "" {
		return Sound{}, nil
	}
	if !s.isCamera() || p.node == nil || p.node.SoundCards == nil {
		return Sound{}, api.Invalid("sound.device", "can only be used with an RTSP camera")
	}
	cards := p.node.SoundCards
	in.Node = cmp.Or(in.Node, cards.Self)
	in.Channels = cmp.Or(in.Channels, "stereo")
	isSameInput := in.Node == s.Sound.Node && in.Device == s.Sound.Device && in.Channels == s.Sound.Channels
	switch {
	case !isAdmin && !isSameInput:
		return Sound{}, api.Invalid("sound.device", "and its channels can only be chosen by an administrator")
	case !cards.HasNode(in.Node):
		return Sound{}, api.Invalid("sound.node", "must be the ID of a node that carries media")
	case !cards.Upgraded():
		return Sound{}, state.ErrNotYet
	}
	return in, nil
}

// listen passes the card's audio to the dubber until the attempt ends. While the card fails, the
// video continues with silence and the job reports the cause.
func (a *attempt) listen() {
	sound := a.setting.Sound
	input := capture.Setting{Audio: sound.Device, Channels: sound.Channels, Gain: sound.Gain}
	backoff := retry.Backoff{Min: time.Second, Max: 10 * time.Second}
	for {
		err := a.node.SoundCards.Listen(a.ctx, input, func(frame []byte, at time.Time) {
			// A frame shows that the card works, so clear any failure that was reported.
			backoff.Reset()
			a.job.Running()
			a.dubber.addAudio(frame, at)
		})
		if a.ctx.Err() != nil {
			return
		}
		reason := "sound_failed"
		if jobs.Reason(err) == "not_connected" {
			reason = "sound_not_connected"
			backoff.Reset() // retry soon, because looking for a sound card is cheap
		}
		a.job.Degraded(jobs.NewError(reason, fmt.Errorf("sound card: %w", err)))
		if backoff.Wait(a.ctx) != nil {
			return
		}
	}
}
