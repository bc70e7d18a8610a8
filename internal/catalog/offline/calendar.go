package offline

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/recurrence"
)

// CalendarSetting is the name of the stream setting that holds a calendar and its Overrides.
const CalendarSetting = "calendar"

// Overrides is the part of a stream's calendar that records the buttons Go live, Extend, Skip and
// End stream. It is declared here because restrictCalendar, which runs in a Raft command, combines
// two versions of it. Its JSON omits no field, because restrictCalendar uses it as a patch, in
// which an omitted field would keep its old value.
type Overrides struct {
	// Manual is the period that Go live or Extend has put on the air. It overrides the schedule.
	Manual recurrence.Period `json:"manual" narrow:"empty"`
	// Skipped takes the scheduled periods that overlap it off the air.
	Skipped []recurrence.Period `json:"skipped" narrow:"more"`
	// Ended is the time of the last End stream.
	Ended time.Time `json:"ended" narrow:"higher"`
	// EndPending is set if End stream was pressed while the clock could not be trusted. It stays
	// set until it is known which period was ended.
	EndPending bool `json:"endPending" narrow:"prefer=true"`
}

// Restrict adds to o every Skip and End stream of other, a conflicting version of the same
// calendar. It never puts anything on the air.
func (o *Overrides) Restrict(other Overrides) {
	for _, p := range other.Skipped {
		isSame := func(q recurrence.Period) bool { return q.Start.Equal(p.Start) && q.End.Equal(p.End) }
		if !slices.ContainsFunc(o.Skipped, isSame) {
			o.Skipped = append(slices.Clip(o.Skipped), p)
		}
	}
	// An End stream cancels the manual period if it came after its start, or if its time is unknown.
	if other.EndPending || other.Ended.After(o.Manual.Start) {
		o.Manual = recurrence.Period{}
	}
	if other.Ended.After(o.Ended) {
		o.Ended = other.Ended
	}
	o.EndPending = o.EndPending || other.EndPending
}

// restrictCalendar handles a calendar change that was queued without quorum, and that the cluster
// has now refused. The change's End stream and Skip must still take effect, so it adds them to the
// calendar that the cluster has stored.
func (m *merge) restrictCalendar(e entry) error {
	const row = ` WHERE name = ?1 AND video_id = (SELECT id FROM video WHERE uuid = ?2)`
	stored, err := state.One(context.Background(), m.tx, "calendar", nil, state.ScanColumn[string],
		`SELECT value FROM stream_config`+row, CalendarSetting, e.Video)
	if err != nil {
		return err
	}
	var current, refused Overrides
	if json.Unmarshal([]byte(stored), &current) != nil || json.Unmarshal([]byte(e.target().Value), &refused) != nil {
		return errConflict // the calendar has been removed
	}
	current.Restrict(refused)
	patch, err := json.Marshal(current)
	if err != nil {
		return err
	}
	_, err = m.tx.Exec(`UPDATE stream_config SET value = json_patch(value, ?3)`+row, CalendarSetting, e.Video, string(patch))
	return err
}
