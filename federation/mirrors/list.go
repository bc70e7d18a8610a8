package mirrors

import (
	"context"
	"time"

	"shoal/cluster/state"
)

// MirroredVideo is a video with its mirrors.
type MirroredVideo struct {
	ID         int64
	UUID, Name string
	URL        string   // ActivityPub ID of a remote video; "" for a local one
	Mirrors    []Mirror // only Base and Expires are set, and only if the mirror is remote
}

// ListLocal lists the local videos that remote instances mirror, sorted by name. In the query,
// elsewhere_video is the table of remote videos, which are left out. A mirror with expires = 0
// never expires.
func (m *Mirrors) ListLocal(ctx context.Context) ([]MirroredVideo, error) {
	return m.list(ctx, `SELECT v.id, v.uuid, v.name, '', m.base, m.expires FROM mirror m CROSS JOIN video v ON v.uuid = m.video
		WHERE (m.expires = 0 OR m.expires > ?) AND v.id NOT IN (SELECT video_id FROM elsewhere_video)
		ORDER BY v.name, v.id, m.url`, m.now().UnixMilli())
}

// ListRemote lists the remote videos that this instance mirrors, sorted by name. In mirror_offer,
// "id" is the video's ActivityPub ID.
func (m *Mirrors) ListRemote(ctx context.Context) ([]MirroredVideo, error) {
	return m.list(ctx, `SELECT DISTINCT v.id, v.uuid, v.name, o.id, '', 0 FROM mirror_offer o CROSS JOIN video v ON v.uuid = o.video
		ORDER BY v.name, v.id`)
}

// list runs a query with one row per mirror, and joins the rows of each video. The query must be
// ordered by video. It selects the video's ID, UUID, name and ActivityPub ID, and the mirror's base
// URL and expiry time.
func (m *Mirrors) list(ctx context.Context, query string, args ...any) (all []MirroredVideo, err error) {
	rows, err := state.Get(ctx, m.offerReader, func(q state.Querier) ([]MirroredVideo, error) {
		return state.List(ctx, q, "mirrored videos", func(r state.Row) (v MirroredVideo, err error) {
			var expires int64
			v.Mirrors = make([]Mirror, 1)
			err = r.Scan(&v.ID, &v.UUID, &v.Name, &v.URL, &v.Mirrors[0].Base, &expires)
			if expires != 0 { // 0 means never
				v.Mirrors[0].Expires = time.UnixMilli(expires).UTC()
			}
			return v, err
		}, query, args...)
	})
	for _, v := range rows {
		if last := len(all) - 1; last >= 0 && all[last].ID == v.ID {
			all[last].Mirrors = append(all[last].Mirrors, v.Mirrors...)
		} else {
			all = append(all, v)
		}
	}
	return all, err
}
