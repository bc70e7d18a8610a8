// Package talks stores the program of a conference room, and which talk each recording belongs to.
//
// Starting a talk stores a mark with the stream's current segment number. The ingest node then rolls
// the recording over at that segment. See docs/design/recordings.md#talks.
//
// A room is a stream with a Program, and an Event consists of a channel's rooms. A program's entry with
// DoNotRecord is either a break or a Refusal, which means that its speaker has refused a recording.
// A talk is "in doubt" until a person decides if it may be the refused one (see Doubt), or if an import
// has left its consent unclear (see UnclearConsent).
//
// A stream's timeline shows its replays one after the other, each as a Part. A user can cut them anew
// there, and give them to other talks. Such a part no longer matches a session, and has a Placement.
package talks

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog/breaktitle"
)

// Talk is an entry in a program.
type Talk struct {
	ID          string    `json:"id" rule:"line,max=64" doc:"Unique within the program. Generated if empty."`
	Title       string    `json:"title" rule:"required,line,min=1,max=200"`
	Speakers    string    `json:"speakers" rule:"line,max=200"`
	Start       time.Time `json:"start" rule:"required" doc:"The planned time. Only the crew starts a talk."`
	End         time.Time `json:"end" rule:"required"`
	DoNotRecord bool      `json:"doNotRecord" doc:"The talk is streamed live, but has no replay and cannot be rewound. A break has it too, and is saved privately."`
	Abstract    string    `json:"abstract,omitempty" rule:"max=2000" doc:"Plain text. getCurrentTalk leaves it out."`
	// MarkedBreak says that the entry is a break, although its title does not show it. See SaveRoom.
	MarkedBreak bool `json:"-"`
}

// IsBreak reports whether the entry is a break or a meal. It is stored with DoNotRecord, but is recorded
// privately like any time between talks.
func (t Talk) IsBreak() bool {
	return t.DoNotRecord && (t.MarkedBreak || breaktitle.IsCertain(t.Title, t.Speakers))
}

// IsRefused reports whether the talk's speaker has refused a recording.
func (t Talk) IsRefused() bool { return t.DoNotRecord && !t.IsBreak() }

// Program is a stream's talks and its progress through them.
type Program struct {
	Revision int64  // 0 if the stream has no program
	Talks    []Talk // in order of their start
	// Now is the talk that the crew has started, or nil. Its DoNotRecord stays set until the crew
	// moves on, even if the program is edited.
	Now  *Talk
	Next *Talk // nil after the last talk
}

// InUnrecordedTalk reports whether the current talk must not be recorded.
func (p *Program) InUnrecordedTalk() bool { return p.Now != nil && p.Now.IsRefused() }

// SetCurrent makes a talk the current one, as its mark would.
func (p *Program) SetCurrent(talk *Talk) {
	p.Now, p.Next = talk, nil
	if next := p.index(talk.ID) + 1; next < len(p.Talks) {
		p.Next = &p.Talks[next]
	}
}

func (p *Program) index(id string) int {
	return slices.IndexFunc(p.Talks, func(t Talk) bool { return t.ID == id })
}

// Store reads and changes programs. It is safe for concurrent use. Changes return state.ErrNotYet
// until all nodes support programs.
type Store struct {
	proposer state.Proposer
	reader   state.Reader
}

// New returns a Store for the replicated state.
func New(p state.Proposer, r state.Reader) *Store {
	return &Store{proposer: state.TableProposer(p, r, "talk_program"), reader: state.TableReader(r, "talk_program")}
}

// Get returns the program of the stream with the given video ID.
func (s *Store) Get(ctx context.Context, stream int64) (Program, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) (Program, error) { return readProgramWithBreaks(ctx, q, stream) })
}

// HasTalkBetween reports whether any program has a talk between two times.
func (s *Store) HasTalkBetween(ctx context.Context, from, to time.Time) (bool, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) (bool, error) {
		// p is a program, and e.value is the JSON of one of its talks.
		return state.Value[bool](ctx, q, "talks", `SELECT EXISTS (SELECT 1 FROM talk_program p, json_each(p.talks) e
			WHERE unixepoch(e.value ->> 'end') >= ? AND unixepoch(e.value ->> 'start') <= ?)`, from.Unix(), to.Unix())
	})
}

// readProgram returns a stream's program, or the zero Program if it has none. It derives Now and Next
// from the marks. Next is the talk after the one that was started last.
func readProgram(ctx context.Context, q state.Querier, stream int64) (p Program, err error) {
	var text []byte
	if err := q.QueryRowContext(ctx, `SELECT revision, talks FROM talk_program WHERE video_id = ?`, stream).
		Scan(&p.Revision, &text); err != nil {
		return p, state.RowError(err, "program", nil) // no error if there is no program
	}
	if err := json.Unmarshal(text, &p.Talks); err != nil {
		return p, err
	}
	// After the loop, current and unrecorded describe the last mark. current is "" between talks.
	var current string
	var unrecorded bool
	last := -1 // index of the talk that was started last
	err = state.Each(ctx, q, "started talks", func(r state.Row) error {
		err := r.Scan(&current, &unrecorded)
		if i := p.index(current); i >= 0 {
			last = i
		}
		return err
	}, `SELECT talk, unrecorded FROM talk_mark WHERE video_id = ? ORDER BY number`, stream)
	if i := p.index(current); i >= 0 {
		p.Now = new(p.Talks[i])
		p.Now.DoNotRecord = unrecorded
	}
	if last+1 < len(p.Talks) {
		p.Next = &p.Talks[last+1]
	}
	return p, err
}
