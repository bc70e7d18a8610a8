package deadair

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"time"

	"shoal/internal/media"
	"shoal/internal/sys/sandbox"
)

const (
	// silenceThreshold is the RMS level of -50 dBFS in 16-bit samples: above the noise of an idle
	// mixer, and below quiet music.
	silenceThreshold = 104

	// Both channels are kept, because a downmix could make them cancel each other out.
	sampleRate, channels = 16000, 2
	blockDuration        = 100 * time.Millisecond
	blockBytes           = 2 * channels * sampleRate / int(time.Second/blockDuration) // 2 bytes per sample

	measureTimeout = 15 * time.Second
)

var ffmpegLimits = sandbox.Limits{Memory: 256 << 20, Time: 20 * time.Second, Nice: 15}

func ffmpegArgs(format string) []string {
	return []string{
		"-hide_banner", "-nostdin", "-v", "fatal", "-protocol_whitelist", "pipe", "-f", format, "-threads", "1", "-i", "pipe:0",
		"-vn", "-sn", "-dn", "-filter_threads", "1", "-ac", strconv.Itoa(channels),
		"-ar", strconv.Itoa(sampleRate), "-f", "s16le", "pipe:1",
	}
}

// Meter measures audio levels with ffmpeg.
type Meter struct{ Sandbox *sandbox.Sandbox }

// Measure decodes segments that share one init segment, and returns their audio level.
func (m Meter) Measure(ctx context.Context, id media.RenditionID, segments []*media.Segment) (Level, error) {
	input := []io.Reader{bytes.NewReader(segments[0].Init.Data[id])}
	for _, s := range segments {
		for _, p := range s.Parts {
			for _, c := range p.Chunks {
				input = append(input, bytes.NewReader(c.Data))
			}
		}
	}
	return m.decode(ctx, "mp4", io.MultiReader(input...))
}

// decode measures audio in one of ffmpeg's input formats.
func (m Meter) decode(ctx context.Context, format string, input io.Reader) (Level, error) {
	path, err := exec.LookPath("ffmpeg")
	if err != nil {
		return Level{}, errors.New("ffmpeg is not installed on this node")
	}
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, path, ffmpegArgs(format)...)
	var pcm levelWriter
	cmd.Stdin, cmd.Stdout, cmd.WaitDelay = input, &pcm, time.Second
	p, err := m.Sandbox.Start(ctx, cmd, ffmpegLimits)
	if err == nil {
		err = p.Wait()
	}
	if err != nil {
		return Level{}, fmt.Errorf("decode audio with ffmpeg: %w", err)
	}
	return pcm.Level, nil
}

// levelWriter computes the Level of the PCM that is written to it.
type levelWriter struct {
	Level
	pending bytes.Buffer
}

// Write measures each complete block of audio. An audible block resets the trailing silence.
func (w *levelWriter) Write(p []byte) (int, error) {
	w.pending.Write(p)
	for w.pending.Len() >= blockBytes {
		if audible(w.pending.Next(blockBytes)) {
			w.Level = Level{Audible: true}
		} else {
			w.TrailingSilence += blockDuration
		}
	}
	return len(p), nil
}

// audible compares each channel's standard deviation with the threshold, so that the DC offset of a
// cheap sound card does not count as sound.
func audible(block []byte) bool {
	const n = int64(blockBytes / 2 / channels) // samples per channel
	var sum, squares [channels]int64
	for i := range len(block) / 2 {
		v := int64(int16(binary.LittleEndian.Uint16(block[2*i:])))
		sum[i%channels] += v
		squares[i%channels] += v * v
	}
	for c := range channels {
		// The left side is n times the variance, so the right side is n times the squared
		// threshold.
		if squares[c]-sum[c]*sum[c]/n > silenceThreshold*silenceThreshold*n {
			return true
		}
	}
	return false
}
