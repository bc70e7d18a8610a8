package catalog

import (
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

// titleSite has one permanent stream, "Service".
type titleSite struct {
	*Catalog
	t      *testing.T
	db     *fsmtest.State
	stream Video
}

func newTitleSite(t *testing.T, db *fsmtest.State) *titleSite {
	s := &titleSite{Catalog: New(db, db), t: t, db: db}
	_, err := s.CreateUser(t.Context(), NewUser{Name: "ada", PasswordHash: "-", Role: RegularUser, Quota: Unlimited, DailyQuota: Unlimited})
	assert.NoError(t, err)
	s.stream, err = s.CreateLive(t.Context(), NewLive{ChannelID: 1, Name: "Service", Privacy: Public, SaveReplay: true, Permanent: true})
	assert.NoError(t, err)
	return s
}

// record returns the replay of a new session. An empty title is the default.
func (s *titleSite) record(start time.Time, title string) (replay *Video, session string) {
	begun, err := s.BeginSession(s.t.Context(), NewSession{Video: s.stream.UUID, At: start, MaxLives: Unlimited, MaxUser: Unlimited})
	assert.NoError(s.t, err)
	recording := &Recording{Duration: time.Minute, Bytes: 1, HasAudio: true}
	end := EndSession{UUID: begun.UUID, At: start.Add(time.Minute), ReplayName: title, Recording: recording}
	replay, err = s.EndSession(s.t.Context(), end)
	assert.NoError(s.t, err)
	return replay, begun.UUID
}

// parts describes the result of DatedTitle.
func (s *titleSite) parts(uuid string) string {
	v, err := s.Video(s.t.Context(), uuid)
	assert.NoError(s.t, err)
	parts, err := s.DatedTitle(s.t.Context(), uuid, v.Name)
	assert.NoError(s.t, err)
	switch {
	case parts == nil:
		return "typed"
	case parts.Start.IsZero():
		return parts.Name
	}
	return parts.Name + parts.Start.Format(" at 15:04")
}

func registerWithTitles(reg *state.Registry) {
	Register(reg)
	RegisterGeneratedTitles(reg)
}

var serviceStart = time.Date(2027, 1, 4, 13, 39, 20, 0, time.UTC)

func TestDatedTitle(t *testing.T) {
	s := newTitleSite(t, fsmtest.New(t, registerWithTitles))
	for name, tt := range map[string]struct {
		start         time.Time
		title, edited string
		want          string
	}{
		"default":          {start: serviceStart, want: "Service at 13:39"},
		"local time":       {start: serviceStart, title: "Service - 2027-01-04 14:39", want: "Service at 13:39"},
		"no clock":         {start: time.Unix(600, 0), want: "Service"},
		"saved unchanged":  {start: serviceStart, edited: "Service - 2027-01-04 13:39 UTC", want: "Service at 13:39"},
		"other words":      {start: serviceStart, edited: "Easter - 2027-01-04 13:39 UTC", want: "typed"},
		"other time":       {start: serviceStart, edited: "Service - 2027-01-04 13:00 UTC", want: "typed"},
		"date added later": {start: serviceStart, title: "Easter", edited: "Service - 2027-01-04 14:39", want: "typed"},
	} {
		replay, _ := s.record(tt.start, tt.title)
		if tt.edited != "" {
			_, err := s.UpdateVideo(t.Context(), replay.UUID, VideoChange{Name: &tt.edited})
			assert.NoError(t, err)
		}
		if got := s.parts(replay.UUID); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestGeneratedTitlesAfterUpgrade(t *testing.T) {
	earlier := state.NewRegistry()
	Register(earlier)
	s := newTitleSite(t, fsmtest.NewAt(t, registerWithTitles, earlier.Versions()))
	utc, _ := s.record(serviceStart, "")
	local, _ := s.record(serviceStart, "Service - 2027-01-04 14:39")
	typed, session := s.record(serviceStart, "The flood - 1953-02-01 03:00")
	expectNumbered := func(want string) {
		t.Helper()
		got, err := s.NumberedTitle(t.Context(), &s.stream, session)
		assert.NoError(t, err)
		if got != want {
			t.Errorf("the numbered title is %q, want %q", got, want)
		}
	}
	expectNumbered("")

	for _, raise := range s.db.Machine().SchemaBehind() {
		_, err := s.db.Propose(t.Context(), raise)
		assert.NoError(t, err)
	}
	for replay, want := range map[*Video]string{utc: "Service at 13:39", local: "Service at 13:39", typed: "typed"} {
		if got := s.parts(replay.UUID); got != want {
			t.Errorf("%s: got %q, want %q", replay.Name, got, want)
		}
	}
	s.record(serviceStart, "")
	expectNumbered("Service - #3")
}
