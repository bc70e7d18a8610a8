package intake

import (
	"context"
	"testing"
	"testing/synctest"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/comments"
	"shoal/internal/testkit/assert"
)

func TestUnfollowKeepsLocalComments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := fsmtest.New(t, func(reg *state.Registry) {
			catalog.Register(reg)
			comments.Register(reg)
		})
		videos := catalog.New(db, db)
		i, remote := newIntake(t, videos)
		i.o.Comments = comments.New(db, db)
		ctx, stop := context.WithCancel(t.Context())
		defer synctest.Wait()
		defer stop()
		go func() { _ = i.Run(ctx) }()
		must := func(err error) {
			t.Helper()
			assert.NoError(t, err)
			waitForWrites()
		}
		discussed, other := newVideo(t, remoteURL, 1), newVideo(t, remoteURL, 2)
		owner := instance(t, remoteURL).ID
		must(i.Updated(ctx, owner, discussed))
		must(i.Updated(ctx, owner, other))
		_, err := videos.CreateUser(ctx, catalog.NewUser{Name: "bob", Role: catalog.RegularUser, PasswordHash: "x"})
		must(err)
		comment, err := i.o.Comments.Put(ctx, comments.NewComment{Video: discussed.UUID, Author: comments.Author{Name: "bob"}, Text: "Nice"})
		must(err)
		expect := func(wantVideos int, wantComment bool) {
			t.Helper()
			stored, err := i.o.Comments.RemoteVideos(ctx, "tube.example")
			must(err)
			_, err = i.o.Comments.Comment(ctx, comment.ID)
			if len(stored) != wantVideos || (err == nil) != wantComment {
				t.Fatalf("the videos are %+v, and reading the comment gives %v", stored, err)
			}
		}
		expect(2, true)

		remote.mu.Lock()
		clear(remote.follows)
		remote.mu.Unlock()
		must(i.ForgottenActor(ctx, group(t, "trains").ID))
		expect(2, true)
		must(i.ForgottenActor(ctx, group(t, "boats").ID))
		expect(1, true)
		must(i.Forgotten(ctx, "tube.example"))
		must(i.Updated(ctx, owner, discussed))
		expect(1, true)

		i.o.Admits = func(context.Context, string, ...string) (bool, error) { return false, nil }
		must(i.Forgotten(ctx, "tube.example"))
		expect(0, false)
	})
}
