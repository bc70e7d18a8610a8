package feeds

import (
	"bytes"
	"encoding/json"
)

// jsonFeed is a JSON Feed 1.1 document (https://www.jsonfeed.org/version/1.1/).
type jsonFeed struct {
	Version     string       `json:"version"`
	Title       string       `json:"title"`
	HomePage    string       `json:"home_page_url"`
	Self        string       `json:"feed_url"`
	Description string       `json:"description,omitempty"`
	Language    string       `json:"language,omitempty"`
	Authors     []jsonAuthor `json:"authors"`
	Items       []jsonItem   `json:"items"`
}

type jsonAuthor struct {
	Name string `json:"name"`
	URL  string `json:"url,omitempty"`
}

type jsonItem struct {
	ID          string           `json:"id"`
	URL         string           `json:"url"`
	Title       string           `json:"title"`
	Text        string           `json:"content_text"`
	Image       string           `json:"image"`
	Published   string           `json:"date_published"`
	Modified    string           `json:"date_modified"`
	Authors     []jsonAuthor     `json:"authors"`
	Tags        []string         `json:"tags,omitempty"`
	Language    string           `json:"language,omitempty"`
	Attachments []jsonAttachment `json:"attachments,omitempty"`
}

type jsonAttachment struct {
	URL      string `json:"url"`
	Type     string `json:"mime_type"`
	Size     int64  `json:"size_in_bytes,omitempty"`
	Duration int64  `json:"duration_in_seconds,omitempty"`
}

func writeJSON(f *feed) ([]byte, error) {
	doc := jsonFeed{
		Version: "https://jsonfeed.org/version/1.1", Title: f.title, HomePage: f.pageURL, Self: f.selfURL, Description: f.description,
		Language: f.language, Authors: []jsonAuthor{{f.author, f.authorURL}}, Items: []jsonItem{},
	}
	for _, it := range f.items {
		entry := jsonItem{
			ID: f.origin + "/videos/watch/" + it.UUID, URL: it.page, Title: it.Name, Text: it.Description, Image: it.preview,
			Published: rfc3339(it.published), Modified: rfc3339(it.Updated), Authors: []jsonAuthor{{Name: it.Channel.DisplayName}},
			Tags: it.Tags, Language: it.Language,
		}
		if it.media.url != "" {
			entry.Attachments = []jsonAttachment{{it.media.url, it.media.contentType, it.media.size, seconds(it.Duration)}}
		}
		doc.Items = append(doc.Items, entry)
	}
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(doc)
	return b.Bytes(), err
}
