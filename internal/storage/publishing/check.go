package publishing

import (
	"context"
	"time"

	"shoal/internal/sys/health"
)

var (
	loginExpired = &health.Reason{Code: "login_expired", Audience: health.Admins, Page: "/my/publishing", Email: health.Since050}
	// onlyCopy is for a withdrawn video's copy that is kept, because its recording cannot be read.
	onlyCopy = &health.Reason{
		Code:       "only_copy",
		Audience:   health.Owners,
		Page:       "/my/publishing",
		Email:      health.Since060,
		EmailDelay: time.Minute,
	}
)

// Check reports the remote accounts to which nothing can be published, and the copies that a
// withdrawal could not delete.
func (s *Store) Check() health.Check {
	c := &checker{store: s}
	return health.Check{Name: "publishing", Reasons: []*health.Reason{loginExpired, onlyCopy}, Observe: c.observe}
}

// checker reads the state again only when it has changed.
type checker struct {
	store   *Store
	index   uint64
	results []health.Result
}

func (c *checker) observe(ctx context.Context) ([]health.Result, error) {
	index := c.store.reader.Index()
	if index == c.index {
		return c.results, nil
	}
	problems, err := c.store.Problems(ctx)
	if err != nil {
		return nil, err
	}
	c.index, c.results = index, nil
	for _, login := range problems.ExpiredLogins {
		c.results = append(c.results, loginExpired.Broken(login.ID, "").Named(login.Name))
	}
	for _, kept := range problems.OnlyCopies {
		c.results = append(c.results, onlyCopy.Broken(kept.Video, kept.Account).Named(kept.Title))
	}
	return c.results, nil
}
