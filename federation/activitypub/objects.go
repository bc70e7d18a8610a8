package activitypub

import "encoding/json"

// Types of actors and objects.
const (
	TypeApplication  = "Application"
	TypePerson       = "Person"
	TypeGroup        = "Group"
	TypeService      = "Service"
	TypeOrganization = "Organization"

	TypeVideo       = "Video"
	TypeNote        = "Note"
	TypeCacheFile   = "CacheFile"
	TypeWatchAction = "WatchAction"
	TypePlaylist    = "Playlist"
	TypeElement     = "PlaylistElement"
	TypeTombstone   = "Tombstone"
	TypeCollection  = "OrderedCollection"
	TypePage        = "OrderedCollectionPage"
	TypeImage       = "Image"
	TypeLink        = "Link"
	TypeHashtag     = "Hashtag"
	TypeMention     = "Mention"
	TypeInfohash    = "Infohash"
	typeProperty    = "PropertyValue"
	typeCounter     = "InteractionCounter"
)

// Object is a document with a type and an ID: *Actor, *Video, *Note, *CacheFile, *WatchAction,
// *Playlist, *Element, *Tombstone, *Collection, *Activity or *Other.
type Object interface {
	ObjectType() string
	ObjectID() string
}

// Actor is an Application (an instance), a Person (an account), a Group (a channel), a Service or
// an Organization.
type Actor struct {
	Context           json.RawMessage `json:"@context,omitempty"`
	Type              string          `json:"type"`
	ID                string          `json:"id"`
	Following         string          `json:"following,omitempty"`
	Followers         string          `json:"followers,omitempty"`
	Playlists         string          `json:"playlists,omitempty"`
	Inbox             string          `json:"inbox"`
	Outbox            string          `json:"outbox,omitempty"`
	PreferredUsername string          `json:"preferredUsername"`
	URL               string          `json:"url,omitempty"`
	Name              string          `json:"name,omitempty"`
	Endpoints         *Endpoints      `json:"endpoints,omitempty"`
	PublicKey         PublicKey       `json:"publicKey"`
	Published         Time            `json:"published,omitzero"`
	Summary           string          `json:"summary,omitempty"`
	Support           string          `json:"support,omitempty"`
	Icon              []Image         `json:"icon,omitempty"`
	Image             []Image         `json:"image,omitempty"`
	RestrictedToMods  bool            `json:"postingRestrictedToMods,omitempty"` // for Lemmy
	// Discoverable allows Mastodon to list and suggest the actor.
	Discoverable bool `json:"discoverable,omitempty"`
	// Indexable allows Mastodon's search to find the actor's public posts.
	Indexable    bool          `json:"indexable,omitempty"`
	AttributedTo []Attribution `json:"attributedTo,omitempty"`

	InteractionPolicy *InteractionPolicy `json:"interactionPolicy,omitempty"` // only in the Standard dialect
}

// ObjectType implements Object.
func (a *Actor) ObjectType() string { return a.Type }

// ObjectID implements Object.
func (a *Actor) ObjectID() string { return a.ID }

// SharedInbox returns the actor's shared inbox. If the actor has none, it returns the actor's own
// inbox. A shared inbox on another host is ignored, so that an actor cannot direct deliveries at a
// third party.
func (a *Actor) SharedInbox() string {
	if a.Endpoints != nil && SameHost(a.ID, a.Endpoints.SharedInbox) {
		return a.Endpoints.SharedInbox
	}
	return a.Inbox
}

// Note is a comment, or a post.
type Note struct {
	Context       json.RawMessage `json:"@context,omitempty"`
	To            []string        `json:"to"`
	Cc            []string        `json:"cc"`
	Type          string          `json:"type"`
	ID            string          `json:"id"`
	Content       string          `json:"content"`             // HTML or Markdown; see MediaType
	MediaType     string          `json:"mediaType,omitempty"` // text/markdown; empty means HTML
	Summary       string          `json:"summary,omitempty"`   // Mastodon's content warning
	Sensitive     bool            `json:"sensitive,omitempty"`
	InReplyTo     string          `json:"inReplyTo,omitempty"`
	Updated       Time            `json:"updated,omitzero"`
	Published     Time            `json:"published,omitzero"`
	URL           string          `json:"url,omitempty"`
	AttributedTo  string          `json:"attributedTo"`
	ReplyApproval string          `json:"replyApproval,omitempty"` // the id of the ApproveReply
	Tag           []Tag           `json:"tag"`

	InteractionPolicy *InteractionPolicy `json:"interactionPolicy,omitempty"` // only in the Standard dialect
}

// ObjectType implements Object.
func (n *Note) ObjectType() string { return n.Type }

// ObjectID implements Object.
func (n *Note) ObjectID() string { return n.ID }

// CacheFile is an instance's offer to mirror a video's HLS files.
type CacheFile struct {
	Context json.RawMessage `json:"@context,omitempty"`
	Type    string          `json:"type"`
	ID      string          `json:"id"`
	Object  string          `json:"object"` // the video
	Expires *Time           `json:"expires"`
	URL     Link            `json:"url"` // Href is a base URL without a trailing slash
}

// ObjectType implements Object.
func (c *CacheFile) ObjectType() string { return c.Type }

// ObjectID implements Object.
func (c *CacheFile) ObjectID() string { return c.ID }

// WatchAction reports one viewing session to the video's owner, for statistics.
type WatchAction struct {
	Context       json.RawMessage `json:"@context,omitempty"`
	To            []string        `json:"to"`
	Cc            []string        `json:"cc"`
	ID            string          `json:"id"`
	Type          string          `json:"type"`
	Duration      string          `json:"duration"` // PTxS
	StartTime     Time            `json:"startTime,omitzero"`
	EndTime       Time            `json:"endTime,omitzero"`
	Object        string          `json:"object"` // the video
	UUID          string          `json:"uuid"`
	ActionStatus  string          `json:"actionStatus"`
	WatchSections []Section       `json:"watchSections"`
}

// Section is a part of a video that was watched, in seconds.
type Section struct {
	Start float64 `json:"startTimestamp"`
	End   float64 `json:"endTimestamp"`
}

// ObjectType implements Object.
func (w *WatchAction) ObjectType() string { return w.Type }

// ObjectID implements Object.
func (w *WatchAction) ObjectID() string { return w.ID }

// Playlist is an account's playlist. Its elements are paginated, starting at First.
type Playlist struct {
	Context      json.RawMessage `json:"@context,omitempty"`
	To           []string        `json:"to"`
	Cc           []string        `json:"cc"`
	ID           string          `json:"id"`
	Type         string          `json:"type"`
	TotalItems   int64           `json:"totalItems"`
	First        string          `json:"first,omitempty"`
	Name         string          `json:"name"`
	Content      string          `json:"content,omitempty"`
	MediaType    string          `json:"mediaType,omitempty"`
	UUID         string          `json:"uuid"`
	Published    Time            `json:"published,omitzero"`
	Updated      Time            `json:"updated,omitzero"`
	AttributedTo []Attribution   `json:"attributedTo"`
	Icon         *Image          `json:"icon,omitempty"` // PeerTube rejects a list here
}

// ObjectType implements Object.
func (p *Playlist) ObjectType() string { return p.Type }

// ObjectID implements Object.
func (p *Playlist) ObjectID() string { return p.ID }

// IsPublic reports whether To contains Public. A playlist with Public only in Cc is unlisted.
func (p *Playlist) IsPublic() bool { return containsPublic(p.To) }

// Element is one video of a playlist.
type Element struct {
	Context  json.RawMessage `json:"@context,omitempty"`
	Type     string          `json:"type"`
	ID       string          `json:"id"`
	URL      string          `json:"url"`
	Position int64           `json:"position"`
	Start    *float64        `json:"startTimestamp,omitempty"` // seconds
	Stop     *float64        `json:"stopTimestamp,omitempty"`
}

// ObjectType implements Object.
func (e *Element) ObjectType() string { return e.Type }

// ObjectID implements Object.
func (e *Element) ObjectID() string { return e.ID }

// Tombstone is the placeholder for a deleted object.
type Tombstone struct {
	Context json.RawMessage `json:"@context,omitempty"`
	Type    string          `json:"type"`
	ID      string          `json:"id"`
	// The remaining fields are set for comments.
	FormerType string `json:"formerType,omitempty"`
	InReplyTo  string `json:"inReplyTo,omitempty"`
	Published  Time   `json:"published,omitzero"`
	Updated    Time   `json:"updated,omitzero"`
	Deleted    Time   `json:"deleted,omitzero"`
}

// ObjectType implements Object.
func (t *Tombstone) ObjectType() string { return t.Type }

// ObjectID implements Object.
func (t *Tombstone) ObjectID() string { return t.ID }

// Other is an object of an unsupported type.
type Other struct {
	Type string `json:"type"`
	ID   string `json:"id"`
}

// ObjectType implements Object.
func (o *Other) ObjectType() string { return o.Type }

// ObjectID implements Object.
func (o *Other) ObjectID() string { return o.ID }

// Collection is an OrderedCollection, a Collection, or a page of one.
type Collection struct {
	Context    json.RawMessage `json:"@context,omitempty"`
	ID         string          `json:"id"`
	Type       string          `json:"type"`
	TotalItems *int64          `json:"totalItems,omitempty"`
	First      string          `json:"first,omitempty"` // a collection's first page
	Next       string          `json:"next,omitempty"`  // a page's next page
	Prev       string          `json:"prev,omitempty"`
	PartOf     string          `json:"partOf,omitempty"`
	Items      []Item          `json:"orderedItems,omitzero"`
}

// ObjectType implements Object.
func (c *Collection) ObjectType() string { return c.Type }

// ObjectID implements Object.
func (c *Collection) ObjectID() string { return c.ID }

// Item is an entry of a Collection: a URL or an object.
type Item struct {
	ID     string // the URL, or the object's id
	Object Object // nil if there is only a URL
}

// MarshalJSON implements json.Marshaler.
func (i Item) MarshalJSON() ([]byte, error) {
	if i.Object == nil {
		return Encode(i.ID)
	}
	return Encode(i.Object)
}
