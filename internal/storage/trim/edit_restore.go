package trim

import (
	"context"
	"crypto/sha256"
	"slices"

	"github.com/google/uuid"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/sys/effect"
)

// RegisterRestoredEdits adds the command that repeats edits after a restore. RegisterRecuts and
// catalog.RegisterDeletions must be called too.
func RegisterRestoredEdits(reg *state.Registry) { reg.AddSince(state.CommandSet080, restoreEdits{}) }

// restoreEdits is the outcome of some connected edits, and the command that gives it to an older state.
// An edit deletes the recordings that a backup's videos use, so those could not be played otherwise.
// All videos that it changes or creates are private.
type restoreEdits struct {
	Replacements []catalog.Replacement `json:"replacements"`
	Parts        []editedPart          `json:"parts"` // those that still exist
}

// editedPart is a replay whose recording an edit has created.
type editedPart struct {
	Media       movedReplay     `json:"media"` // without OldSession
	Name        string          `json:"name"`
	Description string          `json:"description"`
	Room        string          `json:"room"`
	Placement   talks.Placement `json:"placement"`
	Joined      []string        `json:"joined"` // the videos that it has replaced

	Places  []catalog.JoinedPlace `json:"places,omitempty"`  // of those videos
	History []storedPart          `json:"history,omitempty"` // the oldest first
}

func (p *editedPart) session() string { return p.Media.Trim.Session }

func (restoreEdits) Kind() string { return "trim.edits.restore/1" }

func (*restoreEdits) Declare() effect.Declaration { return effect.Online(effect.Trim, effect.Always) }

// Apply carries out one recut that leads from the recordings which this state has to the parts.
func (c restoreEdits) Apply(tx *state.Tx) (any, error) {
	var edit recut
	var moves []catalog.Replacement
	for _, r := range c.Replacements {
		if edit.sourceIndex(r.Session) >= 0 {
			continue
		}
		_, err := catalog.VideoOfRecordingTx(tx, r.Session)
		if catalog.IgnoreNotFound(err) != nil {
			return nil, err
		}
		if err == nil {
			edit.Sources = append(edit.Sources, recutSource{Session: r.Session})
			moves = append(moves, c.follow(r.Session)...)
		}
	}
	if len(edit.Sources) == 0 {
		return nil, nil
	}
	a, err := edit.read(tx)
	if err != nil {
		return nil, err
	}
	// Like a recut, record where the media is before the sources go. This includes the parts that were
	// deleted, so that a source's files, if they exist, give those back as recovered recordings.
	for _, r := range moves {
		if err := catalog.AddReplacement(tx, r); err != nil {
			return nil, err
		}
	}
	for i := range c.Parts {
		if err := a.addTarget(&c.Parts[i], moves); err != nil {
			return nil, err
		}
	}
	const allPrivate = true
	if err := a.replace(allPrivate); err != nil {
		return nil, err
	}
	for _, source := range a.Sources {
		if err := c.removeSource(a, source.Session); err != nil {
			return nil, err
		}
	}
	for i := range c.Parts {
		if err := c.Parts[i].restoreHistory(tx); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// restoreHistory lets later edits undo those that led to the part.
func (p *editedPart) restoreHistory(tx *state.Tx) error {
	migrated, err := state.HasTable(context.Background(), tx, historyTable)
	if !migrated {
		return err
	}
	video, err := catalog.VideoOfRecordingTx(tx, p.session())
	if err != nil {
		return catalog.IgnoreNotFound(err)
	}
	wasJoined, err := state.Value[bool](context.Background(), tx, "a joined video",
		`SELECT ? IN (SELECT uuid FROM joined_video)`, video.UUID)
	if err != nil {
		return err
	}
	if wasJoined {
		if err := returnVideo(tx, &video, video.ReplayDetails()); err != nil {
			return err
		}
	}
	for _, place := range p.Places {
		if err := placeJoined(tx, place, &video); err != nil {
			return err
		}
	}
	for _, part := range p.History {
		if err := part.store(tx, video.ID); err != nil {
			return err
		}
	}
	return nil
}

func (c recut) sourceIndex(session string) int {
	return slices.IndexFunc(c.Sources, func(s recutSource) bool { return s.Session == session })
}

// follow returns where the media of a recording is after all edits.
func (c restoreEdits) follow(session string) (moves []catalog.Replacement) {
	pending := []catalog.Replacement{{Session: session, Successor: session, To: catalog.NoEndSegment}}
	// No chain of edits is longer than their list, unless that is damaged and has a cycle.
	for range len(c.Replacements) + 1 {
		var next []catalog.Replacement
		for _, move := range pending {
			isReplaced := false
			for _, r := range c.Replacements {
				if r.Session == move.Successor {
					isReplaced = true
					r.Session, r.From, r.To = session, max(r.From, move.From), min(r.To, move.To)
					next = addRange(next, r)
				}
			}
			if !isReplaced {
				moves = addRange(moves, move)
			}
		}
		pending = next
	}
	return moves
}

// addRange adds r to a list that has one range for each successor. Pieces that were split and joined
// again are neighbors, so one range covers them.
func addRange(all []catalog.Replacement, r catalog.Replacement) []catalog.Replacement {
	if r.From >= r.To {
		return all
	}
	i := slices.IndexFunc(all, func(other catalog.Replacement) bool { return other.Successor == r.Successor })
	if i < 0 {
		return append(all, r)
	}
	all[i].From, all[i].To = min(all[i].From, r.From), max(all[i].To, r.To)
	return all
}

// addTarget adds a part to the recut, unless it has no media of the sources, or the state already knows
// its recording. That may have been recovered before the edit was found.
func (a *recutting) addTarget(p *editedPart, moves []catalog.Replacement) error {
	t := recutTarget{
		Labels:    Labels{Name: &p.Name, Description: &p.Description, Room: &p.Room},
		Keeps:     NewVideo,
		NewVideo:  p.Media.Video,
		Placement: p.Placement,
		Media:     &p.Media,
	}
	for _, r := range moves {
		if r.Successor != p.session() {
			continue
		}
		source := a.sourceIndex(r.Session)
		t.From = append(t.From, source)
		if a.videos[source].UUID == p.Media.Video {
			t.Keeps = source
		}
	}
	isKnown, err := state.Value[bool](context.Background(), a.tx, "a part",
		`SELECT ?1 IN (SELECT session FROM recording) OR ?1 IN deleted_recording`, p.session())
	if err != nil {
		return err
	}
	// The UUID may be that of a stream which became this replay after the backup.
	if t.NewVideo, err = unusedUUID(a.tx, t.NewVideo, p.session()); err != nil {
		return err
	}
	if !isKnown && len(t.From) > 0 {
		a.Targets = append(a.Targets, t)
	}
	return nil
}

// removeSource removes the video of a replaced recording, unless a part has kept it.
func (c restoreEdits) removeSource(a *recutting, session string) error {
	ctx := context.Background()
	v, err := catalog.VideoOfRecordingTx(a.tx, session)
	if err != nil {
		return catalog.IgnoreNotFound(err)
	}
	for _, p := range c.Parts {
		if p.Media.Video != v.UUID && !slices.Contains(p.Joined, v.UUID) {
			continue
		}
		exists, err := state.Value[bool](ctx, a.tx, "a part", `SELECT ? IN (SELECT session FROM recording)`, p.session())
		if err != nil {
			return err
		}
		if exists {
			return a.joinVideo(&v, p.session())
		}
	}
	// The video was deleted, perhaps only for space. If a person did that, its published copies say so.
	return catalog.FreeReplayTx(a.tx, v.UUID)
}

// unusedUUID returns wanted, or a UUID that is derived from a recording's session if a video has that one.
func unusedUUID(tx *state.Tx, wanted, session string) (string, error) {
	isTaken, err := state.Value[bool](context.Background(), tx, "a video", `SELECT ? IN (SELECT uuid FROM video)`, wanted)
	if !isTaken {
		return wanted, err
	}
	const version = 4
	return uuid.NewHash(sha256.New(), uuid.NameSpaceURL, []byte("shoal:part:"+session), version).String(), nil
}
