package search

import (
	"context"
	"maps"
	"slices"
	"time"

	"shoal/federation/rest/shape"
	"shoal/federation/search/sepia"
)

// Listing is the public description of an indexed instance.
type Listing struct {
	Host      string     `json:"host"`
	Videos    int        `json:"videos"`
	Channels  int        `json:"channels"`
	Playlists int        `json:"playlists"`
	CrawledAt *time.Time `json:"crawledAt" doc:"When the last complete crawl ended."`
}

// InstanceStatus is the crawl status of an indexed instance, as shown to administrators.
type InstanceStatus struct {
	Listing
	State   string     `json:"state" enum:"crawling,indexed,failing,disallowed" doc:"disallowed: by its robots.txt."`
	Error   string     `json:"error"`
	RetryAt *time.Time `json:"retryAt"`
}

// Status is the state of fediverse search.
type Status struct {
	Error     string           `json:"error" doc:"Why the index is unavailable, or why this node's last search of a remote index failed."`
	ListError string           `json:"listError" doc:"Why the list URL could not be read. The previous list stays in use."`
	DiskFull  bool             `json:"diskFull" doc:"Crawling is paused for lack of disk space."`
	Instances []InstanceStatus `json:"instances"`
	Nodes     []Node           `json:"nodes" doc:"The nodes that can store the index. Empty on a standalone node."`
}

// Status returns the state of the index, from whichever node stores it.
func (s *Service) Status(ctx context.Context) (Status, error) {
	settings, err := s.settings(ctx)
	if err != nil {
		return Status{}, err
	}
	var status Status
	if settings.Mode == ModeIndex {
		reply, err := s.call(ctx, request{}) // an empty request asks for the status
		status = reply.Status
		if err != nil { // an unavailable index is part of the status
			status.Error = err.Error()
		}
	}
	if failure := s.failure.Load(); failure != nil {
		status.Error = failure.text
	}
	nodes, err := s.o.Nodes(ctx)
	// Appending to empty slices makes the JSON contain [] instead of null.
	status.Nodes, status.Instances = append([]Node{}, nodes...), append([]InstanceStatus{}, status.Instances...)
	return status, err
}

// Refresh reloads the list URL and starts a new crawl of every instance.
func (s *Service) Refresh(ctx context.Context) error {
	_, err := s.call(ctx, request{Refresh: true})
	return err
}

func (l *localIndex) status(ctx context.Context) (Status, error) {
	plan, err := l.plan(ctx)
	if err != nil {
		return Status{}, err
	}
	totals, err := l.index.Totals(ctx)
	if err != nil {
		return Status{}, l.noteCorruption(err)
	}
	status := Status{ListError: l.list.Load().Error, DiskFull: !l.service.o.HasRoom()}
	if failure := l.service.failure.Load(); failure != nil {
		status.Error = failure.text
	}
	instances := l.crawler.Instances()
	for _, host := range slices.Sorted(maps.Keys(plan.Origins)) {
		instance := instances[host]
		counts := totals[instance.ID]
		entry := InstanceStatus{
			Listing: Listing{host, counts[sepia.Videos], counts[sepia.Channels], counts[sepia.Playlists], shape.Time(instance.Finished)},
			State:   "indexed", Error: instance.Error,
		}
		switch {
		case instance.Failures > 0:
			entry.State, entry.RetryAt = "failing", &instance.NotBefore
		case instance.Disallowed:
			entry.State = "disallowed"
		case instance.Running || instance.Finished.IsZero():
			entry.State = "crawling"
		}
		status.Instances = append(status.Instances, entry)
	}
	return status, nil
}
