package trim

import (
	"context"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/comments"
	"shoal/internal/event/talks"
)

// This file changes the replicated state for a recut command, which replaces some replays (the sources)
// with others (the targets). A target either keeps one source's video or gets a new one.

// replace carries the edit out. New videos come first, because they copy the sources' rows.
func (a *recutting) replace(allPrivate bool) (err error) {
	a.suspected, err = a.readSuspected()
	if err != nil {
		return err
	}
	// The first pass handles the targets that get a new video, and the second those that keep one.
	for _, keeps := range []bool{false, true} {
		for i := range a.Targets {
			t := &a.Targets[i]
			if (a.kept(t) != nil) != keeps {
				continue
			}
			if err := a.applyTarget(i, allPrivate); err != nil {
				return err
			}
		}
	}
	for i := range a.Targets {
		if err := a.join(&a.Targets[i]); err != nil {
			return err
		}
	}
	return nil
}

// kept returns the video that a target keeps, or nil.
func (a *recutting) kept(t *recutTarget) *catalog.Video {
	if t.Keeps == NewVideo {
		return nil
	}
	return a.videos[t.Keeps]
}

// remaining returns the indexes of those sources that still exist.
func (a *recutting) remaining(sources []int) []int {
	return slices.DeleteFunc(slices.Clone(sources), func(i int) bool { return a.videos[i] == nil })
}

// applyTarget gives a target its video, recording, texts, audience and place on the timeline. It
// does nothing if all of the target's sources are gone.
func (a *recutting) applyTarget(index int, private bool) error {
	t := &a.Targets[index]
	from := a.remaining(t.From)
	if len(from) == 0 {
		return nil
	}
	session, err := a.applyMedia(t, from[0])
	if err != nil {
		return err
	}
	video, err := catalog.VideoOfRecordingTx(a.tx, session)
	if err != nil {
		return err
	}
	revision := catalog.ReplayRevision{Name: t.Name, Description: t.Description, Private: private || t.Private}
	// Unless the owner keeps the audience, the video must allow no more than each of its sources
	// does.
	if !t.KeepAudience {
		a.limitToSources(&revision, t, from)
	}
	placement := t.Placement
	placement.Music = a.isMusic(t.From)
	if err := talks.PlaceTx(a.tx, session, placement); err != nil {
		return err
	}
	// Room is set if the target's talk changes, and the video's original date then follows its
	// start.
	if t.Room != nil {
		revision.Original, err = a.startOf(t)
		if err != nil {
			return err
		}
		if err := talks.SetRoomTx(a.tx, video.ID, *t.Room); err != nil {
			return err
		}
	}
	if err := catalog.ReviseReplayTx(a.tx, video.UUID, revision); err != nil {
		return err
	}
	if err := a.applySuspicions(index, session, private); err != nil {
		return err
	}
	// Nodes may still have the end of the broadcast in memory, including media that is now private.
	// They serve it only while broadcast_end.access equals the video's access version, which is never -1.
	_, err = a.tx.Exec(`UPDATE broadcast_end SET access = -1 WHERE video_id = (SELECT video_id FROM session WHERE uuid = ?)`,
		t.Placement.Session)
	return err
}

// limitToSources turns off downloads if one of a target's sources forbids them, and makes a kept video
// private if it has viewers whom a source excludes.
func (a *recutting) limitToSources(revision *catalog.ReplayRevision, t *recutTarget, sources []int) {
	for _, i := range sources {
		if !a.videos[i].Download {
			revision.NoDownload = true
		}
		if a.kept(t) != nil && a.viewers[t.Keeps].Exceeds(a.viewers[i]) {
			revision.Private = true
		}
	}
}

// isMusic reports whether all of the given sources are music that nobody has renamed or published since
// the edit was planned. Anything else may be an episode, which must not be deleted as music.
func (a *recutting) isMusic(sources []int) bool {
	for _, i := range sources {
		planned, v := a.Sources[i], a.videos[i]
		if v == nil || !planned.Music || v.Name != planned.Name || v.Privacy != planned.Privacy {
			return false
		}
	}
	return true
}

// startOf returns a target's start in Unix milliseconds, or nil if its stream has been deleted.
func (a *recutting) startOf(t *recutTarget) (*int64, error) {
	return state.Value[*int64](context.Background(), a.tx, "start of a part",
		`SELECT (SELECT start_at + ? FROM session WHERE uuid = ?)`, t.Placement.Offset.Milliseconds(), t.Placement.Session)
}

// applyMedia gives a target its video and its recording, and returns the recording's session, which is
// its ID. first is the index of the first of its sources that still exists.
func (a *recutting) applyMedia(t *recutTarget, first int) (string, error) {
	if t.Media == nil { // nothing was copied, so the target keeps its source's recording
		return a.Sources[first].Session, nil
	}
	media := *t.Media
	for _, r := range t.Replacements {
		i := slices.IndexFunc(a.Sources, func(s recutSource) bool { return s.Session == r.Session })
		if a.videos[i] == nil {
			continue // its media was deleted, or belongs to the recordings of another edit
		}
		if err := catalog.AddReplacement(a.tx, r); err != nil {
			return "", err
		}
		if err := a.repeatLanguageDeletions(a.Sources[i], r.Successor); err != nil {
			return "", err
		}
	}
	if kept := a.kept(t); kept != nil {
		media.Video, media.OldSession = kept.UUID, a.Sources[t.Keeps].Session
		if _, err := a.tx.Exec(`DELETE FROM replay_part WHERE recording = ?`, media.OldSession); err != nil {
			return "", err
		}
		return media.Trim.Session, media.apply(a.tx)
	}
	// The target gets a new video, as a copy of its first source's.
	media.Video = t.NewVideo
	id, err := catalog.CopyReplayTx(a.tx, *a.videos[first], media.Video)
	if err != nil {
		return "", err
	}
	r := media.Tracks.recording(media.Trim.Session)
	r.Duration, r.Bytes = media.Duration, media.Bytes
	if err := catalog.AddRecordingTx(a.tx, id, r, a.Sources[first].Session); err != nil {
		return "", err
	}
	return media.Trim.Session, media.applyCaptionsAndTrim(a.tx)
}

// repeatLanguageDeletions marks as deleted in the new recording, successor, the languages that were
// deleted from its source after the copy was made. That happens if an offline node made the copy.
func (a *recutting) repeatLanguageDeletions(source recutSource, successor string) error {
	codes, err := deletedLanguages(context.Background(), a.tx, source.Session)
	if err != nil {
		return err
	}
	for _, code := range codes {
		if slices.Contains(source.DeletedLanguages, code) {
			continue
		}
		if _, err := a.tx.Exec(`INSERT OR IGNORE INTO deleted_language VALUES (?, ?)`, successor, code); err != nil {
			return err
		}
	}
	return nil
}

// join deletes the videos that a target replaces.
func (a *recutting) join(t *recutTarget) error {
	for _, i := range a.remaining(t.Joins) {
		if err := a.joinVideo(a.videos[i], t.Media.Trim.Session); err != nil {
			return err
		}
	}
	return nil
}

// joinVideo deletes a video, and gives what has referred to it to the video of the recording session.
func (a *recutting) joinVideo(from *catalog.Video, session string) error {
	into, err := catalog.VideoOfRecordingTx(a.tx, session)
	if err != nil {
		return err
	}
	if err := noteReferences(a.tx, from, into.ID); err != nil {
		return err
	}
	if err := comments.MoveTx(a.tx, from.UUID, into.UUID); err != nil {
		return err
	}
	// Move the short links. One that works at any privacy keeps that right only if both videos have
	// the same privacy. Otherwise it could open a video that its holders were not given.
	err = execIfTable(a.tx, "short_link", `UPDATE short_link SET video_id = ?, any_privacy = any_privacy AND ? WHERE video_id = ?`,
		into.ID, from.Privacy == into.Privacy, from.ID)
	if err != nil {
		return err
	}
	// Move the entries of playlists that lack the target. Their start and stop times no longer
	// apply. A playlist reveals its videos' links, so an unlisted target takes only the entries
	// of an unlisted video.
	mayBeListed := into.Privacy != catalog.Unlisted || from.Privacy == catalog.Unlisted
	err = execIfTable(a.tx, "playlist_video", `UPDATE playlist_video SET video = ?1, start = NULL, stop = NULL
		WHERE video = ?2 AND playlist NOT IN (SELECT playlist FROM playlist_video WHERE video = ?1) AND ?3`,
		into.ID, from.ID, mayBeListed)
	if err != nil {
		return err
	}
	return catalog.JoinReplayTx(a.tx, from, &into)
}
