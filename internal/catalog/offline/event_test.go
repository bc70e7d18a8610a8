package offline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/sys/effect"
	"shoal/internal/testkit/assert"
)

// registerEvent adds what the commands of an event need. The table claim stands for cluster/session,
// which this package may not import.
func registerEvent(reg *state.Registry) {
	register(reg)
	catalog.RegisterReopen(reg)
	catalog.RegisterWithheld(reg)
	catalog.RegisterOutcomes(reg)
	RegisterStaging(reg)
	reg.AddSchema(state.Schema{Package: "claims", Steps: []string{`CREATE TABLE claim (live TEXT PRIMARY KEY, epoch INTEGER, node TEXT) STRICT, WITHOUT ROWID`}})
	reg.Add(catalogtest.SQLCommand{})
}

// newEvent returns a venue with a public stream that saves replays.
func newEvent(t *testing.T, permanent bool) *venue {
	return newEventOn(t, fsmtest.New(t, registerEvent), permanent)
}

func newEventOn(t *testing.T, db *fsmtest.State, permanent bool) *venue {
	v := newVenueOn(t, db)
	v.stream = v.create(v.majority, catalog.NewLive{Privacy: catalog.Public, Permanent: permanent})
	return v
}

func (v *venue) beginOn(c *catalog.Catalog) (session string) {
	v.t.Helper()
	v.db.Advance(time.Minute)
	s, err := c.BeginSession(v.t.Context(), catalog.NewSession{Video: v.stream.UUID, At: v.db.Now(), MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited})
	assert.NoError(v.t, err)
	return s.UUID
}

// rollOver ends a session on the board with a replay of ten minutes.
func (v *venue) rollOver(session, name string) (replay, next string) {
	v.t.Helper()
	v.db.Advance(10 * time.Minute)
	next = uuid.NewString()
	created, err := v.RollOver(v.t.Context(), catalog.Rollover{
		Session: session, Next: next, Segment: 300, At: v.db.Now(), ReplayName: name, Recording: catalog.Recording{Duration: 10 * time.Minute, Bytes: 10},
	})
	assert.NoError(v.t, err)
	return created.UUID, next
}

// finish ends a session on the board with a replay of ten minutes.
func (v *venue) finish(session, name string) (replay string) {
	v.t.Helper()
	v.db.Advance(10 * time.Minute)
	created, err := v.EndSession(v.t.Context(), catalog.EndSession{
		UUID: session, At: v.db.Now(), ReplayName: name, Recording: &catalog.Recording{Duration: 10 * time.Minute, Bytes: 10},
	})
	assert.NoError(v.t, err)
	return created.UUID
}

// giveUp ends a session on the server, which has recorded the given length of it.
func (v *venue) giveUp(session string, length time.Duration) {
	v.t.Helper()
	v.claim("server")
	end := catalog.EndSession{UUID: session, At: v.db.Now(), UnreachableNode: "board", ReplayName: "First"}
	if length > 0 {
		end.Recording = &catalog.Recording{Duration: length, Bytes: 1}
	}
	_, err := v.majority.EndSession(v.t.Context(), end)
	assert.NoError(v.t, err)
}

func (v *venue) claim(node string) {
	_, err := v.db.Propose(v.t.Context(), catalogtest.SQLCommand{SQL: fmt.Sprintf(`INSERT OR REPLACE INTO claim VALUES ('%s', 2, '%s')`, v.stream.UUID, node)})
	assert.NoError(v.t, err)
}

func (v *venue) edit(in *catalog.Catalog, video string, change catalog.VideoChange) {
	v.t.Helper()
	_, err := in.UpdateVideo(v.asUser(), video, change)
	assert.NoError(v.t, err)
}

func (v *venue) delete(in *catalog.Catalog, video string) {
	v.t.Helper()
	_, err := in.DeleteVideo(v.asUser(), video)
	assert.NoError(v.t, err)
}

var privacyNames = map[catalog.Privacy]string{
	catalog.Public: "public", catalog.Unlisted: "unlisted", catalog.Private: "private", catalog.Internal: "internal", catalog.PasswordProtected: "password",
}

// describeMedia says what has become of each session.
func (v *venue) describeMedia(in *catalog.Catalog, sessions ...string) string {
	v.t.Helper()
	var all []string
	for _, session := range sessions {
		status, err := in.RecordingStatus(v.t.Context(), session)
		assert.NoError(v.t, err)
		text := map[catalog.RecordingState]string{
			catalog.RecordingUnknown: "unknown", catalog.RecordingOpen: "open", catalog.RecordingAwaited: "awaited", catalog.RecordingDiscarded: "deleted",
		}[status.State]
		if status.State == catalog.RecordingSaved {
			replay, err := in.VideoOfRecording(v.t.Context(), session)
			assert.NoError(v.t, err)
			text = fmt.Sprint(privacyNames[replay.Privacy], " ", replay.Duration.Minutes())
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

func (v *venue) wantMedia(when string, in *catalog.Catalog, want string, sessions ...string) {
	v.t.Helper()
	if got := v.describeMedia(in, sessions...); got != want {
		v.t.Errorf("%s: the sessions are %q, want %q", when, got, want)
	}
}

// reconnectWith checks that the board shows the result once it has caught up, and then commits it.
func (v *venue) reconnectWith(want string, sessions ...string) {
	v.t.Helper()
	v.wantMedia("caught up", v.Catalog, want, sessions...)
	v.reconnect()
	v.wantMedia("committed", v.majority, want, sessions...)
}

// runDay records four parts on the board. The first began online, and the last is still running.
func (v *venue) runDay() (sessions []string) {
	first := v.beginOn(v.majority)
	kept, second := v.rollOver(first, "First")
	v.edit(v.Catalog, kept, catalog.VideoChange{Privacy: new(catalog.Unlisted)})
	assert.NoError(v.t, v.PutCaption(v.t.Context(), kept, "en", []byte("WEBVTT")))
	mistake, third := v.rollOver(second, "Mistake")
	v.delete(v.Catalog, mistake)
	v.restart()
	v.finish(third, "Last")
	sessions = []string{first, second, third, v.beginOn(v.Catalog)}
	v.queue.setRunning(sessions[3:])
	v.wantMedia("without quorum", v.Catalog, "unlisted 10, deleted, public 10, open", sessions...)
	v.wantMedia("on the server", v.majority, "open, unknown, unknown, unknown", sessions...)
	return sessions
}

func TestEventCorpus(t *testing.T) {
	own := func(reg *state.Registry) { reg.AddSince(eventCommandSet, &batch{}) }
	fsmtest.CorpusOf(t, "testdata/event", *update, registerEvent, own, fsmtest.Script{Name: "offline-2", Run: func(t *testing.T, db *fsmtest.State) {
		v := newEventOn(t, db, true)
		sessions := v.runDay()
		assert.NoError(v.t, v.setPrivacy(v.Catalog, catalog.Internal))
		v.giveUp(sessions[0], time.Minute)
		assert.NoError(v.t, v.setPrivacy(v.majority, catalog.Unlisted))
		v.reconnect()
	}})
}

//shoal:test ci norace
func TestDayWithoutServer(t *testing.T) {
	for name, c := range map[string]struct {
		server func(v *venue, first string)
		want   string
	}{
		"nothing happens":        {func(*venue, string) {}, "unlisted 10, deleted, public 10, open"},
		"gives up":               {func(v *venue, s string) { v.giveUp(s, time.Minute) }, "unlisted 10, deleted, public 10, open"},
		"gives up without media": {func(v *venue, s string) { v.giveUp(s, 0) }, "unlisted 10, deleted, public 10, open"},
		"restricts the stream": {
			func(v *venue, _ string) { assert.NoError(v.t, v.setPrivacy(v.majority, catalog.Internal)) },
			"internal 10, deleted, internal 10, open",
		},
		"restricts the first part": {func(v *venue, s string) {
			v.giveUp(s, time.Minute)
			replay, err := v.majority.VideoOfRecording(v.t.Context(), s)
			assert.NoError(v.t, err)
			v.edit(v.majority, replay.UUID, catalog.VideoChange{Privacy: new(catalog.Private)})
		}, "private 10, deleted, public 10, open"},
		"deletes the first part": {func(v *venue, s string) {
			v.giveUp(s, time.Minute)
			replay, err := v.majority.VideoOfRecording(v.t.Context(), s)
			assert.NoError(v.t, err)
			v.delete(v.majority, replay.UUID)
		}, "deleted, deleted, public 10, open"},
		"deletes the stream": {func(v *venue, s string) {
			v.giveUp(s, time.Minute)
			v.delete(v.majority, v.stream.UUID)
		}, "unlisted 10, deleted, unknown, unknown"},
		"turns replays off": {func(v *venue, s string) {
			v.giveUp(s, time.Minute)
			_, err := v.majority.UpdateLive(v.t.Context(), v.stream.UUID, catalog.LiveChange{SaveReplay: new(false)})
			assert.NoError(v.t, err)
		}, "unlisted 10, deleted, private 10, awaited"},
		"has an encoder of its own": {func(v *venue, _ string) { v.claim("server") }, "open, deleted, unknown, unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			v := newEvent(t, true)
			sessions := v.runDay()
			c.server(v, sessions[0])
			v.reconnectWith(c.want, sessions...)

			first, err := v.majority.VideoOfRecording(t.Context(), sessions[0])
			if err == nil {
				if _, err := v.majority.Caption(t.Context(), first.UUID, "en"); err != nil {
					t.Errorf("the first replay's captions: %v", err)
				}
			}
			if strings.HasSuffix(c.want, "deleted, unknown, unknown") {
				if status, err := v.majority.RecordingStatus(t.Context(), sessions[1]); !status.Untracked {
					t.Errorf("the later recordings would be erased with the deleted one: %v", err)
				}
			}
			if strings.HasPrefix(c.want, "open") { // the board's recordings will be merged into this one
				_, err := v.majority.EndSession(t.Context(), catalog.EndSession{UUID: sessions[0], At: v.db.Now(), Recording: &catalog.Recording{Duration: time.Minute}})
				assert.NoError(v.t, err)
				v.wantMedia("ended by the server", v.majority, "private 1", sessions[0])
			}
		})
	}
}

// The server has recorded past the board's cut, so its replay has the start of the next talk.
func TestRestrictionPastCut(t *testing.T) {
	v := newEvent(t, true)
	first := v.beginOn(v.majority)
	_, second := v.rollOver(first, "First")
	v.finish(second, "Second")
	v.giveUp(first, 11*time.Minute)
	replay, err := v.majority.VideoOfRecording(t.Context(), first)
	assert.NoError(v.t, err)
	v.edit(v.majority, replay.UUID, catalog.VideoChange{Privacy: new(catalog.Private)})
	v.reconnectWith("private 10", second)
}

// counted is a command that counts how often it is applied. With Clash set, it violates a constraint.
type counted struct {
	Clash bool `json:"clash"`
}

var countedApplies atomic.Int32

func (counted) Kind() string { return "test.counted/1" }

func (*counted) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Log, Withdraws: effect.Never, Offline: &effect.Offline{Automatic: true}}
}

func (c counted) Apply(tx *state.Tx) (any, error) {
	countedApplies.Add(1)
	if c.Clash {
		return tx.Exec(`INSERT INTO claim VALUES ('clash', 1, '')`)
	}
	return nil, nil
}

func newCountedEvent(t *testing.T) *venue {
	db := fsmtest.New(t, func(reg *state.Registry) {
		registerEvent(reg)
		reg.Add(counted{})
	})
	v := newEventOn(t, db, true)
	v.queue.Registry.Add(counted{})
	return v
}

func TestEntriesArePreviewedOnce(t *testing.T) {
	v := newCountedEvent(t)
	before := countedApplies.Load()
	_, err := v.queue.Propose(t.Context(), counted{})
	assert.NoError(v.t, err)
	first := v.beginOn(v.Catalog)
	v.queue.setRunning([]string{first})
	_, second := v.rollOver(first, "First")
	v.finish(second, "Second")
	v.wantMedia("without quorum", v.Catalog, "public 10, public 10", first, second)
	if n := countedApplies.Load() - before; n != 1 {
		t.Errorf("the first entry was applied %d times", n)
	}
}

func TestReadersNeverRewindThePreview(t *testing.T) {
	v := newCountedEvent(t)
	ctx, stop := context.WithCancel(t.Context())
	var readers sync.WaitGroup
	defer readers.Wait()
	defer stop()
	for range 4 {
		readers.Go(func() {
			for ctx.Err() == nil {
				if err := v.queue.Read(t.Context(), func(state.Querier) error { return nil }); err != nil {
					t.Error(err)
					return
				}
				runtime.Gosched()
			}
		})
	}
	const entries = 30
	before := countedApplies.Load()
	for range entries {
		_, err := v.queue.Propose(t.Context(), counted{})
		assert.NoError(v.t, err)
	}
	if n := countedApplies.Load() - before; n != entries {
		t.Errorf("%d entries were applied %d times", entries, n)
	}
}

func TestOneBadEntryLosesNoOther(t *testing.T) {
	v := newCountedEvent(t)
	session := v.beginOn(v.Catalog)
	_, err := v.queue.Propose(t.Context(), counted{Clash: true})
	assert.NoError(v.t, err)
	v.delete(v.Catalog, v.finish(session, "Mistake"))
	_, err = v.db.Propose(t.Context(), counted{Clash: true})
	assert.NoError(v.t, err)
	v.reconnect()
	v.wantMedia("committed", v.majority, "deleted", session)
}

func TestNarrowerAudienceWins(t *testing.T) {
	const public, unlisted, internal, private = catalog.Public, catalog.Unlisted, catalog.Internal, catalog.Private
	const password = catalog.PasswordProtected
	for _, c := range []struct{ board, server, want catalog.Privacy }{
		{board: private, server: public, want: private},
		{board: private, server: unlisted, want: private},
		{board: unlisted, server: private, want: private},
		{board: password, server: unlisted, want: password},
		{board: password, server: internal, want: private},
		{board: password, server: password, want: private}, // with different passwords
	} {
		t.Run(privacyNames[c.board]+" against "+privacyNames[c.server], func(t *testing.T) {
			v := newEvent(t, true)
			v.edit(v.Catalog, v.stream.UUID, catalog.VideoChange{Privacy: &c.board, PasswordHashes: &[]string{"board"}})
			session := v.beginOn(v.Catalog)
			v.finish(session, "Talk")
			v.edit(v.majority, v.stream.UUID, catalog.VideoChange{Privacy: &c.server, PasswordHashes: &[]string{"server"}})
			assert.NoError(v.t, v.updateUser(catalog.UserChange{PasswordHash: new("new")}))
			v.reconnectWith(privacyNames[c.want]+" 10", session)
			if got, err := v.majority.Video(t.Context(), v.stream.UUID); got.Privacy != c.want {
				t.Errorf("the stream's privacy is %v (%v), want %v", got.Privacy, err, c.want)
			}
		})
	}
}

func TestPrivateBroadcastStaysPrivate(t *testing.T) {
	v := newEvent(t, true)
	assert.NoError(v.t, v.setPrivacy(v.majority, catalog.Private))
	ended := v.beginOn(v.Catalog)
	v.finish(ended, "Sound check")
	running := v.beginOn(v.Catalog)
	v.queue.setRunning([]string{running})
	assert.NoError(v.t, v.setPrivacy(v.majority, catalog.Public))
	v.reconnectWith("private 10, awaited", ended, running)
	replay, err := v.majority.RecoverRecording(t.Context(), catalog.FoundRecording{Recording: catalog.Recording{Session: running, Duration: time.Minute}})
	if err != nil || replay.Privacy != catalog.Private {
		t.Errorf("the running part becomes %+v, %v", replay, err)
	}
}

// Withholding the replay does not keep viewers from rewinding.
func TestPrivateBroadcastCannotBeRewound(t *testing.T) {
	for _, permanent := range []bool{false, true} {
		v := newEvent(t, permanent)
		assert.NoError(v.t, v.setPrivacy(v.majority, catalog.Private))
		_, err := v.majority.UpdateLive(t.Context(), v.stream.UUID, catalog.LiveChange{ReplayPrivacy: new(catalog.Private)})
		assert.NoError(v.t, err)
		running := v.beginOn(v.Catalog)
		v.queue.setRunning([]string{running})
		assert.NoError(v.t, v.setPrivacy(v.majority, catalog.Public))
		v.reconnect()
		stream, err := v.majority.Video(t.Context(), v.stream.UUID)
		assert.NoError(v.t, err)
		if v.describeMedia(v.majority, running) == "open" && stream.Privacy != catalog.Private {
			t.Errorf("permanent %v: the private session is running in a public stream", permanent)
		}
	}
}

// The server has turned a one-time stream into the replay of its first part, and a user changes that.
func TestFirstPartOfOneTimeStream(t *testing.T) {
	for name, c := range map[string]struct {
		server func(*venue)
		want   string
	}{
		"restricted": {func(v *venue) { assert.NoError(v.t, v.setPrivacy(v.majority, catalog.Private)) }, "private 10, unknown, deleted"},
		"deleted":    {func(v *venue) { v.delete(v.majority, v.stream.UUID) }, "deleted, unknown, deleted"},
	} {
		t.Run(name, func(t *testing.T) {
			v := newEvent(t, false)
			first := v.beginOn(v.majority)
			_, second := v.rollOver(first, "First")
			_, mistake := v.rollOver(second, "Second")
			v.delete(v.Catalog, v.finish(mistake, ""))
			v.giveUp(first, time.Minute)
			c.server(v)
			v.reconnectWith(c.want, first, second, mistake) // unknown media is recovered as private
		})
	}
}

// A replay that the server has never seen can be published on the board, unless the server disagrees.
func TestPublishingWithoutServer(t *testing.T) {
	for want, restricted := range map[string]bool{"public 10": false, "private 10": true} {
		v := newEvent(t, true)
		session := v.beginOn(v.Catalog)
		replay := v.finish(session, "Talk")
		v.edit(v.Catalog, replay, catalog.VideoChange{Privacy: new(catalog.Private)})
		v.edit(v.Catalog, replay, catalog.VideoChange{Privacy: new(catalog.Public)})
		if restricted {
			assert.NoError(v.t, v.setPrivacy(v.majority, catalog.Private))
		}
		v.reconnectWith(want, session)
	}
}

// The line returns long after the 24 hours in which a stream can continue.
func TestContinueAfterEnd(t *testing.T) {
	for _, givesUp := range []bool{false, true} {
		v := newEvent(t, false)
		first := v.beginOn(v.majority)
		v.finish(first, "")
		_, err := v.Reopen(v.asUser(), v.stream.UUID)
		assert.NoError(v.t, err)
		second := v.beginOn(v.Catalog)
		v.finish(second, "")
		if givesUp {
			v.giveUp(first, time.Minute)
		}
		v.db.Advance(72 * time.Hour)
		v.reconnectWith("public 10, public 10", first, second)
		if replay, err := v.majority.VideoOfRecording(t.Context(), second); replay.UUID != v.stream.UUID {
			t.Errorf("the stream's link has moved to %s: %v", replay.UUID, err)
		}
	}
}

func TestDatesFollowCorrectedClock(t *testing.T) {
	v := newEvent(t, true)
	session := v.beginOn(v.Catalog)
	before, err := v.Session(t.Context(), session)
	assert.NoError(v.t, err)
	v.db.Advance(72 * time.Hour)
	v.reconnect()
	after, err := v.majority.Session(t.Context(), session)
	if moved := after.Start.Sub(before.Start); err != nil || moved.Round(time.Hour) != 72*time.Hour {
		t.Errorf("the start has moved by %v, want 72 h: %v", moved, err)
	}
}

// Older nodes know no limits, so a restriction or a broadcast must wait for them.
func TestQueueDuringUpgrade(t *testing.T) {
	reg := state.NewRegistry()
	registerEvent(reg)
	versions := reg.Versions()
	versions.Commands = eventCommandSet - 1
	v := newEventOn(t, fsmtest.NewAt(t, registerEvent, versions), true)
	_, beginErr := v.BeginSession(t.Context(), catalog.NewSession{Video: v.stream.UUID, At: v.db.Now()})
	_, deleteErr := v.DeleteVideo(v.asUser(), v.stream.UUID)
	for _, err := range []error{beginErr, deleteErr, v.setPrivacy(v.Catalog, catalog.Private)} {
		if !errors.Is(err, state.ErrNoQuorum) || v.Pending() {
			t.Errorf("got %v, pending %v", err, v.Pending())
		}
	}
	v.set(v.local(), "restream", 1)
	v.reconnect()
	v.wantSettings("committed", v.remote(), "restream=1")
}

func TestMediaWaitsForQueue(t *testing.T) {
	v := newEvent(t, true)
	var served []string
	serve := v.queue.Gated(func(node string, c net.Conn) {
		stream, err := v.majority.Video(context.Background(), v.stream.UUID)
		assert.NoError(v.t, err)
		served = append(served, node+" "+privacyNames[stream.Privacy])
		if len(served) == 1 {
			assert.NoError(v.t, v.setPrivacy(v.Catalog, catalog.Private))
			if _, err := c.Write(nil); !errors.Is(err, io.ErrClosedPipe) {
				t.Errorf("a restriction has left the connection open: %v", err)
			}
		}
	})
	request := func(node string) {
		c, _ := net.Pipe()
		assert.NoError(v.t, c.SetDeadline(time.Now()))
		serve(node, c)
	}
	request("server")
	request("server")
	request("hall")
	open := v.queue.GatedOpen(func(context.Context, string, string) (net.Conn, error) { return nil, nil })
	if _, err := open(t.Context(), "server", "replica"); !errors.Is(err, state.ErrNoQuorum) {
		t.Errorf("connecting to the server: %v", err)
	}
	v.quorum = true
	request("server")
	if want := []string{"server public", "hall public", "server private"}; !slices.Equal(served, want) {
		t.Errorf("served %q, want %q", served, want)
	}
}
