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
	Series = "series" // the episodes of a show or the other replays of a stream, if there are several
	Other  = "other"  // all remaining videos
)

// Collection is a group of at least one video.
type Collection struct {
	ID          string
	Kind        string
	Name        string // of an event's channel or a series' show or stream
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

func (e *entry) streamKey() key { return key{kind: Series, source: e.stream} }

func (e *entry) showKey() key { return key{kind: Series, source: e.stream, show: e.show} }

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
	sizes := seriesSizes(entries, f)
	var all []*Collection
	latest := map[key]*Collection{}
	for _, e := range entries {
		k := key{kind: Other}
		switch {
		case e.isTalk:
			k = key{kind: Event, source: e.channel}
		case sizes[e.showKey()] > 1:
			k = e.showKey()
		case sizes[e.streamKey()] > 1:
			k = e.streamKey()
		}
		c := latest[k]
		startsNextEvent := c != nil && e.isTalk && e.date.Sub(c.Last) > EventGap
		if c == nil || startsNextEvent {
			c = newCollection(k, &e)
			latest[k] = c
			all = append(all, c)
		}
		c.Last = e.date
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

// seriesSizes counts the videos that each series would have. A show with only one episode gets no
// series of its own, so that episode is also counted in its stream's series.
func seriesSizes(entries []entry, f Filter) map[key]int {
	sizes := map[key]int{}
	for _, e := range entries {
		// A series reveals the name of its stream or show, so the stream must be listed too. For a
		// video without a show, showKey equals streamKey.
		if !e.isTalk && f.lists(e.streamPrivacy) {
			sizes[e.showKey()]++
		}
	}
	for _, e := range entries {
		if !e.isTalk && e.show != "" && sizes[e.showKey()] == 1 {
			sizes[e.streamKey()]++
		}
	}
	return sizes
}

func newCollection(k key, first *entry) *Collection {
	c := &Collection{ID: k.kind, Kind: k.kind, First: first.date}
	switch {
	case k.kind == Event:
		c.ID = fmt.Sprintf("%s-%s", first.channel, first.date.Format(time.DateOnly))
		c.Name = first.channelName
	case k.show != "":
		c.ID = first.stream + "-" + k.show
		c.Name = k.show
	case k.kind == Series:
		c.ID = first.stream
		c.Name = first.streamName
	}
	return c
}
