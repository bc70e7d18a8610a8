package trim

import (
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// recutV2 is a recut that can be undone. It adds its sources to the history, and gives back the videos
// that earlier edits have joined.
type recutV2 struct {
	recut
	Places []place      `json:"places"` // of the sources
	Undos  []targetUndo `json:"undos"`  // of the targets
}

// targetUndo is the part of an Undo that a recutTarget cannot express.
type targetUndo struct {
	Returns *ReturnedVideo        `json:"returns,omitempty"` // its Video is the target's NewVideo
	Joined  []catalog.JoinedPlace `json:"joined,omitempty"`
	Base    *baseDescription      `json:"base,omitempty"` // of a target that keeps its recording
}

// withHistory returns an order's command in the form that can be undone.
func (c *copier) withHistory() recutV2 {
	command := recutV2{recut: c.command}
	for _, s := range c.sources {
		command.Places = append(command.Places, s.place())
	}
	for _, t := range c.order.Targets {
		undo := targetUndo{Returns: t.Undo.Returns, Joined: t.Undo.Joined}
		if !t.IsCopied() {
			undo.Base = t.Undo.Base
		}
		command.Undos = append(command.Undos, undo)
	}
	return command
}

func (recutV2) Kind() string { return "trim.recut/2" }

// Apply refuses the command for the same reasons as recut.Apply.
func (c recutV2) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable(historyTable); err != nil {
		return nil, err
	}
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
	return nil, c.replace(a, allPrivate)
}

// Restrict is like recut.Restrict.
func (c recutV2) Restrict(tx *state.Tx) error {
	if err := tx.RequireTable(historyTable); err != nil {
		return err
	}
	a, err := c.read(tx)
	if err != nil {
		return err
	}
	const allPrivate = true
	return c.replace(a, allPrivate)
}

func (c recutV2) replace(a *recutting, allPrivate bool) error {
	if err := c.storeSources(a); err != nil {
		return err
	}
	// While a board was offline, its server may have given the same video back.
	a.Targets = slices.Clone(a.Targets)
	for i := range a.Targets {
		if t := &a.Targets[i]; t.Media != nil {
			var err error
			if t.NewVideo, err = unusedUUID(a.tx, t.NewVideo, t.Media.Trim.Session); err != nil {
				return err
			}
		}
	}
	if err := a.replace(allPrivate); err != nil {
		return err
	}
	for i := range a.Targets {
		if len(a.remaining(a.Targets[i].From)) == 0 {
			continue
		}
		if err := c.Undos[i].apply(a, &a.Targets[i], allPrivate); err != nil {
			return err
		}
	}
	return nil
}

func (c recutV2) storeSources(a *recutting) error {
	for i, v := range a.videos {
		if v == nil {
			continue
		}
		part, err := readStoredPart(a.tx, v, c.Sources[i].Session, c.Places[i])
		if err != nil {
			return err
		}
		if err := part.store(a.tx, v.ID); err != nil {
			return err
		}
	}
	return nil
}

func (u targetUndo) apply(a *recutting, t *recutTarget, private bool) error {
	session := a.Sources[t.From[0]].Session
	if t.Media != nil {
		session = t.Media.Trim.Session
	}
	video, err := catalog.VideoOfRecordingTx(a.tx, session)
	if err != nil {
		return err
	}
	if u.Base != nil {
		_, err := a.tx.Exec(`UPDATE trim SET description = ?, description_start = ? WHERE session = ?`,
			u.Base.Text, int64(u.Base.Start), session)
		if err != nil {
			return err
		}
	}
	if u.Returns != nil && u.Returns.Video == video.UUID {
		// An edit publishes nothing, so the video gets only an audience that all of its media has now.
		details := u.Returns.ReplayDetails
		excludes := func(source int) bool { return catalog.Viewers{Privacy: details.Privacy}.Exceeds(a.viewers[source]) }
		if private || t.Private || slices.ContainsFunc(t.From, excludes) {
			details.Privacy = catalog.Private
		}
		if err := returnVideo(a.tx, &video, details); err != nil {
			return err
		}
	}
	for _, p := range u.Joined {
		// The cluster may know a board's replay by another UUID.
		if i := slices.IndexFunc(a.Sources, func(s recutSource) bool { return s.Video == p.Video }); i >= 0 && a.videos[i] != nil {
			p.Video = a.videos[i].UUID
		}
		if err := placeJoined(a.tx, p, &video); err != nil {
			return err
		}
	}
	return nil
}

// returnVideo gives the new video v what the joined one with its UUID had.
func returnVideo(tx *state.Tx, v *catalog.Video, details catalog.ReplayDetails) error {
	if err := followJoined(tx, v.UUID, v); err != nil {
		return err
	}
	return catalog.ReturnReplayTx(tx, v, details)
}

// placeJoined leads a joined video's link, and all that referred to it, to the video into.
func placeJoined(tx *state.Tx, p catalog.JoinedPlace, into *catalog.Video) error {
	if err := followJoined(tx, p.Video, into); err != nil {
		return err
	}
	return catalog.PlaceJoinedTx(tx, p, into.ID)
}
