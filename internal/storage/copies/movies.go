package copies

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"shoal/internal/media"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
)

const (
	// unknownFor is how long a size that no node could tell is not asked for again.
	unknownFor = 10 * time.Second
	// mostSizes is how many sizes are remembered; one takes some 200 bytes.
	mostSizes = 4096
	// maxClip bounds an init with a segment behind it: 2.5 s of 50 Mbit/s.
	maxClip = 16 << 20
)

// Movies tells of recordings what can be seen of them, wherever they are. Safe for concurrent use.
type Movies struct {
	c *Copies

	mu    sync.Mutex
	sizes map[string]size // by session
}

// size is that of a recording as one file, as another node told it.
type size struct {
	of    []Copy // that there were then: they change when the recording does
	bytes int64  // 0 if nobody could tell
	at    time.Time
}

// NewMovies makes Movies. It asks nobody.
func NewMovies(c *Copies) *Movies { return &Movies{c: c, sizes: map[string]size{}} }

// Size is the length in bytes of a recording as one file, as a viewer gets it who asks this node; 0 if it is not known. What
// another node told is remembered until the recording changes; a node that does not answer is waited for for 2 s at most.
func (m *Movies) Size(session string) int64 {
	var here int64
	if rec, err := m.c.store.Open(session); err == nil {
		if here, err = movieSize(rec); err == nil && !m.c.Better(session) {
			return here
		}
	}
	of := m.c.copiesOf(session)
	m.mu.Lock()
	known, ok := m.sizes[session]
	m.mu.Unlock()
	if ok && slices.Equal(known.of, of) && (known.bytes > 0 || m.c.now().Sub(known.at) < unknownFor) {
		return max(known.bytes, here)
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookFor)
	defer cancel()
	var there int64
	for i, node := range m.c.Holders([]string{session}) {
		if i == tries || ctx.Err() != nil {
			break
		}
		var err error
		if there, err = m.c.movieOn(ctx, node, session); err == nil && there > 0 {
			break
		}
		m.c.log.Debug("failed to get download size from node", "node", node, "session", session, "error", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.sizes) >= mostSizes {
		clear(m.sizes)
	}
	m.sizes[session] = size{of, there, m.c.now()}
	if there > 0 {
		return there
	}
	return here
}

// movieOn asks another node for the length of a recording as one file.
func (c *Copies) movieOn(ctx context.Context, node, session string) (int64, error) {
	p, err := c.dial(ctx, node)
	if err != nil {
		return 0, err
	}
	defer p.close()
	return value[int64](p, request{Ask: askMovie, Session: session}, maxAnswer)
}

// movieSize is the length of a recording as one file: of its main rendition, or, without a picture, of its audio.
func movieSize(rec *recording.Recording) (int64, error) {
	r := media.Main
	if !rec.Summary().HasVideo && slices.Contains(rec.Renditions(), media.AudioOnly) {
		r = media.AudioOnly
	}
	m, err := rec.MP4(r)
	if err != nil {
		return 0, err
	}
	return m.Size(), nil
}

// Clip gives an init segment, and the first segment that begins with a keyframe a third into a recording, from the node that
// has the most of it. Without a segment and an error there is no picture in it; blob.ErrNotFound if no node in reach has it. It
// takes some seconds at most.
func (m *Movies) Clip(ctx context.Context, session string) (init, segment []byte, err error) {
	node, _, ok := m.c.Best(ctx, session)
	if !ok {
		return nil, nil, fmt.Errorf("read clip of recording %s: no reachable replica: %w", session, blob.ErrNotFound)
	}
	if node == m.c.self {
		rec, err := m.c.store.Open(session)
		if err != nil {
			return nil, nil, err
		}
		return clipOf(rec)
	}
	ctx, cancel := context.WithTimeout(ctx, openFor+stallFor)
	defer cancel()
	p, err := m.c.dial(ctx, node)
	if err != nil {
		return nil, nil, err
	}
	defer p.close()
	b, err := p.all(request{Ask: askClip, Session: session}, maxClip)
	if err != nil {
		return nil, nil, err
	}
	return splitClip(b)
}

// clipOf takes a clip of a recording.
func clipOf(rec *recording.Recording) (init, segment []byte, err error) {
	runs := rec.Runs(media.Main)
	if len(runs) == 0 {
		return nil, nil, nil
	}
	run := runs[len(runs)/3]
	if !run.HasVideo {
		return nil, nil, nil
	}
	return rec.Clip(run, rec.Len(run)/3)
}

// joinClip makes one of both: the init's length, 32 bits, big-endian, and then the bytes. Nothing if there is no picture.
func joinClip(init, segment []byte) ([]byte, error) {
	if segment == nil {
		return nil, nil
	}
	if 4+int64(len(init))+int64(len(segment)) > maxClip {
		return nil, errors.New("segment too large for thumbnail extraction")
	}
	b := binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(init)+len(segment)), uint32(len(init)))
	return append(append(b, init...), segment...), nil
}

// splitClip reads what joinClip has made.
func splitClip(b []byte) (init, segment []byte, err error) {
	if len(b) == 0 {
		return nil, nil, nil
	}
	if len(b) < 4 {
		return nil, nil, errBroken
	}
	n := binary.BigEndian.Uint32(b)
	if b = b[4:]; n == 0 || uint64(n) >= uint64(len(b)) {
		return nil, nil, errBroken
	}
	return b[:n:n], b[n:], nil
}

// show answers what is asked for to show a recording.
func show(rec *recording.Recording, ask string) ([]byte, error) {
	if ask == askMovie {
		n, err := movieSize(rec)
		if err != nil {
			return nil, err
		}
		return json.Marshal(n)
	}
	init, segment, err := clipOf(rec)
	if err != nil {
		return nil, err
	}
	return joinClip(init, segment)
}
