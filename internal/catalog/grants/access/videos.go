package access

import (
	"context"
	"strings"

	"shoal/internal/catalog"
)

// The review after a restore lists each unconfirmed video as a waiting grant. The registry has no such
// kind, because no event ends it and a site may have thousands.
const (
	videoKind     = "video"
	videoIDPrefix = "video-"
)

func (r Routes) listVideos(ctx context.Context) ([]Grant, error) {
	videos, err := r.Registry.Catalog.UnconfirmedVideos(ctx)
	all := make([]Grant, len(videos))
	for i, v := range videos {
		all[i] = Grant{ID: videoIDPrefix + v.UUID, Kind: videoKind, Title: v.Name, Video: v.UUID, Waiting: true}
	}
	return all, err
}

// keepPrivate ends a video's wait for the review, and returns its name.
func (r Routes) keepPrivate(ctx context.Context, video string) (name string, err error) {
	v, err := r.Registry.Catalog.UpdateVideo(ctx, video, catalog.VideoChange{Privacy: new(catalog.Private)})
	if err == nil && v.ReplayMorePublic() {
		_, err = r.Registry.Catalog.UpdateLive(ctx, video, catalog.LiveChange{ReplayPrivacy: new(catalog.Private)})
	}
	return v.Name, err
}

// videosAmong returns the UUIDs of the videos that some grant IDs name.
func videosAmong(ids []string) (videos []string) {
	for _, id := range ids {
		if video, ok := strings.CutPrefix(id, videoIDPrefix); ok {
			videos = append(videos, video)
		}
	}
	return videos
}
