package rest

import (
	"net/http"
	"slices"
	"time"

	"shoal/federation/links"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/branding"
	"shoal/internal/live/broadcast"
)

func (a *API) nodeOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:      "getNode",
			Method:  "GET",
			Path:    "/node",
			Summary: "Get the server information used by the web UI.",
		}, a.getNode),
		handle(api.Operation{
			ID:      "getOpenAPI",
			Method:  "GET",
			Path:    "/openapi.json",
			CORS:    true,
			Summary: "Get this OpenAPI document.",
		}, a.getOpenAPI),
	}
}

func (a *API) getNode(c *call, _ *None, _ *None) (shape.Node, error) {
	settings, err := a.catalog.Settings(c.Context())
	if err != nil {
		return shape.Node{}, err
	}
	reply := shape.Node{
		Name: settings.Name, Short: branding.Tagline(settings), Version: a.Version, Source: a.Source, RTMPPort: a.RTMPPort,
		Language: settings.Language, SetUp: settings.SetUp, SecureOrigin: c.secureOrigin(),
		Avatar: c.imagePath(avatars.Slot{Kind: avatars.Avatar}, ""), Banner: c.imagePath(avatars.Slot{Kind: avatars.Banner}, ""),
	}
	isFederated := a.Flows != nil
	if isFederated {
		reply.Host = c.Origin.Host
	}
	if mode := a.sharing.Mode(c.Context()); mode != catalog.SharingOff {
		reply.Sharing = string(mode)
	}
	for _, e := range a.Encoders {
		encoder := shape.Encoder{Live: string(e.Live)}
		if auth.CanAdminister(c.Caller()) {
			encoder.Key = e.Key
		}
		reply.Encoder = append(reply.Encoder, encoder)
	}
	if o := c.guestOrigin(); o != c.Origin {
		reply.ShareOrigin = o.String()
	}
	// A browser on the node itself uses a loopback address, so it needs the node's other addresses
	// for links that other devices can open. Those addresses are of no use if the web server
	// listens only on loopback.
	if a.Hosts != nil && fromLoopback(c.Request) && !c.usesLoopbackListener() {
		reply.Hosts = a.Hosts()
	}
	return reply, nil
}

func (a *API) getOpenAPI(*call, *None, *None) (api.Raw, error) {
	data, err := a.server.Document()
	return api.Raw{Data: data, Cache: "no-cache"}, err
}

func (a *API) playbackOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:      "listShownLives",
			Method:  "GET",
			Path:    "/lives",
			CORS:    true,
			Summary: "List the streams that are live or defined in the configuration file.",
		}, a.getLives),
		handle(api.Operation{
			ID:      "getShownLive",
			Method:  "GET",
			Path:    "/lives/{id}",
			Subject: api.VideoSubject,
			CORS:    true,
			Summary: "Get the playback details of a live stream or replay.",
		}, a.getPlayback),
		handle(api.Operation{
			ID:             "unlockLive",
			Method:         "POST",
			Path:           "/lives/{id}/unlock",
			Subject:        api.VideoSubject,
			SkipVideoCheck: true,
			CORS:           true,
			Summary:        "Exchange a video password for a media token.",
		}, a.postUnlock),
		handle(api.Operation{
			ID:      "getAccessLink",
			Method:  "GET",
			Path:    "/lives/{id}/access-link",
			Subject: api.VideoSubject,
			Access:  api.Owner,
			Summary: "Get the URL fragment that opens a password-protected video without the password.",
		}, a.getAccessLink),
	}
}

// getLives lists the running streams and the streams defined in the configuration file, most
// recently started first.
func (a *API) getLives(c *call, _ *None, _ *None) (shape.Lives, error) {
	all := shape.Lives{Lives: []shape.Live{}}
	var err error
	if c.muted, err = c.mutes(); err != nil {
		return all, err
	}
	running := a.Lives.Running()
	for i := range running {
		const hasStatus = true
		if err := a.addLive(c, &all, string(running[i].ID), &running[i], hasStatus); err != nil {
			return all, err
		}
	}
	for _, id := range a.Declared { // the streams in the configuration file
		if slices.ContainsFunc(running, func(s broadcast.Status) bool { return s.ID == id }) {
			continue
		}
		status, hasStatus := a.Lives.Get(id)
		if err := a.addLive(c, &all, string(id), &status, hasStatus); err != nil {
			return all, err
		}
	}
	slices.SortStableFunc(all.Lives, func(x, y shape.Live) int {
		return valueOr(y.StartedAt, time.Time{}).Compare(valueOr(x.StartedAt, time.Time{}))
	})
	return all, nil
}

// addLive appends a stream to the list if the stream exists and may be listed for the caller. The
// last argument is false if the stream has no recent broadcast status.
func (a *API) addLive(c *call, list *shape.Lives, id string, status *broadcast.Status, hasStatus bool) error {
	v, err := a.catalog.Video(c.Context(), id)
	if err != nil {
		return catalog.IgnoreNotFound(err) // deleted in the meantime
	}
	// Skip rehearsals, streams that the caller may not list, and streams of muted accounts. A
	// rehearsal is not in the catalog, so the lookup above normally fails for it. The explicit
	// check is needed because a remote instance could give one of its videos a rehearsal's ID.
	if status.RehearsalOf != "" || !c.CanList(&v) || slices.Contains(c.muted.Accounts, v.Channel.Account.Name) {
		return nil
	}
	l, err := c.renderLiveWithStatus(&v, status, hasStatus)
	if err != nil {
		return err
	}
	if err := c.addRoomDetails(&l, &v); err != nil {
		return err
	}
	list.Lives = append(list.Lives, l)
	return nil
}

// getPlayback returns everything that the web player needs to play a stream, replay or upload.
func (a *API) getPlayback(c *call, q *shownQuery, _ *None) (shape.Live, error) {
	if q.Preview {
		c.selectPreview()
	}
	c.refreshIfStale()
	reply, err := c.renderPlayback(q.Preview)
	reply.Mesh, reply.Swarm = c.sharingOffers()
	// A CDN delivers only local videos that need no token, and never a rehearsal.
	if a.cdn != nil && !q.Preview && c.Video.Remote == nil && !auth.NeedsToken(&c.Video) {
		reply.CDN = a.cdn.URLFor(c.Request)
	}
	if err == nil && !q.Preview {
		reply.Push, err = c.pushOffer()
	}
	return reply, err
}

// renderPlayback is like renderLive for c.Video, with the details that only the player needs. It
// leaves out the URLs for peer-to-peer sharing, the CDN and pushed updates, which depend on the
// caller's address. The preview argument is true if the caller asked for the rehearsal.
func (c *call) renderPlayback(preview bool) (shape.Live, error) {
	a := c.api
	reply, err := c.renderLive(&c.Video)
	reply.Plugins = c.api.Plugins != nil && c.api.Plugins.HasModules(c.Context())
	if c.Video.Remote == nil {
		reply.Node = a.shortNodeID()
	}
	reply.Captions = c.liveCaptions()
	reply.Discussion = c.discussion()
	c.addDownloads(&reply, &c.Video)
	// Credit names the server from which the stream is relayed, if any.
	reply.Credit, reply.Languages = c.credit(reply.State), c.hasLanguages()
	// The "line" is the node's Internet connection, which may have no room for another viewer.
	line := c.lineAccess()
	reply.Full, reply.Line = line.Full, line.state()
	// Those who manage a video are admitted even if the node is full.
	reply.Exempt = c.CanManage(&c.Video)
	if err == nil && !preview {
		reply.Rooms, err = c.rooms()
	}
	if err == nil && !c.Video.IsLive && c.Video.Remote == nil {
		// The video is an upload, rather than a replay, if the catalog has an upload record for it.
		_, uploadErr := a.catalog.Upload(c.Context(), c.Video.UUID)
		reply.Uploaded, reply.Partial = uploadErr == nil, c.isPartial(&c.Video)
	}
	if err != nil {
		return reply, err
	}
	// Only a permanent stream that is off the air links to its last replay.
	if !reply.Permanent || links.OnAir(&c.Video) {
		return reply, nil
	}
	reply.NextRef, err = c.lastReplay(&c.Video)
	return reply, err
}

// lastReplay returns the UUID of the replay of a stream's last broadcast. It returns "" if the
// caller may neither list nor manage that replay. The check is needed because a public stream must
// not reveal the link to an unlisted replay.
func (c *call) lastReplay(live *catalog.Video) (string, error) {
	s, err := c.api.catalog.SessionOf(c.Context(), live.UUID)
	if err != nil {
		return "", catalog.IgnoreNotFound(err)
	}
	if s.Replay == "" {
		return "", nil
	}
	v, err := c.api.catalog.Video(c.Context(), s.Replay)
	if err != nil {
		return "", catalog.IgnoreNotFound(err)
	}
	if !c.CanList(&v) && !c.CanManage(&v) {
		return "", nil
	}
	return v.UUID, nil
}

// postUnlock exchanges a video's password for a media token. For a video without passwords, it
// issues a token if the caller may watch the video.
func (a *API) postUnlock(c *call, _ *None, b *shape.Unlock) (shape.Token, error) {
	if c.Video.Privacy != catalog.PasswordProtected {
		if err := c.CheckVideo(&c.Video, c.Request.PathValue("id")); err != nil {
			return shape.Token{}, err
		}
		return c.tokenReply()
	}
	if err := c.CheckVideoPassword(&c.Video, b.Password); err != nil {
		return shape.Token{}, err
	}
	// The password grants access, not the caller's account, so the token must not name the user.
	// tokenReply would name the user, so call auth directly.
	const defaultLifetime = 0
	token, expires, err := c.api.auth.MediaToken(c.Context(), &c.Video, defaultLifetime)
	return shape.Token{Token: token, Expires: expires}, err
}

// getAccessLink returns the access key as a URL fragment, because browsers never send a fragment to
// a server, not even in the Referer header.
func (a *API) getAccessLink(c *call, _ *None, _ *None) (shape.AccessLink, error) {
	key, err := a.auth.AccessKey(c.Context(), &c.Video)
	if err != nil {
		return shape.AccessLink{}, err
	}
	if key == "" {
		return shape.AccessLink{}, api.Errorf(http.StatusConflict, "Only a password-protected video has an access link.")
	}
	return shape.AccessLink{Fragment: "#access=" + key}, nil
}

// shortNodeID returns this node's short ID, or "" outside a cluster.
func (a *API) shortNodeID() string {
	if a.Servers == nil {
		return ""
	}
	return a.Servers.Self()
}
