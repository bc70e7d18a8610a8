package gallery

import (
	"bytes"
	"io"
	"os"
	"slices"

	"shoal/internal/catalog"
	"shoal/internal/media/poster"
	"shoal/internal/storage/blob"
)

// uploadMark is a JPEG comment that marks a thumbnail as uploaded by a user. It is appended to the
// image file itself, so every replica of the file has the mark.
const uploadMark = "\xff\xfe\x00\x0auploaded" + endOfImage

// endOfImage is JPEG's EOI marker.
const endOfImage = "\xff\xd9"

// markUploaded adds uploadMark to the smaller image of set.
func markUploaded(set poster.Set) poster.Set {
	set.Miniature = slices.Concat(bytes.TrimSuffix(set.Miniature, []byte(endOfImage)), []byte(uploadMark))
	return set
}

// IsUploaded reports whether a user chose a video's thumbnail. It returns false for a captured
// frame, and also if the thumbnail's origin is unknown.
func (g *Gallery) IsUploaded(v *catalog.Video) bool {
	marked, err := g.hasUploadMark(v)
	return err == nil && marked
}

// isAutomatic reports whether a video's thumbnail is known not to be a user's choice.
func (g *Gallery) isAutomatic(v *catalog.Video) bool {
	marked, err := g.hasUploadMark(v)
	return err == nil && !marked
}

func (g *Gallery) hasUploadMark(v *catalog.Video) (bool, error) {
	path, err := g.store.Poster(v.UUID, v.Poster, blob.Thumbnail)
	if err != nil {
		return false, err
	}
	b, err := os.ReadFile(path)
	return bytes.HasSuffix(b, []byte(uploadMark)), err
}

// PutFrame is like Put, for a frame that a browser captured from the stream.
func (g *Gallery) PutFrame(uuid string, img io.Reader) (version int64, err error) {
	set, err := poster.FromImage(img)
	if err != nil {
		return 0, err
	}
	return g.put(uuid, set)
}
