package selections

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/catalog/playlists"
	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	remoteURL   = "https://tube.example"
	ownerURL    = remoteURL + "/accounts/alice"
	uuid        = "5b0f3c1e-0000-4000-8000-0000000000aa"
	playlistURL = remoteURL + "/video-playlists/" + uuid
)

// fakeRemote serves the objects of remote instances.
type fakeRemote struct {
	mu       sync.Mutex
	objects  map[string]activitypub.Object
	requests int
}

func (w *fakeRemote) Object(_ context.Context, id string) (activitypub.Object, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.requests++
	if o := w.objects[id]; o != nil {
		text, err := activitypub.Encode(o)
		if err != nil {
			return nil, err
		}
		return activitypub.Decode(text)
	}
	return nil, errors.New("nothing there")
}

// fixture is an instance with one local stream and two remote videos of alice's.
type fixture struct {
	*Syncer
	remote     *fakeRemote
	lists      *playlists.Playlists
	localVideo catalog.Video
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	s := fsmtest.New(t, func(r *state.Registry) { catalog.Register(r); playlists.Register(r) })
	c := catalog.New(s, s)
	ctx := t.Context()
	_, err := c.CreateUser(ctx, catalog.NewUser{Name: "bob", Role: catalog.RegularUser, PasswordHash: "x", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited})
	assert.NoError(t, err)
	ch, err := c.Channel(ctx, "bob_channel")
	assert.NoError(t, err)
	localVideo, err := c.CreateLive(ctx, catalog.NewLive{ChannelID: ch.ID, Name: "Ours", Privacy: catalog.Public})
	assert.NoError(t, err)
	var remoteVideos []catalog.Video
	for n := range 2 {
		id := fmt.Sprintf("5b0f3c1e-0000-4000-8000-00000000000%d", n)
		remoteVideos = append(remoteVideos, catalog.Video{
			UUID: id, Name: "Theirs", Comments: 1, State: catalog.Published, Published: time.Unix(9, 0), Updated: time.Unix(9, 0),
			Channel: catalog.Channel{Name: "boats@tube.example", DisplayName: "Boats", URL: remoteURL + "/video-channels/boats", Account: catalog.Account{Name: "alice@tube.example", URL: ownerURL}},
			Remote:  &catalog.Remote{URL: remoteURL + "/videos/watch/" + id, Host: "tube.example", Page: remoteURL + "/w/" + id, Fetched: time.Unix(9, 0)},
		})
	}
	if left, err := c.PutElsewhere(ctx, remoteVideos); err != nil || len(left) > 0 {
		t.Fatal(left, err)
	}
	addresses, err := activitypub.NewAddresses("https://shoal.example")
	assert.NoError(t, err)
	w := &fakeRemote{objects: map[string]activitypub.Object{}}
	lists := playlists.New(s, s)
	return &fixture{New(Options{At: addresses, World: w, Videos: c, Shelf: lists, Log: slog.New(slog.DiscardHandler)}), w, lists, localVideo}
}

// servePlaylist serves a remote playlist with the given video IDs and returns its object.
func (s *fixture) servePlaylist(name string, videos ...string) *activitypub.Playlist {
	s.remote.mu.Lock()
	defer s.remote.mu.Unlock()
	page := &activitypub.Collection{Type: activitypub.TypePlaylist, ID: playlistURL + "?page=1", Items: []activitypub.Item{}} // PeerTube's form
	for i, v := range videos {
		id := fmt.Sprintf("%s/videos/%d", playlistURL, i)
		s.remote.objects[id] = &activitypub.Element{Type: activitypub.TypeElement, ID: id, URL: v, Position: int64(i + 1)}
		page.Items = append(page.Items, activitypub.Item{ID: id})
	}
	s.remote.objects[page.ID] = page
	now := activitypub.At(time.Unix(100, 0))
	return &activitypub.Playlist{
		To: []string{activitypub.Public}, ID: playlistURL, Type: activitypub.TypePlaylist, TotalItems: int64(len(videos)), First: page.ID, Name: name, UUID: uuid, Published: now, Updated: now,
		AttributedTo: []activitypub.Attribution{{ID: remoteURL + "/video-channels/boats"}},
	}
}

// TestRemotePlaylistLifecycle imports the final state of a playlist that is being filled, and
// removes it when it is gone.
func TestRemotePlaylistLifecycle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFixture(t)
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- s.Run(ctx) }()
		videoURL := remoteURL + "/videos/watch/5b0f3c1e-0000-4000-8000-000000000001"
		receive := func(who string, p *activitypub.Playlist) {
			t.Helper()
			if err := s.Told(ctx, who, p); err != nil {
				t.Error(err)
			}
		}
		receive(ownerURL, s.servePlaylist("Boats"))
		time.Sleep(fetchDelay / 2)
		p := s.servePlaylist("Boats and ships", videoURL, remoteURL+"/videos/watch/not-here", "https://shoal.example/videos/watch/"+s.localVideo.UUID)
		receive(ownerURL, p)
		receive("https://evil.example/accounts/eve", p)
		receive(remoteURL+"/accounts/nobody", &activitypub.Playlist{ID: remoteURL + "/video-playlists/other", To: p.To})
		time.Sleep(fetchDelay + time.Second)
		synctest.Wait()
		list, err := s.lists.Get(ctx, uuid)
		if err != nil || list.Name != "Boats and ships" || list.Videos != 2 || list.URL != playlistURL || list.Channel == 0 || list.Privacy != catalog.RemotePublic {
			t.Errorf("%+v, %v", list, err)
		}
		if all, err := s.lists.Videos(ctx, list.ID, 0, 10); err != nil || len(all) != 2 || all[1].Video != s.localVideo.ID {
			t.Errorf("%+v, %v", all, err)
		}
		if s.remote.requests != 4 {
			t.Errorf("%d requests, want one page and three elements", s.remote.requests)
		}

		receive(ownerURL, s.servePlaylist("Again", videoURL))
		time.Sleep(fetchDelay + time.Second)
		if now, _ := s.lists.Get(ctx, uuid); now.Name != "Boats and ships" {
			t.Errorf("refetched immediately: %+v", now)
		}
		time.Sleep(refetchInterval)
		synctest.Wait()
		if now, _ := s.lists.Get(ctx, uuid); now.Name != "Again" || now.Videos != 1 {
			t.Errorf("after a while: %+v", now)
		}
		if err := s.Gone(ctx, "https://evil.example/accounts/eve", playlistURL); err != nil {
			t.Error(err)
		}
		if _, err := s.lists.Get(ctx, uuid); err != nil {
			t.Errorf("after an activity from another host: %v", err)
		}
		p.To, p.Cc = nil, p.To // it is unlisted from now on
		receive(ownerURL, p)
		if _, err := s.lists.Get(ctx, uuid); !errors.Is(err, playlists.ErrNotFound) {
			t.Errorf("gone: %v", err)
		}
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

// interrupter calls a function before each fetch and each write of a playlist.
type interrupter struct {
	Fetcher
	PlaylistStore
	before func(step string)
}

func (i interrupter) Object(ctx context.Context, id string) (activitypub.Object, error) {
	i.before("fetch")
	return i.Fetcher.Object(ctx, id)
}

func (i interrupter) PutElsewhere(ctx context.Context, list playlists.Playlist, videos []playlists.Element) error {
	i.before("write")
	return i.PlaylistStore.PutElsewhere(ctx, list, videos)
}

func TestDeletedDuringImport(t *testing.T) {
	s := newFixture(t)
	for _, during := range []string{"fetch", "write"} {
		i := interrupter{s.remote, s.lists, func(step string) {
			if step != during {
				return
			}
			if err := s.Gone(t.Context(), ownerURL, playlistURL); err != nil {
				t.Error(err)
			}
		}}
		s.o.World, s.o.Shelf = i, i
		if err := s.importPlaylist(t.Context(), &fetchTask{account: ownerURL, playlist: s.servePlaylist("Boats"), limit: maxVideos}); !errors.Is(err, activitypub.ErrRefused) {
			t.Errorf("deleted during the %s: take returned %v", during, err)
		}
		if _, err := s.lists.Get(t.Context(), uuid); !errors.Is(err, playlists.ErrNotFound) {
			t.Errorf("deleted during the %s: Get returned %v, want ErrNotFound", during, err)
		}
	}
}

func TestQueueLimitPerHost(t *testing.T) {
	s := newFixture(t)
	for n := range 2 * maxWaitingPerHost {
		err := s.Told(t.Context(), ownerURL, &activitypub.Playlist{ID: fmt.Sprint(remoteURL, "/video-playlists/", n), To: []string{activitypub.Public}})
		assert.NoError(t, err)
	}
	if len(s.waiting) != maxWaitingPerHost {
		t.Errorf("%d queued", len(s.waiting))
	}
}
