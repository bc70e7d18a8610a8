package activitypub

import "fmt"

// Decode parses an object or activity. Properties may be URLs, objects or arrays, and @context is
// optional. Unusable values are dropped; use Rules to validate the result. The caller must limit
// the document's size. Errors wrap ErrMalformed.
func Decode(text []byte) (Object, error) {
	n, err := parse(text)
	if err != nil {
		return nil, err
	}
	if n.kind() == "" {
		return nil, fmt.Errorf("%w: missing type", ErrMalformed)
	}
	return n.decode(0), nil
}

// DecodeActivity parses a document posted to an inbox. An unknown activity type is not an error:
// its type, actor and object ID are still returned.
func DecodeActivity(text []byte) (*Activity, error) {
	n, err := parse(text)
	if err != nil {
		return nil, err
	}
	if n.kind() == "" {
		return nil, fmt.Errorf("%w: missing type", ErrMalformed)
	}
	return n.activity(0), nil
}

// maxActivityDepth limits the nesting of activities, as in Undo{Create{CacheFile}}. An activity at
// this depth is decoded as an Other, without its object.
const maxActivityDepth = 3

// decode decodes n according to its type. The depth is the number of activities and collections
// that enclose n, so it is 0 for the top-level document.
func (n jsonObject) decode(depth int) Object {
	switch kind := n.kind(); kind {
	case TypeApplication, TypePerson, TypeGroup, TypeService, TypeOrganization:
		return n.actor()
	case TypeVideo:
		return n.video()
	case TypeNote:
		return n.note()
	case TypeCacheFile:
		return n.cacheFile()
	case TypeWatchAction:
		return n.watchAction()
	case TypePlaylist:
		if n["orderedItems"] != nil { // PeerTube also gives a playlist's pages the type Playlist.
			return n.collection(depth)
		}
		return n.playlist()
	case TypeElement:
		return &Element{
			Type: kind, ID: n.text("id"), URL: n.href("url"), Position: valueOrZero(n.integer("position")),
			Start: n.float("startTimestamp"), Stop: n.float("stopTimestamp"),
		}
	case TypeTombstone:
		return &Tombstone{
			Type: kind, ID: n.text("id"), FormerType: n.text("formerType"), InReplyTo: n.id("inReplyTo"),
			Published: n.time("published"), Updated: n.time("updated"), Deleted: n.time("deleted"),
		}
	case TypeCollection, TypePage, "Collection", "CollectionPage":
		return n.collection(depth)
	default:
		if activityTypes[kind] && depth < maxActivityDepth {
			return n.activity(depth)
		}
		return &Other{Type: kind, ID: n.text("id")}
	}
}

func (n jsonObject) actor() *Actor {
	key := n.child("publicKey") // the first of several
	a := &Actor{
		Type: n.kind(), ID: n.text("id"), Following: n.id("following"), Followers: n.id("followers"), Playlists: n.id("playlists"),
		Inbox: n.id("inbox"), Outbox: n.id("outbox"), PreferredUsername: n.text("preferredUsername"), URL: n.href("url"),
		Name: n.text("name"), PublicKey: PublicKey{ID: key.text("id"), Owner: key.id("owner"), PEM: key.text("publicKeyPem")},
		Published: n.time("published"), Summary: n.text("summary"), Support: n.text("support"), Icon: n.images("icon"),
		Image: n.images("image"), RestrictedToMods: n.boolean("postingRestrictedToMods"), AttributedTo: n.attributions("attributedTo"),
		Discoverable: n.boolean("discoverable"), Indexable: n.boolean("indexable"),
	}
	if shared := n.child("endpoints").id("sharedInbox"); shared != "" {
		a.Endpoints = &Endpoints{SharedInbox: shared}
	}
	return a
}

func (n jsonObject) video() *Video {
	to, _ := n.ids("to")
	cc, _ := n.ids("cc")
	v := &Video{
		To:                    to,
		Cc:                    cc,
		Type:                  n.kind(),
		ID:                    n.text("id"),
		Name:                  n.text("name"),
		Duration:              n.text("duration"),
		UUID:                  n.text("uuid"),
		Views:                 n.integer("views"),
		Sensitive:             n.boolean("sensitive"),
		WaitTranscoding:       n.boolean("waitTranscoding"),
		State:                 n.positiveInt("state"),
		CommentsEnabled:       n.optionalBool("commentsEnabled"),
		CommentsPolicy:        n.positiveInt("commentsPolicy"),
		DownloadEnabled:       n.optionalBool("downloadEnabled"),
		Published:             n.time("published"),
		OriginallyPublishedAt: n.time("originallyPublishedAt"),
		Updated:               n.time("updated"),
		Category:              n.identifier("category"),
		Licence:               n.identifier("licence"),
		Language:              n.identifier("language"),
		Tag:                   n.tags("tag"),
		MediaType:             n.text("mediaType"),
		Content:               n.text("content"),
		Support:               n.text("support"),
		SubtitleLanguage:      n.subtitles("subtitleLanguage"),
		Icon:                  n.images("icon"),
		Preview:               n.storyboards("preview"),
		URL:                   n.links("url"),
		Likes:                 n.id("likes"),
		Dislikes:              n.id("dislikes"),
		Shares:                n.id("shares"),
		Comments:              n.id("comments"),
		HasParts:              n.id("hasParts"),
		EmbedURL:              n.id("embedUrl"),
		Audience:              n.id("audience"),
		AttributedTo:          n.attributions("attributedTo"),
		IsLiveBroadcast:       n.boolean("isLiveBroadcast"),
		LiveSaveReplay:        n.optionalBool("liveSaveReplay"),
		PermanentLive:         n.optionalBool("permanentLive"),
		DVRWindow:             n.text("dvrWindow"),
	}
	if ratio := n.float("aspectRatio"); ratio != nil && *ratio > 0 {
		v.AspectRatio = *ratio
	}
	if mode := n.positiveInt("latencyMode"); mode > 0 {
		v.LatencyMode = &mode
	}
	for _, s := range n.children("schedules") {
		if t := s.time("startDate"); !t.IsZero() {
			v.Schedules = append(v.Schedules, Schedule{t})
		}
	}
	return v
}

func (n jsonObject) note() *Note {
	to, _ := n.ids("to")
	cc, _ := n.ids("cc")
	return &Note{
		To: to, Cc: cc, Type: n.kind(), ID: n.text("id"), Content: n.text("content"), MediaType: n.text("mediaType"),
		Summary: n.text("summary"), Sensitive: n.boolean("sensitive"), InReplyTo: n.id("inReplyTo"), Updated: n.time("updated"),
		Published: n.time("published"), URL: n.href("url"), AttributedTo: n.id("attributedTo"), ReplyApproval: n.id("replyApproval"),
		Tag: n.tags("tag"),
	}
}

func (n jsonObject) cacheFile() *CacheFile {
	c := &CacheFile{Type: n.kind(), ID: n.text("id"), Object: n.id("object")}
	if links := n.links("url"); len(links) > 0 {
		c.URL = links[0]
	}
	if t := n.time("expires"); !t.IsZero() {
		c.Expires = &t
	}
	return c
}

func (n jsonObject) watchAction() *WatchAction {
	to, _ := n.ids("to")
	cc, _ := n.ids("cc")
	w := &WatchAction{
		To: to, Cc: cc, ID: n.text("id"), Type: n.kind(), Duration: n.text("duration"), StartTime: n.time("startTime"),
		EndTime: n.time("endTime"), Object: n.id("object"), UUID: n.text("uuid"), ActionStatus: n.text("actionStatus"),
		WatchSections: []Section{},
	}
	for _, s := range n.children("watchSections") {
		if from, to := s.float("startTimestamp"), s.float("endTimestamp"); from != nil && to != nil {
			w.WatchSections = append(w.WatchSections, Section{Start: *from, End: *to})
		}
	}
	return w
}

func (n jsonObject) playlist() *Playlist {
	to, _ := n.ids("to")
	cc, _ := n.ids("cc")
	p := &Playlist{
		To: to, Cc: cc, ID: n.text("id"), Type: n.kind(), TotalItems: valueOrZero(n.integer("totalItems")), First: n.id("first"),
		Name: n.text("name"), Content: n.text("content"), MediaType: n.text("mediaType"), UUID: n.text("uuid"),
		Published: n.time("published"), Updated: n.time("updated"), AttributedTo: n.attributions("attributedTo"),
	}
	if icons := n.images("icon"); len(icons) > 0 {
		p.Icon = &icons[0]
	}
	return p
}

// collection decodes a collection or one of its pages. Embedded items are decoded only if the
// collection is the top-level document.
func (n jsonObject) collection(depth int) *Collection {
	c := &Collection{
		ID: n.text("id"), Type: n.kind(), TotalItems: n.integer("totalItems"), First: n.id("first"), Next: n.id("next"),
		Prev: n.id("prev"), PartOf: n.id("partOf"),
	}
	// An OrderedCollection lists its entries in "orderedItems", and a plain Collection in "items".
	// Items stays nil if the document has neither.
	key := "orderedItems"
	if n[key] == nil {
		key = "items"
	}
	if n[key] != nil {
		c.Items = []Item{}
	}
	isTopLevel := depth < 1
	for _, v := range n.list(key) {
		item := Item{ID: idOf(v)}
		if o, ok := v.(map[string]any); ok && isTopLevel {
			item.Object = jsonObject(o).decode(depth + 1)
		}
		if item.ID != "" {
			c.Items = append(c.Items, item)
		}
	}
	return c
}

// activity decodes an activity and its embedded object, if there is exactly one.
func (n jsonObject) activity(depth int) *Activity {
	to, toValid := n.ids("to")
	cc, ccValid := n.ids("cc")
	a := &Activity{
		To: to, Cc: cc, Type: n.kind(), ID: n.text("id"), Actor: n.id("actor"), Published: n.time("published"),
		StartAt: n.integer("startAt"), EndAt: n.integer("endAt"), InReplyTo: n.id("inReplyTo"),
		Creator: n.child("signature").text("creator"), invalidAudience: !toValid || !ccValid,
	}
	if a.Type == TypeFlag {
		a.Content, a.MediaType, a.Tag = n.text("content"), n.text("mediaType"), n.tags("tag")
	}
	if a.Type == TypeQuoteRequest || a.Type == TypeFeatureRequest {
		a.Instrument = n.id("instrument")
	}
	if t := n.time("expires"); !t.IsZero() && a.Type == TypeView {
		a.Expires = &t
	}
	if r := n.child("result"); r != nil && a.Type == TypeView {
		// A missing count stays at -1, which Rules rejects.
		a.Result = &Counter{Type: r.kind(), InteractionType: r.text("interactionType"), Count: -1}
		if count := r.integer("userInteractionCount"); count != nil {
			a.Result.Count = *count
		}
	}
	a.Object.IDs, _ = n.ids("object")
	// The property must have a single value (list), and that value must be an embedded object rather
	// than a URL (children).
	if embedded := n.children("object"); len(embedded) == 1 && len(n.list("object")) == 1 {
		a.Object.Object = embedded[0].decode(depth + 1)
	}
	return a
}

func valueOrZero(n *int64) int64 {
	if n == nil {
		return 0
	}
	return *n
}

// IsActivityType reports whether kind is a supported type of activity.
func IsActivityType(kind string) bool { return activityTypes[kind] }
