package cards

import (
	"encoding/json"
	"html"
	"net/url"
	"strconv"
	"strings"
	"time"

	"shoal/federation/links"
	"shoal/internal/catalog"
)

// head builds the elements of an HTML head. It escapes content and double-quotes attribute values.
type head struct {
	strings.Builder
	origin      string // the instance's origin
	description string // as written to the meta elements
}

func (h *head) title(text string) {
	h.WriteString("<title>" + html.EscapeString(text) + "</title>\n")
}

// meta writes a meta element. attribute is "name" or, for OpenGraph, "property".
func (h *head) meta(attribute, name, content string) {
	h.WriteString("<meta " + attribute + `="` + name + `" content="` + html.EscapeString(content) + "\">\n")
}

// platform writes the og:platform element, which tells clients that the instance has PeerTube's
// API.
//
// If yt-dlp finds the exact text that PeerTube writes, it calls the API, but always over HTTPS on
// port 443. That call would fail on any other origin. There, the two attributes are written in the
// opposite order, so that yt-dlp misses the element and uses the page's schema.org data.
func (h *head) platform() {
	if host, ok := strings.CutPrefix(h.origin, "https://"); ok && !strings.Contains(host, ":") {
		h.meta("property", "og:platform", "PeerTube")
		return
	}
	h.WriteString(`<meta content="PeerTube" property="og:platform">` + "\n")
}

// link writes a link element. The title is written only if there is a media type.
func (h *head) link(rel, mediaType, title, href string) {
	h.WriteString(`<link rel="` + rel + `"`)
	if mediaType != "" {
		h.WriteString(` type="` + mediaType + `" title="` + html.EscapeString(title) + `"`)
	}
	h.WriteString(` href="` + html.EscapeString(href) + "\">\n")
}

func (h *head) feed(path, title string) {
	h.link("alternate", "application/rss+xml", title, h.origin+path)
}

// image writes the preview image, with its dimensions in pixels.
func (h *head) image(url string, width, height int) {
	h.meta("property", "og:image", url)
	h.meta("property", "og:image:width", strconv.Itoa(width))
	h.meta("property", "og:image:height", strconv.Itoa(height))
}

// player links a page to its embed, for oEmbed, OpenGraph and Twitter cards.
func (h *head) player(title, page, embed string) {
	h.link("alternate", "application/json+oembed", title, h.origin+OEmbed+"?format=json&url="+url.QueryEscape(page))
	h.meta("property", "og:type", "video.other")
	h.meta("property", "og:url", page)
	h.meta("property", "og:video:url", embed)
	if strings.HasPrefix(embed, "https:") {
		h.meta("property", "og:video:secure_url", embed)
	}
	h.meta("property", "og:video:type", "text/html")
	h.meta("property", "og:video:width", strconv.Itoa(playerWidth))
	h.meta("property", "og:video:height", strconv.Itoa(playerHeight))
	h.meta("name", "twitter:card", "player")
	h.meta("name", "twitter:player", embed)
	h.meta("name", "twitter:player:width", strconv.Itoa(playerWidth))
	h.meta("name", "twitter:player:height", strconv.Itoa(playerHeight))
}

// profile writes the elements common to channel and account pages. The page's path is the prefix
// followed by the name. The feed's URL passes the name in the given query parameter.
func (h *head) profile(pathPrefix, name, parameter, title string) {
	page := h.origin + pathPrefix + url.PathEscape(name)
	h.link("canonical", "", "", page)
	h.meta("property", "og:type", "profile")
	h.meta("property", "og:url", page)
	h.meta("name", "twitter:card", "summary")
	h.feed("/feeds/videos.xml?"+parameter+"="+url.QueryEscape(name), title)
}

// jsonLD writes a JSON-LD script, which browsers never execute. json.Marshal escapes HTML
// characters, so the content cannot close the element.
func (h *head) jsonLD(v any) {
	text, err := json.Marshal(v)
	if err != nil {
		return // unreachable for the types passed here
	}
	h.WriteString(`<script type="application/ld+json">` + string(text) + "</script>\n")
}

// videoObject is the structured data for search engines (https://schema.org/VideoObject).
type videoObject struct {
	Context     string          `json:"@context"`
	Type        string          `json:"@type"`
	Name        string          `json:"name"`
	Description string          `json:"description"`
	Thumbnail   []string        `json:"thumbnailUrl"`
	Uploaded    string          `json:"uploadDate"`
	Duration    string          `json:"duration,omitempty"`
	URL         string          `json:"url"`
	Embed       string          `json:"embedUrl"`
	Content     string          `json:"contentUrl,omitempty"`
	Language    string          `json:"inLanguage,omitempty"`
	Keywords    []string        `json:"keywords,omitempty"`
	Family      bool            `json:"isFamilyFriendly"`
	Author      author          `json:"author"`
	Publication *broadcastEvent `json:"publication,omitempty"`
}

type author struct {
	Type string `json:"@type"`
	Name string `json:"name"`
	URL  string `json:"url"`
}

// broadcastEvent is a running or finished live stream (https://schema.org/BroadcastEvent).
type broadcastEvent struct {
	Type  string `json:"@type"`
	Name  string `json:"name"`
	Live  bool   `json:"isLiveBroadcast"`
	Start string `json:"startDate"`
	End   string `json:"endDate,omitempty"`
}

// newVideoObject builds a video's structured data. The string arguments are absolute URLs.
func newVideoObject(v *catalog.Video, h *head, page, embed, preview string) videoObject {
	published := v.Published
	if published.IsZero() {
		published = v.Created
	}
	smallThumbnail := h.origin + links.Thumbnail(v, false)
	o := videoObject{
		Context:     "https://schema.org",
		Type:        "VideoObject",
		Name:        v.Name,
		Description: h.description,
		Thumbnail:   []string{preview, smallThumbnail},
		Uploaded:    published.Format(time.RFC3339),
		URL:         page,
		Embed:       embed,
		Language:    v.Language,
		Keywords:    v.Tags,
		Family:      !v.NSFW,
		Author:      author{"Person", v.Channel.DisplayName, h.origin + "/c/" + url.PathEscape(v.Channel.Name)},
	}
	if v.Duration > 0 {
		// Go's "1h2m3s" becomes the ISO 8601 duration "PT1H2M3S".
		o.Duration = "PT" + strings.ToUpper(v.Duration.Round(time.Second).String())
	}
	if p := links.Playlist(v); p != "" && v.Remote == nil {
		o.Content = h.origin + p
	}
	if v.IsLive && v.State != catalog.WaitingForLive { // a waiting stream has no actual start time
		// Live stays true after the end, because it says that the event was broadcast live.
		o.Publication = &broadcastEvent{Type: "BroadcastEvent", Name: v.Name, Live: true, Start: published.Format(time.RFC3339)}
		if v.State == catalog.LiveEnded {
			o.Publication.End = v.Updated.Format(time.RFC3339)
		}
	}
	return o
}
