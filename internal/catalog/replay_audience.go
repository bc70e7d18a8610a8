package catalog

import (
	"context"

	"shoal/cluster/state"
)

// replayAudience decides who may watch the replay of a session that has none yet. That is nobody if
// the replay is withheld.
//
// Every command that creates a replay calls it, with the session as it was before that command.
// Released Raft commands must always give the same result, so a new rule may only depend on a new
// table.
func replayAudience(ctx context.Context, q state.Querier, stream *Video, s *Session) (Viewers, error) {
	withheld, err := IsWithheld(ctx, q, s.UUID)
	if err != nil {
		return Viewers{Privacy: Private}, err
	}
	if withheld {
		return Viewers{Privacy: Private}, nil
	}
	return unwithheldAudience(ctx, q, stream, s)
}

// unwithheldAudience starts from the owner's choice for a session's replay, and narrows that to any
// audience that the stream had earlier during the session.
func unwithheldAudience(ctx context.Context, q state.Querier, stream *Video, s *Session) (Viewers, error) {
	viewers, err := chosenAudience(ctx, q, stream, s)
	if err != nil {
		return viewers, err
	}
	earlier, err := earlierAudiences(ctx, q, s.UUID)
	for _, limit := range earlier {
		viewers = viewers.Within(limit)
	}
	return viewers, err
}

// chosenAudience returns the audience that the owner's settings give a session's replay. It is
// Private if the replay should be password-protected but has no passwords.
func chosenAudience(ctx context.Context, q state.Querier, stream *Video, s *Session) (Viewers, error) {
	private := Viewers{Privacy: Private}
	privacy := s.ReplayPrivacy
	if !s.End.IsZero() {
		// The media has turned up after the end. It gets the audience that it would have had, unless
		// that is unknown or the owner has since restricted the stream or changed its passwords.
		planned, err := readPendingReplay(ctx, q, s.UUID)
		if err != nil {
			return private, IgnoreNotFound(err) // "not found" means that the audience is unknown
		}
		if planned.isOutdated(stream) {
			return private, nil
		}
		privacy = planned.privacy
	}
	if privacy != PasswordProtected {
		return Viewers{Privacy: privacy}, nil
	}

	passwords, err := passwordHashes(ctx, q, stream.ID)
	if err != nil {
		return private, err
	}
	if len(passwords) == 0 {
		return private, nil
	}
	return Viewers{Privacy: privacy, Passwords: passwords}, nil
}

// ReplayPrivacy returns the privacy of a session's replay, or the privacy that the replay would get
// now. An empty or unknown session stands for the stream's next one. The error is ErrNotFound if the
// stream does not exist.
func (c *Catalog) ReplayPrivacy(ctx context.Context, stream, session string) (Privacy, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (Privacy, error) {
		s, err := sessionBy(ctx, q, `s.uuid = ?`, session)
		if IgnoreNotFound(err) != nil {
			return 0, err
		}
		if s.Replay != "" {
			replay, err := videoByUUID(ctx, q, s.Replay)
			return replay.Privacy, err
		}
		v, err := videoByUUID(ctx, q, stream)
		if err != nil {
			return v.Privacy, err
		}
		if v.Live == nil {
			return v.Privacy, nil // the stream has become its own replay
		}
		// The session is unknown, so use the setting with which the next one would start.
		if s.UUID == "" {
			s.ReplayPrivacy = v.Live.ReplayPrivacy
		}
		a, err := replayAudience(ctx, q, &v, &s)
		return a.Privacy, err
	})
}

// pendingReplay describes a stream at the end of a broadcast whose media was unavailable.
type pendingReplay struct {
	privacy Privacy // that the replay would have had
	access  int64   // Video.Access of the stream
}

// readPendingReplay returns ErrNotFound if the catalog did not see the session's real end.
func readPendingReplay(ctx context.Context, q state.Querier, session string) (pendingReplay, error) {
	migrated, err := state.HasTable(ctx, q, "pending_replay")
	if err != nil {
		return pendingReplay{}, err
	}
	if !migrated {
		return pendingReplay{}, ErrNotFound
	}
	var p pendingReplay
	err = q.QueryRowContext(ctx, `SELECT privacy, access FROM pending_replay WHERE session = ?`, session).Scan(&p.privacy, &p.access)
	return p, state.RowError(err, "a pending replay", ErrNotFound)
}

// isOutdated reports whether the owner has restricted the stream or its replays since the end.
func (p pendingReplay) isOutdated(stream *Video) bool {
	if stream.Live != nil && p.privacy.MorePublicThan(stream.Live.ReplayPrivacy) {
		return true // the setting for replays is stricter now
	}
	accessChanged := p.access != stream.Access // the stream's privacy or passwords have changed
	usesStreamPasswords := p.privacy == PasswordProtected
	return accessChanged && (usesStreamPasswords || p.privacy.MorePublicThan(stream.Privacy))
}

// replayPasswords returns the password hashes for a copy of the video with the ID source, if the
// copy is PasswordProtected. If there are none, it makes the copy Private, so that it is not exposed.
func replayPasswords(tx *state.Tx, replay *Video, source int64) ([]string, error) {
	if replay.Privacy != PasswordProtected {
		return nil, nil
	}
	hashes, err := passwordHashes(context.Background(), tx, source)
	if len(hashes) == 0 {
		replay.Privacy = Private
	}
	return hashes, err
}

func passwordHashes(ctx context.Context, q state.Querier, videoID int64) ([]string, error) {
	return list(ctx, q, "stream passwords", state.ScanColumn[string],
		`SELECT hash FROM video_password WHERE video_id = ? ORDER BY position`, videoID)
}
