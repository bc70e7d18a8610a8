package remote

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"shoal/internal/sys/retry"
)

// An HLS stream can have several variants: different qualities, or backups of one quality. The
// selector starts with the best, switches to another when it fails, and returns to a better one
// when that works again.
//
// A follower downloads the segments of one playlist of the current variant. There are two followers
// if the audio has its own playlist. To probe a variant is to check whether its playlists still
// gain segments ("advance"). The entered URL is the one that the user gave, from which the variants
// were found. A Run is one call of Source.Run.

const (
	// searchInterval is the pause after a search in which no variant worked.
	searchInterval = time.Second
	// A better quality is tried every upgradeInterval. Each return to one doubles the interval,
	// because a change of quality interrupts viewers.
	minUpgradeInterval, maxUpgradeInterval = 30 * time.Second, 8 * time.Minute
	// maxFailures is how often playback of a variant may fail before a Run stops returning to it.
	maxFailures = 2
)

var (
	errLowerQuality = fail("lower_quality", "the best quality is unavailable, so a lower one is relayed")
	// errNewLayout stops the readers when the audio moves to or from a playlist of its own.
	errNewLayout = errors.New("the stream's playlists have changed")
)

// selector chooses the HLS variant to read. The followers keep retrying the current one, while the
// selector looks for another that works. A server that hangs therefore does not delay the search.
type selector struct {
	source          *Source
	failures        map[string]int // how often playback has stopped (see replace), by variant ID
	upgradeInterval time.Duration

	mu       sync.Mutex
	current  *choice
	progress [2]progress // of each follower
}

// Values of choice.verified.
const probedLive, notProbed = true, false

// choice is a selected variant.
type choice struct {
	*variant
	verified bool            // the selector has seen it advance
	ctx      context.Context // ends when another variant is selected
	cancel   context.CancelFunc
}

// progress is what a follower reports to the selector.
type progress struct {
	sequence int64     // of the last segment that was read
	deadline time.Time // when the next one is overdue; zero unless the follower waits for it
	ended    bool

	playlistErr, segmentErr error // the latest failures of that wait
}

func (p progress) isFailing() bool {
	if p.playlistErr != nil {
		return true
	}
	if p.segmentErr != nil {
		return true
	}
	return !p.deadline.IsZero() && time.Now().After(p.deadline)
}

func newSelector(source *Source) *selector {
	s := &selector{source: source, failures: map[string]int{}, upgradeInterval: minUpgradeInterval}
	s.choose(source.variants[0], notProbed) // the best variant is tried first
	return s
}

func (s *selector) state() (*choice, [2]progress) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current, s.progress
}

// report records a follower's progress, unless its choice has been replaced.
func (s *selector) report(c *choice, index int, p progress) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c == s.current {
		s.progress[index] = p
	}
}

// hasEnded reports whether a follower has finished, and so cannot move to another variant.
func (s *selector) hasEnded() bool {
	_, all := s.state()
	return all[0].ended || all[1].ended
}

func (s *selector) isFailing() bool {
	_, all := s.state()
	return slices.ContainsFunc(all[:], progress.isFailing) && !s.hasEnded()
}

func (s *selector) choose(v *variant, verified bool) {
	next := &choice{variant: v, verified: verified}
	next.ctx, next.cancel = context.WithCancel(context.Background())
	// leaves lists the playable variants, the best first.
	isLowerQuality := verified && leaves(s.source.variants)[0].isBetterThan(v)
	s.source.isLowerQuality.Store(isLowerQuality)
	s.mu.Lock()
	previous := s.current
	s.current, s.progress = next, [2]progress{}
	s.mu.Unlock()
	if previous != nil {
		previous.cancel()
	}
}

// run replaces the current variant when it fails, or when a better one works again. It returns the
// reason to stop reading.
func (s *selector) run(ctx context.Context) error {
	searchedAt := time.Now()
	for retry.Sleep(ctx, retryDelay) == nil {
		switch {
		case s.isFailing() && time.Since(searchedAt) >= searchInterval:
			if err := s.failOver(ctx); err != nil {
				return err
			}
		case s.source.isLowerQuality.Load() && time.Since(searchedAt) >= s.upgradeInterval:
			s.upgrade(ctx)
		default:
			continue
		}
		searchedAt = time.Now()
	}
	return ctx.Err()
}

// failOver selects the best variant that works, unless the current one recovers first. It returns
// an error if there is no point in waiting for that.
func (s *selector) failOver(ctx context.Context) error {
	current, _ := s.state()
	found, err := s.searchAndRefresh(ctx, s.isFailing, func(v *variant) bool { return s.failures[v.id] < maxFailures })
	// err comes from requesting the entered URL again, and current.err from the latest probe of the
	// current variant.
	switch {
	case found != nil && found != current.variant:
		s.choose(found, probedLive)
	case err == errRecording && current.err != nil: // the stream has become its replay
		return ErrEnded
	case err == ErrEnded, err == ErrNotPublic:
		return err
	case isDenied(err) && isDenied(current.err):
		// Both the entered URL and the current variant deny access. The first alone may only mean
		// that its token has expired, which does not affect a running session.
		return err
	}
	return nil
}

func (s *selector) upgrade(ctx context.Context) {
	current, _ := s.state()
	isPlaying := func() bool { return !s.isFailing() && !s.hasEnded() }
	found, _ := s.searchAndRefresh(ctx, isPlaying, func(v *variant) bool {
		return v.isBetterThan(current.variant) && s.failures[v.id] < maxFailures
	})
	if found != nil {
		s.upgradeInterval = min(2*s.upgradeInterval, maxUpgradeInterval)
		s.choose(found, probedLive)
	}
}

// replace selects an untried variant after playback has stopped, and reports whether one works.
func (s *selector) replace(ctx context.Context) bool {
	current, _ := s.state()
	s.failures[current.id]++
	found := s.search(ctx, func() bool { return true }, func(v *variant) bool { return s.failures[v.id] == 0 })
	if found != nil {
		s.choose(found, probedLive)
	}
	return found != nil
}

// searchAndRefresh is like search. If no known variant works, it requests the entered URL again,
// because a playlist's URL can expire or change when its server restarts.
func (s *selector) searchAndRefresh(ctx context.Context, needed func() bool, eligible func(*variant) bool) (*variant, error) {
	found := s.search(ctx, needed, eligible)
	if found != nil || !needed() {
		return found, nil
	}
	t, err := s.source.resolve(ctx)
	if t.audio != nil {
		t.audio.close() // the next Run reads the new kind of stream
	}
	if len(t.variants) == 0 || slices.EqualFunc(t.variants, s.source.variants, sameVariant) {
		return nil, err
	}
	s.source.variants = t.variants
	return s.search(ctx, needed, eligible), nil
}

// search returns the best eligible variant that is live. It returns nil if there is none, or as
// soon as one is no longer needed.
func (s *selector) search(ctx context.Context, needed func() bool, eligible func(*variant) bool) *variant {
	current, _ := s.state()
	probeFailed := map[*variant]bool{}
	for {
		waiting := false // for a better variant to show whether it is live
		for _, v := range leaves(s.source.variants) {
			if probeFailed[v] || !eligible(v) {
				continue
			}
			result := s.probe(ctx, v)
			switch {
			case !needed():
				return nil
			case result == advancing && !waiting:
				return v
			// Do not wait for the current variant, which the followers are already retrying, unless
			// it has turned out to list further variants.
			case result == undecided && (v != current.variant || v.nested != nil):
				waiting = true
			case result == failing:
				probeFailed[v] = true
			}
		}
		if !waiting || retry.Sleep(ctx, retryDelay) != nil {
			return nil
		}
	}
}
