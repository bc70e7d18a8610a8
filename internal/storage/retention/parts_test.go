package retention

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/trim"
	"shoal/internal/testkit/assert"
)

// splitOff stores what a trim.Splitter stores for one part.
type splitOff struct{ Origin, Session, Video string }

func (splitOff) Kind() string { return "test.split/1" }

func (c splitOff) Apply(tx *state.Tx) (any, error) {
	part := catalog.ReplayPart{Video: c.Video, Label: "AAC", Recording: catalog.Recording{Session: c.Session}}
	if err := catalog.SplitReplay(tx, catalog.Recording{Session: c.Origin}, []catalog.ReplayPart{part}); err != nil {
		return nil, err
	}
	_, err := tx.Exec(`INSERT INTO trim VALUES (?, json_object('origin', ?, 'format', json_object('audio', 'mp4a.40.2')), 0, 0, 0, 0, '', 0)`,
		c.Session, c.Origin)
	return nil, err
}

func TestFullDiskDeletesParts(t *testing.T) {
	must := func(_ any, err error) {
		t.Helper()
		assert.NoError(t, err)
	}
	ctx := t.Context()
	db := fsmtest.New(t, func(reg *state.Registry) {
		register(reg)
		trim.Register(reg)
		reg.Add(splitOff{})
	})
	c, disk := catalog.New(db, db), smallDisk{sizes: map[string]int64{}, fixed: &blob.Disk{Total: 2000, Reserve: 250}}
	must(c.CreateUser(ctx, catalog.NewUser{Name: "alice", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited}))
	channel, err := c.Channel(ctx, "alice_channel")
	must(nil, err)
	stream, err := c.CreateLive(ctx, catalog.NewLive{ChannelID: channel.ID, Name: "Camera", Privacy: catalog.Private, SaveReplay: true, Permanent: true})
	must(nil, err)
	sessions := []string{uuid.NewString(), uuid.NewString(), uuid.NewString()}
	must(c.BeginSession(ctx, catalog.NewSession{UUID: sessions[0], Video: stream.UUID, At: db.Now(), MaxLives: 1, MaxUser: 1}))
	for i, session := range sessions[:2] {
		db.Advance(24 * time.Hour)
		disk.sizes[session] = 400
		must(c.RollOver(ctx, catalog.Rollover{Session: session, Next: sessions[i+1], At: db.Now(), Recording: catalog.Recording{Bytes: 400}}))
	}
	split := func(origin string) splitOff {
		part := splitOff{Origin: origin, Session: uuid.NewString(), Video: uuid.NewString()}
		disk.sizes[part.Session] = 50
		must(db.Propose(ctx, part))
		return part
	}
	part, renamed, published, newer := split(sessions[0]), split(sessions[0]), split(sessions[0]), split(sessions[1])
	partOfPart := split(part.Session)
	must(c.UpdateVideo(ctx, renamed.Video, catalog.VideoChange{Name: new("The storm (live)")}))
	extended, relabeled := split(sessions[0]), split(sessions[0])
	for video, replacement := range map[string]string{extended.Video: "(AAC) KEEP", relabeled.Video: "(keep)"} {
		v, err := c.Video(ctx, video)
		must(nil, err)
		must(c.UpdateVideo(ctx, video, catalog.VideoChange{Name: new(strings.Replace(v.Name, "(AAC)", replacement, 1))}))
	}
	must(c.UpdateVideo(ctx, published.Video, catalog.VideoChange{Privacy: new(catalog.Public)}))

	running := newRunning(db, disk, DeleteOldest)
	e := New(c, stations.New(db, db), disk, running, upgraded(t), slog.New(slog.DiscardHandler))
	must(nil, e.FreeDisk(ctx, db.Now()))
	for _, tt := range []struct {
		name, session string
		kept          bool
	}{
		{"oldest replay", sessions[0], false},
		{"its part", part.Session, false},
		{"part of that part", partOfPart.Session, false},
		{"renamed part", renamed.Session, true},
		{"part with text after its label", extended.Session, true},
		{"part with another label", relabeled.Session, true},
		{"published part", published.Session, true},
		{"newer replay", sessions[1], true},
		{"newer part", newer.Session, true},
	} {
		if _, err := c.Recording(ctx, tt.session); (err == nil) != tt.kept || (disk.Size(tt.session) > 0) != tt.kept {
			t.Errorf("%s: %d bytes, %v; want kept = %v", tt.name, disk.Size(tt.session), err, tt.kept)
		}
	}
}
