// Package capture publishes a live stream from a sound card or camera that is connected to the
// node.
//
// A sandboxed ffmpeg reads the devices through ALSA and V4L2 and writes H.264 and AAC as FLV.
package capture

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	"shoal/ingest"
	"shoal/ingest/flv"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/retry"
	"shoal/internal/sys/sandbox"
)

const (
	pollInterval = time.Second
	// startTimeout allows for ffmpeg's first start on a board that is still booting.
	startTimeout = 2 * time.Minute
	// stallTimeout is how long a track may deliver nothing.
	stallTimeout = 15 * time.Second
	// maxClockStep is the largest jump of the system time that capture tolerates without
	// restarting. ffmpeg timestamps audio with the system time, and that time jumps when a board
	// without a battery-backed clock sets it after booting.
	maxClockStep = 500 * time.Millisecond
)

// ErrStalled reports a device that is connected but delivers nothing.
var ErrStalled = errors.New("the device delivers no data")

var errClockStep = errors.New("the system time changed")

// Setting selects the devices for a stream. At least one must be set.
type Setting struct {
	Node      string `json:"node" narrow:"none"`          // ID of the node that has the devices
	Audio     string `json:"audio" narrow:"grant,remove"` // a Device.ID, or ""
	Video     string `json:"video" narrow:"grant,remove"` // a Device.ID, or ""
	Height    int    `json:"height" narrow:"none"`        // maximum, in pixels
	FrameRate int    `json:"frameRate" narrow:"none"`     // maximum, in frames per second

	Gain     int    `json:"gain,omitempty" narrow:"none"`     // added to the audio, in dB
	Channels string `json:"channels,omitempty" narrow:"none"` // "mono", "left" or "right"; otherwise stereo

	AddedBy int64 `json:"addedBy,omitempty" narrow:"none"` // ID of the user who saved the setting

	speech bool // encode mono Opus for low latency, instead of AAC in FLV
}

// Declaration registers the setting's "narrow" tags. They tell package streamconfig which edits
// publish less than before, such as the removal of a device.
var Declaration = streamconfig.Declare[Setting](Name)

// Capturer runs captures. It is safe for concurrent use.
type Capturer struct {
	Sandbox  *sandbox.Sandbox
	Encoders *ffmpeg.Encoders
	Log      *slog.Logger
}

// Target is the stream that a capture publishes to.
type Target struct {
	// Open is called when the first frame is ready, so that a broken device starts no broadcast.
	Open func(context.Context) (ingest.Session, error)
	// Departure returns the reason with which to close the session after the context has ended.
	Departure func() broadcast.DisconnectReason

	wantsAge bool // set Packet.Delay to the time since the packet was recorded
}

// Wait returns when the setting's devices are connected or ctx ends.
func Wait(ctx context.Context, s Setting) {
	for ctx.Err() == nil {
		if _, _, err := s.findDevices(List()); !errors.Is(err, ErrNotConnected) {
			return
		}
		_ = retry.Sleep(ctx, pollInterval)
	}
}

// findDevices finds the setting's devices among the connected ones. A result is nil if the setting
// has no device of that kind.
func (s Setting) findDevices(all Devices) (audio, video *Device, err error) {
	if s.Audio != "" {
		audio, err = all.find(all.Audio, s.Audio)
	}
	if s.Video != "" && err == nil {
		video, err = all.find(all.Video, s.Video)
	}
	return audio, video, err
}

// Run publishes the setting's devices until ctx ends, the session ends or a device fails. If ffmpeg
// produces no media, Run tries once more with basic settings.
func (c *Capturer) Run(ctx context.Context, s Setting, target Target) error {
	audio, video, err := s.findDevices(List())
	if err != nil {
		return err
	}
	plan := commandPlan{Setting: s, audio: audio, video: video, encoder: ffmpeg.Software()}
	if video != nil {
		plan.encoder = c.Encoders.Best(ctx)
	}
	started, err := c.runFFmpeg(ctx, plan, plan.inputArgs, target)
	isUnrelatedToSettings := errors.Is(err, ffmpeg.ErrNotInstalled) || errors.Is(err, errClockStep)
	if started || ctx.Err() != nil || isUnrelatedToSettings {
		return err
	}
	// ffmpeg produced no media, so retry with basic settings. The warning is logged from Open,
	// which is called only if the retry does produce media.
	plan.basic, plan.encoder = true, ffmpeg.Software()
	open := target.Open
	target.Open = func(ctx context.Context) (ingest.Session, error) {
		c.Log.Warn("capture works only with basic settings, which need more CPU", "cause", err)
		return open(ctx)
	}
	_, err = c.runFFmpeg(ctx, plan, plan.inputArgs, target)
	return err
}

// runFFmpeg runs ffmpeg once. inputs returns ffmpeg's input arguments, given the system time that
// timestamps count from. started is true if ffmpeg produced any media.
func (c *Capturer) runFFmpeg(
	ctx context.Context,
	plan commandPlan,
	inputs func(origin time.Time) []string,
	target Target,
) (started bool, err error) {
	runCtx, stop := context.WithCancel(ctx)
	tags, exited := make(chan encoder.Tag), make(chan error, 1)
	r := &captureRun{commandPlan: plan, target: target, origin: time.Now(), lastPacket: map[media.Kind]time.Time{}}
	go func() {
		defer close(exited)
		exited <- ffmpeg.Run(runCtx, c.Sandbox, ffmpeg.Command{
			Args:   append(inputs(r.origin), plan.outputArgs()...),
			Limits: sandbox.Limits{Memory: 1 << 30, Time: ffmpeg.NoTimeLimit, Devices: plan.deviceFiles()},
			Output: func(out io.Reader) error { return plan.readOutput(runCtx, out, tags) },
		})
	}()
	err = r.loop(ctx, tags, exited)
	stop()
	<-exited // the devices are free after this
	if r.session != nil && ctx.Err() != nil {
		r.session.Close(target.Departure())
	} else if r.session != nil {
		r.session.Close(broadcast.Lost)
	}
	started = len(r.lastPacket) > 0
	// An unplugged device explains the failure better than ffmpeg's error, so it takes precedence.
	return started, cmp.Or(plan.checkDevices(), err)
}

// readOutput splits ffmpeg's output into tags, and sends them until it or ctx ends.
func (p commandPlan) readOutput(ctx context.Context, out io.Reader, tags chan<- encoder.Tag) error {
	read := encoder.ReadFLV
	if p.speech {
		read = readSpeech
	}
	return read(out, func(t encoder.Tag) error {
		select {
		case tags <- t:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})
}

// captureRun is the state of one ffmpeg process.
type captureRun struct {
	commandPlan
	target     Target
	origin     time.Time // the system time that timestamps count from
	parser     flv.Parser
	session    ingest.Session
	lastPacket map[media.Kind]time.Time // when each track last delivered a packet
}

// loop publishes ffmpeg's output until ffmpeg exits, a device fails or the session ends.
func (r *captureRun) loop(ctx context.Context, tags <-chan encoder.Tag, exited <-chan error) (err error) {
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for err == nil {
		var disconnected <-chan struct{}
		if r.session != nil {
			disconnected = r.session.Done()
		}
		select {
		case t := <-tags:
			err = r.publish(ctx, t)
		case <-ticker.C:
			// With two devices, ffmpeg continues after losing one.
			err = cmp.Or(r.checkDevices(), r.checkStalled(time.Now()))
		case err = <-exited:
			// A live device has no end, so even a clean exit means that it has stopped delivering.
			err = cmp.Or(err, ErrStalled)
		case <-disconnected:
			err = broadcast.ErrExpelled
		}
	}
	return err
}

// publish forwards one FLV tag to the session. It opens the session at the first packet.
func (r *captureRun) publish(ctx context.Context, t encoder.Tag) error {
	now := time.Now()
	// Round(0) strips the monotonic reading, so step is how far the system time has jumped since
	// ffmpeg started.
	systemElapsed := now.Round(0).Sub(r.origin.Round(0))
	monotonicElapsed := now.Sub(r.origin)
	if step := systemElapsed - monotonicElapsed; step.Abs() > maxClockStep {
		return errClockStep
	}
	parse := r.parser.Audio
	switch t.Type {
	case encoder.Script:
		return nil
	case encoder.Video:
		parse = r.parser.Video
	}
	if r.speech {
		parse = parseSpeech
	}
	p, ok, err := parse(t.Data, uint32(t.Time), now)
	if err != nil {
		return err
	}
	if !ok {
		return nil
	}
	if r.session == nil {
		// From the first packet on, stallTimeout applies to both tracks instead of startTimeout.
		r.lastPacket[media.Audio], r.lastPacket[media.Video] = now, now
		session, err := r.target.Open(ctx)
		if err != nil {
			return err
		}
		r.session = session
		session.Announce(ingest.Announcement{Audio: r.audio != nil, Video: r.video != nil, Encoder: "Shoal capture"})
	}
	if r.target.wantsAge {
		p.Delay = ageOf(p, r.origin)
	}
	r.lastPacket[p.Kind] = time.Now()
	return r.session.Packet(p)
}

// checkStalled returns an error if a device did not start in time or has stopped delivering
// packets.
func (r *captureRun) checkStalled(now time.Time) error {
	for kind, d := range map[media.Kind]*Device{media.Audio: r.audio, media.Video: r.video} {
		last, started := r.lastPacket[kind]
		hasStalled := started && now.Sub(last) > stallTimeout
		neverStarted := !started && now.Sub(r.origin) > startTimeout
		if d != nil && (hasStalled || neverStarted) {
			return fmt.Errorf("%s: %w", d.Name, ErrStalled)
		}
	}
	return nil
}

// checkDevices returns an error that wraps ErrNotConnected if a device has been unplugged.
func (p commandPlan) checkDevices() error {
	for _, d := range []*Device{p.audio, p.video} {
		if d == nil {
			continue
		}
		if _, err := os.Stat(d.files[0]); err != nil {
			return fmt.Errorf("%s: %w", d.Name, ErrNotConnected)
		}
	}
	return nil
}
