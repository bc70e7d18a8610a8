package playlists

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record scripts that have no corpus file yet")

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func register(reg *state.Registry) {
	catalogtest.Register(reg)
	Register(reg)
}

// user inserts user n with an account, a channel, and videos numbered from 10*n.
func user(n, videos int64) catalogtest.SQLCommand {
	rows := catalogtest.User(n, fmt.Sprint("user", n))
	for i := 10 * n; i < 10*n+videos; i++ {
		rows.SQL += catalogtest.Video(i, fmt.Sprint("video-", i), n).SQL + ";"
	}
	return rows
}

// TestCorpus replays commands recorded by earlier versions. Never change a released script.
func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *update, register, fsmtest.Script{Name: "playlists-1", Run: script}, fsmtest.Script{Name: "playlists-2", Run: bulkScript})
}

func script(t *testing.T, s *fsmtest.State) {
	propose := func(c state.Command, want error) {
		t.Helper()
		if _, err := s.Propose(t.Context(), c); !errors.Is(err, want) || want == nil && err != nil {
			t.Errorf("%s: %v; want %v", c.Kind(), err, want)
		}
		s.Advance(time.Second)
	}
	const later1, later2, boats, mine = 1, 2, 3, 4
	name, public, none, ten := "Ships", catalog.Public, int64(0), int64(10)
	propose(user(1, 4), nil)
	propose(user(2, 1), nil)
	propose(create{"a", 1, 1, "Boats", "", catalog.Public}, nil)
	propose(create{"b", 2, 0, "Mine", "Of mine.", catalog.Private}, nil)
	propose(create{"c", 1, 2, "Theirs", "", catalog.Unlisted}, ErrChannelRequired)
	propose(create{"c", 1, 0, "Nowhere", "", catalog.Public}, ErrChannelRequired)
	propose(create{"c", 9, 0, "Nobody's", "", catalog.Private}, ErrNotFound)
	propose(change{ID: boats, Name: &name}, nil)
	propose(change{ID: boats, Channel: &none}, ErrChannelRequired)
	propose(change{ID: mine, Privacy: &public}, ErrChannelRequired)
	propose(change{ID: later1, Name: &name}, ErrWatchLater)
	propose(change{ID: 99}, ErrNotFound)
	for _, v := range []int64{10, 11, 12, 13, 20} {
		propose(add{boats, v, nil, &ten}, nil)
	}
	propose(add{later2, 10, nil, nil}, nil)
	propose(add{later2, 99, nil, nil}, ErrNotFound)
	propose(add{99, 10, nil, nil}, ErrNotFound)
	propose(remove{boats, 1}, nil)
	propose(remove{boats, 6}, ErrNotFound)
	propose(move{boats, 3, 2, 0}, nil)
	propose(move{boats, 1, 1, 4}, nil)
	propose(move{boats, 4, 2, 0}, ErrNotFound)
	propose(setTimes{boats, 2, &ten, nil}, nil)
	propose(setTimes{later2, 2, &ten, nil}, ErrNotFound)
	propose(catalogtest.SQLCommand{SQL: `DELETE FROM video WHERE id = 12`}, nil)
	propose(catalogtest.SQLCommand{SQL: `DELETE FROM channel WHERE id = 1`}, nil)
	propose(drop{mine}, nil)
	propose(drop{mine}, ErrNotFound)
	propose(drop{later1}, ErrWatchLater)
	propose(catalogtest.SQLCommand{SQL: `DELETE FROM user WHERE id = 2`}, nil)

	const at = "https://far.example/video-playlists/f"
	propose(catalogtest.SQLCommand{SQL: `INSERT INTO account (id, name, display, description, user_id, created, updated) VALUES (7, 'eve@far.example', '', '', NULL, 0, 0);
		INSERT INTO channel (id, name, display, description, support, account_id, created, updated) VALUES (7, 'boats@far.example', '', '', '', 7, 0, 0)`}, nil)
	propose(putRemote{at, "f", 7, 7, "Far", "Away.", 1, 2, []remoteElement{{11, &ten, nil}, {99, nil, nil}, {10, nil, nil}}}, nil)
	propose(putRemote{at, "f", 7, 0, "Farther", "", 1, 3, []remoteElement{{13, nil, nil}}}, nil)
	propose(putRemote{at + "x", "f", 7, 0, "Another with the same UUID", "", 1, 3, nil}, ErrNotFound)
	propose(putRemote{at + "y", "g", 1, 0, "Of an account here", "", 1, 3, nil}, ErrNotFound)
	propose(putRemote{at + "w", "00000000-0000-4000-8000-00000000000A", 7, 0, "With the UUID of a later “Watch later”", "", 1, 3, nil}, ErrNotFound)
	propose(putRemote{at + "z", "h", 7, 7, "Short", "", 1, 3, nil}, nil)
	propose(dropRemote{at + "z"}, nil)
	propose(dropRemote{at + "z"}, nil)
}

// TestMove reorders a playlist's videos.
func TestMove(t *testing.T) {
	s := fsmtest.New(t, register)
	p := New(s, s)
	_, err := s.Propose(t.Context(), user(1, 5))
	assert.NoError(t, err)
	list, _, err := p.List(t.Context(), Filter{Account: 1, Hidden: true, Count: 10})
	if err != nil || len(list) != 1 || !list[0].Later {
		t.Fatalf("initial playlists = %+v, %v", list, err)
	}
	for v := range int64(5) {
		_, err := p.Add(t.Context(), 1, 10+v, nil, nil)
		assert.NoError(t, err)
	}
	for _, tc := range []struct {
		from, count, after int
		want               string
	}{
		{1, 1, 5, "11 12 13 14 10"},
		{5, 1, 0, "10 11 12 13 14"},
		{2, 2, 4, "10 13 11 12 14"},
		{3, 3, 1, "10 11 12 14 13"},
		{1, 5, 5, "10 11 12 14 13"},
		{2, 2, 2, "10 11 12 14 13"},
		{0, 1, 1, ""},
		{6, 1, 0, ""},
		{1, 6, 0, ""},
		{1, 1, 6, ""},
		{1, 0, 1, ""},
		{1, 1, -1, ""},
	} {
		err := p.Move(t.Context(), 1, tc.from, tc.count, tc.after)
		if tc.want == "" {
			if !errors.Is(err, ErrNotFound) {
				t.Errorf("%+v: %v", tc, err)
			}
			continue
		}
		all, err2 := p.Videos(t.Context(), 1, 0, 100)
		var got []string
		for i, e := range all {
			got = append(got, strconv.FormatInt(e.Video, 10))
			if e.Position != i+1 {
				t.Errorf("element %d has position %d", i+1, e.Position)
			}
		}
		if strings.Join(got, " ") != tc.want || err != nil || err2 != nil {
			t.Errorf("%+v: %v, %v, %v", tc, got, err, err2)
		}
	}
}

// TestLimits checks the limits on playlists and their length.
func TestLimits(t *testing.T) {
	s := fsmtest.New(t, register)
	p := New(s, s)
	if _, err := s.Propose(t.Context(), user(1, 2)); err != nil {
		t.Fatal(err)
	}
	var err error
	for range maxPerAccount - 1 {
		_, err = p.Create(t.Context(), Playlist{Account: 1, Name: "x", Privacy: catalog.Private})
		assert.NoError(t, err)
	}
	if _, err = p.Create(t.Context(), Playlist{Account: 1, Name: "x", Privacy: catalog.Private}); !errors.Is(err, ErrFull) {
		t.Errorf("one more playlist: %v", err)
	}
	fill := func(n int) {
		_, err := s.Propose(t.Context(), catalogtest.SQLCommand{SQL: fmt.Sprintf(`WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d)
			INSERT OR IGNORE INTO playlist_video (id, playlist, video, place) SELECT 100 + i, 1, 10, i FROM n`, n)})
		assert.NoError(t, err)
	}
	fill(maxVideos)
	if _, err = s.Propose(t.Context(), add{Playlist: 1, Video: 10}); !errors.Is(err, ErrFull) {
		t.Errorf("one more video with the released command: %v", err)
	}
	fill(maxLength - 1)
	if _, err = p.Add(t.Context(), 1, 10, nil, nil); err != nil {
		t.Errorf("the last video: %v", err)
	}
	if _, err = p.Add(t.Context(), 1, 10, nil, nil); !errors.Is(err, ErrFull) {
		t.Errorf("one more video: %v", err)
	}
	if err = p.AddAll(t.Context(), 1, []int64{11}); !errors.Is(err, ErrFull) {
		t.Errorf("one more video in bulk: %v", err)
	}
}

func TestBulk(t *testing.T) { bulkScript(t, fsmtest.New(t, register)) }

func bulkScript(t *testing.T, s *fsmtest.State) {
	p, ctx := New(s, s), t.Context()
	expect := func(err error, want ...int64) {
		t.Helper()
		all, listErr := p.Videos(ctx, 1, 0, 10)
		if err != nil || listErr != nil || !slices.EqualFunc(all, want, func(e Element, video int64) bool { return e.Video == video }) {
			t.Errorf("got %v, %v, %v; want the videos %v", all, err, listErr, want)
		}
		for _, e := range all {
			if got, err := p.Element(ctx, 1, e.ID); err != nil || got != e {
				t.Errorf("Element = %v, %v; want %v", got, err, e)
			}
		}
	}
	_, err := s.Propose(ctx, user(1, 4))
	expect(err)
	_, err = p.Add(ctx, 1, 11, nil, nil)
	expect(err, 11)
	expect(p.AddAll(ctx, 1, []int64{13, 11, 99, 10, 13, 12}), 11, 13, 10, 12)
	expect(p.RemoveAll(ctx, 1, []int64{10, 11, 99}), 13, 12)
	if err := p.AddAll(ctx, 99, []int64{10}); !errors.Is(err, ErrNotFound) {
		t.Errorf("AddAll to no playlist: %v", err)
	}
}
