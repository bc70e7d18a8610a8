package rest

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"shoal/cluster/state"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/live/broadcast"
	streamstatus "shoal/internal/live/status"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
)

const codeLiveNotRunning = "live_not_running"

// studioOperations lists the routes of the studio, the page where an owner monitors and controls a
// stream.
func (a *API) studioOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:      "listStreamStatuses",
			Method:  "GET",
			Path:    "/studio",
			Access:  api.User,
			Summary: "Get the status of each broadcast and rehearsal that the user can manage.",
		}, a.getStatuses),
		handle(api.Operation{
			ID:      "getStudio",
			Method:  "GET",
			Path:    "/studio/{id}",
			Subject: api.LiveSubject,
			Access:  api.Owner,
			Summary: "Get a stream's status, health and settings for the studio.",
		}, a.getStudio),
		handle(api.Operation{
			ID:      "endLive",
			Method:  "POST",
			Path:    "/studio/{id}/end",
			Subject: api.LiveSubject,
			Access:  api.Owner,
			Summary: "End the current broadcast and disconnect its encoder.",
		}, a.postEnd),
		handle(api.Operation{
			ID:      "rotateKey",
			Method:  "POST",
			Path:    "/studio/{id}/key",
			Subject: api.LiveSubject,
			Access:  api.Owner,
			Summary: "Reset the stream key and disconnect any encoder that uses the old one.",
		}, a.postKey),
		handle(api.Operation{
			ID:       "putPoster",
			Method:   "PUT",
			Path:     "/videos/{id}/poster",
			Subject:  api.VideoSubject,
			Access:   api.Owner,
			Images:   true,
			Resource: api.VideoResource,
			Summary:  "Set a video's thumbnail.",
		}, a.putPoster),
	}
}

// getStudio returns a stream's settings, and the status and health of its broadcast. If a rehearsal
// is running or is more recent, the health data describes the rehearsal instead. A rehearsal is the
// encoder's private media before Go live or during a break. "Findings" are the problems that are
// currently detected in the encoder's media, and "problems" are their history.
func (a *API) getStudio(c *call, _ *None, _ *None) (shape.Studio, error) {
	v := &c.Video
	status, hasStatus := a.inspect(c.Context(), v.LiveID())
	live, err := c.renderLiveWithStatus(v, &status, hasStatus)
	if err != nil {
		return shape.Studio{}, err
	}
	studio := shape.Studio{
		Live: live, RTMPURLs: c.publishURLs(), BackupServers: c.backupServers(), Endpoints: c.endpoints(),
		State: live.State, Viewers: live.Viewers, Delivery: c.viewersByTransport(&live),
		Samples: []shape.StudioSample{}, Findings: []shape.Finding{}, Problems: []shape.StudioProblem{},
		Takeover: int64(v.Live.Takeover), Permanent: v.Live.Permanent, SaveReplay: v.Live.SaveReplay,
		ReplayPrivacy: int64(v.Live.ReplayPrivacy), Declared: v.Live.Declared, ReplayStatus: replayStatus(v),
	}
	studio.RTMPURL, studio.NoQuorum = studio.RTMPURLs[0], a.Isolated()
	if c.CanHoldKey(v) {
		studio.StreamKey = v.Live.Key
	}
	// Even without a broadcast there can be findings, which explain why an encoder was rejected.
	if hasStatus || len(status.Vitals.Findings) > 0 {
		c.addBroadcastHealth(&studio, &status)
	}
	// The recorder also runs during a talk that gets no replay. Report such a recording as being
	// only for rewind.
	if studio.Recording.On {
		if s, err := a.catalog.Session(c.Context(), status.Session); err == nil && !s.SaveReplay {
			studio.Recording.RewindOnly = true
		}
	}
	studio.Fallback = status.Fallback
	for _, p := range status.Vitals.History {
		studio.Problems = append(studio.Problems, shape.StudioProblem{Finding: findingOf(p.Finding), Count: p.Count})
	}
	if studio.EventSettings, err = c.eventSettings(v); err != nil {
		return studio, err
	}
	var rehearsal *broadcast.Status
	expectsRehearsal := studio.Rehearsal || studio.Paused // rehearsals are on, or there is a break
	if s, ok := c.rehearsalStatus(v, expectsRehearsal); ok {
		rehearsal = &s
		if err := c.addRehearsalHealth(&studio, rehearsal); err != nil {
			return studio, err
		}
	}
	// If no node has a status but the catalog has an open broadcast, studio.State is "interrupted".
	// studio.Status, a summary that is built from the empty status, must say the same.
	if !hasStatus && studio.State == broadcast.Interrupted.String() {
		status.State = broadcast.Interrupted
	}
	studio.Status = streamstatus.Of(&status, rehearsal, studio.Paused)
	studio.Schedules, err = c.schedules(v)
	return studio, err
}

// inspect returns a stream's status. If a.Lives is an inspector, the status includes the health
// data from the ingest node, which may be another node.
func (a *API) inspect(ctx context.Context, id media.LiveID) (broadcast.Status, bool) {
	if l, ok := a.Lives.(inspector); ok {
		return l.Inspect(ctx, id)
	}
	return a.Lives.Get(id)
}

// inspector is implemented by an Options.Lives that can ask the ingest node for a stream's status.
type inspector interface {
	Inspect(context.Context, media.LiveID) (broadcast.Status, bool)
}

// addBroadcastHealth adds the details of the current or most recent broadcast.
func (c *call) addBroadcastHealth(studio *shape.Studio, status *broadcast.Status) {
	studio.Since = shape.Time(status.Since)
	studio.Encoder, studio.Protocol = status.Encoder, status.Protocol
	if !status.Started.IsZero() {
		end := c.Now
		if status.State == broadcast.Ended {
			end = status.Since
		}
		studio.Session = &shape.StudioSession{Start: status.Started, Seconds: max(0, end.Sub(status.Started).Seconds())}
	}
	studio.Recording = shape.StudioRecording{
		On:      status.Recording.On,
		Bytes:   status.Recording.Bytes,
		Seconds: status.Recording.Duration.Seconds(),
	}
	// Keep is above 0 if the recorder retains only the most recent media, for rewind.
	studio.Recording.RewindOnly, studio.Recording.FreeBytes = status.Recording.On && status.Keep > 0, status.DiskFree
	if status.Recording.Err != nil {
		studio.Recording.Error = status.Recording.Err.Error()
	}
	health := &status.Vitals
	// This function may run again for a rehearsal. Keep the first report on the Internet connection.
	studio.Internet = cmp.Or(studio.Internet, health.Internet)
	studio.BitRate, studio.FrameRate, studio.KeyInterval = health.BitRate, health.FrameRate, health.KeyInterval.Seconds()
	for _, p := range health.Samples {
		studio.Samples = append(studio.Samples, shape.StudioSample{T: p.At.UnixMilli(), BitRate: p.BitRate, Frames: p.Frames})
	}
	for _, f := range health.Findings {
		studio.Findings = append(studio.Findings, findingOf(f))
	}
}

// findingOf converts a problem that was detected in the encoder's media to its API form.
func findingOf(f vitals.Finding) shape.Finding {
	return shape.Finding(streamstatus.Describe(f))
}

func (a *API) postEnd(c *call, _ *None, _ *None) (None, error) {
	// Return to rehearsal before ending the broadcast, so that an encoder that reconnects at once
	// does not go live. A failure must not keep the broadcast running.
	ctx, cancel := context.WithTimeout(c.Context(), returnToRehearsalTimeout)
	defer cancel()
	const released = false // undoes Go live
	if err := c.setReleased(ctx, released); err != nil {
		a.Log.Warn("failed to return stream to rehearsal before ending it", "video", c.Video.UUID, "error", err)
	}
	err := a.Lives.End(c.Context(), c.Video.LiveID())
	if errors.Is(err, broadcast.ErrNotRunning) {
		return None{}, api.CodeErrorf(http.StatusConflict, codeLiveNotRunning, "The stream is not live.")
	}
	if errors.Is(err, state.ErrNoQuorum) {
		// The broadcast continues on a node that cannot be reached, so undo the return to
		// rehearsal.
		err = errors.Join(err, a.Offline.EndFailed(c.Context(), &c.Video, c.Caller().ID))
	}
	return None{}, err
}

func (a *API) postKey(c *call, _ *None, _ *None) (shape.StreamKey, error) {
	if !c.CanHoldKey(&c.Video) {
		return shape.StreamKey{}, api.Errorf(http.StatusForbidden,
			"Only the stream's owner, its crew or an administrator can change its stream key.")
	}
	v, err := a.catalog.RotateKey(c.Context(), c.Video.UUID)
	if err != nil {
		return shape.StreamKey{}, err
	}
	a.Lives.Expel(v.LiveID()) // disconnect any encoder that uses the old key
	return shape.StreamKey{StreamKey: v.Live.Key}, nil
}
