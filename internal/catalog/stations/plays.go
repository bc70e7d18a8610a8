package stations

import (
	"context"
	"iter"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/media"
)

// pageSize is how many entries one query reads, so that an export needs little memory and does not
// keep the database busy while its client is slow.
const pageSize = 1000

// The values of Play.Source.
const (
	SourcePresenter = "presenter"
	SourceEncoder   = "encoder" // an encoder that uses the stream key
	SourceSchedule  = "schedule"
	SourceFallback  = "fallback"
)

// Play is an entry in a station's play log, which lists the tracks that were broadcast.
type Play struct {
	At        time.Time `json:"at"`
	Title     string    `json:"title" doc:"Empty if the source sent none."`
	Source    string    `json:"source" enum:"presenter,encoder,schedule,fallback"`
	Name      string    `json:"name" doc:"Of the presenter, or of the schedule's slot."`
	Listeners int       `json:"listeners" doc:"On all nodes, when the title started."`

	Artist string  `json:"artist"`
	Track  string  `json:"track" doc:"The title without the artist."`
	Album  string  `json:"album"`
	ISRC   string  `json:"isrc"`
	Played float64 `json:"played" doc:"Seconds on the air; 0 while it plays, or if a power cut ended it."`

	Session  string        `json:"-"`
	Position time.Duration `json:"-"` // offset into the session's recording
	seq      int64         `json:"-"`
}

// AddPlays appends entries to a stream's play log. A call can safely be retried with the same
// entries, and the retry may include additional entries.
func (s *Store) AddPlays(ctx context.Context, id media.LiveID, plays []Play) error {
	_, err := s.proposer.Propose(ctx, newAddPlays(id, plays))
	return err
}

func newAddPlays(id media.LiveID, plays []Play) addPlays {
	c := addPlays{Stream: string(id)}
	for _, p := range plays {
		c.Plays = append(c.Plays, playData{
			At:        p.At.UnixMilli(),
			Title:     p.Title,
			Source:    p.Source,
			Name:      p.Name,
			Listeners: p.Listeners,
			Session:   p.Session,
			Position:  int64(p.Position / time.Second),
		})
	}
	return c
}

// Recent returns the last n entries of a stream's log, oldest first.
func (s *Store) Recent(ctx context.Context, id media.LiveID, n int) ([]Play, error) {
	plays, err := s.queryPlays(ctx, `ORDER BY p.seq DESC LIMIT ?`, string(id), n)
	slices.Reverse(plays)
	return plays, err
}

// Plays yields a stream's log entries in the time range [from, to), oldest first. An error ends the
// sequence.
func (s *Store) Plays(ctx context.Context, id media.LiveID, from, to time.Time) iter.Seq2[Play, error] {
	return func(yield func(Play, error) bool) {
		for afterSeq := int64(0); ; {
			page, err := s.queryPlays(ctx, `AND p.seq > ? AND p.at >= ? AND p.at < ? ORDER BY p.seq LIMIT ?`,
				string(id), afterSeq, from.UnixMilli(), to.UnixMilli(), pageSize)
			if err != nil {
				yield(Play{}, err)
				return
			}
			for _, p := range page {
				afterSeq = p.seq
				if !yield(p, nil) {
					return
				}
			}
			if len(page) < pageSize {
				return
			}
		}
	}
}

// queryPlays reads a stream's log entries. The clauses are appended to the query, and the first
// argument must be the stream's UUID.
func (s *Store) queryPlays(ctx context.Context, clauses string, args ...any) ([]Play, error) {
	return state.Get(ctx, state.TableReader(s.reader, "play"), func(q state.Querier) ([]Play, error) {
		// The query joins each entry p to its details d. Until all nodes are upgraded, their table
		// is missing, and a row of empty values takes its place. d.played is in milliseconds.
		details := `play_detail d ON d.video_id = p.video_id AND d.seq = p.seq`
		if ok, err := state.HasTable(ctx, q, "play_detail"); err != nil {
			return nil, err
		} else if !ok {
			details = `(SELECT '' AS artist, '' AS track, '' AS album, '' AS isrc, 0 AS played) d`
		}
		return state.List(ctx, q, "play log", func(r state.Row) (p Play, err error) {
			var at, seconds int64
			err = r.Scan(&p.seq, &at, &p.Title, &p.Source, &p.Name, &p.Listeners, &p.Session, &seconds,
				&p.Artist, &p.Track, &p.Album, &p.ISRC, &p.Played)
			p.At, p.Position = state.Time(at), time.Duration(seconds)*time.Second
			return p, err
		}, `SELECT p.seq, p.at, p.title, p.source, p.name, p.listeners, coalesce(s.uuid, ''), p.position,
			coalesce(d.artist, ''), coalesce(d.track, ''), coalesce(d.album, ''), coalesce(d.isrc, ''), coalesce(d.played, 0) / 1000.0
			FROM play p LEFT JOIN session s ON s.id = p.session_id LEFT JOIN `+details+`
			WHERE p.video_id = (SELECT id FROM video WHERE uuid = ?) `+clauses, args...)
	})
}
