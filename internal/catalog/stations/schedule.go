package stations

import (
	"fmt"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/sys/clock"
	"shoal/internal/sys/recurrence"
)

// Schedule is a station's program. Its slots are in the local time of TimeZone.
type Schedule struct {
	TimeZone string `json:"timeZone" narrow:"none"`
	Slots    []Slot `json:"slots" narrow:"grant,fewer"`
	// Consent is the owner's consent to broadcast the videos that are not public, or nil.
	Consent *Consent `json:"consent,omitempty" narrow:"fewer"`
	Jingles Jingles  `json:"jingles,omitzero"`
	// Origins holds the streams to relay, by Slot.URL.
	Origins map[string]Origin `json:"origins,omitempty" narrow:"fewer"`
	AddedBy int64             `json:"addedBy,omitempty" narrow:"none"` // the user who saved it last
}

// Jingles is a playlist whose tracks are played between the others, except within a show.
type Jingles struct {
	Playlist  string `json:"playlist" narrow:"clear" rule:"line,max=100" doc:"UUID; empty for no jingles."`
	Every     int    `json:"every" narrow:"none" rule:"min=0,max=100" doc:"Play one after this many tracks; 0 for never."`
	OnTheHour bool   `json:"onTheHour" narrow:"none" doc:"Play one before the first track that starts in each hour."`
}

// Origin is a stream that a slot relays.
type Origin struct {
	URL      string `json:"url" narrow:"grant,off=suspended"` // without credentials
	Username string `json:"username,omitempty" narrow:"none"`
	Password string `json:"password,omitempty" narrow:"none"`
	Admin    bool   `json:"admin,omitempty" narrow:"none"` // an administrator entered it, so its address may be private

	streamconfig.Authorship
}

// Consent records the privacy settings under which the owner agreed to broadcast non-public videos.
// It mirrors Consent in ingest/fallback, and covers all playlists of a schedule. For the playlists
// whose UUIDs are in Playlists, it also covers videos that are added later.
type Consent struct {
	Videos map[string]catalog.Privacy `json:"videos"` // each video's privacy
	Stream catalog.Privacy            `json:"stream"` // the stream's privacy
	Replay catalog.Privacy            `json:"replay"` // the privacy of the stream's replays

	Playlists []string `json:"playlists,omitempty"`
	// NotPrivate holds the playlists' videos that were not private, if Videos cannot list them all.
	NotPrivate VideoSet `json:"notPrivate,omitempty"`
}

// HasPlaylist reports whether any slot has a playlist or a URL to play. s may be nil.
func (s *Schedule) HasPlaylist() bool {
	return s != nil && slices.ContainsFunc(s.Slots, func(slot Slot) bool { return slot.Playlist != "" || slot.URL != "" })
}

// Slot is an entry of a schedule.
type Slot struct {
	recurrence.Rule
	Name     string `json:"name" narrow:"title" rule:"required,line,min=1,max=100" doc:"Shown to listeners."`
	Playlist string `json:"playlist" narrow:"clear" rule:"line,max=100" doc:"UUID of what plays while no presenter is connected. A show without one plays the fallback."`
	Show     bool   `json:"show" narrow:"prefer=false" doc:"A show starts on time and is saved as a replay of its own. It plays its playlist once, and overrides slots that are not shows."`

	Shuffle    bool     `json:"shuffle,omitempty" narrow:"none" doc:"Play the playlist in random order, without repeats and with an artist's tracks apart."`
	Presenters []string `json:"presenters,omitempty" narrow:"fewer" rule:"max=20" item:"line,max=60" doc:"Names of the presenters who have priority during the show."`
	URL        string   `json:"url,omitempty" narrow:"grant,clear" rule:"line,max=2000" doc:"A live stream to relay. The playlist or other music plays while that fails. Replies show a password as xxxxx, which keeps it."`
}

// Airing is one occurrence of a slot.
type Airing struct {
	*Slot
	Start, End time.Time // in the schedule's zone
}

const episodeSuffix = " - 2006-01-02 15:04"

// EpisodeName returns the name of a show's replay, or "" if a is nil or not a show.
func (a *Airing) EpisodeName() string {
	if a == nil || !a.Show {
		return ""
	}
	return a.Name + a.Start.Format(episodeSuffix)
}

// ShowOf returns the name of the show in a result of EpisodeName.
func ShowOf(episode string) string { return episode[:max(len(episode)-len(episodeSuffix), 0)] }

// SlotError is an error in the slot with the given index.
type SlotError struct {
	Index int
	Field string
	Text  string // shown after the field's name, such as "must be a time"
}

func (e *SlotError) Error() string { return fmt.Sprintf("slot %d: %s %s", e.Index, e.Field, e.Text) }

// Location returns the schedule's time zone.
func (s *Schedule) Location() (*time.Location, error) { return recurrence.Zone(s.TimeZone) }

// CheckSlots normalizes the slots' times, and returns a *SlotError for the first slot that has an
// invalid time or overlaps another now or later. A show may overlap slots that are not shows.
func (s *Schedule) CheckSlots(now time.Time) error {
	const showsOverride = true
	return s.checkSlots(now, showsOverride)
}

// NeedsUpgrade reports whether a valid schedule uses anything that version 0.3 would get wrong.
func (s *Schedule) NeedsUpgrade() bool {
	// A valid schedule fails the check of version 0.3 if a show overlaps a slot that is not a show.
	const showsOverride = false
	return s.Jingles.Playlist != "" || s.checkSlots(time.Time{}, showsOverride) != nil ||
		slices.ContainsFunc(s.Slots, func(slot Slot) bool { return slot.Shuffle || slot.URL != "" || len(slot.Presenters) > 0 })
}

// checkSlots implements CheckSlots. If showsOverride is false, it applies the rule of version 0.3,
// under which a show may not overlap any other slot.
func (s *Schedule) checkSlots(now time.Time, showsOverride bool) error {
	zone, _ := s.Location()
	for i := range s.Slots {
		slot := &s.Slots[i]
		if m := slot.Normalize(); m != nil {
			return &SlotError{Index: i, Field: m.Field, Text: m.Text}
		}
		for _, other := range s.Slots[:i] {
			if showsOverride && slot.Show != other.Show {
				continue
			}
			if day, ok := slot.Overlap(&other.Rule, now.In(zone)); ok {
				return &SlotError{Index: i, Field: "start", Text: fmt.Sprintf("makes %q on %v overlap %q", slot.Name, day, other.Name)}
			}
		}
	}
	return nil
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
	for _, whole := range s.occurrences(from, to) {
		for _, piece := range s.splitAtShows(whole) {
			if piece.overlaps(from, to) {
				airings = append(airings, piece)
			}
		}
	}
	slices.SortFunc(airings, byStart)
	return airings
}

// splitAtShows returns the pieces of an airing that no show overrides. A piece may have no length, or
// end before it starts.
func (s *Schedule) splitAtShows(a Airing) (pieces []Airing) {
	if a.Show {
		return []Airing{a}
	}
	for _, show := range s.occurrences(a.Start, a.End) {
		// Add the piece of a before the show, and continue after the show. Skip a show that ends
		// before the remaining piece starts: in the past, one show may lie within another.
		if show.Show && show.End.After(a.Start) {
			pieces = append(pieces, Airing{Slot: a.Slot, Start: a.Start, End: show.Start})
			a.Start = show.End
		}
	}
	return append(pieces, a)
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
	for i := range s.Slots {
		for p := range s.Slots[i].Between(from, to, zone) {
			airings = append(airings, Airing{Slot: &s.Slots[i], Start: p.Start, End: p.End})
		}
	}
	slices.SortFunc(airings, byStart)
	return airings
}
