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
	"shoal/internal/sys/retry"
)

const updateAttempts, updateInterval = 10, 50 * time.Millisecond

// copyTable exists once all nodes support publishing.
const copyTable = "publishing_copy"

// Store reads and changes destinations and copies. It is safe for concurrent use.
type Store struct {
	proposer state.Proposer
	reader   state.Reader
}

// NewStore returns a Store for the replicated state.
func NewStore(p state.Proposer, r state.Reader) *Store {
	return &Store{proposer: p, reader: state.TableReader(r, copyTable)}
}

// update changes the record that c names. The zero value of T stands for no record.
func update[T any](ctx context.Context, s *Store, c set, change func(*T) error) (err error) {
	for range updateAttempts {
		c.Old, err = state.Get(ctx, s.reader, func(q state.Querier) (string, error) { return c.current(ctx, q) })
		if err != nil {
			return err
		}
		c.Value, err = changeJSON(c.Old, change)
		if err != nil || c.Value == c.Old {
			return err
		}
		_, err = s.proposer.Propose(ctx, c)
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
	if err := change(&value); err != nil || reflect.ValueOf(value).IsZero() {
		return "", err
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
// are yet to be copied automatically.
const itemsQuery = `
WITH automatic (channel) AS (
	SELECT c.id FROM publishing_destination d, json_each(d.value, '$.automatic') j
	JOIN channel c ON c.id = j.value JOIN account a ON a.id = c.account_id JOIN user u ON u.id = a.user_id
	WHERE d.id = ?1 AND u.id = d.user_id AND NOT u.blocked
), listed (uuid) AS (
	SELECT video FROM publishing_copy WHERE destination = ?1 AND ?2 IN ('', video) UNION
	SELECT uuid FROM video v WHERE channel_id IN automatic AND privacy = 1 AND NOT is_live AND ?2 IN ('', uuid)
		AND EXISTS (SELECT 1 FROM recording WHERE video_id = v.id)
)
SELECT l.uuid, coalesce(c.value, '{}'), coalesce(v.name, ''), coalesce(v.privacy, 0), coalesce(v.channel_id IN automatic, 0),
	(SELECT json_group_array(json_array(r.session || coalesce(t.section -> '$.format.aac', ''), r.duration / 1000,
			coalesce(t.start_at, 0), coalesce(t.end_at, 0)))
		FROM recording r LEFT JOIN trim t USING (session) WHERE r.video_id = v.id),
	json_array(v.name, v.description, v.tags, v.original, v.poster, v.language, v.licence, v.category, v.nsfw, v.download,
		(SELECT group_concat(language || updated) FROM caption WHERE video_id = v.id))
FROM listed l
LEFT JOIN publishing_copy c ON c.destination = ?1 AND c.video = l.uuid
LEFT JOIN video v ON v.uuid = l.uuid AND NOT v.is_live
ORDER BY coalesce(nullif(v.original, 0), v.published), v.id`

// items lists a destination's videos, oldest first, or only one if video is set.
func (s *Store) items(ctx context.Context, d *destination, video string) ([]*item, error) {
	scan := func(row state.Row) (*item, error) {
		it := &item{to: d}
		var value, media, details string
		if err := row.Scan(&it.uuid, &value, &it.source.name, &it.source.privacy, &it.source.automatic, &media, &details); err != nil {
			return nil, err
		}
		it.source.media = digest(it.uuid, media)
		it.source.details = digest(details)
		return it, json.Unmarshal([]byte(value), &it.videoCopy)
	}
	return state.Get(ctx, s.reader, func(q state.Querier) ([]*item, error) {
		return state.List(ctx, q, "copies", scan, itemsQuery, d.ID, video)
	})
}

// item returns the current state of a video at a destination, or catalog.ErrNotFound.
func (s *Store) item(ctx context.Context, destination, video string) (*item, error) {
	d, err := s.destination(ctx, destination)
	if err != nil {
		return nil, err
	}
	items, err := s.items(ctx, d, video)
	if len(items) == 0 || err != nil {
		return nil, cmp.Or[error](err, catalog.ErrNotFound)
	}
	return items[0], nil
}

func digest(values ...any) string {
	return fmt.Sprintf("%.12x", sha256.Sum256(fmt.Appendln(nil, values...)))
}

// KeepCopies lets a video's copies outlive it. It precedes a deletion that only frees space.
func (s *Store) KeepCopies(ctx context.Context, video string) error {
	return s.updateCopies(ctx, video, func(c *videoCopy, local source) {
		c.Kept = cmp.Or(local.privacy, c.Kept)
		c.Name = cmp.Or(local.name, c.Name)
	})
}

// ReleaseCopies undoes KeepCopies, unless the video has been deleted.
func (s *Store) ReleaseCopies(ctx context.Context, video string) error {
	return s.updateCopies(ctx, video, func(c *videoCopy, local source) {
		if local.privacy != 0 {
			c.Kept = 0
		}
	})
}

func (s *Store) updateCopies(ctx context.Context, video string, change func(*videoCopy, source)) error {
	all, err := s.destinations(ctx, 0)
	if err != nil {
		return err
	}
	for _, d := range all {
		it, err := s.item(ctx, d.ID, video)
		if err == nil {
			err = s.updateCopy(ctx, d.ID, video, func(c *videoCopy) { change(c, it.source) })
		}
		if err != nil && !errors.Is(err, catalog.ErrNotFound) {
			return err
		}
	}
	return nil
}

// Login names an account at which a user has logged in.
type Login struct {
	ID      string
	Name    string
	Expired bool
}

// Logins lists the accounts of all users.
func (s *Store) Logins(ctx context.Context) (logins []Login, err error) {
	all, err := s.destinations(ctx, 0)
	for _, d := range all {
		logins = append(logins, Login{ID: d.ID, Name: d.name(), Expired: d.Expired})
	}
	return logins, err
}
