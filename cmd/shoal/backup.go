package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"log/slog"
	"os"
	"path/filepath"

	"shoal/cluster/backup"
	"shoal/cluster/members"
	"shoal/cluster/state"
	"shoal/federation/follows"
	"shoal/internal/catalog"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/copies"
)

// backUp writes a backup into a file, which has its name when it is whole; "-" for the output.
func backUp(ctx context.Context, c *call) error {
	if len(c.args) != 1 {
		return fmt.Errorf("%w: name the file to write, or - for the output", errUsage)
	}
	recordings := c.opts["recordings"] == "true"
	if c.args[0] == "-" {
		return c.node.Backup(ctx, c.out, recordings)
	}
	part := c.args[0] + ".part"
	f, err := os.OpenFile(part, os.O_CREATE|os.O_TRUNC|os.O_RDWR, 0o600)
	if err != nil {
		return fmt.Errorf("write the backup: %w", err)
	}
	sum, err := filled(ctx, f, func() error { return c.node.Backup(ctx, f, recordings) })
	if err = errors.Join(err, f.Close()); err == nil {
		err = os.Rename(part, c.args[0])
	}
	if err != nil {
		return errors.Join(fmt.Errorf("write the backup: %w", err), os.Remove(part))
	}
	missing := ""
	if sum.Missing > 0 {
		missing = fmt.Sprintf(" (%d are missing: no node in reach has them, or they are too many)", sum.Missing)
	}
	_, err = fmt.Fprintf(c.out, "%s holds the state up to change %d, %d pictures of videos%s, and %d of %d files of recordings on this node. It lets whoever has it in: keep it as you keep passwords.\n",
		c.args[0], sum.Index, sum.Pictures, missing, sum.Included, len(sum.Recordings))
	return err
}

// filled has a file filled, brings it to the disk, and reads it again: a backup that cannot be read is none.
func filled(ctx context.Context, f *os.File, fill func() error) (sum backup.Summary, err error) {
	if err = fill(); err == nil {
		err = f.Sync()
	}
	if err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err == nil {
		sum, err = backup.Check(ctx, f)
	}
	return sum, err
}

// restore makes an empty data folder what a backup holds. No node may run on it.
func restore(ctx context.Context, c *call) error {
	if len(c.args) != 1 {
		return fmt.Errorf("%w: name the file of the backup, or - for the input", errUsage)
	}
	in := io.Reader(os.Stdin)
	if c.args[0] != "-" {
		f, err := os.Open(c.args[0])
		if err != nil {
			return fmt.Errorf("read the backup: %w", err)
		}
		defer func() { _ = f.Close() }()
		in = f
	}
	name := c.cfg.Cluster.Name
	if name == "" {
		name = filepath.Base(c.cfg.Data)
	}
	done, err := backup.Restore(ctx, in, backup.Target{
		Data: c.cfg.Data, Recordings: "recordings", Pictures: posters, Registry: commands(), Adopt: adopt, Log: slog.New(slog.DiscardHandler),
		Self: knows(members.Node{Name: name, Role: members.Media}),
	})
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(c.out, "The state up to change %d, made %s, is in %s, as a new cluster of one node. Start it, and let others join.\n",
		done.Index, done.Made.Local().Format("2006-01-02 15:04"), c.cfg.Data)
	return err
}

// adopt forgets what nodes of the old cluster had, and doubts the instance's name.
func adopt(ctx context.Context, p state.Proposer, r state.Reader, gone []members.Node) error {
	for _, n := range gone {
		if err := copies.Forget(ctx, p, n.ID); err != nil {
			return err
		}
	}
	return follows.New(p, r).Doubt(ctx)
}

// posters is the folder of the data folder in which the pictures of videos are.
const posters = "posters"

// shown lists videos.
type shown interface {
	Videos(ctx context.Context, f catalog.VideoFilter) ([]catalog.Video, int, error)
}

// illustrations finds pictures, also on other nodes. copies.Copies does.
type illustrations interface {
	Poster(video string, version int64, size blob.PosterSize) (path string, err error)
}

// albumOf gives the pictures that the videos have now, the newest videos' first.
func albumOf(ctx context.Context, videos shown, from illustrations) iter.Seq2[backup.Picture, error] {
	return func(yield func(backup.Picture, error) bool) {
		seen := map[string]bool{} // a video that comes meanwhile moves others to the next page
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
