package catalog

import (
	"context"
	"database/sql"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/cluster/state"
	"shoal/internal/testkit/testenv"
)

// planRecorder is a Reader that records the plan of every query.
type planRecorder struct {
	state.Reader
	plans map[string]string
}

func (w *planRecorder) Read(ctx context.Context, f func(state.Querier) error) error {
	return w.Reader.Read(ctx, func(q state.Querier) error { return f(planner{q, w.plans}) })
}

// planner is the Querier of a planRecorder.
type planner struct {
	state.Querier
	plans map[string]string
}

func (p planner) plan(ctx context.Context, query string, args []any) {
	steps, err := list(ctx, p.Querier, "a plan", func(s scanner) (step string, err error) {
		var ignored int
		err = s.Scan(&ignored, &ignored, &ignored, &step)
		return step, err
	}, `EXPLAIN QUERY PLAN `+query, args...)
	if err != nil {
		steps = []string{err.Error()}
	}
	p.plans[query] = strings.Join(steps, "; ")
}

func (p planner) QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	p.plan(ctx, query, args)
	return p.Querier.QueryContext(ctx, query, args...)
}

func (p planner) QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row {
	p.plan(ctx, query, args)
	return p.Querier.QueryRowContext(ctx, query, args...)
}

// TestPlans checks that queries use an index for lookup and order, and never scan a table.
func TestPlans(t *testing.T) {
	t.Parallel()
	plain, m := populatedCatalog(t, 400, 50)
	ctx := t.Context()
	for name, tc := range map[string]struct {
		run  func(*Catalog) error
		uses string // must be in one of the plans
		sort bool   // whether the plan may sort the results
	}{
		"default list":            {videos(VideoFilter{}), "video_published (class=?)", false},
		"sorted by time":          {videos(VideoFilter{Sort: "createdAt"}), "video_created (class=?)", false},
		"sorted by views":         {videos(VideoFilter{Sort: "-views"}), "video_views (class=?)", false},
		"sorted by length":        {videos(VideoFilter{Sort: "duration"}), "video_duration (class=?)", false},
		"sorted by name":          {videos(VideoFilter{Sort: "-name"}), "video_name (class=?)", false},
		"sorted by origin":        {videos(VideoFilter{Sort: "originallyPublishedAt"}), "video_original (class=?)", false},
		"logged in":               {videos(VideoFilter{Viewer: Viewer{LoggedIn: true, Role: RegularUser}}), "MERGE (UNION ALL)", false},
		"everything":              {videos(VideoFilter{Viewer: moderator, Privacies: []Privacy{1, 2, 3, 4, 5}, States: []VideoState{1, 4, 5}}), "MERGE (UNION ALL)", false},
		"a channel":               {videos(VideoFilter{Channel: "user3_channel"}), "video_channel (channel_id=? AND class=?)", false},
		"an account":              {videos(VideoFilter{Account: "user3"}), "video_account (account_id=? AND class=?)", false},
		"own videos":              {videos(VideoFilter{OwnedBy: 2, Viewer: Viewer{UserID: 2, Role: RegularUser, LoggedIn: true}}), "video_account (account_id=? AND class=?)", false},
		"a small channel by name": {videos(VideoFilter{Channel: "user3_channel", Sort: "name"}), "video_channel (channel_id=? AND class=?)", true},
		"a large channel by name": {videos(VideoFilter{Channel: "user0_channel", Sort: "name"}), "video_name (class=?)", false},
		"a category":              {videos(VideoFilter{Categories: []int64{3}}), "video_category (category=? AND class=?)", true},
		"a language":              {videos(VideoFilter{Languages: []string{"fr"}}), "video_language (language=? AND class=?)", true},
		"a tag":                   {videos(VideoFilter{Tags: []string{"tag3"}}), "SEARCH t USING PRIMARY KEY (tag=?)", true},
		"two tags":                {videos(VideoFilter{AllTags: []string{"tag3", "music"}}), "SEARCH t USING PRIMARY KEY (tag=?)", true},
		"words":                   {videos(VideoFilter{Search: "concert town"}), "VIRTUAL TABLE", true},
		"a video":                 {func(c *Catalog) error { return second(c.Video(ctx, "00000000-0000-4000-8000-000000000000")) }, "sqlite_autoindex_video_1 (uuid=?)", false},
		"a video by number":       {func(c *Catalog) error { return second(c.Video(ctx, "5")) }, "SEARCH v USING INTEGER PRIMARY KEY", false},
		"a video by alias":        {func(c *Catalog) error { return missing(c.Video(ctx, "x")) }, "video_alias (alias=?)", false},
		"a live by key":           {func(c *Catalog) error { return missing(c.LiveByKey(ctx, "x")) }, "sqlite_autoindex_live_1 (key_hash=?)", false},
		"a user":                  {func(c *Catalog) error { return second(c.User(ctx, 1)) }, "SEARCH u USING INTEGER PRIMARY KEY", false},
		"a user by name":          {func(c *Catalog) error { return third(c.UserByName(ctx, "user1")) }, "sqlite_autoindex_user_1 (name=?)", false},
		"a user by address":       {func(c *Catalog) error { _, _, err := c.UserByName(ctx, "x@y"); return missing(0, err) }, "user_email (email=?)", false},
		"a channel by name":       {func(c *Catalog) error { return second(c.Channel(ctx, "user1_channel")) }, "sqlite_autoindex_channel_1 (name=?)", false},
		"channels":                {func(c *Catalog) error { return third(c.Channels(ctx, ChannelFilter{})) }, "channel_ours", true},
		"accounts":                {func(c *Catalog) error { return third(c.Accounts(ctx, Page{})) }, "account_ours", true},
		"an account's":            {func(c *Catalog) error { return third(c.Channels(ctx, ChannelFilter{Account: "user1"})) }, "channel_account (account_id=?)", true},
		"a token":                 {func(c *Catalog) error { return missing(c.TokenByAccess(ctx, "x")) }, "sqlite_autoindex_token_1 (access=?)", false},
		"a secret":                {func(c *Catalog) error { return second(c.Secret(ctx, "x", func() string { return "x" })) }, "SEARCH secret USING PRIMARY KEY", false},
		"a session":               {func(c *Catalog) error { return missing(c.Session(ctx, "x")) }, "sqlite_autoindex_session_1 (uuid=?)", false},
		"a replay's":              {func(c *Catalog) error { return missing(c.SessionOf(ctx, "x")) }, "session_replay (replay=?)", true},
		"sessions":                {func(c *Catalog) error { return third(c.Sessions(ctx, "x", Page{})) }, "session_video (video_id=?)", true},
		"open sessions":           {func(c *Catalog) error { return second(c.OpenSessions(ctx)) }, "session_open", true},
		"a user's bytes":          {func(c *Catalog) error { return third(c.UsedBytes(ctx, 1)) }, "COVERING INDEX recording_account (account_id=?)", false},
		"stored recordings":       {func(c *Catalog) error { return third(c.ReplayUsage(ctx)) }, "COVERING INDEX recording_made", false},
		"passwords":               {func(c *Catalog) error { return second(c.PasswordHashes(ctx, "x")) }, "SEARCH p USING PRIMARY KEY (video_id=?)", false},
		"news":                    {func(c *Catalog) error { return second(c.News(ctx, 10, 5)) }, "sqlite_autoindex_news_2 (seq>?)", false},
		"the latest change":       {func(c *Catalog) error { return second(c.LastNews(ctx)) }, "COVERING INDEX sqlite_autoindex_news_2", false},
		"declared streams":        {func(c *Catalog) error { return c.Provision(ctx, "n1", nil) }, "live_declared", true},
	} {
		w := &planRecorder{Reader: plain.reader, plans: map[string]string{}}
		if err := tc.run(New(m, w)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		used := false
		for query, plan := range w.plans {
			used = used || strings.Contains(plan, tc.uses)
			scans := slices.ContainsFunc(strings.Split(plan, "; "), func(step string) bool {
				return strings.HasPrefix(step, "SCAN") && !slices.ContainsFunc([]string{"VIRTUAL TABLE", "CONSTANT ROW", "INDEX session_open", "INDEX live_declared", "INDEX recording_made", "sqlite_schema"}, func(allowed string) bool { return strings.Contains(step, allowed) })
			})
			if scans && !tc.sort || strings.Contains(plan, "TEMP B-TREE") && !tc.sort && !strings.Contains(query, "FROM recording WHERE video_id IN") {
				t.Errorf("%s: %s\n%s", name, query, plan)
			}
		}
		if !used {
			t.Errorf("%s: no plan has %q: %q", name, tc.uses, w.plans)
		}
	}
}

// videos returns a function that lists videos with a filter.
func videos(f VideoFilter) func(*Catalog) error {
	return func(c *Catalog) error { return third(c.Videos(context.Background(), f)) }
}

// missing expects ErrNotFound.
func missing[T any](_ T, err error) error {
	if isNotFound(err) {
		return nil
	}
	return err
}

// TestListSpeed times pages of 20 videos in a large catalog. The limits are ten times the idle
// figures. Orders without an index take time in proportion to the number of matches.
func TestListSpeed(t *testing.T) {
	n, runs := maxSearchMatches+200, 1
	if testenv.Soak() || testenv.Bench() {
		n, runs = 100_000, 5
	}
	c, _ := populatedCatalog(t, n, 50)
	public := n / 20 * 17
	for name, tc := range map[string]struct {
		f     VideoFilter
		total int
		limit time.Duration
	}{
		"newest":              {VideoFilter{}, public, 10 * time.Millisecond},
		"oldest":              {VideoFilter{Sort: "publishedAt"}, public, 10 * time.Millisecond},
		"by name":             {VideoFilter{Sort: "name"}, public, 10 * time.Millisecond},
		"by views":            {VideoFilter{Sort: "-views"}, public, 10 * time.Millisecond},
		"by time":             {VideoFilter{Sort: "-createdAt"}, public, 10 * time.Millisecond},
		"by duration":         {VideoFilter{Sort: "-duration"}, public, 10 * time.Millisecond},
		"logged in":           {VideoFilter{Viewer: Viewer{UserID: 3, Role: RegularUser, LoggedIn: true}}, public + n/20, 10 * time.Millisecond},
		"an admin's":          {VideoFilter{Viewer: moderator, Privacies: []Privacy{1, 2, 3, 4, 5}}, n, 10 * time.Millisecond},
		"not sensitive":       {VideoFilter{NSFW: new(false)}, public - n/50, 10 * time.Millisecond},
		"a large channel":     {VideoFilter{Channel: "user0_channel"}, n / 20 * 9, 10 * time.Millisecond},
		"a large one by name": {VideoFilter{Account: "user0", Sort: "-name"}, n / 20 * 9, 10 * time.Millisecond},
		"a small one by name": {VideoFilter{Account: "user5", Sort: "-name"}, n / 50, 10 * time.Millisecond},
		"own videos":          {VideoFilter{OwnedBy: 1, Viewer: Viewer{UserID: 1, Role: RegularUser, LoggedIn: true}}, n / 2, 10 * time.Millisecond},
		"a category":          {VideoFilter{Categories: []int64{4}}, n / 16, 30 * time.Millisecond},
		"in the middle":       {VideoFilter{Start: n / 2}, public, 100 * time.Millisecond},
		"a tag":               {VideoFilter{Tags: []string{"tag4"}}, n / 50, 100 * time.Millisecond},
		"rare words":          {VideoFilter{Search: "school evening"}, 0, 100 * time.Millisecond},
		"a common word":       {VideoFilter{Search: "concert"}, maxSearchMatches / 20 * 17, 50 * time.Millisecond},
	} {
		tc.f.Count = 20
		best, total := time.Hour, 0
		for range runs {
			start := time.Now()
			videos, all, err := c.Videos(t.Context(), tc.f)
			if err != nil || len(videos) != min(20, all) {
				t.Fatalf("%s: %d videos, %v", name, len(videos), err)
			}
			best, total = min(best, time.Since(start)), all
		}
		if total != tc.total {
			t.Errorf("%s: total = %d; want %d", name, total, tc.total)
		}
		testenv.Within(t, name, best, 5*tc.limit)
	}
}
