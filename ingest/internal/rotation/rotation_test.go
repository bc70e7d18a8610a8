package rotation

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// source returns tracks of 10 minutes with IDs from first on, sorted by artist.
func source(first int64, perArtist ...int) Source {
	var tracks []Track
	for artist, n := range perArtist {
		for range n {
			tracks = append(tracks, Track{Video: first + int64(len(tracks)), Length: 10 * time.Minute, Artist: uint32(artist + 1)})
		}
	}
	return Source{ID: fmt.Sprint(first), List: listOf(tracks)}
}

func listOf(tracks []Track) func() *List {
	l := NewList(tracks)
	return func() *List { return l }
}

type station struct {
	History
	plan Plan
	now  time.Time
}

func newStation(plan ...Source) *station {
	return &station{plan: plan, now: time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)}
}

func (s *station) play(n int) (videos []int64) {
	for range n {
		c, _ := Next(s.plan, s.History, s.now)
		s.Start(c, s.now)
		s.Finish(c)
		videos, s.now = append(videos, c.Video), s.now.Add(c.Length-c.Offset)
	}
	return videos
}

func (s *station) expect(t *testing.T, want ...int64) {
	t.Helper()
	if got := s.play(len(want)); !slices.Equal(got, want) {
		t.Errorf("played %v, want %v", got, want)
	}
}

// restart keeps only what is stored of the history.
func (s *station) restart(t *testing.T) {
	text, _ := json.Marshal(s.History)
	turns := s.TurnsAfter(0)
	s.History = History{}
	assert.NoError(t, json.Unmarshal(text, &s.History))
	s.SetTurns(turns)
}

// TestMonthOfSongs plays as many of 20,000 songs as fit in a month, with ten restarts.
//
//shoal:test norace
func TestMonthOfSongs(t *testing.T) {
	s, played := newStation(source(20, slices.Repeat([]int{20}, 1000)...)), map[int64]bool{}
	s.plan[0].Shuffle = true
	var artists []int64
	for range 10 {
		for _, video := range s.play(1120) {
			if played[video] || slices.Contains(artists, video/20) {
				t.Fatalf("song %d or its artist is repeated early", video)
			}
			played[video], artists = true, prepend(video/20, artists, artistDistance)
		}
		s.restart(t)
	}
}

func TestShuffle(t *testing.T) {
	for name, tt := range map[string]struct {
		perArtist []int
		minGap    int // between two plays of a track
	}{
		"2,000 tracks":       {slices.Repeat([]int{10}, 200), 1000},
		"three tracks":       {[]int{1, 1, 1}, 2},
		"three albums":       {[]int{10, 10, 10}, 8},
		"one artist in half": {[]int{20, 5, 5, 5, 5}, 8},
	} {
		music := source(1, tt.perArtist...)
		music.Shuffle = true
		list := music.List()
		played, last := newStation(music).play(3*list.Len()), map[int64]int{}
		for i, video := range played {
			if before, ok := last[video]; ok && (i-before < tt.minGap || i/list.Len() == before/list.Len()) {
				t.Errorf("%s: track %d is played at %d and %d", name, video, before, i)
			}
			if last[video] = i; i > 0 && list.At(int(video-1)).Artist == list.At(int(played[i-1]-1)).Artist {
				t.Errorf("%s: one artist twice at %d", name, i)
			}
		}
		if n := list.Len(); n > 3 && slices.Equal(played[:n], played[n:2*n]) {
			t.Errorf("%s: two rounds have the same order", name)
		}
	}
}

func TestEditedPlaylist(t *testing.T) {
	s := newStation(source(1, 5))
	s.expect(t, 1, 2)
	s.plan[0].List = listOf([]Track{{Video: 9}, {Video: 1}, {Video: 2}, {Video: 3}, {Video: 4}})
	s.expect(t, 3)
	s.plan[0].List = listOf([]Track{{Video: 9}, {Video: 1}, {Video: 2}, {Video: 4}})
	s.expect(t, 4, 9)

	s = newStation(source(1, 10, 10))
	s.plan[0].Shuffle = true
	played := s.play(15)
	s.plan[0].List = source(1, 10, 10, 10).List
	played = append(played, s.play(15)...)
	if slices.Sort(played); len(slices.Compact(played)) != 30 {
		t.Error("a track was repeated before the added ones had played")
	}
}

func TestStoredHistory(t *testing.T) {
	s := newStation(source(1, 300, 300, 300))
	s.plan[0].Shuffle = true
	s.play(880)
	snapshot := *s
	want := s.play(50)
	snapshot.restart(t)
	snapshot.expect(t, want...)
}

func TestJinglesAndRequests(t *testing.T) {
	jingles := source(100, 2)
	jingles.Jingles = &Jingles{Every: 4}
	s := newStation(source(1, 20), jingles)
	s.expect(t, 1, 2, 3, 4, 100, 5, 6, 7, 8, 101, 9)
	s.Queue = []Request{{Track: Track{Video: 50}}, {Track: Track{Video: 51}}}
	s.expect(t, 50, 51, 10, 100)

	jingles.Jingles = &Jingles{OnTheHour: true, Zone: time.FixedZone("India", 5*3600+1800)}
	newStation(source(1, 20), jingles).expect(t, 1, 2, 3, 100, 4, 5, 6, 7, 8, 101)
	if c, ok := Next(Plan{jingles}, s.History, s.now); ok {
		t.Errorf("jingle %d plays without music", c.Video)
	}
}

func TestShow(t *testing.T) {
	show := source(100, 3)
	show.Show = "Monday"
	s := newStation(show, source(1, 20))
	s.expect(t, 100, 101, 102, 1, 2)

	s.plan[0].Show = "Tuesday"
	c, _ := Next(s.plan, s.History, s.now)
	s.Start(c, s.now)
	for after, want := range map[time.Duration]string{-time.Hour: "100 0s", 22 * time.Second: "100 22s", 25 * time.Minute: "102 5m0s", 30 * time.Minute: "3 0s"} {
		if c, _ := Next(s.plan, s.History, s.now.Add(after)); fmt.Sprint(c.Video, c.Offset) != want {
			t.Errorf("after %v, the show resumes with %d at %v, want %s", after, c.Video, c.Offset, want)
		}
	}

	s.plan[0].Show, s.plan[0].Shuffle = "Wednesday", true
	if got := slices.Sorted(slices.Values(s.play(3))); !slices.Equal(got, []int64{100, 101, 102}) {
		t.Errorf("a shuffled show played %v", got)
	}
	s.expect(t, 3)
}
