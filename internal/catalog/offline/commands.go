package offline

import (
	"context"
	"errors"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/sys/effect"
)

// This file records what a command relies on when a node without quorum queues it as an entry. When
// the entry is committed, the cluster uses those records to detect conflicts with its own changes.
// There are two records, because the first releases had only the guard. It holds digests of the
// user's credentials, the stream's audience and one stream setting. The basis holds the other facts,
// such as a replay's recording, audience and trim.

// errNeedsQuorum refuses a change that cannot be queued, such as making a video more public that the
// other nodes know too.
var errNeedsQuorum = errors.Join(state.ErrUnavailable, state.ErrNoQuorum)

// rule is the declaration of a command that works offline.
type rule struct {
	effect.Offline
	subject   effect.Subject
	withdraws effect.Withdraws // whether the command can take content or access away
	newer     Newer            // the command that was proposed, if an older one is queued in its place
}

// ruleOf returns a command's rule, or false if the command needs quorum.
func ruleOf(c state.Command) (rule, bool) {
	d := effect.Of(c)
	if d.Offline == nil {
		return rule{}, false
	}
	return rule{Offline: *d.Offline, subject: d.Subject, withdraws: d.Withdraws}, true
}

// target returns the part of the command that names its video.
func (c *queued) target() effect.Target {
	r, _ := ruleOf(c.command)
	return r.Target
}

// isGuarded reports whether the cluster must refuse the command if its user or its stream has
// changed meanwhile. Sessions and trims have no guard, because their conflicts are decided by the
// basis.
func (r *rule) isGuarded() bool {
	return !r.Unguarded && r.subject != effect.Session && r.subject != effect.Trim
}

// needsStream reports whether the command works offline only on a stream, and not on a replay. That
// holds for stream settings, and for other changes to a stream unless they are declared Unguarded,
// which means that they cannot widen an audience.
func (r *rule) needsStream() bool {
	return r.subject == effect.StreamSetting || r.subject == effect.Stream && !r.Unguarded
}

// describe fills in the video that an entry's command changes, and the state that it relies on. It
// does nothing if the command names no video. It returns errNeedsQuorum if the command can be
// queued only for a stream, and the video neither is a stream nor is created by the command.
func (e *entry) describe(q state.Querier, r rule, user int64) (err error) {
	hasNoVideo := r.Target == (effect.Target{})
	if hasNoVideo {
		return nil
	}
	e.Video, err = findVideo(q, r)
	if err != nil {
		return err
	}
	e.ByID, e.Label = r.Target.ID != nil, r.Label
	g, err := readGuard(q, user, e.Video, r.Target.Setting)
	if err != nil {
		return err
	}
	isStream := g.Audience != "" // a guard records an audience only for a stream
	// An entry has no basis while the cluster runs an older release, which queues changes only to
	// streams.
	isOlderCluster := e.Basis == nil
	needsStream := r.needsStream() || isOlderCluster
	if needsStream && !isStream && !r.Creates {
		return errNeedsQuorum
	}
	if r.isGuarded() {
		e.Guard = &g
	}
	if isOlderCluster {
		return nil
	}
	// Users see a refusal only if the entry has a label. Clear the label of an automatic change
	// (user 0), unless it starts or ends a broadcast, or completes a user's edit.
	if user == 0 && r.subject != effect.Session && r.EditedSession == "" {
		e.Label = ""
	}
	return e.readBasis(q, r)
}

// findVideo returns the UUID of the video that a command changes, or "" if there is none.
func findVideo(q state.Querier, r rule) (string, error) {
	find := func(query string, arg any) (string, error) {
		return state.One(context.Background(), q, "video", nil, state.ScanColumn[string], query, arg)
	}
	switch t := r.Target; {
	case t.UUID != nil:
		return *t.UUID, nil
	case t.ID != nil:
		return find(`SELECT uuid FROM video WHERE id = ?`, *t.ID)
	case r.subject == effect.Trim:
		return find(`SELECT v.uuid FROM recording r JOIN video v ON v.id = r.video_id WHERE r.session = ?`, t.Session)
	default:
		return find(`SELECT v.uuid FROM session s JOIN video v ON v.id = s.video_id WHERE s.uuid = ?`, t.Session)
	}
}

// readBasis fills in the parts of e.Basis that describe the state before the command.
func (e *entry) readBasis(q state.Querier, r rule) error {
	ctx, b := context.Background(), e.Basis
	id, err := videoID(q, e.Video)
	if err != nil {
		return err
	}
	// A video has a provisional ID if it was created without quorum, so the cluster does not know
	// it.
	b.New, b.IDField = id >= catalog.FirstProvisionalID, r.Target.IDField
	// For a session, record the stream's epoch. A higher one later shows that a node has claimed
	// the stream since.
	if r.subject == effect.Session {
		_, b.Epoch, err = readClaim(q, e.Video)
		return err
	}
	b.Session, err = state.One(ctx, q, "recording", nil, state.ScanColumn[string],
		`SELECT session FROM recording WHERE video_id = ? ORDER BY position LIMIT 1`, id)
	if err != nil {
		return err
	}
	if b.Session == "" {
		return nil // the video has no recording
	}
	switch {
	case r.subject == effect.Trim:
		b.Trim, err = readTrim(q, b.Session)
	case r.subject == effect.Video && r.isGuarded():
		var a catalog.Audience
		a, err = catalog.ReadAudience(ctx, q, e.Video, b.Session)
		b.Audience = &a
	}
	return err
}
