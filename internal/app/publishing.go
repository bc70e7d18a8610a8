package app

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/live"
	"shoal/internal/media/captions"
	"shoal/internal/network/uplink"
	"shoal/internal/storage/publishing"
	"shoal/internal/storage/replica"
	"shoal/relay/restream"
	"shoal/relay/vod"
)

// attachPublishing copies videos and streams to users' accounts on other servers.
func (n *outputs) attachPublishing() {
	queue := publishing.New(publishing.Options{
		Store:     n.publications(),
		Catalog:   n.catalog,
		Media:     publishedMedia{n: n, info: replica.NewMediaInfo(n.replicas)},
		Uploads:   n.uploads,
		Restreams: restream.NewAccounts(n.settings),
		Uplink:    &uplink.Background{Scheduler: n.uplink, IsLive: n.isAnyStreamLive},
		Review:    n.review,
		Log:       n.log,
		Cluster: publishing.Cluster{
			Node:             n.cluster,
			Open:             n.agent.Open,
			Boards:           n.otherBoards,
			Alive:            n.agent.Alive,
			HasRecording:     n.replicas.IsRegistered,
			HasQueuedChanges: n.queue.ChangesVideos,
		},
	})
	n.agent.Handle(publishing.Service, queue.Serve)
	n.mount(queue)
	n.serve(untilCanceled("publishing", queue.Run))
}

func (n *database) otherBoards() []string {
	return slices.DeleteFunc(n.venueNodes(), func(id string) bool { return id == n.agent.ID() })
}

// isAnyStreamLive includes the streams of other nodes, which may share this one's line.
func (n *streams) isAnyStreamLive() bool {
	return slices.ContainsFunc(n.hub.Streams(), func(s *live.Stream) bool { return !s.Info().Ended }) || len(n.lives.Running()) > 0
}

// retentionCatalog keeps the published copies of the replays that a storage limit deletes.
type retentionCatalog struct {
	*catalog.Catalog
	publications *publishing.Store
}

func (c retentionCatalog) DropRecording(ctx context.Context, video, reason string) error {
	if err := c.publications.KeepCopies(ctx, video); err != nil {
		return err
	}
	err := c.Catalog.DropRecording(ctx, video, reason)
	if _, refused := errors.AsType[*state.Refusal](err); refused { // after other errors, it may still be deleted
		return errors.Join(err, c.publications.ReleaseCopies(ctx, video))
	}
	return err
}

// publishedMedia implements publishing.Media.
type publishedMedia struct {
	n    *outputs
	info *replica.MediaInfo
}

// errUnsplit delays a copy, because other sites would play the file wrongly from the change on.
var errUnsplit = errors.New("the replay changes format and has not been split yet")

func (m publishedMedia) Download(w http.ResponseWriter, r *http.Request, v *catalog.Video) (err error) {
	if len(v.Recordings) == 0 {
		return catalog.ErrNotFound
	}
	if r.Method == http.MethodHead && m.info.Sizes(v.Recordings[0].Session).Mixed {
		return errUnsplit
	}
	export := vod.Export{UUID: v.UUID, Height: v.Recordings[0].Height}
	if auth.NeedsToken(v) {
		export.Token, _, err = m.n.auth.MediaToken(r.Context(), v, 24*time.Hour)
		if err != nil {
			return err
		}
	}
	return m.n.replays.ServeExport(w, r, export)
}

func (m publishedMedia) Thumbnail(v *catalog.Video) ([]byte, error) {
	return m.n.gallery.Get(v, v.Poster, true)
}

func (m publishedMedia) Caption(ctx context.Context, v *catalog.Video, language string) ([]byte, error) {
	packed, err := m.n.catalog.Caption(ctx, v.UUID, language)
	if err != nil {
		return nil, err
	}
	text, err := captions.Decompress(packed)
	if err != nil {
		return text, err
	}
	if len(v.Recordings) == 0 {
		return text, nil
	}
	trim, err := m.n.trims.Get(ctx, v.Recordings[0].Session)
	return trim.Captions(text), err
}
