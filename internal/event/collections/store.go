package collections

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/singleflight"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/event/talks"
	"shoal/internal/sys/memo"
)

const cachedFilters = 16

// Store reads collections from the replicated state, and caches them until it changes, because every
// guest's home page lists them. It is safe for concurrent use.
type Store struct {
	reader   state.Reader
	reads    singleflight.Group
	entries  memo.Cache[struct{}, []entry]
	lists    memo.Cache[string, []*Collection] // by filter
	sections memo.Cache[struct{}, Sections]
}

// New returns a Store.
func New(r state.Reader) *Store {
	return &Store{
		reader:   r,
		entries:  memo.New[struct{}, []entry](1),
		lists:    memo.New[string, []*Collection](cachedFilters),
		sections: memo.New[struct{}, Sections](1),
	}
}

// List returns the collections of the local videos that match f, the most recent first. The result is
// shared and must not be modified.
func (s *Store) List(ctx context.Context, f Filter) ([]*Collection, error) {
	index := s.reader.Index()
	return memo.Load(s.lists, index, fmt.Sprintf("%#v", f), func() ([]*Collection, error) {
		entries, err := s.load(ctx, index)
		if err != nil {
			return nil, err
		}
		return group(entries, f), nil
	})
}

// load returns entries that are at least as new as the index. Simultaneous callers share one query,
// which continues if the first of them leaves.
func (s *Store) load(ctx context.Context, index uint64) ([]entry, error) {
	ctx = context.WithoutCancel(ctx)
	read := func() ([]entry, error) {
		return state.Get(ctx, s.reader, func(q state.Querier) ([]entry, error) { return readEntries(ctx, q) })
	}
	loaded, err, _ := s.reads.Do(strconv.FormatUint(index, 10), func() (any, error) {
		return memo.Load(s.entries, index, struct{}{}, read)
	})
	return loaded.([]entry), err
}

// readEntries returns the local public and internal videos, oldest first. scanEntry names the
// columns.
func readEntries(ctx context.Context, q state.Querier) ([]entry, error) {
	// The tables of talks, episodes and names may not exist. The query then uses constants in their place.
	hasTalks, err := state.HasTable(ctx, q, "talk_replay")
	if err != nil {
		return nil, err
	}
	isTalk := "false"
	if hasTalks {
		isTalk = "v.id IN (SELECT video_id FROM talk_replay)"
	}
	hasEpisodes, err := state.HasTable(ctx, q, "episode")
	if err != nil {
		return nil, err
	}
	episode := "NULL"
	if hasEpisodes {
		episode = "(SELECT name FROM episode WHERE session_id = (SELECT id FROM session WHERE replay = v.uuid AND replay <> ''))"
	}
	hasParts, err := state.HasTable(ctx, q, talks.PartsTable)
	if err != nil {
		return nil, err
	}
	streamID := "(SELECT video_id FROM session WHERE replay = v.uuid AND replay <> '')"
	if hasParts {
		streamID = talks.StreamOfReplay
	}
	hasNames, err := state.HasTable(ctx, q, "event_name")
	if err != nil {
		return nil, err
	}
	eventName := "NULL"
	if hasNames {
		eventName = "(SELECT name FROM event_name WHERE video_id = v.id)"
	}
	// v is the listed video, and stream is the live stream in the same channel that recorded it, if
	// any. A talk is dated by when it was held (v.original, 0 if unknown).
	//
	// The indexed column v.class is 256 * privacy plus smaller flags. The two ranges therefore select
	// the public (?1) and internal (?2) videos without reading remote videos and music tracks.
	return state.List(ctx, q, "listed videos", scanEntry, `
		SELECT v.uuid, v.privacy, iif(`+isTalk+` AND v.original <> 0, v.original, v.published) AS date, `+isTalk+`,
			a.name, c.name, c.display, coalesce(stream.uuid, ''), coalesce(stream.name, ''), coalesce(stream.privacy, 0),
			v.name, coalesce(`+episode+`, ''), coalesce(`+eventName+`, '')
		FROM video v
		CROSS JOIN channel c ON c.id = v.channel_id
		CROSS JOIN account a ON a.id = v.account_id
		LEFT JOIN video stream ON stream.is_live AND stream.channel_id = v.channel_id AND stream.id = `+streamID+`
		WHERE (v.class BETWEEN 256 * ?1 AND 256 * ?1 + 255 OR v.class BETWEEN 256 * ?2 AND 256 * ?2 + 255)
			AND v.state = ?3 AND NOT v.is_live
		ORDER BY date, v.id`, catalog.Public, catalog.Internal, catalog.Published)
}

func scanEntry(row state.Row) (e entry, err error) {
	var date int64
	var title, episode string
	err = row.Scan(&e.uuid, &e.privacy, &date, &e.isTalk, &e.account, &e.channel, &e.channelName,
		&e.stream, &e.streamName, &e.streamPrivacy, &title, &episode, &e.eventName)
	// The video counts for a show only while its title contains the show's name. An owner who takes
	// the name out of the title must not find it in the collection's heading.
	if show := stations.ShowOf(episode); strings.Contains(title, show) {
		e.show = show
	}
	e.date = time.UnixMilli(date).UTC()
	return e, err
}
