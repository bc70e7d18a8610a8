package notices

import (
	"context"
	"time"

	"shoal/cluster/state"
)

// Notification kinds for the owner of a stream or video. PeerTube has no equivalent.
const (
	NoSource Kind = 101 // dead air: the stream has no source
	Silence  Kind = 102 // dead air: its source sends silence

	RungDropped Kind = 103 // a lower quality was dropped because transcoding could not keep up

	LinksReplaced Kind = 104 // the stream key and the secret links were replaced because a crew member lost access
	PullUnlisted  Kind = 105 // a stream from another server became unlisted because the instance began to federate
	Suspended     Kind = 106 // a restream target or a source was turned off because its author lost access

	TrackLeftOut Kind = 107 // an uploaded file had more tracks than its video has
)

// streamInterval is the minimum time between two notifications of one kind about a stream. A Raft
// command enforces it, so changing it requires a new command.
const streamInterval = 10 * time.Minute

// AboutStream notifies a stream's owner of a problem with the stream. It does nothing if the same
// kind of notification was sent in the last ten minutes. The kind is one of those above. It
// returns state.ErrNotYet until all nodes support it.
func (n *Notices) AboutStream(ctx context.Context, stream string, kind Kind) error {
	return n.propose(ctx, notifyStreamOwner{stream, kind})
}

// notifyStreamOwner is the command behind AboutStream.
type notifyStreamOwner struct {
	Stream string `json:"stream"`
	Notice Kind   `json:"kind"`
}

func (notifyStreamOwner) Kind() string { return "notices.stream.add/1" }

func (cmd notifyStreamOwner) Apply(tx *state.Tx) (any, error) {
	// The notification goes to the user of the account (a) that owns the stream (v), and takes the
	// next ID from the counter table. It is dated after the owner's "read all" time
	// (notice_reader), so that it starts unread. Nothing is inserted if a notification of the same
	// kind lies within streamInterval of now.
	_, err := tx.Exec(`INSERT INTO notice (id, user, kind, ref, who, at)
		SELECT 1 + coalesce((SELECT last FROM counter WHERE series = 'notice'), 0), a.user_id, ?2, v.id, '',
			max(?3, 1 + coalesce((SELECT at FROM notice_reader WHERE user = a.user_id), 0))
		FROM video v JOIN account a ON a.id = v.account_id
		WHERE v.uuid = ?1 AND a.user_id IS NOT NULL
			AND NOT EXISTS (SELECT 1 FROM notice WHERE user = a.user_id AND kind = ?2 AND ref = v.id AND at BETWEEN ?3 - ?4 AND ?3 + ?4)`,
		cmd.Stream, cmd.Notice, tx.Now().UnixMilli(), streamInterval.Milliseconds())
	return nil, err
}
