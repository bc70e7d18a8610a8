package review

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/catalog/offline"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/catalog/withdrawals"
	"shoal/internal/event/talks"
	"shoal/internal/storage/trim"
	"shoal/internal/testkit/assert"
)

// registerReleased adds what Shoal 0.7.0 has of the state that a review needs.
func registerReleased(reg *state.Registry) {
	catalog.Register(reg)
	streamconfig.Register(reg)
	catalog.RegisterEvents(reg)
	catalog.RegisterReopen(reg)
	catalog.RegisterWithheld(reg)
	catalog.RegisterDeletions(reg)
	offline.Register(reg)
	talks.Register(reg)
	talks.RegisterDetails(reg)
	talks.RegisterRefusals(reg)
	trim.Register(reg)
	trim.RegisterCuts(reg)
	trim.RegisterRecuts(reg)
	withdrawals.Register(reg)
	reg.Add(catalogtest.SQLCommand{})
}

func register(reg *state.Registry) {
	registerReleased(reg)
	talks.RegisterReviews(reg)
	talks.RegisterScreening(reg)
	Register(reg)
}

// node is a server, or its board, with a public room whose program is one, secret, two and three.
type node struct {
	*testing.T
	db       *fsmtest.State
	proposer state.Proposer
	reader   state.Reader
	catalog  *catalog.Catalog
	talks    *talks.Store
	user     catalog.User
	room     catalog.Video
}

var day = time.Date(2030, 5, 17, 9, 0, 0, 0, time.UTC)

func newServer(t *testing.T, db *fsmtest.State) *node {
	n := &node{T: t, db: db}
	n.use(db, db)
	db.SetNow(day)
	var err error
	n.user, err = n.catalog.CreateUser(t.Context(),
		catalog.NewUser{Name: "alice", Role: catalog.Admin, Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited})
	assert.NoError(t, err)
	channel, err := n.catalog.Channel(t.Context(), "alice_channel")
	assert.NoError(t, err)
	n.room, err = n.catalog.CreateLive(t.Context(),
		catalog.NewLive{ChannelID: channel.ID, Name: "Hall", Privacy: catalog.Public, SaveReplay: true, Permanent: true})
	assert.NoError(t, err)
	var program []talks.Talk
	for i, id := range []string{"one", "secret", "two", "three"} {
		start := day.Add(time.Duration(i) * time.Hour)
		program = append(program, talks.Talk{ID: id, Title: id, Start: start, End: start.Add(time.Hour), DoNotRecord: id == "secret"})
	}
	assert.NoError(t, n.talks.Save(t.Context(), n.room.ID, 0, program))
	return n
}

func (n *node) use(p state.Proposer, r state.Reader) {
	n.proposer, n.reader, n.catalog, n.talks = p, r, catalog.New(p, r), talks.New(p, r)
}

// line is a board's connection to its server. It implements offline.Node.
type line struct {
	*fsmtest.State
	isUp bool
}

func (l *line) Isolated() bool           { return !l.isUp }
func (l *line) Versions() state.Versions { return l.Machine().Versions() }

func (l *line) Propose(ctx context.Context, c state.Command) (any, error) {
	if !l.isUp {
		return nil, state.ErrNoQuorum
	}
	return l.State.Propose(ctx, c)
}

func (l *line) Consistent(context.Context) error { return nil }

func (l *line) Preview(c state.Command, f func(state.Querier, any, error) error) error {
	return l.Machine().Preview(c, l.Now(), f)
}

func (l *line) ReadPreview(latest func() state.Command, f func(state.Querier) error) error {
	return l.Machine().ReadPreview(latest, l.Now(), f)
}

func (l *line) RefreshPreviews(ctx context.Context, latest func() state.Command, onRefresh func()) {
	l.Machine().RefreshPreviews(ctx, latest, l.Now, onRefresh)
}

// cutOffBoard returns a board without its line, and the function that merges its queue.
func (n *node) cutOffBoard() (board *node, reconnect func()) {
	reg := state.NewRegistry()
	register(reg)
	l := &line{State: n.db}
	store, queue := offline.OpenWithQueue(offline.Options{
		Node: l, Self: "board", Registry: reg, Enabled: func() bool { return true }, Peers: func() []string { return nil },
	}, "", slog.New(slog.DiscardHandler))
	board = new(*n)
	board.use(queue, queue)
	return board, func() {
		l.isUp = true
		assert.NoError(n, store.Commit(n.Context(), func(string) bool { return false }))
	}
}

func (n *node) asUser() context.Context { return auth.WithUser(n.Context(), n.user.ID) }

func (n *node) sql(format string, args ...any) {
	n.Helper()
	_, err := n.db.Propose(n.Context(), catalogtest.SQLCommand{SQL: fmt.Sprintf(format, args...)})
	assert.NoError(n, err)
}

// give broadcasts an hour under a talk, or between talks, and returns the recording.
func (n *node) give(talk string) string { return n.end(n.begin(talk), talk) }

func (n *node) begin(talk string) (session string) {
	ctx := n.Context()
	assert.NoError(n, n.talks.Start(ctx, &n.room, talks.Talk{ID: talk}, talks.Position{}))
	begun, err := n.catalog.BeginSession(ctx, catalog.NewSession{Video: n.room.UUID, At: n.db.Now(), MaxLives: 1, MaxUser: 1})
	assert.NoError(n, err)
	return begun.UUID
}

func (n *node) end(recording, name string) string {
	ctx := n.Context()
	n.db.Advance(time.Hour)
	session, err := n.talks.Session(ctx, recording)
	assert.NoError(n, err)
	withheld, err := n.talks.Withheld(ctx, session, talks.Recording{Length: time.Hour, End: n.db.Now()})
	assert.NoError(n, err)
	if withheld {
		assert.NoError(n, n.catalog.WithholdReplay(ctx, recording))
	}
	media := &catalog.Recording{Duration: time.Hour, Bytes: 1}
	_, err = n.catalog.EndSession(ctx, catalog.EndSession{UUID: recording, At: n.db.Now(), ReplayName: name, Recording: media})
	assert.NoError(n, err)
	return recording
}

// refuse sets or clears a talk's Do not record.
func (n *node) refuse(talk string, refused bool) {
	n.Helper()
	p, err := n.talks.Get(n.Context(), n.room.ID)
	assert.NoError(n, err)
	for i := range p.Talks {
		if p.Talks[i].ID == talk {
			p.Talks[i].DoNotRecord = refused
		}
	}
	assert.NoError(n, n.talks.Save(n.asUser(), n.room.ID, p.Revision, p.Talks))
	assert.NoError(n, n.talks.Screen(n.Context(), n.room.ID, n.db.Now()))
}

func (n *node) video(recording string) catalog.Video {
	n.Helper()
	v, err := n.catalog.VideoOfRecording(n.Context(), recording)
	assert.NoError(n, err)
	return v
}

func (n *node) update(video string, change catalog.VideoChange) error {
	_, err := n.catalog.UpdateVideo(n.asUser(), video, change)
	return err
}

// look returns the command that publishes a recording as it is now.
func (n *node) look(recording string) finish {
	n.Helper()
	version, err := state.Get(n.Context(), n.reader, func(q state.Querier) (string, error) {
		return readVersion(n.Context(), q, recording)
	})
	assert.NoError(n, err)
	return finish{Video: n.video(recording).UUID, Recording: recording, Version: version, Publish: true}
}

// endingAt adds a trim, which would otherwise be planned from the media.
func (c finish) endingAt(end time.Duration) finish {
	text := fmt.Appendf(nil, `{"session":%q,"section":"{}","end":%d,"duration":%[2]d}`, c.Recording, end)
	if err := json.Unmarshal(text, &c.Trim); err != nil {
		panic(err)
	}
	return c
}

func (c finish) keepingPrivate() finish {
	c.Publish = false
	return c
}

func (n *node) finish(c finish) error {
	_, err := n.proposer.Propose(n.asUser(), c)
	return err
}

// expect checks a recording's privacy and minutes, whether it is marked, and the edge for which it waits.
func (n *node) expect(recording, want string) {
	n.Helper()
	v := n.video(recording)
	privacies := map[catalog.Privacy]string{catalog.Public: "public", catalog.Private: "private", catalog.PasswordProtected: "password"}
	got := []string{privacies[v.Privacy], fmt.Sprint(v.Duration.Minutes())}
	if v.MayContainRefusedTalk {
		got = append(got, "marked")
	}
	assert.NoError(n, n.reader.Read(n.Context(), func(q state.Querier) error {
		all, err := listWaiting(n.Context(), q, `x.recording = ?`, recording)
		if len(all) == 0 {
			return err
		}
		review, err := all[0].describe(n.Context(), q, &v)
		got = append(got, "waits", review.Edge)
		return err
	}))
	if text := strings.Join(got, " "); text != want {
		n.Errorf("%q is %q, want %q", v.Name, text, want)
	}
}
