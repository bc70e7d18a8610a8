package talks

import (
	"context"
	"slices"

	"shoal/cluster/state"
)

// withParts corrects a history, which has an entry for each session, for the replays that a user has cut
// anew (see Part). A session takes the times and the talk of the part that has its replay. Each other
// part gets an entry without a session.
func withParts(ctx context.Context, q state.Querier, all []Aired) ([]Aired, error) {
	var streams []int64
	for _, a := range all {
		if !slices.Contains(streams, a.stream) {
			streams = append(streams, a.stream)
		}
	}
	for _, stream := range streams {
		parts, err := Parts(ctx, q, stream)
		if err != nil {
			return nil, err
		}
		program, err := readProgram(ctx, q, stream)
		if err != nil {
			return nil, err
		}
		for i := range parts {
			if parts[i].Edited {
				all = addPart(all, &parts[i], &program)
			} else if parts[i].MayContainRefusedTalk() {
				markReplay(all, parts[i].Video)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Aired) int { return a.Start.Compare(b.Start) })
	return all, nil
}

func markReplay(all []Aired, video string) {
	for i := range all {
		if all[i].ReplayID != 0 && all[i].Replay.UUID == video {
			all[i].Replay.MayContainRefusedTalk = true
		}
	}
}

// addPart updates the entries whose replay is the part p, or adds an entry if there is none.
func addPart(all []Aired, p *Part, program *Program) []Aired {
	hasEntry := false
	for i := range all {
		a := &all[i]
		if a.Replay.UUID != p.Video {
			continue
		}
		a.describe(p, program)
		// A second entry with this replay is a session that was joined to an earlier one. It loses its
		// length and its replay, so that it adds only its audience.
		if hasEntry {
			a.End, a.ReplayID, a.Replay = a.Start, 0, Replay{}
		}
		hasEntry = true
	}
	// A part that is no session's replay was cut out of a session. It is listed only if that session is,
	// and if it is still in the room's channel.
	i := slices.IndexFunc(all, func(a Aired) bool { return a.Session == p.Session })
	if hasEntry || i < 0 || p.InOtherChannel {
		return all
	}
	all[i].IsDivided = true
	added := Aired{Room: all[i].Room, RoomName: all[i].RoomName, stream: all[i].stream}
	added.describe(p, program)
	return append(all, added)
}

// describe gives an entry a part's replay and, if a person has chosen them, the part's times and talk.
func (a *Aired) describe(p *Part, program *Program) {
	a.ReplayID, a.Replay = p.VideoID, p.replay()
	if !p.Manual {
		return
	}
	a.Start, a.End = p.Start, p.End
	if a.Talk == p.Talk {
		return
	}
	var talk Talk
	if i := program.index(p.Talk); i >= 0 {
		talk = program.Talks[i]
	}
	// The part was given to another talk than the one that its session was recorded for.
	a.IsDivided = a.Session != "" // an entry that addPart has added has no session to divide
	a.Talk, a.Title, a.Unrecorded = p.Talk, talk.Title, talk.DoNotRecord
	if !a.hasByline { // speakers from the replay's description take precedence
		a.Speakers = talk.Speakers
	}
}
