package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"shoal/internal/simulate/encoder"
)

// Video bit rates in kbit/s. With 96 kbit/s of audio, they match the targets' 2 Mbit/s per viewer
// and 2.5 Mbit/s per input.
const (
	viewerVideoKbps = 1900
	inputVideoKbps  = 2400
)

// clipArgs returns ffmpeg's arguments for 30 s of 720p at 30 fps. Noise makes the encoder use its
// full bit rate. There is a keyframe every second, as is usual for low latency.
func clipArgs(kbit int) []string {
	return strings.Fields(fmt.Sprintf("-v error -y -f lavfi -i testsrc2=size=1280x720:rate=30,noise=alls=12:allf=t "+
		"-f lavfi -i sine=frequency=440:beep_factor=4:sample_rate=48000 -t 30 "+
		"-c:v libx264 -preset veryfast -tune zerolatency -profile:v main -pix_fmt yuv420p -b:v %dk -maxrate %dk -bufsize %dk "+
		"-g 30 -keyint_min 30 -sc_threshold 0 -bf 0 -c:a aac -b:a 96k -ac 2 -shortest -f flv", kbit, kbit, kbit/2))
}

// clipFile returns the path of the clip to publish. Generated clips are cached in the temporary
// directory under a hash of the command. -clip overrides them for all sections.
func (b *bench) clipFile(ctx context.Context, kbit int) (string, error) {
	path := b.opt.clip
	if path == "" {
		args := clipArgs(kbit)
		sum := sha256.Sum256([]byte(strings.Join(args, " ")))
		path = filepath.Join(os.TempDir(), fmt.Sprintf("shoal-bench-clip-%x.flv", sum[:6]))
		if _, err := os.Stat(path); err != nil {
			b.progress("generating %s with ffmpeg", path)
			unfinished := filepath.Join(b.dir, "clip.flv")
			out, err := exec.CommandContext(ctx, "ffmpeg", append(args, unfinished)...).CombinedOutput()
			if err != nil {
				return "", fmt.Errorf("generate clip with ffmpeg: %w\n%s", err, out)
			}
			if err := os.Rename(unfinished, path); err != nil {
				return "", fmt.Errorf("cache the clip: %w", err)
			}
		}
	}
	return path, nil
}

// loadClip loads the clip to publish.
func (b *bench) loadClip(ctx context.Context, kbit int) (*encoder.Clip, error) {
	path, err := b.clipFile(ctx, kbit)
	if err != nil {
		return nil, err
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("load the clip: %w", err)
	}
	defer f.Close() //nolint:errcheck // it was only read
	c, err := encoder.LoadFLV(f)
	if err != nil {
		return nil, fmt.Errorf("load the clip %s: %w", path, err)
	}
	return c, nil
}

// clipMbit is the clip's bit rate in Mbit/s, as it is sent.
func (b *bench) clipMbit() float64 { return bitRateMbit(b.clip) }

func bitRateMbit(clip *encoder.Clip) float64 {
	bytes := 0
	for _, t := range clip.Frames {
		bytes += len(t.Data)
	}
	return float64(bytes) * 8 / 1e6 / clip.Duration.Seconds()
}
