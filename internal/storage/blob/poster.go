package blob

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"shoal/internal/live/m3u8"
	"shoal/internal/sys/atomicfile"
)

// PosterSize is one of the sizes in which a video's thumbnail is stored.
type PosterSize string

// The thumbnail sizes, which match those of PeerTube.
const (
	Thumbnail PosterSize = "thumbnail" // 280x157
	Preview   PosterSize = "preview"   // 850x480
)

const (
	// keptPosters is the number of thumbnail versions that are kept. The previous version is kept
	// beside the newest, because open pages may still refer to it.
	keptPosters   = 2
	maxPosterSize = 4 << 20
	posterExt     = ".jpg"
)

// ErrInvalidPoster means that the arguments of PutPoster are invalid.
var ErrInvalidPoster = errors.New("invalid thumbnail: expected a JPEG of at most 4 MiB, " +
	"in thumbnail or preview size, with a version of at least 1")

func (s PosterSize) valid() bool { return s == Thumbnail || s == Preview }

func posterName(version int64, size PosterSize) string {
	return strconv.FormatInt(version, 10) + "-" + string(size) + posterExt
}

// parsePoster is the inverse of posterName.
func parsePoster(name string) (version int64, size PosterSize, ok bool) {
	stem, ok := strings.CutSuffix(name, posterExt)
	if !ok {
		return 0, "", false
	}
	number, kind, ok := strings.Cut(stem, "-")
	if !ok || !PosterSize(kind).valid() {
		return 0, "", false
	}
	n, ok := m3u8.ParseNumber(number, math.MaxInt64)
	return int64(n), PosterSize(kind), ok && n > 0
}

// PutPoster stores a video's thumbnail and deletes all but the two newest versions. It returns
// ErrInvalidPoster or ErrInvalidID for invalid arguments.
func (s *Store) PutPoster(video string, version int64, size PosterSize, jpeg []byte) error {
	if err := checkUUID(video); err != nil {
		return err
	}
	hasJPEGSignature := bytes.HasPrefix(jpeg, []byte{0xff, 0xd8, 0xff})
	if version < 1 || !size.valid() || len(jpeg) > maxPosterSize || !hasJPEGSignature {
		return ErrInvalidPoster
	}
	s.posterMu.Lock()
	defer s.posterMu.Unlock()
	dir := filepath.Join(s.postersDir, video)
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return fmt.Errorf("create thumbnail directory: %w", err)
	}
	if err := atomicfile.Write(filepath.Join(dir, posterName(version, size)), jpeg, 0o640); err != nil {
		return fmt.Errorf("write thumbnail: %w", err)
	}
	return dropPosters(dir)
}

// dropPosters removes all but the newest keptPosters versions.
func dropPosters(dir string) error {
	files, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("list thumbnails: %w", err)
	}
	var versions []int64
	for _, f := range files {
		if v, _, ok := parsePoster(f.Name()); ok && !slices.Contains(versions, v) {
			versions = append(versions, v)
		}
	}
	slices.Sort(versions)
	outdated := versions[:max(0, len(versions)-keptPosters)]
	var errs []error
	for _, f := range files {
		if v, _, ok := parsePoster(f.Name()); ok && slices.Contains(outdated, v) {
			errs = append(errs, os.Remove(filepath.Join(dir, f.Name())))
		}
	}
	return errors.Join(errs...)
}

// Poster returns the path of a thumbnail. It returns ErrNotFound if the file does not exist, and
// ErrInvalidID if video is not a UUID.
func (s *Store) Poster(video string, version int64, size PosterSize) (string, error) {
	if err := checkUUID(video); err != nil {
		return "", err
	}
	if version < 1 || !size.valid() {
		return "", ErrNotFound
	}
	path := filepath.Join(s.postersDir, video, posterName(version, size))
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !info.Mode().IsRegular() {
		return "", fmt.Errorf("thumbnail of %s: %w", video, ErrNotFound)
	}
	if err != nil {
		return "", fmt.Errorf("stat thumbnail: %w", err)
	}
	return path, nil
}

// RemovePosters deletes all of a video's thumbnails, if it has any.
func (s *Store) RemovePosters(video string) error {
	if err := checkUUID(video); err != nil {
		return err
	}
	s.posterMu.Lock()
	defer s.posterMu.Unlock()
	if err := os.RemoveAll(filepath.Join(s.postersDir, video)); err != nil {
		return fmt.Errorf("delete thumbnails: %w", err)
	}
	return nil
}
