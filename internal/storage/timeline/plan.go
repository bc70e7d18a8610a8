package timeline

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/storage/trim"
)

var (
	errChanged = api.CodeErrorf(http.StatusConflict, "timeline_changed",
		"The recordings have changed. Reload the page and try again.")
	errBusy = api.CodeErrorf(http.StatusConflict, "timeline_busy",
		"Other changes are being applied. Try again when they are done.")
	errLocked = api.CodeErrorf(http.StatusConflict, "timeline_locked",
		"That would change a part that cannot be edited now.")
	errApart = api.CodeErrorf(http.StatusConflict, "timeline_locked",
		"Those parts cannot be joined, because the server was reset between them.")
	errCodecs = api.CodeErrorf(http.StatusConflict, "cut_codecs",
		"Those parts cannot be joined, because the encoder's codecs or audio settings changed.")

	errUnrecorded = api.CodeErrorf(http.StatusConflict, "cut_unrecorded",
		"That part may contain a talk that must not be recorded, so it has to become private.")
	errNoSpace = api.CodeErrorf(http.StatusInsufficientStorage, "timeline_no_space",
		"There is not enough free disk space to apply these changes. Free some space, or change fewer parts at a time.")
)

func lockError(e *entry) error {
	if e.locked == lockedUnavailable {
		return trim.ErrUnavailable
	}
	return errLocked
}

// Preview returns the outcome of an edit.
func (s *Service) Preview(ctx context.Context, stream *catalog.Video, mayManage Access, e Edit) (Preview, error) {
	_, preview, err := s.plan(ctx, stream, mayManage, e)
	return preview, err
}

// Apply starts an edit in the background, and returns the outcome that it will have.
func (s *Service) Apply(ctx context.Context, stream *catalog.Video, mayManage Access, e Edit) (Preview, error) {
	if s.Progress(stream.UUID).State == StateRunning {
		return Preview{}, errBusy
	}
	recut, preview, err := s.plan(ctx, stream, mayManage, e)
	switch {
	case err != nil:
		return preview, err
	case len(recut.Targets) == 0:
		return preview, nil
	case !preview.Fits:
		return preview, errNoSpace
	}
	err = s.Editor.Submit(ctx, recut)
	switch {
	case errors.Is(err, trim.ErrBusy):
		return preview, errBusy
	case errors.Is(err, trim.ErrChanged):
		return preview, errChanged
	}
	return preview, err
}

// planner turns drafts into a trim.Recut. A draft is a part (a replay) as it would be after the edit.
// The old parts that change are the Recut's sources, and the new ones its targets. A rest is a draft
// that the edit does not list, but leaves over from an old part. A piece is a target's range of one
// source. An unrecorded talk is one that is marked Do not record, but whose media may exist anyway.
type planner struct {
	*view
	recut   trim.Recut
	entries []*entry          // entries[i] is the old part of recut.Sources[i]
	drafts  []*draft          // drafts[i] is the draft of recut.Targets[i]; unchanged parts have none here
	history []trim.FormerPart // those of one video are the latest first
}

// plan checks an edit, and returns the Recut that carries it out, with its outcome.
func (s *Service) plan(ctx context.Context, stream *catalog.Video, mayManage Access, edit Edit) (*trim.Recut, Preview, error) {
	v, err := s.load(ctx, stream, mayManage)
	if err != nil {
		return nil, Preview{}, err
	}
	if edit.Version != v.version() {
		return nil, Preview{}, errChanged
	}
	drafts, err := v.drafts(ctx, edit.Parts)
	if err != nil {
		return nil, Preview{}, err
	}
	p := &planner{view: v, recut: trim.Recut{Stream: stream.UUID}}
	for i := range drafts {
		if err := p.add(ctx, &drafts[i], drafts); err != nil {
			return nil, Preview{}, err
		}
	}
	// Estimate where the talks are in the sources, to find the unrecorded ones that a target may contain.
	guess, err := v.guess(ctx, p.entries, nil)
	if err != nil {
		return nil, Preview{}, err
	}
	if p.history, err = s.Editor.HistoryOf(ctx, p.recut.Sources); err != nil {
		return nil, Preview{}, err
	}
	p.assignVideos()
	for i := range p.recut.Targets {
		if err := p.label(i, guess.slots); err != nil {
			return nil, Preview{}, err
		}
	}
	preview, err := p.preview(ctx, drafts, guess.slots)
	return &p.recut, preview, err
}

// isWanted reports whether a person has given a talk to one of the drafts.
func isWanted(drafts []draft, talk string) bool {
	return talk != "" && slices.ContainsFunc(drafts, func(d draft) bool { return !d.isRest && d.Talk == talk })
}

// add makes a draft a target, unless it is an existing part that stays as it is.
func (p *planner) add(ctx context.Context, d *draft, all []draft) error {
	first := p.parts[d.pieces[0].Source]
	// The rest of a part keeps that part's talk, unless the edit gives the talk to another.
	if d.isRest && !isWanted(all, first.Talk) {
		d.Talk = first.Talk
	}
	keepsMedia := len(d.pieces) == 1 && d.pieces[0].IsWhole()
	keepsTitle := d.Title == "" || d.Title == first.Name
	if keepsMedia && keepsTitle && d.Talk == first.Talk {
		return nil
	}
	// A talk that has left the program is still accepted if it was started or has a part.
	if d.Talk != "" && p.indexOf(d.Talk) < 0 && !p.isPlaced(d.Talk) {
		return api.Invalid("parts", "must name talks of the program")
	}
	target := trim.Target{Keeps: trim.NewVideo, Talk: d.Talk, Manual: true}
	var previous *trim.Source
	for _, piece := range d.pieces {
		e := p.parts[piece.Source]
		if err := p.addSource(ctx, e); err != nil {
			return err
		}
		if previous != nil && !previous.Fits(e.source) {
			return errCodecs
		}
		if previous != nil && !previous.Precedes(e.source) {
			return errApart
		}
		piece.Source = slices.Index(p.entries, e) // now an index in recut.Sources, not in view.parts
		previous = e.source
		target.Pieces = append(target.Pieces, piece)
	}
	p.recut.Targets, p.drafts = append(p.recut.Targets, target), append(p.drafts, d)
	return nil
}

func (p *planner) addSource(ctx context.Context, e *entry) error {
	if slices.Contains(p.entries, e) {
		return nil
	}
	if e.locked != "" {
		return lockError(e)
	}
	_, err := p.Replicas.OpenFullLength(ctx, e.Recording)
	if trim.IsUnavailable(err) {
		return trim.ErrUnavailable
	}
	p.entries, p.recut.Sources = append(p.entries, e), append(p.recut.Sources, e.source)
	return err
}

// label decides on a target's texts, and on what limits its audience.
func (p *planner) label(index int, estimates []slot) error {
	t, d := &p.recut.Targets[index], p.drafts[index]
	isNew := t.Keeps == trim.NewVideo // otherwise Keeps is the index of the source whose video t keeps
	talkChanges := isNew || p.entries[t.Keeps].Talk != t.Talk
	if talkChanges {
		p.setTexts(t)
	}
	if former, ok := p.findFormer(p.videoOf(t), p.undoneBy(t)); ok {
		if err := t.RestoreTrim(former); err != nil {
			return err
		}
	}
	if d.Title != "" {
		t.Name = &d.Title
	}
	// Refused is set for a break or an unrecorded talk. isRefusal is true only for the latter.
	t.Refused = slices.Contains(p.refused, t.Talk)
	// If the cut after an unrecorded talk lies inside a source, that talk's captions may trail into t.
	t.FollowsUnrecorded = index > 0 && p.isRefusal(p.recut.Targets[index-1].Talk) && t.Pieces[0].From > 0

	becomesRefused := t.Refused && talkChanges
	gainsUnrecorded := p.collectUnrecorded(index, estimates, becomesRefused)
	mustBePrivate := becomesRefused || len(t.Unrecorded) > 0

	// A video becomes private if it gains media that a trim hid (Untrims), or that fewer people could
	// see. The owner can prevent that with KeepPrivacy, but not for a talk that must not be recorded.
	t.KeepAudience = d.KeepPrivacy && !isNew
	if t.KeepAudience && (gainsUnrecorded || mustBePrivate) && p.entries[t.Keeps].Privacy != catalog.Private {
		return errUnrecorded
	}
	t.Private = mustBePrivate || (t.Untrims(p.recut.Sources) && !t.KeepAudience)
	return nil
}

// collectUnrecorded sets a target's Unrecorded to the talks marked Do not record that it may contain. It
// reports whether the target gains such a talk from another source than the one whose video it keeps.
func (p *planner) collectUnrecorded(index int, estimates []slot, becomesRefused bool) (gainsUnrecorded bool) {
	t, d := &p.recut.Targets[index], p.drafts[index]
	if becomesRefused && p.isRefusal(t.Talk) {
		t.Unrecorded = append(t.Unrecorded, t.Talk)
	}
	// A person who gives an unrecorded talk its own part thereby says that the other listed parts do
	// not contain it. That clears neither that part's neighbors nor a rest, which they have not looked at.
	isElsewhere := func(talk string) bool {
		own := slices.IndexFunc(p.drafts, func(d *draft) bool { return !d.isRest && d.Talk == talk })
		return talk != "" && !d.isRest && own >= 0 && (own < index-1 || own > index+1)
	}
	for i, piece := range t.Pieces {
		e := p.entries[piece.Source]
		found := p.unrecordedIn(e, Period{Start: e.source.StartAt(piece.Start), End: e.source.EndAt(piece.End)}, estimates)
		if t.UntrimsPiece(p.recut.Sources, i) { // a review covers only what its trim shows
			found = append(found, e.Reviewed...)
		}
		if piece.Source != t.Keeps && len(found) > 0 {
			gainsUnrecorded = true
		}
		t.Unrecorded = append(t.Unrecorded, slices.DeleteFunc(found, isElsewhere)...)
	}
	slices.Sort(t.Unrecorded)
	t.Unrecorded = slices.Compact(t.Unrecorded)
	return gainsUnrecorded
}

// setTexts sets the texts of a target that has another video or talk than before. It gives back those that
// the video last had for the talk. A joined video that comes back without a talk gets its last ones.
func (p *planner) setTexts(t *trim.Target) {
	former, ok := p.findFormer(p.videoOf(t), func(f trim.FormerPart) bool { return f.Talk == t.Talk })
	if !ok && t.Undo.Returns != nil && t.Talk == "" {
		former, ok = p.findFormer(p.videoOf(t), anyPart)
	}
	if ok {
		t.RestoreTexts(former, p.recut.Sources)
	} else {
		t.Labels = p.defaultTexts(t)
	}
}

func (p *planner) defaultTexts(t *trim.Target) trim.Labels {
	if i := p.indexOf(t.Talk); i >= 0 {
		talk := p.program[i]
		description := talk.Description(p.stream.Name, p.stream.Description)
		labels := trim.Labels{Name: &talk.Title, Description: &description, Room: &p.stream.Name}
		if p.isBreak(t.Talk) {
			labels.Room = new("") // an empty room marks a video that is not a talk
		}
		return labels
	}
	start, _ := t.Period(p.recut.Sources)
	labels := trim.Labels{Name: new(catalog.DatedName(p.stream.Name, start)), Room: new("")}
	if slices.ContainsFunc(t.Pieces, func(piece trim.Piece) bool { return p.entries[piece.Source].Talk != "" }) {
		labels.Description = &p.stream.Description // instead of that talk's
	}
	return labels
}
