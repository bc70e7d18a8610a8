package avatars

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"shoal/cluster/state"
	"shoal/internal/media/poster"
)

// OwnerType is the kind of owner that an image has.
type OwnerType int

// The kinds of owner.
const (
	Instance OwnerType = iota
	Account
	Channel
)

// Kind is the purpose of an image.
type Kind int

// The kinds of image.
const (
	Avatar Kind = iota // square
	Banner             // shown at the top of a page
)

// Sizes returns the sizes stored for this kind of image, largest first. PeerTube's pages and apps
// request these dimensions (server/core/initializers/constants.ts, ACTOR_IMAGES_SIZE).
func (k Kind) Sizes() []poster.OutputSize {
	if k == Banner {
		return []poster.OutputSize{{Width: 1920, Height: 317, MaxBytes: 150_000}, {Width: 600, Height: 100, MaxBytes: 30_000}}
	}
	return []poster.OutputSize{
		{Width: 600, Height: 600, MaxBytes: 48_000},
		{Width: 120, Height: 120, MaxBytes: 10_000},
		{Width: 48, Height: 48, MaxBytes: 4_000},
	}
}

// Slot identifies an image by its owner and kind.
type Slot struct {
	OwnerType OwnerType
	Owner     int64 // catalog ID; 0 for the instance
	Kind      Kind
}

// Image describes an avatar or banner, without its data.
type Image struct {
	Name    string // used in URLs; changes with the image
	Kind    Kind
	Updated time.Time
}

// ErrNotFound means that the image or its local owner does not exist.
var ErrNotFound = &state.Refusal{Code: "face_not_found", Text: "Account, channel or image not found."}

// Store stores avatars and banners. It is safe for concurrent use.
type Store struct {
	proposer state.Proposer
	reader   state.Reader

	mu    sync.Mutex
	cache imageCache
}

// imageCache is the cached list of images at one index of the replicated state.
type imageCache struct {
	index           uint64
	rowCount, maxID int64          // count and highest ID; any change alters one of them
	images          map[Slot]Image // replaced, never modified
}

// New returns a Store for the replicated state.
func New(p state.Proposer, r state.Reader) *Store {
	return &Store{proposer: state.TableProposer(p, r, "face"), reader: state.TableReader(r, "face")}
}

// Put renders a JPEG or PNG image in all its sizes, and replaces the owner's current image with it.
// The error wraps poster.ErrFormat or poster.ErrSize if the image is not acceptable, and is
// ErrNotFound if there is no such local owner.
func (s *Store) Put(ctx context.Context, slot Slot, image io.Reader) (Image, error) {
	fits := slot.Kind.Sizes()
	var original bytes.Buffer
	bodies, err := poster.Fill(io.TeeReader(image, &original), fits...)
	if err != nil {
		return Image{}, err
	}
	cmd := putImage{Whose: slot.OwnerType, Owner: slot.Owner, For: slot.Kind, Name: strings.ToLower(rand.Text())}
	for i, b := range bodies {
		cmd.Files = append(cmd.Files, file{fits[i].Width, b})
	}
	if slot.OwnerType == Channel && slot.Kind == Avatar {
		// A channel's avatar is also its podcast artwork.
		artwork, err := poster.Artwork(&original)
		if err != nil {
			return Image{}, err
		}
		cmd.Files = append(cmd.Files, file{poster.ArtworkSize, artwork})
	}
	return state.Do[Image](ctx, s.proposer, cmd)
}

// Drop deletes an image, if it exists.
func (s *Store) Drop(ctx context.Context, slot Slot) error {
	all, err := s.All(ctx)
	if err != nil {
		return err
	}
	if _, ok := all[slot]; !ok {
		return nil
	}
	_, err = s.proposer.Propose(ctx, dropImage{slot.OwnerType, slot.Owner, slot.Kind})
	return err
}

// All returns the descriptions of all images. The caller must not modify the result. It is cached
// until an image changes, because lists show many images and each description takes only 150 bytes.
func (s *Store) All(ctx context.Context) (map[Slot]Image, error) {
	index := s.reader.Index() // get the index first, so the query sees at least this state
	s.mu.Lock()
	cached := s.cache
	s.mu.Unlock()
	if cached.images != nil && cached.index == index {
		return cached.images, nil
	}
	fresh := imageCache{index: index, images: map[Slot]Image{}}
	err := s.reader.Read(ctx, func(q state.Querier) (err error) {
		if err := q.QueryRowContext(ctx, `SELECT count(*), coalesce(max(id), 0) FROM face`).
			Scan(&fresh.rowCount, &fresh.maxID); err != nil {
			return err
		}
		// The state has changed, but the cached images are still valid if no image has changed.
		if cached.images != nil && cached.rowCount == fresh.rowCount && cached.maxID == fresh.maxID {
			fresh.images = cached.images
			return nil
		}
		fresh.images, err = readAll(ctx, q)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list avatars: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if fresh.index >= s.cache.index {
		s.cache = fresh
	}
	return fresh.images, nil
}

func readAll(ctx context.Context, q state.Querier) (map[Slot]Image, error) {
	images := map[Slot]Image{}
	_, err := state.List(ctx, q, "avatars", func(r state.Row) (none struct{}, err error) {
		var slot Slot
		var img Image
		var updated int64
		err = r.Scan(&slot.OwnerType, &slot.Owner, &slot.Kind, &img.Name, &updated)
		img.Kind, img.Updated = slot.Kind, time.UnixMilli(updated).UTC()
		images[slot] = img
		return none, err
	}, `SELECT whose, owner, kind, name, updated FROM face`)
	return images, err
}

// File returns an image's JPEG data at the given width, or ErrNotFound.
func (s *Store) File(ctx context.Context, name string, kind Kind, width int) ([]byte, error) {
	return state.Find(ctx, s.reader, ErrNotFound, func(q state.Querier) ([]byte, error) {
		return state.One(ctx, q, "image", ErrNotFound, state.ScanColumn[[]byte],
			`SELECT b.body FROM face f JOIN face_file b ON b.face = f.id WHERE f.name = ? AND f.kind = ? AND b.width = ?`,
			name, kind, width)
	})
}
