package publishing

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/partial"
	"shoal/internal/sys/retry"
)

const updateAttempts, updateInterval = 10, 50 * time.Millisecond

// copyTable exists once all nodes support publishing.
const copyTable = "publishing_copy"

// Store reads and changes destinations and copies. It is safe for concurrent use.
type Store struct {
	proposer state.Proposer
	reader   state.Reader
	partial  *partial.Store
}

// NewStore returns a Store for the replicated state.
func NewStore(p state.Proposer, r state.Reader) *Store {
	return &Store{proposer: p, reader: state.TableReader(r, copyTable), partial: partial.New(p, r)}
}

// update changes the destination or the copy that the command c names. It fills in c.Old and c.Value,
// the record's JSON before and after the change, and proposes c. The zero value of T stands for no
// record.
func update[T any](ctx context.Context, s *Store, c set, change func(*T) error) (err error) {
	for range updateAttempts {
		c.Old, err = state.Get(ctx, s.reader, func(q state.Querier) (string, error) { return c.current(ctx, q) })
		if err != nil {
			return err
		}
		c.Value, err = changeJSON(c.Old, change)
		if err != nil {
			return err
		}
		if c.Value == c.Old {
			return nil
		}
		_, err = s.proposer.Propose(ctx, c)
		// Repeat only after a conflict with a concurrent change. Success or any other error is final.
		if !errors.Is(err, errConflict) || retry.Sleep(ctx, updateInterval) != nil {
			break
		}
	}
	return err
}

func changeJSON[T any](text string, change func(*T) error) (string, error) {
	var value T
	if err := json.Unmarshal([]byte(cmp.Or(text, "{}")), &value); err != nil {
		return "", err
	}
	if err := change(&value); err != nil {
		return "", err
	}
	if reflect.ValueOf(value).IsZero() {
		return "", nil
	}
	data, err := json.Marshal(value)
	return string(data), err
}

// updateDestination changes a destination that exists.
func (s *Store) updateDestination(ctx context.Context, id string, change func(*destination)) error {
	return update(ctx, s, set{Destination: id}, func(d *destination) error {
		if d.ID == "" || d.Disconnected {
			return catalog.ErrNotFound
		}
		change(d)
		return nil
	})
}

func (s *Store) updateCopy(ctx context.Context, destination, video string, change func(*videoCopy)) error {
	return update(ctx, s, set{Destination: destination, Video: video}, func(c *videoCopy) error {
		change(c)
		return nil
	})
}

const connectedQuery = `SELECT value FROM publishing_destination WHERE value ->> 'disconnected' IS NULL`

func scanDestination(row state.Row) (d *destination, err error) {
	var text []byte
	if err := row.Scan(&text); err != nil {
		return nil, err
	}
	err = json.Unmarshal(text, &d)
	return d, err
}

// destinations lists a user's destinations, or everyone's if user is 0.
func (s *Store) destinations(ctx context.Context, user int64) ([]*destination, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) ([]*destination, error) {
		return state.List(ctx, q, "destinations", scanDestination, connectedQuery+` AND ? IN (0, user_id) ORDER BY rowid`, user)
	})
}

func (s *Store) destination(ctx context.Context, id string) (*destination, error) {
	return state.Find(ctx, s.reader, catalog.ErrNotFound, func(q state.Querier) (*destination, error) {
		return state.One(ctx, q, "destination", catalog.ErrNotFound, scanDestination, connectedQuery+` AND id = ?`, id)
	})
}

// itemsQuery reads the copies of destination ?1, or only that of video ?2, and adds the videos that
// are yet to be copied automatically. It continues the WITH clause that readItems begins, which also
// scans its columns.
//
// "automatic" has the channels that are copied automatically, and "listed" (l) the videos to return.
// In the main SELECT, c is the copy's record and v the local video, either of which may be missing.
// Privacy 1 is catalog.Public. The columns are, in order:
//
//  1. The video's UUID.
//  2. The copy's record as JSON.
//  3. The video's name.
//  4. Its privacy, or 0 if the video is missing.
//  5. Whether its channel is copied automatically.
//  6. Whether a person has deleted it.
//  7. The UUID of another video that now has the copy's recording.
//  8. A text that changes with the media: each recording's session, audio format, duration and
//     trim.
//  9. The excerpt of the first recording that the video shows.
//  10. A text that changes with the details that are sent. It includes the comments policy only if
//     that is not 1 (enabled).
//  11. The event, if the video is a conference talk.
//  12. The duration of its recordings.
//  13. Whether it is marked as partial.
//  14. Whether it may contain a refused talk.
//  15. Whether it is unconfirmed. Its privacy is then the one that it waits for.
//  16. The UUID of the video that it was joined into.
const itemsQuery = `
automatic (channel) AS (
	SELECT c.id FROM publishing_destination d, json_each(d.value, '$.automatic') j
	JOIN channel c ON c.id = j.value JOIN account a ON a.id = c.account_id JOIN user u ON u.id = a.user_id
	WHERE d.id = ?1 AND u.id = d.user_id AND NOT u.blocked
), listed (uuid) AS (
	SELECT video FROM publishing_copy WHERE destination = ?1 AND ?2 IN ('', video) UNION
	SELECT uuid FROM video v WHERE channel_id IN automatic AND privacy = 1 AND NOT is_live AND ?2 IN ('', uuid)
		AND EXISTS (SELECT 1 FROM recording WHERE video_id = v.id)
)
SELECT l.uuid, coalesce(c.value, '{}'), coalesce(v.name, ''), coalesce(u.privacy, v.privacy, 0), coalesce(v.channel_id IN automatic, 0),
	v.id IS NULL AND (l.uuid IN deleted_video OR ` + isRestoredRecordingDeleted + `),
	coalesce((SELECT other.uuid FROM recording r CROSS JOIN video other ON other.id = r.video_id
		WHERE r.session = ` + copiedSession + ` AND other.uuid <> l.uuid), ''),
	(SELECT json_group_array(json_array(r.session || coalesce(t.section -> '$.format.aac', ''), r.duration / 1000,
			coalesce(t.start_at, 0), coalesce(t.end_at, 0)))
		FROM recording r LEFT JOIN trim t USING (session) WHERE r.video_id = v.id),
	coalesce((SELECT json_object('session', r.session, 'start', t.start_at, 'end', t.end_at)
		FROM recording r LEFT JOIN trim t USING (session) WHERE r.video_id = v.id ORDER BY r.position), '{}'),
	json_array(v.name, v.description, v.tags, v.original, v.poster, v.language, v.licence, v.category, v.nsfw, v.download,
		(SELECT group_concat(language || updated) FROM caption WHERE video_id = v.id))
		-- Other videos keep the digest that Shoal 0.5.0 stored.
		|| iif(v.comments <> 1, v.comments, ''),
	coalesce((SELECT json_object('channel', id, 'name', display, 'date', coalesce(nullif(v.original, 0), v.published))
		FROM channel WHERE id = v.channel_id AND v.id IN talk_videos), '{}'),
	(SELECT coalesce(sum(duration), 0) FROM recording WHERE video_id = v.id),
	coalesce(v.id IN partial_videos, 0),
	coalesce(v.id IN marked_videos, 0),
	u.video_id IS NOT NULL,
	coalesce((SELECT holder.uuid FROM joined_videos j CROSS JOIN video holder ON holder.id = j.video_id WHERE j.uuid = l.uuid), '')
FROM listed l
LEFT JOIN publishing_copy c ON c.destination = ?1 AND c.video = l.uuid
LEFT JOIN video v ON v.uuid = l.uuid AND NOT v.is_live
LEFT JOIN unconfirmed u ON u.video_id = v.id
ORDER BY coalesce(nullif(v.original, 0), v.published), v.id, l.uuid`

// copiedSession is the recording that copy c shows. If the record does not say, and its video has
// continued as a stream (see catalog.Reopen), it is that stream's last replay.
const copiedSession = `coalesce(c.value ->> '$.restored.session', c.value ->> '$.excerpt.session',
	c.value ->> '$.replaced.excerpt.session',
	(SELECT s.uuid FROM video stream CROSS JOIN session s ON s.video_id = stream.id
		WHERE stream.uuid = l.uuid AND stream.is_live AND s.replay <> '' ORDER BY s.id DESC))`

// isRestoredRecordingDeleted is true if copy c's record comes from a restore, and its recording was
// deleted before a video took the record over. Deletions that only freed space do not count.
const isRestoredRecordingDeleted = `EXISTS (SELECT 1 FROM deleted_recording d
	WHERE d.session = c.value ->> '$.restored.session' AND d.session NOT IN (SELECT session FROM freed_recording))`

// items lists a destination's videos, oldest first, or only one if video is set.
func (s *Store) items(ctx context.Context, d *destination, video string) ([]*item, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) ([]*item, error) { return readItems(ctx, q, d, video) })
}

func readItems(ctx context.Context, q state.Querier, d *destination, video string) ([]*item, error) {
	scan := func(row state.Row) (*item, error) {
		it := &item{to: d}
		local := &it.source
		var value, shown, talk []byte
		var details string
		err := row.Scan(&it.uuid, &value, &local.name, &local.privacy, &local.automatic, &local.deleted, &local.movedTo,
			&local.mediaText, &shown, &details, &talk, &local.length, &local.partial, &local.marked, &local.unconfirmed,
			&local.joinedInto)
		if err != nil {
			return nil, err
		}
		local.media = digest(it.uuid, local.mediaText)
		err = errors.Join(
			json.Unmarshal(value, &it.videoCopy),
			json.Unmarshal(shown, &local.excerpt),
			json.Unmarshal(talk, &local.event),
		)
		if it.needsNotice() {
			details += "partial" // changes the digest, so that the description is sent again with the notice
		}
		local.details = digest(details)
		if d.Leaving { // as if the user had removed each copy
			it.Excluded, it.Discard = true, it.transfer.hasBegun()
		}
		return it, err
	}
	deletions, deletionsErr := catalog.DeletionTables(ctx, q)
	talks, talksErr := videosIn(ctx, q, "talk_replay")
	partials, partialsErr := videosIn(ctx, q, partial.Table)
	marked, markedErr := catalog.MarkedVideos(ctx, q)
	unconfirmed, unconfirmedErr := catalog.UnconfirmedQuery(ctx, q)
	joined, joinedErr := joinedVideos(ctx, q)
	if err := cmp.Or(deletionsErr, talksErr, partialsErr, markedErr, unconfirmedErr, joinedErr); err != nil {
		return nil, err
	}
	query := `WITH ` + deletions + `, talk_videos AS (` + talks + `), partial_videos AS (` + partials + `),
		marked_videos AS (` + marked + `), unconfirmed AS (` + unconfirmed + `), joined_videos AS (` + joined + `),` + itemsQuery
	return state.List(ctx, q, "copies", scan, query, d.ID, video)
}

// videosIn returns a query for the video IDs in a table. If the table does not exist yet, it
// returns a query without rows.
func videosIn(ctx context.Context, q state.Querier, table string) (string, error) {
	exists, err := state.HasTable(ctx, q, table)
	if exists {
		return `SELECT video_id FROM ` + table, nil
	}
	return `SELECT 0 WHERE 0`, err
}

// joinedVideos returns a query for the UUID of each joined video, with the ID of the video that has its media.
func joinedVideos(ctx context.Context, q state.Querier) (string, error) {
	exists, err := state.HasTable(ctx, q, "joined_video")
	if exists {
		return `SELECT uuid, video_id FROM joined_video`, nil
	}
	return `SELECT '' AS uuid, 0 AS video_id WHERE 0`, err
}

// canKeepOld reports whether all nodes know videoCopy.Replaced, which Shoal 0.5.0 would drop from a
// record. It tests for partial.Table, which exists only once all nodes are newer than that.
func (s *Store) canKeepOld(ctx context.Context) bool {
	return state.RequireTable(ctx, s.reader, partial.Table) == nil
}

// item returns the current state of a video at a destination, or catalog.ErrNotFound.
func (s *Store) item(ctx context.Context, destination, video string) (*item, error) {
	d, err := s.destination(ctx, destination)
	if err != nil {
		return nil, err
	}
	items, err := s.items(ctx, d, video)
	if err != nil {
		return nil, err
	}
	if len(items) == 0 {
		return nil, catalog.ErrNotFound
	}
	return items[0], nil
}

func digest(values ...any) string {
	return fmt.Sprintf("%.12x", sha256.Sum256(fmt.Appendln(nil, values...)))
}

// KeepCopies lets a video's copies outlive it. It must be called before a deletion that only frees
// space. It stores the privacy that the copies keep, which is Private for one that shows something
// that was trimmed away, and for those of the videos that were joined into this one.
func (s *Store) KeepCopies(ctx context.Context, video string) error {
	return s.updateCopies(ctx, video, func(c *videoCopy, it *item) {
		if it.isJoined() {
			c.Kept = catalog.Private
		}
		if !it.source.exists() {
			return
		}
		c.Kept, c.Name = it.source.privacy, it.source.name
		// An upload that overwrites the old copy may have finished unnoticed.
		mayShowOtherMedia := c.Upload.Overwrites != "" && c.Media != it.source.media
		if it.source.hasRemovedPartOf(&c.transfer) || mayShowOtherMedia {
			c.Kept = catalog.Private
		}
		c.Replaced.RemovedPart = it.source.hasRemovedPartOf(&c.Replaced)
	})
}

// ReleaseCopies undoes KeepCopies, unless the video has been deleted.
func (s *Store) ReleaseCopies(ctx context.Context, video string) error {
	return s.updateCopies(ctx, video, func(c *videoCopy, it *item) {
		if it.source.exists() || it.isJoined() {
			c.Kept = 0
		}
	})
}

// updateCopies changes the records of a video and of those that were joined into it. It covers all
// destinations, including the disconnected ones.
func (s *Store) updateCopies(ctx context.Context, video string, change func(*videoCopy, *item)) error {
	all, err := state.Get(ctx, s.reader, func(q state.Querier) (all []*item, err error) {
		joined, err := joinedVideos(ctx, q)
		if err != nil {
			return nil, err
		}
		videos, err := state.List(ctx, q, "joined videos", state.ScanColumn[string],
			`SELECT ?1 UNION SELECT uuid FROM (`+joined+`) WHERE video_id = (SELECT id FROM video WHERE uuid = ?1)`, video)
		if err != nil {
			return nil, err
		}
		for _, uuid := range videos {
			items, err := readAllItems(ctx, q, uuid)
			if err != nil {
				return nil, err
			}
			all = append(all, items...)
		}
		return all, nil
	})
	if err != nil {
		return err
	}
	for _, it := range all {
		err := s.updateCopy(ctx, it.to.ID, it.uuid, func(c *videoCopy) { change(c, it) })
		if catalog.IgnoreNotFound(err) != nil {
			return err
		}
	}
	return nil
}

// readAllItems is like readItems, for all destinations, including the disconnected ones.
func readAllItems(ctx context.Context, q state.Querier, video string) (all []*item, err error) {
	destinations, err := state.List(ctx, q, "destinations", scanDestination, `SELECT value FROM publishing_destination ORDER BY id`)
	if err != nil {
		return nil, err
	}
	for _, d := range destinations {
		items, err := readItems(ctx, q, d, video)
		if err != nil {
			return nil, err
		}
		all = append(all, items...)
	}
	return all, nil
}
