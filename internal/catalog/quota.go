package catalog

import (
	"context"
	"errors"
	"math"
	"time"

	"shoal/cluster/state"
)

// quotaGrace is how long a room's talks are still saved after its owner's quota has run out. That
// allows no more than a one-time stream does, whose quota is checked only once a day.
const quotaGrace = 24 * time.Hour

// Allowance is a limit in bytes, or Unlimited, and how much of it is used.
type Allowance struct{ Limit, Used int64 }

// Left returns how many more bytes fit, which is negative if the limit is exceeded.
func (a Allowance) Left() int64 {
	if a.Limit == Unlimited {
		return math.MaxInt64
	}
	return a.Limit - a.Used
}

// Quota describes a user's quotas. It does not count running recordings.
type Quota struct{ Total, Daily Allowance }

// Left returns how many more bytes both quotas allow.
func (q Quota) Left() int64 { return min(q.Total.Left(), q.Daily.Left()) }

// Quota returns a user's quotas. The daily one counts the 24 hours before now.
func (c *Catalog) Quota(ctx context.Context, user int64, now time.Time) (Quota, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (Quota, error) { return quotaOf(ctx, q, user, now) })
}

func quotaOf(ctx context.Context, q state.Querier, user int64, now time.Time) (Quota, error) {
	quota := Quota{Total: Allowance{Limit: Unlimited}, Daily: Allowance{Limit: Unlimited}}
	if user == 0 { // the instance's own account has no user, and no quota
		return quota, nil
	}
	u, err := userByID(ctx, q, user)
	if err != nil {
		return Quota{}, err
	}
	if u.Quota == Unlimited && u.DailyQuota == Unlimited {
		return quota, nil // skip the costly sum over the user's recordings
	}
	quota.Total.Limit, quota.Daily.Limit = u.Quota, u.DailyQuota
	quota.Total.Used, quota.Daily.Used, err = usedBytes(ctx, q, user, now)
	return quota, err
}

// RegisterQuotas adds the command for ResumeSaving. RegisterWithheld must be called first.
func RegisterQuotas(reg *state.Registry) {
	reg.AddSince(state.CommandSet080, resumeSaving{})
}

// ResumeSaving gives a running session that began over its owner's quota a replay after all, from its
// start, if the quota now allows that. It does nothing for any other session, or during a rolling upgrade.
func (c *Catalog) ResumeSaving(ctx context.Context, session string, now time.Time) error {
	isDue, err := state.Get(ctx, c.reader, func(q state.Querier) (bool, error) { return mayResumeSaving(ctx, q, session, now) })
	if err != nil {
		return IgnoreNotFound(err)
	}
	if !isDue {
		return nil
	}
	settings, err := c.Settings(ctx)
	if err != nil {
		return err
	}
	if !settings.Replays.Allowed {
		return nil
	}
	_, err = c.proposer.Propose(ctx, resumeSaving{Session: session})
	if errors.Is(err, state.ErrNotYet) {
		return nil
	}
	return err
}

func mayResumeSaving(ctx context.Context, q state.Querier, session string, now time.Time) (bool, error) {
	s, err := sessionBy(ctx, q, `s.uuid = ?`, session)
	if err != nil {
		return false, err
	}
	if !s.IsOverQuota() || !s.End.IsZero() {
		return false, nil
	}
	stream, err := videoByUUID(ctx, q, s.Video)
	if err != nil {
		return false, err
	}
	owner := stream.Channel.Account.UserID
	quota, err := quotaOf(ctx, q, owner, now)
	if err != nil {
		return false, err
	}
	if quota.Left() > 0 {
		return true, nil
	}
	isInRoom, err := hasTalkSession(ctx, q, session)
	if err != nil {
		return false, err
	}
	if !isInRoom {
		return false, nil
	}
	// Both sums of this quota include the recordings made since, which are those of quota.Daily.
	earlier, err := quotaOf(ctx, q, owner, now.Add(-quotaGrace))
	earlier.Total.Used -= quota.Daily.Used
	earlier.Daily.Used -= quota.Daily.Used
	return earlier.Left() > 0, err
}

// hasTalkSession reports whether a session is recorded with a program; see package talks.
func hasTalkSession(ctx context.Context, q state.Querier, session string) (bool, error) {
	migrated, err := state.HasTable(ctx, q, "talk_session")
	if err != nil {
		return false, err
	}
	if !migrated {
		return false, nil
	}
	return state.Value[bool](ctx, q, "talk of a session", `SELECT EXISTS (SELECT 1 FROM talk_session WHERE session = ?)`, session)
}

// resumeSaving is the Raft command behind ResumeSaving. It also applies to a session that has ended,
// because the cluster may have ended it while its node was cut off.
type resumeSaving struct {
	Session string `json:"session"`
}

func (resumeSaving) Kind() string { return "catalog.session.resume-saving/1" }

func (r resumeSaving) Apply(tx *state.Tx) (any, error) {
	rows, err := tx.Exec(`UPDATE session SET save_replay = 1, error = '' WHERE uuid = ? AND error = ?`, r.Session, storedQuotaError)
	if err != nil {
		return nil, err
	}
	if rows == 0 {
		return nil, nil
	}
	isInRoom, err := hasTalkSession(context.Background(), tx, r.Session)
	if err != nil {
		return nil, err
	}
	if !isInRoom {
		return nil, nil
	}
	if _, err := tx.Exec(`UPDATE talk_session SET saves = 1 WHERE session = ?`, r.Session); err != nil {
		return nil, err
	}
	// Assigning the mark runs the trigger that turns saving off again for a refused talk. A withheld
	// session has media of other talks, and stays saved.
	_, err = tx.Exec(`UPDATE talk_session SET mark = mark WHERE session = ? AND session NOT IN withheld_session`, r.Session)
	return nil, err
}
