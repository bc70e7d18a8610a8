package feeds

import (
	"strconv"
	"time"
)

// The namespaces of RSS's extensions.
const (
	nsAtom    = "http://www.w3.org/2005/Atom"
	nsDC      = "http://purl.org/dc/elements/1.1/"
	nsMedia   = "http://search.yahoo.com/mrss/"
	nsITunes  = "http://www.itunes.com/dtds/podcast-1.0.dtd"
	nsPodcast = "https://podcastindex.org/namespace/1.0"
)

// writeRSS writes RSS 2.0 (https://www.rssboard.org/rss-specification) with Media RSS
// (https://www.rssboard.org/media-rss). The arguments of newElement are the name of an element, its
// text, and pairs of attribute names and values.
func writeRSS(f *feed) ([]byte, error) {
	channel := newElement("channel", "").withChildren(f.channelElements()...)
	for i := range f.items {
		channel = channel.withChildren(f.items[i].rss())
	}
	rss := newElement("rss", "", "version", "2.0", "xmlns:atom", nsAtom, "xmlns:dc", nsDC, "xmlns:media", nsMedia)
	return rss.withChildren(channel).document()
}

// channelElements returns the leading elements of an RSS channel.
func (f *feed) channelElements() []xmlElement {
	all := []xmlElement{
		newElement("title", f.title),
		newElement("link", f.pageURL),
		newElement("description", rssText(f.description)),
		newElement("language", f.language),
		newElement("generator", "Shoal "+f.version),
		newElement("docs", "https://www.rssboard.org/rss-specification"),
		newElement("atom:link", "", "href", f.selfURL, "rel", "self", "type", "application/rss+xml"),
	}
	if !f.updated.IsZero() {
		all = append(all, newElement("lastBuildDate", rfc822(f.updated)))
	}
	if f.imageURL != "" {
		all = append(all, newElement("image", "").withChildren(
			newElement("url", f.imageURL),
			newElement("title", f.title),
			newElement("link", f.pageURL),
		))
	}
	return all
}

// rss returns the video as an RSS item.
func (it *item) rss() xmlElement {
	element := newElement("item", "").withChildren(
		newElement("title", it.Name),
		newElement("link", it.page),
		newElement("guid", it.page),
		newElement("pubDate", rfc822(it.published)),
		newElement("dc:creator", it.Channel.DisplayName),
	)
	if text := paragraphsHTML(it.Description); text != "" {
		element = element.withChildren(newElement("description", text))
	}
	for _, t := range it.Tags {
		element = element.withChildren(newElement("category", t))
	}
	if it.media.url != "" {
		element = element.withChildren(it.enclosure())
	}
	content := newElement("media:group", "")
	if it.media.url != "" {
		medium := "video"
		if it.media.contentType == typeM4A || it.media.contentType == typeMP3 {
			medium = "audio"
		}
		content = content.withChildren(newElement("media:content", "",
			"url", it.media.url, "type", it.media.contentType, "medium", medium, "isDefault", "true",
			"fileSize", formatPositive(it.media.size), "duration", formatPositive(seconds(it.Duration)), "lang", it.Language))
	}
	rating := "nonadult"
	if it.NSFW {
		rating = "adult"
	}
	return element.withChildren(content.withChildren(
		newElement("media:title", it.Name, "type", "plain"),
		newElement("media:description", it.Description, "type", "plain"),
		newElement("media:rating", rating),
		newElement("media:thumbnail", "", "url", it.preview, "width", "850", "height", "480"),
		newElement("media:thumbnail", "", "url", it.thumbnail, "width", "280", "height", "157"),
		newElement("media:player", "", "url", it.embed),
		newElement("media:community", "").withChildren(newElement("media:statistics", "", "views", strconv.FormatInt(it.Views, 10))),
	))
}

// enclosure returns the item's enclosure. An unknown length is 0.
func (it *item) enclosure() xmlElement {
	return newElement("enclosure", "", "url", it.media.url, "length", strconv.FormatInt(it.media.size, 10), "type", it.media.contentType)
}

func seconds(d time.Duration) int64 { return int64(d.Round(time.Second) / time.Second) }

// formatPositive formats n, or returns "" unless it is positive.
func formatPositive(n int64) string {
	if n <= 0 {
		return ""
	}
	return strconv.FormatInt(n, 10)
}
