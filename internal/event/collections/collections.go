// Package collections groups a site's listed videos by event and by series, for its archive.
//
// Collections are derived and never stored, so a video that is restricted or deleted no longer
// affects any name, date or count.
package collections

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/internal/catalog"
)

// EventGap is the longest time between two talks of one event.
const EventGap = 48 * time.Hour

// The kinds of collections.
const (
	Event  = "event"  // a channel's talks on consecutive days
	Series = "series" // the episodes of a show or the other replays of a stream
	Other  = "other"  // all remaining videos
)

// Collection is a group of at least one video.
type Collection struct {
	ID          string
	Kind        string
	Name        string // of an event's channel or a series' show or stream
	EventName   string // that an organizer or a program has given to an event, or ""
	Stream      string // UUID of a series' stream
	IsShow      bool   // the series is a station's show
	First, Last time.Time
	Videos      []string // UUIDs: an event's from the oldest, and others from the newest
}

// Filter selects the videos to group.
type Filter struct {
	LoggedIn      bool
	Channel       string // a handle, or "" for all
	MutedAccounts []string
}

// entry is a video with the details that determine its collection.
type entry struct {
	uuid          string
	privacy       catalog.Privacy
	date          time.Time
	isTalk        bool
	eventName     string
	account       string
	channel       string
	channelName   string
	stream        string // UUID of the stream that recorded it, or ""
	streamName    string
	streamPrivacy catalog.Privacy
	show          string // the station's show that it is an episode of, or ""
}

// key identifies the videos that belong together. Its source is the channel for an event, and the
// stream for a series. Several events of one channel share a key; group separates them by EventGap.
type key struct{ kind, source, show string }

func (f Filter) keyOf(e *entry) key {
	switch {
	case e.isTalk:
		return key{kind: Event, source: e.channel}
	// A series reveals the name of its stream or show, so the stream must be listed too.
	case f.lists(e.streamPrivacy):
		return key{kind: Series, source: e.stream, show: e.show}
	}
	return key{kind: Other}
}

func (f Filter) lists(p catalog.Privacy) bool {
	return p.IsListedFor(f.LoggedIn)
}

func (f Filter) includes(e *entry) bool {
	inChannel := f.Channel == "" || strings.EqualFold(f.Channel, e.channel)
	return inChannel && f.lists(e.privacy) && !slices.Contains(f.MutedAccounts, e.account)
}

// group returns the collections, the most recent first. The entries must be in order of their dates.
func group(entries []entry, f Filter) []*Collection {
	entries = slices.DeleteFunc(slices.Clone(entries), func(e entry) bool { return !f.includes(&e) })
	var all []*Collection
	latest := map[key]*Collection{}
	for _, e := range entries {
		k := f.keyOf(&e)
		c := latest[k]
		startsNextEvent := c != nil && e.isTalk && e.date.Sub(c.Last) > EventGap
		if c == nil || startsNextEvent {
			c = newCollection(k, &e)
			latest[k] = c
			all = append(all, c)
		}
		c.Last = e.date
		c.EventName = cmp.Or(c.EventName, e.eventName)
		c.Videos = append(c.Videos, e.uuid)
	}
	for _, c := range all {
		if c.Kind != Event {
			slices.Reverse(c.Videos)
		}
	}
	slices.SortFunc(all, func(a, b *Collection) int { return cmp.Or(b.Last.Compare(a.Last), cmp.Compare(a.ID, b.ID)) })
	return all
}

func newCollection(k key, first *entry) *Collection {
	c := &Collection{ID: k.kind, Kind: k.kind, First: first.date}
	switch {
	case k.kind == Event:
		c.ID = fmt.Sprintf("%s-%s", first.channel, first.date.Format(time.DateOnly))
		c.Name = first.channelName
	case k.show != "":
		c.ID = first.stream + "-" + k.show
		c.Name, c.Stream, c.IsShow = k.show, first.stream, true
	case k.kind == Series:
		c.ID = first.stream
		c.Name, c.Stream = first.streamName, first.stream
	}
	return c
}
