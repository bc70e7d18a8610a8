package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"shoal/cluster/agent"
	"shoal/cluster/backup"
	"shoal/cluster/members"
	"shoal/cluster/state"
	"shoal/federation/follows"
	"shoal/internal/catalog"
	"shoal/internal/config"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/replica"
)

// Backup implements control.Node.
func (c console) Backup(ctx context.Context, w io.Writer, recordings bool) error {
	s := backup.Source{
		Generation: c.cluster.Generation(), Program: c.opts.Version, Now: time.Now(), State: c.cluster.WriteCopy,
		Pictures:   albumOf(ctx, c.catalog, c.copies),
		Recordings: os.DirFS(filepath.Join(c.cfg.Data, "recordings")), Include: recordings,
	}
	if recordings {
		var err error
		if s.Remote, err = c.remoteRecordings(ctx); err != nil {
			return err
		}
	}
	have := c.agent.Credentials()
	s.Cluster, s.Secret = have.Cluster, have.Secret
	_, err := backup.Write(ctx, w, s)
	return err
}

// remoteRecordings lists the recordings that a backup has to fetch.
func (c console) remoteRecordings(ctx context.Context) ([]backup.Remote, error) {
	c.cluster.CatchUp(ctx)
	exports, err := c.copies.Exports(ctx)
	if offline := (*replica.OfflineError)(nil); errors.As(err, &offline) {
		for i, id := range offline.Nodes {
			offline.Nodes[i] = c.board.NameOf(id)
		}
		return nil, fmt.Errorf("%w; restore the connection, remove a node that is lost for good, or back up without --recordings", offline)
	}
	var all []backup.Remote
	for _, e := range exports {
		r := backup.Remote{Dir: e.Session, Fetch: func(add func(string, func(io.Writer) error) error) error { return e.Fetch(ctx, add) }}
		for _, f := range e.Files {
			r.Files = append(r.Files, backup.Recording(f))
		}
		all = append(all, r)
	}
	return all, err
}

// Restore fills the empty data directory of cfg from a backup, as a new cluster of one node.
func Restore(ctx context.Context, cfg *config.Config, version string, r io.Reader) (backup.Restored, error) {
	reg := commands(version)
	self := members.Node{Name: cmp.Or(cfg.Cluster.Name, filepath.Base(cfg.Data)), Role: members.Media}
	return backup.Restore(ctx, r, backup.Target{
		Data: cfg.Data, Recordings: "recordings", Pictures: posters, Registry: reg, Adopt: adopt,
		Self: agent.WithVersions(self, reg), Log: slog.New(slog.DiscardHandler),
	})
}

// adopt prepares restored state. It forgets the replicas on the old cluster's nodes and marks the
// instance's domain as unconfirmed.
func adopt(ctx context.Context, p state.Proposer, r state.Reader, gone []members.Node) error {
	for _, n := range gone {
		if err := replica.Forget(ctx, p, n.ID); err != nil {
			return err
		}
	}
	return follows.New(p, r).Doubt(ctx)
}

// posters is the directory of video thumbnails within the data directory.
const posters = "posters"

// shown lists videos.
type shown interface {
	Videos(ctx context.Context, f catalog.VideoFilter) ([]catalog.Video, int, error)
}

// illustrations locates thumbnails, even on other nodes. replica.Manager implements it.
type illustrations interface {
	Poster(video string, version int64, size blob.PosterSize) (path string, err error)
}

// albumOf yields the current thumbnails of all videos, newest video first.
func albumOf(ctx context.Context, videos shown, from illustrations) iter.Seq2[backup.Picture, error] {
	return func(yield func(backup.Picture, error) bool) {
		seen := map[string]bool{} // a new video can shift others to the next page
		f := catalog.VideoFilter{
			Viewer: catalog.Viewer{LoggedIn: true, Role: catalog.Admin}, Sort: "-createdAt", Count: 100,
			States:    []catalog.VideoState{catalog.Published, catalog.WaitingForLive, catalog.LiveEnded},
			Privacies: []catalog.Privacy{catalog.Public, catalog.Unlisted, catalog.Private, catalog.Internal, catalog.Protected},
		}
		for {
			page, _, err := videos.Videos(ctx, f)
			if err != nil {
				yield(backup.Picture{}, fmt.Errorf("list the videos: %w", err))
				return
			}
			for i := range page {
				v := &page[i]
				if v.Poster == 0 || seen[v.UUID] {
					continue
				}
				seen[v.UUID] = true
				for _, size := range []blob.PosterSize{blob.Thumbnail, blob.Preview} {
					if !yield(picture(from, v, size), nil) {
						return
					}
				}
			}
			if len(page) < f.Count {
				return
			}
			f.Start += len(page)
		}
	}
}

func picture(from illustrations, v *catalog.Video, size blob.PosterSize) backup.Picture {
	uuid, version := v.UUID, v.Poster
	return backup.Picture{
		Name: uuid + "/" + fmt.Sprintf("%d-%s.jpg", version, size),
		Open: func() (io.ReadCloser, error) {
			path, err := from.Poster(uuid, version, size)
			if errors.Is(err, blob.ErrNotFound) {
				return nil, fmt.Errorf("%w: %w", fs.ErrNotExist, err)
			}
			if err != nil {
				return nil, err
			}
			return os.Open(path)
		},
	}
}
