package mediacheck

import (
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	// pulseRate is the sample rate at which beeps are searched, in Hz.
	pulseRate = 8000
	// beepLevel is the lowest amplitude of a beep, in 16-bit samples (-20 dB).
	beepLevel = 3277
	// flashLevel is the lowest mean brightness of a flash, out of 255.
	flashLevel = 200
	// pulsePause is the shortest time without a flash or a beep that separates two of them.
	pulsePause = 100 * time.Millisecond
)

// Pulses holds the times at which the flashes and beeps of a clips.Pulses clip begin.
type Pulses struct {
	Flashes, Beeps []time.Duration
	Frames         []time.Duration // the times of all video frames
}

// DecodePulses decodes a file or a finished playlist as a browser plays it: each video frame
// appears at its timestamp, but only the first audio frame does, and the others follow back to
// back. A gap or an overlap in the audio's timestamps therefore moves all later beeps. Any decoding
// error is returned.
func DecodePulses(ctx context.Context, url string) (Pulses, error) {
	streams, _, err := FFProbe(ctx, url)
	if err != nil {
		return Pulses{}, err
	}
	var kinds []string
	for _, s := range streams {
		kinds = append(kinds, s.Kind)
	}
	return decodePulses(ctx, url, kinds, "0:a:0")
}

// DecodeBeeps is like DecodePulses, but decodes only the audio track that is tagged with a language,
// such as "fra", or the first one if the language is empty.
func DecodeBeeps(ctx context.Context, url, language string) ([]time.Duration, error) {
	track := "0:a:0"
	if language != "" {
		track = "0:a:m:language:" + language
	}
	p, err := decodePulses(ctx, url, []string{"audio"}, track)
	return p.Beeps, err
}

// decodePulses decodes one track of each of the given kinds. audioTrack is an ffmpeg stream specifier.
func decodePulses(ctx context.Context, url string, kinds []string, audioTrack string) (Pulses, error) {
	dir, err := os.MkdirTemp("", "shoal-pulses-")
	if err != nil {
		return Pulses{}, err
	}
	defer os.RemoveAll(dir)

	// Each track is written twice: as raw data, and as a list of frames with their timestamps.
	args := []string{"-v", "error", "-nostdin", "-threads", "1", "-copyts", "-i", url}
	addOutputs := func(kind, options, format string) {
		if !slices.Contains(kinds, kind) {
			return
		}
		path := filepath.Join(dir, kind)
		args = append(args, strings.Fields(options)...)
		args = append(args, "-f", "tee", fmt.Sprintf("[f=%s]%s|[f=framecrc]%[2]s.txt", format, path))
	}
	// Scale the video to one gray pixel, which is its mean brightness. Where media was cut, frames can be
	// only 1/90000 s apart, so that time base keeps their timestamps distinct.
	addOutputs("video",
		"-map 0:v:0 -s 1x1 -sws_flags area -pix_fmt gray -fps_mode passthrough -enc_time_base 1:90000 -c:v rawvideo", "rawvideo")
	addOutputs("audio", fmt.Sprintf("-map %s -ac 1 -ar %d -c:a pcm_s16le", audioTrack, pulseRate), "s16le")
	_, warnings, err := run(ctx, "ffmpeg", args...)
	if err != nil {
		return Pulses{}, err
	}
	if warnings != "" {
		return Pulses{}, fmt.Errorf("decode %s: %s", url, warnings)
	}

	var p Pulses
	for _, kind := range kinds {
		switch path := filepath.Join(dir, kind); kind {
		case "video":
			p.Flashes, p.Frames, err = findFlashes(path)
		case "audio":
			p.Beeps, err = findBeeps(path)
		}
		if err != nil {
			return Pulses{}, fmt.Errorf("decode the %s of %s: %w", kind, url, err)
		}
	}
	return p, nil
}

// findFlashes reads a file with one pixel per frame. It also returns the times of all frames.
func findFlashes(path string) (flashes, times []time.Duration, err error) {
	pixels, times, err := readTrack(path)
	if err != nil {
		return nil, nil, err
	}
	if len(pixels) != len(times) {
		return nil, nil, fmt.Errorf("%d frames have %d timestamps", len(pixels), len(times))
	}
	wasBright := false
	for i, pixel := range pixels {
		bright := pixel >= flashLevel
		if bright && !wasBright {
			flashes = append(flashes, times[i])
		}
		wasBright = bright
	}
	return flashes, times, nil
}

// findBeeps reads a file of 16-bit samples.
func findBeeps(path string) ([]time.Duration, error) {
	pcm, times, err := readTrack(path)
	if err != nil {
		return nil, err
	}
	var beeps []time.Duration
	var lastLoud time.Duration
	for i := range len(pcm) / 2 {
		sample := int16(binary.LittleEndian.Uint16(pcm[2*i:]))
		if sample < beepLevel {
			continue
		}
		at := times[0] + time.Duration(i)*time.Second/pulseRate
		if len(beeps) == 0 || at-lastLoud > pulsePause {
			beeps = append(beeps, at)
		}
		lastLoud = at
	}
	return beeps, nil
}

// readTrack returns a track's raw data and the presentation times of its frames, of which there is
// at least one.
func readTrack(path string) (data []byte, times []time.Duration, err error) {
	list, err := os.ReadFile(path + ".txt")
	if err != nil {
		return nil, nil, err
	}
	// The list is in ffmpeg's framecrc format: a "#tb" line with the time base in seconds, and then a
	// line for each frame with its stream, DTS and PTS.
	var numerator, denominator float64
	for line := range strings.Lines(string(list)) {
		if _, err := fmt.Sscanf(line, "#tb 0: %f/%f", &numerator, &denominator); err == nil {
			continue
		}
		var dts, pts float64
		if _, err := fmt.Sscanf(line, "0, %f, %f,", &dts, &pts); err == nil {
			times = append(times, time.Duration(pts*numerator/denominator*float64(time.Second)))
		}
	}
	if len(times) == 0 {
		return nil, nil, fmt.Errorf("no frames in %q", list)
	}
	data, err = os.ReadFile(path)
	return data, times, err
}

// Offsets returns how long after each flash the nearest beep begins, rounded to milliseconds. An
// offset is negative if the audio is early. Without beeps, there are no offsets.
func (p Pulses) Offsets() []time.Duration {
	if len(p.Beeps) == 0 {
		return nil
	}
	offsets := make([]time.Duration, len(p.Flashes))
	for i, flash := range p.Flashes {
		nearest := p.Beeps[0] - flash
		for _, beep := range p.Beeps {
			if (beep - flash).Abs() < nearest.Abs() {
				nearest = beep - flash
			}
		}
		offsets[i] = nearest.Round(time.Millisecond)
	}
	return offsets
}

// CheckSync checks that audio and video are in sync. At least want flashes must have a beep within
// the tolerance. Up to unpaired flashes may lack one, because a cut or the end of the media can fall
// between a flash and its beep.
func (p Pulses) CheckSync(tolerance time.Duration, want, unpaired int) error {
	offsets := p.Offsets()
	paired := 0
	for _, offset := range offsets {
		if offset.Abs() <= tolerance {
			paired++
		}
	}
	if paired < want || len(p.Flashes)-paired > unpaired {
		return fmt.Errorf("%d of %d flashes have a beep within %v, want at least %d and all but %d: audio follows video by %v",
			paired, len(p.Flashes), tolerance, want, unpaired, offsets)
	}
	return nil
}
