package simulation

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing/synctest"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/replica"
	"shoal/internal/testkit/assert"
	"shoal/segmenter/replay"
)

// frameMarker precedes the serial number in each frame.
const frameMarker = "\x01FRAME#"

// frame is the history of one audio frame.
type frame struct {
	sentAt  time.Time
	privacy catalog.Privacy // of the stream, when the frame was sent
	save    bool            // the stream saved replays

	sessions []string // the recordings in which the frame has been on a disk
	segment  uint64
}

// ledger tracks every frame, independently of what the nodes believe.
type ledger struct {
	mu       sync.Mutex
	frames   []frame
	restores int
	deleted  map[string]int    // sessions deleted by a user or by retention, and the restores before that
	joined   map[string]string // where each recording made without quorum was merged
	starts   map[string]uint64 // first segment of each committed rollover's new session
}

func newLedger() *ledger {
	return &ledger{deleted: map[string]int{}, joined: map[string]string{}, starts: map[string]uint64{}}
}

func (l *ledger) update(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

// sentFrames returns a copy of the frames so far.
func (l *ledger) sentFrames() []frame {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.frames)
}

// newFrame returns the payload of the next frame.
func (l *ledger) newFrame(stream *catalog.Video) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.frames = append(l.frames, frame{sentAt: time.Now(), privacy: stream.Privacy, save: stream.Live.SaveReplay})
	return binary.BigEndian.AppendUint32([]byte(frameMarker), uint32(len(l.frames)-1))
}

func frameNumbers(segment []byte) (numbers []uint32) {
	for _, rest := range bytes.Split(segment, []byte(frameMarker))[1:] {
		numbers = append(numbers, binary.BigEndian.Uint32(rest))
	}
	return numbers
}

type observedRemover struct {
	*replica.Manager
	ledger *ledger
}

func (r observedRemover) Remove(session string) error {
	r.ledger.update(func() { r.ledger.deleted[session] = r.ledger.restores })
	return r.Manager.Remove(session)
}

type observedRecorder struct {
	replay.Recorder
	ledger *ledger
}

func (r observedRecorder) Join(ctx context.Context, src, dst string) error {
	r.ledger.update(func() { r.ledger.joined[src] = dst })
	return r.Recorder.Join(ctx, src, dst)
}

// scanDisks notes the frames of every complete segment that is on a disk or a card.
func (c *cluster) scanDisks() {
	synctest.Wait()
	c.ledger.mu.Lock()
	defer c.ledger.mu.Unlock()
	for _, n := range c.nodes {
		dirs, err := filepath.Glob(filepath.Join(n.data, "recordings*", "[0-9a-f]*"))
		assert.NoError(c.t, err)
		for _, dir := range dirs {
			c.scanRecording(dir)
		}
		assert.NoError(c.t, n.db.Read(c.t.Context(), func(q state.Querier) error {
			return state.Each(c.t.Context(), q, "rollovers", func(r state.Row) error {
				var session string
				var start uint64
				err := r.Scan(&session, &start)
				c.ledger.starts[session] = start
				return err
			}, `SELECT session, segment FROM session_continuation`)
		}))
	}
}

func (c *cluster) scanRecording(dir string) {
	rec, err := recording.Open(dir)
	assert.NoError(c.t, err)
	session := filepath.Base(dir)
	for _, run := range rec.Runs(media.Main) {
		segments, err1 := rec.Segments(run, 0, rec.Len(run))
		data, err2 := os.ReadFile(filepath.Join(dir, run.Name+".mp4"))
		assert.NoError(c.t, errors.Join(err1, err2))
		for _, s := range segments {
			for _, number := range frameNumbers(data[s.Offset : s.Offset+s.Size]) {
				if f := &c.ledger.frames[number]; !slices.Contains(f.sessions, session) {
					f.sessions, f.segment = append(f.sessions, session), s.Number
				}
			}
		}
	}
}

// deletion reports whether a frame may belong to a deleted replay, and whether it certainly does and
// no restore has undone the deletion.
func (l *ledger) deletion(f *frame) (possible, certain bool) {
	for deleted, restores := range l.deleted {
		next := broadcast.NextSession(deleted)
		end, rolledOver := l.starts[next]
		for _, s := range f.sessions {
			own := s == deleted && (!rolledOver || f.segment < end)
			certain = certain || own && len(f.sessions) == 1 && restores == l.restores
			possible = possible || own || l.joined[s] == deleted || s == next && !rolledOver ||
				broadcast.NextSession(s) == deleted && f.segment >= l.starts[deleted]
		}
	}
	return possible, certain
}

// verify compares the ledger with the videos that a viewer gets from the first node.
func (c *cluster) verify() {
	t, p, l := c.t, c.nodes[0].process, c.ledger
	recordings, err := p.catalog.Recordings(t.Context(), "", 1000)
	assert.NoError(c.t, err)
	videos := map[uint32][]*catalog.Video{}
	for _, r := range recordings {
		v, err := p.catalog.VideoOfRecording(t.Context(), r.Session)
		assert.NoError(c.t, err)
		for f, err := range p.replicas.Fragments(t.Context(), r.Session, media.Main) {
			if errors.Is(err, blob.ErrNotFound) {
				break // a restore brought back a deleted video, or its frames are reported as lost below
			}
			assert.NoError(c.t, err)
			for _, number := range frameNumbers(f.Data) {
				videos[number] = append(videos[number], &v)
			}
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	problems, checked := map[string][]time.Time{}, 0
	for i := range l.frames {
		f, in := &l.frames[i], videos[uint32(i)]
		mayBeDeleted, isDeleted := l.deletion(f)
		var problem string
		switch {
		case len(in) == 0 && len(f.sessions) > 0 && f.save && !mayBeDeleted:
			problem = "lost"
		case len(in) == 0:
			continue
		case !f.save || isDeleted:
			problem = "brought back"
		case slices.ContainsFunc(in, func(v *catalog.Video) bool { return v.Privacy.MorePublicThan(f.privacy) }):
			problem = "exposed"
		case len(in) > 1:
			problem = "repeated"
		default:
			checked++
			continue
		}
		problem += fmt.Sprintf(": recorded in %v, now in", f.sessions)
		for _, v := range in {
			problem += " " + v.Recordings[0].Session
		}
		problems[problem] = append(problems[problem], f.sentAt)
	}
	if len(l.frames) == 0 {
		t.Error("no encoder was accepted")
	}
	for problem, times := range problems {
		t.Errorf("%d frames from %s on are %s", len(times), times[0].Format(time.TimeOnly), problem)
	}
	t.Logf("%d of %d frames are in exactly one of %d videos", checked, len(l.frames), len(recordings))
}
