// Package trim hides the start and the end of a recorded video without changing its files.
//
// A trim is a row in the replicated state. Every node applies it when it opens the recording for a
// viewer (see recording.Section), so the trim applies equally to replicas, the S3 bucket and
// restored backups. It can be changed or undone at any time.
//
// If a replay's codecs or audio settings change during the broadcast, the same row also limits the
// replay to one format, and the rest becomes further replays (see Splitter). The Splitter also
// carries out the edits of a stream's timeline, such as a moved cut (see Recut).
package trim

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/storage/recording"
)

const (
	lookupTimeout = 10 * time.Second
	maxCached     = 4096 // number of sections in the Store's cache
)

// Trim is the part of a recording that its video shows. The zero value shows all of it.
type Trim struct {
	Section    recording.Section
	Start, End time.Duration // times in the recording; End is 0 if the end is not trimmed
	Gaps       Gaps          // periods in other formats; Start and End exclude these periods
	Origin     string        // for a part of a split replay, the session of the original replay

	// description is the video's description as its owner last wrote it, and descriptionStart is
	// the value of Start at that time. Chapters that were trimmed away are restored from this
	// description.
	description      string
	descriptionStart time.Duration
}

// storedSection is the JSON in the section column.
type storedSection struct {
	recording.Section
	Gaps   Gaps   `json:"gaps,omitempty"`
	Origin string `json:"origin,omitempty"`
}

func (s storedSection) encode() string {
	b, _ := json.Marshal(s) // strings and integers cannot fail
	return string(b)
}

// Length returns End - Start, or 0 if the end is not trimmed.
func (t Trim) Length() time.Duration { return max(t.End-t.Start, 0) }

// original returns the untrimmed video: all of rec, except for formats that were split off and
// for a talk that must not be recorded.
func (t Trim) original(rec *recording.Recording) (*recording.Recording, error) {
	return t.view(rec, recording.Section{})
}

// view returns a section of the untrimmed video. rec must be the whole recording.
func (t Trim) view(rec *recording.Recording, s recording.Section) (*recording.Recording, error) {
	s.Format, s.Limited, s.Limit = t.Section.Format, t.Section.Limited, t.Section.Limit
	return rec.Section(s)
}

// Store reads and changes trims. It is safe for concurrent use.
type Store struct {
	proposer state.Proposer
	reader   state.Reader
	catalog  *catalog.Catalog
	lookups  chan string // sessions that were recently looked up, for the Splitter

	mu       sync.Mutex
	index    uint64 // Raft index at which the cached sections were read
	sections map[string]recording.Section

	failedSplits map[string]error // by video; replaced, never modified
}

// NewStore returns a Store for the replicated state.
func NewStore(p state.Proposer, r state.Reader) *Store {
	return &Store{
		proposer: p, reader: state.TableReader(r, "trim"), catalog: catalog.New(p, r),
		lookups: make(chan string, 16), sections: map[string]recording.Section{},
	}
}

// Get returns the trim of a session's recording.
func (s *Store) Get(ctx context.Context, session string) (t Trim, err error) {
	err = s.reader.Read(ctx, func(q state.Querier) error {
		// A talk that must not be recorded hides the rest of the session, even if there is no
		// trim.
		limit, err := talks.HiddenFrom(ctx, q, session)
		if err != nil {
			return err
		}
		if limit != nil {
			t.Section.Limited, t.Section.Limit = true, *limit
		}
		var section []byte
		err = q.QueryRowContext(ctx,
			`SELECT section, modified, start_at, end_at, description, description_start FROM trim WHERE session = ?`, session).
			Scan(&section, &t.Section.Modified, &t.Start, &t.End, &t.description, &t.descriptionStart)
		if err != nil {
			return err
		}
		// Decode on top of the current section, so that Modified and the limit are kept.
		stored := storedSection{Section: t.Section}
		err = json.Unmarshal(section, &stored)
		t.Section, t.Gaps, t.Origin = stored.Section, stored.Gaps, stored.Origin
		return err
	})
	// A missing row is no error. It means that the recording is not trimmed.
	return t, state.RowError(err, "trim", nil)
}

// FailedSplits returns, by video UUID, why this node cannot split a replay at its codec changes.
// The caller must not modify the map.
func (s *Store) FailedSplits() map[string]error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failedSplits
}

// Part is a video that a split has created.
type Part struct {
	Video, Session string
	Origin         string // the session of the replay that was split

	format recording.Format
}

// Parts returns the parts of all split replays.
func (s *Store) Parts(ctx context.Context) ([]Part, error) {
	scan := func(r state.Row) (p Part, err error) {
		var format []byte
		if err := r.Scan(&p.Video, &p.Session, &p.Origin, &format); err != nil {
			return p, err
		}
		err = json.Unmarshal(format, &p.format)
		return p, err
	}
	// t is a trim, r its recording and v its video. Only a part's section has the JSON key
	// "origin".
	return state.Get(ctx, s.reader, func(q state.Querier) ([]Part, error) {
		return state.List(ctx, q, "videos of parts", scan,
			`SELECT v.uuid, t.session, t.section ->> 'origin', coalesce(t.section -> 'format', '{}')
			FROM trim t CROSS JOIN recording r ON r.session = t.session CROSS JOIN video v ON v.id = r.video_id
			WHERE instr(t.section, '"origin":') ORDER BY v.id`)
	})
}

// Section returns the part of a session's recording that viewers may see. The result is cached
// until the replicated state changes.
func (s *Store) Section(session string) (recording.Section, error) {
	index := s.reader.Index()
	s.mu.Lock()
	section, ok := s.sections[session]
	ok = ok && s.index == index
	s.mu.Unlock()
	if ok {
		return section, nil
	}
	// Have the Splitter check the recording, unless its queue is full. That is how it learns of the
	// recordings that viewers play from the bucket.
	select {
	case s.lookups <- session:
	default:
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	t, err1 := s.Get(ctx, session)
	status, err2 := s.catalog.RecordingStatus(ctx, session)
	if err := errors.Join(err1, err2); err != nil {
		return recording.Section{}, err
	}
	// A rollover ends one session of a broadcast and starts the next. A node that missed one has
	// recorded media of the next session, whose audience may be narrower. The section therefore ends
	// where that session begins.
	end := status.EndSegment
	endsEarlier := t.Section.Limited && t.Section.Limit <= end
	if end != catalog.NoEndSegment && !endsEarlier {
		t.Section.Limited, t.Section.Limit = true, end
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	// Cache the result, unless another call has already cached a newer state.
	if s.index <= index {
		if s.index < index || len(s.sections) >= maxCached {
			clear(s.sections)
		}
		s.index, s.sections[session] = index, t.Section
	}
	return t.Section, nil
}
