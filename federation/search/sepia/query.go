// Package sepia defines the requests and replies of a PeerTube search index such as SepiaSearch,
// and validates the videos, channels and playlists that instances and indexes return.
package sepia

import (
	"encoding/json"
	"slices"
	"time"
)

// Kind is a type of search result. Its values are stored in the index.
type Kind int

// The kinds, in the order in which they are crawled.
const (
	Videos Kind = iota
	Channels
	Playlists
)

// Kinds lists every Kind.
var Kinds = [...]Kind{Videos, Channels, Playlists}

// String returns the kind's name in API paths.
func (k Kind) String() string {
	return [...]string{"videos", "video-channels", "video-playlists"}[k]
}

// SearchPath returns the path of the kind's search endpoint, relative to an index's URL.
func (k Kind) SearchPath() string { return "/api/v1/search/" + k.String() }

// Query is a search request. PeerTube sends it as the JSON body of a POST, and other clients send
// it as a query string. Package schema interprets the struct tags. Filters that do not apply to a
// kind are ignored.
type Query struct {
	Search string `json:"search,omitempty" rule:"max=1000"`
	Start  int    `json:"start" rule:"min=0,max=9000" default:"0"`
	Count  int    `json:"count" rule:"min=0,max=500" default:"20"`
	Sort   string `json:"sort,omitempty" rule:"line,max=40"`
	Host   string `json:"host,omitempty" rule:"line,max=255"`

	BlockedHosts    []string `json:"blockedHosts,omitempty" rule:"max=10000"`
	BlockedAccounts []string `json:"blockedAccounts,omitempty" rule:"max=10000"` // name@host
	UUIDs           []string `json:"uuids,omitempty" rule:"max=100"`             // long or short
	Handles         []string `json:"handles,omitempty" rule:"max=100"`           // of channels

	NSFW           string     `json:"nsfw,omitempty" enum:"true,false,both"`
	IsLive         *bool      `json:"isLive,omitempty"`
	Categories     []int64    `json:"categoryOneOf,omitempty" rule:"max=50"`
	Licences       []int64    `json:"licenceOneOf,omitempty" rule:"max=50"`
	Languages      []string   `json:"languageOneOf,omitempty" rule:"max=250"`
	BoostLanguages []string   `json:"boostLanguages,omitempty" rule:"max=50"`
	TagsOneOf      []string   `json:"tagsOneOf,omitempty" rule:"max=50"`
	TagsAllOf      []string   `json:"tagsAllOf,omitempty" rule:"max=50"`
	StartDate      *time.Time `json:"startDate,omitempty"`
	EndDate        *time.Time `json:"endDate,omitempty"`
	OriginalStart  *time.Time `json:"originallyPublishedStartDate,omitempty"`
	OriginalEnd    *time.Time `json:"originallyPublishedEndDate,omitempty"`
	DurationMin    int64      `json:"durationMin,omitempty" rule:"min=0"` // seconds
	DurationMax    int64      `json:"durationMax,omitempty" rule:"min=0"` // 0 for no limit
}

// Page is a reply to a search, or a part of an instance's list. Its items stay encoded, so that
// one invalid item does not spoil the others.
type Page struct {
	Total int               `json:"total"`
	Data  []json.RawMessage `json:"data"`
}

// maxPageItems is the largest Query.Count.
const maxPageItems = 500

// UnmarshalJSON keeps the first maxPageItems items. Without that limit, a hostile reply with many
// tiny items, such as [0,0,0], would take many times its size in memory. Data is nil if there is no
// list.
func (p *Page) UnmarshalJSON(data []byte) error {
	var page struct {
		Total int
		Data  *[maxPageItems]json.RawMessage // decoding into an array discards the rest
	}
	if err := json.Unmarshal(data, &page); err != nil {
		return err
	}
	*p = Page{Total: page.Total}
	if page.Data != nil {
		// Remove the array's unused elements, which are nil.
		p.Data = slices.DeleteFunc(page.Data[:], func(item json.RawMessage) bool { return item == nil })
	}
	return nil
}
