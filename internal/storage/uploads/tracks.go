package uploads

import (
	"bufio"
	"context"
	"errors"
	"io"
	"math"
	"os"
	"strconv"
	"strings"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

const (
	// measuredLength limits the loudness measurement to the start of a file. It is in seconds, as
	// an argument for ffmpeg.
	measuredLength = "1200"
	measureTimeout = 30 * time.Minute
	// gateLoudness is the loudness that ffmpeg reports for silence, in LUFS (ITU-R BS.1770).
	gateLoudness = -70
)

// describeTrack renames a video after the file's artist and title tags, if the uploader requested
// that. For an audio file, it also measures the loudness. A failure does not fail the upload.
func (u *Uploads) describeTrack(ctx context.Context, file *os.File, format string, probed *probeResult, details *catalog.NewUpload) {
	if name := probed.taggedName(format); details.NameFromTags && name != "" {
		v, err := u.Catalog.Video(ctx, details.UUID)
		if err == nil && v.Name == details.Name { // unless its owner has renamed it meanwhile
			_, err = u.Catalog.UpdateVideo(ctx, details.UUID, catalog.VideoChange{Name: &name})
		}
		if err != nil {
			u.Log.Warn("failed to name upload after its tags", "video", details.UUID, "error", err)
		}
	}
	if probed.defaultStream("video") != nil || u.OnLoudness == nil {
		return
	}
	args := append([]string{"-nostdin", "-v", "error", "-threads", "1", "-t", measuredLength}, inputArgs(format)...)
	args = append(args, "-map", "0:"+strconv.Itoa(probed.defaultStream("audio").Index), "-filter_threads", "1",
		"-af", "aformat=channel_layouts=stereo,ebur128=metadata=1:peak=sample,ametadata=print:file=-", "-f", "null", "-")
	var loudness, peak float64
	err := u.runScheduled(ctx, file, "ffmpeg", args, measureTimeout, func(_ context.Context, r io.Reader) (err error) {
		loudness, peak, err = parseLoudness(r)
		return err
	})
	if err == nil && loudness > gateLoudness {
		err = u.OnLoudness(ctx, details.UUID, loudness, peak)
	}
	if err != nil && !errors.Is(err, state.ErrNotYet) {
		u.Log.Warn("failed to measure loudness of upload", "video", details.UUID, "error", err)
	}
}

// parseLoudness returns the last integrated loudness in LUFS and the highest peak in dBFS from the
// metadata of ffmpeg's ebur128 filter.
func parseLoudness(r io.Reader) (loudness, peak float64, err error) {
	loudness = gateLoudness
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		key, text, _ := strings.Cut(lines.Text(), "=")
		switch value, err := strconv.ParseFloat(text, 64); {
		case err != nil || math.IsNaN(value) || math.IsInf(value, 0):
		case key == "lavfi.r128.I":
			loudness = min(value, -gateLoudness)
		case strings.HasPrefix(key, "lavfi.r128.sample_peaks_ch"):
			peak = max(peak, value)
		}
	}
	return loudness, 20 * math.Log10(peak), lines.Err()
}
