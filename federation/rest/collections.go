package rest

import (
	"slices"
	"time"

	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/event/collections"
)

// UseCollections enables the archive by event and series. It must be called before the API serves
// requests.
func (a *API) UseCollections(store *collections.Store) { a.collections = store }

type collectionsQuery struct {
	ID         string `json:"id" rule:"line,max=320" doc:"Return only this collection."`
	Channel    string `json:"channel" rule:"line,max=320" doc:"Name of a local channel."`
	Stream     string `json:"stream" rule:"line,max=36" doc:"UUID of a stream. Leave out the events, and the series of other streams."`
	Video      string `json:"video" rule:"line,max=36" doc:"UUID of a video. Return only the collection that lists it, with the videos after it and then those before it."`
	Start      int    `json:"start" rule:"min=0,max=10000000" default:"0" doc:"Number of collections to skip."`
	Count      int    `json:"count" rule:"min=1,max=10" default:"10"`
	VideoStart int    `json:"videoStart" rule:"min=0,max=10000000" default:"0" doc:"Number of videos to skip in each collection."`
	VideoCount int    `json:"videoCount" rule:"min=0,max=100" default:"12" doc:"The most videos to return. The collections share it equally."`
}

func (q *collectionsQuery) excludes(group *collections.Collection) bool {
	hasOtherID := q.ID != "" && group.ID != q.ID
	hasOtherStream := q.Stream != "" && group.Kind != collections.Other && group.Stream != q.Stream
	lacksVideo := q.Video != "" && !slices.Contains(group.Videos, q.Video)
	return hasOtherID || hasOtherStream || lacksVideo
}

// videosOf returns a collection's videos. If the query names one of them, the result omits that
// video, and has the videos after it followed by those before it.
func (q *collectionsQuery) videosOf(group *collections.Collection) []string {
	if i := slices.Index(group.Videos, q.Video); i >= 0 {
		return slices.Concat(group.Videos[i+1:], group.Videos[:i])
	}
	return group.Videos
}

type collectionList struct {
	Total int               `json:"total"`
	Data  []videoCollection `json:"data"`
}

type videoCollection struct {
	ID        string        `json:"id"`
	Kind      string        `json:"kind" enum:"event,series,other" doc:"A channel's talks on consecutive days, a show's episodes or a permanent stream's other replays, or all other videos."`
	Name      string        `json:"name" doc:"The name of an event's channel or of a series' show or stream."`
	EventName string        `json:"eventName,omitempty" doc:"The name of an event, if it has one."`
	IsShow    bool          `json:"isShow,omitempty" doc:"The series is a station's show."`
	First     time.Time     `json:"first" doc:"The date of the oldest video."`
	Last      time.Time     `json:"last"`
	Total     int           `json:"total" doc:"The number of videos."`
	Videos    []shape.Video `json:"videos" doc:"An event's from the oldest, and others from the newest."`
}

func (a *API) getCollections(c *call, q *collectionsQuery, _ *None) (collectionList, error) {
	reply := collectionList{Data: []videoCollection{}}
	muted, err := c.mutes()
	if err != nil {
		return reply, err
	}
	if a.collections == nil {
		return reply, nil
	}
	filter := collections.Filter{LoggedIn: c.User != nil, Channel: c.LocalName(q.Channel), MutedAccounts: muted.Accounts}
	all, err := a.collections.List(c.Context(), filter)
	if err != nil {
		return reply, err
	}
	all = slices.DeleteFunc(slices.Clone(all), q.excludes)
	reply.Total = len(all)
	shown := sliceRange(all, q.Start, q.Count)
	for _, group := range shown {
		// The collections on this page share VideoCount equally.
		videos, err := c.listedVideos(sliceRange(q.videosOf(group), q.VideoStart, q.VideoCount/len(shown)))
		if err != nil {
			return reply, err
		}
		reply.Data = append(reply.Data, videoCollection{
			ID:        group.ID,
			Kind:      group.Kind,
			Name:      group.Name,
			EventName: group.EventName,
			IsShow:    group.IsShow,
			First:     group.First,
			Last:      group.Last,
			Total:     len(group.Videos),
			Videos:    videos,
		})
	}
	return reply, nil
}

// listedVideos returns those of the videos that are listed for the caller, in the given order.
func (c *call) listedVideos(uuids []string) ([]shape.Video, error) {
	summaries := []shape.Video{}
	if len(uuids) == 0 {
		return summaries, nil
	}
	videos, _, err := c.api.catalog.Videos(c.Context(), catalog.VideoFilter{Viewer: c.Viewer(), UUIDs: uuids, Count: len(uuids)})
	if err != nil {
		return nil, err
	}
	if err := c.loadTallies(videos); err != nil {
		return nil, err
	}
	slices.SortFunc(videos, func(a, b catalog.Video) int { return slices.Index(uuids, a.UUID) - slices.Index(uuids, b.UUID) })
	for i := range videos {
		summaries = append(summaries, c.videoSummary(&videos[i]))
	}
	return summaries, nil
}

// datedTitle splits a replay's generated title into its name and its date. It returns nil if the
// title was not generated. It also returns nil after an error, because clients then show the whole
// title.
func (c *call) datedTitle(v *catalog.Video) *shape.DatedTitle {
	if v.IsLive || v.Remote != nil {
		return nil
	}
	parts, _ := c.api.catalog.DatedTitle(c.Context(), v.UUID, v.Name)
	if parts == nil || c.recordedTalk(v) != nil { // a talk's title is typed, not generated
		return nil
	}
	return &shape.DatedTitle{Name: parts.Name, Start: shape.Time(parts.Start)}
}

// sliceRange returns up to count elements, beginning at index start.
func sliceRange[T any](all []T, start, count int) []T {
	return all[min(start, len(all)):min(start+count, len(all))]
}
