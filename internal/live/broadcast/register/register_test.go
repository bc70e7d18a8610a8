package register

import (
	"errors"
	"testing"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/testkit/assert"
)

var at = time.Date(2030, 5, 1, 20, 0, 0, 0, time.UTC)

// fixture is a register over a catalog with one user.
type fixture struct {
	*testing.T
	*Register
	cat     *catalog.Catalog
	user    catalog.User
	channel int64
}

// noRecordings implements Recordings.
type noRecordings struct{}

func (noRecordings) Wake() {}

func newFixture(t *testing.T) *fixture {
	s := fsmtest.New(t, catalog.Register)
	h := &fixture{T: t, cat: catalog.New(s, s)}
	h.Register = New(h.cat, noRecordings{}, Options{})
	var err error
	h.user, err = h.cat.CreateUser(t.Context(), catalog.NewUser{Name: "alice", PasswordHash: "-", Role: catalog.RegularUser, Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited})
	assert.NoError(t, err)
	channels, _, err := h.cat.Channels(t.Context(), catalog.ChannelFilter{Account: "alice", Count: 1})
	if err != nil || len(channels) != 1 {
		t.Fatal(channels, err)
	}
	h.channel = channels[0].ID
	return h
}

func (h *fixture) live(n catalog.NewLive) catalog.Video {
	h.Helper()
	n.ChannelID, n.Name, n.Privacy = h.channel, "An evening", catalog.Public
	v, err := h.cat.CreateLive(h.Context(), n)
	assert.NoError(h, err)
	return v
}

func (h *fixture) set(change func(*catalog.Settings)) {
	h.Helper()
	s, err := h.cat.Settings(h.Context())
	assert.NoError(h, err)
	change(&s)
	assert.NoError(h, h.cat.UpdateSettings(h.Context(), s))
}

func (h *fixture) key(v catalog.Video) broadcast.Live {
	h.Helper()
	l, err := h.ByKey(h.Context(), v.Live.Key)
	assert.NoError(h, err)
	return l
}

func (h *fixture) begin(l broadcast.Live) broadcast.OpenBroadcast {
	h.Helper()
	o, err := h.Begin(h.Context(), &l, uuid.NewString(), at)
	assert.NoError(h, err)
	return o
}

func reason(err error) string {
	if r, ok := errors.AsType[*broadcast.Refusal](err); ok {
		return r.Reason
	}
	return ""
}

func TestStreamSettings(t *testing.T) {
	h := newFixture(t)
	h.set(func(s *catalog.Settings) {
		s.Live.MaxDuration, s.Live.MaxBitRate, s.Replays.DVR = time.Hour, 6_000_000, 20*time.Minute
	})
	v := h.live(catalog.NewLive{SaveReplay: true, Takeover: catalog.NewestWins})
	l := h.key(v)
	want := broadcast.Live{
		ID: v.LiveID(), Name: "An evening", Owner: h.user.ID, NewestWins: true, Record: true, ReplayPrivacy: int(catalog.Public),
		Limits: broadcast.Limits{Duration: time.Hour, BitRate: 6_000_000},
	}
	if l != want {
		t.Errorf("got %+v, want %+v", l, want)
	}
	if l := h.key(h.live(catalog.NewLive{})); !l.Record || l.Keep != 20*time.Minute {
		t.Errorf("without a replay: %+v", l)
	}
	h.set(func(s *catalog.Settings) { s.Replays.DVR = 0 })
	if l := h.key(h.live(catalog.NewLive{})); l.Record {
		t.Errorf("with nothing to keep: %+v", l)
	}
	h.set(func(s *catalog.Settings) { s.Replays.Allowed = false })
	if l := h.key(v); l.Record {
		t.Errorf("without replays: %+v", l)
	}
}

func TestRefusedKeys(t *testing.T) {
	h := newFixture(t)
	if _, err := h.ByKey(t.Context(), "nobody's"); !errors.Is(err, broadcast.ErrUnknownKey) {
		t.Errorf("an unknown key: %v", err)
	}
	v := h.live(catalog.NewLive{SaveReplay: true})
	o := h.begin(h.key(v))
	assert.NoError(t, h.End(t.Context(), o.Session, broadcast.Outcome{At: at.Add(time.Minute)}))
	if _, err := h.ByKey(t.Context(), v.Live.Key); reason(err) != "ended" && !errors.Is(err, broadcast.ErrUnknownKey) {
		t.Errorf("ended stream: %v", err)
	}
	other := h.live(catalog.NewLive{})
	h.set(func(s *catalog.Settings) { s.Live.Enabled = false })
	if _, err := h.ByKey(t.Context(), other.Live.Key); reason(err) != "disabled" {
		t.Errorf("live streaming disabled: %v", err)
	}
	h.set(func(s *catalog.Settings) { s.Live.Enabled = true })
	blocked := true
	_, err := h.cat.UpdateUser(t.Context(), h.user.ID, catalog.UserChange{Blocked: &blocked})
	assert.NoError(t, err)
	if _, err := h.ByKey(t.Context(), other.Live.Key); reason(err) != "blocked" {
		t.Errorf("a blocked owner: %v", err)
	}
}

func TestStreamLimit(t *testing.T) {
	h := newFixture(t)
	h.set(func(s *catalog.Settings) { s.Live.MaxLives = 1 })
	first := h.begin(h.key(h.live(catalog.NewLive{})))
	second := h.key(h.live(catalog.NewLive{}))
	if _, err := h.Begin(t.Context(), &second, uuid.NewString(), at); reason(err) != "limit_lives" {
		t.Errorf("one too many: %v", err)
	}
	free := second
	free.Free = true
	o := h.begin(free)
	for _, session := range []string{o.Session, first.Session} {
		assert.NoError(t, h.End(t.Context(), session, broadcast.Outcome{At: at}))
	}
	h.begin(h.key(h.live(catalog.NewLive{})))
}

func TestBroadcast(t *testing.T) {
	h := newFixture(t)
	v := h.live(catalog.NewLive{SaveReplay: true, Permanent: true})
	l := h.key(v)
	o := h.begin(l)
	if again := h.begin(l); again.Session != o.Session || !again.Start.Equal(o.Start) {
		t.Errorf("second Begin = %+v after %+v", again, o)
	}
	left, err := h.ListOpen(t.Context())
	if err != nil || len(left) != 1 || left[0].Session != o.Session || left[0].Live != l {
		t.Fatalf("left open: %+v, %v", left, err)
	}
	end := broadcast.Outcome{At: at.Add(time.Minute), Recorded: &broadcast.Recorded{
		Duration: time.Minute, Bytes: 1000, Width: 640, Height: 360, FrameRate: 25, Video: true, Audio: true, Lost: 3 * time.Second,
	}}
	for range 2 { // the answer to the first may have been lost
		assert.NoError(t, h.End(t.Context(), o.Session, end))
	}
	if again, err := h.Begin(t.Context(), &l, o.Session, at); err != nil || again.Session != o.Session || !again.Ended || o.Ended {
		t.Errorf("begun again after its end: %+v, %v", again, err)
	}
	s, err := h.cat.Session(t.Context(), o.Session)
	if err != nil || s.Replay == "" || s.Replay == v.UUID || s.Error == "" {
		t.Fatalf("session: %+v, %v", s, err)
	}
	replay, err := h.cat.Video(t.Context(), s.Replay)
	if err != nil || len(replay.Recordings) != 1 || replay.Recordings[0].Session != o.Session || replay.Duration != time.Minute {
		t.Errorf("replay: %+v, %v", replay, err)
	}
	if left, err := h.ListOpen(t.Context()); err != nil || len(left) != 0 {
		t.Errorf("left open: %+v, %v", left, err)
	}
}

func TestReplaysDisabled(t *testing.T) {
	h := newFixture(t)
	promised := h.begin(h.key(h.live(catalog.NewLive{SaveReplay: true, Permanent: true})))
	h.set(func(s *catalog.Settings) { s.Replays.Allowed = false })
	late := h.begin(h.key(h.live(catalog.NewLive{SaveReplay: true, Permanent: true})))
	if late.Live.Keep == 0 {
		t.Errorf("everything is kept of a broadcast without a replay: %+v", late.Live)
	}
	left, err := h.ListOpen(t.Context())
	if err != nil || len(left) != 2 {
		t.Fatal(left, err)
	}
	for _, o := range left {
		if wanted := o.Session == promised.Session; (o.Live.Keep == 0) != wanted {
			t.Errorf("promised %v: %+v", wanted, o.Live)
		}
	}
	for _, o := range left {
		err := h.End(t.Context(), o.Session, broadcast.Outcome{At: at, Recorded: &broadcast.Recorded{Duration: time.Minute, Bytes: 1, Video: true}})
		assert.NoError(t, err)
		s, err := h.cat.Session(t.Context(), o.Session)
		if err != nil || (s.Replay != "") != (o.Session == promised.Session) {
			t.Errorf("session: %+v, %v", s, err)
		}
	}
}

func TestRecordingsThatNobodyNeeds(t *testing.T) {
	h := newFixture(t)
	unwanted := h.begin(h.key(h.live(catalog.NewLive{Permanent: true})))
	empty := h.begin(h.key(h.live(catalog.NewLive{SaveReplay: true})))
	unknown := uuid.NewString() // of a stream that was deleted
	recorded := &broadcast.Recorded{Duration: time.Minute, Bytes: 1000, Video: true}
	unread := h.begin(h.key(h.live(catalog.NewLive{SaveReplay: true})))
	assert.NoError(t, h.End(t.Context(), unread.Session, broadcast.Outcome{At: at.Add(time.Minute), Error: "the card has stumbled"}))
	for _, o := range []struct {
		session  string
		recorded *broadcast.Recorded
	}{{unwanted.Session, recorded}, {empty.Session, nil}, {unknown, recorded}} {
		assert.NoError(t, h.End(t.Context(), o.session, broadcast.Outcome{At: at.Add(time.Minute), Recorded: o.recorded}))
	}
	for session, want := range map[string]catalog.RecordingState{
		unwanted.Session: catalog.RecordingDiscarded,
		empty.Session:    catalog.RecordingAwaited,
		unknown:          catalog.RecordingUnknown, // so it becomes a private video
	} {
		if got, err := h.cat.RecordingStatus(t.Context(), session); err != nil || got.State != want {
			t.Errorf("state of recording = %v, %v; want %v", got.State, err, want)
		}
	}
}

func TestUntrackedSessionIsNoMergeTarget(t *testing.T) {
	h, ctx := newFixture(t), t.Context()
	l := h.key(h.live(catalog.NewLive{SaveReplay: true}))
	found := catalog.FoundRecording{Recording: catalog.Recording{Session: h.begin(l).Session, Duration: time.Minute}}
	assert.NoError(t, h.cat.EndPromotedSessions(ctx, time.Now(), nil))
	if v, err := h.cat.RecoverRecording(ctx, found); v == nil {
		t.Fatalf("RecoverRecording = nil, %v", err)
	}
	if got, err := h.FindOverlapping(ctx, &l, at, at.Add(time.Hour)); got != "" || err != nil {
		t.Errorf("FindOverlapping = %q, %v; want no session", got, err)
	}
}
