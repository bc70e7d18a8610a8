package gallery

import (
	"bytes"
	"context"

	"shoal/internal/catalog"
	"shoal/internal/media/poster"
	"shoal/internal/storage/blob"
	"shoal/internal/sys/memo"
)

// coverCacheSize is enough for the recent tracks of a few stations, in about 1 MB.
const coverCacheSize = 64

var (
	smallCover = poster.OutputSize{Width: 96, Height: 96, MaxBytes: 4_000}
	largeCover = poster.OutputSize{Width: poster.PreviewHeight, Height: poster.PreviewHeight, MaxBytes: 40_000}
)

// Cover returns the central square of a video's thumbnail as a JPEG. Cover art is stored with bars
// at its sides, which a phone's lock screen would show. The caller must not modify the result.
func (g *Gallery) Cover(v *catalog.Video, large bool) ([]byte, error) {
	stored, size := blob.Thumbnail, smallCover
	if large {
		stored, size = blob.Preview, largeCover
	}
	if err := g.check(context.Background(), v, v.Poster); err != nil {
		return nil, err
	}
	path, err := g.store.Poster(v.UUID, v.Poster, stored)
	if err != nil {
		return nil, err
	}
	// The cache can drop its entries when the replicated state's index changes. That is not needed
	// here, because the path includes the thumbnail's version.
	const fixedIndex = 0
	if cover, ok := g.covers.Get(fixedIndex, path); ok {
		return cover, nil
	}
	thumbnail, err := g.readFile(v.UUID, v.Poster, stored)
	if err != nil {
		return nil, err
	}
	// When a track starts, all listeners request its cover. Crop it only once.
	g.renderMu.Lock()
	defer g.renderMu.Unlock()
	return memo.Load(g.covers, fixedIndex, path, func() ([]byte, error) {
		images, err := poster.Fill(bytes.NewReader(thumbnail), size)
		if err != nil {
			return nil, err
		}
		return images[0], nil
	})
}
