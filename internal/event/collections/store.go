package collections

import (
	"context"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/sys/memo"
)

// Store reads collections from the replicated state. It is safe for concurrent use.
type Store struct {
	reader  state.Reader
	index   func() uint64
	entries memo.Cache[struct{}, []entry] // every guest's home page needs them
}

// New returns a Store. The index function returns the version of the state.
func New(r state.Reader, index func() uint64) *Store {
	return &Store{reader: r, index: index, entries: memo.New[struct{}, []entry](1)}
}

// List returns the collections of the local videos that match f, the most recent first.
func (s *Store) List(ctx context.Context, f Filter) ([]*Collection, error) {
	entries, err := memo.Load(s.entries, s.index(), struct{}{}, func() ([]entry, error) {
		return state.Get(ctx, s.reader, func(q state.Querier) ([]entry, error) { return readEntries(ctx, q) })
	})
	if err != nil {
		return nil, err
	}
	return group(entries, f), nil
}

func readEntries(ctx context.Context, q state.Querier) ([]entry, error) {
	hasTalks, err := state.HasTable(ctx, q, "talk_replay")
	if err != nil {
		return nil, err
	}
	isTalk := "false"
	if hasTalks {
		isTalk = "v.id IN (SELECT video_id FROM talk_replay)"
	}
	// The indexed class begins with the privacy, so remote videos and music tracks are not read.
	return state.List(ctx, q, "listed videos", scanEntry, `
		SELECT v.uuid, v.privacy, iif(`+isTalk+` AND v.original <> 0, v.original, v.published) AS date, `+isTalk+`,
			a.name, c.name, c.display, coalesce(stream.uuid, ''), coalesce(stream.name, ''), coalesce(stream.privacy, 0)
		FROM video v
		CROSS JOIN channel c ON c.id = v.channel_id
		CROSS JOIN account a ON a.id = v.account_id
		LEFT JOIN video stream ON stream.is_live AND stream.channel_id = v.channel_id
			AND stream.id = (SELECT video_id FROM session WHERE replay = v.uuid AND replay <> '')
		WHERE (v.class BETWEEN 256 * ?1 AND 256 * ?1 + 255 OR v.class BETWEEN 256 * ?2 AND 256 * ?2 + 255)
			AND v.state = ?3 AND NOT v.is_live
		ORDER BY date, v.id`, catalog.Public, catalog.Internal, catalog.Published)
}

func scanEntry(row state.Row) (e entry, err error) {
	var date int64
	err = row.Scan(&e.uuid, &e.privacy, &date, &e.isTalk, &e.account, &e.channel, &e.channelName, &e.stream, &e.streamName, &e.streamPrivacy)
	e.date = time.UnixMilli(date).UTC()
	return e, err
}
