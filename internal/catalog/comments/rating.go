package comments

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"strings"

	"shoal/cluster/state"
	"shoal/internal/sys/memo"
)

// RatingValue is a like, a dislike or neither.
type RatingValue int

// The rating values.
const (
	Dislike  RatingValue = -1
	NoRating RatingValue = 0
	Like     RatingValue = 1
)

// Rating is an author's rating of a video. The zero value means no rating.
type Rating struct {
	ID    int64 // changes whenever the rating changes
	Value RatingValue
}

// RatingChange holds a rating before and after an update.
type RatingChange struct{ Before, After Rating }

// Rate sets an author's rating of a video, replacing any earlier one. It can return ErrInvalid,
// ErrVideoNotFound or ErrFull.
func (s *Store) Rate(ctx context.Context, video string, author Author, v RatingValue) (RatingChange, error) {
	return s.RateBy(ctx, video, author, v, "")
}

// RateBy is like Rate for a remote actor, with the ID of the rating's activity. If that activity
// was undone before it arrived (see Retract), nothing changes.
func (s *Store) RateBy(ctx context.Context, video string, author Author, v RatingValue, activity string) (RatingChange, error) {
	if !author.valid() || v < Dislike || v > Like {
		return RatingChange{}, ErrInvalid
	}
	existing, err := s.RatingOf(ctx, video, author)
	if err != nil {
		return RatingChange{existing, existing}, err
	}
	if existing.Value == v {
		return RatingChange{existing, existing}, nil
	}
	return state.Do[RatingChange](ctx, s.proposer, putRating{video, author.key(), author.host(), v, activity})
}

// putRating sets an author's rating of a video. The Who field is the author's key (see Author.key).
type putRating struct {
	Video string      `json:"video"`
	Who   string      `json:"who"`
	Host  string      `json:"host,omitempty"`
	Value RatingValue `json:"value"`
	// Activity is the ID of the activity, for a remote rating.
	Activity string `json:"activity,omitempty"`
}

func (putRating) Kind() string { return "remarks.rating.put/1" }

func (p putRating) Apply(tx *state.Tx) (any, error) {
	ctx := context.Background()
	previous, err := ratingOf(ctx, tx, p.Video, p.Who)
	if err != nil {
		return RatingChange{previous, previous}, err
	}
	if previous.Value == p.Value {
		return RatingChange{previous, previous}, nil
	}
	// If the rating was undone before it arrived, ignore it. Delete the undo record too, because
	// PeerTube reuses one activity ID for an actor's ratings of a video.
	if p.Activity != "" {
		undone, err := tx.Exec(`DELETE FROM remark_undone WHERE what = ? AND who = ? AND at >= ?`, p.Activity, p.Who, oldestRetraction(tx))
		if err != nil {
			return RatingChange{previous, previous}, err
		}
		if undone > 0 {
			return RatingChange{previous, previous}, nil
		}
	}
	if _, err := tx.Exec(`DELETE FROM remark_rating WHERE id = ?`, previous.ID); err != nil {
		return nil, err
	}
	if p.Value == NoRating {
		return RatingChange{Before: previous}, nil
	}
	exists, err := state.Value[bool](ctx, tx, "comments and ratings", `SELECT EXISTS (SELECT 1 FROM video WHERE uuid = ?)`, p.Video)
	if err != nil {
		return nil, err
	}
	if !exists {
		return nil, ErrVideoNotFound
	}
	// The query checks the limit per video (?2). For a remote rating, whose host ?3 is not empty,
	// it also checks that host's ratings. Their limit is ?4, or the room that is left for all
	// ratings (?5) if that is less.
	full, err := state.Value[bool](ctx, tx, "comments and ratings",
		`SELECT coalesce((SELECT likes + dislikes FROM remark_tally WHERE video = ?1), 0) >= ?2
		OR ?3 <> '' AND (SELECT count(*) FROM remark_rating WHERE host <> '' AND host = ?3)
			>= min(?4, ?5 - (SELECT coalesce(sum(likes + dislikes), 0) FROM remark_tally))`,
		p.Video, maxRatings, p.Host, maxRatingsPerHost, maxRatingsTotal)
	if err != nil {
		return nil, err
	}
	if full {
		return nil, ErrFull
	}
	id, err := tx.NextID("remark_rating")
	if err != nil {
		return nil, err
	}
	_, err = tx.Exec(`INSERT INTO remark_rating (id, video, who, host, value) VALUES (?, ?, ?, ?, ?)`, id, p.Video, p.Who, p.Host, p.Value)
	return RatingChange{previous, Rating{id, p.Value}}, err
}

// RatingOf returns an author's rating of a video.
func (s *Store) RatingOf(ctx context.Context, video string, author Author) (Rating, error) {
	return state.Get(ctx, s.reader, func(q state.Querier) (Rating, error) {
		return ratingOf(ctx, q, video, author.key())
	})
}

func ratingOf(ctx context.Context, q state.Querier, video, author string) (found Rating, err error) {
	err = q.QueryRowContext(ctx, `SELECT id, value FROM remark_rating WHERE video = ? AND who = ?`, video, author).
		Scan(&found.ID, &found.Value)
	return found, state.RowError(err, "rating", nil)
}

// Tally holds a video's comment and rating counts.
type Tally struct {
	Comments int // visible comments only
	Likes    int
	Dislikes int
}

// Tallies returns the counts of the videos with the given UUIDs. Videos that never had a comment or
// rating are omitted.
func (s *Store) Tallies(ctx context.Context, videos ...string) (map[string]Tally, error) {
	all, err := memo.Load(s.tallies, s.reader.Index(), strings.Join(videos, " "), func() (map[string]Tally, error) {
		return s.readTallies(ctx, videos)
	})
	return maps.Clone(all), err
}

func (s *Store) readTallies(ctx context.Context, videos []string) (map[string]Tally, error) {
	all := make(map[string]Tally, len(videos))
	if len(videos) == 0 {
		return all, nil
	}
	err := s.reader.Read(ctx, func(q state.Querier) error {
		clear(all)
		for _, v := range videos {
			var t Tally
			err := q.QueryRowContext(ctx, `SELECT comments, likes, dislikes FROM remark_tally WHERE video = ?`, v).
				Scan(&t.Comments, &t.Likes, &t.Dislikes)
			if errors.Is(err, sql.ErrNoRows) {
				continue
			}
			if err != nil {
				return fmt.Errorf("count comments and ratings: %w", err)
			}
			all[v] = t
		}
		return nil
	})
	return all, err
}

// Count returns the number of comments on all videos, including held ones, and how many of them are
// by local accounts.
func (s *Store) Count(ctx context.Context) (all, local int, err error) {
	// Anyone can request these counts, so the query reads only indexes. It subtracts the deleted
	// comments (state 2) from all rows, and then the remote ones, which have a host.
	err = s.reader.Read(ctx, func(q state.Querier) error {
		return q.QueryRowContext(ctx, `SELECT n, n - (SELECT count(*) FROM remark WHERE host <> '')
			FROM (SELECT (SELECT count(*) FROM remark) - (SELECT count(*) FROM remark WHERE state = 2) AS n)`).Scan(&all, &local)
	})
	return all, local, err
}
