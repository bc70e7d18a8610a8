//go:build linux

package acceptance

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/testenv"
)

// checksumCommand returns an ffmpeg that prints a checksum for each packet of its input. For H.264,
// it covers only the slices, which are the same in every container.
func checksumCommand(t *testing.T, input ...string) *exec.Cmd {
	return exec.CommandContext(t.Context(), testenv.Program(t, "ffmpeg"), slices.Concat(
		strings.Fields("-nostdin -v error -copyts -analyzeduration 500000"), input,
		strings.Fields("-c copy -bsf:v h264_mp4toannexb,filter_units=pass_types=1|5 -flush_packets 1 -f framecrc -"))...)
}

// packetSum is a line of ffmpeg's framecrc format.
type packetSum struct {
	isVideo bool
	dts     time.Duration
	sum     string
}

func scanPacketSums(r io.Reader, found func(packetSum)) {
	timeBases, kinds := map[int]float64{}, map[int]string{}
	for lines := bufio.NewScanner(r); lines.Scan(); {
		var stream int
		var a, b, duration, size int64
		var text string
		line := strings.ReplaceAll(lines.Text(), ",", " ")
		if _, err := fmt.Sscanf(line, "#tb %d: %d/%d", &stream, &a, &b); err == nil {
			timeBases[stream] = float64(time.Second) * float64(a) / float64(b)
		} else if _, err := fmt.Sscanf(line, "#media_type %d: %s", &stream, &text); err == nil {
			kinds[stream] = text
		} else if _, err := fmt.Sscan(line, &stream, &a, &b, &duration, &size, &text); err == nil {
			found(packetSum{kinds[stream] == "video", time.Duration(float64(a) * timeBases[stream]), fmt.Sprint(size, text)})
		}
	}
}

// encodedSums maps a clip to the checksums of its video frames.
var encodedSums sync.Map

func frameSumsOf(t *testing.T, clip *encoder.Clip) (sums []string) {
	if known, ok := encodedSums.Load(clip); ok {
		return known.([]string)
	}
	file, err := clipFile(t, clip)
	assert.NoError(t, err)
	out, err := checksumCommand(t, "-i", file, "-an").Output()
	assert.NoError(t, err)
	scanPacketSums(strings.NewReader(string(out)), func(p packetSum) { sums = append(sums, p.sum) })
	encodedSums.Store(clip, sums)
	return sums
}

// frameReader compares what ffmpeg reads with the frames of a looped clip.
type frameReader struct {
	encoded []string
	period  time.Duration   // of a frame
	running context.Context // ends when ffmpeg exits

	mu      sync.Mutex
	packets []packetSum
}

// readFrames runs ffmpeg with the given input options on a host until the test ends.
func readFrames(t *testing.T, host *testnet.Host, clip *encoder.Clip, input ...string) *frameReader {
	running, exited := context.WithCancel(context.Background())
	t.Cleanup(exited)
	r := &frameReader{encoded: frameSumsOf(t, clip), running: running}
	r.period = clip.Duration / time.Duration(len(r.encoded))
	cmd := checksumCommand(t, input...)
	cmd.Stderr = t.Output()
	out, err := cmd.StdoutPipe()
	assert.NoError(t, err)
	assert.NoError(t, host.Start(cmd))
	t.Cleanup(func() { <-running.Done() })
	go func() {
		defer exited()
		scanPacketSums(out, func(p packetSum) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.packets = append(r.packets, p)
		})
		_ = cmd.Wait() // a failure shows as missing frames
	}()
	return r
}

// frameCount describes a number of consecutive frames, from the first one that ffmpeg has read.
type frameCount struct {
	Received, Missing, Repeated, Corrupt int
	Audio                                time.Duration // from the first audio packet to the last
	AudioGap                             time.Duration // the longest distance between two of them
}

// maxAudioGap allows for the seam of a looped clip. A lost chunk leaves at least 80 ms.
const maxAudioGap = 70 * time.Millisecond

// whole reports whether each of n frames arrived once and intact, without a gap in the audio.
func (c frameCount) whole(n int) bool {
	return c.Received == n && c.Repeated+c.Corrupt == 0 && c.AudioGap <= maxAudioGap
}

// await waits until ffmpeg has read the duration of n frames, has exited or has run out of time.
func (r *frameReader) await(n int, timeout time.Duration) frameCount {
	ctx, cancel := context.WithTimeout(r.running, timeout)
	defer cancel()
	for range retry.Poll(ctx, 250*time.Millisecond) {
		if _, done := r.count(n); done {
			break
		}
	}
	c, _ := r.count(n)
	return c
}

func (r *frameReader) count(n int) (c frameCount, done bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var video, audio *packetSum // the previous ones
	seen, first, number := map[int]bool{}, 0, 0
	for i := 0; i < len(r.packets) && !done; i++ {
		p := &r.packets[i]
		if !p.isVideo {
			if audio != nil {
				c.Audio, c.AudioGap = c.Audio+p.dts-audio.dts, max(c.AudioGap, p.dts-audio.dts)
			}
			audio, done = p, video == nil && c.Audio >= time.Duration(n)*r.period
			continue
		}
		index := slices.Index(r.encoded, p.sum)
		if index < 0 {
			c.Corrupt++
			continue
		}
		if video == nil {
			first, number = index, index
		} else { // the checksum identifies the frame, and the timestamp the pass through the clip
			expected := float64(number) + float64(p.dts-video.dts)/float64(r.period)
			number = index + len(r.encoded)*int(math.Round((expected-float64(index))/float64(len(r.encoded))))
		}
		if seen[number] || number < first {
			c.Repeated++
		} else if number < first+n {
			c.Received++
		}
		video, seen[number], done = p, true, number >= first+n-1
	}
	c.Missing = n - c.Received
	return c, done
}
