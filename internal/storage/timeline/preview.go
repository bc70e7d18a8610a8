package timeline

import (
	"cmp"
	"context"
	"slices"

	"shoal/internal/catalog"
	"shoal/internal/storage/trim"
)

// preview describes the outcome of the planned edit.
func (p *planner) preview(ctx context.Context, all []draft, estimates []slot) (Preview, error) {
	var parts []PlannedPart
	var positions []int // for each target, its index in parts
	for i := range all {
		index := slices.Index(p.drafts, &all[i])
		if index < 0 { // the draft is a part that stays as it is
			same := p.describe(p.parts[all[i].pieces[0].Source], estimates)
			parts = append(parts, PlannedPart{
				Video: same.Video, Title: same.Title, Start: same.Start, End: same.End,
				Talk: same.Talk, Privacy: same.Privacy, Unrecorded: same.Unrecorded,
			})
			continue
		}
		part, err := p.previewTarget(ctx, &p.recut.Targets[index])
		if err != nil {
			return Preview{}, err
		}
		parts, positions = append(parts, part), append(positions, i)
	}
	removed := []RemovedPart{}
	for source, e := range p.entries {
		if into := trim.JoinedInto(p.recut.Targets, source); into >= 0 {
			privacy := catalog.Privacy(parts[positions[into]].Privacy)
			removed = append(removed, RemovedPart{
				Video: e.Video, Title: e.Name, Into: positions[into], LosesAudience: e.Privacy.MorePublicThan(privacy),
			})
		}
	}
	copies, err := p.hiddenCopies(ctx)
	if err != nil {
		return Preview{}, err
	}
	disk, bytes := p.Files.Disk(), p.recut.Bytes()
	free := max(disk.Spare(), 0)
	fits := bytes <= free
	if disk.Err != nil {
		fits = true // the free space is unknown, so let the copy find out
	}
	return Preview{Parts: parts, Removed: removed, Copies: copies, Bytes: bytes, Free: free, Fits: fits}, nil
}

func (p *planner) previewTarget(ctx context.Context, t *trim.Target) (PlannedPart, error) {
	start, end := t.Period(p.recut.Sources)
	part := PlannedPart{
		Start:      start,
		End:        end,
		Talk:       t.Talk,
		Privacy:    int(catalog.Private),
		Changed:    true,
		Untrims:    t.Untrims(p.recut.Sources),
		Unrecorded: append([]string{}, t.Unrecorded...),
	}
	viewers, err := p.viewersOf(ctx, t)
	if err != nil {
		return part, err
	}
	// This is only for the preview. The Raft command decides it again, from the state at that time.
	exceedsSource := func(own catalog.Viewers) bool {
		return slices.ContainsFunc(t.Pieces, func(piece trim.Piece) bool { return own.Exceeds(viewers[piece.Source]) })
	}
	part.Video = p.videoOf(t)
	if t.Keeps == trim.NewVideo {
		part.Title, part.Returns = *t.Name, t.Undo.Returns != nil
		if part.Returns && !t.Private && !exceedsSource(catalog.Viewers{Privacy: t.Undo.Returns.Privacy}) {
			part.Privacy = int(t.Undo.Returns.Privacy)
		}
		return part, nil
	}
	kept := p.entries[t.Keeps]
	part.Title = *cmp.Or(t.Name, &kept.Name)
	if part.Title != kept.Name {
		part.FormerTitle = kept.Name
	}
	widens := exceedsSource(viewers[t.Keeps])
	part.BecomesPrivate = kept.Privacy != catalog.Private && (t.Private || widens && !t.KeepAudience)
	if !part.BecomesPrivate {
		part.Privacy = int(kept.Privacy)
	}
	return part, nil
}

// viewersOf returns the audiences of a target's sources, by their indexes.
func (p *planner) viewersOf(ctx context.Context, t *trim.Target) (map[int]catalog.Viewers, error) {
	viewers := map[int]catalog.Viewers{}
	for _, piece := range t.Pieces {
		e := p.entries[piece.Source]
		hashes, err := p.Editor.Catalog.PasswordHashes(ctx, e.Video)
		if err != nil {
			return nil, err
		}
		viewers[piece.Source] = catalog.Viewers{Privacy: e.Privacy, Passwords: hashes}
	}
	return viewers, nil
}

// hiddenCopies lists the published copies of the videos that get another recording, or are joined.
func (p *planner) hiddenCopies(ctx context.Context) ([]HiddenCopy, error) {
	copies := []HiddenCopy{}
	for i, e := range p.entries {
		keepsRecording := slices.ContainsFunc(p.recut.Targets, func(t trim.Target) bool { return t.Keeps == i && !t.IsCopied() })
		if keepsRecording || p.Copies == nil {
			continue
		}
		accounts, err := p.Copies(ctx, e.Video)
		if err != nil {
			return nil, err
		}
		for _, account := range accounts {
			copies = append(copies, HiddenCopy{Video: e.Video, Title: e.Name, Account: account})
		}
	}
	return copies, nil
}
