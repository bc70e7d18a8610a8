package catalog

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/state"
)

// videoColumns are scanned by scanVideo. The columns of the live table (l) are NULL unless the
// video is a local live stream.
const videoColumns = `v.id, v.uuid, v.alias, v.name, v.description, v.support, v.category, v.licence, v.language, v.tags, v.nsfw, v.privacy,
	v.comments, v.download, v.state, v.is_live, v.duration, v.views, v.access, v.aspect, v.poster,
	v.created, v.updated, v.published, v.original,
	l.key, l.permanent, l.save_replay, l.replay_privacy, l.latency, l.takeover, l.declared <> '', ` + channelColumns

// videoTables is the FROM clause for videoColumns.
const videoTables = ` FROM video v JOIN channel c ON c.id = v.channel_id JOIN account a ON a.id = c.account_id
	LEFT JOIN live l ON l.video_id = v.id`

func scanVideo(s scanner) (v Video, err error) {
	var tags []byte
	var duration int64
	var times [4]int64
	var channelTimes [4]int64
	var key *string
	var permanent, saveReplay, declared *bool
	var replayPrivacy *Privacy
	var latency *Latency
	var takeover *Takeover
	if err := s.Scan(append([]any{
		&v.ID, &v.UUID, &v.Alias, &v.Name, &v.Description, &v.Support, &v.Category, &v.Licence, &v.Language, &tags, &v.NSFW, &v.Privacy,
		&v.Comments, &v.Download, &v.State, &v.IsLive, &duration, &v.Views, &v.Access, &v.Aspect, &v.Poster,
		&times[0], &times[1], &times[2], &times[3],
		&key, &permanent, &saveReplay, &replayPrivacy, &latency, &takeover, &declared,
	}, v.Channel.scanTargets(&channelTimes)...)...); err != nil {
		return Video{}, err
	}
	v.Channel.setTimes(&channelTimes)
	v.Duration = time.Duration(duration)
	v.Created, v.Updated, v.Published, v.Original = state.Time(times[0]), state.Time(times[1]), state.Time(times[2]), state.Time(times[3])
	if len(tags) > len("[]") {
		if err := json.Unmarshal(tags, &v.Tags); err != nil {
			return Video{}, fmt.Errorf("read the tags of %s: %w", v.UUID, err)
		}
	}
	isLocalStream := key != nil
	if isLocalStream {
		v.Live = &Live{
			Key:            *key,
			Permanent:      *permanent,
			SaveReplay:     *saveReplay,
			ReplayPrivacy:  *replayPrivacy,
			Latency:        *latency,
			Takeover:       *takeover,
			Declared:       *declared,
			ReplayExplicit: *replayPrivacy != InheritPrivacy,
		}
		if v.Live.ReplayPrivacy == InheritPrivacy {
			v.Live.ReplayPrivacy = v.Privacy
		}
	}
	return v, nil
}

// videoBy reads the video that matches an SQL condition on v (video) or l (live).
func videoBy(ctx context.Context, q state.Querier, where string, args ...any) (Video, error) {
	v, err := queryOne(ctx, q, "the video", scanVideo, `SELECT `+videoColumns+videoTables+` WHERE `+where, args...)
	if err == nil && v.Privacy == RemotePublic {
		single := []Video{v}
		err = loadRemoteFields(ctx, q, single)
		return single[0], err
	}
	if err != nil {
		return v, err
	}
	if v.IsLive {
		return v, nil
	}
	v.Recordings, err = list(ctx, q, "the recordings of "+v.UUID, scanRecording,
		`SELECT `+recordingColumns+` FROM recording WHERE video_id = ? ORDER BY position`, v.ID)
	if err != nil {
		return v, err
	}
	single := []Video{v}
	err = loadMarks(ctx, q, single)
	return single[0], err
}

func videoByUUID(ctx context.Context, q state.Querier, uuid string) (Video, error) {
	return videoBy(ctx, q, `v.uuid = ?`, uuid)
}

// videosByID reads videos in the order of ids, skipping those that do not exist.
func videosByID(ctx context.Context, q state.Querier, ids []int64) ([]Video, error) {
	if len(ids) == 0 {
		return []Video{}, nil
	}
	inClause := ` IN (` + placeholders(len(ids)) + `)`
	found, err := list(ctx, q, "the videos", scanVideo, `SELECT `+videoColumns+videoTables+` WHERE v.id`+inClause, toArgs(ids)...)
	if err != nil {
		return nil, err
	}
	if err := loadRemoteFields(ctx, q, found); err != nil {
		return nil, err
	}
	type videoRecording struct {
		video int64
		Recording
	}
	scan := func(s scanner) (row videoRecording, err error) {
		// Scan the leading video_id column here, and leave the other columns to scanRecording.
		row.Recording, err = scanRecording(scanFunc(func(dst ...any) error { return s.Scan(append([]any{&row.video}, dst...)...) }))
		return row, err
	}
	recordings, err := list(ctx, q, "the recordings", scan,
		`SELECT video_id, `+recordingColumns+` FROM recording WHERE video_id`+inClause+` ORDER BY video_id, position`, toArgs(ids)...)
	if err != nil {
		return nil, err
	}
	byID := make(map[int64]*Video, len(found))
	for i := range found {
		byID[found[i].ID] = &found[i]
	}
	for _, r := range recordings {
		if v := byID[r.video]; v != nil {
			v.Recordings = append(v.Recordings, r.Recording)
		}
	}
	sorted := make([]Video, 0, len(ids))
	for _, id := range ids {
		if v := byID[id]; v != nil {
			sorted = append(sorted, *v)
		}
	}
	return sorted, loadMarks(ctx, q, sorted)
}

// scanFunc adapts a function to the scanner interface.
type scanFunc func(dst ...any) error

func (f scanFunc) Scan(dst ...any) error { return f(dst...) }

const recordingColumns = `session, duration, bytes, width, height, rate, has_video, has_audio`

func scanRecording(s scanner) (r Recording, err error) {
	var duration int64
	err = s.Scan(&r.Session, &duration, &r.Bytes, &r.Width, &r.Height, &r.Rate, &r.HasVideo, &r.HasAudio)
	r.Duration = time.Duration(duration)
	return r, err
}

// Video returns the video with an ID, UUID, short UUID or alias, or ErrNotFound.
func (c *Catalog) Video(ctx context.Context, ref string) (Video, error) {
	return readCached(ctx, c, c.videos, ref, func(q state.Querier) (Video, error) { return videoByAnyRef(ctx, q, ref) })
}

// videoByAnyRef tries each form of reference in turn. An alias can look like an ID or a short UUID, so
// "not found" for those forms falls through to the next one.
func videoByAnyRef(ctx context.Context, q state.Querier, ref string) (Video, error) {
	const uuidLength = 36 // with hyphens
	if len(ref) == uuidLength {
		if u, err := uuid.Parse(ref); err == nil {
			return videoByUUID(ctx, q, u.String())
		}
	}
	// Accept only the canonical spelling of an ID. Otherwise "+5" would bypass a caller that
	// restricts access by numeric ID.
	if id, err := strconv.ParseInt(ref, 10, 64); err == nil && strconv.FormatInt(id, 10) == ref {
		if v, err := videoBy(ctx, q, `v.id = ?`, id); !isNotFound(err) {
			return v, err
		}
	}
	if u, err := ParseShortUUID(ref); err == nil {
		if v, err := videoByUUID(ctx, q, u); !isNotFound(err) {
			return v, err
		}
	}
	if ref == "" {
		return Video{}, ErrNotFound
	}
	return videoBy(ctx, q, `v.alias = ? AND v.alias <> ''`, ref)
}

// PasswordHashes returns the hashes of a video's passwords. An unknown video is not an error.
func (c *Catalog) PasswordHashes(ctx context.Context, uuid string) ([]string, error) {
	return readCached(ctx, c, c.passwords, uuid, func(q state.Querier) ([]string, error) {
		return list(ctx, q, "the passwords of a video", state.ScanColumn[string],
			`SELECT p.hash FROM video_password p JOIN video v ON v.id = p.video_id WHERE v.uuid = ? ORDER BY p.position`, uuid)
	})
}

// UsedBytes returns the size of all of a user's recordings, and of those made in the last 24 hours.
func (c *Catalog) UsedBytes(ctx context.Context, userID int64) (total, today int64, err error) {
	_, err = state.Get(ctx, c.reader, func(q state.Querier) (struct{}, error) {
		total, today, err = usedBytes(ctx, q, userID, time.Now())
		return struct{}{}, err
	})
	return total, today, err
}

func usedBytes(ctx context.Context, q state.Querier, userID int64, now time.Time) (total, today int64, err error) {
	err = q.QueryRowContext(ctx, `SELECT COALESCE(SUM(r.bytes), 0), COALESCE(SUM(CASE WHEN r.made > ? THEN r.bytes ELSE 0 END), 0)
		FROM account a JOIN recording r ON r.account_id = a.id WHERE a.user_id = ?`,
		now.Add(-24*time.Hour).UnixMilli(), userID).
		Scan(&total, &today)
	if err != nil {
		return 0, 0, fmt.Errorf("compute quota usage: %w", err)
	}
	return total, today, nil
}

// ReplayUsage returns the total size of all replays, and up to 20 of the oldest replays, oldest
// first. Uploads are not replays and are excluded.
func (c *Catalog) ReplayUsage(ctx context.Context) (bytes int64, oldest []Video, err error) {
	oldest, err = state.Get(ctx, c.reader, func(q state.Querier) ([]Video, error) {
		hasUploadTable, err := state.HasTable(ctx, q, "upload")
		if err != nil {
			return nil, err
		}
		query, notUploadSQL := `SELECT COALESCE(SUM(bytes), 0) FROM recording`, ``
		if hasUploadTable {
			query += ` WHERE session NOT IN (SELECT session FROM upload)`
			notUploadSQL = ` AND NOT EXISTS (SELECT 1 FROM upload u WHERE u.session = r.session)`
		}
		if bytes, err = queryOne(ctx, q, "the size of recordings", state.ScanColumn[int64], query); err != nil {
			return nil, err
		}
		// A replay with several recordings has the age of its last recording.
		ids, err := list(ctx, q, "the oldest replays", state.ScanColumn[int64], `SELECT r.video_id FROM recording r
			WHERE NOT EXISTS (SELECT 1 FROM recording o WHERE o.video_id = r.video_id AND o.position > r.position)`+notUploadSQL+`
			ORDER BY r.made, r.video_id LIMIT 20`)
		if err != nil {
			return nil, err
		}
		return videosByID(ctx, q, ids)
	})
	return bytes, oldest, err
}
