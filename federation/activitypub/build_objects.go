package activitypub

import (
	"html"
	"time"
)

// Comment builds the Note for a comment.
func (b Builder) Comment(input CommentFacts) *Note {
	n := &Note{
		Context:       contextNote,
		To:            append([]string{Public}, input.To...),
		Cc:            append([]string{}, input.Cc...),
		Type:          TypeNote,
		ID:            input.ID,
		Content:       input.Content,
		InReplyTo:     input.InReplyTo,
		Updated:       toTime(input.Updated),
		Published:     toTime(input.Published),
		URL:           input.ID,
		AttributedTo:  input.Account,
		ReplyApproval: input.Approval,
		Tag:           []Tag{},
	}
	if input.Markdown {
		n.MediaType = Markdown
	}
	// A top-level comment is a reply to the video itself.
	if n.InReplyTo == "" {
		n.InReplyTo = input.Video
	}
	return n
}

// DeletedComment builds the Tombstone of a deleted comment, using CommentFacts.Updated as the time
// of deletion. It keeps inReplyTo so that remote instances can still resolve the thread of its
// replies.
func (b Builder) DeletedComment(input CommentFacts) *Tombstone {
	n := b.Comment(input)
	return &Tombstone{
		Context: contextPlain, Type: TypeTombstone, ID: n.ID, FormerType: n.Type, InReplyTo: n.InReplyTo,
		Published: n.Published, Updated: n.Updated, Deleted: n.Updated,
	}
}

// LivePost builds the Post with which a channel announces that a stream has started. The id
// argument identifies the broadcast, line is the text of the post, and page is the URL of the watch
// page.
func (b Builder) LivePost(channel, videoUUID, id, line, page string, at time.Time, tags []string) *Note {
	return b.Post(PostFacts{Channel: channel, Video: videoUUID, ID: id, Line: line, Page: page, Card: id, Published: at, Tags: tags})
}

// Post builds a channel's Note with a line of text and a link to a watch page. The Note has no
// attachment, so that Mastodon renders a preview card from the page's OpenGraph tags.
func (b Builder) Post(input PostFacts) *Note {
	actor := b.At.Channel(input.Channel)
	// Mastodon caches the preview card by URL, so a new input.Card in the query gets a new card.
	link := anchor(input.Page+"?broadcast="+input.Card, input.Page)
	n := &Note{
		Context:      contextNote,
		To:           []string{Public},
		Cc:           []string{Followers(actor)},
		Type:         TypeNote,
		ID:           b.At.Post(input.Video, input.ID),
		Content:      "<p>" + html.EscapeString(input.Line) + "</p><p>" + link + "</p>",
		Published:    toTime(input.Published),
		Updated:      toTime(input.Updated),
		URL:          input.Page,
		AttributedTo: actor,
		Tag:          []Tag{},
	}
	for _, t := range input.Tags {
		n.Tag = append(n.Tag, Tag{Type: TypeHashtag, Name: "#" + t})
	}
	return n
}

// CacheFile builds the offer of a mirror. The id argument comes from Addresses.Redundancy and may
// have a suffix. The video argument is the mirrored video's ID. The folder is the base URL of its
// files, without a trailing slash. A zero expiry time means that the offer does not expire.
func (b Builder) CacheFile(id, video, folder string, expires time.Time) *CacheFile {
	c := &CacheFile{
		Context: contextCache, Type: TypeCacheFile, ID: id, Object: video,
		URL: Link{Type: TypeLink, MediaType: MediaHLS, Href: folder},
	}
	if !expires.IsZero() {
		t := At(expires)
		c.Expires = &t
	}
	return c
}

// WatchAction builds the statistics of one viewing session, addressed to the video's owner.
func (b Builder) WatchAction(uuid, video, owner string, start, end time.Time, sections []Section) *WatchAction {
	var seconds float64
	for _, s := range sections {
		seconds += s.End - s.Start
	}
	return &WatchAction{
		Context: contextWatchAction, To: []string{owner}, Cc: []string{}, ID: b.At.Viewer(uuid), Type: TypeWatchAction,
		Duration: Seconds(int64(seconds)), StartTime: At(start), EndTime: At(end), Object: video, UUID: uuid, ActionStatus: statusCompleted,
		WatchSections: append([]Section{}, sections...),
	}
}

// Playlist builds a playlist object.
func (b Builder) Playlist(input PlaylistFacts) *Playlist {
	id := b.At.Playlist(input.UUID)
	p := &Playlist{
		Context:      contextPlaylist,
		ID:           id,
		Type:         TypePlaylist,
		TotalItems:   input.Total,
		Name:         input.Name,
		Content:      omitIfShort(input.Description),
		MediaType:    Markdown,
		UUID:         input.UUID,
		Published:    toTime(input.Published),
		Updated:      toTime(input.Updated),
		AttributedTo: []Attribution{},
	}
	p.To, p.Cc = audience(input.Unlisted, Followers(b.At.Account(input.Account)))
	if input.Total > 0 {
		p.First = pageURL(id, 1)
	}
	if input.Channel != "" {
		p.AttributedTo = []Attribution{{ID: b.At.Channel(input.Channel)}}
	}
	if input.Picture != nil {
		icon := *input.Picture
		icon.Type = TypeImage
		p.Icon = &icon
	}
	return p
}

// Element builds a playlist entry. position starts at 1.
func (b Builder) Element(playlistUUID, id, video string, position int64) *Element {
	return &Element{Context: contextPlaylist, Type: TypeElement, ID: b.At.PlaylistElement(playlistUUID, id), URL: video, Position: position}
}
