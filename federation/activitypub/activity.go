package activitypub

import "encoding/json"

// Types of activities.
const (
	TypeFollow       = "Follow"
	TypeAccept       = "Accept"
	TypeReject       = "Reject"
	TypeUndo         = "Undo"
	TypeAnnounce     = "Announce"
	TypeCreate       = "Create"
	TypeUpdate       = "Update"
	TypeDelete       = "Delete"
	TypeView         = "View"
	TypeLike         = "Like"
	TypeDislike      = "Dislike"
	TypeFlag         = "Flag"
	TypeApproveReply = "ApproveReply"
	TypeRejectReply  = "RejectReply"
)

// activityTypes is the set of supported activity types.
var activityTypes = map[string]bool{
	TypeFollow: true, TypeAccept: true, TypeReject: true, TypeUndo: true, TypeAnnounce: true, TypeCreate: true,
	TypeUpdate: true, TypeDelete: true, TypeView: true, TypeLike: true, TypeDislike: true, TypeFlag: true,
	TypeApproveReply: true, TypeRejectReply: true, TypeQuoteRequest: true, TypeFeatureRequest: true,
}

// Activity is an action performed by an actor.
type Activity struct {
	Context json.RawMessage `json:"@context,omitempty"`
	To      []string        `json:"to,omitzero"`
	Cc      []string        `json:"cc,omitzero"`
	Type    string          `json:"type"`
	ID      string          `json:"id"`
	Actor   string          `json:"actor"`
	Object  Target          `json:"object"`

	Expires *Time    `json:"expires,omitempty"` // View only
	Result  *Counter `json:"result,omitempty"`  // View only

	Content   string `json:"content,omitempty"`   // Flag only, as are the next four fields
	MediaType string `json:"mediaType,omitempty"` // text/markdown
	Tag       []Tag  `json:"tag,omitempty"`
	StartAt   *int64 `json:"startAt,omitempty"` // seconds
	EndAt     *int64 `json:"endAt,omitempty"`

	InReplyTo string `json:"inReplyTo,omitempty"` // ApproveReply and RejectReply only

	// Instrument is the quoting post of a QuoteRequest, or the collection of a FeatureRequest.
	Instrument string `json:"instrument,omitempty"`

	Published Time `json:"published,omitzero"` // sent by Mastodon

	// Creator is the creator of the linked-data signature, or "" if there is none. Do not trust it
	// unless the signature was verified. The inbox verifies the signature of activities that may be
	// forwarded.
	Creator string `json:"-"`
	// Text is the activity's raw JSON as received, for forwarding. It is empty unless the activity
	// came through the inbox.
	Text []byte `json:"-"`

	invalidAudience bool // to or cc had an entry without an ID
}

// ObjectType implements Object.
func (a *Activity) ObjectType() string { return a.Type }

// ObjectID implements Object.
func (a *Activity) ObjectID() string { return a.ID }

// Target is an activity's object: either URLs or one embedded object.
type Target struct {
	IDs    []string // the URLs, or the object's ID; only a Flag has more than one
	Object Object   // nil if there are only URLs
}

// ID returns the first ID, or "" if there is none.
func (t Target) ID() string {
	if len(t.IDs) == 0 {
		return ""
	}
	return t.IDs[0]
}

// Type returns the type of the embedded object, or "" if there is only a URL.
func (t Target) Type() string {
	if t.Object == nil {
		return ""
	}
	return t.Object.ObjectType()
}

// MarshalJSON implements json.Marshaler.
func (t Target) MarshalJSON() ([]byte, error) {
	switch {
	case t.Object != nil:
		return Encode(t.Object)
	case len(t.IDs) == 1:
		return Encode(t.IDs[0])
	}
	return Encode(t.IDs)
}

// URL returns a Target that refers to id.
func URL(id string) Target { return Target{IDs: []string{id}} }

// Whole returns a Target that embeds the object o instead of referring to it by URL.
func Whole(o Object) Target { return Target{IDs: []string{o.ObjectID()}, Object: o} }

// Counter is the number of viewers or views reported by a View.
type Counter struct {
	Type            string `json:"type"`
	InteractionType string `json:"interactionType"`
	Count           int64  `json:"userInteractionCount"`
}

// ViewForm is the meaning of a View activity.
type ViewForm int

// The forms of a View.
const (
	ViewCount   ViewForm = iota + 1 // adds views; Activity.ViewWeight returns how many
	ViewViewer                      // adds viewers until Expires; Activity.ViewWeight returns how many
	ViewCounter                     // sets the total number of viewers until Expires
)

// ViewForm returns the form of a View, or 0 for any other activity.
func (a *Activity) ViewForm() ViewForm {
	switch {
	case a.Type != TypeView:
		return 0
	// A view is permanent, whereas a viewer is counted only until the expiry time.
	case a.Expires == nil:
		return ViewCount
	// A Counter of the type interactionView is only a weight (see Together), not a total.
	case a.Result == nil, a.Result.InteractionType == interactionView:
		return ViewViewer
	}
	return ViewCounter
}

// Together makes a View represent n views or viewers instead of one, and returns the activity. It
// stores n, the weight, in a Counter of the type interactionView. PeerTube ignores that type and
// counts the View as one, even if it was forwarded. PeerTube reads a Counter only in the
// ViewCounter form, whose type is WatchAction.
func (a *Activity) Together(n int64) *Activity {
	a.Result = &Counter{Type: typeCounter, InteractionType: interactionView, Count: n}
	return a
}

// ViewWeight returns the weight of a View, which is the number of views or viewers that it
// represents (see Together). It does not apply to the ViewCounter form.
func (a *Activity) ViewWeight() int64 {
	if a.Result == nil || a.Result.InteractionType != interactionView {
		return 1
	}
	return a.Result.Count
}
