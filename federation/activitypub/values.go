package activitypub

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Time is a time that is encoded in UTC with millisecond precision.
type Time struct{ time.Time }

const timeLayout = "2006-01-02T15:04:05.000Z"

// At converts t to a Time.
func At(t time.Time) Time { return Time{t} }

// String formats t as PeerTube does.
func (t Time) String() string { return t.UTC().Format(timeLayout) }

// MarshalJSON implements json.Marshaler.
func (t Time) MarshalJSON() ([]byte, error) { return []byte(`"` + t.String() + `"`), nil }

// parseTime parses an RFC 3339 time with an optional fraction. It returns zero if s is invalid.
func parseTime(s string) Time {
	t, err := time.Parse(time.RFC3339, s)
	if err != nil {
		return Time{}
	}
	if t.Year() < 1 || t.Year() > 9999 {
		return Time{}
	}
	return Time{t.UTC()}
}

// Seconds formats a duration in whole seconds as PeerTube does. A live stream has "PT0S".
func Seconds(n int64) string { return "PT" + strconv.FormatInt(n, 10) + "S" }

// parseSeconds is the inverse of Seconds.
func parseSeconds(s string) (int64, bool) {
	digits, begins := strings.CutPrefix(s, "PT")
	digits, ends := strings.CutSuffix(digits, "S")
	n, err := strconv.ParseUint(digits, 10, 63) // 63 bits fit in an int64
	return int64(n), begins && ends && err == nil && len(digits) <= 15
}

// Attribution is an actor in attributedTo. PeerTube 6 writes it as an object with a type, except in
// playlists. PeerTube 8 writes a bare URL, in which case Type is "".
type Attribution struct {
	Type string
	ID   string
}

// MarshalJSON implements json.Marshaler.
func (a Attribution) MarshalJSON() ([]byte, error) {
	if a.Type == "" {
		return Encode(a.ID)
	}
	return Encode(struct {
		Type string `json:"type"`
		ID   string `json:"id"`
	}{a.Type, a.ID})
}

// Image is a reference to an image.
type Image struct {
	Type      string `json:"type"`
	URL       string `json:"url"`
	MediaType string `json:"mediaType,omitempty"`
	Width     int    `json:"width,omitempty"`
	Height    int    `json:"height,omitempty"`
}

// Link is one entry of a Video's "url" property, or one tag of the video's HLS entry.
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
	Tag        []Link     `json:"tag,omitzero"` // required for an HLS link, even if empty
	Attachment []Property `json:"attachment,omitempty"`
}

// MarshalJSON implements json.Marshaler. A file link always has a height: PeerTube recognizes
// audio-only files by height 0 and cannot store a video whose file has no height
// (object-to-model-attributes.ts).
func (l Link) MarshalJSON() ([]byte, error) {
	type plain Link // has no MarshalJSON method, so encoding it does not recurse
	if !l.IsFile() {
		return Encode(plain(l))
	}
	// The outer Height field has no omitempty, and hides the embedded one.
	return Encode(struct {
		plain
		Height int `json:"height"`
	}{plain(l), l.Height})
}

// IsFile reports whether l links to a complete video or audio file.
func (l Link) IsFile() bool {
	switch l.MediaType {
	case MediaMP4, "video/webm", "video/ogg", "audio/mp4":
		return true
	}
	return false
}

// Property is a name-value pair. PeerTube attaches them to files and Mastodon to profiles.
type Property struct {
	Type  string `json:"type"`
	Name  string `json:"name"`
	Value string `json:"value"`
}

// Tag is an entry of an object's "tag" property, such as a Hashtag or a Mention.
type Tag struct {
	Type string `json:"type"`
	Name string `json:"name,omitempty"`
	Href string `json:"href,omitempty"`
}

// Identifier is an entry from PeerTube's list of categories, licences or languages.
type Identifier struct {
	ID   string `json:"identifier"` // a number for a category, written as text
	Name string `json:"name,omitempty"`
}

// Subtitle is a video's caption track.
type Subtitle struct {
	ID        string `json:"identifier"` // the language
	Name      string `json:"name,omitempty"`
	URL       string `json:"url,omitempty"` // WebVTT
	Automatic bool   `json:"automaticallyGenerated"`
}

// Storyboard is a sprite sheet of preview thumbnails.
type Storyboard struct {
	Type string      `json:"type"`
	Rel  []string    `json:"rel"`
	URL  []TileSheet `json:"url"`
}

// TileSheet describes a Storyboard's image and its tiles.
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

// Encode returns doc as compact JSON without HTML escaping.
func Encode(doc any) ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(doc); err != nil {
		return nil, fmt.Errorf("encode document: %w", err)
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), nil
}
