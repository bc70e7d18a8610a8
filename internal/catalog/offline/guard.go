package offline

import (
	"context"
	"crypto/sha256"
	"fmt"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

var errConflict = &state.Refusal{Code: "constraint", Text: "The stream or the user was changed on another server."}

// guard is the state on which a user based a change that was queued without quorum. It is read
// again when the change is committed. If any part differs, the change is refused with errConflict.
type guard struct {
	By       credential `json:"by"`
	Audience string     `json:"audience"` // digest of who can get the media; "" without a stream
	Setting  string     `json:"setting,omitempty"`
	Value    string     `json:"value,omitempty"` // digest of that setting
}

// readGuard returns the current guard for a user, a stream and one of its settings.
func readGuard(q state.Querier, user int64, video, setting string) (guard, error) {
	// The query reads three texts: the user's role and password hash, everything that decides the
	// stream's audience, and the setting's value. Each is empty if its subject does not exist.
	var login, audience, value string
	err := q.QueryRowContext(context.Background(), `SELECT
		coalesce((SELECT role || ' ' || password FROM user WHERE id = ?1 AND NOT blocked), ''),
		coalesce((SELECT json_array(v.privacy, v.account_id, v.download, l.save_replay, l.replay_privacy, coalesce(e.rehearsal, 0),
				(SELECT group_concat(hash ORDER BY position) FROM video_password WHERE video_id = v.id))
			FROM video v JOIN live l ON l.video_id = v.id LEFT JOIN live_event e ON e.video_id = v.id WHERE v.uuid = ?2), ''),
		coalesce((SELECT c.value FROM video v JOIN stream_config c ON c.video_id = v.id WHERE v.uuid = ?2 AND c.name = ?3), '')`,
		user, video, setting).Scan(&login, &audience, &value)
	if err != nil {
		return guard{}, err
	}
	// The channels in whose crew the user is are part of the credential, so leaving a crew changes
	// it.
	crew, err := catalog.CrewChannels(context.Background(), q, user)
	return guard{
		By:       credential{User: user, Digest: digest(login + string(crew))},
		Audience: digest(audience),
		Setting:  setting,
		Value:    digest(value),
	}, err
}

// checkCrew returns errConflict if the guard's user had access to a video as a crew member, and the
// video has since moved to a channel of the same account whose crew the user is not in. The guard's
// digests do not notice a move within one account.
func (g *guard) checkCrew(tx *state.Tx, video string) error {
	if tx.Versions().Commands < state.CommandSet060 {
		return nil // earlier releases must get the same result
	}
	ctx := context.Background()
	crew, err := catalog.CrewChannels(ctx, tx, g.By.User)
	if err != nil {
		return err
	}
	if crew == "" {
		return nil
	}
	// Users with this role or a higher one (a lower number) need no crew, so a move does not affect
	// them. That role is moderator for a change to the video, and administrator for a stream
	// setting.
	leastRole := catalog.Moderator
	if g.Setting != "" {
		leastRole = catalog.Admin
	}
	// The query tests that user u has a lower role than leastRole (?3), that video v is in none of
	// the user's crew channels (?4), and that v belongs to an account that owns one of those
	// channels.
	hasMoved, err := state.Value[bool](ctx, tx, "the video's channel", `SELECT EXISTS (SELECT 1 FROM video v, user u
		WHERE v.uuid = ?1 AND u.id = ?2 AND u.role > ?3 AND v.channel_id NOT IN (SELECT value FROM json_each(?4))
		AND v.account_id IN (SELECT account_id FROM channel WHERE id IN (SELECT value FROM json_each(?4))))`,
		video, g.By.User, leastRole, crew.JSON())
	if hasMoved {
		return errConflict
	}
	return err
}

// digest returns the SHA-256 of s in hexadecimal, or "" for an empty s.
func digest(s string) string {
	if s == "" {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256([]byte(s)))
}

// videoID returns a video's numeric ID, or 0 if there is no such video.
func videoID(q state.Querier, uuid string) (int64, error) {
	return state.One(context.Background(), q, "video ID", nil, state.ScanColumn[int64], `SELECT id FROM video WHERE uuid = ?`, uuid)
}

// readTrim returns a digest of a recording's trim.
func readTrim(q state.Querier, session string) (string, error) {
	trim, err := state.Value[string](context.Background(), q, "trim",
		`SELECT coalesce((SELECT json_array(start_at, end_at) FROM trim WHERE session = ?), '[0,0]')`, session)
	return digest(trim), err
}

// readClaim returns the node that last claimed a stream in order to ingest it, and the epoch, which
// increases with each claim. Both are zero if the stream has no claim.
func readClaim(q state.Querier, stream string) (node string, epoch int64, err error) {
	ok, err := state.HasTable(context.Background(), q, "claim")
	if err != nil {
		return "", 0, err
	}
	if !ok {
		return "", 0, nil
	}
	err = q.QueryRowContext(context.Background(), `SELECT node, epoch FROM claim WHERE live = ?`, stream).Scan(&node, &epoch)
	return node, epoch, state.RowError(err, "claim", nil)
}
