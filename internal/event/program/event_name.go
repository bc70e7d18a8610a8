package program

import (
	"context"
	"errors"
	"strings"

	"shoal/cluster/state"
	"shoal/internal/sys/recurrence"
)

// period returns the time from the first to the last talk that a change saves. It is zero without talks.
func (c eventChange) period() (p recurrence.Period) {
	for _, room := range c.rooms {
		for _, talk := range room.Talks {
			if p.Start.IsZero() || talk.Start.Before(p.Start) {
				p.Start = talk.Start
			}
			if talk.Start.After(p.End) {
				p.End = talk.Start
			}
		}
	}
	return p
}

// storedEventName returns the name that an import's event already has. It returns nil until all nodes
// are upgraded to a release that stores event names.
func (r *Routes) storedEventName(ctx context.Context, channel int64, c eventChange) (*string, error) {
	name, err := r.o.Names.OfPeriod(ctx, channel, c.period())
	if errors.Is(err, state.ErrNotYet) {
		return nil, nil
	}
	return &name, err
}

// saveEventName names the event of an import that has been saved. It does nothing if name is nil.
func (r *Routes) saveEventName(ctx context.Context, channel int64, c eventChange, name *string) error {
	if name == nil {
		return nil
	}
	var rooms []string
	for _, room := range c.rooms {
		rooms = append(rooms, room.UUID)
	}
	return r.o.Names.NameRooms(ctx, channel, rooms, c.period(), strings.TrimSpace(*name))
}
