package encoder

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"strings"
	"time"

	"shoal/internal/media/amf0"
)

// Clip is a recording that can be published repeatedly. It is immutable and can be shared.
type Clip struct {
	// Head holds the metadata and the sequence headers, which are sent once, at time 0.
	Head []Tag
	// Frames holds the frames in file order. The earliest is at time 0.
	Frames []Tag
	// Duration is the length of one loop. It equals the length of the longest track, rounded to
	// milliseconds. Shorter tracks have a gap at the loop point.
	Duration time.Duration
}

// LoadFLV reads an FLV file, and keeps the complete tags if the file is truncated. The error wraps
// ErrFLV or an error from r.
func LoadFLV(r io.Reader) (*Clip, error) {
	f, err := newFLVReader(r)
	if err != nil {
		return nil, err
	}
	c := &Clip{}
	for {
		t, err := f.next()
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("read FLV: %w", err)
		}
		switch {
		case t.IsHeader():
			t.Time = 0
			c.Head = append(c.Head, t)
		case t.IsFrame():
			c.Frames = append(c.Frames, t)
		}
	}
	if len(c.Frames) == 0 {
		return nil, fmt.Errorf("%w: no frames", ErrFLV)
	}
	c.normalize()
	return c, nil
}

// normalize shifts the clip to start at time 0 and computes its duration. A track's last frame gets
// the average frame duration, because individual intervals are rounded to milliseconds.
func (c *Clip) normalize() {
	first := c.Frames[0].Time
	for _, t := range c.Frames {
		first = min(first, t.Time)
	}
	type track struct {
		n           int
		first, last int64
	}
	tracks := map[Type]track{}
	for i := range c.Frames {
		t := &c.Frames[i]
		t.Time -= first
		stats, ok := tracks[t.Type]
		if !ok {
			stats.first, stats.last = t.Time, t.Time
		}
		stats.n, stats.first, stats.last = stats.n+1, min(stats.first, t.Time), max(stats.last, t.Time)
		tracks[t.Type] = stats
	}
	var longestMillis float64
	for _, stats := range tracks {
		length := 1.0 // a single frame has no interval, but time must advance
		// first to last spans n-1 frame durations, so scale that span to n.
		if stats.n > 1 {
			length = max(1, float64(stats.last-stats.first)*float64(stats.n)/float64(stats.n-1))
		}
		longestMillis = max(longestMillis, length)
	}
	c.Duration = time.Duration(math.Round(longestMillis)) * time.Millisecond
}

// Has reports whether the clip has frames of type t.
func (c *Clip) Has(t Type) bool {
	for _, f := range c.Frames {
		if f.Type == t {
			return true
		}
	}
	return false
}

// WriteFLV writes the clip as an FLV file.
func (c *Clip) WriteFLV(w io.Writer) error {
	b := appendHeader(nil, c.Has(Audio), c.Has(Video))
	for _, part := range [][]Tag{c.Head, c.Frames} {
		for _, t := range part {
			b = appendTag(b, t)
		}
	}
	if _, err := w.Write(b); err != nil {
		return fmt.Errorf("write FLV: %w", err)
	}
	return nil
}

// Only returns a clip with only the track of type t, and metadata to match.
func (c *Clip) Only(t Type) *Clip {
	out := &Clip{}
	for _, h := range c.Head {
		if h.Type == Script {
			h.Data = filterMetadata(h.Data, t)
		}
		if h.Type == t || h.Type == Script {
			out.Head = append(out.Head, h)
		}
	}
	for _, f := range c.Frames {
		if f.Type == t {
			out.Frames = append(out.Frames, f)
		}
	}
	if len(out.Frames) > 0 {
		out.normalize()
	}
	return out
}

// filterMetadata removes the other tracks' properties from onMetaData. It returns unparsable script
// data unchanged.
func filterMetadata(script []byte, only Type) []byte {
	values, err := amf0.Decode(script)
	if err != nil {
		return script
	}
	for i, v := range values {
		properties, ok := v.(amf0.Object)
		if !ok {
			continue
		}
		var kept amf0.ECMAArray
		for _, m := range properties {
			if track := metadataTrack(m.Name); track == 0 || track == only {
				kept = append(kept, m)
			}
		}
		values[i] = kept
	}
	return amf0.Append(nil, values...)
}

// metadataTrack returns the track that an onMetaData key describes, or 0 for the whole stream (FLV
// specification, section E.5).
func metadataTrack(key string) Type {
	switch {
	case strings.HasPrefix(key, "audio"), key == "stereo":
		return Audio
	case strings.HasPrefix(key, "video"), key == "width", key == "height", key == "framerate":
		return Video
	}
	return 0
}

// Once yields the clip's headers and then its frames. Each frame's send time (Packet.Due) is its
// timestamp.
func (c *Clip) Once() iter.Seq[Packet] { return c.play(1) }

// Loop is like Once but repeats the frames forever, advancing their timestamps by the clip's
// duration each time.
func (c *Clip) Loop() iter.Seq[Packet] { return c.play(math.MaxInt) }

func (c *Clip) play(repeats int) iter.Seq[Packet] {
	return func(yield func(Packet) bool) {
		for _, t := range c.Head {
			if !yield(Packet{Tag: t}) {
				return
			}
		}
		var due time.Duration
		for n := int64(0); n < int64(repeats) && len(c.Frames) > 0; n++ {
			for _, t := range c.Frames {
				t.Time += n * c.Duration.Milliseconds()
				// Audio and video may be slightly out of order in the file, but send times must
				// never go back.
				due = max(due, time.Duration(t.Time)*time.Millisecond)
				if !yield(Packet{Tag: t, Due: due}) {
					return
				}
			}
		}
	}
}
