package trim

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/event/talks"
)

// A Recut is an edit of a stream's timeline: it splits, joins or relabels replays. The old replays
// are its "sources" and the new ones its "targets", each of which consists of "pieces" of sources.
// A target either "keeps" a source's video, with its links and comments, or gets a new one.
//
// Submit stores the Recut as an order in Recuts. The Splitter then copies the media
// (recut_copy.go), and one Raft command replaces the replays (recut_command.go).

// NewVideo is the Target.Keeps of a part that gets a new, private video.
const NewVideo = -1

// ErrChanged means that a replay has changed since an edit was planned.
var ErrChanged error = errCutChanged

// Piece is a range of a Source.
type Piece struct {
	Source int `json:"source"` // index
	// From and To are segment numbers. They are 0 and catalog.NoEndSegment at the source's ends.
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
	// Start and End are the same places as times in the untrimmed recording.
	Start time.Duration `json:"start"`
	End   time.Duration `json:"end"`
}

// IsWhole reports whether the piece is all of its source.
func (p Piece) IsWhole() bool { return p.From == 0 && p.To == catalog.NoEndSegment }

// Target is a replay as a Recut leaves it.
type Target struct {
	Pieces []Piece `json:"pieces"` // in order, from different sources
	Keeps  int     `json:"keeps"`  // index of the source whose video it keeps, or NewVideo

	Talk       string   `json:"talk"`
	Unrecorded []string `json:"unrecorded,omitempty"` // see talks.Placement
	Manual     bool     `json:"manual,omitempty"`
	Labels

	// FollowsUnrecorded leaves the first live captions to the part before, whose speech they trail.
	FollowsUnrecorded bool `json:"followsUnrecorded,omitempty"`

	Undo Undo `json:"undo,omitzero"`
}

// Labels is what a Recut does to a video, apart from its media. It is part of a Raft command.
type Labels struct {
	// A nil text stays as it is, or is taken from the first source. An empty Room is no talk.
	Name        *string `json:"name,omitempty"`
	Description *string `json:"description,omitempty"`
	Room        *string `json:"room,omitempty"`

	// A video that gains media of a narrower audience becomes private, unless KeepAudience is set.
	// Private makes it so in any case.
	KeepAudience bool `json:"keepAudience,omitempty"`
	Private      bool `json:"private,omitempty"`
	// Refused reports that the talk was already not to be recorded, or in doubt, when it was chosen.
	// Without it, the edit fails if the chosen talk has been marked Do not record.
	Refused bool `json:"refused,omitempty"`
}

// IsCopied reports whether the target needs a new recording.
func (t *Target) IsCopied() bool { return len(t.Pieces) > 1 || !t.Pieces[0].IsWhole() }

// Period returns the target's times of day.
func (t *Target) Period(sources []*Source) (start, end time.Time) {
	first, last := t.Pieces[0], t.Pieces[len(t.Pieces)-1]
	return sources[first.Source].StartAt(first.Start), sources[last.Source].EndAt(last.End)
}

// trim returns the target's trim. That at the start of its first source and that at the end of its last
// stay at their frames, if those lie inside the pieces. lastStart is the time at which the last piece
// starts in the new recording, and matters only for End.
func (t *Target) trim(sources []*Source, lastStart time.Duration) bounds {
	var kept bounds
	first, last := t.Pieces[0], t.Pieces[len(t.Pieces)-1]
	if old := sources[first.Source].Trim; first.From < old.Section.From.Number && old.Section.From.Number < first.To {
		kept.From, kept.Start = old.Section.From, old.Start-first.Start
	}
	if old := sources[last.Source].Trim; last.From < old.Section.To.Number && old.Section.To.Number < last.To {
		kept.To, kept.End = old.Section.To, old.End-last.Start+lastStart
	}
	if t.Undo.Trim == nil {
		return kept
	}
	restored := *t.Undo.Trim
	if kept.From.Number != 0 {
		restored.From, restored.Start = kept.From, kept.Start
	}
	if kept.To.Number != 0 {
		restored.To, restored.End = kept.To, kept.End
	}
	if restored.To.Number != 0 && restored.To.Number <= restored.From.Number {
		return kept // together they would leave nothing
	}
	return restored
}

// Untrims reports whether the target shows media that a trim hides.
func (t *Target) Untrims(sources []*Source) bool {
	for i := range t.Pieces {
		if t.UntrimsPiece(sources, i) {
			return true
		}
	}
	return false
}

// UntrimsPiece reports whether piece i reaches into what its source's trim hides, and the target's does not.
func (t *Target) UntrimsPiece(sources []*Source, i int) bool {
	p, own := t.Pieces[i], t.trim(sources, 0)
	section := sources[p.Source].Trim.Section
	from, to := max(p.From, own.From.Number), min(p.To, cmp.Or(own.To.Number, catalog.NoEndSegment))
	showsStart := from < section.From.Number
	showsEnd := section.To.Number != 0 && section.To.Number < to
	return showsStart || showsEnd
}

// placement returns the target's place on the timeline.
func (t *Target) placement(sources []*Source) talks.Placement {
	first, last := t.Pieces[0], t.Pieces[len(t.Pieces)-1]
	start, end := t.Period(sources)
	firstPart := &sources[first.Source].Part // the first source's own place on the timeline
	p := talks.Placement{
		Session:      firstPart.Session,
		Offset:       start.Sub(firstPart.SessionStart),
		Length:       end.Sub(start),
		FirstSegment: first.From,
		EndSegment:   last.To,
		Talk:         t.Talk,
		Unrecorded:   t.Unrecorded,
		Manual:       t.Manual,
	}
	// At a source's ends, a piece has no real segment numbers, so take those of the source's part.
	if first.From == 0 {
		p.FirstSegment = firstPart.FirstSegment
	}
	if last.To == catalog.NoEndSegment {
		p.EndSegment = sources[last.Source].Part.EndSegment
	}
	// Record where the media resumes after each gap, including the gaps between the sources.
	for _, piece := range t.Pieces {
		for _, span := range sources[piece.Source].Spans {
			if span.Start.After(start) && piece.From <= span.segment && span.segment < piece.To {
				p.Resumes = append(p.Resumes, talks.Resumption{Segment: span.segment, At: span.Start.Sub(start)})
			}
		}
	}
	return p
}

// Recut replaces some of a stream's replays, the sources, by others that have the same media. Every
// segment of a source must be in exactly one target, and at least one target must keep a video.
type Recut struct {
	Stream  string
	Sources []*Source
	Targets []Target

	move *cutMove // set if it only moves the cut between two neighboring replays
}

// Bytes returns the disk space that the copies need until the old recordings are deleted.
func (r *Recut) Bytes() (total int64) {
	for i, s := range r.Sources {
		isCopied := func(t Target) bool {
			return t.IsCopied() && slices.ContainsFunc(t.Pieces, func(p Piece) bool { return p.Source == i })
		}
		if slices.ContainsFunc(r.Targets, isCopied) {
			total += s.rec.Bytes()
		}
	}
	return total
}

// order is a Recut in the form that is stored until it is done.
type order struct {
	Stream   string          `json:"stream"`
	Sources  []recutSource   `json:"sources"`
	Targets  []Target        `json:"targets"`
	Sessions []string        `json:"sessions"` // of the targets' new recordings
	Lengths  []time.Duration `json:"lengths"`  // of the sources
	Move     *cutMove        `json:"move,omitempty"`
	Bytes    int64           `json:"bytes"`
	Attempts int             `json:"attempts"` // that a crash or a power cut has ended
	// KeepsHistory means that every node knows recutV2, and hides held captions.
	KeepsHistory bool `json:"keepsHistory,omitempty"`
}

// key identifies the request whose state a client polls.
func (o *order) key() string {
	if o.Move != nil {
		return o.Move.Later
	}
	return o.Stream
}

// Submit starts a Recut in the background; see Recuts.Progress. It returns ErrBusy if another one is
// in the way, and state.ErrNotYet until all nodes can edit a timeline.
func (e *Editor) Submit(ctx context.Context, r *Recut) error {
	o, err := e.newOrder(ctx, r)
	if err != nil {
		return err
	}
	if err := e.checkReady(ctx, o); err != nil {
		return err
	}
	return e.Recuts.add(o)
}

func (e *Editor) newOrder(ctx context.Context, r *Recut) (order, error) {
	history, err := e.HistoryOf(ctx, r.Sources)
	if err != nil {
		return order{}, err
	}
	r.placeJoined(history)
	o := order{Stream: r.Stream, Targets: r.Targets, Move: r.move, Bytes: r.Bytes()}
	for range r.Targets {
		o.Sessions = append(o.Sessions, uuid.NewString())
	}
	contents, err := e.contents(ctx)
	if err != nil {
		return o, err
	}
	o.KeepsHistory, err = state.Get(ctx, e.reader, func(q state.Querier) (bool, error) { return state.HasTable(ctx, q, historyTable) })
	if err != nil {
		return o, err
	}
	for _, s := range r.Sources {
		version, err := e.versionOf(ctx, s)
		if err != nil {
			return o, err
		}
		deleted, err := state.Get(ctx, e.reader, func(q state.Querier) ([]string, error) {
			return deletedLanguages(ctx, q, s.Part.Recording)
		})
		if err != nil {
			return o, err
		}
		o.Lengths = append(o.Lengths, s.Duration)
		o.Sources = append(o.Sources, recutSource{
			Video:            s.Video.UUID,
			Session:          s.Part.Recording,
			Version:          version,
			Privacy:          s.Video.Privacy,
			Name:             s.Video.Name,
			Music:            contents[s.Video.UUID].Content == stations.Music,
			DeletedLanguages: deleted,
		})
	}
	return o, nil
}

func (e *Editor) contents(ctx context.Context) (map[string]stations.Replay, error) {
	if e.Stations == nil {
		return nil, nil
	}
	return e.Stations.Replays(ctx)
}

// versionOf returns the sourceVersion that goes with the trim from which an edit was planned.
func (e *Editor) versionOf(ctx context.Context, s *Source) (string, error) {
	version, err := state.Get(ctx, e.reader, func(q state.Querier) (string, error) { return sourceVersion(ctx, q, s.Part.Recording) })
	if err != nil {
		return "", err
	}
	// Read the trim after the version. If it is still the planned one, the version goes with it.
	current, err := e.Get(ctx, s.Part.Recording)
	if err == nil && current.Section != s.Trim.Section {
		err = errCutChanged
	}
	return version, err
}

// checkReady proposes an empty command, to find out before anything is copied whether the real one
// could be committed or queued.
func (e *Editor) checkReady(ctx context.Context, o order) error {
	err := e.proposeRecut(ctx, recut{}, o.Move != nil, moveCutV2{})
	if errors.Is(err, errCutChanged) {
		return nil // the command got through, and was refused only because it is empty
	}
	return err
}

// proposeRecut proposes c. If some nodes are too old to apply it (state.ErrNotYet) and the edit only
// moves a cut, it proposes older, which is the same edit in the form of an earlier release.
func (e *Editor) proposeRecut(ctx context.Context, c state.Command, isMove bool, older moveCutV2) error {
	_, err := state.TableProposer(e.proposer, e.reader, talks.PartsTable).Propose(ctx, c)
	if isMove && errors.Is(err, state.ErrNotYet) {
		_, err = e.proposer.Propose(ctx, older)
	}
	return err
}

// sourceVersion returns a digest of a recording's trim, captions and deleted languages. It covers no
// modification times, because changes that a node has queued offline get other times when they are
// committed.
func sourceVersion(ctx context.Context, q state.Querier, session string) (string, error) {
	// Each row is a name and its content: "" for the trim, and the language for a caption.
	query := `SELECT '', coalesce((SELECT section FROM trim WHERE session = ?1), '{}')
		UNION ALL SELECT c.language, c.body FROM recording r CROSS JOIN caption c ON c.video_id = r.video_id WHERE r.session = ?1`
	deleted, err := deletedLanguages(ctx, q, session)
	if err != nil {
		return "", err
	}
	digest := sha256.New()
	for _, code := range deleted {
		fmt.Fprintln(digest, "deleted", code)
	}
	err = state.Each(ctx, q, "version of a replay", func(row state.Row) error {
		var name string
		var content []byte
		err := row.Scan(&name, &content)
		fmt.Fprintf(digest, "%q %x\n", name, sha256.Sum256(content))
		return err
	}, query+` ORDER BY 1`, session)
	return fmt.Sprintf("%.12x", digest.Sum(nil)), err
}

// deletedLanguages lists the tags of the languages that were deleted from a recording; see package replaylanguages.
func deletedLanguages(ctx context.Context, q state.Querier, session string) ([]string, error) {
	exists, err := state.HasTable(ctx, q, "deleted_language")
	if err != nil {
		return nil, err
	}
	if !exists {
		return nil, nil
	}
	return state.List(ctx, q, "deleted languages", state.ScanColumn[string],
		`SELECT code FROM deleted_language WHERE session = ? ORDER BY code`, session)
}
