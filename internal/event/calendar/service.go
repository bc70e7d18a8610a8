package calendar

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/offline"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/sys/clock"
	"shoal/internal/sys/recurrence"
)

const settingName = offline.CalendarSetting

// Cluster is the part of cluster.Node that a Service uses.
type Cluster interface {
	// Leads reports whether the node is the Raft leader.
	Leads() bool
	// Quorum reports whether the node can commit changes.
	Quorum() bool
}

// Options configures a Service.
type Options struct {
	Settings *streamconfig.Store
	Catalog  *offline.Store
	Lives    *broadcast.Lives
	Clock    *Clock
	Self     string // the node's ID
	Cluster  Cluster
	Review   *grants.Review // may be nil
	Log      *slog.Logger
}

// Service runs the calendars on one node, and implements offline.Calendar. It is safe for
// concurrent use.
type Service struct {
	opts          Options
	manualAtStart map[media.LiveID]recurrence.Period // each calendar's Manual when New ran

	mu          sync.Mutex
	streams     []media.LiveID // those with a calendar
	cache       map[media.LiveID]decoded
	unsaved     map[media.LiveID]change
	breakStarts map[media.LiveID]sessionStart
}

// decoded caches a parsed calendar and its coming periods, because every guest's status request needs
// them. Periods start and end on the minute, so an entry is valid until the minute or the calendar's
// JSON text changes.
type decoded struct {
	text     string
	minute   time.Time
	calendar calendar
	coming   []recurrence.Period
}

// change is a calendar that could not be stored. text is its JSON, and base is the stored JSON that it
// was meant to replace.
type change struct{ base, text string }

// rebase merges c into a stored calendar that has changed since c was made. The stored calendar wins,
// except for the parts of c that take the stream off the air, such as an End stream.
func (c change) rebase(stored string) (change, error) {
	var ours, theirs calendar
	if err := json.Unmarshal([]byte(c.text), &ours); err != nil {
		return c, err
	}
	if err := json.Unmarshal([]byte(stored), &theirs); err != nil {
		return c, err
	}
	theirs.Restrict(ours.Overrides)
	text, err := json.Marshal(theirs)
	return change{base: stored, text: string(text)}, err
}

// New returns a Service. It must be set as the catalog's calendar before sources can connect.
func New(ctx context.Context, o Options) (*Service, error) {
	s := &Service{
		opts:          o,
		manualAtStart: map[media.LiveID]recurrence.Period{},
		cache:         map[media.LiveID]decoded{},
		unsaved:       map[media.LiveID]change{},
		breakStarts:   map[media.LiveID]sessionStart{},
	}
	entries, err := o.Settings.List(ctx, settingName)
	if err != nil {
		return nil, fmt.Errorf("read calendars: %w", err)
	}
	for _, e := range entries {
		var c calendar
		if e.Decode(&c) == nil { // load reports the error
			s.manualAtStart[e.Stream] = c.Manual
		}
	}
	return s, nil
}

// load returns a stream's calendar at this moment, or nil if it has none.
func (s *Service) load(ctx context.Context, id media.LiveID) (*view, error) {
	v, err := s.read(ctx, id)
	if v == nil {
		return nil, err
	}
	if err := s.applyEnds(ctx, id, v); err != nil {
		return nil, err
	}
	return v, nil
}

// read is like load, but does not call applyEnds, which brings the view up to date with broadcasts
// that have ended during a break or while the clock was unconfirmed.
func (s *Service) read(ctx context.Context, id media.LiveID) (*view, error) {
	waiting := s.opts.Review.Waiting(ctx)
	stored, err := streamconfig.Get[json.RawMessage](ctx, s.opts.Settings, id, settingName)
	if stored == nil {
		return nil, err
	}
	v := &view{stored: string(*stored)}
	v.now, v.confirmed = s.opts.Clock.read()

	s.mu.Lock()
	defer s.mu.Unlock()
	text := v.stored
	// A change that this node could not store takes the place of the stored calendar.
	if c, ok := s.unsaved[id]; ok {
		if c.base != v.stored {
			if c, err = c.rebase(v.stored); err != nil {
				return nil, fmt.Errorf("merge calendar: %w", err)
			}
		}
		v.unsaved = s.unsaved[id]
		text = c.text
	}
	d := s.cache[id]
	minute := v.now.Truncate(time.Minute)
	if d.text != text || !d.minute.Equal(minute) {
		d = decoded{text: text, minute: minute}
		if err := json.Unmarshal([]byte(text), &d.calendar); err != nil {
			return nil, fmt.Errorf("decode calendar: %w", err)
		}
		d.coming = d.calendar.upcoming(minute)
		s.cache[id] = d
	}
	v.calendar, v.coming = d.calendar, d.coming
	v.manualIsOld = v.Manual.Start.Equal(s.manualAtStart[id].Start)
	v.waiting = waitingRules(id, v.Times, waiting)
	return v, nil
}

func (s *Service) save(ctx context.Context, id media.LiveID, v *view) error {
	v.Changed = v.now
	return s.store(ctx, id, v)
}

// store writes v, and forgets the unsaved change that it includes. It returns
// streamconfig.ErrConflict if v is outdated, because a Skip could otherwise undo an End stream.
func (s *Service) store(ctx context.Context, id media.LiveID, v *view) error {
	if err := s.opts.Settings.Replace(ctx, id, settingName, v.stored, v.calendar); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	// A newer unsaved change may have been made since v was read. That one must stay.
	if s.unsaved[id] == v.unsaved {
		delete(s.unsaved, id)
	}
	return nil
}

// keepIfUnsaved does nothing if saveErr is nil. Without quorum, the offline queue takes a change, so
// an error normally means that the disk accepts no writes. The change then has nowhere to go but
// memory, where it applies on this node until Run manages to store it. Otherwise a camera would be
// public again right after End stream. saveErr is logged and not returned.
func (s *Service) keepIfUnsaved(id media.LiveID, v *view, saveErr error) error {
	if saveErr == nil {
		return nil
	}
	s.opts.Log.Warn("failed to store a change to a calendar; it applies on this node", "stream", id, "error", saveErr)
	text, err := json.Marshal(v.calendar)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unsaved[id] = change{base: v.stored, text: string(text)}
	return nil
}

// Has implements offline.Calendar.
func (s *Service) Has(ctx context.Context, uuid string) (bool, error) {
	v, err := s.read(ctx, media.LiveID(uuid))
	return v != nil, err
}

// Apply implements offline.Calendar. If the stream has a calendar, it changes event so that the stream
// rehearses, and is released to viewers only while a period is on the air.
func (s *Service) Apply(ctx context.Context, uuid string, event *catalog.Event) error {
	v, err := s.load(ctx, media.LiveID(uuid))
	if v == nil {
		return err
	}
	event.Rehearsal = true
	_, event.Released = v.current()
	// An unconfirmed clock may be wrong about which starts are next, so announced ones come first.
	if v.confirmed || event.NextStart(v.now).IsZero() && clock.Plausible(v.now) {
		event.Schedules = v.starts()
	}
	return nil
}

// SetReleased implements offline.Calendar. It applies Go live if released is true, and otherwise End
// stream. It reports whether the stream has a calendar.
func (s *Service) SetReleased(ctx context.Context, uuid string, released bool) (bool, error) {
	id := media.LiveID(uuid)
	ctx = offline.Essential(ctx) // both buttons work without quorum, in every kind of cluster
	for attempt := 1; ; attempt++ {
		v, err := s.load(ctx, id)
		if v == nil {
			return false, err
		}
		if released {
			v.goLive()
		} else {
			v.end()
			v.EndedBy = auth.UserOf(ctx)
		}
		err = s.save(ctx, id, v)
		if !shouldRetry(err, attempt) {
			return true, s.keepIfUnsaved(id, v, err)
		}
	}
}
