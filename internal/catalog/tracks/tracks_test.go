package tracks

import (
	"errors"
	"flag"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/catalog/playlists"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record scripts that have no corpus file yet")

func registerOthers(reg *state.Registry) { catalogtest.Register(reg, playlists.Register) }

func register(reg *state.Registry) {
	registerOthers(reg)
	Register(reg)
}

func exec(t *testing.T, db *fsmtest.State, sql string) {
	t.Helper()
	_, err := db.Propose(t.Context(), catalogtest.SQLCommand{SQL: sql})
	assert.NoError(t, err)
}

// seed stores private uploads without tags, as earlier releases did. Account 1 has the tracks 1 to 3,
// the film 4, the audio replay 5 and the unprocessed upload 6. Track 7 is another account's.
func seed(t *testing.T, db *fsmtest.State) *Store {
	sql := catalogtest.User(1, "alice").SQL + catalogtest.User(2, "bob").SQL
	for i, name := range []string{"Trio - Song - Live", "Élodie - Été", "01 - Jingle", "Film", "Replay", "Waiting", "Trio - Other"} {
		id := int64(i + 1)
		sql += catalogtest.Video(id, fmt.Sprint("v", id), 1+id/7).SQL +
			fmt.Sprintf(`; UPDATE video SET name = '%s', privacy = 3, duration = (10 - id) * 1000000000 WHERE id = %d;`, name, id)
	}
	exec(t, db, sql+`
INSERT INTO upload SELECT id, uuid, '', 0, 1, '' FROM video WHERE id <> 5;
INSERT INTO recording SELECT uuid, id, account_id, 0, 0, duration, 0, 0, 0, 0, id = 4, 1 FROM video WHERE id <> 6;
INSERT INTO playlist_video VALUES (1, 1, 2, 1, 1, 4), (2, 1, 6, 2, NULL, NULL), (3, 1, 1, 3, NULL, NULL);`)
	return New(db, db)
}

func expectMatches(t *testing.T, s *Store, f filter, want ...int64) {
	t.Helper()
	f.account = 1
	if got, _, err := s.search(t.Context(), f); err != nil || !slices.Equal(got, want) {
		t.Errorf("search(%+v) = %v, %v; want %v", f, got, err, want)
	}
}

func TestUntaggedTracks(t *testing.T) {
	for name, register := range map[string]func(*state.Registry){"during an upgrade": registerOthers, "after it": register} {
		t.Run(name, func(t *testing.T) {
			db := fsmtest.New(t, register)
			s := seed(t, db)
			expectMatches(t, s, filter{sort: "artist"}, 3, 2, 1)
			expectMatches(t, s, filter{sort: "-title"}, 1, 3, 2)
			expectMatches(t, s, filter{sort: "duration"}, 3, 2, 1)
			expectMatches(t, s, filter{search: "ete LOD"}, 2)
			expectMatches(t, s, filter{search: "Élodie - Été"}, 2)
			expectMatches(t, s, filter{search: "%"})
			expectMatches(t, s, filter{playlist: 1}, 1, 2)
			expectMatches(t, s, filter{playlist: noPlaylist}, 3)
			got, err := s.owned(t.Context(), 1, []int64{7, 6, 5, 4, 3, 1})
			if err != nil || len(got) != 2 || got[0].Tags != (Tags{Title: "Jingle"}) || got[1].Tags != (Tags{Artist: "Trio", Title: "Song - Live"}) {
				t.Errorf("owned = %+v, %v", got, err)
			}
			want := []Entry{
				{2, "v2", 1, catalog.Private, "Élodie", 8 * time.Second, time.Second, 4 * time.Second, Silence{}},
				{1, "v1", 1, catalog.Private, "Trio", 9 * time.Second, 0, 0, Silence{}},
			}
			if got, err := s.Playlist(t.Context(), 1); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("Playlist = %+v, %v", got, err)
			}
			exec(t, db, `UPDATE video SET privacy = 1 WHERE id = 3; INSERT INTO untracked_session (session) VALUES ('v2')`) // recovered
			mine := catalog.VideoFilter{Viewer: catalog.Viewer{UserID: 1, LoggedIn: true}, OwnedBy: 1, ExceptTracks: true}
			if _, total, err := catalog.New(db, db).Videos(t.Context(), mine); err != nil || total != 5 {
				t.Errorf("%d videos are not private tracks, %v; want 5", total, err)
			}
		})
	}
}

func TestUnfinishedUploads(t *testing.T) {
	db := fsmtest.New(t, register)
	s := seed(t, db)
	exec(t, db, `UPDATE upload SET made = 0 WHERE video_id IN (3, 4, 6, 7); UPDATE upload SET error = 'corrupt' WHERE video_id = 3`)
	got, err := s.unfinished(t.Context(), 1)
	assert.NoError(t, err)
	want := []unfinishedUpload{{UUID: "v4", Name: "Film"}, {UUID: "v6", Name: "Waiting"}, {UUID: "v3", Name: "01 - Jingle"}}
	if !slices.Equal(got, want) {
		t.Errorf("unfinished = %v, want %v", got, want)
	}
}

func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *update, register, fsmtest.Script{Name: "tracks-1", Run: script})
}

func TestTagging(t *testing.T) { script(t, fsmtest.New(t, register)) }

func script(t *testing.T, db *fsmtest.State) {
	s, ctx := seed(t, db), t.Context()
	expect := func(err error, id int64, name string, tags Tags) Track {
		t.Helper()
		got, getErr := s.Get(ctx, id)
		if err = errors.Join(err, getErr); err != nil || got.Name != name || got.Tags != tags {
			t.Errorf("got %+v, %v; want %q with %+v", got, err, name, tags)
		}
		return got
	}
	err := errors.Join(s.SetTags(ctx, "v1", Tags{"Trio", "Song", "Ti\x00des", "zz-a1b-26-00001"}), s.SetTags(ctx, "deleted", Tags{Title: "Gone"}))
	song := expect(err, 1, "Trio - Song - Live", Tags{"Trio", "Song", "Tides", "ZZA1B2600001"})
	expectMatches(t, s, filter{search: "ZZ-A1B-26-00001"}, 1)
	expectMatches(t, s, filter{search: "tide"}, 1)
	jingle := expect(s.SetTags(ctx, "v3", Tags{ISRC: "a compact disc"}), 3, "01 - Jingle", Tags{Title: "Jingle"})
	jingle = expect(s.edit(ctx, []Track{jingle}, func(t *Tags) { t.Album = "IDs" }), 3, "01 - Jingle", Tags{Title: "Jingle", Album: "IDs"})

	err = s.edit(ctx, []Track{song, jingle}, func(t *Tags) { t.Artist = "Duo" })
	expect(err, 1, "Duo - Song", Tags{"Duo", "Song", "Tides", "ZZA1B2600001"})
	expect(err, 3, "Duo - Jingle", Tags{"Duo", "Jingle", "IDs", ""})
	if list, err := playlists.New(db, db).Get(ctx, "1"); err != nil || !list.Updated.After(list.Created) {
		t.Errorf("the playlist is not marked as changed: %+v, %v", list, err)
	}

	exec(t, db, `UPDATE video SET name = 'Solo - Air' WHERE id = 1; DELETE FROM video WHERE id = 3`)
	expect(nil, 1, "Solo - Air", Tags{"Solo", "Air", "Tides", "ZZA1B2600001"})
	expectMatches(t, s, filter{}, 1, 2)
}

func TestName(t *testing.T) {
	const credit = "Harbor Philharmonic Orchestra, Harbor Festival Chorus, Anna Example, Boris Sample, Carla Instance"
	for _, tt := range []struct{ artist, title, want string }{
		{"Trio", "", ""},
		{"", "Go", ""},
		{credit + ", Dmitri Specimen", "Symphony No. 9", credit + "… - Symphony No. 9"},
		{"Trio", strings.Repeat("a", 200), "Trio - " + strings.Repeat("a", 112) + "…"},
		{credit, strings.Repeat("a", 200), "Harbor Philharmonic Orchestra… - " + strings.Repeat("a", 86) + "…"},
		{"", strings.Repeat("🎵", 70), strings.Repeat("🎵", 59) + "…"},
	} {
		if got := (Tags{Artist: tt.artist, Title: tt.title}).Name(); got != tt.want {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}
