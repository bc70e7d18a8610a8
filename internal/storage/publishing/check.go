package publishing

import (
	"context"
	"slices"
	"time"

	"shoal/internal/sys/health"
)

// maxReportedCopies keeps a full account with a long queue from flooding the overview.
const maxReportedCopies = 20

var (
	loginExpired = &health.Reason{
		Code:         "login_expired",
		Audience:     health.Admins,
		Page:         "/my/publishing",
		EmailedSince: health.Release050,
	}
	// onlyCopy reports a remote copy that should be deleted but is kept, because the video's local
	// recording cannot be read.
	onlyCopy = &health.Reason{
		Code:         "only_copy",
		Audience:     health.Owners,
		Page:         "/my/publishing",
		EmailedSince: health.Release060,
		EmailDelay:   time.Minute,
	}
)

// Checks report whether each remote account can be used, and whether each video gets there. Only the
// leader knows of failed attempts.
func (q *Queue) Checks() []health.Check {
	accounts, copies := &checker{queue: q}, &checker{queue: q}
	return []health.Check{
		{Name: "publishing", Reasons: []*health.Reason{loginExpired, accountUnreachable, onlyCopy}, Observe: accounts.observeAccounts},
		{
			Name:    "publication",
			Scope:   health.OfVideo,
			Reasons: []*health.Reason{publicationFailed, copyIncomplete, copyUnplayable, copyHidden},
			Observe: copies.observeCopies,
		},
	}
}

// checker reads the state again only when it has changed.
type checker struct {
	queue    *Queue
	index    uint64
	accounts []*destination
	problems Problems

	hiddenIndex uint64
	hidden      []*item // see hiddenByEdit
}

func (c *checker) refresh(ctx context.Context) error {
	store := c.queue.Store
	index := store.reader.Index()
	if index == c.index {
		return nil
	}
	accounts, err := store.destinations(ctx, 0) // of all users
	if err != nil {
		return err
	}
	problems, err := store.Problems(ctx)
	if err != nil {
		return err
	}
	c.index, c.accounts, c.problems = index, accounts, problems
	return nil
}

func (c *checker) observeAccounts(ctx context.Context) (results []health.Result, _ error) {
	if err := c.refresh(ctx); err != nil {
		return nil, err
	}
	for _, login := range c.problems.ExpiredLogins {
		results = append(results, loginExpired.Broken(login.ID, "").Named(login.Name))
	}
	for _, kept := range c.problems.OnlyCopies {
		results = append(results, onlyCopy.Broken(kept.Video, kept.Account).Named(kept.Title))
	}
	for _, d := range c.accounts {
		if !d.Expired && c.queue.Cluster.Node.Leads() {
			results = append(results, c.queue.progress.accountResult(d.ID).Named(d.name()))
		}
	}
	return results, nil
}

func (c *checker) observeCopies(ctx context.Context) ([]health.Result, error) {
	if !c.queue.Cluster.Node.Leads() {
		return nil, nil
	}
	if err := c.refresh(ctx); err != nil {
		return nil, err
	}
	if c.hiddenIndex != c.index {
		hidden, err := c.queue.Store.hiddenByEdit(ctx, c.accounts)
		if err != nil {
			return nil, err
		}
		c.hiddenIndex, c.hidden = c.index, hidden
	}
	var broken, others []health.Result
	for _, r := range c.queue.progress.copyResults() {
		if r.State == health.Bad {
			broken = append(broken, r)
		} else {
			others = append(others, r)
		}
	}
	for _, refusal := range c.problems.Refusals {
		broken = append(broken, publicationFailed.Broken(refusal.Video, refusal.Detail).For(refusal.Account.ID, refusal.Account.Name))
	}
	for _, r := range c.queue.hiddenResults(c.hidden) {
		isSameCopy := func(other health.Result) bool { return other.Subject == r.Subject && other.Item == r.Item }
		if !slices.ContainsFunc(broken, isSameCopy) {
			broken, others = append(broken, r), slices.DeleteFunc(others, isSameCopy)
		}
	}
	// List the failures first, so that the limit drops the other results.
	results := slices.Concat(broken, others)
	return results[:min(len(results), maxReportedCopies)], nil
}
