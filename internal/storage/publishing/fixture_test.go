package publishing

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/catalog/partial"
	"shoal/internal/event/talks"
	"shoal/internal/media"
	"shoal/internal/network/uplink"
	"shoal/internal/storage/trim"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/peertube"
)

const adminID = 1

// fixture is a Queue with one destination. The test runs its steps, and edits the catalog with SQL.
type fixture struct {
	*testing.T
	db      *fsmtest.State
	queue   *Queue
	tube    *peertube.Server
	videos  int64
	uploads fakeUploads

	unreadable bool   // no replay can be read
	rest       string // ends every replay's file
	thumbnail  string
	restream   string // the key to which a stream is sent
}

func newFixture(t *testing.T, kind string, server http.Handler) *fixture {
	db := fsmtest.New(t, func(reg *state.Registry) {
		reg.Add(catalogtest.SQLCommand{})
		catalog.Register(reg)
		trim.Register(reg)
		catalog.RegisterEvents(reg)
		catalog.RegisterWithheld(reg)
		talks.Register(reg)
		talks.RegisterDetails(reg)
		catalog.RegisterDeletions(reg)
		Register(reg)
		RegisterOrphans(reg)
		partial.Register(reg)
		catalog.RegisterJoins(reg)
	})
	f := &fixture{T: t, db: db}
	f.uploads.catalog = catalog.New(db, db)
	f.queue = New(Options{
		Store:     NewStore(db, db),
		Catalog:   catalog.New(db, db),
		Media:     f,
		Uploads:   &f.uploads,
		Restreams: f,
		Uplink:    &uplink.Background{Scheduler: &uplink.Scheduler{}, IsLive: func() bool { return false }},
		Log:       slog.New(slog.DiscardHandler),
		Cluster: Cluster{
			Node:             &leader{db: db, now: time.Now()},
			Boards:           func() []string { return nil },
			HasQueuedChanges: func() bool { return false },
			IsUpgraded:       func() bool { return true },
		},
	})
	listener := httptest.NewServer(server)
	t.Cleanup(listener.Close)
	f.exec("%s", catalogtest.User(adminID, "root").SQL+catalogtest.User(ownerID, "owner").SQL)
	f.exec(`UPDATE user SET role = 0 WHERE id = %d`, adminID)
	d := &destination{ID: destinationID, User: ownerID, Kind: kind, Username: peertube.Username, Admin: true, Automatic: []int64{ownerID}}
	var err error
	d.URL, err = normalizeURL(listener.URL, kind, true)
	assert.NoError(f, err)
	assert.NoError(f, f.queue.logIn(t.Context(), d, &connectRequest{Password: peertube.Password}))
	assert.NoError(f, update(t.Context(), f.queue.Store, set{Destination: d.ID}, func(saved *destination) error {
		*saved = *d
		return nil
	}))
	return f
}

func newTubeFixture(t *testing.T, initial peertube.State) *fixture {
	tube := peertube.New(initial)
	f := newFixture(t, kindPeerTube, tube)
	f.tube = tube
	return f
}

func (f *fixture) Download(w http.ResponseWriter, r *http.Request, v *catalog.Video) error {
	if f.unreadable && v.UUID != f.uploads.readable {
		return errors.New("the disk has failed")
	}
	w.Header().Set("ETag", `"1"`)
	http.ServeContent(w, r, "", time.Time{}, strings.NewReader("media of "+v.UUID+f.rest))
	return nil
}

func (f *fixture) Thumbnail(*catalog.Video) ([]byte, error)                      { return []byte(f.thumbnail), nil }
func (*fixture) Caption(context.Context, *catalog.Video, string) ([]byte, error) { return nil, nil }
func (*fixture) Status(*api.Call, media.LiveID, string) *api.JobStatus           { return nil }

func (f *fixture) Set(_ context.Context, _ media.LiveID, _, _, key string, _ catalog.Privacy, _ bool) error {
	f.restream = key
	return nil
}

func (f *fixture) Remove(context.Context, media.LiveID, string) error {
	f.restream = ""
	return nil
}

func (f *fixture) exec(format string, args ...any) {
	f.Helper()
	_, err := f.db.Propose(f.Context(), catalogtest.SQLCommand{SQL: fmt.Sprintf(format, args...)})
	assert.NoError(f, err)
}

func uuidOf(video int64) string { return fmt.Sprintf("00000000-0000-4000-8000-%012d", video) }

// addTalk adds a public replay, and returns its ID, which is also its date.
func (f *fixture) addTalk(name string) int64 {
	f.videos++
	f.exec("%s", catalogtest.Video(f.videos, uuidOf(f.videos), ownerID).SQL)
	f.exec(`INSERT INTO recording VALUES ('s%[1]d', %[1]d, %[2]d, 0, 0, 5000, 0, 0, 0, 0, 1, 1);
		INSERT INTO talk_replay VALUES (%[1]d, 'Hall');
		UPDATE video SET name = '%[3]s', original = id WHERE id = %[1]d`, f.videos, ownerID, name)
	return f.videos
}

func (f *fixture) edit(video int64, assignments string) {
	f.Helper()
	f.exec(`UPDATE video SET %s WHERE id = %d`, assignments, video)
}

func (f *fixture) trim(video int64) {
	f.exec(`REPLACE INTO trim VALUES ('s%d', '{}', 1, 1000, 0, 0, '', 0)`, video)
}

func (f *fixture) delete(video int64) { f.exec(`DELETE FROM video WHERE id = %d`, video) }

// free deletes a video as a storage limit does.
func (f *fixture) free(video int64) {
	assert.NoError(f, f.queue.Store.KeepCopies(f.Context(), uuidOf(video)))
	f.delete(video)
	f.exec(`DELETE FROM deleted_video`)
}

func (f *fixture) destination() *destination {
	f.Helper()
	d, err := f.queue.Store.destination(f.Context(), destinationID)
	assert.NoError(f, err)
	return d
}

// act is the owner's request about a copy.
func (f *fixture) act(action string, video int64) {
	v, err := f.queue.Catalog.Video(f.Context(), uuidOf(video))
	assert.NoError(f, err)
	assert.NoError(f, f.queue.Store.request(f.Context(), f.destination(), &copiesRequest{Action: action}, []catalog.Video{v}))
}

// settle runs the tasks, without waiting after failures, until none of them changes the state.
func (f *fixture) settle() {
	f.Helper()
	for range 100 {
		before := f.db.Index()
		tasks, err := f.queue.tasks(f.Context())
		assert.NoError(f, err)
		f.queue.progress.retain(tasks)
		for _, t := range tasks {
			if f.queue.perform(f.Context(), t); f.db.Index() != before {
				break
			}
		}
		if f.db.Index() == before {
			return
		}
	}
	f.Fatalf("the queue does not settle: %+v", f.queue.progress.snapshot())
}

// expectStatus settles, and checks a copy's state with any reason, such as "waiting quota".
func (f *fixture) expectStatus(video int64, want string) CopyStatus {
	f.Helper()
	f.settle()
	it, err := f.queue.Store.item(f.Context(), destinationID, uuidOf(video))
	assert.NoError(f, err)
	s := it.status(it.to.activityOf(it.uuid, f.queue.progress.snapshot()))
	if got := strings.TrimSpace(s.State + " " + string(s.Reason)); got != want {
		f.Fatalf("got %q, want %q: %+v", got, want, s)
	}
	return s
}

// expectVideos settles, and checks the account's videos, each given as NAME:PRIVACY.
func (f *fixture) expectVideos(want ...string) {
	f.Helper()
	f.settle()
	var got []string
	f.tube.Do(func(s *peertube.State) {
		for _, v := range s.Videos {
			got = append(got, fmt.Sprint(v.Name, ":", v.Privacy))
		}
	})
	if !slices.Equal(got, want) {
		f.Fatalf("the account has %q, want %q: %+v", got, want, f.queue.progress.snapshot())
	}
}

// expectPlaylists settles, and checks what a visitor sees in each playlist, given as NAME[ENTRIES].
func (f *fixture) expectPlaylists(want ...string) {
	f.Helper()
	f.settle()
	var got []string
	f.tube.Do(func(s *peertube.State) {
		for _, p := range s.Playlists {
			got = append(got, fmt.Sprint(p.DisplayName, "", s.Entries(p)))
		}
	})
	if !slices.Equal(got, want) {
		f.Fatalf("the playlists are %q, want %q: %+v", got, want, f.queue.progress.snapshot())
	}
}

// setState changes the state of the account's video at an index.
func (f *fixture) setState(index, state int) {
	f.tube.Do(func(s *peertube.State) { s.Videos[index].State = state })
}

// fields settles, and returns those of the account's first video.
func (f *fixture) fields() (fields peertube.Fields) {
	f.settle()
	f.tube.Do(func(s *peertube.State) { fields = s.Videos[0].Fields })
	return fields
}
