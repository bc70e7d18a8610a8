package offline

import (
	"context"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/sys/effect"
)

// An audience says who can get the media of a video or of a session. A node without quorum queues
// each command as an entry, and records the audiences that the command has changed or created.
// These are the entry's limits, stored in entry.Basis. When the queue is committed, the cluster
// narrows its own audiences to the limits, even if it refuses the command.
//
// This file finds the limits by comparing the audiences before and after the command.

// snapshot is the state of an entry's video before its command.
type snapshot struct {
	owner     int64
	audiences []catalog.Audience
}

func readOwner(q state.Querier, video string) (int64, error) {
	return state.One(context.Background(), q, "owner", nil, state.ScanColumn[int64], `SELECT account_id FROM video WHERE uuid = ?`, video)
}

// takeSnapshot reads the audiences that an entry's command can change.
func (e *entry) takeSnapshot(q state.Querier, r rule) (s snapshot, err error) {
	s.owner, err = readOwner(q, e.Video)
	if err != nil {
		return s, err
	}
	// An owner of 0 means that the video does not exist yet. An entry without a basis has no limits.
	if s.owner == 0 || e.Basis == nil {
		return s, nil
	}
	s.audiences, err = sessionAudiences(q, e.Video)
	if err != nil {
		return s, err
	}
	if r.subject == effect.Session {
		return s, nil
	}
	// Add the audience of the video itself. If the video is a replay, that replaces its session's.
	own, err := catalog.ReadAudience(context.Background(), q, e.Video, e.Basis.Session)
	s.audiences = slices.DeleteFunc(s.audiences, func(a catalog.Audience) bool { return a.Session == own.Session })
	s.audiences = append(s.audiences, own)
	return s, err
}

// sessionAudiences returns the audiences of a stream's last two sessions. No command changes others.
func sessionAudiences(q state.Querier, stream string) (all []catalog.Audience, err error) {
	ctx := context.Background()
	sessions, err := state.List(ctx, q, "sessions", state.ScanColumn[string],
		`SELECT uuid FROM session WHERE video_id = (SELECT id FROM video WHERE uuid = ?) ORDER BY id DESC LIMIT 2`, stream)
	if err != nil {
		return nil, err
	}
	for _, session := range sessions {
		a, err := catalog.ReadAudience(ctx, q, "", session)
		if err != nil {
			return nil, err
		}
		all = append(all, a)
	}
	return all, nil
}

// recordLimits compares the state after an entry's command with the snapshot, and records the
// limits in e.Basis. It also records there whether the command has met a deadline or widened an
// audience, the stream's audience if it begins a session, and the new trim. It reports whether a
// user has changed an audience or a trim, and returns errNeedsQuorum for a change that must not be
// queued.
func (e *entry) recordLimits(q state.Querier, r rule, before snapshot) (changed bool, err error) {
	if e.Basis == nil {
		return false, checkAudienceUnchanged(q, e.queued)
	}
	// The command has succeeded on this node, so it has met its deadline if it has one.
	e.Basis.InTime = r.HasDeadline
	owner, err := readOwner(q, e.Video)
	if err != nil {
		return false, err
	}
	// Without quorum, only a video that the cluster does not know may move to another account.
	hasMoved := owner != before.owner && owner != 0 && before.owner != 0 // 0 if the video does not exist
	if hasMoved && !e.Basis.New {
		return false, errNeedsQuorum
	}
	ended, begun := e.sessions()
	changed, err = e.limitExistingAudiences(q, r, before.audiences, ended)
	if err != nil {
		return false, err
	}
	// Without quorum, only a video that the cluster does not know may become more public.
	if e.Basis.Widens && !e.Basis.New && !r.MayWiden {
		return false, errNeedsQuorum
	}
	if begun != "" {
		return false, e.limitBegunSession(q, begun)
	}
	if r.subject == effect.Trim {
		e.Basis.Trimmed, err = readTrim(q, e.Basis.Session)
		return true, err
	}
	return changed, nil
}

// limitExistingAudiences records a limit for each audience that the command has changed, and sets
// e.Basis.Widens. The argument ended is the session that the command ends, or "". It reports whether
// it has recorded a limit for a command that is not about a session.
func (e *entry) limitExistingAudiences(q state.Querier, r rule, before []catalog.Audience, ended string) (changed bool, err error) {
	for _, old := range before {
		a, err := readLimit(q, old)
		if err != nil {
			return false, err
		}
		// A session that the command ends gets a limit even if its audience is unchanged, so that
		// the cluster cannot give its replay a wider one.
		hasEnded := ended != "" && a.Session == ended
		if a.Equal(old) && !hasEnded {
			continue
		}
		e.Basis.Limits = append(e.Basis.Limits, a)
		if r.subject != effect.Session {
			e.Basis.Widens = e.Basis.Widens || a.WiderThan(old)
			changed = true
		}
	}
	return changed, nil
}

// limitBegunSession records the audiences of a session that the command begins, and of its stream.
func (e *entry) limitBegunSession(q state.Querier, session string) error {
	a, err := catalog.ReadAudience(context.Background(), q, "", session)
	if err != nil {
		return err
	}
	e.Basis.Limits = append(e.Basis.Limits, a)
	stream, err := catalog.ReadAudience(context.Background(), q, e.Video, "")
	e.Basis.Stream = &stream
	return err
}

// readLimit returns what an audience has become. If a stream was deleted while one of its
// broadcasts awaited a replay (spared_session), the limit for that broadcast is Private instead of
// Deleted. The cluster may have created the replay meanwhile, and must only hide it.
func readLimit(q state.Querier, old catalog.Audience) (catalog.Audience, error) {
	ctx := context.Background()
	a, err := catalog.ReadAudience(ctx, q, old.Video, old.Session)
	if err != nil {
		return a, err
	}
	// Only a deleted session that has no replay video can be in spared_session.
	if !a.Deleted || a.Video != "" {
		return a, nil
	}
	exists, err := state.HasTable(ctx, q, "spared_session")
	if err != nil {
		return a, err
	}
	if !exists {
		return a, nil
	}
	isSpared, err := state.Value[bool](ctx, q, "a spared session", `SELECT ? IN spared_session`, a.Session)
	if isSpared {
		a = catalog.Audience{Session: a.Session, Privacy: catalog.Private, SaveReplay: true, ReplayPrivacy: catalog.Private}
	}
	return a, err
}

// excludesAnyViewer reports whether the command has taken media from any viewer. recordLimits must
// have been called.
func (e *entry) excludesAnyViewer(r rule, before snapshot) bool {
	if r.subject == effect.Trim {
		return true
	}
	for _, limit := range e.Basis.Limits {
		for _, old := range before.audiences {
			isSame := old.Video == limit.Video && old.Session == limit.Session
			// A limit differs from the old audience. If it is not wider, as after a replaced
			// password, it must exclude someone.
			excludesViewers := old.WiderThan(limit) || !limit.WiderThan(old)
			if isSame && excludesViewers || limit.Deleted {
				return true
			}
		}
	}
	return false
}

// checkAudienceUnchanged returns errNeedsQuorum if a command has changed the audience of a stream
// that the cluster knows. It replaces the limits while some nodes run a release that cannot enforce
// them. c.Guard holds a digest of the audience before the command, and is nil if the command cannot
// widen an audience. Such a command passes, as does a stream with a provisional ID, which exists
// only on this node.
func checkAudienceUnchanged(q state.Querier, c queued) error {
	if c.Guard == nil {
		return nil
	}
	id, err := videoID(q, c.Video)
	if err != nil {
		return err
	}
	if id >= catalog.FirstProvisionalID {
		return nil
	}
	after, err := readGuard(q, 0, c.Video, "") // only the audience matters, so no user or setting
	if err == nil && c.Guard.Audience != "" && after.Audience != c.Guard.Audience {
		err = errNeedsQuorum
	}
	return err
}
