package tracks

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"shoal/cluster/state"
)

// filter selects and orders the tracks of an account.
type filter struct {
	account  int64
	playlist int64  // 0 for all tracks, or noPlaylist
	search   string // words that must all occur in a track's tags
	sort     string // artist, title, album, duration or createdAt; "-" in front reverses it
}

// noPlaylist selects the tracks that are in none of their owner's playlists, except episodes. Owners
// clear that list to delete unused music. An episode is an upload that has the date of its broadcast.
const noPlaylist = -1

// match is a track with its sort keys. Matches are compared by text, then by number, then by ID.
type match struct {
	id     int64
	text   [2]string
	number int64
}

// search returns the IDs of all matching tracks in order, and their total duration. Ties are in the
// order of upload, which for an album is usually that of its tracks.
//
// It scans the library, because folded text must not be stored in replicated rows, and a full-text
// index would neither match parts of words nor sort. Folded text has its case and accents removed
// (see state.SearchFold).
func (s *Store) search(ctx context.Context, f filter) (ids []int64, total time.Duration, err error) {
	// The search text is either an ISRC or words, which may have the form "Artist - Title".
	searchText := cmp.Or(parseISRC(f.search), strings.ReplaceAll(f.search, separator, " "))
	words := strings.Fields(state.SearchFold(searchText))
	key, descending := strings.CutPrefix(f.sort, "-")
	var matches []match
	var artists, albums foldCache
	var id, duration int64
	var name string
	var t Tags
	visit := func(r state.Row) error {
		if err := r.Scan(&id, &duration, &name, &t.Artist, &t.Title, &t.Album, &t.ISRC); err != nil {
			return err
		}
		t = t.orName(name)
		t.Artist, t.Album = artists.fold(t.Artist), albums.fold(t.Album)
		// Folding is costly, so fold the title only if it is searched or sorted by.
		if len(words) > 0 || key == "title" {
			t.Title, t.ISRC = state.SearchFold(t.Title), strings.ToLower(t.ISRC)
		}
		hasAllWords := !slices.ContainsFunc(words, t.lacks)
		if hasAllWords {
			matches = append(matches, newMatch(key, id, t, duration))
			total += time.Duration(duration)
		}
		return nil
	}
	err = s.read(ctx, func(q state.Querier, joinTags string) error {
		// The video's name is read only if the tags t have no title. ?2 is f.playlist: 0 for all
		// tracks, a playlist's ID, or noPlaylist.
		return state.Each(ctx, q, "library", visit, `SELECT v.id, v.duration, iif(t.title <> '', '', v.name), `+tagColumns+`
			FROM recording r`+audioUploads+joinTags+` WHERE r.account_id = ?1 AND CASE
				WHEN ?2 = 0 THEN 1
				WHEN ?2 > 0 THEN r.video_id IN (SELECT video FROM playlist_video WHERE playlist = ?2)
				ELSE v.original = 0 AND r.video_id NOT IN (SELECT e.video FROM playlist p JOIN playlist_video e ON e.playlist = p.id
					WHERE p.account = ?1) END`,
			f.account, f.playlist)
	})
	slices.SortFunc(matches, func(a, b match) int {
		return cmp.Or(slices.Compare(a.text[:], b.text[:]), cmp.Compare(a.number, b.number), cmp.Compare(a.id, b.id))
	})
	if descending {
		slices.Reverse(matches)
	}
	ids = make([]int64, len(matches))
	for i, m := range matches {
		ids[i] = m.id
	}
	return ids, total, err
}

func newMatch(key string, id int64, t Tags, duration int64) match {
	switch key {
	case "artist":
		return match{id: id, text: [2]string{t.Artist, t.Album}}
	case "title":
		return match{id: id, text: [2]string{t.Title, t.Artist}}
	case "album":
		return match{id: id, text: [2]string{t.Album}}
	case "duration":
		return match{id: id, number: duration}
	}
	return match{id: id}
}

// lacks reports whether a word is in none of the tags. An ISRC must match as a whole, or a search
// for a number would find most of the library.
func (t Tags) lacks(word string) bool {
	return !strings.Contains(t.Artist, word) && !strings.Contains(t.Title, word) && !strings.Contains(t.Album, word) && t.ISRC != word
}

// foldCache remembers the last result of state.SearchFold, because neighboring tracks tend to share
// their artist and album.
type foldCache struct{ text, folded string }

func (f *foldCache) fold(text string) string {
	if text != f.text {
		f.text, f.folded = text, state.SearchFold(text)
	}
	return f.folded
}
