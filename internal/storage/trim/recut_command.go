package trim

import (
	"context"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
)

// A recut replaces some replays (the sources) with others (the targets), made of pieces of the same
// media. A target either keeps one source's video or gets a new one. See recut.go for the other terms.
//
// A "board" is a venue's node, which may be offline. It then applies an edit locally and queues the
// command, so the cluster may get it long after the sources have changed.

// RegisterRecuts adds the command that edits a timeline, and its tables. Register and RegisterCuts must
// be called too, and talks.RegisterDetails first.
func RegisterRecuts(reg *state.Registry) {
	catalog.RegisterJoins(reg)
	talks.RegisterParts(reg)
	reg.AddSince(state.CommandSet070, recut{})
}

// recut is the Raft command that completes a Recut. It names videos by their recordings, because the
// cluster may know a board's replay by another UUID.
type recut struct {
	Sources []recutSource `json:"sources"`
	Targets []recutTarget `json:"targets"`
	// Move has the indexes of the source that loses media and of the one that gains it, if the rules of
	// talks.CheckMove apply.
	Move *[2]int `json:"move,omitempty"`
}

type recutSource struct {
	Video   string          `json:"video"` // as the proposing node knows it
	Session string          `json:"session"`
	Version string          `json:"version"` // see sourceVersion
	Privacy catalog.Privacy `json:"privacy"`
	Name    string          `json:"name,omitempty"`
	Music   bool            `json:"music,omitempty"` // see stations.Music
	// DeletedLanguages has the tags of the languages that the copies already lack.
	DeletedLanguages []string `json:"deletedLanguages,omitempty"`
}

type recutTarget struct {
	Labels
	Keeps     int             `json:"keeps"`           // index of the source whose video it keeps, or the constant NewVideo
	From      []int           `json:"from"`            // indexes of its sources
	Joins     []int           `json:"joins,omitempty"` // indexes of the sources whose videos it replaces
	NewVideo  string          `json:"newVideo"`        // the UUID that it gets unless it keeps a video
	Placement talks.Placement `json:"placement"`

	// Media is nil if the target keeps its source's recording. Its Video and OldSession are not used.
	Media        *movedReplay          `json:"media,omitempty"`
	Replacements []catalog.Replacement `json:"replacements,omitempty"`
}

func (recut) Kind() string { return "trim.recut/1" }

// Apply refuses the command if, since the edit was planned, a source has changed or become less
// public, or a target's talk was marked Do not record.
func (c recut) Apply(tx *state.Tx) (any, error) {
	a, err := c.read(tx)
	if err != nil {
		return nil, err
	}
	isDone, err := a.isDone()
	if err != nil {
		return nil, err
	}
	if isDone {
		return nil, nil
	}
	if err := a.check(); err != nil {
		return nil, err
	}
	const allPrivate = false
	return nil, a.replace(allPrivate)
}

// Restrict implements effect.Restrictor, so it runs if Apply refuses a board's queued command. That
// board has already deleted the old recordings. The edit therefore applies to the sources that are
// left, and all its videos are private. The board recovers any other copy as a private video.
func (c recut) Restrict(tx *state.Tx) error {
	a, err := c.read(tx)
	if err != nil {
		return err
	}
	const allPrivate = true
	return a.replace(allPrivate)
}

// Videos implements effect.Multiple.
func (c recut) Videos() (all []string) {
	for _, s := range c.Sources {
		all = append(all, s.Video)
	}
	for _, t := range c.Targets {
		all = append(all, t.NewVideo)
	}
	return all
}

// recutting is a recut that is being applied. Sources describes the sources as they were when the
// edit was planned, and videos and viewers describe them as they are now, in the same order.
type recutting struct {
	recut
	tx      *state.Tx
	videos  []*catalog.Video // of the sources; nil if one is gone
	viewers []catalog.Viewers

	suspected []suspected // of the sources; set by replace
}

func (c recut) read(tx *state.Tx) (*recutting, error) {
	if err := tx.RequireTable(talks.PartsTable); err != nil {
		return nil, err
	}
	if len(c.Sources) == 0 { // Editor.checkReady sends an empty command, and expects this error
		return nil, errCutChanged
	}
	videos, viewers := make([]*catalog.Video, len(c.Sources)), make([]catalog.Viewers, len(c.Sources))
	for i, s := range c.Sources {
		v, err := catalog.VideoOfRecordingTx(tx, s.Session)
		if catalog.IgnoreNotFound(err) != nil {
			return nil, err
		}
		if err != nil {
			continue // the source is gone
		}
		a, err := catalog.ReadAudience(context.Background(), tx, v.UUID, "")
		if err != nil {
			return nil, err
		}
		videos[i], viewers[i] = &v, catalog.Viewers{Privacy: a.Privacy, Passwords: a.Passwords}
	}
	return &recutting{recut: c, tx: tx, videos: videos, viewers: viewers}, nil
}

// isDone reports whether the command was applied before. A board queues it again if the reply is
// lost. The sign is that the first new recording is already listed as the successor of an old one.
func (a *recutting) isDone() (bool, error) {
	i := slices.IndexFunc(a.Targets, func(t recutTarget) bool { return t.Media != nil })
	if i < 0 {
		return false, nil
	}
	return state.Value[bool](context.Background(), a.tx, "an earlier edit",
		`SELECT EXISTS (SELECT 1 FROM replacement WHERE session = ? AND successor = ?)`,
		a.Targets[i].Replacements[0].Session, a.Targets[i].Media.Trim.Session)
}

// check returns an error if the state no longer allows the edit; see Apply.
func (a *recutting) check() error {
	ctx := context.Background()
	if slices.Contains(a.videos, nil) {
		return errCutChanged
	}
	if a.Move != nil {
		if err := talks.CheckMove(ctx, a.tx, a.videos[a.Move[0]].UUID, a.videos[a.Move[1]].UUID); err != nil {
			return err
		}
	}
	if err := a.checkSources(ctx); err != nil {
		return err
	}
	return a.checkTargets(ctx)
}

// checkSources refuses a source that has changed, has become less public, or has another owner than
// the first source.
func (a *recutting) checkSources(ctx context.Context) error {
	for i, s := range a.Sources {
		version, err := sourceVersion(ctx, a.tx, s.Session)
		if err != nil {
			return err
		}
		v := a.videos[i]
		hasOtherOwner := v.Channel.Account.ID != a.videos[0].Channel.Account.ID
		if version != s.Version || s.Privacy.MorePublicThan(v.Privacy) || hasOtherOwner {
			return errCutChanged
		}
	}
	return nil
}

// checkTargets refuses a target whose talk was marked Do not record since the edit was planned, or that
// would undo a publication.
func (a *recutting) checkTargets(ctx context.Context) error {
	stream, err := talks.StreamOf(ctx, a.tx, a.videos[0].UUID)
	if catalog.IgnoreNotFound(err) != nil {
		return err
	}
	notToRecord, err := talks.Refused(ctx, a.tx, stream)
	if err != nil {
		return err
	}
	for _, t := range a.Targets {
		// Manual means that a person chose the talk, and Refused that it was marked already then.
		isNewlyMarked := t.Placement.Manual && !t.Refused && slices.Contains(notToRecord, t.Placement.Talk)
		if isNewlyMarked || a.undoesPublishing(&t) {
			return errCutChanged
		}
	}
	return nil
}

// undoesPublishing reports whether a target's video was published since the edit was planned, and would
// become private without anyone having been warned.
func (a *recutting) undoesPublishing(t *recutTarget) bool {
	kept := a.kept(t)
	if kept == nil || !kept.Privacy.MorePublicThan(a.Sources[t.Keeps].Privacy) {
		return false
	}
	// A video becomes private if it admits viewers whom one of its sources excludes.
	admitsMore := slices.ContainsFunc(t.From, func(i int) bool { return a.viewers[t.Keeps].Exceeds(a.viewers[i]) })
	return t.Private || admitsMore && !t.KeepAudience
}
