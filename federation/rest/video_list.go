package rest

import (
	"errors"
	"net/http"
	"strings"

	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/live/listing"
)

// page holds the pagination parameters of a list.
type page struct {
	Start int `json:"start" rule:"min=0,max=10000000" default:"0" doc:"Number of results to skip."`
	Count int `json:"count" rule:"min=0,max=100" default:"15"`
}

// bounds returns the offset and page size for a catalog query. The size is at least 1, because the
// catalog would replace 0 with its default of 15.
func (p *page) bounds() (start, count int) { return p.Start, max(p.Count, 1) }

// withTotal is the value of pageReply's skipCount argument for a reply that includes the total.
const withTotal = false

// pageReply builds the reply to a list request, passing each item to convert. The list holds the
// page's items. The total is the number of all matches, and is omitted if skipCount is set. A query
// with count=0 gets only the total.
func pageReply[T, S any](p *page, skipCount bool, total int, list []T, convert func(*T) S) shape.Page[S] {
	result := shape.Page[S]{Data: make([]S, 0, len(list))}
	if !skipCount {
		result.Total = &total
	}
	if p.Count == 0 {
		return result
	}
	for i := range list {
		result.Data = append(result.Data, convert(&list[i]))
	}
	return result
}

// videosQuery is PeerTube's query for listing videos
// (packages/models/src/search/videos-common-query.model.ts).
type videosQuery struct {
	page
	Sort             string   `json:"sort" rule:"line,max=40" doc:"Sort field, such as publishedAt, createdAt, name, duration, views or trending. Prefix with - for descending order."`
	SkipCount        bool     `json:"skipCount"`
	NSFW             string   `json:"nsfw" enum:"true,false,both" default:"both"`
	IsLive           *bool    `json:"isLive"`
	IsLocal          *bool    `json:"isLocal"`
	Host             string   `json:"host" rule:"line,max=255"`
	Search           string   `json:"search" rule:"line,max=255"`
	CategoryOneOf    []int64  `json:"categoryOneOf" rule:"max=50"`
	LicenceOneOf     []int64  `json:"licenceOneOf" rule:"max=50"`
	LanguageOneOf    []string `json:"languageOneOf" rule:"max=50" item:"line,max=10"`
	TagsOneOf        []string `json:"tagsOneOf" rule:"max=50" item:"line,max=30"`
	TagsAllOf        []string `json:"tagsAllOf" rule:"max=50" item:"line,max=30"`
	HasHLSFiles      *bool    `json:"hasHLSFiles"`
	HasWebVideoFiles *bool    `json:"hasWebVideoFiles"`
	Include          int64    `json:"include" rule:"min=0,max=1023" default:"0" doc:"Moderators only. Bit mask: 1 includes videos that are not in the published state."`
	PrivacyOneOf     []int64  `json:"privacyOneOf" rule:"max=5" enum:"1,2,3,4,5" doc:"Moderators only."`

	IncludeScheduledLive bool `json:"includeScheduledLive" doc:"Also list waiting streams that have an upcoming start time."`
}

// includeUnpublished is the flag in the include query parameter that adds videos in all other
// states, such as waiting and ended streams (packages/models/src/videos/video-include.enum.ts).
const includeUnpublished = 1

// videoFilter converts a query to a catalog filter. The boolean result is true if no video can
// match the query.
func (c *call) videoFilter(q *videosQuery) (f catalog.VideoFilter, matchesNothing bool, err error) {
	f = catalog.VideoFilter{
		Viewer: c.Viewer(), IsLive: q.IsLive, Search: q.Search, Sort: q.Sort,
		Tags: q.TagsOneOf, AllTags: q.TagsAllOf,
		Categories: q.CategoryOneOf, Licences: q.LicenceOneOf, Languages: q.LanguageOneOf,
	}
	f.Start, f.Count = q.bounds()
	if q.NSFW != "both" {
		f.NSFW = new(q.NSFW == "true")
	}
	if (q.Include != 0 || len(q.PrivacyOneOf) > 0) && !auth.CanModerate(c.Caller()) {
		return f, false, api.Errorf(http.StatusUnauthorized, "You are not allowed to see all videos.")
	}
	for _, p := range q.PrivacyOneOf {
		f.Privacies = append(f.Privacies, catalog.Privacy(p))
	}
	if q.Include&includeUnpublished != 0 {
		f.States = allStates()
	} else if q.IncludeScheduledLive {
		f.States, f.OnlyScheduled = []catalog.VideoState{catalog.Published, catalog.WaitingForLive}, true
	}
	f.Locality = localityFilter(q.IsLocal)
	// The filter's Host matches remote instances, so this instance's own host becomes LocalOnly.
	if host := strings.ToLower(q.Host); host == c.Origin.Host && f.Locality != catalog.RemoteOnly {
		f.Locality = catalog.LocalOnly
	} else if host != "" {
		f.Host = host
	}
	if f.Muted, err = c.mutes(); err != nil {
		return f, false, err
	}
	f.HasFile = q.HasWebVideoFiles
	// Every video counts as having HLS files, so a query for those without them matches nothing.
	asksForNoHLS := q.HasHLSFiles != nil && !*q.HasHLSFiles
	return f, asksForNoHLS, nil
}

// localityFilter converts PeerTube's isLocal parameter. If the parameter is absent, both local and
// remote videos are listed.
func localityFilter(local *bool) catalog.Locality {
	switch {
	case local == nil:
		return catalog.LocalAndRemote
	case *local:
		return catalog.LocalOnly
	}
	return catalog.RemoteOnly
}

// allStates returns all video states.
func allStates() []catalog.VideoState {
	return []catalog.VideoState{catalog.Published, catalog.WaitingForLive, catalog.LiveEnded, catalog.Processing, catalog.ProcessingFailed}
}

// listing returns a view of the catalog that also knows of the streams that have ended while this
// node was cut off from its cluster. The catalog itself still has them as live.
func (a *API) listing() listing.Catalog {
	return listing.Catalog{Catalog: a.catalog, Broadcasts: a.Broadcasts}
}

// listVideos returns a page of videos for q. The narrow callback adds restrictions to the filter.
func (c *call) listVideos(q *videosQuery, narrow func(*catalog.VideoFilter)) (shape.Page[shape.Video], error) {
	f, matchesNothing, err := c.videoFilter(q)
	if err != nil {
		return shape.Page[shape.Video]{}, err
	}
	narrow(&f)
	var videos []catalog.Video
	var total int
	if !matchesNothing {
		if videos, total, err = c.api.listing().Videos(c.Context(), f); err != nil {
			return shape.Page[shape.Video]{}, err
		}
	}
	if err := c.loadTallies(videos); err != nil {
		return shape.Page[shape.Video]{}, err
	}
	convert := c.videoSummary
	// Only moderators may set include, and they also get each video's state.
	if q.Include != 0 {
		convert = c.managedVideo
	}
	list := pageReply(&q.page, q.SkipCount, total, videos, convert)
	if q.IncludeScheduledLive {
		err = c.addSchedules(list.Data, videos)
	}
	return list, err
}

// tryPageReply is like pageReply, for a conversion that can fail.
func tryPageReply[T, S any](p *page, total int, list []T, convert func(*T) (S, error)) (shape.Page[S], error) {
	var failed error
	result := pageReply(p, withTotal, total, list, func(item *T) S {
		s, err := convert(item)
		failed = errors.Join(failed, err)
		return s
	})
	return result, failed
}
