// Package replaydetails supplies the tags of downloads and the captions of replays to package vod.
package replaydetails

import (
	"context"

	"shoal/federation/links"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/catalog/library"
	"shoal/internal/event/talks"
	"shoal/internal/storage/recording"
	"shoal/relay/vod"
)

// Source reads the details from the replicated state. All fields are required.
type Source struct {
	Catalog *catalog.Catalog
	Library *library.Library
	Talks   *talks.Store
}

// Tags implements vod.Tagger.
func (s Source) Tags(ctx context.Context, uuid string) (*recording.Tags, error) {
	v, ok := s.Library.Video(uuid)
	if !ok {
		return nil, vod.ErrUnavailable
	}
	talk, err := s.Talks.Details(ctx, v)
	if talk == nil {
		return nil, err // err is nil if the video is not a talk, and so gets no tags
	}
	return &recording.Tags{
		Title:       v.Name,
		Artist:      talk.Speakers,
		Album:       talk.Room,
		Description: talk.Abstract,
		Date:        talk.Date,
		Modified:    v.Updated,
	}, nil
}

// Captions implements vod.CaptionLister.
func (s Source) Captions(ctx context.Context, uuid string) (all []vod.Caption, err error) {
	tracks, err := s.Catalog.Captions(ctx, uuid)
	for _, track := range tracks {
		all = append(all, vod.Caption{
			Language: track.Language,
			Name:     shape.Spoken(track.Language).Label,
			Path:     links.Caption(&catalog.Video{UUID: uuid}, track.Language),
		})
	}
	return all, err
}
