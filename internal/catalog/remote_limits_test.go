package catalog_test

import (
	"fmt"
	"slices"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/comments"
	"shoal/internal/testkit/assert"
)

func TestLimitsKeepCommentedVideos(t *testing.T) {
	t.Parallel()
	for name, video := range map[string]func(n int) catalog.Video{
		"per host": func(n int) catalog.Video { return catalog.NewRemoteVideo("tube.example", n) },
		"searched": func(n int) catalog.Video {
			return catalog.NewRemoteVideo(fmt.Sprintf("tube%d.example", n), n, func(v *catalog.Video) { v.Remote.Found = true })
		},
	} {
		t.Run(name, func(t *testing.T) { testLimitKeepsCommented(t, video) })
	}
}

func testLimitKeepsCommented(t *testing.T, video func(n int) catalog.Video) {
	ctx := t.Context()
	db := fsmtest.New(t, func(reg *state.Registry) {
		catalog.Register(reg)
		comments.Register(reg)
	})
	c := catalog.New(catalog.LowRemoteLimits{Proposer: db}, db)
	store := comments.New(db, db)
	_, err := c.CreateUser(ctx, catalog.NewUser{Name: "bob"})
	assert.NoError(t, err)
	add := func(n int, want ...int) {
		t.Helper()
		skipped, err := c.PutElsewhere(ctx, []catalog.Video{video(n)})
		var stored []int
		for i := 1; i <= n; i++ {
			if _, err := c.VideoElsewhere(ctx, video(i).Remote.URL); err == nil {
				stored = append(stored, i)
			}
		}
		isAccepted := len(skipped) == 0
		if err != nil || !slices.Equal(stored, want) || isAccepted != slices.Contains(want, n) {
			t.Fatalf("after video %d: stored %v, want %v; skipped %q, %v", n, stored, want, skipped, err)
		}
	}
	comment := func(n int, author comments.Author, url string) int64 {
		t.Helper()
		stored, err := store.Put(ctx, comments.NewComment{Video: video(n).UUID, Author: author, URL: url, Text: "Nice boats."})
		assert.NoError(t, err)
		return stored.ID
	}
	local := comments.Author{Name: "bob"}
	remote := comments.Author{Name: "bea@far.example", URL: "https://far.example/accounts/bea"}

	add(1, 1)
	add(2, 1, 2)
	first := comment(1, local, "")
	comment(2, remote, "https://far.example/notes/1")
	add(3, 1, 3)
	comment(3, local, "")
	add(4, 1, 3) // the limit holds even if nothing can be evicted
	_, err = store.Delete(ctx, first)
	assert.NoError(t, err)
	add(5, 3, 5)
}
