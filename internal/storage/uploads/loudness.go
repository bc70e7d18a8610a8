package uploads

import (
	"bufio"
	"context"
	"io"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/internal/catalog/tracks"
)

const (
	// gateLoudness is the loudness that ffmpeg reports for silence, in LUFS (ITU-R BS.1770).
	gateLoudness = -70
	// Audio is silent if it is below silenceLoudness in LUFS, and also silenceDepth LU below the
	// whole track. The second condition protects the soft passages of a quiet recording.
	silenceLoudness = -55
	silenceDepth    = 40

	// After each block of blockDuration, ffmpeg reports the momentary loudness, which it measures
	// over a window of the last windowBlocks blocks.
	blockDuration = 100 * time.Millisecond
	windowBlocks  = 4
	// Some silence stays at each end. The start needs more, because an MP3 frame keeps data in the
	// frames before it.
	leadingMarginBlocks  = 2
	trailingMarginBlocks = 1

	// A pause inside a track is shortened if it lasts at least minPause, which is longer than a
	// pause between the movements of a piece. pauseMargin of silence stays on each side.
	minPause    = 15 * time.Second
	pauseMargin = time.Second
	maxPauses   = 50
)

// measurement is the result of the loudness pass.
type measurement struct {
	loudness  float64   // integrated, in LUFS
	peak      float64   // in dBFS
	momentary []float32 // in LUFS, for each block
}

// saveLoudness measures an audio file, and passes its loudness and silence to OnLoudness and
// OnSilence. It reports nothing for a silent file. It reads the whole file, because a gain that
// suits its start could make the rest clip.
func (u *Uploads) saveLoudness(ctx context.Context, file *os.File, format string, probed *probeResult, video string) error {
	args := append([]string{"-nostdin", "-v", "error", "-threads", "1"}, inputArgs(format)...)
	args = append(args, "-map", "0:"+strconv.Itoa(probed.defaultStream("audio").Index), "-filter_threads", "1",
		"-af", "aformat=channel_layouts=stereo,ebur128=metadata=1:peak=sample,ametadata=print:file=-", "-f", "null", "-")
	var m measurement
	err := u.runScheduled(ctx, file, "ffmpeg", args, probed.timeLimit(), func(_ context.Context, r io.Reader) (err error) {
		m, err = parseLoudness(r)
		return err
	})
	if err != nil {
		return err
	}
	if m.loudness <= gateLoudness {
		return nil
	}
	if err := u.OnLoudness(ctx, video, m.loudness, m.peak); err != nil {
		return err
	}
	silence := m.silence()
	if silence.IsZero() || u.OnSilence == nil {
		return nil
	}
	return u.OnSilence(ctx, video, silence)
}

// parseLoudness reads the metadata of ffmpeg's ebur128 filter.
func parseLoudness(r io.Reader) (measurement, error) {
	m := measurement{loudness: gateLoudness}
	var peak float64
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		key, text, _ := strings.Cut(lines.Text(), "=")
		value, err := strconv.ParseFloat(text, 64)
		switch {
		case key == "lavfi.r128.M": // each block counts, whatever its value
			m.momentary = append(m.momentary, float32(value))
		case err != nil: // not a number
		case math.IsNaN(value) || math.IsInf(value, 0): // ignored too
		case key == "lavfi.r128.I":
			const maxLoudness = 70               // LUFS
			m.loudness = min(value, maxLoudness) // the integrated loudness so far
		case strings.HasPrefix(key, "lavfi.r128.sample_peaks_ch"):
			peak = max(peak, value)
		}
	}
	m.peak = 20 * math.Log10(peak)
	return m, lines.Err()
}

// silence finds the silence that playback can skip: at the start, at the end and in long pauses.
// Element i of m.momentary covers a window of windowBlocks blocks that ends with block i.
func (m measurement) silence() (s tracks.Silence) {
	threshold := float32(min(silenceLoudness, m.loudness-silenceDepth))
	isAudible := func(loudness float32) bool { return loudness > threshold }
	first := slices.IndexFunc(m.momentary, isAudible)
	if first < 0 {
		return s
	}
	// If the first whole window is already audible, its sound may be in any of its blocks, so
	// nothing is skipped at the start.
	if first >= windowBlocks {
		s.Leading = time.Duration(first-leadingMarginBlocks) * blockDuration
	}
	last := len(m.momentary) - 1
	for !isAudible(m.momentary[last]) {
		last--
	}
	if silentWindows := len(m.momentary) - 1 - last; silentWindows > 0 {
		// The first silent window has windowBlocks silent blocks, and each further window adds one.
		silentBlocks := silentWindows + windowBlocks - 1
		s.Trailing = time.Duration(silentBlocks-trailingMarginBlocks) * blockDuration
	}
	previous := first // the latest audible window
	for i := first + 1; i <= last && len(s.Pauses) < maxPauses; i++ {
		if !isAudible(m.momentary[i]) {
			continue
		}
		// The pause starts with the first block of the first silent window.
		firstSilentWindow := previous + 1
		firstSilentBlock := max(firstSilentWindow-(windowBlocks-1), 0)
		start := time.Duration(firstSilentBlock) * blockDuration
		stop := time.Duration(i) * blockDuration
		if stop-start >= minPause {
			s.Pauses = append(s.Pauses, tracks.Pause{Start: start + pauseMargin, Stop: stop - pauseMargin})
		}
		previous = i
	}
	return s
}
