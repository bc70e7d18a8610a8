package capture

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/internal/sys/ffmpeg"
)

// commandPlan holds the devices and options from which ffmpeg's command line is built.
type commandPlan struct {
	Setting
	audio, video *Device // nil if not captured
	encoder      ffmpeg.Encoder
	// basic avoids the features that save CPU but that a device may not support.
	basic bool
}

// deviceFiles returns the device files that ffmpeg's sandbox must allow.
func (p commandPlan) deviceFiles() (files []string) {
	if p.audio != nil {
		files = append(files, p.audio.files...)
	}
	if p.video != nil {
		files = slices.Concat(files, p.video.files, p.encoder.Devices)
	}
	return files
}

func (p commandPlan) mode() cameraMode { return bestMode(p.video.modes, p.Height, p.FrameRate) }

// inputArgs returns the input options. Audio and video are both timestamped with the system time.
// This keeps them in sync, although the devices start at different moments and have their own
// clocks.
func (p commandPlan) inputArgs(origin time.Time) (args []string) {
	// The first two options keep ffmpeg from buffering input to analyze it. -itsoffset subtracts
	// the start time, so that timestamps count from about origin instead of from 1970.
	common := strings.Fields(fmt.Sprintf("-probesize 32 -analyzeduration 0 -itsoffset -%d", timestampZero(origin).Unix()))
	if p.video != nil {
		m := p.mode()
		args = slices.Concat(p.encoder.Global, common, []string{
			"-f", "v4l2", "-ts", "abs", "-input_format", m.format, "-framerate", strconv.Itoa(p.FrameRate),
		})
		if m.height > 0 {
			args = append(args, "-video_size", fmt.Sprintf("%dx%d", m.width, m.height))
		}
		args = append(args, "-threads", "1", "-i", p.video.files[0])
	}
	if p.audio != nil {
		args = slices.Concat(args, common, []string{"-thread_queue_size", "512", "-f", "alsa", "-i", p.alsaName()})
	}
	return args
}

// alsaName returns the name of an ALSA device that converts from whatever format the card has.
func (p commandPlan) alsaName() string {
	card, pcm := p.audio.card, p.audio.pcm
	if p.basic {
		return fmt.Sprintf("plughw:%d,%d", card, pcm)
	}
	// ffmpeg asks for the shortest period that a card allows, which means thousands of packets per
	// second. dsnoop is the only ALSA plugin that can set a longer period.
	// dsnoop needs a shared-memory key that is unique for each input, so the card and device
	// numbers are added to this base.
	const ipcKey = 0x53480000
	return fmt.Sprintf("plug:{SLAVE={type dsnoop ipc_key %d slave {pcm {type hw card %d device %d} "+
		"rate 48000 period_time 20000 buffer_time 2000000}}}", ipcKey+card<<8+pcm, card, pcm)
}

// outputArgs returns the options that write H.264 and AAC as FLV to standard output, or only Opus
// if p.speech is set. -copyts keeps the timestamps that inputArgs has set up.
func (p commandPlan) outputArgs() []string {
	args := []string{"-copyts", "-filter_threads", "1"}
	if p.speech {
		return slices.Concat(args, []string{"-af", p.audioFilter()}, strings.Fields(speechArgs))
	}
	if p.video != nil {
		args = append(args, p.videoOutputArgs()...)
	}
	if p.audio != nil {
		args = append(args, "-af", p.audioFilter())
		args = append(args, strings.Fields("-ac 2 -c:a aac -aac_coder fast -b:a 160k")...)
	}
	return append(args, strings.Fields("-flush_packets 1 -f flv -flvflags no_duration_filesize pipe:1")...)
}

// channelMixes maps Setting.Channels to what both output channels get, for ffmpeg's pan filter.
var channelMixes = map[string]string{"mono": "0.5*c0+0.5*c1", "left": "c0", "right": "c1"}

func (s Setting) audioFilter() string {
	// Follow the system time by stretching at most 0.1%, which is inaudible.
	filter := "aresample=48000:async=48:min_hard_comp=0.05"
	if mix, ok := channelMixes[s.Channels]; ok {
		filter += fmt.Sprintf(",aformat=channel_layouts=stereo,pan=stereo|c0=%s|c1=%[1]s", mix)
	}
	if s.Gain != 0 {
		filter += fmt.Sprintf(",volume=%ddB", s.Gain)
	}
	return filter
}

func (p commandPlan) videoOutputArgs() []string {
	m := p.mode()
	if m.format == "h264" && !p.basic {
		return []string{"-c:v", "copy"}
	}
	height := p.Height
	if m.height > 0 {
		height = min(height, m.height)
	}
	// Some cameras ignore the requested frame rate, so the filter keeps at most one frame per
	// interval. The interval is slightly shorter than a frame, so that jitter does not drop frames
	// from a camera that does use the requested rate.
	intervalsPerSecond := 1.1 * float64(p.FrameRate)
	filter := fmt.Sprintf("select='isnan(prev_selected_t)+gt(floor(t*%.1f),floor(prev_selected_t*%.1f))',"+
		"scale=-2:'2*floor(min(ih,%d)/2)':out_range=tv,%s", intervalsPerSecond, intervalsPerSecond, height, p.encoder.Filter)
	return slices.Concat(
		[]string{"-vf", filter, "-force_key_frames", "expr:gte(t,n_forced*2)"}, p.encoder.Args(ffmpeg.BitRate(height, p.FrameRate)))
}
