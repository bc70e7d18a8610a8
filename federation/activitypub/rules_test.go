package activitypub

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

// documentMap returns an outgoing document as a map for editing.
func documentMap(t *testing.T, name string) map[string]any {
	t.Helper()
	text, err := Encode(outgoingDocuments(t, publicKey(t))[name])
	assert.NoError(t, err)
	var m map[string]any
	assert.NoError(t, json.Unmarshal(text, &m))
	return m
}

// mutation sets one field of a document. The path has the form "a.b" or "a.0.b", and a nil value
// deletes the field.
type mutation struct {
	doc, path string
	to        any
	wantErr   string // part of the error text, or "" if the document is valid
}

func (c mutation) apply(t *testing.T) Object {
	t.Helper()
	m := documentMap(t, c.doc)
	if c.wantErr == "Group" {
		m["audience"] = "https://evil.example/video-channels/venue" // the other place where the channel is named
	}
	var at any = m
	parts := strings.Split(c.path, ".")
	for _, p := range parts[:len(parts)-1] {
		if list, is := at.([]any); is {
			at = list[int(p[0]-'0')]
		} else {
			at = at.(map[string]any)[p]
		}
	}
	last := parts[len(parts)-1]
	switch at := at.(type) {
	case map[string]any:
		if c.to == nil {
			delete(at, last)
		} else {
			at[last] = c.to
		}
	case []any:
		at[int(last[0]-'0')] = c.to
	}
	text, err := json.Marshal(m)
	assert.NoError(t, err)
	o, err := Decode(text)
	assert.NoError(t, err)
	return o
}

// validateAsRemote validates a local document as a remote instance would.
func validateAsRemote(o Object) error {
	const host = "https://shoal.example/"
	switch o := o.(type) {
	case *Video:
		return Rules{}.Video(o, host)
	case *Actor:
		return Rules{}.Actor(o, host)
	case *Playlist:
		return Rules{}.Playlist(o, host)
	case *Note:
		return Rules{}.Note(o)
	case *CacheFile:
		return Rules{}.CacheFile(o)
	case *WatchAction:
		return Rules{}.WatchAction(o)
	case *Element:
		return Rules{}.Element(o)
	case *Activity:
		return Rules{}.Activity(o)
	}
	return errors.New("no rule checks this")
}

// TestRules mutates one field at a time.
func TestRules(t *testing.T) {
	long := func(n int) string { return strings.Repeat("é", n) }
	const evil = "https://evil.example/x"
	for _, c := range []mutation{
		{"live-running", "type", "Audio", "nobody"},
		{"live-running", "id", evil, "id"},
		{"live-running", "id", nil, "id"},
		{"live-running", "name", "ab", "name"},
		{"live-running", "name", long(120), ""},
		{"live-running", "name", long(121), "name"},
		{"live-running", "name", strings.Repeat("😀", 120), ""},
		{"live-running", "name", "abc" + strings.Repeat("\uFE0F", 1000), "name"},
		{"live-running", "name", "😀❤️", "name"},
		{"live-running", "name", 5, "name"},
		{"live-running", "uuid", "5", "uuid"},
		{"live-running", "uuid", "{0b8a4d1c-55a2-4a07-93e5-2f0a1c9d7e11}", "uuid"},
		{"live-running", "uuid", "0b8a4d1c-55a2-5a07-93e5-2f0a1c9d7e11", "uuid"},
		{"live-running", "uuid", "0b8a4d1c-55a2-4a07-d3e5-2f0a1c9d7e11", "uuid"},
		{"live-running", "duration", "PT5M", "duration"},
		{"live-running", "duration", "PT-5S", "duration"},
		{"live-running", "duration", "5S", "duration"},
		{"live-running", "duration", 5, "duration"},
		{"live-running", "views", nil, "views"},
		{"live-running", "views", -1, "views"},
		{"live-running", "views", 1.5, "views"},
		{"live-running", "views", "7", ""},
		{"live-running", "published", "yesterday", "published"},
		{"live-running", "updated", nil, "updated"},
		{"live-running", "url", nil, "url"},
		{"live-running", "url", []any{}, ""},
		{"live-running", "icon", nil, "icon"},
		{"live-running", "icon", []any{}, "icon"},
		{"live-running", "icon.0.mediaType", "image/png", ""}, // the other is a JPEG
		{"live-running", "icon", map[string]any{"type": "Image", "url": "https://shoal.example/1.png", "mediaType": "image/png", "width": 1, "height": 1}, ""},
		{"live-running", "icon", map[string]any{"type": "Image", "url": "https://shoal.example/1.svg", "mediaType": "image/svg+xml", "width": 1, "height": 1}, "icon"},
		{"live-running", "icon", map[string]any{"type": "Image", "url": "https://shoal.example/1.jpg", "mediaType": "image/jpeg"}, "icon"},
		{"live-running", "likes", nil, "likes"},
		{"live-running", "dislikes", nil, "dislikes"},
		{"live-running", "shares", "x", "shares"},
		{"live-running", "shares", nil, ""},
		{"live-running", "attributedTo", map[string]any{"type": "Person", "id": "https://shoal.example/accounts/alice"}, ""}, // it is the audience
		{"live-running", "attributedTo", nil, "Group"},
		{"live-running", "attributedTo.1", evil, "Group"},
		{"live-running", "attributedTo", []any{map[string]any{"type": "Person", "id": "https://shoal.example/accounts/alice"}}, "Group"},
		{"live-running", "attributedTo", []any{"https://shoal.example/accounts/alice", "https://shoal.example/video-channels/venue"}, ""},
		{"live-running", "category", map[string]any{"identifier": "music"}, "category"},
		{"live-running", "category", "Music", "category"},
		{"live-running", "licence", map[string]any{"identifier": "CC-BY-4.0"}, ""},
		{"live-running", "language", map[string]any{"name": "English"}, "language"},
		{"live-running", "state", nil, ""},
		{"live-running", "to", nil, ""},
		{"live-running", "latencyMode", 9, ""},

		{"group", "type", "Robot", "nobody"},
		{"group", "id", evil, "id"},
		{"group", "inbox", nil, "inbox"},
		{"group", "inbox", evil, "inbox"},
		{"group", "preferredUsername", "a b", "preferredUsername"},
		{"group", "preferredUsername", nil, "preferredUsername"},
		{"group", "url", nil, ""},
		{"group", "url", "x", "url"},
		{"group", "publicKey", nil, "publicKey"},
		{"group", "publicKey.owner", "https://shoal.example/accounts/alice", "publicKey.owner"},
		{"group", "publicKey.publicKeyPem", "-----BEGIN RSA PUBLIC KEY-----\nAAAA\n-----END RSA PUBLIC KEY-----", "publicKeyPem"},
		{"group", "publicKey.id", evil, "publicKey.id"},
		{"group", "endpoints", nil, ""},
		{"group", "endpoints.sharedInbox", "x", "sharedInbox"},
		{"group", "outbox", "x", "outbox"},
		{"group", "attributedTo", nil, "Person"},
		{"group", "attributedTo.0.id", evil, "Person"},
		{"group", "attributedTo.0.type", "Group", "Person"},
		{"group", "attributedTo.0", "https://shoal.example/accounts/alice", ""},
		{"person", "attributedTo", nil, ""},
		{"person", "name", nil, ""},
		{"person", "summary", "ab", ""},

		{"comment", "content", "", "content"},
		{"comment", "content", long(10_001), "content"},
		{"comment", "inReplyTo", nil, "inReplyTo"},
		{"comment", "published", nil, "published"},
		{"comment", "attributedTo", evil, "attributedTo"},
		{"comment", "to", []any{"https://tube.example/accounts/root"}, "public"},
		{"comment", "to", "as:Public", ""},
		{"comment", "url", "x", "url"},

		{"cache-file", "object", nil, "object"},
		{"cache-file", "expires", nil, ""},
		{"cache-file", "url.mediaType", "application/vnd.apple.mpegurl", "url"},
		{"cache-file", "url.href", evil, "url"},

		{"watch-action", "uuid", "x", "uuid"},
		{"watch-action", "actionStatus", "ActiveActionStatus", "actionStatus"},
		{"watch-action", "endTime", nil, "endTime"},
		{"watch-action", "watchSections.0.endTimestamp", -5, "watchSections"},

		{"playlist", "id", evil, "id"},
		{"playlist", "name", "", "name"},
		{"playlist", "uuid", nil, "uuid"},
		{"playlist", "totalItems", -1, "totalItems"},
		{"playlist-element", "position", 0, "position"},
		{"playlist-element", "url", nil, "url"},

		{"follow", "id", nil, "id"},
		{"follow", "id", evil, "host differs"},
		{"follow", "actor", nil, "actor"},
		{"follow", "object", nil, "single object"},
		{"follow", "object", "x", "object"},
		{"follow", "object", []any{"https://a.example/1", "https://a.example/2"}, "single object"},
		{"follow", "to", "https://a.example/1", ""},
		{"follow", "to", 5, "to or cc"},
		{"follow", "cc", []any{[]any{}}, "to or cc"},
		{"accept", "object", "https://tube.example/accounts/root/follows/4", ""},
		{"accept", "object.type", "Like", "Follow"},
		{"undo-follow", "object", "https://shoal.example/accounts/peertube/follows/4", "activity to undo"},
		{"undo-follow", "object.actor", "https://shoal.example/accounts/bob", "object.actor"},
		{"undo-follow", "object.id", evil, "object.id"},
		{"undo-follow", "object.object", nil, "object.object"},
		{"create-comment", "object.id", evil, "host differs"},
		{"create-comment", "object.attributedTo", "https://shoal.example/accounts/bob", "attributedTo"},
		{"create-comment", "object", "https://shoal.example/videos/watch/1/comments/1", "type"},
		{"create-comment", "object.type", "Article", "type"},
		{"update-video", "object.id", evil, "host differs"},
		{"update-video", "object.name", "x", "name"},
		{"update-actor", "object.id", "https://shoal.example/accounts/bob", "itself"},
		{"create-cache", "object.url.href", evil, "url"},
		{"delete-video", "object", evil, "host differs"},
		{"delete-video", "object", map[string]any{"type": "Tombstone", "id": "https://shoal.example/videos/watch/1"}, ""},
		{"view-counter", "result.userInteractionCount", -1, "result"},
		{"view-counter", "result.userInteractionCount", nil, "result"},
		{"view-counter", "result.type", "x", "result"},
		{"view-counter", "result.interactionType", "LikeAction", "result"},
		{"view-counter", "expires", nil, "result"},
		{"view-together", "expires", nil, ""},
		{"view-together", "result.userInteractionCount", 0, "result"},
		{"flag", "content", "", ""},
		{"flag", "content", long(3001), "content"},
		{"flag", "object", []any{}, "object"},
		{"flag", "object", []any{remoteVideo, remoteActor}, ""},
		{"flag", "startAt", -1, "startAt"},
		{"approve-reply", "inReplyTo", nil, "inReplyTo"},
	} {
		err := validateAsRemote(c.apply(t))
		switch {
		case c.wantErr == "" && err != nil:
			t.Errorf("%s, %s %.60v: %v", c.doc, c.path, c.to, err)
		case c.wantErr == "nobody": // a different type has different rules, or none
			if err == nil {
				t.Errorf("%s, %s %v was accepted", c.doc, c.path, c.to)
			}
		case c.wantErr != "" && (!errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), c.wantErr)):
			t.Errorf("%s, %s %.60v: %v, want an error about %q", c.doc, c.path, c.to, err, c.wantErr)
		}
	}
}

// TestNormalization checks which fields validation silently drops or fills in.
func TestNormalization(t *testing.T) {
	m := documentMap(t, "replay")
	m["state"], m["mediaType"], m["latencyMode"] = 99, "text/plain", 9
	delete(m, "commentsPolicy")
	m["content"] = strings.Repeat("x", maxContentLength+1)
	m["tag"] = []any{
		map[string]any{"type": "Mention", "name": "@x"},
		map[string]any{"type": "Hashtag", "name": "x"},
		map[string]any{"type": "Hashtag", "name": "t1"},
		map[string]any{"type": "Hashtag", "name": "t2"},
		map[string]any{"type": "Hashtag", "name": "t3"},
		map[string]any{"type": "Hashtag", "name": "t4"},
		map[string]any{"type": "Hashtag", "name": "t5"},
		map[string]any{"type": "Hashtag", "name": "t6"},
	}
	link := func(media, href string, more ...any) map[string]any {
		l := map[string]any{"type": "Link", "mediaType": media, "href": href}
		for i := 0; i < len(more); i += 2 {
			l[more[i].(string)] = more[i+1]
		}
		return l
	}
	m["url"] = []any{
		link(MediaHLS, "https://shoal.example/1.m3u8"), // no tag
		link("application/vnd.apple.mpegurl", "https://shoal.example/2.m3u8", "tag", []any{}),
		link(MediaHLS, "https://shoal.example/3.m3u8", "tag", map[string]any{}), // not an array
		link(MediaHLS, "javascript:alert(1)", "tag", []any{}),
		link(MediaHLS, "https://shoal.example/4.m3u8", "tag", []any{}), // kept
		link("", "https://shoal.example/x"),
		link("", "wss://shoal.example/tracker/socket", "rel", []any{"tracker", "websocket"}), // kept
		link("", "udp://shoal.example/", "rel", []any{"tracker"}),
		link(MediaHTML, "javascript:alert(1)"),
		link("application/x-bittorrent;x-scheme-handler/magnet", "magnet:?xt=urn:btih:1"), // kept
	}
	text, err := json.Marshal(m)
	assert.NoError(t, err)
	o, err := Decode(text)
	assert.NoError(t, err)
	v := o.(*Video)
	assert.NoError(t, (Rules{}).Video(v, v.ID))
	if v.State != StatePublished || v.MediaType != Markdown || v.LatencyMode != nil || v.CommentsPolicy != CommentsOn || len(v.Content) != maxContentLength {
		t.Errorf("defaults: %+v", v)
	}
	if len(v.Tag) != maxTags || v.Tag[0].Name != "t1" {
		t.Errorf("tags: %+v", v.Tag)
	}
	if len(v.URL) != 3 || v.HLS().Href != "https://shoal.example/4.m3u8" || v.Page() != v.ID {
		t.Errorf("links: %+v", v.URL)
	}
	none := documentMap(t, "replay")
	delete(none, "commentsPolicy")
	delete(none, "commentsEnabled")
	text, err = json.Marshal(none)
	assert.NoError(t, err)
	o, err = Decode(text)
	assert.NoError(t, err)
	if err := (Rules{}).Video(o.(*Video), ""); err != nil || o.(*Video).CommentsPolicy != CommentsOff {
		t.Errorf("default comments policy = %d, %v", o.(*Video).CommentsPolicy, err)
	}
	a := &Actor{
		Type: TypePerson, ID: "https://a.example/u", Inbox: "https://a.example/u/inbox", PreferredUsername: "u", Summary: "ab",
		PublicKey: PublicKey{ID: "https://a.example/u#main-key", Owner: "https://a.example/u", PEM: publicKey(t)},
		Icon:      []Image{{URL: "https://a.example/1.svg", MediaType: "image/svg+xml"}, {URL: "https://a.example/1.png", MediaType: "image/png"}},
	}
	if err := (Rules{}).Actor(a, a.ID); err != nil || a.Name != "u" || a.Summary != "" || len(a.Icon) != 1 {
		t.Errorf("the actor is %+v, %v", a, err)
	}
}

func TestURL(t *testing.T) {
	for u, want := range map[string][2]bool{ // valid under the default and the local rules
		"https://a.example/x":              {true, true},
		"http://a.example:9000/x?y#z":      {true, true},
		"https://127.0.0.1:9001/x":         {true, true},
		"https://[::1]/x":                  {true, true},
		"https://bücher.example/x":         {true, true},
		"https://xn--bcher-kva.xn--p1ai/x": {true, true},
		"https://localhost:9001/x":         {false, true},
		"https://a.b1/x":                   {false, true},
		"https://-a.example/x":             {false, false},
		"https://a..example/x":             {false, false},
		"https://a.example./x":             {false, false},
		"https://u:p@a.example/x":          {false, false},
		"https:///x":                       {false, false},
		"ftp://a.example/x":                {false, false},
		"javascript:alert(1)":              {false, false},
		"https://a.example/ x":             {false, false},
		"https://a.example/<x>":            {false, false},
		"//a.example/x":                    {false, false},
		"":                                 {false, false},
		"https://a.example/" + strings.Repeat("x", 2000): {false, false},
	} {
		if got := (Rules{}).validURL(u); got != want[0] {
			t.Errorf("%.60q: %v", u, got)
		}
		if got := (Rules{Local: true}).validURL(u); got != want[1] {
			t.Errorf("%.60q, locally: %v", u, got)
		}
	}
}

func TestTruncate(t *testing.T) {
	for _, tc := range []struct {
		in   string
		most int
		want string
	}{{"abc", 5, "abc"}, {"abc", 2, "ab"}, {"a😀b", 2, "a"}, {"a😀b", 3, "a😀"}, {"éé", 1, "é"}, {"", 0, ""}} {
		if got := truncate(tc.in, tc.most); got != tc.want {
			t.Errorf("%q to %d: %q, want %q", tc.in, tc.most, got, tc.want)
		}
	}
}

func TestManyCaptions(t *testing.T) {
	var many []any
	for range maxSubtitles + 1 {
		many = append(many, map[string]any{"identifier": "fr", "url": "https://shoal.example/fr.vtt"})
	}
	v := mutation{doc: "replay", path: "subtitleLanguage", to: many}.apply(t).(*Video)
	if err := (Rules{}).Video(v, ""); err != nil || len(v.SubtitleLanguage) != maxSubtitles {
		t.Errorf("%d are kept, %v", len(v.SubtitleLanguage), err)
	}
}
