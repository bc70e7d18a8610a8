// Package heartbeat requests a URL once a minute while all is well, so that an outside monitor
// notices a node that is too broken to send an alert.
package heartbeat

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/catalog/grants"
	"shoal/internal/network/fetch"
	"shoal/internal/network/outage"
	"shoal/internal/sys/retry"
)

const (
	interval       = time.Minute
	requestTimeout = 10 * time.Second
	retryDelay     = 15 * time.Second // after the monitor has refused a request
)

var errRateLimited = errors.New("HTTP 429 Too Many Requests")

// Sender sends one node's heartbeats. It writes nothing to the disk.
type Sender struct {
	// Setting returns nil if the heartbeat is off.
	Setting func(context.Context) (*Setting, error)
	// Healthy must judge the whole cluster, because every node requests the same URL.
	Healthy func(context.Context) bool
	Review  *grants.Review // may be nil

	last    atomic.Pointer[attempt]
	refused retry.Wakers // wakes retryRefused
}

// attempt is the result of a heartbeat, with the setting to which it applies.
type attempt struct {
	setting  Setting
	status   heartbeatStatus
	at       time.Time
	failures outage.Streak // of the requests to setting.URL
}

// Run sends heartbeats until ctx ends. The first one waits for a whole interval, so that a node that
// keeps restarting does not appear healthy.
func (s *Sender) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { s.retryRefused(ctx) })
	if retry.Sleep(ctx, interval) != nil {
		return
	}
	for range retry.Every(ctx, interval) {
		s.beat(ctx)
	}
}

// retryRefused repeats a refused heartbeat before the next one is due, until ctx ends.
func (s *Sender) retryRefused(ctx context.Context) {
	refused := make(chan struct{}, 1)
	s.refused.Add(ctx, refused)
	for {
		select {
		case <-ctx.Done():
			return
		case <-refused:
		}
		if retry.Sleep(ctx, retryDelay) != nil {
			return
		}
		s.beat(ctx)
	}
}

// waitsForReview reports whether the URL comes from a restored backup and has not been confirmed
// yet.
func (s *Sender) waitsForReview(ctx context.Context) bool {
	const anySubject, anyItem = "", ""
	return s.Review.Waiting(ctx).Has(Grants.Name, anySubject, anyItem)
}

// beat sends a heartbeat if it is on and all is well, and records the result.
func (s *Sender) beat(ctx context.Context) {
	if s.waitsForReview(ctx) {
		return
	}
	setting, err := s.Setting(ctx)
	if err != nil { // a failed database is a reason to stay silent
		return
	}
	if setting == nil {
		return
	}
	// The state stays "withheld" if the cluster is unhealthy, because no request is sent then. The
	// run of failures continues only while the setting is unchanged.
	next := &attempt{setting: *setting, status: heartbeatStatus{State: "withheld"}, at: time.Now()}
	if last := s.last.Load(); last != nil && last.setting == *setting {
		next.failures = last.failures
	}
	if s.Healthy(ctx) {
		err = request(ctx, setting.URL)
		next.status = statusOf(err)
		next.failures = next.failures.After(err)
	}
	s.last.Store(next)
	// Retry early only if the monitor has refused. That would not help during an Internet outage or
	// a rate limit.
	if err != nil && !outage.Explains(err) && !errors.Is(err, errRateLimited) {
		s.refused.Wake()
	}
}

func statusOf(err error) heartbeatStatus {
	if err != nil {
		return heartbeatStatus{State: "failed", Error: err.Error()}
	}
	return heartbeatStatus{State: "sent"}
}

// request sends a GET request. Its error omits the URL, which is a secret.
func request(ctx context.Context, address string) error {
	const allowPrivate = true // only administrators set the URL
	client := http.Client{
		Timeout: requestTimeout,
		Transport: &http.Transport{
			DialContext:            fetch.Dialer(allowPrivate).DialContext,
			DisableKeepAlives:      true,
			MaxResponseHeaderBytes: 64 << 10,
		},
		// A redirect to a login page must not count as a success.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return errors.New("invalid URL")
	}
	r.Header.Set("User-Agent", "Shoal")
	response, err := client.Do(r)
	if err != nil {
		if withURL, ok := errors.AsType[*url.Error](err); ok {
			return withURL.Err
		}
		return err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusTooManyRequests {
		return errRateLimited
	}
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("HTTP %d %s", response.StatusCode, http.StatusText(response.StatusCode))
	}
	return nil
}
