package catalog

import (
	"context"
	"strings"

	"shoal/cluster/state"
	"shoal/internal/sys/effect"
)

var errTextChanged = &state.Refusal{Code: "constraint", Text: "The description or the support text was changed on another server."}

// RegisterQueuedEdits adds the command with which an edit of a video's texts waits for quorum.
func RegisterQueuedEdits(reg *state.Registry) { reg.AddSince(state.CommandSet060, updateVideoV3{}) }

// updateVideoV3 is an update of a video that a node has queued without quorum. It also holds the
// description and support text as they were before the edit, because the cluster may change them
// before the update arrives. Shortening a text counts as a withdrawal of content. When the two
// changes meet, neither may bring back words that the other has removed. Once every node has
// updateVideoV4, that replaces it.
type updateVideoV3 struct {
	updateVideoV2
	OldDescription string `json:"oldDescription,omitempty"`
	OldSupport     string `json:"oldSupport,omitempty"`
	// Session is the video's recording, if any. The cluster may know that replay by another UUID.
	Session string `json:"session,omitempty"`
}

func (updateVideoV3) Kind() string { return "catalog.video.update/3" }

// withTextsOf converts u to an updateVideoV3, taking the old texts and the recording from v, the
// video before the edit.
func (u updateVideoV2) withTextsOf(v Video) updateVideoV3 {
	queued := updateVideoV3{updateVideoV2: u}
	if u.Description != nil {
		queued.OldDescription = v.Description
	}
	if u.Support != nil {
		queued.OldSupport = v.Support
	}
	if len(v.Recordings) > 0 {
		queued.Session = v.Recordings[0].Session
	}
	return queued
}

// Older implements offline.Newer.
func (u updateVideoV3) Older() state.Command { return u.updateVideoV2 }

func (u updateVideoV3) description() textEdit {
	return textEdit{old: u.OldDescription, text: u.Description}
}

func (u updateVideoV3) support() textEdit { return textEdit{old: u.OldSupport, text: u.Support} }

func (u updateVideoV3) Apply(tx *state.Tx) (any, error) {
	v, err := localVideo(tx, u.UUID)
	if err != nil {
		return nil, err
	}
	if u.description().undoesRemoval(v.Description) || u.support().undoesRemoval(v.Support) {
		return nil, errTextChanged
	}
	return u.updateVideoV2.Apply(tx)
}

// findWithdrawal reports a withdrawal if the update shortens a text, or only makes the video
// private.
func (u *updateVideoV3) findWithdrawal(q state.Querier) (effect.Finding, error) {
	if u.description().shortens() || u.support().shortens() {
		return effect.Withdrawn, nil
	}
	return u.updateVideo.findWithdrawal(q)
}

// Restrict implements effect.Restrictor. It applies only the removals of an edit that was refused.
func (u updateVideoV3) Restrict(tx *state.Tx) error {
	restriction, err := u.Restriction(tx)
	if err == nil && restriction != nil {
		_, err = restriction.Apply(tx)
	}
	return err
}

// Restriction implements offline.Newer. It returns the command that removes from the current texts
// what this edit has cut, or nil if there is nothing to remove or the video is gone.
func (u updateVideoV3) Restriction(q state.Querier) (state.Command, error) {
	v, found, err := u.currentVideo(q)
	if err != nil {
		return nil, err
	}
	if !found {
		return nil, nil
	}
	removal := updateVideo{
		UUID:        v.UUID,
		Description: u.description().restrict(v.Description),
		Support:     u.support().restrict(v.Support),
	}
	if removal.Description == nil && removal.Support == nil {
		return nil, nil
	}
	return updateVideoV2{removal}, nil
}

// currentVideo returns the edited video, which the cluster may know by another UUID.
func (u updateVideoV3) currentVideo(q state.Querier) (v Video, found bool, err error) {
	ctx := context.Background()
	// ReadAudience is used only because it finds a replay's current UUID from its session.
	current, err := ReadAudience(ctx, q, u.UUID, u.Session)
	if err != nil {
		return v, false, err
	}
	if current.Video == "" || current.Deleted {
		return v, false, nil
	}
	v, err = videoByUUID(ctx, q, current.Video)
	return v, err == nil, err
}

// textEdit is the change of one text. Its methods are steps of a Raft command, so they must never change.
type textEdit struct {
	old  string  // before the edit
	text *string // after the edit; nil if it is not edited
}

func (e textEdit) shortens() bool { return e.text != nil && len(*e.text) < len(e.old) }

// undoesRemoval reports whether applying the edit could bring back words that someone else has
// removed. That is possible if the current text no longer contains all of the text on which the
// edit was based.
func (e textEdit) undoesRemoval(current string) bool {
	if e.text == nil || *e.text == "" || *e.text == current {
		return false
	}
	return !strings.Contains(current, e.old)
}

// restrict applies only the removals of an edit that the cluster has refused. It returns the
// current text without the sentences that the edited text lacks, and adds no words. It returns nil
// if the edit did not shorten the text, or if no sentence is removed.
func (e textEdit) restrict(current string) *string {
	if !e.shortens() {
		return nil
	}
	var kept strings.Builder
	for line := range strings.Lines(current) {
		for sentence := range strings.SplitAfterSeq(line, ". ") {
			if strings.Contains(*e.text, strings.TrimSpace(sentence)) {
				kept.WriteString(sentence)
			}
		}
	}
	if kept.Len() == len(current) {
		return nil
	}
	return new(strings.TrimSpace(kept.String()))
}
