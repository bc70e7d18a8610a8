package gallery

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"os"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/media/poster"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/origin"
	"shoal/internal/sys/memo"
)

// A thumbnail says where it came from in a JPEG comment at the end of its smaller image. Replicas,
// the bucket and backups therefore have that mark too, and earlier releases ignore it.

const (
	commentMarker = "\xff\xfe" // JPEG's COM
	endOfImage    = "\xff\xd9" // JPEG's EOI

	uploadedComment = "uploaded"
	originPrefix    = "origin " // precedes an origin.Origin as JSON

	markCacheSize = 1024
)

// mark is what a thumbnail's file says about itself. Cover art has the zero value, and so have the
// frames that releases up to 0.6.0 captured.
type mark struct {
	isUploaded bool
	isFrame    bool
	origin     origin.Origin // of a frame
}

// imageID identifies the files of one thumbnail, which never change.
type imageID struct {
	video   string
	version int64
}

func markUploaded(set poster.Set) poster.Set { return withComment(set, []byte(uploadedComment)) }

func markFrame(set poster.Set, o origin.Origin) poster.Set {
	text, _ := json.Marshal(o) // strings and integers cannot fail
	return withComment(set, append([]byte(originPrefix), text...))
}

func withComment(set poster.Set, text []byte) poster.Set {
	header := binary.BigEndian.AppendUint16([]byte(commentMarker), uint16(2+len(text))) // the length counts itself
	set.Miniature = slices.Concat(bytes.TrimSuffix(set.Miniature, []byte(endOfImage)), header, text, []byte(endOfImage))
	return set
}

// cutComment splits a file into the image without its end marker, and the text of the comment that
// withComment has added. The text is nil if there is none.
func cutComment(file []byte) (image, text []byte) {
	image = bytes.TrimSuffix(file, []byte(endOfImage))
	// The marker cannot occur in compressed image data, in a comment's short length, or in UTF-8.
	at := bytes.LastIndex(image, []byte(commentMarker))
	if at < 0 {
		return image, nil
	}
	comment := image[at+len(commentMarker):]
	if len(comment) < 2 || int(binary.BigEndian.Uint16(comment)) != len(comment) {
		return image, nil
	}
	return image[:at], comment[2:]
}

// withoutOrigin removes a frame's mark, which viewers need not know. It may overwrite file.
func withoutOrigin(file []byte) []byte {
	image, text := cutComment(file)
	if !bytes.HasPrefix(text, []byte(originPrefix)) {
		return file
	}
	return append(image, endOfImage...)
}

func parseMark(file []byte) mark {
	_, text := cutComment(file)
	encoded, isFrame := bytes.CutPrefix(text, []byte(originPrefix))
	if !isFrame {
		return mark{isUploaded: string(text) == uploadedComment}
	}
	var o origin.Origin
	if json.Unmarshal(encoded, &o) != nil {
		return mark{isFrame: true} // the zero origin is never allowed
	}
	return mark{isFrame: true, origin: o}
}

// markOf reads the mark of a version of a video's thumbnail.
func (g *Gallery) markOf(video string, version int64) (mark, error) {
	const index = 0 // a mark does not depend on the replicated state
	return memo.Load(g.marks, index, imageID{video, version}, func() (mark, error) {
		file, err := g.readFile(video, version, blob.Thumbnail)
		return parseMark(file), err
	})
}

func (g *Gallery) readFile(video string, version int64, size blob.PosterSize) ([]byte, error) {
	path, err := g.store.Poster(video, version, size)
	if err != nil {
		return nil, err
	}
	return os.ReadFile(path)
}

// IsUploaded reports whether a user chose a video's thumbnail. It returns false for a captured
// frame, and also if the thumbnail's file cannot be read.
func (g *Gallery) IsUploaded(v *catalog.Video) bool {
	m, err := g.markOf(v.UUID, v.Poster)
	return err == nil && m.isUploaded
}

// isAutomatic reports whether a video's thumbnail is known not to be a user's choice.
func (g *Gallery) isAutomatic(v *catalog.Video) bool {
	m, err := g.markOf(v.UUID, v.Poster)
	return err == nil && !m.isUploaded
}

// originOf returns the origin of a version of a video's thumbnail. isFrame is false for an image that
// was not derived from any media.
func (g *Gallery) originOf(ctx context.Context, v *catalog.Video, version int64) (o origin.Origin, isFrame bool, err error) {
	m, err := g.markOf(v.UUID, version)
	if err != nil {
		return origin.Origin{}, false, err
	}
	// A marked image says what it is. An unmarked image of a replay or an upload may be cover art,
	// so it does not count as a frame. If it is an old frame after all, the command that trims the
	// video removes it.
	if m.isFrame || m.isUploaded || !v.IsLive {
		return m.origin, m.isFrame, nil
	}
	// An earlier release has stored this thumbnail of a stream. Its version is the time of capture.
	o, err = memo.Load(g.inferred, g.state.Index(), imageID{v.UUID, version}, func() (origin.Origin, error) {
		return g.origins.OfBroadcastAt(ctx, v, time.UnixMilli(version))
	})
	return o, true, err
}
