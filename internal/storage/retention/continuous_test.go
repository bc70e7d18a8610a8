package retention

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/event/talks"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/trim"
	"shoal/internal/testkit/assert"

	"github.com/google/uuid"
)

// smallDisk has room for 2000 bytes, of which 100 are kept free.
type smallDisk struct {
	sizes map[string]int64
	fixed *blob.Disk // reported instead, if set
}

func (d smallDisk) Size(session string) int64   { return d.sizes[session] }
func (smallDisk) IsGrowing(string) bool         { return true }
func (d smallDisk) Remove(session string) error { delete(d.sizes, session); return nil }
func (smallDisk) RemovePosters(string) error    { return nil }

func (d smallDisk) Disk() blob.Disk {
	if d.fixed != nil {
		return *d.fixed
	}
	disk := blob.Disk{Total: 2000, Free: 2000}
	for _, size := range d.sizes {
		disk.Free -= size
	}
	return disk
}

func register(reg *state.Registry) {
	catalog.Register(reg)
	catalog.RegisterWithheld(reg)
	catalog.RegisterQuotas(reg)
	streamconfig.Register(reg)
	stations.Register(reg)
	talks.Register(reg)
}

// newRunning describes a node that ingests every stream.
func newRunning(db *fsmtest.State, disk smallDisk, policy DiskPolicy) *RunningRecordings {
	return &RunningRecordings{
		Catalog: catalog.New(db, db), Store: disk, State: db, Talks: talks.New(db, db), Trims: trim.NewStore(db, db),
		Policy:  func(context.Context, string) (DiskPolicy, error) { return policy, nil },
		IsLocal: func(string) bool { return true },
	}
}

func TestFreeDisk(t *testing.T) {
	for name, tt := range map[string]struct {
		replays int // five of them fill the disk
		length  time.Duration
		oneTime bool
		policy  DiskPolicy
		talks   int // the first replays are recorded with a program, which is then removed
		fixed   *blob.Disk
		deleted int
	}{
		"continuous":           {policy: DeleteOldest, replays: 5, length: 6 * time.Hour, deleted: 1},
		"long event":           {policy: DeleteOldest, replays: 5, length: 4 * time.Hour},
		"conference":           {policy: DeleteOldest, replays: 5, length: 6 * time.Hour, talks: 6},
		"program removed":      {policy: DeleteOldest, replays: 5, length: 6 * time.Hour, talks: 2, deleted: 1},
		"keeps them all":       {policy: KeepAll, replays: 5, length: 6 * time.Hour},
		"festival":             {replays: 5, length: 6 * time.Hour},
		"one-time festival":    {replays: 5, length: 24 * time.Hour, oneTime: true},
		"one-time, fifth day":  {policy: DeleteOldest, replays: 5, length: 24 * time.Hour, oneTime: true, deleted: 1},
		"one-time, second day": {policy: DeleteOldest, replays: 1, length: 25 * time.Hour, oneTime: true, fixed: &blob.Disk{Total: 2000}},
		"space is freed late":  {policy: DeleteOldest, replays: 5, length: 6 * time.Hour, fixed: &blob.Disk{Total: 2000}, deleted: 1},
		"full of other files":  {policy: DeleteOldest, replays: 5, length: 6 * time.Hour, fixed: &blob.Disk{Total: 50000, Reserve: 5000}},
	} {
		t.Run(name, func(t *testing.T) {
			must := func(_ any, err error) {
				t.Helper()
				assert.NoError(t, err)
			}
			db, ctx := fsmtest.New(t, register), t.Context()
			c, disk := catalog.New(db, db), smallDisk{map[string]int64{}, tt.fixed}
			must(c.CreateUser(ctx, catalog.NewUser{Name: "alice", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited}))
			channel, err := c.Channel(ctx, "alice_channel")
			must(nil, err)
			stream, err := c.CreateLive(ctx, catalog.NewLive{ChannelID: channel.ID, Name: "Radio", SaveReplay: true, Permanent: !tt.oneTime})
			must(nil, err)
			programs := talks.New(db, db)
			if tt.talks > 0 {
				must(nil, programs.Save(ctx, stream.ID, 0, []talks.Talk{{ID: "keynote"}}))
			}
			sessions := []string{uuid.NewString()}
			must(c.BeginSession(ctx, catalog.NewSession{UUID: sessions[0], Video: stream.UUID, At: db.Now(), MaxLives: 1, MaxUser: 1}))
			for i := range tt.replays {
				if i+1 == tt.talks {
					must(nil, programs.Save(ctx, stream.ID, 1, nil))
				}
				db.Advance(tt.length)
				sessions = append(sessions, uuid.NewString())
				disk.sizes[sessions[i]] = 400
				must(c.RollOver(ctx, catalog.Rollover{Session: sessions[i], Next: sessions[i+1], At: db.Now(), Recording: catalog.Recording{Bytes: 400}}))
			}

			running := newRunning(db, disk, tt.policy)
			k := New(c, stations.New(db, db), disk, running, upgraded(t), slog.New(slog.DiscardHandler))
			must(nil, k.FreeDisk(ctx, db.Now()))
			for i, session := range sessions[:tt.replays] {
				_, err := c.Recording(ctx, session)
				if kept := i < tt.talks || i >= tt.talks+tt.deleted; (err == nil) != kept || (disk.Size(session) > 0) != kept {
					t.Errorf("replay %d: %d bytes, %v; want kept = %v", i, disk.Size(session), err, kept)
				}
			}
		})
	}
}

// An edit has split a station's first session into three parts, of which one has media of a show.
func TestEditedMusicMakesRoom(t *testing.T) {
	db, ctx := fsmtest.New(t, register), t.Context()
	c := catalog.New(db, db)
	_, err := c.CreateUser(ctx, catalog.NewUser{Name: "alice", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited})
	assert.NoError(t, err)
	stream, err := c.CreateLive(ctx, catalog.NewLive{ChannelID: 1, Name: "Radio", SaveReplay: true, Permanent: true})
	assert.NoError(t, err)
	first := uuid.NewString()
	_, err = c.BeginSession(ctx, catalog.NewSession{UUID: first, Video: stream.UUID, At: db.Now(), MaxLives: 1, MaxUser: 1})
	assert.NoError(t, err)
	db.Advance(2 * day)
	rollover := catalog.Rollover{Session: first, Next: uuid.NewString(), At: db.Now(), Recording: catalog.Recording{Bytes: 400}}
	_, err = c.RollOver(ctx, rollover)
	assert.NoError(t, err)
	kept, err := c.VideoOfRecording(ctx, first)
	assert.NoError(t, err)

	radio := &fakeStore{contents: map[string]stations.Replay{
		kept.UUID: {Content: stations.Music, Session: "kept", BeginsIn: first},
		"video 2": {Content: stations.Music, Session: "new", BeginsIn: first},
		"video 3": {Content: stations.Episode, Session: "mixed", BeginsIn: first},
	}}
	running := newRunning(db, smallDisk{}, DeleteFiller)
	e := New(c, radio, smallDisk{}, running, upgraded(t), slog.New(slog.DiscardHandler))
	got, err := e.diskCandidates(ctx, db.Now())
	assert.NoError(t, err)
	if len(got) != 2 || got[0].UUID != "new" || got[1].UUID != "kept" {
		t.Errorf("got %+v, want the recordings new and kept", got)
	}
}
