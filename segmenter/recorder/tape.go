package recorder

import (
	"errors"
	"fmt"
	"os"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
)

// Tape is a synchronous recorder for media that comes from a file. It implements cutter.Output, and
// writes the same format as a Recorder. It can block on the disk because there are no viewers, and
// it must do so because no media may be lost. It starts no goroutine and is not safe for concurrent
// use.
type Tape struct {
	stream      *live.Stream
	epoch       media.Epoch
	dir         string
	cfg         Config
	writers     []*renditionWriter
	lastSegment uint64 // media sequence number of the last chunk
}

// maxTapeSegmentBytes limits the size of a segment, and therefore memory use. The limit is enough
// for 2.5 s at 100 Mbit/s.
const maxTapeSegmentBytes = 32 << 20

// errLost means that a segment left memory before it was written, which is a bug.
var errLost = errors.New("a segment was lost")

// NewTape returns a Tape that writes to dir, which must be empty or not exist.
func NewTape(dir string, epoch media.Epoch, cfg Config) (*Tape, error) {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, fmt.Errorf("create recording directory: %w", err)
	}
	t := &Tape{epoch: epoch, dir: dir, cfg: cfg}
	liveConfig := live.DefaultConfig()
	liveConfig.Bytes = maxTapeSegmentBytes
	t.stream = live.NewHub(liveConfig).Open(media.NewLiveID(), media.Position{Segment: 1})
	return t, nil
}

// Live returns the stream ID to pass to cutter.New.
func (t *Tape) Live() media.LiveID { return t.stream.ID() }

// Position returns the starting position to pass to cutter.New.
func (t *Tape) Position() media.Position { return t.stream.Position() }

// Begin adds an init segment. After an error from Begin or Append, nothing more can be recorded.
func (t *Tape) Begin(i *media.Init) error {
	if err := t.stream.Begin(i); err != nil {
		return err
	}
	for _, id := range t.stream.Renditions()[len(t.writers):] {
		t.writers = append(t.writers, &renditionWriter{id: id, dir: t.dir, cfg: &t.cfg})
	}
	return t.poll(false)
}

// Append adds a chunk, and writes any segment that it completes.
func (t *Tape) Append(c *media.Chunk) error {
	if err := t.stream.Append(c); err != nil {
		return err
	}
	ended := c.EndsSegment || c.Segment != t.lastSegment
	if t.lastSegment = c.Segment; !ended {
		return nil
	}
	return t.poll(false)
}

// poll writes the complete segments.
func (t *Tape) poll(final bool) error {
	for _, rw := range t.writers {
		rw.poll(t.stream.Window(rw.id), time.Now(), final)
		if rw.fault != nil {
			return rw.fault
		}
		if rw.lost > 0 {
			return errLost
		}
	}
	return nil
}

// Close records the remaining media, syncs it to disk and returns a summary. It must be called even
// after an error.
func (t *Tape) Close() (recording.Summary, error) {
	t.stream.End(t.epoch)
	err := t.poll(true)
	for _, rw := range t.writers {
		err = errors.Join(err, rw.finish())
	}
	if err != nil {
		return recording.Summary{}, fmt.Errorf("record: %w", err)
	}
	r, err := recording.Open(t.dir)
	if err != nil {
		return recording.Summary{}, err
	}
	return r.Summary(), nil
}
