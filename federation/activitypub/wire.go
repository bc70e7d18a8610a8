package activitypub

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Time is a time as it stands in a document: UTC, milliseconds.
type Time struct{ time.Time }

const timeForm = "2006-01-02T15:04:05.000Z"

// At makes a Time.
func At(t time.Time) Time { return Time{t} }

// String writes a time as PeerTube does.
func (t Time) String() string { return t.UTC().Format(timeForm) }

// MarshalJSON is json.Marshaler's.
func (t Time) MarshalJSON() ([]byte, error) { return []byte(`"` + t.String() + `"`), nil }

// parseTime reads a time of RFC 3339, with or without a fraction; zero for anything else.
func parseTime(s string) Time {
	t, err := time.Parse(time.RFC3339, s)
	if err != nil || t.Year() < 1 || t.Year() > 9999 {
		return Time{}
	}
	return Time{t.UTC()}
}

// Seconds writes a duration as PeerTube does: whole seconds, "PT0S" for a live.
func Seconds(n int64) string { return "PT" + strconv.FormatInt(n, 10) + "S" }

// parseSeconds reads such a duration.
func parseSeconds(s string) (int64, bool) {
	digits, begins := strings.CutPrefix(s, "PT")
	digits, ends := strings.CutSuffix(digits, "S")
	n, err := strconv.ParseUint(digits, 10, 63)
	return int64(n), begins && ends && err == nil && len(digits) <= 15
}

// Attribution is an actor in attributedTo. PeerTube 6 writes objects, but for playlists, and PeerTube 8 bare strings: then
// Type is "".
type Attribution struct {
	Type string
	ID   string
}

// MarshalJSON is json.Marshaler's.
func (a Attribution) MarshalJSON() ([]byte, error) {
	if a.Type == "" {
		return Encode(a.ID)
	}
	return Encode(struct {
		Type string `json:"type"`
		ID   string `json:"id"`
	}{a.Type, a.ID})
}

// Image is a picture at a URL.
type Image struct {
	Type      string `json:"type"`
	URL       string `json:"url"`
	MediaType string `json:"mediaType,omitempty"`
	Width     int    `json:"width,omitempty"`
	Height    int    `json:"height,omitempty"`
}

// Link is one entry of a Video's url, or one tag of its HLS entry.
type Link struct {
	Type       string     `json:"type,omitempty"` // Link, or Infohash in a tag
	Name       string     `json:"name,omitempty"`
	Rel        []string   `json:"rel,omitempty"`
	MediaType  string     `json:"mediaType,omitempty"`
	Href       string     `json:"href,omitempty"`
	Height     int        `json:"height,omitempty"`
	Width      int        `json:"width,omitempty"`
	Size       int64      `json:"size,omitempty"` // bytes
	FPS        int        `json:"fps,omitempty"`
	Tag        []Link     `json:"tag,omitzero"` // an HLS link has it, be it empty
	Attachment []Property `json:"attachment,omitempty"`
}

// MarshalJSON is json.Marshaler's. A file says its height even if that is 0: PeerTube knows sound alone by it, and cannot keep a video
// whose file has none (object-to-model-attributes.ts).
func (l Link) MarshalJSON() ([]byte, error) {
	type plain Link
	if !l.IsFile() {
		return Encode(plain(l))
	}
	return Encode(struct {
		plain
		Height int `json:"height"`
	}{plain(l), l.Height})
}

// IsFile says whether a link leads to all of a video in one file.
func (l Link) IsFile() bool {
	switch l.MediaType {
	case MediaMP4, "video/webm", "video/ogg", "audio/mp4":
		return true
	}
	return false
}

// Property is a name and a value: of a file in PeerTube, of a profile in Mastodon.
type Property struct {
	Type  string `json:"type"`
	Name  string `json:"name"`
	Value string `json:"value"`
}

// Tag is an entry of tag: a Hashtag, a Mention.
type Tag struct {
	Type string `json:"type"`
	Name string `json:"name,omitempty"`
	Href string `json:"href,omitempty"`
}

// Identifier is a category, a licence or a language: an entry of PeerTube's lists.
type Identifier struct {
	ID   string `json:"identifier"` // a number for a category, written as text
	Name string `json:"name,omitempty"`
}

// Subtitle is a caption of a video.
type Subtitle struct {
	ID        string `json:"identifier"` // the language
	Name      string `json:"name,omitempty"`
	URL       string `json:"url,omitempty"` // WebVTT
	Automatic bool   `json:"automaticallyGenerated"`
}

// Storyboard is a picture of small pictures of a video.
type Storyboard struct {
	Type string      `json:"type"`
	Rel  []string    `json:"rel"`
	URL  []TileSheet `json:"url"`
}

// TileSheet is a Storyboard's picture.
type TileSheet struct {
	MediaType    string `json:"mediaType"`
	Href         string `json:"href"`
	Width        int    `json:"width"`
	Height       int    `json:"height"`
	TileWidth    int    `json:"tileWidth"`
	TileHeight   int    `json:"tileHeight"`
	TileDuration string `json:"tileDuration"` // PTxS
}

// PublicKey is an actor's key. PEM is SubjectPublicKeyInfo.
type PublicKey struct {
	ID    string `json:"id"`
	Owner string `json:"owner"`
	PEM   string `json:"publicKeyPem"`
}

// Endpoints are shared by the actors of an instance.
type Endpoints struct {
	SharedInbox string `json:"sharedInbox,omitempty"`
}

// Encode writes a document as JSON, without escapes for HTML and without white space.
func Encode(doc any) ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(doc); err != nil {
		return nil, fmt.Errorf("encode document: %w", err)
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), nil
}
