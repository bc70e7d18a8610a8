package publishing

import (
	"context"
	"net/http"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/storage/publishing/peertube"
)

var destinationSubject = &api.Subject{Description: "ID of one of the caller's destinations."}

// Operations implements api.Routes.
func (q *Queue) Operations() []api.Operation {
	onDestination := func(id, method, suffix, summary string) api.Operation {
		return api.Operation{
			ID:      id,
			Method:  method,
			Path:    "/publishing/{id}" + suffix,
			Subject: destinationSubject,
			Access:  api.User,
			Summary: summary,
		}
	}
	withdraw := onDestination("withdrawDestination", "POST", "/withdraw", "Remove all copies at a destination, and then log out of it.")
	withdraw.Since = state.CommandSet070 // an older node would drop destination.Leaving
	download := onDestination("downloadEncryptedCopy", "GET", "/videos/{video}/file",
		"Download a withdrawn video's last copy, which has been encrypted on WebDAV.")
	download.Status, download.Run = http.StatusOK, q.downloadSealed
	download.Reply, download.ReplyType = api.TypeOf[api.Raw](), api.TypeMP4
	update := onDestination("updateDestination", "PUT", "", "Choose the remote channel, and the channels that are published automatically.")
	update.Resource = resource
	return []api.Operation{
		api.Handle(api.Operation{
			ID: "getPublishing", Method: "GET", Path: "/publishing", Access: api.User, Resource: resource,
			Summary: "List the caller's PeerTube accounts and WebDAV folders, with the state of each video and stream there.",
		}, q.getStatus),
		api.Handle(api.Operation{
			ID: "connectDestination", Method: "POST", Path: "/publishing", Access: api.User,
			Summary: "Log in to a PeerTube account or a WebDAV folder. Doing so again renews the login.",
		}, q.connect),
		api.Handle(update, q.configure),
		api.Handle(onDestination("refreshChannels", "POST", "/channels",
			"Have the remote account's channels read again. getPublishing lists them a moment later."), q.refreshChannels),
		api.Handle(onDestination("disconnectDestination", "DELETE", "",
			"Log out of a destination. Its copies stay as they are until the same account is connected again."), q.disconnect),
		api.Handle(withdraw, q.withdraw),
		download,
		api.Handle(onDestination("publishVideos", "POST", "/videos",
			"Publish videos, or replace or remove their copies."), q.changeCopies),
		api.Handle(onDestination("publishLive", "POST", "/lives",
			"Set whether a stream also goes live on a PeerTube account."), q.switchLive),
	}
}

// ownDestination returns the destination in the path. Not even an administrator may use another
// user's account.
func (q *Queue) ownDestination(c *api.Call) (*destination, error) {
	d, err := q.Store.destination(c.Context(), c.Request.PathValue("id"))
	if err == nil && d.User != c.User.ID {
		err = catalog.ErrNotFound
	}
	return d, api.ConvertNotFound(err, "Destination not found")
}

// checkUsable fails if nothing may be published at a destination.
func (d *destination) checkUsable() error {
	switch {
	case d.Orphaned:
		return api.Errorf(http.StatusConflict, "This account belongs to a deleted user, so nothing can be published there.")
	case d.Leaving:
		return api.Errorf(http.StatusConflict, "This account is being disconnected, so nothing can be published there.")
	}
	return nil
}

// usableDestination is like ownDestination, for a request that publishes something.
func (q *Queue) usableDestination(c *api.Call) (*destination, error) {
	d, err := q.ownDestination(c)
	if err != nil {
		return nil, err
	}
	return d, d.checkUsable()
}

func (q *Queue) ownVideo(c *api.Call, ref string) (catalog.Video, error) {
	v, err := q.Catalog.Video(c.Context(), ref)
	if err == nil && v.Channel.Account.UserID != c.User.ID {
		err = catalog.ErrNotFound
	}
	return v, api.ConvertNotFound(err, "Video not found. Only its owner can publish a video.")
}

type settingsRequest struct {
	Channel   int64   `json:"channelId" doc:"The remote channel. Omit it to keep the current one."`
	Automatic []int64 `json:"automatic" rule:"max=100" doc:"IDs of the caller's channels whose public videos are all published."`
}

func (q *Queue) configure(c *api.Call, _ *api.None, in *settingsRequest) (none api.None, err error) {
	d, err := q.usableDestination(c)
	if err != nil {
		return none, err
	}
	channel := find(d.Channels, func(ch peertube.Channel) bool { return ch.ID == in.Channel })
	if channel == nil && in.Channel != 0 {
		return none, api.Invalid("channelId", "must be a channel of the remote account")
	}
	for _, id := range in.Automatic {
		local, err := q.Catalog.ChannelByID(c.Context(), id)
		if err != nil {
			return none, api.Invalid("automatic", "must list your own channels")
		}
		if local.Account.UserID != c.User.ID {
			return none, api.Invalid("automatic", "must list your own channels")
		}
	}
	return none, q.Store.updateDestination(c.Context(), d.ID, func(d *destination) {
		d.Revision++
		d.Automatic = in.Automatic
		if channel != nil {
			d.Channel = *channel
		}
	})
}

// refreshChannels leaves the request to the queue, because only the leader may renew a login.
func (q *Queue) refreshChannels(c *api.Call, _, _ *api.None) (none api.None, err error) {
	d, err := q.usableDestination(c)
	if err != nil {
		return none, err
	}
	return none, q.Store.updateDestination(c.Context(), d.ID, func(d *destination) { d.StaleChannels = d.Kind == kindPeerTube })
}

type copiesRequest struct {
	Videos []string `json:"videos" rule:"required,min=1,max=200" item:"line,min=1,max=64" doc:"UUIDs."`
	Action string   `json:"action" rule:"required" enum:"publish,replace,remove" doc:"publish also retries after a failure. replace uploads the video again, over the old copy if the server allows that, and otherwise deletes the old copy afterwards."`
	// NonPublic guards against a restriction that the client has not seen.
	NonPublic  bool `json:"nonPublic" doc:"Must be true to publish a video that is not public."`
	SkipBoards bool `json:"skipBoards" doc:"Do not wait for an unreachable board, on which the videos may have been deleted or restricted."`
}

func (q *Queue) changeCopies(c *api.Call, _ *api.None, in *copiesRequest) (none api.None, err error) {
	d, err := q.ownDestination(c)
	if err != nil {
		return none, err
	}
	if err := d.checkUsable(); err != nil && in.Action != "remove" {
		return none, err
	}
	var videos []catalog.Video
	for _, ref := range in.Videos {
		v, err := q.videoOrPlaceholder(c, d, ref)
		if err != nil {
			return none, err
		}
		// Do not replace a copy whose recording is unreadable, because the copy may be all that is
		// left.
		if in.Action == "replace" && !q.isReadable(c.Context(), &v) {
			return none, api.Errorf(http.StatusConflict, "The recording cannot be read at the moment, so its copy was not replaced.")
		}
		videos = append(videos, v)
	}
	if err := in.check(videos); err != nil {
		return none, err
	}
	return none, q.Store.request(c.Context(), d, in, videos)
}

// request records what the user wants of some videos' copies. It then raises the destination's
// Revision, which makes the queue retry at once instead of waiting after an earlier failure.
func (s *Store) request(ctx context.Context, d *destination, in *copiesRequest, videos []catalog.Video) error {
	keepOld := s.canKeepOld(ctx)
	for _, v := range videos {
		if err := s.updateCopy(ctx, d.ID, v.UUID, func(c *videoCopy) { in.apply(c, &v, d.Kind, keepOld) }); err != nil {
			return err
		}
	}
	return s.updateDestination(ctx, d.ID, func(d *destination) { d.Revision++ })
}

// videoOrPlaceholder returns the caller's video that ref names. If that video is gone or now belongs
// to another user, but the destination still has a record of it, the result is a placeholder without
// recordings. The user can then remove the copy, but cannot publish it again.
func (q *Queue) videoOrPlaceholder(c *api.Call, d *destination, ref string) (catalog.Video, error) {
	v, err := q.ownVideo(c, ref)
	it, itemErr := q.Store.item(c.Context(), d.ID, ref)
	if err != nil && itemErr == nil && it.uuid == ref {
		return catalog.Video{UUID: it.uuid, Name: it.Name}, nil
	}
	return v, err
}

// isReadable reports whether a video's MP4 can be read. It reads the last 256 KiB and discards
// their checksum, because the file's size alone may come from a cache.
func (q *Queue) isReadable(ctx context.Context, v *catalog.Video) bool {
	file, err := openDownload(ctx, q.Media, v)
	if err != nil {
		return false
	}
	length := min(file.Size, 256<<10)
	_, err = file.SHA256(file.Size-length, length)
	return err == nil
}

// check rejects a request to publish or replace videos that have no finished recording, that may contain
// a refused talk, or that are not public without the user's confirmation. A removal is always allowed.
func (in *copiesRequest) check(videos []catalog.Video) error {
	switch {
	case in.Action == "remove":
	case slices.ContainsFunc(videos, func(v catalog.Video) bool { return v.IsLive || len(v.Recordings) == 0 }):
		return api.Invalid("videos", "must be finished replays or uploads")
	case slices.ContainsFunc(videos, func(v catalog.Video) bool { return v.MayContainRefusedTalk }):
		return catalog.ErrRefusedTalk
	case !in.NonPublic && slices.ContainsFunc(videos, func(v catalog.Video) bool { return v.Privacy != catalog.Public }):
		return api.Invalid("nonPublic", "must be true to publish a video that is not public")
	}
	return nil
}

// apply records the request in one video's copy, for the queue to carry out. Publishing a video
// that already has a copy (c.Ref) makes the queue check that copy again. keepOld keeps a replaced
// copy until the new one works.
func (in *copiesRequest) apply(c *videoCopy, v *catalog.Video, kind string, keepOld bool) {
	c.Name = v.Name
	c.Chosen = v.Privacy // a nonzero privacy marks the video as chosen by the user
	c.Excluded = in.Action == "remove"
	c.SkipBoards = in.SkipBoards
	isRefusedUpload := c.Refusal != "" && c.hasUpload() // hasUpload means an unfinished one
	switch {
	case in.Action == "replace":
		c.replace(keepOld)
	case in.Action == "remove", isRefusedUpload:
		// Delete what the server has. A refused upload is deleted too, so that it can start anew.
		c.Discard = c.hasBegun()
	case c.Ref.ID != "" && kind == kindWebDAV: // send the texts again, which checks that the copy exists
		c.Retry, c.Details = true, ""
	case c.Ref.ID != "": // the queue asks the server again whether it plays
		c.Retry, c.Playable = true, false
	}
	// A new request forgets the refusal. Clearing Details makes the queue send the texts again.
	if c.Refusal != "" {
		c.Refusal, c.Details = "", ""
	}
}

type liveRequest struct {
	Stream string `json:"stream" rule:"required,line,min=1,max=64" doc:"UUID."`
	On     bool   `json:"on"`
}

func (q *Queue) switchLive(c *api.Call, _ *api.None, in *liveRequest) (none api.None, err error) {
	d, err := q.usableDestination(c)
	if err != nil {
		return none, err
	}
	v, err := q.ownVideo(c, in.Stream)
	switch {
	case err != nil:
		return none, err
	case d.Kind != kindPeerTube:
		return none, api.Errorf(http.StatusBadRequest, "A WebDAV folder cannot receive a live stream.")
	case !v.IsLive:
		return none, api.Invalid("stream", "must be a live stream")
	}
	err = q.Store.updateDestination(c.Context(), d.ID, func(d *destination) {
		d.Revision++
		if in.On {
			d.assignLive(&v)
		} else if l := d.liveOf(v.UUID); l != nil {
			l.Chosen, l.Details = 0, "" // a Chosen of 0 turns the remote live off
		}
	})
	if err != nil {
		return none, err
	}
	previous := d.liveOf(v.UUID) // d is still the state from before the update
	if in.On || previous == nil {
		return none, nil
	}
	// End the restream here, because the queue does nothing while the account's login is expired.
	return none, q.Restreams.Remove(c.Context(), v.LiveID(), previous.ID)
}

// resource has all of the caller's destinations, because clients read them as one list.
func resource(c *api.Call) []api.Rows {
	return []api.Rows{{Table: "publishing_destination", Columns: "id value", Where: "user_id", Value: c.User.ID}}
}
