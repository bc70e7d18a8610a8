package program

import (
	"context"
	"errors"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/event/talks"
)

// eventChange is an edit of a program, an import, or a decision about a talk in doubt. The package
// comment explains refusals and doubts.
type eventChange struct {
	rooms   []talks.Room      // the new programs, with the revisions that they replace
	allowed map[roomTalk]bool // talks that a person has told apart from all refusals
	ended   []talks.Refusal   // lifted, or passed on to another talk
	added   []talks.Refusal   // of talks that are in no program yet

	statements map[roomTalk]statement // what an imported file says about recording
	consented  map[roomTalk]bool      // talks that a person has allowed although their consent is unclear
}

// programOf returns the program of the room with the given UUID, or the zero Program.
func programOf(e talks.Event, room string) talks.Program {
	for _, r := range e.Rooms {
		if r.UUID == room {
			return r.Program
		}
	}
	return talks.Program{}
}

// editOf returns the change that gives a room a new program. It lifts the refusal of each talk that
// loses DoNotRecord and keeps its ID, title and speakers. An equal ID is not enough, because another talk
// may have been given that ID.
func editOf(e talks.Event, room talks.Room) eventChange {
	room.Talks = withMarkedBreaks(room.Talks, programOf(e, room.UUID).Talks)
	change := eventChange{rooms: []talks.Room{room}, allowed: map[roomTalk]bool{}, consented: map[roomTalk]bool{}}
	for _, old := range programOf(e, room.UUID).Talks {
		isLifted := old.DoNotRecord && slices.ContainsFunc(room.Talks, func(t talks.Talk) bool {
			return t.ID == old.ID && !t.DoNotRecord && nameOf(t.Title, t.Speakers).equal(nameOf(old.Title, old.Speakers))
		})
		if isLifted {
			key := roomTalk{room: room.UUID, talk: old.ID}
			change.allowed[key], change.consented[key] = true, true
			change.ended = append(change.ended, talks.NewRefusal(room.UUID, old))
		}
	}
	return change
}

// withMarkedBreaks copies Talk.MarkedBreak, which the API does not carry, from the stored talks to the
// edited ones. A break that gets another title or speakers loses it, because it may now be a talk whose
// speaker has refused.
func withMarkedBreaks(edited, stored []talks.Talk) []talks.Talk {
	edited = slices.Clone(edited)
	for i, t := range edited {
		edited[i].MarkedBreak = t.DoNotRecord && slices.ContainsFunc(stored, func(old talks.Talk) bool {
			return old.MarkedBreak && old.ID == t.ID && old.Title == t.Title && old.Speakers == t.Speakers
		})
	}
	return edited
}

// applyTo returns the event as it will be once the programs are saved.
func (c eventChange) applyTo(e talks.Event) talks.Event {
	e = reviewRefusals(e, nil) // an earlier release has stored its refusals only in the programs
	e.Rooms = c.roomsAfter(e)
	e.Refusals = append(e.Refusals, c.added...)
	return reviewRefusals(e, c.allowed)
}

// roomsAfter returns the event's rooms with the programs of the change.
func (c eventChange) roomsAfter(e talks.Event) []talks.Room {
	unchanged := slices.DeleteFunc(slices.Clone(e.Rooms), func(old talks.Room) bool {
		return slices.ContainsFunc(c.rooms, func(r talks.Room) bool { return r.UUID == old.UUID })
	})
	return append(unchanged, c.rooms...)
}

// saveChange stores a change to an event. Each room's program is a command of its own, so the refusals
// and doubts are stored first, and are removed last. A failure in between publishes nothing.
func saveChange(ctx context.Context, store *talks.Store, e talks.Event, c eventChange) error {
	for _, room := range c.rooms {
		// A lower revision is outdated for certain. A higher one may just not have reached this node.
		if room.Revision < programOf(e, room.UUID).Revision {
			return talks.ErrChanged
		}
	}
	consents := c.planConsents(e)
	if err := store.RestrictConsents(ctx, e, consents); err != nil {
		return err
	}
	if !e.KeepsRefusals {
		return saveDuringUpgrade(ctx, store, e, c)
	}
	if err := store.RestrictEvent(ctx, e, c.applyTo(e)); err != nil {
		return err
	}
	if err := savePrograms(ctx, store, c.rooms); err != nil {
		return err
	}
	err := errors.Join(settle(ctx, store, e.Channel, c), store.RelaxConsents(ctx, e, consents))
	for _, room := range c.rooms {
		// The replays next to a new refusal are private before the reply. After an error, talks.Screener tries again.
		_ = store.Screen(ctx, room.ID, time.Time{})
	}
	if len(c.rooms) > 0 {
		// The programs are saved, so the change has succeeded. A failure has only left refusals and
		// doubts behind, which the next change or a person removes.
		return nil
	}
	return err
}

// settle removes the refusals and doubts that a saved change has ended. It reads the event again,
// because another room may have been saved at the same time.
func settle(ctx context.Context, store *talks.Store, channel int64, c eventChange) error {
	e, err := store.Event(ctx, channel)
	if err != nil {
		return err
	}
	return store.UpdateEvent(ctx, e, reviewRefusals(withoutObsolete(e, c.ended), c.allowed))
}

func savePrograms(ctx context.Context, store *talks.Store, rooms []talks.Room) error {
	for _, room := range rooms {
		if room.Revision == 0 && len(room.Talks) == 0 {
			continue // there is no program to remove
		}
		if err := store.SaveRoom(ctx, room); err != nil {
			return err
		}
	}
	return nil
}

// saveDuringUpgrade saves a change while only the programs can hold refusals. It returns
// state.ErrNotYet if the change would lose a refusal, or bring a talk into doubt.
func saveDuringUpgrade(ctx context.Context, store *talks.Store, e talks.Event, c eventChange) error {
	planned := reviewRefusals(withoutObsolete(c.applyTo(e), c.ended), c.allowed)
	if slices.ContainsFunc(refusalsOf(planned), func(r refusal) bool { return !r.isPlaced }) {
		return state.ErrNotYet
	}
	for _, d := range planned.Doubts {
		isUnchanged := slices.ContainsFunc(programOf(e, d.Room).Talks, func(t talks.Talk) bool {
			return t.ID == d.Talk && t.Title == d.Title && t.Speakers == d.Speakers
		})
		if !d.Settled && !isUnchanged {
			return state.ErrNotYet
		}
	}
	return savePrograms(ctx, store, c.rooms)
}
