package grants

import (
	"cmp"
	"context"

	"shoal/internal/catalog"
)

// LeaveCrews handles the grants, such as links and keys, of a user who leaves the crews of some
// channels. It runs the event CrewLeft for each accepted membership, and each kind of grant
// declares what that event does to it. It continues after an error, and returns the first.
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

// Depart runs the events for a user who is blocked, deleted or given a lower role. The user
// argument has the values after that change, with Blocked set for a deleted user. former is the
// earlier role.
func (r *Registry) Depart(
	ctx context.Context,
	user catalog.User,
	former catalog.Role,
	memberships []catalog.CrewMember,
) (total Outcome, err error) {
	if user.Blocked {
		total, err = r.LeaveCrews(ctx, user, memberships...)
	}
	// AdminLeft runs even if the former role was not administrator, because this call may be a
	// retry. The first attempt may have changed the role and then failed to end the grants. An
	// AdminLeft event without Users ends such leftover grants.
	event := Event{Type: AdminLeft}
	if former == catalog.Admin {
		event.Users = []catalog.User{user}
	}
	outcome, runErr := r.Run(ctx, event)
	total.Add(outcome)
	return total, cmp.Or(err, runErr)
}

// Around calls revoke before and after a change that takes access away. If the first call fails,
// the change has not been made, so the request can be repeated. The second call covers the secrets
// that the person has read or entered between the first call and the change.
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
