package calendar

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/sys/recurrence"
)

const (
	maxSkipped   = 50             // skipped periods in one calendar
	maxRemaining = 24 * time.Hour // how far from now a user may put the end of a broadcast
)

var errNoCalendar = api.Errorf(http.StatusNotFound, "The stream has no schedule.")

type calendarReply struct {
	Value          *StreamCalendar     `json:"value" doc:"Null if the stream does not start by itself."`
	SiteTimeZone   string              `json:"siteTimeZone,omitempty" doc:"If value is null: the zone of another stream's or station's schedule."`
	Now            time.Time           `json:"now" doc:"By the server's clock."`
	ClockConfirmed bool                `json:"clockConfirmed" doc:"Nothing starts by itself while this is false."`
	Current        *recurrence.Period  `json:"current" doc:"The period for which the stream is on the air, if it has a source."`
	Next           *recurrence.Period  `json:"next"`
	Skipped        []recurrence.Period `json:"skipped" doc:"The skipped periods that have yet to start."`
}

type extendRequest struct {
	Minutes int `json:"minutes" rule:"required,min=1,max=720"`
}

type skipRequest struct {
	Start time.Time `json:"start" rule:"required" doc:"One of the next ten starts."`
	Undo  bool      `json:"undo" doc:"Broadcast it after all."`
}

// Operations implements api.Routes.
func (s *Service) Operations() []api.Operation {
	op := func(id, method, path, summary string) api.Operation {
		return api.Operation{
			ID:      id,
			Method:  method,
			Path:    "/lives/{id}/calendar" + path,
			Summary: summary,
			Subject: api.LiveSubject,
			Access:  api.Owner,
		}
	}
	put := op("putStreamCalendar", "PUT", "", "Make a stream go live and end by itself. It rehearses at all other times.")
	put.Since = state.CommandSet050 // an older node would never end the broadcast
	put.Resource = api.StreamSettingResource(settingName)
	return []api.Operation{
		api.Handle(op("getStreamCalendar", "GET", "", "Get the times at which a stream goes live and ends by itself."), s.get),
		api.HandleChecked(put, s.checkPut, withRetries(s.put)),
		api.Handle(op("deleteStreamCalendar", "DELETE", "",
			"Remove a stream's calendar. The stream must not be live, and then waits for Go live."), withRetries(s.remove)),
		api.Handle(op("extendBroadcast", "POST", "/extend", "Postpone the end of a scheduled broadcast."), withRetries(s.extend)),
		api.Handle(op("skipBroadcast", "POST", "/skip", "Skip one scheduled broadcast."), withRetries(s.skip)),
		api.Handle(op("putStreamTimeZone", "PUT", "/zone",
			"Report the organizer's time zone. Replay titles use it if the site has no schedule."), s.putZone),
	}
}

// loadFor checks the caller's permission, and returns the calendar of the request's stream as it is
// now. The result is nil if the stream has no calendar, or on an error.
func (s *Service) loadFor(c *api.Call) (*view, error) {
	if err := c.CheckConfigure(); err != nil {
		return nil, err
	}
	s.opts.Clock.check()
	return s.load(c.Context(), c.Video.LiveID())
}

func (s *Service) get(c *api.Call, _, _ *api.None) (calendarReply, error) {
	v, err := s.loadFor(c)
	reply := calendarReply{Skipped: []recurrence.Period{}}
	reply.Now, reply.ClockConfirmed = s.opts.Clock.read()
	if err != nil {
		return reply, err
	}
	if v == nil || v.isRemoved() {
		reply.SiteTimeZone, err = s.siteTimeZone(c.Context())
		return reply, err
	}
	reply.Value = &v.StreamCalendar
	if p, ok := v.current(); ok {
		reply.Current = &p
	}
	if p, ok := v.next(); ok {
		reply.Next = &p
	}
	for _, p := range v.skippedPeriods(v.now) {
		if p.Start.After(v.now) {
			reply.Skipped = append(reply.Skipped, p)
		}
	}
	return reply, nil
}

func (s *Service) saveAndReply(c *api.Call, v *view) (calendarReply, error) {
	if err := s.save(c.Context(), c.Video.LiveID(), v); err != nil {
		return calendarReply{}, err
	}
	return s.get(c, nil, nil)
}

// checkPut checks the caller's permission, and normalizes the calendar in place.
func (s *Service) checkPut(c *api.Call, in *StreamCalendar) error {
	if err := c.CheckConfigure(); err != nil {
		return err
	}
	return in.normalize(s.opts.Clock.Now())
}

// put creates or replaces a stream's calendar. It refuses times that would end a running broadcast.
func (s *Service) put(c *api.Call, _ *api.None, in *StreamCalendar) (calendarReply, error) {
	v, err := s.loadFor(c)
	if err != nil {
		return calendarReply{}, err
	}
	if err := s.checkStream(c, in); err != nil {
		return calendarReply{}, err
	}
	if v == nil {
		v = new(view)
		v.now, v.confirmed = s.opts.Clock.read()
		// When a broadcast ends during a break, applyEnds skips the current period. A broadcast that
		// ended before the calendar existed must not have that effect, so it is marked as handled.
		v.AppliedBreak, err = s.opts.Catalog.EndedBreak(c.Context(), c.Video.UUID)
		if err != nil {
			return calendarReply{}, err
		}
	}
	v.StreamCalendar = *in
	v.AddedBy = c.User.ID
	v.coming = v.upcoming(v.now)
	_, onAir := v.current()
	if !onAir && s.isOpen(c.Video.LiveID()) {
		return calendarReply{}, api.CodeErrorf(http.StatusConflict, "already_live",
			"The stream is live, and these times would end it. End the stream first.")
	}
	return s.saveAndReply(c, v)
}

// normalize normalizes the rules in place, and returns an API error if the zone or a rule is invalid,
// or if two rules overlap.
func (c *StreamCalendar) normalize(now time.Time) error {
	zone, err := recurrence.Zone(c.TimeZone)
	if err != nil {
		return errInvalidZone()
	}
	for i := range c.Times {
		prefix := fmt.Sprintf("times[%d].", i)
		if m := c.Times[i].Normalize(); m != nil {
			return api.Invalid(prefix+m.Field, m.Text)
		}
		for j := range i {
			if day, ok := c.Times[i].Overlap(&c.Times[j], now.In(zone)); ok {
				return api.Invalid(prefix+"start", fmt.Sprintf("overlaps times[%d] on a %v", j, day))
			}
		}
	}
	return nil
}

// checkStream returns an error if c.Video cannot follow a calendar.
func (s *Service) checkStream(c *api.Call, in *StreamCalendar) error {
	station, err := streamconfig.Get[stations.Settings](c.Context(), s.opts.Settings, c.Video.LiveID(), stations.StationSetting)
	repeats := len(in.Times) > 1 || in.Times[0].Repeat != recurrence.Once
	switch {
	case err != nil:
		return err
	case station != nil:
		return api.Invalid("times", "cannot be set for a radio station, which has its own schedule")
	case c.Video.State == catalog.LiveEnded:
		return catalog.ErrLiveEnded
	case repeats && !c.Video.Live.Permanent:
		return api.Invalid("times", "must be a single date, unless the stream is permanent")
	}
	return nil
}

// remove deletes a stream's calendar and leaves the stream in rehearsal. It refuses while the stream
// is live.
func (s *Service) remove(c *api.Call, _, _ *api.None) (api.None, error) {
	v, err := s.loadFor(c)
	if err != nil {
		return api.None{}, err
	}
	if v == nil {
		return api.None{}, nil // there is no calendar to remove
	}
	if s.isOpen(c.Video.LiveID()) {
		return api.None{}, api.CodeErrorf(http.StatusConflict, "already_live",
			"The stream is live, and nothing would end it. End the stream first.")
	}
	ctx, id := c.Context(), c.Video.LiveID()
	err = s.opts.Catalog.UpdateEvent(ctx, c.Video.UUID, withoutCalendar())
	switch {
	case errors.Is(err, state.ErrNoQuorum):
		// The stream's flags cannot be stored now. A calendar without times keeps the stream in
		// rehearsal until finishRemoval can store them and delete the calendar.
		v.Times, v.Manual = []recurrence.Rule{}, recurrence.Period{}
		return api.None{}, s.save(ctx, id, v)
	case err != nil:
		return api.None{}, err
	}
	return api.None{}, s.opts.Settings.Delete(ctx, id, settingName)
}

// withoutCalendar returns the change that puts a stream in rehearsal and clears its start times. It
// must be applied before a calendar is removed, because the stream's stored flags then apply again,
// and must not put a connected camera on the air.
func withoutCalendar() catalog.EventChange {
	return catalog.EventChange{Rehearsal: new(true), Released: new(false), Schedules: new([]time.Time)}
}

// extend postpones the end of the current broadcast. The longer period is stored as the manual
// period, which takes precedence over the scheduled times.
func (s *Service) extend(c *api.Call, _ *api.None, in *extendRequest) (calendarReply, error) {
	v, err := s.loadFor(c)
	if v == nil {
		return calendarReply{}, cmp.Or(err, error(errNoCalendar))
	}
	period, onAir := v.current()
	if !onAir {
		return calendarReply{}, api.CodeErrorf(http.StatusConflict, "live_not_running", "The stream is not live.")
	}
	period.End = period.End.Add(time.Duration(in.Minutes) * time.Minute)
	if period.End.Sub(v.now) > maxRemaining {
		return calendarReply{}, api.Invalid("minutes", "would put the end more than 24 hours from now")
	}
	v.Manual = period
	return s.saveAndReply(c, v)
}

// skip takes one scheduled period off the air, or puts it back if in.Undo is set.
func (s *Service) skip(c *api.Call, _ *api.None, in *skipRequest) (calendarReply, error) {
	v, err := s.loadFor(c)
	if v == nil {
		return calendarReply{}, cmp.Or(err, error(errNoCalendar))
	}
	comingIndex := slices.IndexFunc(v.coming, startsAt(in.Start))
	skipped := v.skippedPeriods(v.now)
	skippedIndex := slices.IndexFunc(skipped, startsAt(in.Start))
	switch {
	case in.Undo:
		if skippedIndex >= 0 {
			v.unskip(skipped[skippedIndex], v.now)
		}
	case comingIndex >= 0:
		v.skip(v.coming[comingIndex], v.now)
	case skippedIndex < 0: // skipping a period twice is no error
		return calendarReply{}, api.Invalid("start", "must be one of the next ten starts")
	}
	if !in.Undo && len(v.Skipped) > maxSkipped {
		return calendarReply{}, api.Invalid("start", fmt.Sprintf("cannot be skipped, because %d broadcasts already are", maxSkipped))
	}
	return s.saveAndReply(c, v)
}
