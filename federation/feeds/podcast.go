package feeds

import (
	"strconv"
	"strings"

	"github.com/google/uuid"

	"shoal/internal/catalog"
)

// podcastNamespace is the UUID namespace for podcast:guid.
var podcastNamespace = uuid.MustParse("ead4c236-bf58-58c6-a2c6-a6b28d128cb6")

// writePodcast writes RSS with Apple's tags and the tags of the podcast namespace
// (https://github.com/Podcastindex-org/podcast-namespace). Streams are written as liveItem
// elements, so that apps can notify listeners when a stream starts.
func writePodcast(f *feed) ([]byte, error) {
	// The podcast's GUID is derived from the feed's URL without its scheme and trailing slashes.
	_, address, _ := strings.Cut(f.selfURL, "://")
	channel := newElement("channel", "").withChildren(f.channelElements()...).withChildren(
		newElement("podcast:guid", uuid.NewSHA1(podcastNamespace, []byte(strings.TrimRight(address, "/"))).String()),
		newElement("podcast:medium", f.medium()),
		newElement("podcast:person", f.author, "href", f.authorURL),
		newElement("itunes:author", f.author),
		newElement("itunes:explicit", strconv.FormatBool(f.explicit())),
		f.category(),
		newElement("itunes:type", "episodic"),
	)
	if email := f.podcast.OwnerEmail; email != "" {
		owner := newElement("itunes:owner", "").withChildren(newElement("itunes:name", f.author), newElement("itunes:email", email))
		channel = channel.withChildren(owner)
	}
	if f.imageURL != "" {
		channel = channel.withChildren(newElement("itunes:image", "", "href", f.imageURL))
	}
	for i := range f.items {
		channel = channel.withChildren(f.items[i].episode(f))
	}
	rss := newElement("rss", "", "version", "2.0",
		"xmlns:atom", nsAtom, "xmlns:dc", nsDC, "xmlns:itunes", nsITunes, "xmlns:podcast", nsPodcast)
	return rss.withChildren(channel).document()
}

// explicit reports whether any item is marked as sensitive.
func (f *feed) explicit() bool {
	for _, it := range f.items {
		if it.NSFW {
			return true
		}
	}
	return false
}

// liveStates maps stream states to liveItem statuses.
var liveStates = map[catalog.VideoState]string{catalog.WaitingForLive: "pending", catalog.Published: "live", catalog.LiveEnded: "ended"}

// episode returns the XML element for a podcast entry. A video becomes an item element, and a
// stream becomes a liveItem element. A stream's replay is a separate item with the page URL as its
// guid. Each broadcast of a permanent stream is a new liveItem.
func (it *item) episode(f *feed) xmlElement {
	element, guid := newElement("item", ""), newElement("guid", it.page)
	if it.IsLive {
		start, end := it.published, ""
		switch it.State {
		case catalog.WaitingForLive:
			start = it.Updated // the start is unknown, and PeerTube uses this value
		case catalog.LiveEnded:
			end = rfc3339(it.Updated)
		}
		element = newElement("podcast:liveItem", "", "status", liveStates[it.State], "start", rfc3339(start), "end", end)
		guid = newElement("guid", it.UUID+"_"+rfc3339(it.published), "isPermaLink", "false")
	}
	element = element.withChildren(
		newElement("title", it.Name),
		newElement("link", it.page),
		guid,
		newElement("pubDate", rfc822(it.published)),
		newElement("dc:creator", f.author),
		newElement("podcast:person", f.author, "href", f.authorURL),
		newElement("itunes:explicit", strconv.FormatBool(it.NSFW)),
		newElement("podcast:socialInteract", "", "protocol", "activitypub", "uri", f.origin+"/videos/watch/"+it.UUID),
	)
	if text := paragraphsHTML(it.Description); text != "" {
		element = element.withChildren(newElement("description", text))
	}
	if it.Duration > 0 {
		element = element.withChildren(newElement("itunes:duration", strconv.FormatInt(seconds(it.Duration), 10)))
	}
	if it.IsLive {
		element = element.withChildren(newElement("podcast:contentLink", it.Name, "href", it.page))
	}
	// List the main file and, if there is one, a second file. The argument of alternateEnclosure says
	// whether the file is the default.
	if it.media.url != "" {
		element = element.withChildren(it.enclosure(), it.media.alternateEnclosure("true"))
	}
	if it.alternate.url != "" {
		element = element.withChildren(it.alternate.alternateEnclosure("false"))
	}
	return element
}
