package catalog

import (
	"context"
	"errors"
	"slices"
	"time"

	"shoal/cluster/state"
)

// MaxSchedules limits the number of a stream's start times (Event.Schedules). MaxAbsence limits its
// reconnect timeout (Event.Absence).
const (
	MaxSchedules = 100
	MaxAbsence   = 24 * time.Hour
)

// lateStartWindow is how long a scheduled start time still counts as upcoming after it has passed
// without a broadcast.
const lateStartWindow = 6 * time.Hour

// RegisterEvents adds the tables and commands of start times, rehearsals and breaks. The catalog
// and streamconfig must be registered first.
func RegisterEvents(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "events", Steps: []string{eventTables}})
	reg.AddSince(state.CommandSetSecondRelease, updateEvent{}, beginRehearsal{}, endRehearsal{})
}

// eventTables stores each stream's Event and its open rehearsal.
//
// The triggers set Event.Released (the stream has gone live) when a session begins, and clear it
// when the session ends. Clearing it returns the stream to rehearsal. A rollover (see RollOver)
// fires both triggers, so it has no net effect. A stream that runs unattended, such as a pulled
// camera, stays released, because nobody would press Go live after an outage. The trigger
// event_ended recognizes such a stream by its settings: a pulled source, a capture device, a
// fallback, or a dead-air setting with "always". An end_at of 0 marks an open session.
const eventTables = `
CREATE TABLE live_event (
	video_id INTEGER PRIMARY KEY REFERENCES live ON DELETE CASCADE,
	rehearsal INTEGER NOT NULL,
	released INTEGER NOT NULL,
	absence INTEGER NOT NULL -- nanoseconds
) STRICT;

CREATE TABLE rehearsal (
	video_id INTEGER PRIMARY KEY REFERENCES live ON DELETE CASCADE,
	uuid TEXT NOT NULL,
	start_at INTEGER NOT NULL
) STRICT;

CREATE TABLE live_schedule (
	video_id INTEGER NOT NULL REFERENCES video ON DELETE CASCADE,
	start_at INTEGER NOT NULL,
	PRIMARY KEY (video_id, start_at)
) STRICT, WITHOUT ROWID;

CREATE TRIGGER event_ended AFTER UPDATE OF end_at ON session WHEN OLD.end_at = 0 AND NEW.end_at <> 0 BEGIN
	UPDATE live_event SET released = 0 WHERE video_id = NEW.video_id AND NOT EXISTS (
		SELECT 1 FROM stream_config c WHERE c.video_id = NEW.video_id
			AND (c.name IN ('pull', 'capture', 'fallback') OR c.name = 'deadair' AND json_extract(c.value, '$.always')));
END;
CREATE TRIGGER event_begun AFTER INSERT ON session BEGIN
	UPDATE live_event SET released = 1 WHERE video_id = NEW.video_id;
END;
CREATE TRIGGER schedule_over AFTER UPDATE OF is_live ON video WHEN OLD.is_live AND NOT NEW.is_live BEGIN
	DELETE FROM live_schedule WHERE video_id = NEW.id;
END;
`

// Event holds the settings that control how a stream's broadcasts start and end: rehearsal, breaks
// and announced start times. With the zero value, broadcasts start and end with the encoder.
type Event struct {
	// Rehearsal, if true, keeps the encoder's media private until the owner presses Go live.
	Rehearsal bool
	// Released is true once the owner has pressed Go live, and is cleared when the broadcast ends.
	Released bool
	// Absence is the reconnect timeout: how long a broadcast stays open without an encoder, even
	// after a clean stop.
	Absence time.Duration
	// Schedules are the announced start times in ascending order. For a remote stream, this is the
	// only setting that is stored.
	Schedules []time.Time
	// Unattended is true if the stream runs without an operator, as a pulled camera does. Such a
	// stream stays released when its broadcast ends.
	Unattended bool
	// LastBroadcast is the UUID of the latest broadcast that has ended, or "".
	LastBroadcast string
	// Paused is true while the owner has taken the open broadcast off the air for a break.
	// BreakMessage is the owner's message to viewers during the break. Package breaks stores both
	// fields.
	Paused       bool
	BreakMessage string
	// LastBreak is the stored break: the UUID of its broadcast, and its message. Unlike Paused and
	// BreakMessage, it is set even if that broadcast is not open in the catalog.
	LastBreak struct{ Session, Message string }

	lastEnd time.Time // end time of the latest broadcast
}

// Rehearsing reports whether an encoder that connects now starts a rehearsal.
func (e Event) Rehearsing() bool { return e.Rehearsal && !e.Released }

// NextStart returns the next scheduled start time, or the zero time if there is none. The result
// can be up to six hours in the past, provided that no broadcast has ended since that time.
func (e Event) NextStart(now time.Time) time.Time {
	for _, t := range e.Schedules {
		if t.After(now.Add(-lateStartWindow)) && t.After(e.lastEnd) {
			return t
		}
	}
	return time.Time{}
}

// nextStartSQL is the SQL form of NextStart. It expects the enclosing query to name the video table
// v. Its %d verb takes a time in Unix milliseconds, and start times at or before that time are
// ignored.
const nextStartSQL = `(SELECT min(start_at) FROM live_schedule WHERE video_id = v.id
	AND start_at > max(%d, (SELECT coalesce(max(end_at), 0) FROM session WHERE video_id = v.id)))`

// Event returns a stream's Event. It returns the zero value if the video is not a stream.
func (c *Catalog) Event(ctx context.Context, uuid string) (Event, error) {
	return readCached(ctx, c, c.events, uuid, func(q state.Querier) (e Event, err error) {
		migrated, err := hasEvents(ctx, q)
		if err != nil {
			return e, err
		}
		if !migrated {
			return e, nil
		}
		// In the query, e holds the stream's settings, b its stored break and s its last ended
		// session. The two EXISTS columns are Unattended and Paused.
		var id, lastEnd int64
		e, err = queryOne(ctx, q, "stream event", func(s scanner) (e Event, err error) {
			err = s.Scan(&id, &e.Rehearsal, &e.Released, &e.Absence, &lastEnd, &e.LastBroadcast,
				&e.Unattended, &e.Paused, &e.LastBreak.Session, &e.LastBreak.Message)
			if e.Paused {
				e.BreakMessage = e.LastBreak.Message
			}
			return e, err
		}, `SELECT v.id, coalesce(e.rehearsal, 0), coalesce(e.released, 0), coalesce(e.absence, 0),
			coalesce(s.end_at, 0), coalesce(s.uuid, ''), EXISTS (SELECT 1 FROM stream_config c WHERE c.video_id = v.id
				AND (c.name IN ('pull', 'capture', 'fallback') OR c.name = 'deadair' AND json_extract(c.value, '$.always'))),
			EXISTS (SELECT 1 FROM session WHERE uuid = json_extract(b.value, '$.session') AND end_at = 0),
			coalesce(json_extract(b.value, '$.session'), ''), coalesce(json_extract(b.value, '$.message'), '')
			FROM video v LEFT JOIN live_event e ON e.video_id = v.id
			LEFT JOIN stream_config b ON b.video_id = v.id AND b.name = 'break'
			LEFT JOIN session s ON s.id = (SELECT id FROM session WHERE video_id = v.id AND end_at > 0 ORDER BY start_at DESC LIMIT 1)
			WHERE v.uuid = ?`, uuid)
		if err != nil {
			return Event{}, ignoreNotFound(err)
		}
		e.lastEnd = state.Time(lastEnd)
		starts, err := list(ctx, q, "start times", state.ScanColumn[int64],
			`SELECT start_at FROM live_schedule WHERE video_id = ? ORDER BY 1`, id)
		for _, ms := range starts {
			e.Schedules = append(e.Schedules, time.UnixMilli(ms).UTC())
		}
		return e, err
	})
}

// HasStartBetween reports whether a local stream has an announced start between two times.
func (c *Catalog) HasStartBetween(ctx context.Context, from, to time.Time) (bool, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (bool, error) {
		migrated, err := hasEvents(ctx, q)
		if err != nil {
			return false, err
		}
		if !migrated {
			return false, nil
		}
		return state.Value[bool](ctx, q, "start times", `SELECT EXISTS (
			SELECT 1 FROM live_schedule JOIN live USING (video_id) WHERE start_at BETWEEN ? AND ?)`, from.UnixMilli(), to.UnixMilli())
	})
}

func ignoreNotFound(err error) error {
	if isNotFound(err) {
		return nil
	}
	return err
}

// HasEvents reports whether every node supports the settings in Event.
func (c *Catalog) HasEvents(ctx context.Context) (bool, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (bool, error) { return hasEvents(ctx, q) })
}

// hasEvents reports whether eventTables has been applied.
func hasEvents(ctx context.Context, q state.Querier) (bool, error) {
	return state.HasTable(ctx, q, "live_event")
}

// EventChange is a change to an Event. Nil fields stay as they are.
type EventChange struct {
	Rehearsal *bool          `narrow:"kind=held stream"`
	Released  *bool          `narrow:"kind=held stream"` // true to go live, false to return to rehearsal
	Absence   *time.Duration `narrow:"none"`             // reconnect timeout
	Schedules *[]time.Time   `narrow:"none"`
}

// Validate returns ErrInvalid for values that are out of range.
func (e EventChange) Validate() error {
	if e.Absence != nil && (*e.Absence < 0 || *e.Absence > MaxAbsence) {
		return invalid("A break can last at most 24 hours.")
	}
	if e.Schedules == nil {
		return nil
	}
	if len(*e.Schedules) > MaxSchedules {
		return invalid("A stream can have at most %d start times.", MaxSchedules)
	}
	for _, t := range *e.Schedules {
		if !ValidStartTime(t) {
			return invalid("A start time must be between the years 1970 and 9998.")
		}
	}
	return nil
}

// ValidStartTime reports whether t can be a scheduled start time (see Event.Schedules). JSON and
// iCalendar need a four-digit year.
func ValidStartTime(t time.Time) bool { return t.UnixMilli() > 0 && t.UTC().Year() < 9999 }

// UpdateEvent changes a stream's Event. It returns ErrInvalid, ErrNotFound, or state.ErrNotYet
// until every node is upgraded.
func (c *Catalog) UpdateEvent(ctx context.Context, uuid string, change EventChange) error {
	cmd, err := change.command(uuid)
	if err == nil {
		_, err = c.proposer.Propose(ctx, *cmd)
	}
	return err
}

// command validates e and returns the command that applies it to a stream. It returns nil if e is
// nil.
func (e *EventChange) command(uuid string) (*updateEvent, error) {
	if e == nil {
		return nil, nil
	}
	if err := e.Validate(); err != nil {
		return nil, err
	}
	cmd := &updateEvent{UUID: uuid, Rehearsal: e.Rehearsal, Released: e.Released, Absence: e.Absence}
	if e.Schedules != nil {
		cmd.SetSchedules = true
		for _, t := range *e.Schedules {
			cmd.Schedules = append(cmd.Schedules, t.UnixMilli())
		}
	}
	return cmd, nil
}

// updateEvent is the Raft command behind UpdateEvent. Schedules holds Unix milliseconds, and is
// used only if SetSchedules is true.
type updateEvent struct {
	UUID         string         `json:"uuid"`
	Rehearsal    *bool          `json:"rehearsal,omitempty"`
	Released     *bool          `json:"released,omitempty"`
	Absence      *time.Duration `json:"absence,omitempty"`
	SetSchedules bool           `json:"setSchedules,omitempty"`
	Schedules    []int64        `json:"schedules,omitempty"`
}

func (updateEvent) Kind() string { return "catalog.event.update/1" }

func (u updateEvent) Apply(tx *state.Tx) (any, error) {
	ctx := context.Background()
	migrated, err := hasEvents(ctx, tx)
	if err != nil {
		return nil, err
	}
	if !migrated {
		return nil, state.ErrNotYet
	}
	v, err := videoByUUID(ctx, tx, u.UUID)
	if err != nil {
		return nil, err
	}
	if !v.IsLive {
		return nil, ErrNotFound
	}
	// A remote stream has no live settings, and only its start times are stored.
	if v.Live != nil {
		if err := u.applySettings(tx, &v); err != nil {
			return nil, err
		}
	}
	if !u.SetSchedules {
		return nil, nil
	}
	return nil, u.applySchedules(tx, &v)
}

// applySettings stores the rehearsal, Go live and reconnect timeout settings of a local stream.
func (u updateEvent) applySettings(tx *state.Tx, v *Video) error {
	running, err := isRunning(tx, v.ID)
	if err != nil {
		return err
	}
	if _, err := tx.Exec(`INSERT OR IGNORE INTO live_event VALUES (?, 0, 0, 0)`, v.ID); err != nil {
		return err
	}
	// A NULL argument keeps the stored value. If the command turns rehearsal on (?1) and does not
	// set released (?3), released becomes true exactly if a broadcast is running (?4). Turning
	// rehearsal on therefore does not take that broadcast off the air.
	_, err = tx.Exec(`UPDATE live_event SET rehearsal = coalesce(?1, rehearsal), absence = coalesce(?2, absence),
		released = coalesce(?3, CASE WHEN ?1 AND NOT rehearsal THEN ?4 ELSE released END) WHERE video_id = ?5`,
		u.Rehearsal, (*int64)(u.Absence), u.Released, running, v.ID)
	return err
}

// applySchedules replaces the start times of a local or remote stream.
func (u updateEvent) applySchedules(tx *state.Tx, v *Video) error {
	if _, err := tx.Exec(`DELETE FROM live_schedule WHERE video_id = ?`, v.ID); err != nil {
		return err
	}
	for _, ms := range u.Schedules {
		if _, err := tx.Exec(`INSERT OR IGNORE INTO live_schedule VALUES (?, ?)`, v.ID, ms); err != nil {
			return err
		}
	}
	if v.Live == nil { // a remote stream
		return nil
	}
	// If the stream is public, it has a row in the change log (news). A new sequence number there
	// makes federation send an update to remote instances.
	if _, err := tx.Exec(`UPDATE news SET seq = (SELECT max(seq) + 1 FROM news) WHERE video = ? AND gone = 0`, v.UUID); err != nil {
		return err
	}
	_, err := touchVideo(tx, v)
	return err
}

// putRemoteSchedules stores the start times of the remote streams that were just saved.
func (c *Catalog) putRemoteSchedules(ctx context.Context, videos []Video) error {
	for i := range videos {
		if !videos[i].IsLive || videos[i].Remote == nil {
			continue
		}
		err := c.putStartTimes(ctx, videos[i].Remote.URL, usableStartTimes(videos[i].Remote.Schedules))
		// Skip a video that is no longer stored, and a cluster that does not support start times yet.
		if ignoreNotFound(err) != nil && !errors.Is(err, state.ErrNotYet) {
			return err
		}
	}
	return nil
}

// putStartTimes stores the start times of the remote stream with an ActivityPub ID, if they differ.
func (c *Catalog) putStartTimes(ctx context.Context, url string, starts []time.Time) error {
	// Look the video up by URL, because a remote instance could claim a local stream's UUID.
	stored, err := c.VideoElsewhere(ctx, url)
	if err != nil {
		return err
	}
	old, err := c.Event(ctx, stored.UUID)
	if err != nil {
		return err
	}
	if slices.EqualFunc(starts, old.Schedules, isSameMillisecond) {
		return nil
	}
	return c.UpdateEvent(ctx, stored.UUID, EventChange{Schedules: &starts})
}

// usableStartTimes returns the first MaxSchedules valid start times, sorted and without duplicates.
func usableStartTimes(all []time.Time) []time.Time {
	starts := slices.DeleteFunc(slices.Clone(all), func(t time.Time) bool { return !ValidStartTime(t) })
	slices.SortFunc(starts, time.Time.Compare)
	starts = slices.CompactFunc(starts, isSameMillisecond)
	return starts[:min(len(starts), MaxSchedules)]
}

func isSameMillisecond(a, b time.Time) bool { return a.UnixMilli() == b.UnixMilli() }
