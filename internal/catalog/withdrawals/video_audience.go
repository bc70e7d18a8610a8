package withdrawals

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/sys/effect"
)

// Register adds the command that applies a video's Limit. The catalog must be registered first.
func Register(reg *state.Registry) { reg.AddSince(state.CommandSet060, enforceAudience{}) }

// enforceAudience reads and narrows an audience in one step, so it cannot undo a concurrent change.
type enforceAudience struct {
	Audience catalog.Audience `json:"audience"`
}

func (enforceAudience) Kind() string { return "withdrawals.audience.enforce/1" }

func (*enforceAudience) Declare() effect.Declaration {
	return effect.Online(effect.Video, effect.Always)
}

func (c enforceAudience) Apply(tx *state.Tx) (any, error) { return c.Audience.Enforce(tx) }

// These queries list the limits: the widest audience that each video may have in an older state,
// such as a restored backup. In them, privacy 1 is catalog.Public, 3 is Private, 5 is
// PasswordProtected and 9 is RemotePublic.
//
// videosQuery selects the local videos that are not public, forbid downloads, will have a
// non-public replay, or are trimmed. Its columns are in the order in which listVideos scans them.
// The column "replay" is the privacy of a stream's next replay: 0 if the video is no stream, and
// Private if it saves none. The filter does not use the joined recording r, so that SQLite reads it
// only for the selected videos. An unconfirmed video has the audience that it waits for.
//
// The other two queries list deleted videos and recordings as Private, except those that were
// deleted only to free space (freed_recording). The change log (news) adds the public videos that
// were deleted before the table deleted_video existed. Its keys that contain "/" are not videos.
const (
	videosQuery = `SELECT v.uuid, coalesce(r.session, ''), v.privacy, NOT v.download,
			CASE v.privacy WHEN 5 THEN
				coalesce(v.passwords, (SELECT json_group_array(hash ORDER BY position) FROM video_password WHERE video_id = v.id)) END,
			CASE WHEN l.video_id IS NULL THEN 0
				WHEN l.save_replay THEN coalesce(nullif(l.replay_privacy, 0), v.privacy) ELSE 3 END AS replay,
			coalesce(t.start_at, 0), coalesce(t.end_at, 0)
		FROM (SELECT id, video.uuid, download, coalesce(u.privacy, video.privacy) AS privacy, u.passwords
			FROM video LEFT JOIN unconfirmed u ON u.video_id = id) v
		LEFT JOIN live l ON l.video_id = v.id
		LEFT JOIN recording r ON r.video_id = v.id
		LEFT JOIN trim t ON t.session = r.session
		WHERE v.privacy <> 9 AND (v.privacy <> 1 OR NOT v.download OR replay > 1
			OR v.id IN (SELECT video_id FROM trim CROSS JOIN recording USING (session) WHERE start_at + end_at > 0))
		ORDER BY v.id`
	deletedVideosQuery = `SELECT uuid, '', 3 FROM (
			SELECT uuid FROM deleted_video UNION
			SELECT video FROM news WHERE gone AND instr(video, '/') = 0 AND video NOT IN (SELECT video FROM freed_recording))
		WHERE uuid NOT IN (SELECT uuid FROM video)`
	deletedRecordingsQuery = `SELECT '', session, 3 FROM deleted_recording
		WHERE session NOT IN (SELECT session FROM recording) AND session NOT IN (SELECT session FROM freed_recording)`
)

func (c catalogKinds) videoAudiences() Kind {
	return Audiences{
		Info: Info{Name: "video", Table: "trim", Commands: []string{
			"catalog.video.update", "catalog.video.delete", "catalog.live.update", "catalog.channel.delete", "catalog.user.delete",
			"trim.set", "trim.split", "withdrawals.audience.enforce",
		}},
		List:     listVideos,
		Existing: `SELECT uuid FROM video WHERE uuid IN given`,
		Freed:    `SELECT video FROM freed_recording WHERE video IN given`,
		Apply:    c.restrictVideo,
	}
}

// deletedRecordings returns the kind that makes a deleted replay private by its recording instead
// of its UUID. That is needed if the older state does not know the UUID, or if a user has moved the
// boundary between two replays, which replaces their recordings.
func (c catalogKinds) deletedRecordings() Kind {
	return Audiences{
		Info: Info{Name: "deletedRecording", Table: "deleted_recording", Commands: []string{
			"catalog.video.delete", "trim.cut.move", "trim.recut",
		}},
		List:  QueryLimits(deletedRecordingsQuery),
		Apply: c.restrictVideo,
	}
}

func listVideos(ctx context.Context, q state.Querier, visit func(Limit) error) error {
	unconfirmed, err := catalog.UnconfirmedQuery(ctx, q)
	if err != nil {
		return err
	}
	err = state.Each(ctx, q, "audiences", func(row state.Row) error {
		var l Limit
		var passwords []byte
		err := row.Scan(&l.UUID, &l.Session, &l.Privacy, &l.NoDownload, &passwords, &l.ReplayPrivacy, &l.TrimStart, &l.TrimEnd)
		if err == nil && passwords != nil {
			err = json.Unmarshal(passwords, &l.Passwords)
		}
		if err != nil {
			return err
		}
		return visit(l)
	}, `WITH unconfirmed AS (`+unconfirmed+`) `+videosQuery)
	if err != nil {
		return err
	}
	return QueryLimits(deletedVideosQuery)(ctx, q, visit)
}

// trimsMoreThan reports whether l starts later or ends earlier than other. A TrimEnd of 0 means
// that the end is not trimmed.
func (l Limit) trimsMoreThan(other Limit) bool {
	endsEarlier := l.TrimEnd != 0 && (other.TrimEnd == 0 || l.TrimEnd < other.TrimEnd)
	return endsEarlier || l.TrimStart > other.TrimStart
}

// findAudience finds a limit's subject by its video or, failing that, by its recording.
func findAudience(ctx context.Context, q state.Querier, l Limit) (catalog.Audience, error) {
	if l.UUID != "" {
		a, err := catalog.ReadAudience(ctx, q, l.UUID, "")
		if err != nil {
			return a, err
		}
		if !a.Deleted || l.Session == "" {
			return a, nil
		}
	}
	return catalog.ReadAudience(ctx, q, "", l.Session)
}

// restrictVideo narrows a video's audience to the limit from the newer state. own is the video's
// limit in this state. It does nothing if the video does not exist here, or is already within the
// limit.
func (c catalogKinds) restrictVideo(ctx context.Context, own, limit Limit) error {
	current, err := state.Get(ctx, c.reader, func(q state.Querier) (catalog.Audience, error) { return findAudience(ctx, q, limit) })
	if err != nil {
		return err
	}
	if current.Deleted {
		return nil
	}
	if current.Video == "" { // the replay has yet to be recovered
		return c.catalog.WithholdReplay(ctx, limit.Session)
	}
	// Build the widest audience that the limit allows. SaveReplay and a Public replay set no limit.
	allowed := catalog.Audience{
		Video:         current.Video,
		Privacy:       limit.Privacy,
		Passwords:     limit.Passwords,
		Download:      !limit.NoDownload,
		SaveReplay:    true,
		ReplayPrivacy: cmp.Or(limit.ReplayPrivacy, catalog.Public),
	}
	// The restored video has a part that was trimmed away later, so it becomes private.
	if limit.trimsMoreThan(own) {
		allowed.Privacy = catalog.Private
	}
	if err := c.withdrawUnconfirmed(ctx, own, allowed); err != nil {
		return err
	}
	if !current.Exceeds(allowed) {
		return nil
	}
	_, err = c.proposer.Propose(ctx, enforceAudience{allowed})
	if errors.Is(err, state.ErrNotYet) {
		return c.hideVideo(ctx, current.Video)
	}
	return err
}

// withdrawUnconfirmed keeps a video private for good if the review of a restore would give it more
// viewers than a list allows that has turned up since.
func (c catalogKinds) withdrawUnconfirmed(ctx context.Context, own Limit, allowed catalog.Audience) error {
	v, err := state.Get(ctx, c.reader, func(q state.Querier) (*catalog.UnconfirmedVideo, error) {
		return catalog.ReadUnconfirmed(ctx, q, allowed.Video)
	})
	if v == nil {
		return err
	}
	limit := catalog.Viewers{Privacy: allowed.Privacy, Passwords: allowed.Passwords}
	// A stream's next replay may inherit its privacy, and then looks private until the review.
	limitsReplay := cmp.Or(own.ReplayPrivacy, catalog.Public).MorePublicThan(allowed.ReplayPrivacy)
	if !v.Exceeds(limit) && !limitsReplay {
		return nil
	}
	return c.hideVideo(ctx, v.UUID)
}

// hideVideo makes a video and its next replay private. It also takes the place of enforceAudience in
// the middle of an upgrade, while some node does not know that command yet.
func (c catalogKinds) hideVideo(ctx context.Context, uuid string) error {
	v, err := c.catalog.UpdateVideo(ctx, uuid, catalog.VideoChange{Privacy: new(catalog.Private)})
	if err == nil && v.ReplayMorePublic() {
		_, err = c.catalog.UpdateLive(ctx, uuid, catalog.LiveChange{ReplayPrivacy: new(catalog.Private)})
	}
	return err
}
