package talks

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/offline"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/testkit/assert"
)

func registerVenue(reg *state.Registry) {
	catalog.Register(reg)
	streamconfig.Register(reg)
	catalog.RegisterEvents(reg)
	catalog.RegisterWithheld(reg)
	offline.Register(reg)
	Register(reg)
	RegisterRefusals(reg)
	catalog.RegisterOutcomes(reg)
	offline.RegisterStaging(reg)
}

// board is a node that is cut off from db until it is online.
type board struct {
	*fsmtest.State
	t      *testing.T
	ctx    context.Context // names the user
	online bool

	store *offline.Store
	queue *offline.Queue
	talks *Store
}

func (b *board) Isolated() bool           { return !b.online }
func (b *board) Versions() state.Versions { return b.Machine().Versions() }

func (b *board) Consistent(context.Context) error { return nil }

func (b *board) Preview(c state.Command, f func(state.Querier, any, error) error) error {
	return b.Machine().Preview(c, b.Now(), f)
}

func (b *board) ReadPreview(latest func() state.Command, f func(state.Querier) error) error {
	return b.Machine().ReadPreview(latest, b.Now(), f)
}

func (b *board) RefreshPreviews(ctx context.Context, latest func() state.Command, onRefresh func()) {
	b.Machine().RefreshPreviews(ctx, latest, b.Now, onRefresh)
}

// venueRoom is a stream with a program.
type venueRoom struct {
	catalog.Video
	program []Talk
	session string
}

// newBoard returns a board that has just lost its line, and its rooms.
func newBoard(t *testing.T, rooms, talksPerRoom int) (*board, []*venueRoom) {
	return newBoardAt(t, state.CommandSet070, rooms, talksPerRoom)
}

func newBoardAt(t *testing.T, commandSet, rooms, talksPerRoom int) (*board, []*venueRoom) {
	return newBoardWith(t, registerVenue, commandSet, rooms, talksPerRoom)
}

func newBoardWith(t *testing.T, register func(*state.Registry), commandSet, rooms, talksPerRoom int) (*board, []*venueRoom) {
	reg := state.NewRegistry()
	register(reg)
	versions := reg.Versions()
	versions.Commands = commandSet
	b := &board{State: fsmtest.NewAt(t, register, versions), t: t, online: true}
	options := offline.Options{
		Node: b, Self: "board", Registry: reg, Enabled: func() bool { return true }, Peers: func() []string { return nil }, Screen: Screening,
	}
	b.store, b.queue = offline.OpenWithQueue(options, filepath.Join(t.TempDir(), "offline.json"), slog.New(slog.DiscardHandler))
	b.talks = New(b.queue, b.queue)
	user, err := b.store.CreateUser(t.Context(), catalog.NewUser{
		Name: "ada", PasswordHash: "x", Role: catalog.RegularUser, Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited,
	})
	assert.NoError(b.t, err)
	b.ctx = auth.WithUser(t.Context(), user.ID)
	channel, err := b.store.Channel(b.ctx, "ada_channel")
	assert.NoError(b.t, err)
	var all []*venueRoom
	for range rooms {
		r := new(venueRoom)
		r.Video, err = b.store.CreateLive(b.ctx, catalog.NewLive{ChannelID: channel.ID, Name: "Room", Privacy: catalog.Public, Permanent: true, SaveReplay: true})
		assert.NoError(b.t, err)
		for i := range talksPerRoom {
			r.program = append(r.program, newTalk(i))
		}
		b.save(b.talks, r.ID, r.program)
		all = append(all, r)
	}
	b.online = false
	return b, all
}

func newTalk(hour int) Talk {
	start := time.Date(2030, 5, 17, hour, 0, 0, 0, time.UTC)
	return Talk{ID: uuid.NewString(), Title: fmt.Sprint("Talk ", hour), Start: start, End: start.Add(time.Hour), Abstract: strings.Repeat("Tides. ", 100)}
}

func (b *board) program(in *Store, stream int64) Program {
	b.t.Helper()
	p, err := in.Get(b.ctx, stream)
	assert.NoError(b.t, err)
	return p
}

func (b *board) save(in *Store, stream int64, talks []Talk) {
	b.t.Helper()
	assert.NoError(b.t, in.Save(b.ctx, stream, b.program(in, stream).Revision, talks))
}

func (b *board) reconnect() {
	b.t.Helper()
	b.online = true
	assert.NoError(b.t, b.store.Commit(b.ctx, nil))
}

// nextTalk does what the crew's press causes: a mark and a rollover.
func (b *board) nextTalk(r *venueRoom, i int) {
	b.t.Helper()
	segment := uint64(100 * (i + 1))
	assert.NoError(b.t,
		b.talks.Start(b.ctx, &r.Video, r.program[i], Position{Session: r.session, Current: segment, Next: segment, CutsOffline: true}))
	next := uuid.NewString()
	_, err := b.store.RollOver(b.ctx, catalog.Rollover{
		Session: r.session, Next: next, Segment: segment, At: b.Now(), ReplayName: r.program[i].Title,
		Recording: catalog.Recording{Duration: time.Minute, Bytes: 10},
	})
	assert.NoError(b.t, err)
	r.session = next
}

// allocations counts work without timing it.
func allocations(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.Mallocs - before.Mallocs
}

//shoal:test ci norace
func TestThreeDaysOffline(t *testing.T) {
	const rooms, talksPerRoom, editsPerRoom = 4, 75, 50
	b, all := newBoard(t, rooms, talksPerRoom)
	for _, r := range all {
		s, err := b.store.BeginSession(b.ctx, catalog.NewSession{Video: r.UUID, At: b.Now(), MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited})
		assert.NoError(b.t, err)
		r.session = s.UUID
	}
	var work []uint64
	for i := range talksPerRoom {
		for _, r := range all {
			if i < editsPerRoom {
				r.program[i+1].Speakers = "Harbor pilots"
				b.save(b.talks, r.ID, r.program)
			}
			work = append(work, allocations(func() { b.nextTalk(r, i) }))
		}
	}
	first, last := slices.Min(work[:rooms]), slices.Max(work[len(work)-rooms:])
	t.Logf("allocations for the first Next talk: %d; for the last: %d", first, last)
	if last > 2*first {
		t.Errorf("the last Next talk allocates %d times, and the first %d times", last, first)
	}
	if filling, _ := b.queue.Fullness(); filling {
		t.Error("the queue is filling up")
	}

	b.reconnect()
	dropped, err := offline.DroppedSince(b.ctx, b, time.Time{})
	if err != nil || len(dropped) > 0 {
		t.Errorf("dropped %+v: %v", dropped, err)
	}
	for _, r := range all {
		p := b.program(New(b, b), r.ID)
		if !slices.Equal(p.Talks, r.program) || p.Now == nil || p.Next != nil {
			t.Errorf("the server's program differs, or is at %+v", p.Now)
		}
	}
	replays, err := state.Get(b.ctx, b, func(q state.Querier) (int, error) {
		return state.Value[int](b.ctx, q, "replays", `SELECT count(*) FROM recording`)
	})
	if err != nil || replays != rooms*talksPerRoom {
		t.Errorf("the server has %d replays: %v", replays, err)
	}
}

// Both sides edit the program. The board's second edit has the revision that the server has reached.
func TestDoNotRecordWinsOnBothSides(t *testing.T) {
	for _, commandSet := range []int{state.CommandSet050, state.CommandSet060} {
		t.Run(fmt.Sprint("command set ", commandSet), func(t *testing.T) { testDoNotRecordWins(t, commandSet) })
	}
}

func TestRemovalsWinConflict(t *testing.T) {
	b, all := newBoard(t, 1, 6)
	r, server := all[0], New(b.State, b.State)
	r.program[1].Speakers, r.program[1].Abstract = "Harbor pilots, Coast guard", "Tides and maps. The guard joins us."
	r.program[4].Speakers = "Ferry crew"
	b.save(server, r.ID, r.program)
	assert.NoError(t, server.Start(b.ctx, &r.Video, r.program[0], Position{}))

	// The board removes words from three talks, adds words to a fourth, and removes the last two.
	onBoard := slices.Clone(r.program[:4])
	onBoard[1].Speakers, onBoard[1].Abstract = "Harbor pilots", "Tides and maps."
	onBoard[0].Title = "Renamed on the board"
	onBoard[2].Title = "Renamed on both sides"
	onBoard[3].Speakers = "Lock keepers"
	b.save(b.talks, r.ID, onBoard)
	r.program[1].Speakers = "Divers, " + r.program[1].Speakers
	r.program[2].Title += " -"
	r.program[4].DoNotRecord = true
	b.save(server, r.ID, r.program)

	b.reconnect()
	want := slices.Clone(r.program[:5])
	want[0].Title = "Renamed on the board"
	want[1].Speakers, want[1].Abstract = "Divers, Harbor pilots", "Tides and maps."
	want[2].Title = untitled
	want[4].Speakers, want[4].Abstract = "", ""
	if got := b.program(server, r.ID).Talks; !slices.Equal(got, want) {
		t.Errorf("the program is %+v, want %+v", got, want)
	}
}

func testDoNotRecordWins(t *testing.T, commandSet int) {
	b, all := newBoardAt(t, commandSet, 1, 3)
	r, server := all[0], New(b.State, b.State)
	onBoard := slices.Insert(slices.Clone(r.program), 2, newTalk(1))
	onBoard[0].Title, onBoard[1].DoNotRecord, onBoard[2].DoNotRecord = "Renamed", true, true
	b.save(b.talks, r.ID, onBoard)
	onBoard[0].Title = "Renamed again"
	b.save(b.talks, r.ID, onBoard)
	r.program[2].DoNotRecord = true
	b.save(server, r.ID, r.program)

	b.reconnect()
	want := []Talk{r.program[0], onBoard[1], onBoard[2], r.program[2]}
	if got := b.program(server, r.ID).Talks; !slices.Equal(got, want) {
		t.Errorf("the program is %+v, want %+v", got, want)
	}
}

//shoal:test norace
func TestDoNotRecordInFullQueue(t *testing.T) {
	b, all := newBoard(t, 1, 3)
	r, settings := all[0], streamconfig.New(b.queue, b.queue)
	for size, n := 1<<20, 0; size > 0; n++ {
		err := settings.Set(b.ctx, r.LiveID(), fmt.Sprint("filler", n), strings.Repeat("x", size), false)
		if errors.Is(err, offline.ErrFull) {
			size /= 8
		} else {
			assert.NoError(b.t, err)
		}
	}
	r.program[0].Title += " and more"
	if err := b.talks.Save(b.ctx, r.ID, 1, r.program); !errors.Is(err, offline.ErrFull) {
		t.Errorf("an ordinary edit: %v", err)
	}
	r.program = r.program[:2] // removing a talk is a withdrawal too
	b.save(b.talks, r.ID, r.program)
	r.program[1].DoNotRecord = true
	b.save(b.talks, r.ID, r.program)
	assert.NoError(b.t, b.talks.Start(b.ctx, &r.Video, r.program[1], Position{}))
	if p := b.program(b.talks, r.ID); !p.InUnrecordedTalk() {
		t.Errorf("the current talk is %+v", p.Now)
	}
}
