package grants

import (
	"context"
	"fmt"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/sys/effect/loss"
)

// Inventory lists the grants that end when a person is demoted or deleted. A block ends them too, but must never
// wait for a confirmation, so the list does not depend on it.
func (r *Registry) Inventory() loss.Inventory {
	return loss.Inventory{
		Inputs: func(ctx context.Context, q state.Querier) (string, error) {
			return state.Value[string](ctx, q, "the users", `SELECT (SELECT count(*) FROM user) || ' ' ||
				(SELECT coalesce(group_concat(id ORDER BY id), '') FROM user WHERE role = ?)`, catalog.Admin)
		},
		List: r.listDependent,
	}
}

// listDependent lists each grant once for every departure that would end it.
func (r *Registry) listDependent(ctx context.Context, q state.Querier, changes state.ChangedRows) (items []loss.Item, err error) {
	affected := slices.Concat(changes.Deleted["user"], changes.Updated["user"])
	if len(affected) == 0 {
		return nil, nil
	}
	events, err := possibleDepartures(ctx, catalog.New(nil, state.ReaderOf(q)), affected)
	if err != nil {
		return nil, err
	}
	if len(events) == 0 {
		return nil, nil
	}
	all, err := list(ctx, newView(q), r.Kinds)
	if err != nil {
		return nil, err
	}
	for _, e := range events {
		for _, g := range all {
			if g.works() && e.concerns(g) && e.verdictFor(e.Users[0], e.action(g.Kind), g) >= Suspended {
				items = append(items, g.item(e))
			}
		}
	}
	return items, nil
}

// possibleDepartures returns the events that Depart would run if the users lost their role and their crews.
func possibleDepartures(ctx context.Context, c *catalog.Catalog, users []int64) (events []Event, err error) {
	for _, id := range users {
		user, err := c.User(ctx, id)
		if catalog.IgnoreNotFound(err) != nil {
			return nil, err
		}
		if err != nil {
			continue // the user has been deleted
		}
		memberships, err := c.Memberships(ctx, id)
		if err != nil {
			return nil, err
		}
		for _, m := range memberships {
			if m.Accepted {
				events = append(events, Event{Type: CrewLeft, Users: []catalog.User{user}, Channel: m.ChannelID})
			}
		}
		if user.Role == catalog.Admin {
			user.Role = catalog.RegularUser
			events = append(events, Event{Type: AdminLeft, Users: []catalog.User{user}})
		}
	}
	return events, nil
}

// item describes a grant that the event would end.
func (g Grant) item(e Event) loss.Item {
	name := g.Title + g.Label
	if g.Title != "" && g.Label != "" {
		name = g.Title + " (" + g.Label + ")"
	}
	return loss.Item{
		Kind:    loss.Grant,
		ID:      g.ID,
		Type:    g.Kind.Name,
		Name:    name,
		Parent:  string(g.Stream),
		Basis:   fmt.Sprint(e.Type, e.Users[0].ID, e.Channel),
		Owner:   g.Owner,
		Channel: g.Channel,
	}
}
