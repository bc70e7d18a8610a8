package offline

import (
	"cmp"
	"context"
	"errors"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/sys/effect"
)

// A node without quorum queues its commands as entries. This file applies them to the cluster's
// state when the node returns. Each entry records the state that it relied on: its guard covers the
// user and the stream, and its basis covers the replay. The basis also has the entry's limits, which
// are the audiences (see catalog.Audience) that the command chose on the node. A command that the
// cluster refuses still "withdraws": whatever it has hidden or deleted stays that way.
//
// A session step is a command that begins a session, ends one, or does both (a rollover).

var errTakenOver = &state.Refusal{Code: "constraint", Text: "The broadcast has continued on another server."}

// merge applies a node's entries to a state that the cluster may have changed. In a conflict, the
// deletion or the narrower audience wins, and otherwise the cluster. It is part of a Raft command.
type merge struct {
	tx   *state.Tx
	node string

	begun     map[string]*begunSession
	contested map[string]bool // videos that have had a conflict
}

// begunSession is a session that an entry has begun. If the cluster has widened its audience,
// protectRunning handles it.
type begunSession struct {
	widened bool              // the cluster's settings give it a wider audience than the node's did
	stream  *catalog.Audience // the stream's audience on the node, if the cluster has widened that
}

// apply returns the result of an entry's command. The state may have changed even after a refusal.
func (m *merge) apply(e entry) (value any, err error) {
	// An entry from an older release has no basis, so only its guard is checked.
	if e.Basis == nil {
		return m.run(e.queued)
	}
	if step, ok := e.command.(catalog.SessionStep); ok {
		value, err = m.applySessionStep(e, step)
	} else {
		value, err = m.applyChange(e)
	}
	refusal := err
	if refusal != nil && !state.IsRefusal(refusal) {
		return nil, refusal
	}
	conflict := refusal != nil
	if conflict {
		// If the node will recover the refused entry's media as a private video, save that video's
		// title. This may replace the refusal with one that tells the user so.
		if refusal, err = m.keepUnknown(e, refusal); err != nil {
			return nil, err
		}
	}
	// The limits apply even if the command was refused.
	wasWider, err := m.enforceLimits(e.Basis.Limits)
	if err != nil {
		return nil, err
	}
	m.contested[e.Video] = m.contested[e.Video] || conflict || wasWider
	return value, refusal
}

// enforceLimits narrows the cluster's audiences to those that a command chose on its node. It reports
// whether that has changed anything, which means that the cluster had a wider audience.
func (m *merge) enforceLimits(limits []catalog.Audience) (wasWider bool, err error) {
	for _, limit := range limits {
		changed, err := limit.Enforce(m.tx)
		if err != nil {
			return false, err
		}
		if !changed {
			continue
		}
		wasWider = true
		if s := m.begun[limit.Session]; s != nil {
			s.widened = true
		}
	}
	return wasWider, nil
}

// run checks a command's guard and applies it.
func (m *merge) run(c queued) (any, error) {
	// The numeric ID of the command's video may have been provisional, so look it up again.
	if field := c.target().ID; c.ByID && field != nil {
		id, err := videoID(m.tx, c.Video)
		if err != nil {
			return nil, err
		}
		*field = id
	}
	if g := c.Guard; g != nil {
		current, err := readGuard(m.tx, g.By.User, c.Video, g.Setting)
		if err != nil {
			return nil, err
		}
		if current != *g {
			return nil, errConflict
		}
		if err := g.checkCrew(m.tx, c.Video); err != nil {
			return nil, err
		}
	}
	return c.command.Apply(m.tx)
}

// applyChange applies anything but a session step.
func (m *merge) applyChange(e entry) (value any, err error) {
	err = m.checkBasis(&e)
	if err == nil {
		value, err = m.runInTime(e)
	}
	if !state.IsRefusal(err) {
		return value, err
	}
	// The command was refused. Apply whatever it withdraws anyway, and then report the refusal.
	restrictErr := m.restrict(e)
	if state.IsRefusal(restrictErr) {
		return nil, err // the video is gone
	}
	return nil, cmp.Or(restrictErr, err)
}

// restrict applies what a refused entry withdraws, apart from its limits. If the command changes
// several videos, it also marks them all as contested.
func (m *merge) restrict(e entry) error {
	if c, ok := e.command.(effect.Multiple); ok {
		for _, video := range c.Videos() {
			m.contested[video] = true
		}
	}
	if r, ok := e.command.(effect.Restrictor); ok {
		if err := r.Restrict(m.tx); err != nil {
			return err
		}
	}
	if e.Guard != nil && e.Guard.Setting == CalendarSetting {
		return m.restrictCalendar(e)
	}
	if e.Basis.Trim == "" { // the command is not a trim
		return nil
	}
	// The trim was refused, so the replay still has the part that the user cut away. Make it
	// private. Download and SaveReplay are upper limits, so true leaves those settings as they are.
	_, err := catalog.Audience{
		Video:         e.Video,
		Session:       e.Basis.Session,
		Privacy:       catalog.Private,
		Download:      true,
		SaveReplay:    true,
		ReplayPrivacy: catalog.Private,
	}.Enforce(m.tx)
	return err
}

// runInTime is like run, but keeps a command from missing its deadline by having waited in the
// queue. If the command met the deadline on the node (Basis.InTime), it is applied with the
// transaction's time set to the end of the stream's last broadcast.
func (m *merge) runInTime(e entry) (any, error) {
	if e.Basis.InTime {
		end, err := state.Value[int64](context.Background(), m.tx, "end of the last broadcast",
			`SELECT coalesce(max(end_at), 0) FROM session WHERE video_id = (SELECT id FROM video WHERE uuid = ?)`, e.Video)
		if err != nil {
			return nil, err
		}
		// The deferred call restores the transaction's time.
		defer m.tx.SetNow(m.tx.Now())
		m.tx.SetNow(state.Time(end))
	}
	return m.run(e.queued)
}

// checkBasis returns a refusal if the cluster has changed what an entry relies on. It also points the
// entry to the cluster's version of its replay.
func (m *merge) checkBasis(e *entry) error {
	b := e.Basis
	// After an earlier conflict about this video, no entry may make it more public.
	if b.Widens && m.contested[e.Video] {
		return errConflict
	}
	if b.Session == "" {
		return nil
	}
	current, err := catalog.ReadAudience(context.Background(), m.tx, e.Video, b.Session)
	switch {
	case err != nil:
		return err
	case current.Video == "":
		return catalog.ErrNotFound
	case b.Audience != nil && !current.Equal(*b.Audience):
		return errConflict
	}
	if b.Trim != "" { // only a command that trims records the trim
		trim, err := readTrim(m.tx, b.Session)
		if err != nil {
			return err
		}
		// The cluster's trim must be the one from before the command, or the one from after it, if
		// the command has already been applied.
		if trim != b.Trim && trim != b.Trimmed {
			return errConflict
		}
	}
	e.Video = current.Video
	if uuid := e.target().UUID; uuid != nil {
		*uuid = current.Video
	}
	return nil
}

// applySessionStep applies a session step, unless another node has taken over the broadcast. If the
// step begins a session, it notes that session after a success, and protects its media after a
// refusal.
func (m *merge) applySessionStep(e entry, step catalog.SessionStep) (value any, err error) {
	ended, begun := step.Sessions()
	err = m.checkNotTakenOver(e, ended)
	if err == nil {
		value, err = catalog.ApplyLate(m.tx, step, e.Basis.Shift)
	}
	switch {
	case begun == "":
	case err == nil:
		err = m.noteBegun(e, begun)
	case state.IsRefusal(err):
		err = cmp.Or(m.protectUnknown(e, ended, begun), err)
	}
	return value, err
}

// noteBegun records that an entry has begun a session, and whether the stream is more public in the
// cluster than it was on the node.
func (m *merge) noteBegun(e entry, session string) error {
	s := new(begunSession)
	m.begun[session] = s
	chosen := e.Basis.Stream
	if chosen == nil {
		return nil
	}
	current, err := catalog.ReadAudience(context.Background(), m.tx, e.Video, "")
	if current.Privacy.MorePublicThan(chosen.Privacy) {
		s.widened, s.stream = true, chosen
	}
	return err
}

// checkNotTakenOver returns errTakenOver if another node has claimed a session's stream and kept the
// session open.
func (m *merge) checkNotTakenOver(e entry, session string) error {
	// Nothing can have been taken over if the entry ends no session, or one that this merge has
	// begun.
	if session == "" || m.begun[session] != nil {
		return nil
	}
	node, epoch, err := readClaim(m.tx, e.Video)
	if err != nil {
		return err
	}
	// Only a claim by another node counts, and only if it is newer than the claim that the entry
	// saw.
	if node == "" || node == m.node || epoch <= e.Basis.Epoch {
		return nil
	}
	open, err := state.Value[bool](context.Background(), m.tx, "open session",
		`SELECT EXISTS (SELECT 1 FROM session WHERE uuid = ? AND end_at = 0)`, session)
	if open {
		return errTakenOver
	}
	return err
}

// protectUnknown handles a session whose start the cluster has refused, so that the catalog does
// not know it. The node later recovers its media as a private video. After a rollover, the node
// merges the media into the previous session instead, whose replay must therefore become private.
// The media is discarded only in the first case below.
// An id of 0 below means that the stream does not exist in the cluster.
func (m *merge) protectUnknown(e entry, previous, session string) error {
	id, err := videoID(m.tx, e.Video)
	switch {
	case err != nil:
		return err
	// The cluster knew the stream (it is not New) and has deleted it, and the entry does not ask to
	// keep the media. Only a board that runs Shoal 0.5.0 leaves KeepMedia unset.
	case id == 0 && !e.Basis.New && !e.Basis.KeepMedia:
		return catalog.DiscardSessionTx(m.tx, session)
	case previous == "":
		return nil
	// The previous session has no replay to join, so have the later media recovered on its own.
	case id == 0:
		return catalog.UntrackSessionTx(m.tx, previous)
	}
	err = catalog.WithdrawReplayTx(m.tx, previous)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil
	}
	return err
}

// protectRunning keeps viewers from rewinding into the running sessions to which the cluster's settings
// give a wider audience. A permanent stream continues in a new session. A one-time stream would end
// with its session, so it keeps the node's audience.
func (m *merge) protectRunning(running []string) error {
	for _, session := range running {
		s := m.begun[session]
		if s == nil || !s.widened {
			continue
		}
		// This ends only a permanent stream's session. The node that has the media begins the next one.
		isPermanent, err := catalog.EndWithoutMediaTx(m.tx, session)
		if err == nil && !isPermanent && s.stream != nil {
			_, err = s.stream.Enforce(m.tx)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
