package catalog

import (
	"context"
	"encoding/json"
	"reflect"
	"unicode/utf8"

	"shoal/cluster/state"
	"shoal/internal/sys/effect"
	"shoal/internal/sys/narrow"
)

// A node without quorum keeps edits of videos in its offline queue. If the cluster changes the same
// details meanwhile, it refuses the edit. What the edit has withdrawn, such as a name that it removed
// from the title, must disappear all the same. Package narrow finds that part, and Restrict applies it.

// untitled replaces a title that is too short once the withdrawn words are removed from it.
const untitled = "Untitled"

var (
	videoRules = narrow.RulesOf[VideoChange]()

	errDetailsChanged = &state.Refusal{Code: "constraint", Text: "The same details were changed on another server."}
)

// RegisterNarrowingEdits adds the commands with which edits of videos and streams wait for quorum.
func RegisterNarrowingEdits(reg *state.Registry) {
	reg.AddSince(state.CommandSet070, updateVideoV4{}, updateLiveV3{})
}

// updateVideoV4 is an update of a video that a node has queued without quorum. The cluster may change
// the video before the update arrives, and neither side may then undo what the other has withdrawn.
type updateVideoV4 struct {
	updateVideoV3
	// Old has the values before the edit, for detecting conflicts. updateVideoV3 already does that
	// for the description and the support text.
	Old oldDetails `json:"old"`
	// Steps lists what the edit withdraws, as changes to the JSON of a VideoChange.
	Steps []narrow.Step `json:"steps,omitempty"`
}

type oldDetails struct {
	Name     string   `json:"name"`
	Tags     []string `json:"tags,omitempty"`
	Comments int      `json:"comments"`
	Licence  int64    `json:"licence,omitempty"`
}

func (updateVideoV4) Kind() string { return "catalog.video.update/4" }

// Older implements offline.Newer.
func (u updateVideoV4) Older() state.Command { return u.updateVideoV3 }

// detailsOf returns the fields of a video that an edit can narrow, apart from its audience.
func detailsOf(v Video) VideoChange {
	return VideoChange{
		Name:        &v.Name,
		Description: &v.Description,
		Support:     &v.Support,
		Licence:     &v.Licence,
		Tags:        &v.Tags,
		NSFW:        &v.NSFW,
		Comments:    &v.Comments,
		Poster:      &v.Poster,
	}
}

// Queued returns the form in which u waits in the offline queue, or nil if u can wait as it is.
func (u updateVideoV2) Queued(q state.Querier) (state.Command, error) {
	v, err := videoByUUID(context.Background(), q, u.UUID)
	if err != nil {
		return nil, IgnoreNotFound(err)
	}
	// A form also sends the fields that the user has left alone. Those would overwrite the cluster's, so
	// they are dropped from u. edited becomes the video as it is after the edit.
	asSent, edited := u.updateVideo, v
	u.Name = applyIfChanged(&edited.Name, u.Name)
	u.Description = applyIfChanged(&edited.Description, u.Description)
	u.Support = applyIfChanged(&edited.Support, u.Support)
	u.Licence = applyIfChanged(&edited.Licence, u.Licence)
	u.Tags = applyIfChanged(&edited.Tags, u.Tags)
	u.NSFW = applyIfChanged(&edited.NSFW, u.NSFW)
	u.Comments = applyIfChanged(&edited.Comments, u.Comments)
	u.Poster = applyIfChanged(&edited.Poster, u.Poster)
	nothingDropped := u.updateVideo == asSent
	if nothingDropped && reflect.DeepEqual(detailsOf(edited), detailsOf(v)) {
		return nil, nil // no field was dropped or changed, so u sets none of those above
	}
	before, err := json.Marshal(detailsOf(v))
	if err != nil {
		return nil, err
	}
	after, err := json.Marshal(detailsOf(edited))
	if err != nil {
		return nil, err
	}
	return updateVideoV4{
		updateVideoV3: u.withTextsOf(v),
		Old:           oldDetails{Name: v.Name, Tags: v.Tags, Comments: v.Comments, Licence: v.Licence},
		Steps:         videoRules.Withdrawn(string(before), string(after), nil),
	}, nil
}

// applyIfChanged assigns an optional value to a field. It returns the value, or nil if that is no change.
func applyIfChanged[T any](field, value *T) *T {
	if value == nil || isSameValue(*field, *value) {
		return nil
	}
	*field = *value
	return value
}

// isSameValue is like reflect.DeepEqual, except that a nil list equals an empty one.
func isSameValue[T any](a, b T) bool {
	x, y := reflect.ValueOf(a), reflect.ValueOf(b)
	if x.Kind() == reflect.Slice && x.Len() == 0 {
		return y.Len() == 0
	}
	return reflect.DeepEqual(a, b)
}

// isContested reports whether an edit and the cluster have changed a field in different ways.
func isContested[T any](old T, edited *T, current T) bool {
	return edited != nil && !isSameValue(current, old) && !isSameValue(current, *edited)
}

// Apply refuses the edit if it conflicts with a change that the cluster has made since u.Old.
func (u updateVideoV4) Apply(tx *state.Tx) (any, error) {
	v, err := localVideo(tx, u.UUID)
	if err != nil {
		return nil, err
	}
	// Two new titles conflict only if this one has words that the cluster has removed. Withdraw
	// removes those words, so it changes exactly such a title.
	clusterEdit := narrow.TextEdit{Old: u.Old.Name, New: v.Name, IsTitle: true}
	restoresWords := u.Name != nil && clusterEdit.Withdraw(*u.Name) != *u.Name
	switch {
	case restoresWords,
		isContested(u.Old.Tags, u.Tags, v.Tags),
		isContested(u.Old.Comments, u.Comments, v.Comments),
		isContested(u.Old.Licence, u.Licence, v.Licence):
		return nil, errDetailsChanged
	}
	return u.updateVideoV3.Apply(tx)
}

// findWithdrawal reports whether the edit withdraws anything.
func (u *updateVideoV4) findWithdrawal(q state.Querier) (effect.Finding, error) {
	if len(u.Steps) > 0 {
		return effect.Withdrawn, nil
	}
	return u.updateVideo.findWithdrawal(q)
}

// Restrict implements effect.Restrictor. It applies only what a refused edit withdraws.
func (u updateVideoV4) Restrict(tx *state.Tx) error {
	restriction, err := u.Restriction(tx)
	if err == nil && restriction != nil {
		_, err = restriction.Apply(tx)
	}
	return err
}

// Restriction implements offline.Newer. It returns the command that applies only u.Steps, or nil if they
// would change nothing or the video is gone.
func (u updateVideoV4) Restriction(q state.Querier) (state.Command, error) {
	v, found, err := u.currentVideo(q)
	if err != nil {
		return nil, err
	}
	if !found {
		return nil, nil
	}
	current, err := json.Marshal(detailsOf(v))
	if err != nil {
		return nil, err
	}
	narrowedJSON, err := narrow.Apply(string(current), u.Steps)
	if err != nil {
		return nil, err
	}
	if narrowedJSON == string(current) {
		return nil, nil
	}
	var narrowed VideoChange
	if err := json.Unmarshal([]byte(narrowedJSON), &narrowed); err != nil {
		return nil, err
	}
	switch {
	case v.Live != nil && v.Live.Declared: // the configuration file sets the name
		narrowed.Name = nil
	case narrowed.Name != nil && utf8.RuneCountInString(*narrowed.Name) < minVideoName:
		narrowed.Name = new(untitled)
	}
	return updateVideoV2{updateVideo{
		UUID:        v.UUID,
		Name:        narrowed.Name,
		Description: narrowed.Description,
		Support:     narrowed.Support,
		Licence:     narrowed.Licence,
		Tags:        narrowed.Tags,
		NSFW:        narrowed.NSFW,
		Comments:    narrowed.Comments,
		Poster:      narrowed.Poster,
	}}, nil
}
