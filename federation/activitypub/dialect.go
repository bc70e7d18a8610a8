package activitypub

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"
)

// Dialect is a way to write the same object for different software.
type Dialect int

const (
	// PeerTube is what a Builder writes, and what PeerTube and Shoal read. Texts are Markdown, and a
	// video is shown with all its properties.
	PeerTube Dialect = iota
	// Standard is for all other software, such as Mastodon. Texts are HTML, and a video is shown as
	// a post that consists of its name, its summary and its link.
	Standard
)

// DialectOf returns the dialect of the software that has the actor or key with the given ID.
// PeerTube and Shoal are recognized by the paths of their actors.
func DialectOf(actor string) Dialect {
	u, err := url.Parse(actor)
	if err != nil {
		return Standard
	}
	if strings.HasPrefix(u.Path, "/accounts/") || strings.HasPrefix(u.Path, "/video-channels/") {
		return PeerTube
	}
	return Standard
}

// DialectOfClient returns the dialect of the software that has sent a request. The reply then
// varies with the User-Agent header.
func DialectOfClient(header http.Header) Dialect {
	product, _, _ := strings.Cut(header.Get("User-Agent"), "/")
	if product == "PeerTube" || product == "Shoal" {
		return PeerTube
	}
	return Standard
}

// Translate returns a local object or activity in the dialect. It does not modify o, and returns o
// itself if the dialects do not differ for its type.
func (d Dialect) Translate(o Object) Object {
	if d == PeerTube {
		return o
	}
	switch o := o.(type) {
	case *Video:
		return standardVideo(*o)
	case *Note:
		return standardNote(*o)
	case *Actor:
		return standardActor(*o)
	case *Activity:
		return standardActivity(*o)
	case *Collection:
		return standardCollection(*o)
	}
	return o
}

// markupStart matches the characters of a name that would begin a tag or a character reference.
var markupStart = regexp.MustCompile(`<|&[#\w]+;`)

// The functions below translate a copy of an object to the Standard dialect. An interaction policy
// states what remote users may do without approval: postPolicy lets everyone quote, like, share and
// reply, and actorPolicy lets everyone feature the actor in a collection. withConsentTerms adds the
// policy's property names to the @context.

func standardVideo(v Video) *Video {
	// Mastodon puts the name into HTML as it is (status_parser.rb, processed_text). Other software
	// shows it as text, so only what Mastodon would misread is escaped.
	v.Name = markupStart.ReplaceAllStringFunc(v.Name, strings.NewReplacer("<", "&lt;", "&", "&amp;").Replace)
	v.Summary = TextToHTML(v.Teaser)
	v.Content, v.MediaType = TextToHTML(v.Content), ""
	v.Replies = v.Comments
	if len(v.To) > 0 { // an unlisted video has no audience
		v.InteractionPolicy, v.Context = postPolicy, withConsentTerms(v.Context)
	}
	return &v
}

func standardNote(n Note) *Note {
	if n.MediaType == Markdown {
		n.Content, n.MediaType = TextToHTML(n.Content), ""
	}
	// A Note that is not a reply is a channel's post, which may be quoted. A reply is a comment and
	// gets no policy, because its author has not agreed to being quoted.
	if n.InReplyTo == "" {
		n.InteractionPolicy, n.Context = postPolicy, withConsentTerms(n.Context)
	}
	return &n
}

func standardActor(a Actor) *Actor {
	a.Summary = TextToHTML(a.Summary)
	if a.Discoverable {
		a.InteractionPolicy, a.Context = actorPolicy, withConsentTerms(a.Context)
	}
	return &a
}

func standardActivity(a Activity) *Activity {
	switch a.Type {
	case TypeCreate, TypeUpdate:
		if a.Object.Object != nil {
			a.Object, a.Context = Whole(Standard.Translate(a.Object.Object)), withConsentTerms(a.Context)
		}
	case TypeFlag:
		// Mastodon makes a report for each account among the objects (activity/flag.rb), whereas
		// PeerTube accepts only one URL. So add the reported account, which is the first recipient,
		// unless it is already the object.
		if len(a.To) > 0 && a.To[0] != a.Object.ID() {
			a.Object = Target{IDs: []string{a.To[0], a.Object.ID()}}
		}
	}
	return &a
}

func standardCollection(c Collection) *Collection {
	if len(c.Items) == 0 {
		return &c
	}
	items := make([]Item, len(c.Items))
	for i, item := range c.Items {
		if item.Object != nil {
			item.Object = Standard.Translate(item.Object)
		}
		items[i] = item
	}
	c.Items = items
	return &c
}
