package uploads

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"strconv"
	"strings"
)

// maxHiddenAudio and maxHiddenVideo limit the packets that an MP4 edit list may hide. A stream with
// more hidden packets is transcoded instead of copied. Even untrimmed files hide a few packets: the
// audio encoder's priming and padding, and a last frame that is lost to rounding.
const maxHiddenAudio, maxHiddenVideo = 4, 1

var errScanLimit = errors.New("packets exceed the size limit")

// countHidden returns, by stream index, how many packets an MP4's edit lists hide. Editors that
// trim without re-encoding leave such packets at the start, in the middle or at the end. Decoding
// drops them, but copying the stream would publish them.
func (u *Uploads) countHidden(ctx context.Context, file *os.File, fileSize int64) (map[int]int, error) {
	hidden := map[int]int{}
	args := append([]string{"-v", "error", "-show_entries", "packet=stream_index,size,flags", "-of", "csv"}, inputArgs("mov")...)
	err := u.runScheduled(ctx, file, "ffprobe", args, maxTimeLimit, func(_ context.Context, out io.Reader) error {
		// Stop reading once the packets exceed the size limit for the converted output.
		return countDiscarded(out, growthAllowance+maxGrowthFactor*fileSize, hidden)
	})
	if errors.Is(err, errScanLimit) {
		err = nil // the conversion stops at the same limit, and reports the reason to the owner
	}
	return hidden, err
}

// countDiscarded reads ffprobe's lines of the form "packet,STREAM,SIZE,FLAGS", and counts the discarded
// packets in hidden. It returns errScanLimit once the packets' sizes add up to more than budget.
func countDiscarded(out io.Reader, budget int64, hidden map[int]int) error {
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		fields := strings.Split(lines.Text(), ",")
		if len(fields) < 4 || fields[0] != "packet" {
			continue
		}
		index, err1 := strconv.Atoi(fields[1])
		size, err2 := strconv.ParseInt(fields[2], 10, 64)
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		budget -= size
		if budget < 0 {
			return errScanLimit
		}
		// The flag D marks a packet that the decoder must discard.
		if strings.Contains(fields[3], "D") {
			hidden[index]++
		}
	}
	return lines.Err()
}
