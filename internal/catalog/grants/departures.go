package grants

import (
	"cmp"
	"context"

	"shoal/internal/catalog"
)

// LeaveCrews runs CrewLeft for the channels whose crews a user has joined, out of some memberships.
func (r *Registry) LeaveCrews(ctx context.Context, user catalog.User, memberships ...catalog.CrewMember) (total Outcome, err error) {
	for _, m := range memberships {
		if !m.Accepted {
			continue
		}
		outcome, runErr := r.Run(ctx, Event{Type: CrewLeft, Users: []catalog.User{user}, Channel: m.ChannelID})
		total.Add(outcome)
		err = cmp.Or(err, runErr)
	}
	return total, err
}

// Depart runs the events for a user who is blocked, deleted or given a lower role. The user is as after
// that change, and counts as blocked if deleted.
func (r *Registry) Depart(
	ctx context.Context,
	user catalog.User,
	former catalog.Role,
	memberships []catalog.CrewMember,
) (total Outcome, err error) {
	if user.Blocked {
		total, err = r.LeaveCrews(ctx, user, memberships...)
	}
	// This runs for other roles too, because an earlier attempt may have failed after changing the role.
	event := Event{Type: AdminLeft}
	if former == catalog.Admin {
		event.Users = []catalog.User{user}
	}
	outcome, runErr := r.Run(ctx, event)
	total.Add(outcome)
	return total, cmp.Or(err, runErr)
}

// Around calls revoke before and after a change that takes access away. If the first call fails, the
// request can be repeated. The second covers what was read or entered in between.
func Around(revoke func() (Outcome, error), change func() error) (Outcome, error) {
	total, err := revoke()
	if err != nil {
		return total, err
	}
	if err := change(); err != nil {
		return total, err
	}
	outcome, err := revoke()
	total.Add(outcome)
	return total, err
}
