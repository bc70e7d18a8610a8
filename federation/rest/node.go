package rest

import (
	"cmp"
	"errors"
	"slices"

	"shoal/federation/links"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/live/broadcast"
)

func (a *API) nodeCalls() []operation {
	return []operation{
		answered(operation{id: "getNode", method: "GET", path: "/node", summary: "Get the server information used by the web UI."}, a.getNode),
		answered(operation{id: "getOpenAPI", method: "GET", path: "/openapi.json", open: true, summary: "Get this OpenAPI document."}, a.getDocument),
	}
}

func (a *API) getNode(c *call, _ *none, _ *none) (shape.Node, error) {
	settings, err := a.catalog.Settings(c.ctx())
	if err != nil {
		return shape.Node{}, err
	}
	n := shape.Node{
		Name: settings.Name, Short: settings.Short, Version: a.Version, Source: a.Source, RTMPPort: a.RTMPPort,
		Language: settings.Language, SetUp: settings.SetUp,
		Avatar: c.path(avatars.Slot{Kind: avatars.Avatar}, ""), Banner: c.path(avatars.Slot{Kind: avatars.Banner}, ""),
	}
	if a.Flows != nil {
		n.Host = c.at.host
	}
	if settings.Sharing != catalog.NobodyShares {
		n.Sharing = string(settings.Sharing)
	}
	for _, e := range a.Encoders {
		n.Encoder = append(n.Encoder, shape.Encoder{Live: string(e.Live), Key: e.Key})
	}
	if o := c.shareOrigin(); o != c.at {
		n.ShareOrigin = o.String()
	}
	if a.Hosts != nil && fromLoopback(c.r) {
		n.Hosts = a.Hosts()
	}
	return n, nil
}

func (a *API) getDocument(*call, *none, *none) (raw, error) {
	data, err := a.document()
	return raw{data: data, cache: "no-cache"}, err
}

func (a *API) pageCalls() []operation {
	return []operation{
		answered(operation{id: "listShownLives", method: "GET", path: "/lives", open: true, summary: "List the streams that are live or defined in the configuration file."}, a.getLives),
		answered(operation{id: "getShownLive", method: "GET", path: "/lives/{id}", of: ofVideo, open: true, summary: "Get the playback details of a live stream or replay."}, a.getShown),
		answered(operation{id: "unlockLive", method: "POST", path: "/lives/{id}/unlock", of: ofVideo, unlocks: true, open: true, summary: "Exchange a video password for a media token."}, a.postUnlock),
		answered(operation{id: "getAccessLink", method: "GET", path: "/lives/{id}/access-link", of: ofVideo, access: owner, summary: "Get the URL fragment that opens a password-protected video without the password."}, a.getAccessLink),
	}
}

func (a *API) getLives(c *call, _ *none, _ *none) (shape.Lives, error) {
	all := shape.Lives{Lives: []shape.Live{}}
	var err error
	if c.without, err = c.mutes(); err != nil {
		return all, err
	}
	running := a.Lives.Running()
	for i := range running {
		if err := a.addLive(c, &all, string(running[i].ID), &running[i], true); err != nil {
			return all, err
		}
	}
	for _, id := range a.Declared {
		if slices.ContainsFunc(running, func(s broadcast.Status) bool { return s.ID == id }) {
			continue
		}
		status, known := a.Lives.Get(id)
		if err := a.addLive(c, &all, string(id), &status, known); err != nil {
			return all, err
		}
	}
	slices.SortStableFunc(all.Lives, func(x, y shape.Live) int {
		switch {
		case x.StartedAt == nil || y.StartedAt == nil:
			return cmp.Compare(btoi(x.StartedAt == nil), btoi(y.StartedAt == nil))
		default:
			return y.StartedAt.Compare(*x.StartedAt)
		}
	})
	return all, nil
}

func btoi(b bool) int {
	if b {
		return 1
	}
	return 0
}

// addLive appends a stream to all if it exists and may be listed for the caller.
func (a *API) addLive(c *call, all *shape.Lives, id string, status *broadcast.Status, known bool) error {
	v, err := a.catalog.Video(c.ctx(), id)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil // deleted in the meantime
	}
	if err != nil {
		return err
	}
	// A remote instance can give its video the ID of a rehearsal.
	if status.RehearsalOf != "" || !c.lists(&v) || slices.Contains(c.without.Accounts, v.Channel.Account.Name) {
		return nil
	}
	l, err := c.showStatus(&v, status, known)
	if err == nil {
		all.Lives = append(all.Lives, l)
	}
	return err
}

func (a *API) getShown(c *call, q *shownQuery, _ *none) (shape.Live, error) {
	if q.Preview {
		c.selectPreview()
	}
	c.look()
	l, err := c.show(&c.video)
	l.Mesh, l.Swarm = c.meshOffer(), c.swarmOffer()
	l.Plugins = c.hasPlugins()
	if c.video.Remote == nil {
		l.Node = a.self()
	}
	c.showDownloads(&l, &c.video)
	l.Full = a.Full != nil && c.video.Remote == nil && a.Full(&c.video)
	if err == nil && !c.video.IsLive && c.video.Remote == nil {
		_, noUpload := a.catalog.Upload(c.ctx(), c.video.UUID)
		l.Uploaded = noUpload == nil
	}
	if err != nil || !l.Permanent || links.OnAir(&c.video) {
		return l, err
	}
	l.NextRef, err = c.lastReplay(&c.video)
	return l, err
}

// lastReplay returns the UUID of the replay of a stream's last broadcast, or "" unless the caller
// may list or manage it. A public stream must not reveal the link to an unlisted replay.
func (c *call) lastReplay(live *catalog.Video) (string, error) {
	s, err := c.api.catalog.SessionOf(c.ctx(), live.UUID)
	if err != nil || s.Replay == "" {
		return "", orNothing(err)
	}
	v, err := c.api.catalog.Video(c.ctx(), s.Replay)
	if err != nil || !c.lists(&v) && !c.manages(&v) {
		return "", orNothing(err)
	}
	return v.UUID, nil
}

// orNothing returns nil for catalog.ErrNotFound, and err otherwise.
func orNothing(err error) error {
	if errors.Is(err, catalog.ErrNotFound) {
		return nil
	}
	return err
}

func (a *API) postUnlock(c *call, _ *none, b *shape.Unlock) (shape.Token, error) {
	if c.video.Privacy != catalog.Protected {
		if err := c.maySee(&c.video, c.r.PathValue("id")); err != nil {
			return shape.Token{}, err
		}
		return c.tokenReply()
	}
	if err := c.checkVideoPassword(&c.video, b.Password); err != nil {
		return shape.Token{}, err
	}
	// The password grants access, not the caller's account, so the token must not name the user.
	token, expires, err := c.api.auth.MediaToken(c.ctx(), &c.video, 0)
	return shape.Token{Token: token, Expires: expires}, err
}
