package talks

import (
	"cmp"
	"context"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/sys/narrow"
)

// A node without quorum queues its edits of a program. If the cluster changes the same program
// meanwhile, it refuses those edits. What an edit has removed, such as a canceled talk or a speaker's
// name, must disappear all the same.

// untitled replaces a title that has lost all its words.
const untitled = "Untitled"

// editProgramV2 is a queued editProgram that also says what it removes.
type editProgramV2 struct {
	editProgram
	Removed []string   `json:"removed,omitempty"` // IDs of talks
	Old     []oldTexts `json:"old,omitempty"`
}

// oldTexts holds those texts of a talk from which an edit removes words, as they were before.
type oldTexts struct {
	ID       string `json:"id"`
	Title    string `json:"title,omitempty"`
	Speakers string `json:"speakers,omitempty"`
	Abstract string `json:"abstract,omitempty"`
}

func (editProgramV2) Kind() string { return "talks.program.edit/2" }

// Older implements offline.Newer.
func (c editProgramV2) Older() state.Command { return c.editProgram }

// Queued returns the form in which c waits in the offline queue, or nil if c removes nothing.
func (c editProgram) Queued(q state.Querier) (state.Command, error) {
	before, err := readProgram(context.Background(), q, c.Stream)
	if err != nil {
		return nil, err
	}
	queued := editProgramV2{editProgram: c}
	for _, t := range before.Talks {
		if !slices.Contains(c.Order, t.ID) {
			queued.Removed = append(queued.Removed, t.ID)
		}
	}
	for _, t := range c.Changed {
		i := before.index(t.ID)
		if i < 0 {
			continue
		}
		old := oldTexts{
			ID:       t.ID,
			Title:    textIfShortened(before.Talks[i].Title, t.Title),
			Speakers: textIfShortened(before.Talks[i].Speakers, t.Speakers),
			Abstract: textIfShortened(before.Talks[i].Abstract, t.Abstract),
		}
		if old != (oldTexts{ID: t.ID}) {
			queued.Old = append(queued.Old, old)
		}
	}
	if len(queued.Removed) == 0 && len(queued.Old) == 0 {
		return nil, nil
	}
	return queued, nil
}

// textIfShortened returns the old text if the edited one lacks any of its words, and otherwise "".
func textIfShortened(old, edited string) string {
	edit := narrow.TextEdit{Old: old, New: edited}
	if edit.RemovesWords() {
		return old
	}
	return ""
}

// Restrict implements effect.Restrictor.
func (c editProgramV2) Restrict(tx *state.Tx) error { return applyRestriction(tx, c.Restriction) }

// Restriction implements offline.Newer. It is like that of an editProgram, but also removes the
// talks and the words that the edit has removed.
func (c editProgramV2) Restriction(q state.Querier) (state.Command, error) {
	return c.restrictionBy(q, func(p *Program) bool {
		before := slices.Clone(p.Talks)
		c.addFlags(p)
		c.removeWords(p)
		c.removeTalks(p)
		return !slices.Equal(before, p.Talks)
	})
}

func (c editProgramV2) removeWords(p *Program) {
	edited := Program{Talks: c.Changed}
	for _, old := range c.Old {
		i, j := p.index(old.ID), edited.index(old.ID)
		if i < 0 || j < 0 {
			continue
		}
		t, after := &p.Talks[i], edited.Talks[j]
		title := narrow.TextEdit{Old: old.Title, New: after.Title, IsTitle: true}
		speakers := narrow.TextEdit{Old: old.Speakers, New: after.Speakers, IsTitle: true}
		abstract := narrow.TextEdit{Old: old.Abstract, New: after.Abstract}
		t.Title = cmp.Or(withdrawWords(title, t.Title), untitled)
		t.Speakers = withdrawWords(speakers, t.Speakers)
		t.Abstract = withdrawWords(abstract, t.Abstract)
	}
}

// withdrawWords returns the cluster's current text without the words that an edit has removed. If
// the cluster has not changed that text, the edit applies whole, so that a corrected word is replaced
// instead of only being cut out.
func withdrawWords(edit narrow.TextEdit, current string) string {
	if edit.RemovesWords() && current == edit.Old {
		return edit.New
	}
	return edit.Withdraw(current)
}

// removeTalks leaves two kinds of talk in p, without their speakers and abstract. The crew needs the
// current talk to finish it. A Do not record talk would otherwise be recorded as a part of another.
func (c editProgramV2) removeTalks(p *Program) {
	for _, id := range c.Removed {
		i := p.index(id)
		if i < 0 {
			continue
		}
		isCurrent := p.Now != nil && p.Now.ID == id
		if isCurrent || p.Talks[i].DoNotRecord {
			p.Talks[i].Speakers, p.Talks[i].Abstract = "", ""
		} else {
			p.Talks = slices.Delete(p.Talks, i, i+1)
		}
	}
}
