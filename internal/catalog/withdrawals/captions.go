package withdrawals

import (
	"context"
	"encoding/json"
	"strings"
	"sync/atomic"

	"shoal/cluster/state"
)

// captionFile is the value of a captions item.
type captionFile struct {
	Video    string `json:"video"`
	Checksum string `json:"checksum"`
}

// captions returns the kind that deletes restored captions if they were since removed or replaced.
// They are keyed by their recording if they have one, because Reopen moves the recording and its
// captions to another video.
func (c catalogKinds) captions() Kind {
	return Content[captionFile]{
		Info: Info{Name: "captions", Table: "caption", Commands: []string{"catalog.caption.drop"}},
		List: new(captionLister).list,
		Apply: func(ctx context.Context, key string, old, newer *captionFile) error {
			// The item also changes when its captions move to another video. If their content is
			// the same, nothing was withdrawn.
			if newer != nil && newer.Checksum == old.Checksum {
				return nil
			}
			_, language, _ := strings.Cut(key, "/")
			return c.catalog.DropCaption(ctx, old.Video, language)
		},
	}
}

// captionRow identifies one version of a video's captions in a language.
type captionRow struct {
	video, owner, language string // owner is the UUID of the video's recording, or else of the video
	updated, bytes         int64
}

// captionLister remembers the checksums of its last scan, because reading all captions after every
// change would be too slow. It is safe for concurrent use.
type captionLister struct {
	checksums atomic.Pointer[map[captionRow]string]
}

func (l *captionLister) list(ctx context.Context, q state.Querier, visit func(Item) error) error {
	rows, err := state.List(ctx, q, "captions", func(row state.Row) (r captionRow, err error) {
		err = row.Scan(&r.video, &r.owner, &r.language, &r.updated, &r.bytes)
		return r, err
	}, `SELECT v.uuid, coalesce((SELECT session FROM recording WHERE video_id = v.id ORDER BY position), v.uuid),
			p.language, p.updated, length(p.body)
		FROM caption p CROSS JOIN video v ON v.id = p.video_id ORDER BY p.video_id, p.language`)
	if err != nil {
		return err
	}
	checksums := make(map[captionRow]string, len(rows))
	for _, r := range rows {
		checksum, err := l.checksumOf(ctx, q, r)
		if err != nil {
			return err
		}
		checksums[r] = checksum
		value, err := json.Marshal(captionFile{Video: r.video, Checksum: checksum})
		if err != nil {
			return err
		}
		if err := visit(Item{Key: r.owner + "/" + r.language, Owner: r.owner, Value: value}); err != nil {
			return err
		}
	}
	l.checksums.Store(&checksums)
	return nil
}

func (l *captionLister) checksumOf(ctx context.Context, q state.Querier, r captionRow) (string, error) {
	if known := l.checksums.Load(); known != nil && (*known)[r] != "" {
		return (*known)[r], nil
	}
	body, err := state.Value[[]byte](ctx, q, "captions",
		`SELECT body FROM caption WHERE video_id = (SELECT id FROM video WHERE uuid = ?) AND language = ?`, r.video, r.language)
	return Checksum(body), err
}
