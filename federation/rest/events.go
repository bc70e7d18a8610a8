package rest

import (
	"context"
	"net/http"
	"time"

	"shoal/cluster/state"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/sys/memo"
)

// This file serves the routes and status details of planned broadcasts ("events").
//
// In a "rehearsal", the encoder's media goes to a separate private stream, which only the stream's
// managers can watch. Pressing Go live ends the rehearsal, which the code calls "releasing" the
// stream. A stream is "paused" during a break that its owner has started: the broadcast stays open,
// and the encoder feeds the rehearsal. A "permanent" stream can be broadcast repeatedly.
//
// API.Lives has this node's in-memory status of broadcasts. API.Offline has the event settings in
// the catalog, plus the changes made while this node was cut off from its cluster's quorum.

const codeAlreadyLive = "already_live"

// returnToRehearsalTimeout limits how long the End stream handler (postEnd) waits for the stream to
// return to rehearsal before it ends the broadcast.
const returnToRehearsalTimeout = 3 * time.Second

// eventOperations lists the routes for rehearsals, start times and the archive of past events.
func (a *API) eventOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:      "goLive",
			Method:  "POST",
			Path:    "/studio/{id}/release",
			Subject: api.LiveSubject,
			Access:  api.Owner,
			Summary: "Go live: end the rehearsal and broadcast from the encoder's next keyframe, or as soon as it connects.",
		}, a.postRelease),
		handle(api.Operation{
			ID:      "cancelGoLive",
			Method:  "DELETE",
			Path:    "/studio/{id}/release",
			Subject: api.LiveSubject,
			Access:  api.Owner,
			Summary: "Return to rehearsal, unless the broadcast has started.",
		}, a.deleteRelease),
		handle(api.Operation{
			ID:      "listUpcoming",
			Method:  "GET",
			Path:    "/upcoming",
			CORS:    true,
			Summary: "List the streams that are waiting to start, the earliest first.",
		}, a.getUpcoming),
		handle(api.Operation{
			ID:      "listCollections",
			Method:  "GET",
			Path:    "/collections",
			CORS:    true,
			Summary: "List the local videos by event and series, the most recent first.",
		}, a.getCollections),
		handle(api.Operation{
			ID:        "getCalendar",
			Method:    "GET",
			Path:      "/lives/{id}/calendar.ics",
			Subject:   api.VideoSubject,
			CORS:      true,
			ReplyType: typeCalendar,
			Summary:   "Get a stream's start times as an iCalendar file.",
		}, a.getCalendar),
	}
}

// postRelease handles Go live.
func (a *API) postRelease(c *call, _, _ *None) (None, error) {
	if err := c.CheckConfigure(); err != nil {
		return None{}, err
	}
	if c.Video.State == catalog.LiveEnded {
		return None{}, catalog.ErrLiveEnded
	}
	return None{}, c.setReleased(c.Context(), true)
}

// deleteRelease undoes Go live, provided that the broadcast has not started yet.
func (a *API) deleteRelease(c *call, _, _ *None) (None, error) {
	if c.onAir(&c.Video) {
		return None{}, api.CodeErrorf(http.StatusConflict, codeAlreadyLive,
			"The broadcast has already started. End it to return to rehearsal.")
	}
	return None{}, c.setReleased(c.Context(), false)
}

// setReleased records whether the owner has pressed Go live. Until then, the encoder's media goes
// to a private rehearsal instead of a broadcast. setReleased does nothing if rehearsals are off for
// the stream.
func (c *call) setReleased(ctx context.Context, released bool) error {
	return c.api.Offline.SetReleased(ctx, &c.Video, c.Caller().ID, released)
}

// onAir reports whether a stream has an open broadcast. It prefers this node's own status, because
// without quorum the catalog does not learn of a start or an end.
func (c *call) onAir(v *catalog.Video) bool {
	if s, known := c.api.Lives.Get(v.LiveID()); known && s.State != broadcast.Waiting {
		return s.State != broadcast.Ended
	}
	return v.State == catalog.Published
}

// mayRehearse reports whether a rehearsal can be running for a video. The video must be a local
// stream (v.Live is set). It must also be paused, or else be off the air and able to start another
// broadcast, because it is waiting for one or is permanent.
func (c *call) mayRehearse(v *catalog.Video) bool {
	if v.Live == nil {
		return false
	}
	if c.paused(v) {
		return true
	}
	canBroadcastAgain := v.State == catalog.WaitingForLive || v.Live.Permanent
	return !c.onAir(v) && canBroadcastAgain
}

// paused reports whether a stream's owner has started a break.
func (c *call) paused(v *catalog.Video) bool {
	e, err := c.api.Offline.Event(c.Context(), v.UUID)
	return err == nil && e.Paused
}

// eventChange validates the event settings of a request: the rehearsal flag, the start times, and
// how long a broadcast waits for an absent encoder. It returns nil if the request would not change
// the existing settings. Clients that send empty values therefore keep working during a rolling
// upgrade, before all nodes support events.
func (c *call) eventChange(b *shape.LiveChange, current catalog.Event) (*catalog.EventChange, error) {
	var change catalog.EventChange
	if b.Rehearsal != nil && *b.Rehearsal != current.Rehearsal {
		change.Rehearsal = b.Rehearsal
	}
	if s := b.AbsenceTimeout; s != nil && *s != seconds(current.Absence) {
		change.Absence = new(time.Duration(*s) * time.Second)
	}
	staysEmpty := len(b.Schedules.Value) == 0 && len(current.Schedules) == 0
	if b.Schedules.Set && !staysEmpty {
		starts := make([]time.Time, len(b.Schedules.Value))
		for i, s := range b.Schedules.Value {
			starts[i] = s.StartAt
		}
		change.Schedules = &starts
	}
	if change == (catalog.EventChange{}) {
		return nil, nil
	}
	if err := change.Validate(); err != nil {
		return nil, err
	}
	isSupported, err := c.api.catalog.HasEvents(c.Context())
	if err == nil && !isSupported { // a rolling upgrade has not finished
		err = state.ErrNotYet
	}
	return &change, err
}

// eventChangeForUpdate is like eventChange, for a request that updates c.Video.
func (c *call) eventChangeForUpdate(b *shape.LiveChange) (*catalog.EventChange, error) {
	current, err := c.api.catalog.Event(c.Context(), c.Video.UUID)
	if err != nil {
		return nil, err
	}
	change, err := c.eventChange(b, current)
	if err == nil && change != nil && change.Rehearsal != nil {
		err = c.CheckConfigure() // turning rehearsal off publishes a running rehearsal
	}
	return change, err
}

// schedules returns a video's start times in PeerTube's form.
func (c *call) schedules(v *catalog.Video) ([]shape.LiveSchedule, error) {
	all := []shape.LiveSchedule{}
	if !v.IsLive {
		return all, nil
	}
	e, err := c.api.catalog.Event(c.Context(), v.UUID)
	for _, t := range e.Schedules {
		all = append(all, shape.LiveSchedule{StartAt: t})
	}
	return all, err
}

// eventSettings returns a stream's rehearsal and break settings, including changes made without
// quorum.
func (c *call) eventSettings(v *catalog.Video) (shape.EventSettings, error) {
	e, err := c.api.Offline.Event(c.Context(), v.UUID)
	return shape.EventSettings{
		Rehearsal:      e.Rehearsal,
		Rehearsing:     e.Rehearsing(),
		AbsenceTimeout: seconds(e.Absence),
		Paused:         e.Paused,
	}, err
}

// breakReporter is implemented by an Options.Lives that can ask other nodes whether a broadcast is
// interrupted.
type breakReporter interface {
	Interrupted(*broadcast.Status) bool
}

// addEventStatus adds a stream's event details to the reply: whether it is on a break or has lost
// its source, when its next broadcast starts, and when its last one ended. It may also change
// reply.State to interrupted.
func (c *call) addEventStatus(reply *shape.Live, v *catalog.Video, status *broadcast.Status) error {
	if !v.IsLive {
		return nil
	}
	e, err := c.api.Offline.Event(c.Context(), v.UUID)
	if err != nil {
		return err
	}
	c.addBreakStatus(reply, v, status, &e)
	if v.State == catalog.WaitingForLive {
		reply.ScheduledAt, err = c.nextStart(v, e)
		if err != nil {
			return err
		}
	}
	// Take the end time from this node's status if it has one, and otherwise from the catalog.
	switch {
	case reply.State == stateEnded && status.State == broadcast.Ended:
		reply.EndedAt = shape.Time(status.Since)
	// A permanent stream goes back to waiting after each broadcast, so it has an end time too.
	case reply.State == stateEnded, reply.State == broadcast.Waiting.String() && reply.Permanent:
		reply.EndedAt, err = c.sessionEnd(e.LastBroadcast)
	}
	return err
}

// addBreakStatus adds to the reply whether the stream is on a break or has lost its source. For a
// delayed broadcast, it also sets e's break fields to what the viewers see.
func (c *call) addBreakStatus(reply *shape.Live, v *catalog.Video, status *broadcast.Status, e *catalog.Event) {
	// showsAsBreak says whether viewers would see an interruption as a break. They do if the owner
	// has paused the stream, or if the broadcast is set to wait for an absent encoder. Absence is
	// the length of that wait.
	showsAsBreak := e.Absence > 0 || e.Paused
	if p := status.Playout; p != nil {
		// This node holds the media back for a fixed time (a safety delay). Playout describes the
		// moment that its viewers are watching, so use that instead of the present.
		e.Paused, e.BreakMessage = p.OnBreak, p.BreakMessage
		showsAsBreak = p.Interrupted && (e.Absence > 0 || e.Paused)
	} else if lives, ok := c.api.Lives.(breakReporter); ok && showsAsBreak && lives.Interrupted(status) {
		// If another node receives the stream, this node's own status may still say "live".
		reply.State = broadcast.Interrupted.String()
	}
	// A break that the owner has not started means that the source was lost, unless the encoder is
	// just returning from a break.
	if showsAsBreak && reply.State == broadcast.Interrupted.String() {
		reply.OnBreak, reply.BreakMessage = true, e.BreakMessage
		reply.SourceLost = !e.Paused && !c.isResuming(v)
	}
}

// isResuming reports whether an interrupted stream's encoder is still connected. During a break,
// the encoder feeds the private rehearsal. After the break it returns to the broadcast only at its
// next keyframe, and until then the source must not be reported as lost.
func (c *call) isResuming(v *catalog.Video) bool {
	s, ok := c.api.Lives.Get(catalog.RehearsalID(v.LiveID()))
	return ok && s.State == broadcast.Running
}

// sessionEnd returns when a session (one broadcast) ended, or nil if the UUID is empty. The result
// is cached until the catalog changes.
func (c *call) sessionEnd(uuid string) (*time.Time, error) {
	if uuid == "" {
		return nil, nil
	}
	end, err := memo.Load(c.api.sessionEnds, c.api.catalog.Index(), uuid, func() (time.Time, error) {
		s, err := c.api.catalog.Session(c.Context(), uuid)
		return s.End, catalog.IgnoreNotFound(err)
	})
	return shape.Time(end), err
}

// rehearsalStatus returns the status of a stream's rehearsal, and reports whether the studio should
// show it. It should if the rehearsal is running, is more recent than any broadcast, or has not
// started because its encoder was rejected. rehearsalsOn is true if the stream's settings or state
// let the caller expect a rehearsal. If it is false and this node knows of no rehearsal, other
// nodes are not queried.
func (c *call) rehearsalStatus(v *catalog.Video, rehearsalsOn bool) (broadcast.Status, bool) {
	id := catalog.RehearsalID(v.LiveID())
	_, isKnownHere := c.api.Lives.Get(id)
	isExpected := isKnownHere || rehearsalsOn
	if !isExpected || !c.mayRehearse(v) {
		return broadcast.Status{}, false
	}
	s, hasStarted := c.api.inspect(c.Context(), id) // unlike Lives.Get, this can ask another node
	if !hasStarted {
		// No rehearsal has started. Findings are the problems detected with an encoder. If there
		// are any, another node has rejected the encoder, and the studio should show why.
		return s, len(s.Vitals.Findings) > 0
	}
	lastBroadcast, _ := c.api.Lives.Get(v.LiveID())
	hasNoBroadcast := lastBroadcast.Started.IsZero()
	isMoreRecent := s.State == broadcast.Running || hasNoBroadcast || s.Since.After(lastBroadcast.Since)
	return s, isMoreRecent
}

// addRehearsalHealth replaces the broadcast's health data in the studio's reply with that of the
// rehearsal's encoder. For a running rehearsal, it also sets the picture size and the codecs. It
// does not change the stream's state, which still shows what viewers see.
func (c *call) addRehearsalHealth(studio *shape.Studio, status *broadcast.Status) error {
	// addBroadcastHealth overwrites these three fields with the rehearsal's values, so save them.
	since, session, recording := studio.Since, studio.Session, studio.Recording
	studio.Samples = studio.Samples[:0]
	// Drop the findings of the broadcast, if there is one. Otherwise keep the findings, because they
	// explain why no broadcast has started.
	hasBroadcast := session != nil
	if hasBroadcast {
		studio.Findings = studio.Findings[:0]
	}
	c.addBroadcastHealth(studio, status)
	studio.RehearsalRunning = status.State == broadcast.Running
	// Restore the saved fields if the rehearsal has stopped, or if it only fills a break in a
	// broadcast. The studio then shows the broadcast's own times and recording.
	if !studio.RehearsalRunning || studio.Paused {
		studio.Since, studio.Session, studio.Recording = since, session, recording
	}
	if !studio.RehearsalRunning {
		return nil
	}
	// Copy only the rehearsal's media format. The URLs are discarded, so they need no directory or
	// token.
	var format shape.Live
	const noPlaylistDir, noTokenQuery = "", ""
	err := c.addBroadcastDetails(&format, status, noPlaylistDir, noTokenQuery)
	l := &studio.Live
	l.Width, l.Height, l.VideoCodec, l.AudioCodec = format.Width, format.Height, format.VideoCodec, format.AudioCodec
	return err
}

// shownQuery is the query for a stream's playback details.
type shownQuery struct {
	Preview bool `json:"preview" default:"false" doc:"Return the running rehearsal, if there is one and the user can manage the stream."`
}

// selectPreview replaces c.Video with its running rehearsal if the caller can manage the stream.
func (c *call) selectPreview() {
	if !c.CanManage(&c.Video) || !c.mayRehearse(&c.Video) {
		return
	}
	if s, ok := c.api.Lives.Get(catalog.RehearsalID(c.Video.LiveID())); ok && s.State == broadcast.Running {
		c.Video = c.Video.Rehearsal()
	}
}

// upcomingQuery is the query for listing streams that are waiting to start.
type upcomingQuery struct {
	Start   int    `json:"start" rule:"min=0,max=10000000" default:"0" doc:"Number of results to skip."`
	Channel string `json:"channel" rule:"line,max=320" doc:"Name of a channel, which may be remote."`
	Account string `json:"account" rule:"line,max=320" doc:"Name of an account, which may be remote."`
	Count   int    `json:"count" rule:"min=1,max=100" default:"12"`
}

func (a *API) getUpcoming(c *call, q *upcomingQuery, _ *None) (shape.Lives, error) {
	all := shape.Lives{Lives: []shape.Live{}}
	f := catalog.VideoFilter{
		Viewer: c.Viewer(), Channel: c.LocalName(q.Channel), Account: c.LocalName(q.Account), Start: q.Start, Count: q.Count,
		States: []catalog.VideoState{catalog.WaitingForLive}, ByNextStart: true,
	}
	if q.Channel != "" || q.Account != "" {
		f.Locality = catalog.LocalAndRemote
	}
	var err error
	if f.Muted, err = c.mutes(); err != nil {
		return all, err
	}
	videos, _, err := a.catalog.Videos(c.Context(), f)
	if err != nil {
		return all, err
	}
	for i := range videos {
		l, err := c.renderLive(&videos[i])
		if err != nil {
			return all, err
		}
		l.State, l.StartedAt = broadcast.Waiting.String(), nil // even if a broadcast has just ended
		if err := c.addRoomDetails(&l, &videos[i]); err != nil {
			return all, err
		}
		all.Lives = append(all.Lives, l)
	}
	return all, nil
}

// addSchedules adds each video's state and start times to a list, as PeerTube does for
// includeScheduledLive.
func (c *call) addSchedules(page []shape.Video, videos []catalog.Video) (err error) {
	for i := range page {
		page[i].State = new(shape.Named(shape.States, int64(videos[i].State)))
		if page[i].LiveSchedules, err = c.schedules(&videos[i]); err != nil {
			return err
		}
	}
	return nil
}
