package bucketconfig

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/config"
	"shoal/internal/storage/replica"
	"shoal/internal/sys/retry"
)

// Service changes the bucket. It is safe for concurrent use.
type Service struct {
	Active config.S3 // the bucket with which the node runs
	// LockedBy names the flag, variable or file line that overrides the setting, or is empty.
	LockedBy string
	Store    *siteconfig.Store
	Catalog  *catalog.Catalog
	Replicas *replica.Manager
	Streams  func() int // counts the live streams that a restart would interrupt
	Restart  func()
}

// Run restarts the node when the setting has changed and no stream is live. It returns when ctx ends.
func (s *Service) Run(ctx context.Context) {
	if s.LockedBy != "" {
		<-ctx.Done()
		return
	}
	read := siteconfig.Cached[setting](s.Store, settingName)
	wasDue := false
	for range retry.Poll(ctx, time.Second) {
		stored, err := read(ctx)
		isDue := err == nil && orNone(stored).config() != s.Active && s.Streams() == 0
		// Restart only at the second poll in a row. The request that saved the setting may still
		// need the leader, which could be this node.
		if isDue && wasDue {
			s.Restart()
		}
		wasDue = isDue
	}
}

type bucketState struct {
	Location
	LockedBy   string `json:"lockedBy" doc:"The flag, variable or file line that sets the bucket, or empty if it can be changed here."`
	Pending    bool   `json:"pending" doc:"The node has yet to restart with this setting."`
	Streams    int    `json:"streams" doc:"The live streams that delay the restart."`
	Failing    bool   `json:"failing" doc:"The node's latest requests to the bucket have failed."`
	Recordings int    `json:"recordings" doc:"The number of the instance's recordings."`
	Copied     int    `json:"copied" doc:"The number of those that are in the bucket."`
}

// nodeQuery declares the "node" parameter. The handlers ignore it, because a request for another
// node is forwarded before it reaches them.
type nodeQuery struct {
	Node string `json:"node" rule:"max=64" doc:"The ID of a node of the cluster. This node if omitted."`
}

// Operations implements api.Routes.
func (s *Service) Operations() []api.Operation {
	op := func(id, method, path, summary string) api.Operation {
		return api.Operation{ID: id, Method: method, Path: "/storage/bucket" + path, Summary: summary, Access: api.Admin}
	}
	put := op("setBucket", "PUT", "", "Test and save the S3 bucket. Each node restarts once it has no live streams.")
	// An older node would neither upload its recordings nor delete those of deleted videos.
	// So the operation is available only once all nodes run release 0.5.0 or later.
	put.Since = state.CommandSet050
	put.Resource = api.SiteSettingResource(settingName)
	return []api.Operation{
		api.Handle(op("getBucket", "GET", "", "Get the S3 bucket, without its keys."), s.get),
		api.Handle(op("testBucket", "POST", "/test", "Test a change of the S3 bucket without saving it."), s.test),
		api.HandleChecked(put, s.checkUnlocked, s.put),
		api.Handle(
			op("applyBucket", "POST", "/apply", "Restart a node with the saved bucket now, which interrupts its live streams."),
			s.apply,
		),
	}
}

// wanted returns the bucket with which the node would start now.
func (s *Service) wanted(ctx context.Context) (config.S3, error) {
	if s.LockedBy != "" {
		return s.Active, nil
	}
	stored, err := siteconfig.Get[setting](ctx, s.Store, settingName)
	return orNone(stored).config(), err
}

func locationOf(c config.S3) Location {
	return Location{Endpoint: c.Endpoint, Bucket: c.Bucket, Region: c.Region, Prefix: c.Prefix, PathStyle: c.PathStyle}
}

func (s *Service) get(c *api.Call, _ *nodeQuery, _ *api.None) (bucketState, error) {
	wanted, err := s.wanted(c.Context())
	reply := bucketState{
		Location: locationOf(wanted),
		LockedBy: s.LockedBy,
		Pending:  wanted != s.Active,
		Streams:  s.Streams(),
		Failing:  s.Replicas.BucketFailing(),
	}
	// Count the recordings only if there is a bucket and the node already runs with it.
	if err == nil && wanted.Endpoint != "" && !reply.Pending {
		reply.Copied, reply.Recordings, err = s.Replicas.BucketProgress(c.Context())
	}
	return reply, err
}

// test tries a new setting without saving it. It first completes next in place, for example with
// omitted keys, and put relies on that.
func (s *Service) test(c *api.Call, _ *nodeQuery, next *setting) (testResult, error) {
	current, err := s.wanted(c.Context())
	if err != nil {
		return testResult{}, err
	}
	if err := next.complete(current); err != nil {
		return testResult{}, err
	}
	// If the bucket in use is being tested, refresh its status too, so that the two agree.
	if next.config() == s.Active {
		defer s.Replicas.RecheckBucket()
	}
	return s.check(c.Context(), locationOf(current), *next)
}

func (s *Service) checkUnlocked(*api.Call, *setting) error {
	if s.LockedBy != "" {
		return api.CodeErrorf(http.StatusConflict, "setting_locked", "The bucket is set by %s. Change it there.", s.LockedBy)
	}
	return nil
}

// put tests a new setting, and saves it if the test finds no problem. An empty endpoint disconnects
// the bucket.
func (s *Service) put(c *api.Call, q *nodeQuery, next *setting) (none api.None, err error) {
	before, err := s.wanted(c.Context())
	if err != nil {
		return none, err
	}
	result, err := s.test(c, q, next)
	if err != nil {
		return none, err
	}
	if result.Problem != "" {
		return none, api.CodeErrorf(http.StatusConflict, "bucket_test_failed", "The bucket was not changed: %s.", result.Detail)
	}
	_, err = siteconfig.Update(c.Context(), s.Store, settingName, func(current *storedSetting) (storedSetting, error) {
		current = cmp.Or(current, &storedSetting{})
		// Refuse if the setting has changed during the slow test. The test may have copied the old
		// bucket's keys into next, and saving would bring them back after that bucket was
		// disconnected. A request without an endpoint disconnects the bucket itself, so it needs no
		// such check.
		if next.Endpoint != "" && current.config() != before {
			return storedSetting{}, siteconfig.ErrConflict
		}
		return storedSetting{setting: *next, AddedBy: c.User.ID}, nil
	})
	return none, err
}

// apply restarts the node now, unless it already runs with the saved bucket.
func (s *Service) apply(c *api.Call, _ *nodeQuery, _ *api.None) (api.None, error) {
	wanted, err := s.wanted(c.Context())
	if err == nil && wanted != s.Active {
		s.Restart()
	}
	return api.None{}, err
}
