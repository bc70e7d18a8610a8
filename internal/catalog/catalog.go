package catalog

import (
	"context"
	"strings"

	"github.com/google/uuid"

	"shoal/cluster/state"
	"shoal/internal/sys/memo"
)

// Catalog reads and changes the instance's users, channels, videos and settings. It is safe for
// concurrent use. Slices in its results may be shared with a cache and must not be modified.
type Catalog struct {
	proposer state.Proposer
	reader   state.Reader

	// Caches of query results. A change to the replicated state invalidates them.
	videos   memo.Cache[string, Video]
	users    memo.Cache[int64, User]
	settings memo.Cache[struct{}, Settings]
	stats    memo.Cache[struct{}, Stats]
	rooms    memo.Cache[string, []Video]

	continuations memo.Cache[string, Continuation]
	events        memo.Cache[string, Event]
	passwords     memo.Cache[string, []string]
	datedTitles   memo.Cache[string, *DatedTitle] // by UUID and title
}

// memoSize is the capacity of the per-video caches. Every media request looks up its video, so the
// capacity must exceed the few dozen streams that a node serves at once.
const memoSize = 128

// New returns a Catalog that writes through p and reads through r.
func New(p state.Proposer, r state.Reader) *Catalog {
	return &Catalog{
		proposer: p, reader: r,
		videos:   memo.New[string, Video](memoSize),
		users:    memo.New[int64, User](4096), // room for all viewers of a restricted stream
		settings: memo.New[struct{}, Settings](1),
		stats:    memo.New[struct{}, Stats](1),
		rooms:    memo.New[string, []Video](32),

		continuations: memo.New[string, Continuation](memoSize),
		events:        memo.New[string, Event](memoSize),
		passwords:     memo.New[string, []string](memoSize),
		datedTitles:   memo.New[string, *DatedTitle](memoSize),
	}
}

// Index returns the index of the last change to the replicated state. The results of earlier reads
// remain valid for as long as the index is unchanged.
func (c *Catalog) Index() uint64 { return c.reader.Index() }

// Read implements state.Reader.
func (c *Catalog) Read(ctx context.Context, f func(state.Querier) error) error {
	return c.reader.Read(ctx, f)
}

// readCached is like state.Get, but caches the result under key until the state changes.
func readCached[K comparable, T any](
	ctx context.Context,
	c *Catalog,
	m memo.Cache[K, T],
	key K,
	f func(state.Querier) (T, error),
) (T, error) {
	return memo.Load(m, c.reader.Index(), key, func() (T, error) { return state.Get(ctx, c.reader, f) })
}

// Page selects part of a list, like PeerTube's start and count parameters.
type Page struct {
	Start int // number of items to skip
	Count int // 1 to 100; 0 means the default of 15
}

// Default and maximum of Page.Count (PeerTube's server/core/initializers/constants.ts, PAGINATION).
const (
	defaultCount = 15
	maxCount     = 100
)

// limits returns the values for LIMIT and OFFSET.
func (p Page) limits() (limit, offset int) {
	limit, offset = p.Count, max(p.Start, 0)
	if limit <= 0 {
		limit = defaultCount
	}
	return min(limit, maxCount), offset
}

// orderBy builds an ORDER BY clause from a sort key such as "-createdAt". An empty key selects the
// fallback key. The columns map translates the allowed keys to SQL. Ties are broken by
// uniqueColumn, so the order is deterministic.
func orderBy(sort, fallback string, columns map[string]string, uniqueColumn string) (string, error) {
	if sort == "" {
		sort = fallback
	}
	name, direction := sort, ""
	if rest, ok := strings.CutPrefix(sort, "-"); ok {
		name, direction = rest, " DESC"
	}
	column, ok := columns[name]
	if !ok {
		return "", invalid("This list cannot be sorted by %q.", name)
	}
	return " ORDER BY " + column + direction + ", " + uniqueColumn + direction, nil
}

// list runs a query and scans all its rows. The label describes the rows in error messages.
func list[T any](
	ctx context.Context,
	q state.Querier,
	label string,
	scan func(scanner) (T, error),
	query string,
	args ...any,
) ([]T, error) {
	all, err := state.List(ctx, q, label, scan, query, args...)
	if err == nil && all == nil {
		all = []T{} // results stored in old logs encode this as [], not null
	}
	return all, err
}

// queryOne runs a query and scans its first row. It returns ErrNotFound if there is none.
func queryOne[T any](
	ctx context.Context,
	q state.Querier,
	label string,
	scan func(scanner) (T, error),
	query string,
	args ...any,
) (T, error) {
	return state.One(ctx, q, label, ErrNotFound, scan, query, args...)
}

// scanner is a row to scan.
type scanner = state.Row

// placeholders returns n comma-separated SQL placeholders.
func placeholders(n int) string { return strings.TrimSuffix(strings.Repeat("?, ", n), ", ") }

// toArgs converts values to query arguments.
func toArgs[T any](values []T) []any {
	all := make([]any, len(values))
	for i, v := range values {
		all[i] = v
	}
	return all
}

// setIfPresent copies *change to *dst, unless change is nil.
func setIfPresent[T any](dst *T, change *T) {
	if change != nil {
		*dst = *change
	}
}

// newUUID returns a random UUID.
func newUUID() string { return uuid.NewString() }
