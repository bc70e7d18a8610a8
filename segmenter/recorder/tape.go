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

// Tape records what is cut from a file, as fast as it is cut: nobody watches, and nothing may be lost. It is a cutter's output, for
// one goroutine; it starts none. What it writes is what a Recorder writes of a live.
type Tape struct {
	stream *live.Stream
	epoch  media.Epoch
	dir    string
	cfg    Config
	lanes  []*lane
	open   uint64 // media sequence number of the last chunk
}

// tapeBytes bounds a segment, and with it what is in memory: 2.5 s at 100 Mbit/s.
const tapeBytes = 32 << 20

// errLost says that a segment left memory before it was written: a mistake of the program.
var errLost = errors.New("a segment was lost")

// NewTape makes a tape in a folder, which must not be there, or be empty.
func NewTape(dir string, epoch media.Epoch, cfg Config) (*Tape, error) {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, fmt.Errorf("create recording directory: %w", err)
	}
	t := &Tape{epoch: epoch, dir: dir, cfg: cfg}
	kept := live.DefaultConfig()
	kept.Bytes = tapeBytes
	t.stream = live.NewHub(kept).Open(media.NewLiveID(), media.Position{Segment: 1})
	return t, nil
}

// Live and Position are what a cutter for the tape is made with.
func (t *Tape) Live() media.LiveID { return t.stream.ID() }

// Position is where it begins.
func (t *Tape) Position() media.Position { return t.stream.Position() }

// Begin takes an init. An error says why nothing more can be recorded, like one of Append.
func (t *Tape) Begin(i *media.Init) error {
	if err := t.stream.Begin(i); err != nil {
		return err
	}
	for _, id := range t.stream.Renditions()[len(t.lanes):] {
		t.lanes = append(t.lanes, &lane{id: id, dir: t.dir, cfg: &t.cfg})
	}
	return t.look(false)
}

// Append takes a chunk.
func (t *Tape) Append(c *media.Chunk) error {
	if err := t.stream.Append(c); err != nil {
		return err
	}
	ended := c.EndsSegment || c.Segment != t.open
	if t.open = c.Segment; !ended {
		return nil
	}
	return t.look(false)
}

// look writes what is complete.
func (t *Tape) look(last bool) error {
	for _, l := range t.lanes {
		l.look(t.stream.Window(l.id), time.Now(), last)
		if l.broken != nil {
			return l.broken
		}
		if l.lost > 0 {
			return errLost
		}
	}
	return nil
}

// Close records what is left, brings all to the disk, and sums it up. It is to be called also after an error.
func (t *Tape) Close() (recording.Summary, error) {
	t.stream.End(t.epoch)
	err := t.look(true)
	for _, l := range t.lanes {
		err = errors.Join(err, l.finish())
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
