package catalog

import (
	"slices"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

func registerOutcomes(reg *state.Registry) {
	Register(reg)
	RegisterAbandoned(reg)
	RegisterOutcomes(reg)
}

// outcomeFixture runs broadcasts of one permanent stream.
type outcomeFixture struct {
	*Catalog
	t      *testing.T
	db     *fsmtest.State
	stream string
}

var hourOfAudio = Recording{Duration: time.Hour, Bytes: 100, HasAudio: true}

func newOutcomeFixture(t *testing.T, db *fsmtest.State, quota int64) outcomeFixture {
	c := New(db, db)
	owner := makeUser(t, c, NewUser{Name: "alice", Quota: quota, DailyQuota: Unlimited})
	v := makeLive(t, c, NewLive{ChannelID: firstChannel(t, c, owner.Name).ID, Name: "Hall", Privacy: Public, SaveReplay: true, Permanent: true})
	return outcomeFixture{Catalog: c, t: t, db: db, stream: v.UUID}
}

func (f outcomeFixture) begin() string { return begin(f.t, f.Catalog, f.stream, f.db.Now()).UUID }

// end ends e.UUID, or a new session if that is empty, and returns the session.
func (f outcomeFixture) end(e EndSession) Session {
	f.t.Helper()
	if e.UUID == "" {
		e.UUID = f.begin()
	}
	e.At = f.db.Now()
	_, err := f.EndSession(f.t.Context(), e)
	assert.NoError(f.t, err)
	s, err := f.Session(f.t.Context(), e.UUID)
	assert.NoError(f.t, err)
	return s
}

func (f outcomeFixture) check(session string, want Outcome) {
	f.t.Helper()
	got, err := f.Outcome(f.t.Context(), session)
	if err != nil || got != want {
		f.t.Errorf("outcome = %+v, %v; want %+v", got, err, want)
	}
}

// checkFailed takes the sessions newest first.
func (f outcomeFixture) checkFailed(want ...string) {
	f.t.Helper()
	failed, err := f.FailedRecordings(f.t.Context(), time.Time{})
	isSession := func(s Session, uuid string) bool { return s.UUID == uuid }
	if err != nil || !slices.EqualFunc(failed, want, isSession) {
		f.t.Errorf("failed recordings = %+v, %v; want %v", failed, err, want)
	}
}

func TestOutcomes(t *testing.T) {
	outcomeScript(t, fsmtest.New(t, registerOutcomes))
	fsmtest.CorpusOf(t, "testdata/outcomes", *update, registerOutcomes, RegisterOutcomes, fsmtest.Script{Name: "outcomes-9", Run: outcomeScript})
}

// outcomeScript uses messages that would mislead a search for words.
func outcomeScript(t *testing.T, db *fsmtest.State) {
	f, ctx := newOutcomeFixture(t, db, 3*hourOfAudio.Bytes), t.Context()

	diskFault := Outcome{Reason: EndSourceLost, Fault: FaultDisk}
	unsaved := f.end(EndSession{Outcome: diskFault, Error: "The card failed."})
	f.check(unsaved.UUID, diskFault)

	rejection := Outcome{Reason: EndSourceLost, Fault: FaultEncoderRejected}
	rejected := f.end(EndSession{Outcome: rejection, Error: "This codec cannot be recorded.", Empty: true})
	f.check(rejected.UUID, rejection)

	rollover := Rollover{Session: f.begin(), Next: newUUID(), Segment: 1, At: db.Now(), Recording: hourOfAudio, Fault: FaultDisk, Error: "5s are missing."}
	replay, err := f.RollOver(ctx, rollover)
	assert.NoError(t, err)
	f.check(rollover.Session, Outcome{Reason: EndRollover, Fault: FaultDisk})
	f.check(rollover.Next, Outcome{})
	f.checkFailed(rollover.Session, unsaved.UUID)

	assert.NoError(t, f.DropRecording(ctx, replay.UUID, "This replay was too old."))
	f.check(rollover.Session, Outcome{Reason: EndRollover, Fault: FaultDeleted})
	f.checkFailed(unsaved.UUID)

	// The node's own report replaces the guess, once.
	unreachable := Outcome{Reason: EndNodeUnreachable}
	f.end(EndSession{UUID: rollover.Next, Outcome: unreachable, UnreachableNode: "board"})
	f.check(rollover.Next, unreachable)
	for _, reason := range []EndReason{EndByOrganizer, EndSourceLost} {
		f.end(EndSession{UUID: rollover.Next, Outcome: Outcome{Reason: reason}})
		f.check(rollover.Next, Outcome{Reason: EndByOrganizer})
	}

	restored := f.begin()
	assert.NoError(t, f.EndRestoredSessions(ctx))
	f.check(restored, Outcome{Reason: EndRestore, Fault: FaultUntracked})

	f.end(EndSession{Recording: &Recording{Duration: time.Hour, Bytes: 3 * hourOfAudio.Bytes, HasAudio: true}})
	overQuota := f.begin()
	f.check(overQuota, Outcome{Fault: FaultQuota})
	f.end(EndSession{UUID: overQuota, Outcome: Outcome{Reason: EndDurationLimit}})
	f.check(overQuota, Outcome{Reason: EndDurationLimit, Fault: FaultQuota})
	f.check("unknown", Outcome{})
}

func TestOutcomesOfReleasedCommands(t *testing.T) {
	reg := state.NewRegistry()
	registerOutcomes(reg)
	released := reg.Versions()
	released.Commands = state.CommandSet040
	delete(released.Schemas, "outcomes")
	db := fsmtest.NewAt(t, registerOutcomes, released)
	f := newOutcomeFixture(t, db, Unlimited)

	want := map[string]Outcome{}
	var failed []string
	for text, outcome := range map[string]Outcome{
		"":                   {},
		storedQuotaError:     {Fault: FaultQuota},
		recoveredReplayError: {Fault: FaultRecovered},
		restoredSessionError: {Reason: EndRestore, Fault: FaultUntracked},
		promotedSessionError: {Reason: EndPromotion, Fault: FaultUntracked},

		"The recording could not be finalized: input/output error":                        {Fault: FaultDisk},
		"5s of the broadcast could not be written to disk and is missing from the replay": {Fault: FaultDisk},
		"The video codec (VP8) is not supported. Set the encoder to H.264.":               {Fault: FaultEncoderRejected},
		"the replay was older than 24h0m0s":                                               {Fault: FaultDeleted},
		"replays exceeded this instance's storage limit":                                  {Fault: FaultDeleted},
		"the replays of this instance took more room than they may":                       {Fault: FaultDeleted},
		"the disk was nearly full":                                                        {Fault: FaultDeleted},
	} {
		session := f.end(EndSession{Error: text}).UUID
		want[session] = outcome
		if outcome.Fault == FaultDisk || outcome.Fault == FaultRecovered {
			failed = slices.Insert(failed, 0, session)
		}
	}
	rollover := Rollover{Session: f.begin(), Next: newUUID(), Segment: 1, At: db.Now(), Recording: hourOfAudio}
	_, err := f.RollOver(t.Context(), rollover)
	assert.NoError(t, err)
	checkAll := func() {
		for session, outcome := range want {
			f.check(session, outcome)
		}
		f.checkFailed(failed...)
	}
	checkAll()

	upgrade, _ := db.Machine().Upgrade("", reg.Versions())
	_, err = db.Propose(t.Context(), upgrade)
	assert.NoError(t, err)
	want[rollover.Session] = Outcome{Reason: EndRollover}
	checkAll()
}
