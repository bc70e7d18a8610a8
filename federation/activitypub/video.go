package activitypub

import (
	"encoding/json"
	"slices"
)

// States of a video. Only these are sent between instances.
const (
	StatePublished = 1
	StateWaiting   = 4 // a live stream that is not running
	StateEnded     = 5 // a live stream that has ended and has no replay yet
)

// Latency modes of a live stream.
const (
	LatencyDefault = 1
	LatencyHigh    = 2
	LatencySmall   = 3 // disables P2P
)

// Comment policies.
const (
	CommentsOn       = 1
	CommentsOff      = 2
	CommentsApproval = 3
)

// Media types in a Video.
const (
	MediaHLS      = "application/x-mpegURL" // the only spelling that PeerTube accepts
	MediaMP4      = "video/mp4"
	MediaHTML     = "text/html"
	MediaJSON     = "application/json"
	MediaJPEG     = "image/jpeg"
	Markdown      = "text/markdown"
	nameSHA256    = "sha256"
	relTracker    = "tracker"
	relSocket     = "websocket"
	relStoryboard = "storyboard"
	linkSocket    = "tracker-" + relSocket
)

// Video is a video or a live stream.
type Video struct {
	Context               json.RawMessage `json:"@context,omitempty"`
	To                    []string        `json:"to"`
	Cc                    []string        `json:"cc"`
	Type                  string          `json:"type"`
	ID                    string          `json:"id"`
	Name                  string          `json:"name"`
	Duration              string          `json:"duration"` // PTxS
	UUID                  string          `json:"uuid"`
	Views                 *int64          `json:"views,omitempty"`
	Sensitive             bool            `json:"sensitive"`
	WaitTranscoding       bool            `json:"waitTranscoding"`
	State                 int             `json:"state,omitempty"`
	CommentsEnabled       *bool           `json:"commentsEnabled,omitempty"`
	CommentsPolicy        int             `json:"commentsPolicy,omitempty"`
	DownloadEnabled       *bool           `json:"downloadEnabled,omitempty"`
	Published             Time            `json:"published,omitzero"`
	OriginallyPublishedAt Time            `json:"originallyPublishedAt,omitzero"`
	Updated               Time            `json:"updated,omitzero"`
	Category              *Identifier     `json:"category,omitempty"`
	Licence               *Identifier     `json:"licence,omitempty"`
	Language              *Identifier     `json:"language,omitempty"`
	Tag                   []Tag           `json:"tag"`
	MediaType             string          `json:"mediaType,omitempty"`
	Content               string          `json:"content,omitempty"`
	Support               string          `json:"support,omitempty"`
	SubtitleLanguage      []Subtitle      `json:"subtitleLanguage"`
	Icon                  []Image         `json:"icon"`
	Preview               []Storyboard    `json:"preview,omitempty"`
	AspectRatio           float64         `json:"aspectRatio,omitempty"`
	URL                   []Link          `json:"url"`
	Likes                 string          `json:"likes,omitempty"`
	Dislikes              string          `json:"dislikes,omitempty"`
	Shares                string          `json:"shares,omitempty"`
	Comments              string          `json:"comments,omitempty"`
	HasParts              string          `json:"hasParts,omitempty"`
	// PeerTube 8 offers no embed code for a video without EmbedURL.
	EmbedURL        string        `json:"embedUrl,omitempty"`
	AttributedTo    []Attribution `json:"attributedTo"`
	Audience        string        `json:"audience,omitempty"` // the channel (FEP-1b12)
	IsLiveBroadcast bool          `json:"isLiveBroadcast"`
	// The next three fields are null unless the video is a live stream.
	LiveSaveReplay *bool      `json:"liveSaveReplay"`
	PermanentLive  *bool      `json:"permanentLive"`
	LatencyMode    *int       `json:"latencyMode"`
	DVRWindow      string     `json:"dvrWindow,omitempty"` // PTxS; since PeerTube 8.2
	Schedules      []Schedule `json:"schedules,omitempty"`

	// Teaser is plain text that is never sent itself. Dialect.Translate builds Summary from it, and
	// sets the fields below, only for software other than PeerTube and Shoal (the Standard
	// dialect).
	Teaser            string             `json:"-"`
	Summary           string             `json:"summary,omitempty"` // PeerTube would show it as a content warning
	Replies           string             `json:"replies,omitempty"`
	InteractionPolicy *InteractionPolicy `json:"interactionPolicy,omitempty"`
}

// Schedule is an announced start time of a live stream.
type Schedule struct {
	StartDate Time `json:"startDate"`
}

// ObjectType implements Object.
func (v *Video) ObjectType() string { return v.Type }

// ObjectID implements Object.
func (v *Video) ObjectID() string { return v.ID }

// HLS returns the link to the video's HLS playlist, or nil. As in PeerTube, a link without a tag
// list is ignored.
func (v *Video) HLS() *Link {
	for i := range v.URL {
		if v.URL[i].MediaType == MediaHLS && v.URL[i].Tag != nil {
			return &v.URL[i]
		}
	}
	return nil
}

// Owners returns the actors that may be the video's channel. PeerTube 8 may name the channel only
// in audience (FEP-1b12).
func (v *Video) Owners() []Attribution {
	if v.Audience == "" {
		return v.AttributedTo
	}
	// Clip makes append copy the slice instead of writing to the array of v.AttributedTo.
	return append(slices.Clip(v.AttributedTo), Attribution{ID: v.Audience})
}

// Page returns the URL of the video's watch page, or its ID if there is none.
func (v *Video) Page() string {
	for _, l := range v.URL {
		if l.MediaType == MediaHTML {
			return l.Href
		}
	}
	return v.ID
}

// IsPublic reports whether To contains Public. PeerTube sends unlisted videos with empty to and cc.
func (v *Video) IsPublic() bool { return containsPublic(v.To) }

// containsPublic reports whether a list of recipients contains Public in any of the forms of
// ActivityPub section 5.6.
func containsPublic(recipients []string) bool {
	for _, id := range recipients {
		if id == Public || id == "as:Public" || id == "Public" {
			return true
		}
	}
	return false
}
