package admin

import (
	"context"
	"fmt"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/storage/replica"
	"shoal/internal/sys/effect/loss"
)

// maxNamedVideos limits the titles in a reply, because a node may hold a whole music library.
const maxNamedVideos = 5

// An "only copy" is a recording that one node alone stores completely, so that removing the node
// would lose the recording. onlyCopiesQuery selects which of a node's only copies to count.
type onlyCopiesQuery struct {
	MissingDisk bool `json:"missingDisk" doc:"Count only what is on the node's missing disk."`
}

type onlyCopies struct {
	Count   int      `json:"count" doc:"The node's recordings that have no complete copy in the bucket or on a reachable node that is not draining."`
	Bytes   int64    `json:"bytes" doc:"Their size."`
	Copied  int64    `json:"copied" doc:"How many of those bytes are already elsewhere."`
	Videos  []string `json:"videos" doc:"The titles of up to five of them."`
	Confirm string   `json:"confirm" doc:"The value of the header Shoal-Confirm that removes the node if exactly these would be lost."`
}

func (r JoinRoutes) getOnlyCopies(c *api.Call, q *onlyCopiesQuery, _ *api.None) (onlyCopies, error) {
	all, err := r.Replicas.OnlyCopies(c.Context(), c.Request.PathValue("id"))
	if err != nil {
		return onlyCopies{}, err
	}
	if q.MissingDisk {
		// Seen means that the node could list the recording's files, so they are not on a missing disk.
		all = slices.DeleteFunc(all, func(only replica.OnlyCopy) bool { return only.Seen })
	}
	summary := r.summarize(c.Context(), all)
	summary.Confirm = loss.Token(r.lossesOf(c.Context(), all))
	return summary, nil
}

// checkOnlyCopies refuses to remove a node without which a recording would be lost, unless the
// request has confirmed that loss.
func (s *Service) checkOnlyCopies(ctx context.Context, id string) error {
	all, err := s.Replicas.OnlyCopies(ctx, id)
	if err != nil {
		return fmt.Errorf("check for recordings that only this node has: %w", err)
	}
	if len(all) == 0 {
		return nil
	}
	summary := s.summarize(ctx, all)
	return loss.Confirm(ctx, s.lossesOf(ctx, all), &state.Refusal{
		Code: "only_copies",
		Text: fmt.Sprintf("Videos without a complete copy elsewhere: %d (%.1f MB), such as %q. "+
			"Drain the node and wait, or use --force (in the API, force=true) to lose them.",
			summary.Count, float64(summary.Bytes)/1e6, summary.Videos[0]),
	})
}

// lossesOf returns an item for each recording. Only those that a reply can name get a title.
func (s *Service) lossesOf(ctx context.Context, all []replica.OnlyCopy) []loss.Item {
	items := make([]loss.Item, len(all))
	for i, only := range all {
		items[i] = loss.Item{Kind: loss.OnlyCopy, ID: only.Session}
		if i < api.MaxLossNames {
			items[i].Name = s.titleOf(ctx, only)
		}
	}
	return items
}

func (s *Service) summarize(ctx context.Context, all []replica.OnlyCopy) onlyCopies {
	summary := onlyCopies{Count: len(all), Videos: []string{}}
	for _, only := range all {
		summary.Bytes += only.Bytes
		summary.Copied += only.Copied
		if len(summary.Videos) < maxNamedVideos {
			summary.Videos = append(summary.Videos, s.titleOf(ctx, only))
		}
	}
	return summary
}

// titleOf returns the title of a recording's video or running stream, or else the recording's UUID
// (only.Session).
func (s *Service) titleOf(ctx context.Context, only replica.OnlyCopy) string {
	video, err := s.Catalog.VideoOfRecording(ctx, only.Session)
	if err != nil {
		video, err = s.streamOf(ctx, only.Session)
	}
	if err != nil {
		return only.Session
	}
	return video.Name
}

// streamOf returns the live stream that is being recorded under the given UUID.
func (s *Service) streamOf(ctx context.Context, session string) (catalog.Video, error) {
	found, err := s.Catalog.Session(ctx, session)
	if err != nil {
		return catalog.Video{}, err
	}
	return s.Catalog.Video(ctx, found.Video)
}
