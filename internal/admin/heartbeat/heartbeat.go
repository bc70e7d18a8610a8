// Package heartbeat requests a URL once a minute while all is well, so that an outside monitor
// notices a node that is too broken to send an alert.
package heartbeat

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"shoal/internal/catalog/grants"
	"shoal/internal/network/fetch"
	"shoal/internal/sys/retry"
)

const (
	interval       = time.Minute
	requestTimeout = 10 * time.Second
)

// Sender sends one node's heartbeats. It writes nothing to the disk.
type Sender struct {
	// Setting returns nil if the heartbeat is off.
	Setting func(context.Context) (*Setting, error)
	// Healthy must judge the whole cluster, because every node requests the same URL.
	Healthy func(context.Context) bool
	Review  *grants.Review // may be nil

	last atomic.Pointer[attempt]
}

// attempt is the result of a heartbeat, with the setting to which it applies.
type attempt struct {
	setting Setting
	status  heartbeatStatus
}

// Run sends heartbeats until ctx ends. The first one waits for a whole interval, so that a node that
// keeps restarting does not appear healthy.
func (s *Sender) Run(ctx context.Context) {
	if retry.Sleep(ctx, interval) != nil {
		return
	}
	for range retry.Every(ctx, interval) {
		s.beat(ctx)
	}
}

// beat sends a heartbeat if it is on and all is well, and records the result.
func (s *Sender) beat(ctx context.Context) {
	setting, err := s.Setting(ctx)
	if err != nil { // a failed database is a reason to stay silent
		return
	}
	if setting == nil {
		return
	}
	if s.Review.Waiting(ctx).Has(Grants.Name, "", "") {
		return
	}
	status := heartbeatStatus{State: "sent"}
	if !s.Healthy(ctx) {
		status.State = "withheld"
	} else if err := request(ctx, setting.URL); err != nil {
		status = heartbeatStatus{State: "failed", Error: err.Error()}
	}
	s.last.Store(&attempt{setting: *setting, status: status})
}

// request sends a GET request. Its error omits the URL, which is a secret.
func request(ctx context.Context, address string) error {
	client := http.Client{
		Timeout: requestTimeout,
		Transport: &http.Transport{
			DialContext:            fetch.Dialer(true).DialContext, // only administrators set the URL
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
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("HTTP %d %s", response.StatusCode, http.StatusText(response.StatusCode))
	}
	return nil
}
