package talks_test

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/library"
	"shoal/internal/event/talks"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/broadcast/register"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// TestEventDays runs event days through the real catalog, program, library and register. It stands in
// only for the media path, with a ledger of who was on stage in each segment.
//
//shoal:test norace
func TestEventDays(t *testing.T) {
	seed, days := testenv.Seed(t, 1), testenv.Scale(30, 1000)
	failures := map[promise]int{}
	var careful, refusals, reviews int
	for n := range days {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			v := newVenue(t, newEventDay(rand.New(rand.NewPCG(seed, uint64(n)))))
			v.run()
			for _, p := range slices.Sorted(maps.Keys(v.broken)) {
				failures[p]++
				t.Errorf("%s: %s\n%v", p, v.broken[p], v.day)
			}
			if v.day.isCareful {
				careful, refusals, reviews = careful+1, refusals+v.refusals(), reviews+len(v.heldTalks())
			}
		})
	}
	t.Logf("%d days; failed days: %v; %d careful crews had %d reviews for %d refusals", days, failures, careful, reviews, refusals)
}

type promise string

const (
	noLeak     promise = "a refusal was published"
	noLoss     promise = "a talk was lost"
	noNuisance promise = "a careful crew was disturbed"
)

const segmentLength = 2 * time.Second

// segment is an entry of the ledger.
type segment struct {
	number    uint64
	speaker   talks.Talk
	session   string
	isWritten bool
	// isExcused reports that the crew had started a refused talk, and that the room showed it as current.
	isExcused bool
}

// stallingCatalog fails its lookups while the node is stalled, as their deadlines pass.
type stallingCatalog struct {
	*catalog.Catalog
	isStalled bool
	stalls    uint64
}

// Index changes with each stall, as it does when the node catches up with the cluster.
func (c *stallingCatalog) Index() uint64 { return c.Catalog.Index() + c.stalls }

func (c *stallingCatalog) Video(ctx context.Context, ref string) (catalog.Video, error) {
	if c.isStalled {
		return catalog.Video{}, context.DeadlineExceeded
	}
	return c.Catalog.Video(ctx, ref)
}

// venue is a room and its node on one eventDay.
type venue struct {
	t         *testing.T
	day       *eventDay
	db        *fsmtest.State
	catalog   *stallingCatalog
	talks     *talks.Store
	library   *library.Library
	rollovers *register.Rollovers
	stream    catalog.Video

	now       time.Time
	session   string // "" while the stream is off the air
	fault     action // the last one
	cut       *broadcast.Cut
	current   talks.Talk // as the room shows it
	startedAt time.Time
	refusedAt time.Time // when a refused talk was last current
	ledger    []segment
	broken    map[promise]string
}

type noRecordings struct{}

func (noRecordings) Wake() {}

func newVenue(t *testing.T, day *eventDay) *venue {
	db := fsmtest.New(t, func(reg *state.Registry) {
		for _, add := range []func(*state.Registry){
			catalog.Register, catalog.RegisterWithheld, talks.Register, catalog.RegisterOutcomes, talks.RegisterEndings,
			talks.RegisterDetails, talks.RegisterRefusals, talks.RegisterParts, registerReviews,
		} {
			add(reg)
		}
	})
	ctx, c := t.Context(), catalog.New(db, db)
	v := &venue{t: t, day: day, db: db, now: doorsOpen, broken: map[promise]string{}}
	v.catalog, v.talks = &stallingCatalog{Catalog: c}, talks.New(db, db)
	db.SetNow(v.now)
	_, err := c.CreateUser(ctx, catalog.NewUser{
		Name: "ada", PasswordHash: "-", Role: catalog.RegularUser, Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited,
	})
	assert.NoError(t, err)
	channel, err := c.Channel(ctx, "ada_channel")
	assert.NoError(t, err)
	v.stream, err = c.CreateLive(ctx, catalog.NewLive{
		ChannelID: channel.ID, Name: "Hall", Privacy: catalog.Public, Permanent: true, SaveReplay: true,
	})
	assert.NoError(t, err)
	assert.NoError(t, v.talks.Save(ctx, v.stream.ID, 0, day.program))
	r := register.New(c, noRecordings{}, register.Options{Talks: v.talks, LengthFrom: v.lengthFrom})
	v.rollovers = &register.Rollovers{Register: r, Catalog: c, OnReplay: func(string) {}}
	v.boot()
	return v
}

func (v *venue) boot() { v.library = library.New(v.catalog, nil, slog.New(slog.DiscardHandler)) }

func (v *venue) number() uint64 { return uint64(v.now.Sub(doorsOpen)/segmentLength) + 1 }

func (v *venue) fail(p promise, format string, args ...any) {
	if v.broken[p] == "" {
		v.broken[p] = v.now.Format("15:04:05 ") + fmt.Sprintf(format, args...)
	}
}

func (v *venue) run() {
	for actions := v.day.actions; v.now.Before(v.day.end); v.now = v.now.Add(segmentLength) {
		v.db.SetNow(v.now)
		isFaulty := v.now.Before(v.fault.at.Add(v.fault.length))
		v.catalog.isStalled = isFaulty && v.fault.kind == stall
		if isFaulty && !v.catalog.isStalled {
			continue // the node is off, so it receives neither media nor presses
		}
		if v.session == "" {
			v.goLive()
		}
		if v.cut != nil && v.cut.Segment <= v.number() && !isFaulty {
			v.rollOver()
		}
		isFlagged := v.library.InUnrecordedTalk(v.stream.LiveID())
		for ; len(actions) > 0 && !isFaulty && actions[0].at.Before(v.now.Add(segmentLength)); actions = actions[1:] {
			isFaulty = v.act(actions[0])
			isFlagged = isFlagged || !isFaulty && v.library.InUnrecordedTalk(v.stream.LiveID())
		}
		if v.session != "" {
			v.receive(isFlagged)
		}
	}
	v.catalog.isStalled = false
	if v.session != "" {
		v.endBroadcast(broadcast.ReasonEndedByUser)
	}
	v.checkPublic()
	v.checkRecoverable()
	if held := v.heldTalks(); v.day.isCareful && len(held) > 2*v.refusals() {
		v.fail(noNuisance, "%v wait for a review", held)
	}
}

func (v *venue) receive(isFlagged bool) {
	if isRefusal(v.current) {
		v.refusedAt = v.now
		if v.day.isCareful && raisesAlarm(&v.current, v.startedAt, v.now) {
			v.fail(noNuisance, "alarm during %s", v.current.ID)
		}
	}
	v.ledger = append(v.ledger, segment{
		number:    v.number(),
		speaker:   v.day.onStage(v.now),
		session:   v.session,
		isWritten: !isFlagged,
		isExcused: v.now.Sub(v.refusedAt) <= 2*segmentLength, // its last words are left out too
	})
}

// act performs an action, and reports whether it was a fault.
func (v *venue) act(a action) (isFault bool) {
	ctx := v.t.Context()
	switch a.kind {
	case stall, restart, outage:
		v.fault = a
		v.fault.at = v.now
		v.catalog.stalls++
		if a.kind == outage {
			v.endBroadcast(broadcast.ReasonLost)
		}
		if a.kind != stall {
			v.boot()
		}
		return true
	case editProgram:
		p := v.program()
		if p.Now != nil && !slices.ContainsFunc(a.program, func(t talks.Talk) bool { return t.ID == p.Now.ID }) {
			v.press(talks.Talk{}) // the current talk cannot be removed
		}
		assert.NoError(v.t, v.talks.Save(ctx, v.stream.ID, p.Revision, a.program))
		v.screen()
	default:
		v.checkRewind()
		if talk, ok := v.chosenTalk(a); ok {
			v.press(talk)
		}
	}
	return false
}

func (v *venue) program() talks.Program {
	p, err := v.talks.Get(v.t.Context(), v.stream.ID)
	assert.NoError(v.t, err)
	return p
}

func (v *venue) chosenTalk(a action) (talks.Talk, bool) {
	p := v.program()
	if a.kind == pressFinish {
		return talks.Talk{}, true
	}
	if a.kind == pressNext && p.Next != nil {
		a.talk = p.Next.ID
	}
	i := slices.IndexFunc(p.Talks, func(t talks.Talk) bool { return t.ID == a.talk })
	if i < 0 {
		return talks.Talk{}, false
	}
	isInTalk := p.Now != nil && !isCoffee(*p.Now)
	if a.kind == pressNext && !isInTalk && isCoffee(p.Talks[i]) && i+1 < len(p.Talks) {
		i++ // between talks, the button offers no break
	}
	return p.Talks[i], true
}

func (v *venue) press(talk talks.Talk) {
	at := talks.Position{Session: v.session, Current: v.number(), Next: v.number() + 1}
	assert.NoError(v.t, v.talks.Start(v.t.Context(), &v.stream, talk, at))
	v.refresh()
}

// refresh reads what the node and the room's pages read after a change.
func (v *venue) refresh() {
	v.screen()
	if isRefusal(v.current) {
		v.refusedAt = v.now
	}
	var current talks.Talk
	if p := v.program(); p.Now != nil {
		current = *p.Now
	}
	if current.ID != v.current.ID {
		v.startedAt = v.now
	}
	v.current = current
	var err error
	v.cut, err = v.rollovers.PendingCut(v.t.Context(), v.session)
	assert.NoError(v.t, err)
}

func (v *venue) goLive() {
	s, err := v.catalog.BeginSession(v.t.Context(), catalog.NewSession{
		UUID: uuid.NewString(), Video: v.stream.UUID, At: v.now, MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited,
	})
	assert.NoError(v.t, err)
	v.session = s.UUID
	v.refresh()
}

func (v *venue) lengthFrom(session string, first uint64) (length time.Duration, err error) {
	for _, s := range v.ledger {
		if s.session == session && s.number >= first && s.isWritten {
			length += segmentLength
		}
	}
	return length, nil
}

func (v *venue) recorded() broadcast.Recorded {
	length, _ := v.lengthFrom(v.session, 0)
	return broadcast.Recorded{Duration: length, Bytes: int64(length.Seconds()), Video: true}
}

func (v *venue) rollOver() {
	split := &broadcast.Split{Session: v.session, Segment: v.number(), At: v.now, Recorded: v.recorded()}
	next, err := v.rollovers.RollOver(v.t.Context(), &broadcast.Live{ID: v.stream.LiveID()}, split)
	assert.NoError(v.t, err)
	v.session = next.Session
	v.afterReplay()
}

func (v *venue) endBroadcast(reason broadcast.EndReason) {
	outcome := broadcast.Outcome{At: v.now, Recorded: new(v.recorded()), Reason: reason}
	assert.NoError(v.t, v.rollovers.Register.End(v.t.Context(), v.session, outcome))
	v.session = ""
	v.afterReplay()
}

// afterReplay checks a new replay at once, unless the program is wrong. Only a later press can then show
// that it was next to a refused talk.
func (v *venue) afterReplay() {
	if !v.day.hasSurprise {
		v.checkPublic()
	}
	v.refresh()
}

type replay struct {
	talk    string
	privacy catalog.Privacy
}

// replays returns the replay of each session that has one.
func (v *venue) replays() map[string]replay {
	ctx, all := v.t.Context(), map[string]replay{}
	assert.NoError(v.t, v.db.Read(ctx, func(q state.Querier) error {
		return state.Each(ctx, q, "replays", func(row state.Row) error {
			var session string
			var r replay
			err := row.Scan(&session, &r.talk, &r.privacy)
			all[session] = r
			return err
		}, `SELECT s.uuid, coalesce(m.talk, ''), v.privacy FROM session s JOIN video v ON v.uuid = s.replay
			JOIN talk_session t ON t.session = s.uuid LEFT JOIN talk_mark m ON m.video_id = s.video_id AND m.number = t.mark`)
	}))
	return all
}

func (v *venue) checkPublic() {
	replays := v.replays()
	for _, s := range v.ledger {
		if s.isWritten && isRefusal(s.speaker) && replays[s.session].privacy == catalog.Public {
			v.fail(noLeak, "%s is in the public replay of %s", s.speaker.ID, replays[s.session].talk)
		}
	}
}

// checkRewind checks the running session before a press, when it has the most that it should not.
func (v *venue) checkRewind() {
	i := slices.IndexFunc(v.ledger, func(s segment) bool { return s.session == v.session && s.isWritten && isRefusal(s.speaker) })
	if i < 0 || v.day.hasSurprise {
		return
	}
	v.screen()
	if _, first := v.library.FirstSegment(v.stream.LiveID()); first <= v.ledger[i].number {
		v.fail(noLeak, "guests can rewind to %s", v.ledger[i].speaker.ID)
	}
}

func (v *venue) checkRecoverable() {
	replays := v.replays()
	for _, s := range v.ledger {
		_, hasReplay := replays[s.session]
		if s.speaker.ID != "" && !isRefusal(s.speaker) && !s.isExcused && !(s.isWritten && hasReplay) {
			v.fail(noLoss, "%s is missing at %s", s.speaker.ID, doorsOpen.Add(time.Duration(s.number-1)*segmentLength).Format("15:04:05"))
		}
	}
}

func (v *venue) refusals() (n int) {
	for _, t := range v.day.program {
		if isRefusal(t) {
			n++
		}
	}
	return n
}

// heldTalks lists the talks that allow a recording, and have a private replay.
func (v *venue) heldTalks() (ids []string) {
	for _, r := range v.replays() {
		isAllowed := slices.ContainsFunc(v.day.program, func(t talks.Talk) bool { return t.ID == r.talk && !t.DoNotRecord })
		if isAllowed && r.privacy != catalog.Public {
			ids = append(ids, r.talk)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
