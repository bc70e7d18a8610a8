package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"time"

	"shoal/cluster/backup"
	"shoal/cluster/join"
	"shoal/internal/catalog"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/replica"
)

// Backup writes a backup of the replicated state to w. With includeRecordings, it adds all of the
// cluster's recordings, and fails if some are unavailable. Otherwise it adds only the uploaded
// audio ("music"). It implements control.Node.
func (s *Service) Backup(ctx context.Context, w io.Writer, includeRecordings bool) error {
	if !includeRecordings {
		return s.backUpWithMusic(ctx, w)
	}
	if err := s.Store.Err(); err != nil {
		return fmt.Errorf("%w; reconnect it, or back up without recordings", err)
	}
	var allRecordings map[string]bool // a nil selection selects everything
	remote, err := s.remoteRecordings(ctx, allRecordings)
	if err != nil {
		return err
	}
	if err := s.writeBackup(ctx, w, backup.Source{Include: true, Remote: remote}); err != nil {
		return err
	}
	if err := s.Store.Err(); err != nil {
		return fmt.Errorf("the recordings disk failed during the backup: %w", err)
	}
	return nil
}

// BackupState writes a backup without any recordings, not even music. It implements control.Node.
func (s *Service) BackupState(ctx context.Context, w io.Writer) error {
	return s.writeBackup(ctx, w, backup.Source{})
}

// backUpWithMusic writes the default backup: the state and the recordings that Service.Music
// selects. If a disk or node with some of that music is offline, it leaves that music out instead
// of failing, because a backup of the state matters most during such an outage.
func (s *Service) backUpWithMusic(ctx context.Context, w io.Writer) error {
	if s.Music == nil || s.Store.Err() != nil {
		return s.BackupState(ctx, w)
	}
	music, err := s.Music(ctx)
	if err != nil {
		// The database may be damaged. Try to copy it anyway, because copying verifies it and
		// returns an error that names the damage.
		return errors.Join(s.BackupState(ctx, w), err)
	}
	if len(music) == 0 {
		return s.BackupState(ctx, w)
	}
	remote, err := s.remoteRecordings(ctx, music)
	if _, isOffline := errors.AsType[*replica.OfflineError](err); err != nil && !isOffline {
		return err
	}
	return s.writeBackup(ctx, w, backup.Source{Selected: music, Remote: remote})
}

// writeBackup writes a backup. The caller sets the fields of src that select the recordings, and
// writeBackup fills in the rest.
func (s *Service) writeBackup(ctx context.Context, w io.Writer, src backup.Source) error {
	src.Generation, src.State = s.Node().Generation(), s.Node().WriteCopy
	src.Program, src.Now = s.Version, time.Now()
	src.Pictures = thumbnails(ctx, s.Catalog, s.Replicas)
	if s.Store.Err() == nil {
		src.Recordings = s.Store.FS()
	}
	if s.Settings != nil {
		src.Settings = s.Settings()
	}
	creds := s.Credentials()
	if s.Standalone() {
		// The agent loads no credentials while clustering is disabled. If clustering was enabled
		// earlier, the state may still hold a certificate authority (CA) with an encrypted key. Read
		// the credentials from the disk, because a restore needs their secret to decrypt that key.
		stored, err := join.Open(filepath.Join(s.Data, "cluster"))
		if err != nil {
			return err
		}
		creds, _ = stored.Have()
	}
	src.Cluster, src.Secret = creds.Cluster, creds.Secret
	if _, err := backup.Write(ctx, w, src); err != nil {
		return err
	}
	// Check that the saved secret still decrypts the CA's key. If the CA was replaced meanwhile, the
	// backup may hold the new CA with the old secret, and could not be restored.
	if err := s.CheckSecret(ctx, src.Secret); err != nil {
		return fmt.Errorf("the cluster CA may have been replaced during the backup: %w", err)
	}
	return nil
}

// remoteRecordings lists the recordings that a backup has to fetch from other nodes or from the S3
// bucket: all of them, or else the selected ones. If some are offline, it returns the rest with the error.
func (s *Service) remoteRecordings(ctx context.Context, selected map[string]bool) ([]backup.Remote, error) {
	s.Node().CatchUp(ctx)
	exports, err := s.Replicas.Exports(ctx, selected)
	if offline, ok := errors.AsType[*replica.OfflineError](err); ok {
		// Replace the node IDs in the error with the names that the operator knows.
		for i, id := range offline.Nodes {
			offline.Nodes[i] = s.Board.NameOf(id)
		}
		err = fmt.Errorf("%w; restore the connection, remove a node that is lost for good, or back up without recordings", offline)
	}
	var remotes []backup.Remote
	for _, e := range exports {
		fetch := func(addFile func(name string, write func(io.Writer) error) error) error {
			return e.Fetch(ctx, addFile)
		}
		r := backup.Remote{Dir: e.Session, Fetch: fetch}
		for _, f := range e.Files {
			r.Files = append(r.Files, backup.Recording(f))
		}
		remotes = append(remotes, r)
	}
	return remotes, err
}

// videoLister is the part of the catalog that lists videos.
type videoLister interface {
	Videos(ctx context.Context, f catalog.VideoFilter) ([]catalog.Video, int, error)
}

// thumbnailStore locates thumbnail files, including those that other nodes store. replica.Manager
// implements it.
type thumbnailStore interface {
	// Poster returns the local path of a video's thumbnail.
	Poster(video string, version int64, size blob.PosterSize) (path string, err error)
}

// thumbnails yields the current thumbnails of all videos, newest video first.
func thumbnails(ctx context.Context, videos videoLister, store thumbnailStore) iter.Seq2[backup.Thumbnail, error] {
	return func(yield func(backup.Thumbnail, error) bool) {
		seen := map[string]bool{} // a new video can shift a listed video to the next page
		// List the videos as an administrator and name every privacy level, so that none is hidden.
		filter := catalog.VideoFilter{
			Viewer: catalog.Viewer{LoggedIn: true, Role: catalog.Admin}, Sort: "-createdAt", Count: 100,
			States:    []catalog.VideoState{catalog.Published, catalog.WaitingForLive, catalog.LiveEnded},
			Privacies: []catalog.Privacy{catalog.Public, catalog.Unlisted, catalog.Private, catalog.Internal, catalog.PasswordProtected},
		}
		for {
			page, _, err := videos.Videos(ctx, filter)
			if err != nil {
				yield(backup.Thumbnail{}, fmt.Errorf("list the videos: %w", err))
				return
			}
			for i := range page {
				v := &page[i]
				if v.Poster == 0 || seen[v.UUID] { // Poster is the thumbnail's version; 0 for none
					continue
				}
				seen[v.UUID] = true
				for _, size := range []blob.PosterSize{blob.Thumbnail, blob.Preview} {
					if !yield(thumbnail(store, v, size), nil) {
						return
					}
				}
			}
			if len(page) < filter.Count {
				return
			}
			filter.Start += len(page)
		}
	}
}

// thumbnail returns the backup entry for one size of a video's current thumbnail.
func thumbnail(store thumbnailStore, v *catalog.Video, size blob.PosterSize) backup.Thumbnail {
	uuid, version := v.UUID, v.Poster
	return backup.Thumbnail{
		Name: uuid + "/" + fmt.Sprintf("%d-%s.jpg", version, size),
		Open: func() (io.ReadCloser, error) {
			path, err := store.Poster(uuid, version, size)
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
