package stations

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // an appliance or a container may have no time zone database

	"shoal/internal/catalog"
	"shoal/internal/sys/clock"
)

const (
	day  = 24 * time.Hour
	week = 7 * day
)

// Schedule is a station's weekly program. Its slots are in the local time of TimeZone.
type Schedule struct {
	TimeZone string `json:"timeZone"`
	Slots    []Slot `json:"slots"`
	// Consent is the owner's consent to broadcast the videos that are not public, or nil.
	Consent *Consent `json:"consent,omitempty"`
	Jingles Jingles  `json:"jingles,omitzero"`
	// Origins holds the streams to relay, by Slot.URL.
	Origins map[string]Origin `json:"origins,omitempty"`
}

// Jingles is a playlist whose tracks are played between the others, except within a show.
type Jingles struct {
	Playlist  string `json:"playlist" rule:"line,max=100" doc:"UUID; empty for no jingles."`
	Every     int    `json:"every" rule:"min=0,max=100" doc:"Play one after this many tracks; 0 for never."`
	OnTheHour bool   `json:"onTheHour" doc:"Play one before the first track that starts in each hour."`
}

// Origin is a stream that a slot relays.
type Origin struct {
	URL      string `json:"url"` // without credentials
	Username string `json:"username,omitempty"`
	Password string `json:"password,omitempty"`
	Admin    bool   `json:"admin,omitempty"` // an administrator entered it, so its address may be private
}

// Consent records the privacy settings under which the owner agreed to broadcast non-public videos.
// It mirrors Consent in ingest/fallback, and covers all playlists of a schedule. For the playlists
// whose UUIDs are in Playlists, it also covers videos that are added later.
type Consent struct {
	Videos map[string]catalog.Privacy `json:"videos"` // each video's privacy
	Stream catalog.Privacy            `json:"stream"` // the stream's privacy
	Replay catalog.Privacy            `json:"replay"` // the privacy of the stream's replays

	Playlists  []string `json:"playlists,omitempty"`
	NotPrivate VideoSet `json:"notPrivate,omitempty"`
}

// HasPlaylist reports whether any slot has a playlist or a URL to play. s may be nil.
func (s *Schedule) HasPlaylist() bool {
	return s != nil && slices.ContainsFunc(s.Slots, func(slot Slot) bool { return slot.Playlist != "" || slot.URL != "" })
}

// Slot is a period on one or more days of the week.
type Slot struct {
	Name     string `json:"name" rule:"required,line,min=1,max=100" doc:"Shown to listeners."`
	Days     []int  `json:"days" rule:"required,min=1,max=7" item:"min=1,max=7" doc:"The days on which it starts, from 1 for Monday to 7 for Sunday."`
	Start    string `json:"start" rule:"required,max=5" doc:"HH:MM."`
	End      string `json:"end" rule:"required,max=5" doc:"HH:MM, on the next day unless it is later than start."`
	Playlist string `json:"playlist" rule:"line,max=100" doc:"UUID of what plays while no presenter is connected. A show without one plays the fallback."`
	Show     bool   `json:"show" doc:"A show starts on time and is saved as a replay of its own. It plays its playlist once, and overrides slots that are not shows."`

	Shuffle    bool     `json:"shuffle,omitempty" doc:"Play the playlist in random order, without repeats and with an artist's tracks apart."`
	Presenters []string `json:"presenters,omitempty" rule:"max=20" item:"line,max=60" doc:"Names of the presenters who have priority during the show."`
	URL        string   `json:"url,omitempty" rule:"line,max=2000" doc:"A live stream to relay. The playlist or other music plays while that fails. Replies show a password as xxxxx, which keeps it."`
}

// Airing is one occurrence of a slot.
type Airing struct {
	*Slot
	Start, End time.Time // in the schedule's zone
}

// EpisodeName returns the name of a show's replay, or "" if a is nil or not a show.
func (a *Airing) EpisodeName() string {
	if a == nil || !a.Show {
		return ""
	}
	return a.Name + a.Start.Format(" - 2006-01-02 15:04")
}

// SlotError is an error in the slot with the given index.
type SlotError struct {
	Index int
	Field string
	Text  string // shown after the field's name, such as "must be a time"
}

func (e *SlotError) Error() string { return fmt.Sprintf("slot %d: %s %s", e.Index, e.Field, e.Text) }

// zones caches time.LoadLocation, which reads a file.
var zones sync.Map

// Location returns the schedule's time zone.
func (s *Schedule) Location() (*time.Location, error) {
	if zone, ok := zones.Load(s.TimeZone); ok {
		return zone.(*time.Location), nil
	}
	// "" and "Local" would differ between nodes. Dots and empty path elements would allow unlimited
	// spellings of one zone, which could fill the cache.
	zone, err := time.LoadLocation(s.TimeZone)
	if err != nil || s.TimeZone == "" || s.TimeZone == "Local" || strings.Contains(s.TimeZone, ".") || strings.Contains(s.TimeZone, "//") {
		return time.UTC, fmt.Errorf("unknown time zone %q", s.TimeZone)
	}
	zones.Store(s.TimeZone, zone)
	return zone, nil
}

// CheckSlots returns a *SlotError for the first slot that has an invalid time or overlaps another.
// A show may overlap slots that are not shows.
func (s *Schedule) CheckSlots() error { return s.checkSlots(true) }

// NeedsUpgrade reports whether a valid schedule uses anything that version 0.3 would get wrong.
func (s *Schedule) NeedsUpgrade() bool {
	return s.Jingles.Playlist != "" || s.checkSlots(false) != nil ||
		slices.ContainsFunc(s.Slots, func(slot Slot) bool { return slot.Shuffle || slot.URL != "" || len(slot.Presenters) > 0 })
}

func (s *Schedule) checkSlots(showsOverride bool) error {
	type period struct {
		start, length time.Duration // from the start of the week
		name          string
	}
	layers := map[bool][]period{}
	for i, slot := range s.Slots {
		if _, ok := parseTime(slot.Start); !ok {
			return &SlotError{i, "start", "must be a time such as 18:30"}
		}
		if _, ok := parseTime(slot.End); !ok {
			return &SlotError{i, "end", "must be a time such as 18:30"}
		}
		start, length := slot.period()
		layer := showsOverride && slot.Show
		for _, d := range slot.Days {
			p := period{time.Duration(d-1)*day + start, length, slot.Name}
			// Two periods overlap if either starts within the other. The week wraps around.
			for _, other := range layers[layer] {
				if (p.start-other.start+week)%week < other.length || (other.start-p.start+week)%week < p.length {
					return &SlotError{i, "start", fmt.Sprintf("makes %q on %v overlap %q", slot.Name, time.Weekday(d%7), other.name)}
				}
			}
			layers[layer] = append(layers[layer], p)
		}
	}
	return nil
}

func parseTime(text string) (sinceMidnight time.Duration, ok bool) {
	t, err := time.Parse("15:04", text)
	return time.Duration(t.Hour())*time.Hour + time.Duration(t.Minute())*time.Minute, err == nil && len(text) == len("15:04")
}

// period returns when the slot starts after midnight and how long it lasts, by the wall clock.
func (s *Slot) period() (start, length time.Duration) {
	start, _ = parseTime(s.Start)
	end, _ := parseTime(s.End)
	if end <= start {
		end += day
	}
	return start, end - start
}

// At returns the airing that is scheduled at t, or nil. It also returns nil if t comes from a clock
// that was never set. s may be nil.
func (s *Schedule) At(t time.Time) *Airing {
	if all := s.Between(t, t); len(all) > 0 {
		return &all[0]
	}
	return nil
}

// MusicAt is like At, but ignores shows.
func (s *Schedule) MusicAt(t time.Time) *Airing {
	for _, a := range s.occurrences(t, t) {
		if !a.Show {
			return &a
		}
	}
	return nil
}

// Between returns the airings that overlap the time range [from, to], in order. An airing that ends
// exactly at the start of the range is excluded. A show splits the airing that it overrides. s may
// be nil.
func (s *Schedule) Between(from, to time.Time) (airings []Airing) {
	add := func(a Airing) {
		if a.overlaps(from, to) {
			airings = append(airings, a)
		}
	}
	for _, a := range s.occurrences(from, to) {
		if !a.Show {
			for _, show := range s.occurrences(a.Start, a.End) {
				if show.Show {
					add(Airing{Slot: a.Slot, Start: a.Start, End: show.Start})
					a.Start = show.End
				}
			}
		}
		add(a)
	}
	slices.SortFunc(airings, byStart)
	return airings
}

func byStart(a, b Airing) int { return a.Start.Compare(b.Start) }

func (a *Airing) overlaps(from, to time.Time) bool {
	return a.End.After(a.Start) && a.End.After(from) && !a.Start.After(to)
}

// occurrences is like Between, but returns whole airings, which may overlap.
func (s *Schedule) occurrences(from, to time.Time) (airings []Airing) {
	if s == nil || !clock.Plausible(from) {
		return nil
	}
	zone, _ := s.Location() // UTC if this node's database lacks the zone
	date := func(t time.Time) time.Time {
		year, month, d := t.In(zone).Date()
		return time.Date(year, month, d, 0, 0, 0, 0, time.UTC)
	}
	// Look one day further in both directions. A slot can span midnight, and when daylight saving
	// time ends, the repeated hour can belong to the day before a slot's start.
	for midnight, last := date(from).Add(-day), date(to).Add(day); !midnight.After(last); midnight = midnight.Add(day) {
		weekday := (int(midnight.Weekday())+6)%7 + 1 // 1 for Monday to 7 for Sunday
		for i := range s.Slots {
			if !slices.Contains(s.Slots[i].Days, weekday) {
				continue
			}
			start, length := s.Slots[i].period()
			a := Airing{&s.Slots[i], firstReached(midnight.Add(start), zone), firstReached(midnight.Add(start+length), zone)}
			if a.overlaps(from, to) {
				airings = append(airings, a)
			}
		}
	}
	slices.SortFunc(airings, byStart)
	return airings
}

// firstReached returns the first instant at which the zone's clock has reached a local time. The
// wall argument holds that local time, expressed as if it were UTC. A time that daylight saving
// skips thus becomes the instant of the change, and a time that repeats becomes its first
// occurrence. Unlike time.Date, this keeps slots in order and leaves no gap between adjacent ones.
func firstReached(wall time.Time, zone *time.Location) time.Time {
	for t := wall.Add(-day).In(zone); ; {
		_, offset := t.Zone()
		_, end := t.ZoneBounds()
		reached := wall.Add(-time.Duration(offset) * time.Second).In(zone)
		switch {
		case reached.Before(t):
			return t
		case !end.After(t), reached.Before(end): // end is zero if the offset never changes
			return reached
		}
		t = end
	}
}
