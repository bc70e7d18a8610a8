package trim

import (
	"context"
	"slices"

	"shoal/internal/catalog"
	"shoal/internal/event/talks"
)

// This file carries the suspicions of refused talks, and their reviews, from a recut's sources to its targets.

// suspected is what is known about refused talks in a source.
type suspected struct {
	suspicions []talks.StoredSuspicion
	audience   *catalog.WithheldAudience // see catalog.IntendedAudience
}

func (s suspected) has(talk string) bool {
	return slices.ContainsFunc(s.suspicions, func(s talks.StoredSuspicion) bool { return s.Talk == talk })
}

// readSuspected must run before any target is applied, because a replaced recording loses its suspicions.
func (a *recutting) readSuspected() ([]suspected, error) {
	ctx := context.Background()
	all := make([]suspected, len(a.Sources))
	for i, s := range a.Sources {
		var err error
		if all[i].suspicions, err = talks.Suspicions(ctx, a.tx, s.Session); err != nil {
			return nil, err
		}
		if all[i].audience, err = catalog.IntendedAudience(ctx, a.tx, s.Session); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// inherited returns the suspicions that a target gets from its sources. If the edit is outdated, nobody
// has seen what it does to the current sources, so no review counts.
func (a *recutting) inherited(t *recutTarget, isOutdated bool) (all []talks.StoredSuspicion) {
	for position, source := range t.From {
		for _, s := range a.suspected[source].suspicions {
			// A person who gives a refused talk its own part says that it is in no distant one.
			isElsewhere := a.ownTarget(s.Talk) >= 0 && !slices.Contains(t.Placement.Unrecorded, s.Talk)
			if isElsewhere && !s.Reviewed && !isOutdated {
				continue
			}
			if isOutdated && !s.Lifted {
				s.Reviewed = false
			}
			if !s.Reviewed && !a.keepsEdge(t, position, s.Suspicion) {
				s.Edge = talks.Anywhere
			}
			all = mergeSuspicion(all, s)
		}
	}
	return all
}

// withPlanned adds the talks that the planner of the edit has found in a target, which need a new review.
func (a *recutting) withPlanned(all []talks.StoredSuspicion, index int) []talks.StoredSuspicion {
	for _, talk := range a.Targets[index].Placement.Unrecorded {
		i := slices.IndexFunc(all, func(s talks.StoredSuspicion) bool { return s.Talk == talk })
		if i < 0 {
			i, all = len(all), append(all, talks.StoredSuspicion{Suspicion: talks.Suspicion{Talk: talk, Edge: talks.Anywhere}})
		}
		all[i].Reviewed = false
		switch own := a.ownTarget(talk); {
		case own < 0:
		case own == index:
			all[i].Edge = talks.Anywhere
		case own == index-1:
			all[i].Edge = talks.AtStart
		case own == index+1:
			all[i].Edge = talks.AtEnd
		}
	}
	return all
}

// applySuspicions stores those of the target with the given index, whose recording is session.
func (a *recutting) applySuspicions(index int, session string, isOutdated bool) error {
	t := &a.Targets[index]
	all := a.withPlanned(a.inherited(t, isOutdated), index)
	v, err := catalog.VideoOfRecordingTx(a.tx, session)
	if err != nil {
		return err
	}
	if v.Privacy != catalog.Private { // a lifted refusal must not hide a video
		all = slices.DeleteFunc(all, func(s talks.StoredSuspicion) bool { return s.Lifted && !s.Reviewed })
	}
	if err := talks.ReplaceSuspicionsTx(a.tx, session, all); err != nil {
		return err
	}
	return a.applyWithheldAudience(t, session)
}

// ownTarget returns the index of the target that a person has given to a refused talk, or -1.
func (a *recutting) ownTarget(talk string) int {
	return slices.IndexFunc(a.Targets, func(t recutTarget) bool {
		return talk != "" && t.Placement.Talk == talk && t.Placement.Manual && t.Refused && slices.Contains(t.Placement.Unrecorded, talk)
	})
}

// keepsEdge reports whether a suspicion of a target's source is still at the same edge of the target. It
// is if the talk may also be in all sources between this one and that edge.
func (a *recutting) keepsEdge(t *recutTarget, position int, s talks.Suspicion) bool {
	between := t.From[:position]
	if s.Edge == talks.AtEnd {
		between = t.From[position+1:]
	}
	return !slices.ContainsFunc(between, func(source int) bool { return !a.suspected[source].has(s.Talk) })
}

// mergeSuspicion adds a suspicion to a list that has at most one for each talk.
func mergeSuspicion(all []talks.StoredSuspicion, s talks.StoredSuspicion) []talks.StoredSuspicion {
	i := slices.IndexFunc(all, func(other talks.StoredSuspicion) bool { return other.Talk == s.Talk })
	if i < 0 {
		return append(all, s)
	}
	if all[i].Edge != s.Edge {
		all[i].Edge = talks.Anywhere
	}
	all[i].Reviewed = all[i].Reviewed && s.Reviewed
	return all
}

// applyWithheldAudience lets a review publish a private target only to those for whom all of its sources
// were meant.
func (a *recutting) applyWithheldAudience(t *recutTarget, session string) error {
	v, err := catalog.VideoOfRecordingTx(a.tx, session)
	if err != nil {
		return err
	}
	if v.Privacy != catalog.Private {
		return nil
	}
	audience := catalog.WithheldAudience{Viewers: catalog.Viewers{Privacy: catalog.Public}, OnlySuspected: a.kept(t) != nil}
	for _, i := range t.From {
		source := a.suspected[i].audience
		if source == nil {
			return catalog.SetWithheldAudienceTx(a.tx, session, nil)
		}
		audience.Viewers = audience.Within(source.Viewers)
		audience.OnlySuspected = audience.OnlySuspected && source.OnlySuspected && t.Room == nil
	}
	return catalog.SetWithheldAudienceTx(a.tx, session, &audience)
}
