package main

import (
	"context"

	"shoal/federation/activitypub"
	"shoal/federation/actors"
	"shoal/federation/follows"
	"shoal/federation/moderation"
	"shoal/federation/rest"
	"shoal/internal/catalog/remarks"
)

// quiet are follows without the instances that this one blocks: nothing is told to those.
type quiet struct {
	*follows.Follows
	moderation *moderation.Moderation
}

// Audience implements delivery.Follows.
func (q quiet) Audience(ctx context.Context) ([]follows.Receiver, error) {
	all, err := q.Follows.Audience(ctx)
	if err != nil {
		return nil, err
	}
	return q.moderation.Quiet(ctx, all)
}

// heard makes what asks of a host alone whether it is blocked.
func heard(m *moderation.Moderation) func(context.Context, string) (bool, error) {
	return func(ctx context.Context, host string) (bool, error) { return m.Muted(ctx, host) }
}

// moderator makes what moderators work with; there is an office only where there are others.
func (n *node) moderator() rest.Moderator {
	said := spoken{Remarks: remarks.New(n.cluster, n.cluster)}
	m := rest.Moderator{Moderation: moderation.New(n.cluster, n.cluster), Comments: said}
	m.Flags = &moderation.Flags{Moderation: m.Moderation, Facts: n.catalog, Comments: said}
	if n.abroad != nil {
		m.Office = n.abroad.office
	}
	return m
}

// open makes the office of moderation towards other instances, when all that it needs is there.
func (a *abroad) open(n *node, at activitypub.Addresses, known *actors.Actors, m *moderation.Moderation) {
	a.office = &moderation.Office{
		At: at, Moderation: m, Follows: a.follows, Flows: a.flows, Videos: a.intake, Shelf: n.catalog, Actors: known, Letters: a,
	}
}
