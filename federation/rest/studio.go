package rest

import (
	"context"
	"errors"
	"net/http"
	"time"

	"shoal/cluster/state"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
)

const codeLiveNotRunning = "live_not_running"

// studioOperations lists the routes of the studio, the page where an owner monitors and controls a
// stream.
func (a *API) studioOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{ID: "getStudio", Method: "GET", Path: "/studio/{id}", Subject: api.LiveSubject, Access: api.Owner, Summary: "Get a stream's status, health and settings for the studio."}, a.getStudio),
		handle(api.Operation{ID: "endLive", Method: "POST", Path: "/studio/{id}/end", Subject: api.LiveSubject, Access: api.Owner, Summary: "End the current broadcast and disconnect its encoder."}, a.postEnd),
		handle(api.Operation{ID: "rotateKey", Method: "POST", Path: "/studio/{id}/key", Subject: api.LiveSubject, Access: api.Owner, Summary: "Reset the stream key and disconnect any encoder that uses the old one."}, a.postKey),
		handle(api.Operation{ID: "putPoster", Method: "PUT", Path: "/videos/{id}/poster", Subject: api.VideoSubject, Access: api.Owner, Images: true, Summary: "Set a video's thumbnail."}, a.putPoster),
	}
}

func (a *API) getStudio(c *call, _ *None, _ *None) (shape.Studio, error) {
	v := &c.Video
	status, known := a.inspect(c.Context(), v.LiveID())
	live, err := c.renderLiveWithStatus(v, &status, known)
	if err != nil {
		return shape.Studio{}, err
	}
	s := shape.Studio{
		Live: live, RTMPURLs: c.publishURLs(), BackupServers: c.backupServers(), Endpoints: c.endpoints(),
		State: live.State, Viewers: live.Viewers, Delivery: c.viewersByTransport(&live),
		Samples: []shape.StudioSample{}, Findings: []shape.Finding{}, Problems: []shape.StudioProblem{},
		Takeover: int64(v.Live.Takeover), Permanent: v.Live.Permanent, SaveReplay: v.Live.SaveReplay,
		ReplayPrivacy: int64(v.Live.ReplayPrivacy), Declared: v.Live.Declared, ReplayStatus: replayStatus(v),
	}
	s.RTMPURL, s.NoQuorum = s.RTMPURLs[0], a.Isolated()
	if c.CanHoldKey(v) {
		s.StreamKey = v.Live.Key
	}
	if known || len(status.Vitals.Findings) > 0 {
		c.addBroadcastHealth(&s, &status)
	}
	s.Fallback = status.Fallback
	for _, p := range status.Vitals.History {
		s.Problems = append(s.Problems, shape.StudioProblem{Finding: findingOf(p.Finding), Count: p.Count})
	}
	if s.EventSettings, err = c.eventSettings(v); err != nil {
		return s, err
	}
	if err := c.addRehearsalHealth(&s); err != nil {
		return s, err
	}
	s.Schedules, err = c.schedules(v)
	return s, err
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
func (c *call) addBroadcastHealth(s *shape.Studio, b *broadcast.Status) {
	s.Since = shape.Time(b.Since)
	s.Encoder, s.Protocol = b.Encoder, b.Protocol
	if !b.Started.IsZero() {
		end := c.Now
		if b.State == broadcast.Ended {
			end = b.Since
		}
		s.Session = &shape.StudioSession{Start: b.Started, Seconds: max(0, end.Sub(b.Started).Seconds())}
	}
	s.Recording = shape.StudioRecording{On: b.Recording.On, Bytes: b.Recording.Bytes, Seconds: b.Recording.Duration.Seconds()}
	s.Recording.RewindOnly, s.Recording.FreeBytes = b.Recording.On && b.Keep > 0, b.DiskFree
	if b.Recording.Err != nil {
		s.Recording.Error = b.Recording.Err.Error()
	}
	r := &b.Vitals
	s.BitRate, s.FrameRate, s.KeyInterval = r.BitRate, r.FrameRate, r.KeyInterval.Seconds()
	for _, p := range r.Samples {
		s.Samples = append(s.Samples, shape.StudioSample{T: p.At.UnixMilli(), BitRate: p.BitRate, Frames: p.Frames})
	}
	for _, f := range r.Findings {
		s.Findings = append(s.Findings, findingOf(f))
	}
}

// findingOf converts a problem that was detected in the encoder's media to its API form.
func findingOf(f vitals.Finding) shape.Finding {
	return shape.Finding{
		Code: f.Code, Severity: string(f.Severity), Since: f.Since.Round(time.Millisecond), Values: f.Values, Text: vitals.Text(f),
		Format: f.Format,
	}
}

func (a *API) postEnd(c *call, _ *None, _ *None) (None, error) {
	// Return to rehearsal before ending the broadcast, so that an encoder that reconnects at once
	// does not go live. A failure must not keep the broadcast running.
	ctx, cancel := context.WithTimeout(c.Context(), releaseTimeout)
	defer cancel()
	if err := c.setReleased(ctx, false); err != nil {
		a.Log.Warn("failed to return stream to rehearsal before ending it", "video", c.Video.UUID, "error", err)
	}
	err := a.Lives.End(c.Context(), c.Video.LiveID())
	if errors.Is(err, broadcast.ErrNotRunning) {
		return None{}, api.CodeErrorf(http.StatusConflict, codeLiveNotRunning, "The stream is not live.")
	}
	if errors.Is(err, state.ErrNoQuorum) { // the broadcast continues on an unreachable node, so undo the return to rehearsal
		err = errors.Join(err, c.setReleased(c.Context(), true))
	}
	return None{}, err
}

func (a *API) postKey(c *call, _ *None, _ *None) (shape.StreamKey, error) {
	if !c.CanHoldKey(&c.Video) {
		return shape.StreamKey{}, api.Errorf(http.StatusForbidden, "Only the stream's owner or an administrator can change its stream key.")
	}
	v, err := a.catalog.RotateKey(c.Context(), c.Video.UUID)
	if err != nil {
		return shape.StreamKey{}, err
	}
	a.Lives.Expel(v.LiveID()) // disconnect any encoder that uses the old key
	return shape.StreamKey{StreamKey: v.Live.Key}, nil
}
