package comments

import (
	"context"

	"shoal/cluster/state"
)

// RemoteVideo is a stored video of another instance. The strings are ActivityPub IDs.
type RemoteVideo struct {
	URL, Channel, Account string
	HasLocalComment       bool
}

// hasLocalCommentSQL tests whether a local account has commented on the video v. A comment
// ("remark") is local if its host is empty, and deleted if its author ("who") is empty.
const hasLocalCommentSQL = `EXISTS (SELECT 1 FROM remark r WHERE r.video = v.uuid AND r.host = '' AND r.who <> '')`

// HasLocalComment reports whether a local account has commented on the remote video with the given
// ActivityPub ID.
func (s *Store) HasLocalComment(ctx context.Context, url string) (bool, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) (bool, error) {
		return state.Value[bool](ctx, q, "comments and ratings",
			`SELECT count(*) > 0 FROM elsewhere_video e JOIN video v ON v.id = e.video_id WHERE e.url = ? AND `+hasLocalCommentSQL, url)
	})
}

// RemoteVideos lists the stored videos of a host.
func (s *Store) RemoteVideos(ctx context.Context, host string) ([]RemoteVideo, error) {
	scan := func(row state.Row) (v RemoteVideo, err error) {
		err = row.Scan(&v.URL, &v.Channel, &v.Account, &v.HasLocalComment)
		return v, err
	}
	return state.Get(ctx, s.reader, func(q state.Querier) ([]RemoteVideo, error) {
		return state.List(ctx, q, "remote videos", scan, `SELECT e.url, c.url, a.url, `+hasLocalCommentSQL+`
			FROM elsewhere_video e JOIN video v ON v.id = e.video_id
			JOIN elsewhere_channel c ON c.channel_id = v.channel_id JOIN elsewhere_account a ON a.account_id = v.account_id
			WHERE e.host = lower(?)`, host)
	})
}
