package search

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/federation/search/crawl"
	"shoal/federation/search/index"
	"shoal/federation/search/sepia"
	"shoal/internal/sys/retry"
)

const (
	listInterval      = time.Hour       // between downloads of the list of instances
	listRetryInterval = 5 * time.Minute // after a failed download
)

// downloadedList is the last list from Settings.ListURL. It is saved in the index, so that
// results survive a restart while the list's server is down.
type downloadedList struct {
	URL     string
	Origins map[string]string // scheme://host by host; nil until a download succeeds
	Checked time.Time         // time of the last download attempt
	Error   string
}

// localIndex is the index on the node that stores it, with its crawler.
type localIndex struct {
	service  *Service
	index    *index.Index
	crawler  *crawl.Crawler
	list     atomic.Pointer[downloadedList]
	lastPlan atomic.Pointer[cachedPlan]
	corrupt  atomic.Bool // the file is damaged, and Service.reconcile will delete it

	checkList  chan struct{} // wakes runListUpdater
	reloadList atomic.Bool   // download the list even if it is not due
	stop       func()
}

// startLocal opens the index and starts its crawler and list updater.
func startLocal(ctx context.Context, s *Service) (_ *localIndex, err error) {
	l := &localIndex{service: s, checkList: make(chan struct{}, 1)}
	if l.index, err = index.Open(ctx, s.o.Dir); err != nil {
		return nil, err
	}
	list := new(downloadedList)
	if err = l.index.Meta(ctx, "list", list); err == nil {
		l.crawler, err = crawl.New(ctx, crawl.Options{Index: l.index, Client: s.o.Client, Plan: l.plan, HasRoom: s.o.HasRoom, Log: s.o.Log})
	}
	if err != nil {
		return nil, errors.Join(err, l.index.Close())
	}
	l.list.Store(list)
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { l.crawl(ctx) })
	running.Go(func() { l.runListUpdater(ctx) })
	l.stop = func() {
		cancel()
		running.Wait()
		_ = l.index.Close() // committed changes are in the write-ahead log
	}
	l.wake()
	return l, nil
}

// wake makes the crawler and the list updater read the settings again.
func (l *localIndex) wake() {
	l.crawler.Wake()
	select {
	case l.checkList <- struct{}{}:
	default:
	}
}

// crawl runs the crawler, and restarts it from its saved progress after a failure.
func (l *localIndex) crawl(ctx context.Context) {
	for {
		err := l.crawler.Run(ctx)
		if ctx.Err() != nil {
			return
		}
		l.service.recordFailure(l.noteCorruption(err), noIndexURL)
		if retry.Sleep(ctx, checkInterval) != nil {
			return
		}
	}
}

// noteCorruption schedules a rebuild if err means that the file is damaged. It returns err.
func (l *localIndex) noteCorruption(err error) error {
	if index.IsCorrupt(err) {
		l.corrupt.Store(true)
	}
	return err
}

// runListUpdater calls updateList after each wake, until ctx ends.
func (l *localIndex) runListUpdater(ctx context.Context) {
	for {
		select {
		case <-l.checkList:
		case <-ctx.Done():
			return
		}
		if err := l.updateList(ctx); err != nil && ctx.Err() == nil {
			l.service.recordFailure(l.noteCorruption(err), noIndexURL)
		}
	}
}

// updateList downloads the list if it is due. After a failure, the previous list stays in use.
func (l *localIndex) updateList(ctx context.Context) error {
	settings, err := l.service.settings(ctx)
	if err != nil {
		return err
	}
	list, interval := *l.list.Load(), listInterval
	if list.Error != "" {
		interval = listRetryInterval
	}
	reloadRequested := l.reloadList.Swap(false)
	isDue := reloadRequested || time.Since(list.Checked) >= interval
	urlChanged := list.URL != settings.ListURL
	if !urlChanged && (list.URL == "" || !isDue) {
		return nil
	}
	if urlChanged {
		list = downloadedList{URL: settings.ListURL}
	}
	list.Error = ""
	if list.URL != "" {
		if origins, err := fetchList(ctx, l.service.o.Client, list.URL); err != nil {
			list.Error = err.Error()
		} else {
			list.Origins = origins
		}
	}
	list.Checked = time.Now()
	l.list.Store(&list)
	l.crawler.Wake()
	return l.index.SetMeta(ctx, "list", list)
}

// cachedPlan is a crawl plan together with the inputs that produced it.
type cachedPlan struct {
	crawl.Plan
	settings     *Settings
	list         *downloadedList
	blockedHosts []string
}

func (l *localIndex) plan(ctx context.Context) (*crawl.Plan, error) {
	plan, _, err := l.planAndBlocks(ctx)
	return plan, err
}

// planAndBlocks returns the instances to index with the current settings, and the blocked accounts.
func (l *localIndex) planAndBlocks(ctx context.Context) (*crawl.Plan, []string, error) {
	settings, err := l.service.settings(ctx)
	if err != nil {
		return nil, nil, err
	}
	blockedAccounts, blockedHosts, err := l.service.o.Blocks(ctx)
	if err != nil {
		return nil, nil, err
	}
	list := l.list.Load()
	// Reuse the last plan if its inputs are unchanged. The settings and the list are replaced when
	// they change, so comparing their pointers is enough.
	if p := l.lastPlan.Load(); p != nil && p.settings == settings && p.list == list && slices.Equal(p.blockedHosts, blockedHosts) {
		return &p.Plan, blockedAccounts, nil
	}
	p := &cachedPlan{settings: settings, list: list, blockedHosts: blockedHosts, Plan: crawl.Plan{
		Origins:  map[string]string{},
		Interval: time.Duration(settings.IntervalHours) * time.Hour,
		// The plan is partial until the list has been fetched, so that a mistyped list URL does not
		// discard the results of days of crawling.
		Partial: settings.ListURL != "" && (list.URL != settings.ListURL || list.Origins == nil),
	}}
	if list.URL == settings.ListURL {
		maps.Copy(p.Origins, list.Origins)
	}
	// Besides the downloaded list, the settings have two lists that an administrator has typed in.
	// Both were validated when they were saved.
	entered, _ := parseList(settings.Instances)
	excluded, _ := parseList(settings.Excluded)
	maps.Copy(p.Origins, entered)
	for _, host := range blockedHosts {
		delete(p.Origins, host)
	}
	for host := range excluded {
		delete(p.Origins, host)
	}
	l.lastPlan.Store(p)
	return &p.Plan, blockedAccounts, nil
}

func (l *localIndex) search(ctx context.Context, kind sepia.Kind, q sepia.Query) (sepia.Page, error) {
	plan, accounts, err := l.planAndBlocks(ctx)
	if err != nil {
		return sepia.Page{}, err
	}
	q.BlockedAccounts = slices.Concat(q.BlockedAccounts, accounts)
	page, err := l.index.Search(ctx, kind, &q, l.crawler.Scope(plan))
	return page, l.noteCorruption(err)
}
