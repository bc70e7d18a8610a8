// Package search lets an instance search the fediverse. The instance either queries a remote index
// that has the API of SepiaSearch (PeerTube's global search engine), or builds and serves its own
// index.
//
// One node of a cluster crawls and stores the index, and the others forward their requests to it.
// Remote instances are therefore crawled once, and every node returns the same results. While the
// feature is off, no file is open and no request is made. Queries are never logged or stored.
package search

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/federation/search/crawl"
	"shoal/federation/search/index"
	"shoal/federation/search/sepia"
	"shoal/internal/api"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/network/fetch"
	"shoal/internal/network/rendezvous"
)

const (
	// searchTimeout includes the wait for a free connection to the index.
	searchTimeout = 5 * time.Second
	// checkInterval is how often a node checks whether it should store the index. It is also the
	// retry delay after an error.
	checkInterval = 30 * time.Second
)

// ErrOff is returned if the settings do not enable the requested feature.
var ErrOff = errors.New("fediverse search is off")

var errNotReady = errors.New("the search index is starting")

// Node is a member of the cluster.
type Node struct {
	ID   string `json:"id"`
	Name string `json:"name"`
}

// Options configures a Service.
type Options struct {
	Dir      string // directory of the index; created when needed
	Settings *siteconfig.Store
	Client   crawl.Client
	// Blocks returns the instance's blocked accounts (name@host) and hosts.
	Blocks func(context.Context) (accounts, hosts []string, err error)
	// HasRoom reports whether the disk has room for the index to grow.
	HasRoom func() bool

	Self string // this node's ID
	// Nodes returns the nodes that can store the index. It is empty on a standalone node.
	Nodes func(context.Context) ([]Node, error)
	// Open connects to PeerService on another node.
	Open func(ctx context.Context, node, service string) (net.Conn, error)

	Log *slog.Logger
}

// Service answers fediverse searches. It is safe for concurrent use.
type Service struct {
	o        Options
	settings func(context.Context) (*Settings, error)
	requests atomic.Int32               // requests in progress on the local index
	local    atomic.Pointer[localIndex] // nil unless this node stores the index
	failure  atomic.Pointer[failure]    // why the local index or the last remote search failed
}

// failure is the latest error, for the Admin page.
type failure struct {
	text     string
	at       time.Time
	indexURL string // set if a search of a remote index failed
}

// New returns a Service. Run must be running for this node to store the index.
func New(o Options) *Service {
	cached, off := siteconfig.Cached[Settings](o.Settings, SettingName), &Settings{Mode: ModeOff}
	return &Service{o: o, settings: func(ctx context.Context) (*Settings, error) {
		settings, err := cached(ctx)
		if settings == nil {
			settings = off
		}
		return settings, err
	}}
}

// Prepare validates new settings and chooses the node for the index. The last argument holds the
// previous settings and may be nil.
func (s *Service) Prepare(ctx context.Context, settings Settings, old *Settings) (Settings, error) {
	if err := settings.Normalize(); err != nil {
		return settings, err
	}
	requested := settings.Node
	if requested == "" && old != nil {
		settings.Node = old.Node
	}
	if settings.Node == "" {
		settings.Node = s.o.Self
	}
	// s.owner returns a different node if settings.Node is not a member of the cluster. That is an
	// error if the caller named the node explicitly. Otherwise the replacement is used.
	var err error
	settings.Node, err = s.owner(ctx, &settings)
	if err == nil && requested != "" && requested != settings.Node {
		err = api.Invalid("node", "is not a node of this cluster")
	}
	return settings, err
}

// owner returns the node that stores the index. If the configured node has left the cluster, all
// nodes choose the same replacement. The index does not move when its node is merely offline,
// because rebuilding it takes days.
func (s *Service) owner(ctx context.Context, settings *Settings) (string, error) {
	nodes, err := s.o.Nodes(ctx)
	if err != nil {
		return s.o.Self, err
	}
	if len(nodes) == 0 {
		return s.o.Self, nil
	}
	ids := make([]string, len(nodes))
	for i, n := range nodes {
		ids[i] = n.ID
	}
	if slices.Contains(ids, settings.Node) {
		return settings.Node, nil
	}
	// Rendezvous hashing gives the same order on every node.
	return rendezvous.Rank(SettingName, ids)[0], nil
}

// Run starts and stops the local index as the settings change. It returns nil when ctx ends.
func (s *Service) Run(ctx context.Context) error {
	changed := make(chan struct{}, 1)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	watcher.Go(func() {
		siteconfig.Watch(ctx, s.o.Settings, SettingName, func(*Settings) {
			select {
			case changed <- struct{}{}:
			default:
			}
		})
	})
	defer s.stopLocal()
	var recheck <-chan time.Time
	for {
		select {
		case <-changed:
			s.clearOutdatedFailure(ctx)
		case <-recheck:
		case <-ctx.Done():
			return nil
		}
		mode, err := s.reconcile(ctx)
		if err != nil && ctx.Err() == nil {
			s.recordFailure(err, noIndexURL)
		}
		switch {
		case err != nil:
			recheck = time.After(checkInterval) // try again
		case mode == ModeIndex: // the index may have to move if its node leaves the cluster
			recheck = time.After(checkInterval)
		default:
			recheck = nil
		}
	}
}

// noIndexURL is the indexURL of a failure that concerns the local index instead of a remote one.
const noIndexURL = ""

// recordFailure records a failure for the Admin page. Only the first of several consecutive
// failures is logged.
func (s *Service) recordFailure(err error, indexURL string) {
	if s.failure.Swap(&failure{err.Error(), time.Now(), indexURL}) == nil {
		s.o.Log.Warn("fediverse search failed", "error", err)
	}
}

// clearOutdatedFailure clears the failure unless it concerns the remote index that is now in use.
// Searches use new settings before Run notices them, so the failure may be newer than the change.
func (s *Service) clearOutdatedFailure(ctx context.Context) {
	f := s.failure.Load()
	if f == nil {
		return
	}
	if settings, _ := s.settings(ctx); settings.Mode != ModeRemote || settings.IndexURL != f.indexURL {
		s.failure.CompareAndSwap(f, nil)
	}
}

// reconcile makes this node's index match the settings, and returns the configured mode. If this
// node should store the index, reconcile opens it, or wakes its crawler if it is already open.
// Otherwise it deletes the index. It also deletes a damaged index, which the next call rebuilds.
func (s *Service) reconcile(ctx context.Context) (mode string, err error) {
	settings, err := s.settings(ctx)
	if err != nil {
		return "", err
	}
	owner := "" // stays empty unless the mode needs a local index
	if settings.Mode == ModeIndex {
		if owner, err = s.owner(ctx, settings); err != nil {
			return "", err
		}
	}
	local := s.local.Load()
	switch {
	case owner != s.o.Self:
		s.stopLocal()
		return settings.Mode, os.RemoveAll(s.o.Dir)
	case local == nil:
		if local, err = startLocal(ctx, s); err == nil {
			s.local.Store(local)
		}
	case local.corrupt.Load():
		s.stopLocal()
		err = errors.New("the search index was damaged and will be rebuilt")
		err = errors.Join(err, os.RemoveAll(s.o.Dir))
	default:
		// Clear an old failure. A failure that persists would have been recorded again within
		// checkInterval.
		if f := s.failure.Load(); f != nil && time.Since(f.at) > 2*checkInterval {
			s.failure.CompareAndSwap(f, nil)
		}
		local.wake()
	}
	// If startLocal found the file damaged, delete it, so that the next attempt rebuilds it.
	if local == nil && index.IsCorrupt(err) {
		err = errors.Join(err, os.RemoveAll(s.o.Dir))
	}
	return settings.Mode, err
}

func (s *Service) stopLocal() {
	if local := s.local.Swap(nil); local != nil {
		local.stop()
	}
}

// IndexURL returns the URL of the index that Search uses, or "" if fediverse search is off. The
// origin argument is the URL of this instance.
func (s *Service) IndexURL(ctx context.Context, origin string) (string, error) {
	switch settings, err := s.settings(ctx); settings.Mode {
	case ModeRemote:
		return settings.IndexURL, err
	case ModeIndex:
		return origin + Prefix, err
	default:
		return "", err
	}
}

// Search queries the configured index. Items from a remote index are not validated.
func (s *Service) Search(ctx context.Context, kind sepia.Kind, q *sepia.Query) (page sepia.Page, err error) {
	settings, err := s.settings(ctx)
	if err != nil {
		return page, err
	}
	if settings.Mode != ModeRemote {
		// call runs the request on the node that stores the index, which may be this one.
		reply, err := s.call(ctx, request{Kind: kind, Query: q})
		return reply.Page, err
	}
	if page, err = s.searchRemote(ctx, settings.IndexURL, kind, q); err == nil {
		s.failure.Store(nil)
	} else if ctx.Err() == nil {
		s.recordFailure(err, settings.IndexURL)
	}
	return page, err
}

// searchRemote sends a POST, as PeerTube does. That also keeps the query out of access logs.
func (s *Service) searchRemote(ctx context.Context, indexURL string, kind sepia.Kind, q *sepia.Query) (page sepia.Page, err error) {
	body, err := json.Marshal(q)
	if err != nil {
		return page, err
	}
	res, err := s.o.Client.Do(ctx, fetch.Request{
		Method: http.MethodPost, URL: indexURL + kind.SearchPath(), Body: body,
		ContentType: "application/json", Accept: "application/json", Limit: 4 << 20, Timeout: searchTimeout,
	})
	if err != nil {
		return page, err
	}
	if json.Unmarshal(res.Body, &page) != nil || page.Data == nil {
		return page, fmt.Errorf("%s did not return search results", indexURL)
	}
	// The remote index is not trusted to respect the page size or to report a consistent total.
	page.Data = page.Data[:min(len(page.Data), q.Count)]
	page.Total = max(page.Total, len(page.Data))
	return page, nil
}
