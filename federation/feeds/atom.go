package feeds

import "time"

// writeAtom writes Atom (RFC 4287). The arguments of newElement are the name of an element, its
// text, and pairs of attribute names and values.
func writeAtom(f *feed) ([]byte, error) {
	root := newElement("feed", "", "xmlns", nsAtom, "xml:lang", f.language).withChildren(
		newElement("id", f.selfURL),
		newElement("title", f.title),
		newElement("subtitle", f.description),
		newElement("updated", rfc3339(f.updated)),
		newElement("link", "", "rel", "self", "type", "application/atom+xml", "href", f.selfURL),
		newElement("link", "", "rel", "alternate", "type", "text/html", "href", f.pageURL),
		newElement("generator", "Shoal", "version", f.version),
		newElement("author", "").withChildren(newElement("name", f.author), newElement("uri", f.authorURL)),
	)
	for i := range f.items {
		root = root.withChildren(f.items[i].atom(f.origin))
	}
	return root.document()
}

// atom returns the video as an Atom entry.
func (it *item) atom(origin string) xmlElement {
	entry := newElement("entry", "").withChildren(
		newElement("id", origin+"/videos/watch/"+it.UUID),
		newElement("title", it.Name),
		newElement("published", rfc3339(it.published)),
		newElement("updated", rfc3339(it.Updated)),
		newElement("link", "", "rel", "alternate", "type", "text/html", "href", it.page),
		newElement("author", "").withChildren(newElement("name", it.Channel.DisplayName)),
		newElement("content",
			`<p><a href="`+it.page+`"><img src="`+it.preview+`" alt=""></a></p>`+paragraphsHTML(it.Description), "type", "html"),
	)
	for _, t := range it.Tags {
		entry = entry.withChildren(newElement("category", "", "term", t))
	}
	if it.media.url != "" {
		entry = entry.withChildren(newElement("link", "",
			"rel", "enclosure", "type", it.media.contentType, "length", formatPositive(it.media.size), "href", it.media.url))
	}
	return entry
}

// rfc3339 formats t as RFC 3339.
func rfc3339(t time.Time) string {
	if t.IsZero() {
		t = time.Unix(0, 0) // even an empty feed needs a date
	}
	return t.UTC().Format(time.RFC3339)
}
