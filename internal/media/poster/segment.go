package poster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"os/exec"
	"strings"
	"time"

	"shoal/internal/sys/sandbox"
)

// ErrNoDecoder reports that ffmpeg is not installed. Uploaded thumbnails and cards still work.
var ErrNoDecoder = errors.New("ffmpeg is not installed on this node")

// Limits of ffmpeg.
const (
	// decodeTimeout limits ffmpeg's elapsed time. A single-board computer needs about a second of
	// CPU time, mostly for start-up, but ffmpeg has low priority and gets only a few percent of a
	// busy core. ffmpegLimits bounds its CPU time.
	decodeTimeout = 3 * time.Minute
	// maxSegmentBytes limits the input in bytes. A 2.5 s segment exceeds it only above 100 Mbit/s.
	maxSegmentBytes = 32 << 20
	// maxSide limits the output's width and height in pixels.
	maxSide = 1280
	// maxPPMBytes allows for a short text header and three bytes per pixel.
	maxPPMBytes = 64 + 3*maxSide*maxSide
)

// decoderLock serializes ffmpeg runs. It is separate from renderLock so that requests never wait
// for a low-priority process.
var decoderLock = make(chan struct{}, 1)

// FromSegment creates thumbnails from the first frame of a fragmented MP4 segment that starts with
// a keyframe. It returns ErrNoDecoder if ffmpeg is missing, and wraps the context's error if ctx
// ends first.
func FromSegment(ctx context.Context, box *sandbox.Sandbox, init, segment []byte) (Set, error) {
	path, err := exec.LookPath("ffmpeg")
	if err != nil {
		return Set{}, ErrNoDecoder
	}
	if len(init)+len(segment) > maxSegmentBytes {
		return Set{}, fmt.Errorf("decode keyframe: segment too large (%d bytes): %w", len(init)+len(segment), ErrSize)
	}
	select {
	case decoderLock <- struct{}{}:
		defer func() { <-decoderLock }()
	case <-ctx.Done():
		return Set{}, fmt.Errorf("wait to decode keyframe: %w", ctx.Err())
	}
	ppm, err := decodeFrame(ctx, box, path, init, segment)
	if err != nil {
		return Set{}, fmt.Errorf("decode keyframe: %w", err)
	}
	renderLock <- struct{}{}
	defer func() { <-renderLock }()
	img, err := parsePPM(ppm)
	if err != nil {
		return Set{}, fmt.Errorf("decode keyframe: %w", err)
	}
	return encodeSet(scaleToPreview(img))
}

// ffmpegLimits are ffmpeg's resource limits. A 3840x2160 frame needs 64 to 96 MB.
var ffmpegLimits = sandbox.Limits{Memory: 256 << 20, Time: 20 * time.Second, Nice: 15}

// scaleFilter is a filter that makes pixels square and fits the frame within maxSide.
var scaleFilter = fmt.Sprintf("scale='max(2,iw*sar)':ih,setsar=1,scale='min(%d,iw)':'min(%d,ih)':force_original_aspect_ratio=decrease",
	maxSide, maxSide)

var ffmpegArgs = []string{
	"-hide_banner", "-nostdin", "-v", "error",
	// Accept only MP4 from the pipe, so that the input cannot reference other files or URLs.
	"-protocol_whitelist", "pipe", "-f", "mp4", "-threads", "1", "-i", "pipe:0",
	"-an", "-sn", "-dn", "-frames:v", "1", "-filter_threads", "1", "-vf", scaleFilter,
	// Force 8 bits per channel, which parsePPM needs. For 10-bit video, ffmpeg would choose 16.
	"-pix_fmt", "rgb24", "-f", "image2pipe", "-c:v", "ppm", "-threads", "1", "pipe:1",
}

// decodeFrame runs ffmpeg to convert the first frame to a PPM image.
func decodeFrame(ctx context.Context, box *sandbox.Sandbox, path string, init, segment []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, decodeTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, path, ffmpegArgs...)
	cmd.WaitDelay = time.Second
	out, stderr := &limitedBuffer{limit: maxPPMBytes}, &limitedBuffer{limit: 1 << 20}
	cmd.Stdout, cmd.Stderr = out, stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, fmt.Errorf("start ffmpeg: %w", err)
	}
	p, err := box.Start(ctx, cmd, ffmpegLimits)
	if err != nil {
		_ = in.Close()
		return nil, err
	}
	// ffmpeg may exit as soon as it has a frame, so ignore write errors and check its exit status.
	if _, err := in.Write(init); err == nil {
		_, _ = in.Write(segment)
	}
	_ = in.Close()
	switch waitErr := p.Wait(); {
	case ctx.Err() != nil:
		return nil, fmt.Errorf("wait for ffmpeg: %w", context.Cause(ctx))
	case waitErr != nil:
		return nil, fmt.Errorf("ffmpeg: %w: %s", waitErr, strings.TrimSpace(stderr.buf.String()))
	case out.buf.Len() == 0:
		return nil, errors.New("ffmpeg decoded no frame")
	}
	return out.buf.Bytes(), nil
}

// limitedBuffer is a buffer that refuses more than its limit.
type limitedBuffer struct {
	buf   bytes.Buffer // not embedded: io.Copy would use its ReadFrom and bypass the limit
	limit int
}

func (b *limitedBuffer) Write(p []byte) (int, error) {
	if b.buf.Len()+len(p) > b.limit {
		return 0, errors.New("ffmpeg output too large")
	}
	return b.buf.Write(p)
}

// parsePPM reads a binary PPM image of 8 bits, in the one form that ffmpeg writes.
func parsePPM(b []byte) (image.Image, error) {
	var w, h, headerSize int
	head := b[:min(len(b), 40)]
	got, err := fmt.Sscanf(string(head), "P6\n%d %d\n255\n", &w, &h)
	if err != nil {
		return nil, fmt.Errorf("invalid image header from ffmpeg: %q", head)
	}
	if got != 2 {
		return nil, fmt.Errorf("invalid image header from ffmpeg: %q", head)
	}
	headerSize = len(fmt.Sprintf("P6\n%d %d\n255\n", w, h))
	if w < 1 || h < 1 || w > maxSide || h > maxSide || len(b) != headerSize+3*w*h {
		return nil, fmt.Errorf("invalid image from ffmpeg: %d x %d pixels in %d bytes", w, h, len(b))
	}
	img := image.NewRGBA(image.Rect(0, 0, w, h))
	for from, to := b[headerSize:], img.Pix; len(from) > 0; from, to = from[3:], to[4:] {
		to[0], to[1], to[2], to[3] = from[0], from[1], from[2], 0xff
	}
	return img, nil
}
