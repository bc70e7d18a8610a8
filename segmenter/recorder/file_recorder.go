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

// FileRecorder is a synchronous recorder for media that comes from a file. It implements
// cutter.Output, and writes the same format as a Recorder. It can block on the disk because there
// are no viewers, and it must do so because no media may be lost. It starts no goroutine and is not
// safe for concurrent use.
type FileRecorder struct {
	stream      *live.Stream
	epoch       media.Epoch
	dir         string
	cfg         Config
	writers     []*renditionWriter
	lastSegment uint64 // media sequence number of the last chunk
}

// maxFileSegmentBytes limits the size of a segment, and therefore memory use. The limit is enough
// for 2.5 s at 100 Mbit/s.
const maxFileSegmentBytes = 32 << 20

// errLost means that a segment left memory before it was written, which is a bug.
var errLost = errors.New("a segment was lost")

// NewFileRecorder returns a FileRecorder that writes to dir, which must be empty or not exist.
func NewFileRecorder(dir string, epoch media.Epoch, cfg Config) (*FileRecorder, error) {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, fmt.Errorf("create recording directory: %w", err)
	}
	fr := &FileRecorder{epoch: epoch, dir: dir, cfg: cfg}
	liveConfig := live.DefaultConfig()
	liveConfig.Bytes = maxFileSegmentBytes
	// The writers read complete segments from a live.Stream, so collect the chunks in a private
	// one.
	fr.stream = live.NewHub(liveConfig).Open(media.NewLiveID(), media.Position{Segment: 1})
	return fr, nil
}

// Live returns the stream ID to pass to cutter.New.
func (fr *FileRecorder) Live() media.LiveID { return fr.stream.ID() }

// Position returns the starting position to pass to cutter.New.
func (fr *FileRecorder) Position() media.Position { return fr.stream.Position() }

// Begin adds an init segment. After an error from Begin or Append, nothing more can be recorded.
func (fr *FileRecorder) Begin(i *media.Init) error {
	if err := fr.stream.Begin(i); err != nil {
		return err
	}
	// Renditions are only ever appended, so those beyond the writers are new.
	for _, id := range fr.stream.Renditions()[len(fr.writers):] {
		fr.writers = append(fr.writers, &renditionWriter{id: id, dir: fr.dir, cfg: &fr.cfg})
	}
	return fr.poll(false)
}

// Append adds a chunk, and writes any segment that it completes.
func (fr *FileRecorder) Append(c *media.Chunk) error {
	if err := fr.stream.Append(c); err != nil {
		return err
	}
	ended := c.EndsSegment || c.Segment != fr.lastSegment
	fr.lastSegment = c.Segment
	if !ended {
		return nil
	}
	return fr.poll(false)
}

// poll writes the complete segments. final is true only for the last call, from Close.
func (fr *FileRecorder) poll(final bool) error {
	for _, rw := range fr.writers {
		rw.poll(fr.stream.Window(rw.id), time.Now(), final)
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
func (fr *FileRecorder) Close() (recording.Summary, error) {
	fr.stream.End(fr.epoch)
	err := fr.poll(true)
	for _, rw := range fr.writers {
		err = errors.Join(err, rw.finish(nil)) // nil: no other recording takes over any segments
	}
	if err != nil {
		return recording.Summary{}, fmt.Errorf("record: %w", err)
	}
	r, err := recording.Open(fr.dir)
	if err != nil {
		return recording.Summary{}, err
	}
	return r.Summary(), nil
}
