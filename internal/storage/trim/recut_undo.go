package trim

import (
	"encoding/json"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/storage/recording"
)

// This file plans what a target of a Recut gets back from former parts.

// Undo is what a target gets back.
type Undo struct {
	// Returns is the joined video that comes back in place of a new one.
	Returns *ReturnedVideo `json:"returns,omitempty"`
	// Joined lists the videos whose links lead to the target. Editor.Submit sets it.
	Joined []catalog.JoinedPlace `json:"joined,omitempty"`
	// Base takes the place of Labels.Description.
	Base *baseDescription `json:"base,omitempty"`
	// Trim applies to the ends at which the target keeps no trim of its sources.
	Trim *bounds `json:"trim,omitempty"`
}

// ReturnedVideo is a joined video that comes back. It is part of a Raft command.
type ReturnedVideo struct {
	Video string `json:"video"` // UUID
	catalog.ReplayDetails
}

// bounds are the ends of a trim, as segments and as times.
type bounds struct {
	From  recording.Position `json:"from"`
	To    recording.Position `json:"to"`
	Start time.Duration      `json:"start"`
	End   time.Duration      `json:"end"`
}

// Return gives the target the joined video whose last part was f. That gets its audience back only for
// the same talk, and not if it had passwords, which are gone.
func (t *Target) Return(f FormerPart) {
	t.Undo.Returns = &ReturnedVideo{Video: f.Video, ReplayDetails: f.stored.Details}
	if t.Talk != f.Talk || f.stored.Details.Privacy == catalog.PasswordProtected {
		t.Undo.Returns.Privacy = catalog.Private
	}
}

// RestoreTexts gives the target a former part's title and description, with the chapters at their frames.
func (t *Target) RestoreTexts(f FormerPart, sources []*Source) {
	p := f.stored
	trim := Trim{Start: p.Trim.Start, description: p.Trim.BaseDescription, descriptionStart: p.Trim.BaseStart}
	base := trim.base(p.Description, p.Trim.Duration, p.Duration)
	start, _ := t.Period(sources)
	base.Start += t.offsetAt(f.Start, sources) - p.Place.Gaps.ToReplayTime(max(start.Sub(f.Start), 0))
	t.Undo.Base, t.Name, t.Description, t.Room = &base, &p.Name, nil, &p.Room
	if t.Talk != f.Talk {
		t.Room = new("")
	}
}

// RestoreTrim gives the target the trim of a former part with the same start and end, unless media
// between those has been deleted since.
func (t *Target) RestoreTrim(f FormerPart) error {
	var duration time.Duration
	for _, p := range t.Pieces {
		duration += p.End - p.Start
	}
	if !t.IsCopied() || (duration-f.stored.Duration).Abs() >= MinGap {
		return nil
	}
	var section storedSection
	if err := json.Unmarshal([]byte(f.stored.Trim.Section), &section); err != nil {
		return err
	}
	t.Undo.Trim = &bounds{From: section.From, To: section.To, Start: f.stored.Trim.Start, End: f.stored.Trim.End}
	return nil
}

// placeJoined leads the link of each video that the edit leaves joined to the target that has the most of it.
func (r *Recut) placeJoined(history []FormerPart) {
	isPlaced := map[string]bool{}
	for _, t := range r.Targets {
		if t.Undo.Returns != nil {
			isPlaced[t.Undo.Returns.Video] = true
		}
	}
	for i, s := range r.Sources {
		isPlaced[s.Video.UUID] = true
		if into := JoinedInto(r.Targets, i); into >= 0 {
			r.Targets[into].addJoined(s.Video.UUID, s.StartAt(s.Trim.Start), s.EndAt(s.Duration), r.Sources)
		}
	}
	for _, f := range history {
		if isPlaced[f.Video] {
			continue
		}
		isPlaced[f.Video] = true
		shares := make([]time.Duration, len(r.Targets))
		for i, t := range r.Targets {
			shares[i] = t.offsetAt(f.End, r.Sources) - t.offsetAt(f.Start, r.Sources)
		}
		into := slices.Index(shares, slices.Max(shares))
		r.Targets[into].addJoined(f.Video, f.Start.Add(f.stored.Trim.Start), f.End, r.Sources)
	}
}

func (t *Target) addJoined(video string, start, end time.Time, sources []*Source) {
	p := catalog.JoinedPlace{Video: video, Start: t.offsetAt(start, sources), End: t.offsetAt(end, sources)}
	t.Undo.Joined = append(t.Undo.Joined, p)
}

// offsetAt returns how much of the target's media lies before a time of day.
func (t *Target) offsetAt(at time.Time, sources []*Source) (offset time.Duration) {
	for _, p := range t.Pieces {
		offset += min(max(sources[p.Source].OffsetAt(at), p.Start), p.End) - p.Start
	}
	return offset
}
