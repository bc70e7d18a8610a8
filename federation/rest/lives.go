package rest

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"

	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/media"
	"shoal/internal/sys/effect/loss"
)

// liveOperations lists PeerTube's routes for live streams. PeerTube calls a stream a "live", and
// one broadcast of a stream a "session".
func (a *API) liveOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:      "createLive",
			Method:  "POST",
			Path:    "/videos/live",
			Access:  api.User,
			Images:  true,
			Summary: "Create a live stream.",
		}, a.postLive),
		handle(api.Operation{
			ID:      "getLive",
			Method:  "GET",
			Path:    "/videos/live/{id}",
			Subject: api.LiveSubject,
			Summary: "Get a stream's settings. " +
				"Users who can manage it also get its RTMP URL; its owner and administrators get its stream key.",
		}, a.getLive),
		handle(api.Operation{
			ID:       "updateLive",
			Method:   "PUT",
			Path:     "/videos/live/{id}",
			Subject:  api.LiveSubject,
			Access:   api.Owner,
			Resource: liveResource,
			Summary:  "Update a stream's settings. saveReplay and permanentLive cannot change during a broadcast.",
		}, a.putLive),
		handle(api.Operation{
			ID:      "listLiveSessions",
			Method:  "GET",
			Path:    "/videos/live/{id}/sessions",
			Subject: api.LiveSubject,
			Access:  api.Owner,
			Summary: "List a stream's broadcasts.",
		}, a.getSessions),
	}
}

func (a *API) postLive(c *call, _ *None, b *shape.NewLive) (shape.CreatedVideo, error) {
	if err := a.createLimiter.allow(c.User.ID, c.Now); err != nil {
		return shape.CreatedVideo{}, err
	}
	settings, err := a.catalog.Settings(c.Context())
	if err != nil {
		return shape.CreatedVideo{}, err
	}
	details, err := c.newLive(b, &settings)
	if err != nil {
		return shape.CreatedVideo{}, err
	}
	if details.Event, err = c.eventChange(&b.LiveChange, catalog.Event{}); err != nil {
		return shape.CreatedVideo{}, err
	}
	// Store the thumbnail first, so that no stream is created if the image is invalid.
	details.UUID = string(media.NewLiveID())
	var change catalog.VideoChange
	if err := c.addThumbnailChange(&change, &b.VideoText, details.UUID); err != nil {
		return shape.CreatedVideo{}, err
	}
	details.Original, details.Poster = b.OriginallyAt.Pointer(), change.Poster
	v, err := a.catalog.CreateLive(c.Context(), details)
	wasCreated := v.UUID != ""
	if err != nil && wasCreated {
		// The stream was created, but saving its rehearsal and schedule settings failed. Delete the
		// stream, because it would otherwise publish media that was meant as a private rehearsal.
		return shape.CreatedVideo{}, errors.Join(err, a.endAndDelete(loss.Without(context.WithoutCancel(c.Context())), &v))
	} else if err != nil {
		// No stream was created, so delete the thumbnail that was stored for it.
		a.removeFiles(catalog.Removed{Videos: []string{details.UUID}})
		return shape.CreatedVideo{}, err
	}
	return shape.CreatedVideo{Video: videoID(&v)}, nil
}

// newLive validates a request to create a stream against the instance's settings, and converts it
// for the catalog.
func (c *call) newLive(b *shape.NewLive, settings *catalog.Settings) (details catalog.NewLive, err error) {
	if !settings.Live.Enabled {
		return details, api.CodeErrorf(http.StatusForbidden, codeLiveDisabled, "Live streaming is disabled on this instance.")
	}
	if err := c.checkCanStream(b.ChannelID); err != nil {
		return details, err
	}
	details = catalog.NewLive{
		ChannelID: b.ChannelID, Name: b.Name, Description: b.Description.Value, Support: b.Support.Value, Category: b.Category.Value,
		Licence: b.Licence.Value, Language: b.Language.Value, Tags: b.Tags.Value, NSFW: valueOr(b.NSFW, false),
		Privacy: catalog.Privacy(valueOr(b.Privacy, int64(catalog.Public))), Comments: commentPolicyOf(&b.VideoText),
		NoDownload: !valueOr(b.DownloadEnabled, true),
		Permanent:  valueOr(b.PermanentLive, false), SaveReplay: valueOr(b.SaveReplay, false),
		Latency: catalog.Latency(valueOr(b.LatencyMode, 0)), Takeover: catalog.Takeover(valueOr(b.Takeover, 0)),
	}
	if details.ReplayPrivacy, err = replayPrivacy(&b.LiveChange, details.Privacy); err != nil {
		return details, err
	}
	if details.SaveReplay && !settings.Replays.Allowed {
		return details, api.CodeErrorf(http.StatusForbidden, codeReplaysDisabled, "Replays are disabled on this instance.")
	}
	// hashPasswords requires a password only if a video changes to password protected. A new stream
	// has no previous privacy, so pass Public to make it count as such a change.
	details.PasswordHashes, err = c.hashPasswords(b.VideoPasswords, catalog.Public, details.Privacy)
	return details, err
}

// checkCanStream returns an error unless the caller may create a stream in a channel.
func (c *call) checkCanStream(id int64) error {
	ch, err := c.channelForID(id)
	if err != nil {
		return err
	}
	if !auth.CanStream(c.Caller(), &ch) {
		return api.Invalid("channelId", "belongs to another user")
	}
	// The owner decides this and not the caller, who may have joined that owner's crew.
	isCrewAccount, err := c.api.catalog.IsCrewAccount(c.Context(), ch.Account.UserID)
	if isCrewAccount {
		return api.CodeErrorf(http.StatusForbidden, codeCrewAccount,
			"An account from a crew invitation cannot have streams of its own. An administrator can allow that by giving it a quota.")
	}
	return err
}

// replayPrivacy returns the requested privacy of the replay. If the request sets none, it returns 0
// (catalog.InheritPrivacy), which makes the replay follow its stream.
func replayPrivacy(b *shape.LiveChange, streamPrivacy catalog.Privacy) (catalog.Privacy, error) {
	// A replay follows its stream's privacy unless it has settings of its own. If the request also
	// says so explicitly, the two must agree.
	followsStream := b.ReplaySettings == nil
	if b.ReplayFollowsStream != nil && *b.ReplayFollowsStream != followsStream {
		return 0, api.Invalid("replayFollowsStream", "must be false with replaySettings and true without it")
	}
	if b.ReplaySettings == nil {
		return 0, nil
	}
	p := catalog.Privacy(b.ReplaySettings.Privacy)
	if p == catalog.PasswordProtected && streamPrivacy != catalog.PasswordProtected {
		return 0, api.Invalid("replaySettings.privacy", "can be 5 only if the stream is password protected")
	}
	return p, nil
}

// replayStatus describes how the privacy of a stream's next replay relates to the stream's privacy.
func replayStatus(v *catalog.Video) shape.ReplayStatus {
	return shape.ReplayStatus{ReplayFollowsStream: !v.Live.ReplayExplicit, ReplayMorePublic: v.ReplayMorePublic()}
}

// valueOr returns *p, or fallback if p is nil.
func valueOr[T any](p *T, fallback T) T {
	if p == nil {
		return fallback
	}
	return *p
}

// optionalEnum converts an optional number in a request to the enum type T.
func optionalEnum[T ~int](n *int64) *T {
	if n == nil {
		return nil
	}
	return new(T(*n))
}

func (a *API) getLive(c *call, _ *None, _ *None) (shape.LiveVideo, error) {
	schedules, err := c.schedules(&c.Video)
	if err != nil {
		return shape.LiveVideo{}, err
	}
	live := c.Video.Live
	if live == nil { // a remote stream
		return shape.LiveVideo{
			PermanentLive: c.Video.Remote != nil && c.Video.Remote.Permanent,
			LatencyMode:   int64(catalog.DefaultLatency),
			Shoal:         shape.LiveExtra{RTMPURLs: []string{}},
			Schedules:     schedules,
		}, nil
	}
	reply := shape.LiveVideo{
		PermanentLive: live.Permanent,
		SaveReplay:    live.SaveReplay,
		LatencyMode:   int64(live.Latency),
		Schedules:     schedules,
		Shoal: shape.LiveExtra{
			RTMPURLs:     []string{},
			Takeover:     int64(live.Takeover),
			Declared:     live.Declared,
			ReplayStatus: replayStatus(&c.Video),
		},
	}
	if live.SaveReplay {
		reply.ReplaySettings = &shape.ReplaySettings{Privacy: int64(live.ReplayPrivacy)}
	}
	if c.CanManage(&c.Video) {
		if reply.Shoal.EventSettings, err = c.eventSettings(&c.Video); err != nil {
			return reply, err
		}
		reply.Shoal.RTMPURLs = c.publishURLs()
		// publishURLs returns at least one URL, and the preferred one comes first.
		reply.RTMPURL = &reply.Shoal.RTMPURLs[0]
		if a.RTMPSPort != 0 { // use a host name that the certificate covers
			reply.RTMPSURL = new("rtmps://" + net.JoinHostPort(c.shareOrigin().Hostname(), strconv.Itoa(a.RTMPSPort)) + "/live")
		}
	}
	if c.CanHoldKey(&c.Video) {
		reply.StreamKey = &live.Key
	}
	return reply, nil
}

// maxRTMPURLs limits the RTMP URLs shown for this node.
const maxRTMPURLs = 8

// rtmpURLs returns this node's RTMP URLs, starting with the host that the client used for this
// request. publishURLs extends this list to the whole cluster.
func (c *call) rtmpURLs() []string {
	names := []string{c.encoderOrigin().Hostname()}
	if bound := c.api.RTMPAddr.Unmap(); bound.IsValid() && !bound.IsUnspecified() {
		// RTMP listens on one address. Keep the requested host in the list, because it may reach
		// that address through NAT or a proxy. The exception is a requested IP address with a
		// loopback listener, which no other IP address reaches.
		_, parseErr := netip.ParseAddr(names[0])
		requestedIP := parseErr == nil
		if requestedIP && bound.IsLoopback() {
			names = nil
		}
		names = append(names, bound.String())
	} else if c.api.Hosts != nil {
		names = append(names, c.api.Hosts()...)
	}
	// If the list starts with a local address, also offer the instance's public host name.
	if c.encoderOrigin() != c.Origin {
		names = append(names, c.Origin.Hostname())
	}
	var urls []string
	for _, name := range names {
		host := net.JoinHostPort(name, strconv.Itoa(c.api.RTMPPort))
		if u := "rtmp://" + host + "/live"; !slices.Contains(urls, u) && len(urls) < maxRTMPURLs {
			urls = append(urls, u)
		}
	}
	return urls
}

func (a *API) putLive(c *call, _ *None, b *shape.LiveChange) (None, error) {
	settings, err := a.catalog.Settings(c.Context())
	if err != nil {
		return None{}, err
	}
	if valueOr(b.SaveReplay, false) && !settings.Replays.Allowed {
		return None{}, api.CodeErrorf(http.StatusForbidden, codeReplaysDisabled, "Replays are disabled on this instance.")
	}
	change := catalog.LiveChange{SaveReplay: b.SaveReplay, Permanent: b.PermanentLive}
	privacy, err := replayPrivacy(b, c.Video.Privacy)
	if err != nil {
		return None{}, err
	}
	if err := c.checkReplayNotHidden(privacy); err != nil {
		return None{}, err
	}
	// Saving a privacy of 0 (catalog.InheritPrivacy) makes the replay follow its stream, so do that
	// only if the request asks for it.
	if privacy != 0 || valueOr(b.ReplayFollowsStream, false) {
		change.ReplayPrivacy = &privacy
	}
	change.Latency, change.Takeover = optionalEnum[catalog.Latency](b.LatencyMode), optionalEnum[catalog.Takeover](b.Takeover)
	if change.Event, err = c.eventChangeForUpdate(b); err != nil {
		return None{}, err
	}
	_, err = a.catalog.UpdateLive(c.Context(), c.Video.UUID, change)
	return None{}, err
}

// sessionsQuery is the query for listing a stream's broadcasts.
type sessionsQuery struct {
	Start int `json:"start" rule:"min=0,max=10000000" default:"0" doc:"Number of items to skip."`
	Count int `json:"count" rule:"min=1,max=100" default:"100"`
}

// getSessions lists broadcasts oldest first, as PeerTube does. The catalog returns them newest
// first.
func (a *API) getSessions(c *call, q *sessionsQuery, _ *None) (reply shape.Page[shape.LiveSession], err error) {
	reply.Data = []shape.LiveSession{}
	// Get the total first, to convert an offset from the oldest into an offset from the newest.
	_, total, err := a.catalog.Sessions(c.Context(), c.Video.UUID, catalog.Page{Count: 1})
	if err != nil {
		return reply, err
	}
	reply.Total = &total
	n := min(q.Count, total-q.Start)
	if n <= 0 {
		return reply, nil
	}
	offsetFromNewest := total - q.Start - n
	sessions, _, err := a.catalog.Sessions(c.Context(), c.Video.UUID, catalog.Page{Start: offsetFromNewest, Count: n})
	if err != nil {
		return reply, err
	}
	for i := range slices.Backward(sessions) {
		replay, err := c.replayOf(&sessions[i])
		if err != nil {
			return reply, err
		}
		reply.Data = append(reply.Data, sessionOf(&sessions[i], replay))
	}
	return reply, nil
}

// replayOf returns the IDs of a broadcast's replay, or nil if there is none.
func (c *call) replayOf(s *catalog.Session) (*shape.VideoID, error) {
	if s.Replay == "" {
		return nil, nil
	}
	v, err := c.api.catalog.Video(c.Context(), s.Replay)
	if err != nil {
		return nil, catalog.IgnoreNotFound(err)
	}
	return new(videoID(&v)), nil
}

// peertubeSessionError is PeerTube's LiveVideoError.FFMPEG_ERROR, the closest match for any failed
// broadcast.
const peertubeSessionError = 4

// sessionOf converts a broadcast. replay may be nil.
func sessionOf(s *catalog.Session, replay *shape.VideoID) shape.LiveSession {
	reply := shape.LiveSession{
		ID: s.ID, StartDate: s.Start, EndDate: shape.Time(s.End), EndingProcessed: !s.End.IsZero(), SaveReplay: s.SaveReplay,
		ReplayVideo: replay, Shoal: shape.SessionExtra{Error: shape.Text(s.ErrorMessage())},
	}
	if s.SaveReplay {
		reply.ReplaySettings = &shape.ReplaySettings{Privacy: int64(s.ReplayPrivacy)}
	}
	if s.Error != "" {
		reply.Error = new(int64(peertubeSessionError))
	}
	return reply
}
