package publishing

import (
	"context"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/storage/publishing/remote"
)

// A replay can be uploaded while its end is on an unreachable node. The replay is then "marked" as
// partial (see package partial). That mark is cleared as soon as the node answers, but the copy still
// lacks the end. The copy's own record therefore decides whether its description says so:
//
//   - "Partial": the copy may lack the end, because its replay has been marked.
//   - "Short": the copy is known to lack the end, because the replay has grown since the upload.

const (
	// minGrowth keeps a rounding of a recording's duration from counting as a missing end.
	minGrowth = time.Second
	// growthTimeout is how long a replay may take to grow after its mark is cleared.
	growthTimeout = 10 * time.Minute
)

// errIncomplete means that a short copy waits for its owner to replace it.
var errIncomplete = &remote.Error{Reason: reasonIncomplete}

// errStaleMark postpones an upload, whose copy would otherwise be called incomplete until growthTimeout.
var errStaleMark = &remote.Error{Reason: reasonMedia, Detail: "The rest of the recording is arriving."}

// hasStaleMark reports whether a replay is still marked as partial, although its missing node is back.
func (q *Queue) hasStaleMark(ctx context.Context, it *item, v *catalog.Video) bool {
	return it.source.partial && q.Cluster.IsPartial != nil && !q.Cluster.IsPartial(ctx, v)
}

// extent says how much of a video was uploaded.
type extent struct {
	Length  time.Duration `json:"length,omitempty"` // source.length at the upload's start
	Size    int64         `json:"size,omitempty"`   // of the file, in bytes
	Partial bool          `json:"partial,omitempty"`
	// UnmarkedAt is when a partial copy's replay was first seen without its mark.
	UnmarkedAt time.Time `json:"unmarkedAt,omitzero"`
	// Short means that a partial copy's file has grown, which the catalog may not show.
	Short bool `json:"short,omitempty"`
}

// isShort reports whether the video shows something after the end of the copy.
func (it *item) isShort() bool {
	lengthAtUpload := it.Extent.Length // 0 in a record of Shoal 0.6.0
	shown := it.source.excerpt         // the part of the recording that the video shows now
	isSameRecording := shown.Session == it.Excerpt.Session
	hasGrown := lengthAtUpload != 0 && isSameRecording && it.source.length > lengthAtUpload+minGrowth
	showsGrowth := shown.End == 0 || shown.End > lengthAtUpload // no trim hides the new end
	return it.Extent.Short || hasGrown && showsGrowth
}

// staysPublished reports whether a copy was published before its replay grew, and shows nothing that
// was removed since. It then follows the video's privacy until it is replaced.
func (it *item) staysPublished() bool { return it.isShort() && it.Playable && !it.hasRemovedPart() }

// needsNotice reports whether the copy's description must say that it is incomplete.
func (it *item) needsNotice() bool { return it.source.partial || it.Extent.Partial || it.isShort() }

// hasUnrecordedGap reports whether the replay is marked as partial, but the copy's record does not
// say so yet: it is not Partial, or it says that the mark was cleared.
func (it *item) hasUnrecordedGap() bool {
	return it.source.partial && (!it.Extent.Partial || !it.Extent.UnmarkedAt.IsZero())
}

// recordGap notes in the copy's record that its replay is marked, which clears hasUnrecordedGap.
func (q *Queue) recordGap(ctx context.Context, it *item) error {
	return q.save(ctx, it, func(c *videoCopy) {
		c.Extent.Partial, c.Extent.UnmarkedAt = true, time.Time{}
		// A record of Shoal 0.6.0 has no length yet. If the media is unchanged since the upload, the
		// current length is the uploaded one.
		if c.Media == it.source.media {
			c.Extent.Length = it.source.length
		}
	})
}

// compare decides whether a partial copy is short, now that its replay is no longer marked. If the
// replay has not grown after growthTimeout, the unreachable node had nothing more.
func (q *Queue) compare(ctx context.Context, it *item) error {
	v, err := q.Catalog.Video(ctx, it.uuid)
	if err != nil {
		return err
	}
	file, err := openDownload(ctx, q.Media, &v)
	if err != nil {
		return err
	}
	// The files' sizes can be compared only if the video has not been trimmed or split since the
	// upload.
	isComparable := it.Extent.Size != 0 && it.Media == it.source.media
	return q.save(ctx, it, func(c *videoCopy) {
		switch e := &c.Extent; {
		case isComparable && file.Size > e.Size:
			e.Short = true
		case e.UnmarkedAt.IsZero():
			e.UnmarkedAt = q.Cluster.Node.Now()
		case q.hasPassed(growthTimeout, e.UnmarkedAt):
			e.Partial, e.UnmarkedAt = false, time.Time{}
		}
	})
}

// complete replaces a short copy. It leaves that to the owner if it would cost the copy's link and
// comments, or send a video that is no longer chosen.
func (q *Queue) complete(ctx context.Context, it *item) error {
	if !it.isWanted() {
		return errIncomplete
	}
	if it.to.Kind == kindPeerTube {
		canOverwrite, err := q.canOverwrite(ctx, it.to)
		if err != nil {
			return err
		}
		if !canOverwrite {
			return errIncomplete
		}
	}
	return q.uploadAgain(ctx, it)
}
