package mastodon

import (
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/html"
)

// Post is a status as the user sees it.
type Post struct {
	ID        string
	Author    string
	Text      string   // without markup
	Links     []string // the targets of its links
	InReplyTo string
	Quotable  bool

	edited time.Time
}

// state is the server's database.
type state struct {
	followed map[string]bool // actors that have accepted a follow
	posts    map[string]*Post
	deleted  map[string]bool    // IDs of posts that can never return
	timeline []string           // IDs of posts, oldest first
	boosts   map[[2]string]bool // by actor and post ID
	consents map[string]string  // URLs of authorizations, by the ID of the quoting post or the collection
	reports  []string           // IDs of the reported posts
}

func newState() state {
	return state{
		followed: map[string]bool{},
		posts:    map[string]*Post{},
		deleted:  map[string]bool{},
		boosts:   map[[2]string]bool{},
		consents: map[string]string{},
	}
}

// process applies an activity. For an Announce, fetched is its object. user is the ID of the only local
// account. The .rb files named below are the parts of Mastodon's source whose behavior is imitated.
func (s *state) process(activity, fetched Object, user string) {
	actor, object := activity.id("actor"), activity.Child("object")
	switch activity.Text("type") {
	case "Accept":
		s.accept(activity)
	case "Announce":
		s.boost(actor, fetched)
	case "Create":
		s.create(actor, object, user)
	case "Update":
		s.update(actor, object, user)
	case "Delete":
		s.delete(actor, activity.id("object"))
	case "Flag":
		// There is a report for each local account among the objects (activity/flag.rb).
		if ids := activity.ids("object"); slices.Contains(ids, user) {
			s.reports = append(s.reports, slices.DeleteFunc(ids, func(id string) bool { return id == user })...)
		}
	}
}

// accept follows activity/accept.rb.
func (s *state) accept(activity Object) {
	request := activity.Child("object")
	if request.Text("type") == "Follow" {
		s.followed[activity.id("actor")] = true
		return
	}
	// Otherwise the actor consents to a quote or to a place in a collection. The request's instrument
	// is the quoting post or the collection. Only the author of a quoted post can consent.
	if quoted := s.posts[request.id("object")]; quoted == nil || quoted.Author == activity.id("actor") {
		s.consents[request.id("instrument")] = activity.id("result")
	}
}

// boost follows activity/announce.rb: a second boost by the same actor is ignored.
func (s *state) boost(actor string, object Object) {
	id := object.Text("id")
	if object == nil || !s.followed[actor] || s.deleted[id] || s.boosts[[2]string{actor, id}] {
		return
	}
	s.boosts[[2]string{actor, id}] = true
	if s.posts[id] == nil {
		s.posts[id] = parse(object)
	}
	s.timeline = append(s.timeline, id)
}

// create follows activity/create.rb. A known or deleted post is ignored. So is one that has nothing
// to do with a local user.
func (s *state) create(actor string, object Object, user string) {
	p := parse(object)
	if s.posts[p.ID] != nil || s.deleted[p.ID] || p.Author != actor {
		return
	}
	parent := s.posts[p.InReplyTo]
	answersFollowed := parent != nil && s.followed[parent.Author]
	if !s.followed[actor] && !answersFollowed && !slices.Contains(object.ids("to"), user) {
		return
	}
	s.posts[p.ID] = p
	if s.followed[actor] && p.InReplyTo == "" {
		s.timeline = append(s.timeline, p.ID)
	}
}

// update follows activity/update.rb, which creates an unknown post, and
// process_status_update_service.rb, which edits a post only for a later time of update.
func (s *state) update(actor string, object Object, user string) {
	if kind := object.Text("type"); kind != "Note" && kind != "Video" {
		return
	}
	next := parse(object)
	old := s.posts[next.ID]
	switch {
	case old == nil:
		s.create(actor, object, user)
	case old.Author == actor && next.edited.After(old.edited) && next.Text != old.Text:
		s.posts[next.ID] = next
	}
}

// delete follows activity/delete.rb. Only the author can delete a post, and its replies stay.
func (s *state) delete(actor, id string) {
	if p := s.posts[id]; p != nil && p.Author != actor {
		return
	}
	s.deleted[id] = true
	delete(s.posts, id)
}

// parse follows parser/status_parser.rb. A video's post consists of its name, which is not escaped,
// its summary and its link.
func parse(object Object) *Post {
	p := &Post{ID: object.Text("id"), Author: object.id("attributedTo"), InReplyTo: object.id("inReplyTo")}
	p.edited, _ = time.Parse(time.RFC3339, object.Text("updated"))
	quoters := object.Child("interactionPolicy").Child("canQuote").ids("automaticApproval")
	p.Quotable = slices.Contains(quoters, "https://www.w3.org/ns/activitystreams#Public")
	markup := object.Text("content")
	if object.Text("type") == "Video" {
		markup = "<h2>" + object.Text("name") + "</h2>" + object.Text("summary")
	}
	p.Text, p.Links = Render(markup)
	return p
}

// Render returns the text and the links that a user sees in remote HTML. Mastodon ignores the media
// type, and drops unknown tags (html_aware_formatter.rb).
func Render(markup string) (text string, links []string) {
	var words []string
	for tokens := html.NewTokenizer(strings.NewReader(markup)); tokens.Next() != html.ErrorToken; {
		token := tokens.Token()
		if token.Type == html.TextToken {
			words = append(words, strings.Fields(token.Data)...)
		}
		for _, attribute := range token.Attr {
			if token.Data == "a" && attribute.Key == "href" {
				links = append(links, attribute.Val)
			}
		}
	}
	return strings.Join(words, " "), links
}

// Follows reports whether an actor has accepted the user's follow.
func (s *Server) Follows(actor string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state.followed[actor]
}

// Timeline returns the posts on the user's home timeline, oldest first.
func (s *Server) Timeline() (all []Post) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range s.state.timeline {
		if p := s.state.posts[id]; p != nil {
			all = append(all, *p)
		}
	}
	return all
}

// Posts returns all remote posts that the server has, including replies, in no particular order.
func (s *Server) Posts() (all []Post) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for p := range maps.Values(s.state.posts) {
		all = append(all, *p)
	}
	return all
}

// Authorization returns the URL of the authorization for a quoting post or a collection, or "".
func (s *Server) Authorization(instrument string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state.consents[instrument]
}

// Reports returns the IDs of the user's posts that were reported to the moderators.
func (s *Server) Reports() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.state.reports)
}
