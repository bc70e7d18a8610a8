package origin

import (
	"context"
	"errors"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/event/talks"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/trim"
	"shoal/internal/testkit/assert"
)

const (
	stream = "00000000-0000-4000-8000-000000000001"
	first  = "00000000-0000-4000-8000-000000000002"
	second = "00000000-0000-4000-8000-000000000003"
)

var epoch = media.Epoch{N: 1}

// countingReader counts reads, and makes them fail while err is set.
type countingReader struct {
	state.Reader
	reads int
	err   error
}

func (r *countingReader) Read(ctx context.Context, f func(state.Querier) error) error {
	r.reads++
	if r.err != nil {
		return r.err
	}
	return r.Reader.Read(ctx, f)
}

// newBroadcast returns the state of a stream that is on the air. Its sessions "a" (segments 0 to 9) and
// "b" (10 to 19) have become the replays first and second, and "c" is open.
func newBroadcast(t *testing.T) (c *Checker, r *countingReader, exec func(string)) {
	db := fsmtest.New(t, func(reg *state.Registry) {
		catalogtest.Register(reg, catalog.RegisterWithheld, catalog.RegisterAudienceMarks, trim.Register, trim.RegisterCuts, talks.Register)
	})
	exec = func(sql string) {
		t.Helper()
		_, err := db.Propose(t.Context(), catalogtest.SQLCommand{SQL: sql})
		assert.NoError(t, err)
	}
	exec(catalogtest.User(1, "alice").SQL)
	for i, uuid := range []string{stream, first, second} {
		exec(catalogtest.Video(int64(i+1), uuid, 1).SQL)
	}
	exec(`UPDATE video SET is_live = id = 1, state = 1, name = 'Talk';
		INSERT INTO session VALUES (1, 'a', 1, 1, 2, 1, 0, '` + first + `', ''), (2, 'b', 1, 2, 3, 1, 0, '` + second + `', ''),
			(3, 'c', 1, 3, 0, 1, 0, '', '');
		INSERT INTO session_continuation VALUES ('b', 'a', 0, 'a', 1, 10, 1), ('c', 'b', 0, 'a', 1, 20, 1);
		INSERT INTO recording VALUES ('a', 2, 1, 0, 0, 100, 0, 0, 0, 0, 1, 1), ('b', 3, 1, 0, 0, 100, 0, 0, 0, 0, 1, 1)`)
	r = &countingReader{Reader: db}
	return NewChecker(r, catalog.New(db, r), trim.NewStore(db, r)), r, exec
}

func trimSQL(session, section string) string {
	return `INSERT INTO trim VALUES ('` + session + `', '` + section + `', 1, 1, 0, 100, '', 0);`
}

// moveSQL moves the cut between the two replays to segment 14.
const moveSQL = `UPDATE recording SET session = session || '2';
	INSERT INTO replacement VALUES ('a', 'a2', 0, 10), ('b', 'a2', 0, 14), ('b', 'b2', 14, 20);`

func TestCheck(t *testing.T) {
	// The frame was captured before the rollover to "b" was committed.
	frame := Origin{Kind: Broadcast, Video: stream, Session: "a", Span: Segment(epoch, 12)}
	anyFrame := Origin{Kind: Broadcast, Video: stream, Session: "b"}
	undated := Origin{Kind: Broadcast, Video: stream}
	replay := Origin{Kind: Recording, Video: second, Session: "b", Span: recording.Section{Limited: true, Limit: 20}}
	still := OfStill(stream, &media.Init{Epoch: epoch}, &media.Chunk{Segment: 22})
	title := OfDetails(second, "Talk", catalog.Public)
	const (
		restrict = `UPDATE video SET privacy = 3, access = 1 WHERE id = 3;`
		refuse   = `INSERT INTO talk_program VALUES (1, 1, '[{"id": "x", "title": "Tides", "speakers": "", "doNotRecord": true}]');`
		markLate = `INSERT INTO talk_mark VALUES (1, 1, 20, 'x', '', 1);`
		closed   = `INSERT INTO audience_mark VALUES (1, 'a', 23, 1, '[]');`
	)
	for name, tt := range map[string]struct {
		change             string
		allowed, withdrawn []Origin
	}{
		"views": {change: `UPDATE video SET views = 5`, allowed: []Origin{frame, anyFrame, undated, replay, still, title}},
		"start trimmed": {
			change:    trimSQL("b", `{"from": {"epoch": {"N": 1}, "number": 13}}`),
			withdrawn: []Origin{frame, anyFrame, replay},
			allowed:   []Origin{still, title},
		},
		"end trimmed": {
			change:    trimSQL("b", `{"to": {"epoch": {"N": 1}, "number": 13}}`),
			withdrawn: []Origin{anyFrame, replay},
			allowed:   []Origin{frame},
		},
		"other replay trimmed": {change: trimSQL("a", `{"to": {"number": 3}}`), allowed: []Origin{frame, anyFrame, replay}},
		"split":                {change: trimSQL("b", `{"format": {"video": "avc1"}}`), withdrawn: []Origin{frame, replay}},
		"cut moved":            {change: moveSQL, allowed: []Origin{frame}, withdrawn: []Origin{anyFrame, replay}},
		"cut moved into a private replay": {
			change:    moveSQL + `UPDATE video SET privacy = 3, access = 1 WHERE id = 2`,
			withdrawn: []Origin{frame},
		},
		"replay restricted":         {change: restrict, withdrawn: []Origin{frame, anyFrame, title}, allowed: []Origin{replay}},
		"replay private by setting": {change: `UPDATE video SET privacy = 3 WHERE id = 3`, allowed: []Origin{frame}},
		"stream restricted for a while": {
			change:    `UPDATE video SET privacy = 3 WHERE id = 3; UPDATE video SET access = 2 WHERE id = 1`,
			withdrawn: []Origin{frame},
		},
		"password changed": {change: `UPDATE video SET privacy = 5, access = 1`, withdrawn: []Origin{frame, title}},
		"replay withheld":  {change: `INSERT INTO withheld_session VALUES ('b')`, withdrawn: []Origin{frame, anyFrame}},
		"replay deleted":   {change: `DELETE FROM video WHERE id = 3`, withdrawn: []Origin{frame, anyFrame, replay, title}},
		"stream deleted":   {change: `DELETE FROM video WHERE id = 1`, withdrawn: []Origin{frame, undated, still}},
		"renamed":          {change: `UPDATE video SET name = 'Other'`, withdrawn: []Origin{title}, allowed: []Origin{frame, replay}},
		"talk refused":     {change: refuse, withdrawn: []Origin{frame, undated}, allowed: []Origin{still, replay}},
		"talk marked late": {change: markLate, withdrawn: []Origin{frame, undated, still}},
		"earlier part":     {change: closed, withdrawn: []Origin{frame, still}},
	} {
		t.Run(name, func(t *testing.T) {
			c, _, exec := newBroadcast(t)
			for _, o := range tt.withdrawn {
				assert.NoError(t, c.Check(t.Context(), o)) // the cache must not keep this decision
			}
			exec(tt.change)
			for _, o := range tt.allowed {
				if err := c.Check(t.Context(), o); err != nil {
					t.Errorf("%+v: %v", o, err)
				}
			}
			for _, o := range tt.withdrawn {
				if err := c.Check(t.Context(), o); !errors.Is(err, ErrWithdrawn) {
					t.Errorf("%+v: got %v, want ErrWithdrawn", o, err)
				}
			}
		})
	}
}

func TestUnknownOriginsAreWithdrawn(t *testing.T) {
	c, _, _ := newBroadcast(t)
	for name, o := range map[string]Origin{
		"fallback":      OfStill(stream, &media.Init{Epoch: epoch, Reason: media.ReasonFallback}, &media.Chunk{Segment: 22}),
		"unrecorded":    OfStill(stream, &media.Init{Epoch: epoch}, &media.Chunk{Segment: 22, Unrecorded: true}),
		"later release": {Kind: "other", Video: stream},
		"not restored":  {Kind: Broadcast, Video: stream, Session: "d"},
	} {
		if err := c.Check(t.Context(), o); !errors.Is(err, ErrWithdrawn) {
			t.Errorf("%s: got %v, want ErrWithdrawn", name, err)
		}
	}
}

func TestStateIsReadOncePerChange(t *testing.T) {
	c, r, exec := newBroadcast(t)
	o, err := c.OfRecording(second, "b")
	assert.NoError(t, err)
	assert.NoError(t, c.Check(t.Context(), o))
	r.reads = 0
	assert.NoError(t, c.Check(t.Context(), o))
	if r.reads != 0 {
		t.Errorf("the second check read the state %d times", r.reads)
	}

	exec(`UPDATE video SET views = 5`)
	r.err = errors.New("disk I/O error")
	if err := c.Check(t.Context(), o); !errors.Is(err, r.err) {
		t.Errorf("with an unreadable state, got %v", err)
	}
	r.err = nil
	assert.NoError(t, c.Check(t.Context(), o))
}
