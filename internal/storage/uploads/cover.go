package uploads

import (
	"bytes"
	"context"
	"os"
	"strconv"
)

// cover returns the embedded front cover. If there is no front cover, it returns the first embedded
// image, or nil if the file has no images.
func (r *probeResult) cover() (found *probedStream) {
	for i := range r.Streams {
		if t := &r.Streams[i]; t.Disposition.Attached != 0 && (found == nil || t.Tags.Comment == "Cover (front)") {
			found = t
		}
	}
	return found
}

// saveCover offers a file's cover art as the thumbnail. A bad image does not fail the upload.
func (u *Uploads) saveCover(ctx context.Context, file *os.File, format string, probed *probeResult, video string) {
	cover := probed.cover()
	if cover == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	args := append([]string{"-nostdin", "-v", "error", "-threads", "1"}, inputArgs(format)...)
	// Extract the image as one JPEG of at most 850 pixels a side, the width of the larger thumbnail.
	args = append(args, "-map", "0:"+strconv.Itoa(cover.Index), "-frames:v", "1", "-filter_threads", "1",
		"-vf", "scale=850:850:force_original_aspect_ratio=decrease", "-pix_fmt", "yuvj420p",
		"-c:v", "mjpeg", "-q:v", "2", "-threads", "1", "-f", "image2pipe", "pipe:1")
	jpeg, err := u.runForOutput(ctx, file, "ffmpeg", args)
	if err == nil {
		err = u.OnCover(ctx, video, bytes.NewReader(jpeg))
	}
	if err != nil {
		u.Log.Warn("failed to use cover art as thumbnail", "video", video, "error", err)
	}
}
