package station

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"time"

	"shoal/ingest/fallback"
	"shoal/ingest/internal/rotation"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

type onAirReply struct {
	Station   bool    `json:"station" doc:"The stream is a radio station: it has the station setting."`
	Mount     string  `json:"mount" doc:"The station's name under /listen/ and on the Icecast port; may be empty."`
	Source    string  `json:"source" enum:"none,presenter,encoder,schedule,fallback" doc:"An encoder uses the stream key."`
	Name      string  `json:"name" doc:"Of the presenter, or of the slot whose playlist is playing."`
	Title     string  `json:"title" doc:"The current track; may be empty."`
	Listeners int     `json:"listeners"`
	Current   *airing `json:"current" doc:"The slot that is scheduled now, whatever is on the air."`
	Next      *airing `json:"next"`

	Since   *time.Time    `json:"since" doc:"When the source went on the air."`
	Relay   bool          `json:"relay" doc:"The slot's URL is on the air."`
	Track   *currentTrack `json:"track" doc:"Null unless a stored track is playing."`
	UpNext  []comingTrack `json:"upNext" doc:"While a presenter is on the air, what would play if they left now."`
	Refused []refusal     `json:"refused" doc:"Sources that were refused or disconnected in the last day, newest first."`
}

func (s *Service) getOnAir(c *api.Call, _, _ *api.None) (onAirReply, error) {
	id, now := c.Video.LiveID(), s.opts.Now()
	stream, err := s.opts.Store.Get(c.Context(), id)
	reply := onAirReply{Station: stream.Station != nil, Source: "none", Listeners: s.opts.Listeners(c.Video.UUID)}
	if reply.Station {
		reply.Mount = stream.Station.Name
	}
	status, _ := s.opts.Broadcasts.Inspect(c.Context(), id)
	if sourceOf(&status) != "" {
		reply.Source, reply.Name, reply.Title = sourceOf(&status), status.SourceName, s.opts.Title(id)
		// status.Since is on this node's clock. Convert it to the cluster's time.
		reply.Since = new(now.Add(-time.Since(status.Since)).UTC().Round(time.Second))
	}
	var tracks response
	reply.Refused = []refusal{}
	if reply.Station || stream.Schedule != nil || stream.Fallback != "" {
		// The call fails if the ingest node runs an older release. The reply then lists no tracks.
		tracks, _ = s.call(c.Context(), ingestNode(&status), request{Op: opTracks, Stream: id})
		reply.Refused = s.listRefusals(c.Context(), id)
	}
	reply.Relay, reply.Track, reply.UpNext = tracks.Relay, tracks.Track, api.EmptyIfNil(tracks.UpNext)
	for _, a := range comingWeek(stream.Schedule, now) {
		if a.Start.After(now) {
			reply.Next = &a
			break
		}
		reply.Current = &a
	}
	return reply, err
}

func (s *Service) startPlayout(c *api.Call, _, _ *api.None) (api.None, error) {
	if err := c.CheckConfigure(); err != nil {
		return api.None{}, err
	}
	return api.None{}, s.start(c.Context(), &c.Video)
}

// start opens a broadcast as an encoder would and disconnects at once, so that the schedule or the
// fallback takes over.
func (s *Service) start(ctx context.Context, stream *catalog.Video) error {
	id := stream.LiveID()
	if status, _ := s.opts.Lives.Get(id); status.State.IsOpen() {
		return nil
	}
	if !HasFallback(s.opts.Store)(id) {
		return api.CodeErrorf(http.StatusConflict, "nothing_to_play", "Schedule a playlist or choose a fallback first.")
	}
	switch live, err := s.opts.Lives.Register.ByKey(ctx, stream.Live.Key); {
	case err != nil:
		return refusalError(err)
	case live.RehearsalOf != "":
		return api.CodeErrorf(http.StatusConflict, "station_rehearsing", "Turn off rehearsal for this stream first.")
	}
	session, err := s.opts.Lives.Publish(ctx, broadcast.Request{Key: stream.Live.Key, Protocol: fallback.Protocol})
	if err != nil {
		return refusalError(err)
	}
	session.Close(broadcast.CleanStop)
	return nil
}

// refusalError converts the reason why an encoder would be rejected to an API error.
func refusalError(err error) error {
	if r, ok := errors.AsType[*broadcast.Refusal](err); ok {
		return api.Errorf(http.StatusConflict, "The broadcast cannot start: %s.", r.Text)
	}
	if errors.Is(err, broadcast.ErrKeyInUse) { // an encoder has just started it
		return nil
	}
	return err
}

// listRefusals returns each source's last refusal on any node, newest first.
func (s *Service) listRefusals(ctx context.Context, id media.LiveID) []refusal {
	var all []refusal
	for _, reply := range s.callAll(ctx, request{Op: opRefusals, Stream: id}) {
		all = append(all, reply.Refusals...)
	}
	slices.SortStableFunc(all, func(a, b refusal) int { return b.At.Compare(a.At) })
	merged := []refusal{}
	for _, r := range all {
		if i := slices.IndexFunc(merged, func(m refusal) bool { return m.Name == r.Name }); i < 0 {
			merged = append(merged, r)
		} else if r.At.Equal(merged[i].At) {
			// Several nodes have this refusal. The source is blocked if any of them still blocks
			// it.
			merged[i].Blocked = merged[i].Blocked || r.Blocked
		}
	}
	return merged
}

// ingestNode returns the node that holds a broadcast, or "" for this one.
func ingestNode(status *broadcast.Status) string {
	if !status.State.IsOpen() {
		return ""
	}
	return status.Node
}

// control sends a user's request to the ingest node, and returns notDone if that has no effect.
func (s *Service) control(c *api.Call, r request, notDone error) (api.None, error) {
	if err := c.CheckConfigure(); err != nil {
		return api.None{}, err
	}
	r.Stream = c.Video.LiveID()
	status, _ := s.opts.Lives.Get(r.Stream)
	node := ingestNode(&status)
	switch reply, err := s.call(c.Context(), node, r); {
	case err != nil && node != "" && node != s.opts.Self:
		return api.None{}, api.Errorf(http.StatusServiceUnavailable, "The node that plays this station is unreachable or needs an upgrade.")
	case err != nil:
		return api.None{}, err
	case reply.Done:
		return api.None{}, nil
	}
	return api.None{}, notDone
}

type skipRequest struct {
	Video string `json:"video" rule:"line,max=100" doc:"UUID of the track to skip. Nothing happens if another one is playing by now."`
}

func (s *Service) skipTrack(c *api.Call, _ *api.None, body *skipRequest) (api.None, error) {
	notPlaying := api.CodeErrorf(http.StatusConflict, "nothing_playing", "No track is playing.")
	return s.control(c, request{Op: opSkip, Video: body.Video}, notPlaying)
}

func (s *Service) disconnectSource(c *api.Call, _, _ *api.None) (api.None, error) {
	noPresenter := api.CodeErrorf(http.StatusConflict, "no_presenter", "No presenter or encoder is connected.")
	return s.control(c, request{Op: opDisconnect}, noPresenter)
}

func (s *Service) clearRefusals(c *api.Call, _, _ *api.None) (api.None, error) {
	err := c.CheckConfigure()
	if err == nil {
		s.callAll(c.Context(), request{Op: opClear, Stream: c.Video.LiveID()})
	}
	return api.None{}, err
}

type queueRequest struct {
	Video string `json:"video" rule:"required,line,min=1,max=100" doc:"UUID. Only its owner can queue a video that is neither public nor among the station's current music."`
}

func (s *Service) queueTrack(c *api.Call, _ *api.None, body *queueRequest) (api.None, error) {
	if err := c.CheckConfigure(); err != nil {
		return api.None{}, err
	}
	r, err := s.newRequest(c.Context(), &c.Video, c.Caller().ID, body.Video)
	if errors.Is(err, catalog.ErrNotFound) || errors.Is(err, fallback.ErrNotFound) || errors.Is(err, fallback.ErrNotOwner) {
		err = api.Invalid("video", "must be ready to play, and be public, yours or among the station's music")
	}
	if err != nil {
		return api.None{}, err
	}
	return s.control(c, request{Op: opEnqueue, Track: r}, api.Invalid("video", "cannot be added, because at most 50 tracks can wait"))
}

// newRequest checks that a user may queue a video, and returns the entry for the queue of requested
// tracks. If the stream's owner queues a video that is not public, that counts as consent to
// broadcast it. The consent is stored in the entry's Permission.
func (s *Service) newRequest(ctx context.Context, stream *catalog.Video, user int64, ref string) (r rotation.Request, err error) {
	library, id := s.opts.Fallback.Player.Library, stream.LiveID()
	v, err := s.opts.Catalog.Video(ctx, ref)
	if err != nil {
		return r, err
	}
	const noPlaylist, withConsent = "", true
	setting, err := library.Choose(ctx, stream, user, v.UUID, noPlaylist, withConsent)
	// Someone other than the owner may queue a non-public video if the owner has already agreed to
	// its being played. The choice is then made in the owner's name.
	if errors.Is(err, fallback.ErrNotOwner) && s.isPlanned(ctx, id, v.ID) {
		setting, err = library.Choose(ctx, stream, stream.Channel.Account.UserID, v.UUID, noPlaylist, withConsent)
	}
	if err != nil {
		return r, err
	}
	t, trackErr := library.Tracks.Get(ctx, v.ID)
	permission, err := json.Marshal(setting)
	r.Track, r.Permission = rotation.Track{Video: v.ID, Length: v.Duration, Artist: rotation.ArtistKey(t.Artist)}, string(permission)
	return r, errors.Join(trackErr, err)
}

// isPlanned reports whether a video is in one of the playlists that the station may play now.
func (s *Service) isPlanned(ctx context.Context, id media.LiveID, video int64) (found bool) {
	stream, _ := s.opts.Store.Get(ctx, id)
	// Bypass the cache, whose videos may have been withdrawn since.
	// The function plan turns programs into their lists of tracks. An unreadable list is empty.
	_ = s.opts.Fallback.Player.Library.Plan(ctx, id, func(plan func([]fallback.Program) rotation.Plan) {
		sources := plan(programsAt(stream.Schedule, fallbackOf(&stream), s.opts.Now()))
		found = slices.ContainsFunc(sources, func(source rotation.Source) bool { return source.List().Index(video) >= 0 })
	})
	return found
}

func (s *Service) unqueueTrack(c *api.Call, _, _ *api.None) (api.None, error) {
	v, err := s.opts.Catalog.Video(c.Context(), c.Request.PathValue("video"))
	// Removing a video that is unknown or not queued succeeds, and has no effect.
	if err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return api.None{}, err
	}
	entry := rotation.Request{Track: rotation.Track{Video: v.ID}}
	return s.control(c, request{Op: opDequeue, Track: entry}, nil)
}

// startingPlayout wraps the PUT operation that saves a schedule. If the saved schedule is the
// station's first with something to play, the wrapper also starts the broadcast.
func (s *Service) startingPlayout(operations []api.Operation) []api.Operation {
	put := &operations[slices.IndexFunc(operations, func(o api.Operation) bool { return o.Method == http.MethodPut })]
	save := put.Run
	put.Run = func(c *api.Call) error {
		ctx, id := context.WithoutCancel(c.Context()), c.Video.LiveID()
		before, _ := s.opts.Store.Get(ctx, id)
		if err := save(c); err != nil {
			return err
		}
		if after, _ := s.opts.Store.Get(ctx, id); s.isFirstMusic(&before, &after) {
			ctx, cancel := context.WithTimeout(ctx, controlService.Timeout)
			defer cancel()
			if err := s.start(ctx, &c.Video); err != nil { // starting it by hand shows the reason
				s.opts.PlayLog.log.Warn("failed to start station", "live", id, "error", err)
			}
		}
		return nil
	}
	return operations
}

// isFirstMusic reports whether a station's new schedule is the first that has something to play.
func (s *Service) isFirstMusic(before, after *stations.Stream) bool {
	if after.Station == nil || !s.hasMusic(after) {
		return false
	}
	return before.Schedule == nil || !s.hasMusic(before)
}
