package activitypub

// attributions reads a list of actors, each of which is a URL or an object with an ID.
func (n jsonObject) attributions(key string) []Attribution {
	var out []Attribution
	for _, v := range n.list(key) {
		a := Attribution{ID: idOf(v)}
		if o, ok := v.(map[string]any); ok {
			a.Type = jsonObject(o).kind()
		}
		if a.ID != "" {
			out = append(out, a)
		}
	}
	return out
}

// images reads Images. A URL may be a string, a Link or an array of Links.
func (n jsonObject) images(key string) []Image {
	var out []Image
	for _, v := range n.list(key) {
		switch v := v.(type) {
		case string:
			out = append(out, Image{Type: TypeImage, URL: v})
		case map[string]any:
			o := jsonObject(v)
			img := Image{
				Type:      o.kind(),
				URL:       o.href("url"),
				MediaType: o.text("mediaType"),
				Width:     o.positiveInt("width"),
				Height:    o.positiveInt("height"),
			}
			if img.URL == "" {
				img.URL = o.id("href")
			}
			if img.URL != "" {
				out = append(out, img)
			}
		}
	}
	return out
}

// links reads Links, treating a string as a link to an HTML page. It returns nil if key is absent.
func (n jsonObject) links(key string) []Link {
	if n[key] == nil {
		return nil
	}
	out := []Link{}
	for _, v := range n.list(key) {
		switch v := v.(type) {
		case string:
			out = append(out, Link{Type: TypeLink, MediaType: MediaHTML, Href: v})
		case map[string]any:
			out = append(out, jsonObject(v).link())
		}
	}
	return out
}

func (n jsonObject) link() Link {
	l := Link{
		Type: n.kind(), Name: n.text("name"), Rel: n.texts("rel"), MediaType: n.text("mediaType"), Href: n.id("href"),
		Height: n.positiveInt("height"), Width: n.positiveInt("width"), FPS: n.positiveInt("fps"),
	}
	if size := n.integer("size"); size != nil && *size > 0 {
		l.Size = *size
	}
	if _, ok := n["tag"].([]any); ok { // PeerTube accepts only an array
		l.Tag = []Link{}
		for _, t := range n.children("tag") {
			delete(t, "tag") // tags do not nest
			l.Tag = append(l.Tag, t.link())
		}
	}
	for _, p := range n.children("attachment") {
		l.Attachment = append(l.Attachment, Property{Type: p.kind(), Name: p.text("name"), Value: p.text("value")})
	}
	return l
}

func (n jsonObject) tags(key string) []Tag {
	out := []Tag{}
	for _, t := range n.children(key) {
		out = append(out, Tag{Type: t.kind(), Name: t.text("name"), Href: t.id("href")})
	}
	return out
}

// identifier reads a category, licence or language. An entry without an identifier is returned with
// an empty ID, which Rules rejects.
func (n jsonObject) identifier(key string) *Identifier {
	if n[key] == nil {
		return nil
	}
	o := n.child(key)
	id := Identifier{Name: o.text("name")}
	id.ID = o.numberText("identifier")
	return &id
}

func (n jsonObject) subtitles(key string) []Subtitle {
	out := []Subtitle{}
	for _, o := range n.children(key) {
		s := Subtitle{ID: o.text("identifier"), Name: o.text("name"), URL: o.href("url"), Automatic: o.boolean("automaticallyGenerated")}
		for _, l := range o.children("url") { // PeerTube 8 lists several formats
			if l.text("mediaType") == "text/vtt" {
				s.URL = l.id("href")
			}
		}
		out = append(out, s)
	}
	return out
}

func (n jsonObject) storyboards(key string) []Storyboard {
	var out []Storyboard
	for _, o := range n.children(key) {
		s := Storyboard{Type: o.kind(), Rel: o.texts("rel")}
		for _, u := range o.children("url") {
			s.URL = append(s.URL, TileSheet{
				MediaType: u.text("mediaType"), Href: u.id("href"), Width: u.positiveInt("width"), Height: u.positiveInt("height"),
				TileWidth: u.positiveInt("tileWidth"), TileHeight: u.positiveInt("tileHeight"), TileDuration: u.text("tileDuration"),
			})
		}
		out = append(out, s)
	}
	return out
}
