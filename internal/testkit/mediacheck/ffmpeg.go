package mediacheck

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

// Stream is an elementary stream as ffprobe sees it.
type Stream struct {
	Codec      string `json:"codec_name"` // "h264", "aac"
	Kind       string `json:"codec_type"` // "video", "audio"
	Width      int    `json:"width"`
	Height     int    `json:"height"`
	SampleRate string `json:"sample_rate"` // of audio, in Hz
}

// FFProbe returns the streams of a playlist or file, and any warnings from ffprobe.
func FFProbe(ctx context.Context, url string) (streams []Stream, warnings string, err error) {
	out, warnings, err := run(ctx, "ffprobe", "-v", "warning",
		"-show_entries", "stream=codec_name,codec_type,width,height,sample_rate", "-of", "json", url)
	if err != nil {
		return nil, warnings, err
	}
	var found struct {
		Streams []Stream `json:"streams"`
	}
	if err := json.Unmarshal([]byte(out), &found); err != nil {
		return nil, warnings, fmt.Errorf("parse ffprobe's output for %s: %w", url, err)
	}
	return found.Streams, warnings, nil
}

// Decoded counts the frames that ffmpeg decoded.
type Decoded struct{ Video, Audio int }

// Decode decodes the given number of seconds of a playlist with ffmpeg, and returns the frame
// counts and the text of any decoder errors.
func Decode(ctx context.Context, url string, seconds float64) (d Decoded, warnings string, err error) {
	// Time may go backward after EXT-X-DISCONTINUITY. By default ffmpeg ignores jumps under 10 s,
	// and would never finish a stream that restarts every few seconds, so lower the threshold.
	//
	// Select one stream of each kind, as a player does. ffmpeg corrects timestamps for its whole
	// input at once, so two renditions that jump at different moments would make it oscillate.
	//
	// The output is comments followed by one line per frame: "0, dts, pts, duration, size, hash".
	out, warnings, err := run(ctx, "ffmpeg", "-v", "error", "-nostdin", "-threads", "1", "-dts_delta_threshold", "1",
		"-i", url, "-t", strconv.FormatFloat(seconds, 'f', -1, 64),
		"-map", "0:v:0?", "-map", "0:a:0?", "-fps_mode", "passthrough", "-f", "framecrc", "-")
	if err != nil {
		return d, warnings, err
	}
	kinds := map[string]string{}
	for line := range strings.Lines(out) {
		if rest, ok := strings.CutPrefix(line, "#media_type "); ok {
			stream, kind, _ := strings.Cut(strings.TrimSpace(rest), ": ")
			kinds[stream] = kind
			continue
		}
		stream, _, ok := strings.Cut(line, ",")
		switch {
		case !ok:
		case kinds[strings.TrimSpace(stream)] == "video":
			d.Video++
		case kinds[strings.TrimSpace(stream)] == "audio":
			d.Audio++
		}
	}
	return d, warnings, nil
}

// run runs a program and returns its standard output and standard error.
func run(ctx context.Context, name string, args ...string) (out, warnings string, err error) {
	cmd := exec.CommandContext(ctx, name, args...)
	var stdout, stderr strings.Builder
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return "", stderr.String(), fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, stderr.String())
	}
	return stdout.String(), stderr.String(), nil
}

// Duration returns the duration of a playlist or file, and any warnings from ffprobe.
func Duration(ctx context.Context, url string) (d time.Duration, warnings string, err error) {
	out, warnings, err := run(ctx, "ffprobe", "-v", "warning", "-show_entries", "format=duration", "-of", "csv=p=0", url)
	if err != nil {
		return 0, warnings, err
	}
	s, err := strconv.ParseFloat(strings.TrimSpace(out), 64)
	if err != nil {
		return 0, warnings, fmt.Errorf("parse ffprobe's output for %s: %w", url, err)
	}
	return time.Duration(s * float64(time.Second)), warnings, nil
}
