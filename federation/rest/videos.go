package rest

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/live/audience"
	"shoal/internal/network/cachecontrol"
)

func (a *API) videoOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{ID: "listVideos", Method: "GET", Path: "/videos", Summary: "List videos."}, a.getVideos),
		handle(api.Operation{
			ID:      "listCategories",
			Method:  "GET",
			Path:    "/videos/categories",
			Summary: "List video categories.",
			Cache:   cachecontrol.Constants,
		}, labelsHandler(shape.Categories)),
		handle(api.Operation{
			ID:      "listLicences",
			Method:  "GET",
			Path:    "/videos/licences",
			Summary: "List video licences.",
			Cache:   cachecontrol.Constants,
		}, labelsHandler(shape.Licences)),
		handle(api.Operation{
			ID:      "listPrivacies",
			Method:  "GET",
			Path:    "/videos/privacies",
			Summary: "List video privacy levels.",
			Cache:   cachecontrol.Constants,
		}, labelsHandler(shape.Privacies)),
		handle(api.Operation{
			ID:      "listLanguages",
			Method:  "GET",
			Path:    "/videos/languages",
			Summary: "List video languages.",
			Cache:   cachecontrol.Constants,
		}, a.getLanguages),
		handle(api.Operation{
			ID:      "getVideo",
			Method:  "GET",
			Path:    "/videos/{id}",
			Subject: api.VideoSubject,
			Summary: "Get a video, live stream or replay.",
		}, a.getVideo),
		handle(api.Operation{
			ID:       "updateVideo",
			Method:   "PUT",
			Path:     "/videos/{id}",
			Subject:  api.VideoSubject,
			Access:   api.Owner,
			Images:   true,
			Resource: api.VideoResource,
			Summary:  "Update a video.",
		}, a.putVideo),
		handle(api.Operation{
			ID:      "deleteVideo",
			Method:  "DELETE",
			Path:    "/videos/{id}",
			Subject: api.VideoSubject,
			Access:  api.Owner,
			Summary: "Delete a video, ending its broadcast if it is live.",
		}, a.deleteVideo),
		handle(api.Operation{
			ID:      "getVideoDescription",
			Method:  "GET",
			Path:    "/videos/{id}/description",
			Subject: api.VideoSubject,
			Summary: "Get a video's full description.",
		}, a.getDescription),
		handle(api.Operation{
			ID:      "listChapters",
			Method:  "GET",
			Path:    "/videos/{id}/chapters",
			Subject: api.VideoSubject,
			Summary: "List the chapters defined in a video's description.",
		}, a.getChapters),
		handle(api.Operation{
			ID:      "listStoryboards",
			Method:  "GET",
			Path:    "/videos/{id}/storyboards",
			Subject: api.VideoSubject,
			Summary: "List a video's storyboards (always empty).",
		}, a.getStoryboards),
		handle(api.Operation{
			ID:             "createVideoToken",
			Method:         "POST",
			Path:           "/videos/{id}/token",
			Subject:        api.VideoSubject,
			SkipVideoCheck: true,
			Summary:        "Get a token that grants access to a video's media.",
		}, a.postVideoToken),
		handle(api.Operation{
			ID:      "addView",
			Method:  "POST",
			Path:    "/videos/{id}/views",
			Subject: api.VideoSubject,
			Summary: "Report that a viewer is watching. Send every 5 seconds.",
		}, a.postView),
		handle(api.Operation{
			ID:      "getReplaySession",
			Method:  "GET",
			Path:    "/videos/{id}/live-session",
			Subject: api.VideoSubject,
			Summary: "Get the live session that a replay was recorded from.",
		}, a.getLiveSession),
	}
}

func (a *API) getVideos(c *call, q *videosQuery, _ *None) (shape.Page[shape.Video], error) {
	return c.listVideos(q, func(*catalog.VideoFilter) {})
}

// labelsHandler returns a handler that lists labels by ID.
func labelsHandler(all map[int64]string) func(*call, *None, *None) (map[string]string, error) {
	texts := make(map[string]string, len(all))
	for id, label := range all {
		texts[strconv.FormatInt(id, 10)] = label
	}
	return func(*call, *None, *None) (map[string]string, error) { return texts, nil }
}

func (a *API) getLanguages(*call, *None, *None) (map[string]string, error) {
	return shape.Languages, nil
}

func (a *API) getVideo(c *call, _ *None, _ *None) (shape.VideoDetails, error) {
	c.refreshIfStale()
	if err := errors.Join(c.loadTallies([]catalog.Video{c.Video}), c.loadFollowerCounts(c.Video.Channel)); err != nil {
		return shape.VideoDetails{}, err
	}
	return c.videoDetails(&c.Video)
}

func (a *API) getChapters(c *call, _ *None, _ *None) (shape.Chapters, error) {
	all := shape.Chapters{Chapters: []shape.Chapter{}}
	for _, part := range c.Video.Chapters() {
		all.Chapters = append(all.Chapters, shape.Chapter{Timecode: int64(part.Start.Seconds()), Title: part.Title})
	}
	return all, nil
}

func (a *API) getStoryboards(*call, *None, *None) (shape.Storyboards, error) {
	return shape.Storyboards{Storyboards: []struct{}{}}, nil
}

func (a *API) getDescription(c *call, _ *None, _ *None) (shape.Description, error) {
	return shape.Description{Description: shape.Text(c.Video.Description)}, nil
}

func (a *API) putVideo(c *call, _ *None, b *shape.VideoChange) (None, error) {
	change := videoChange(&b.VideoText)
	change.Name = b.Name
	if change.Privacy != nil && *change.Privacy != catalog.Private {
		change.Reviewed = valueOr(b.Reviewed, false)
		// The catalog refuses this too, but only after a thumbnail has been stored or grants revoked.
		if c.Video.MayContainRefusedTalk && !change.Reviewed {
			return None{}, catalog.ErrRefusedTalk
		}
	}
	change.Description = omitUnchanged(change.Description, c.Video.Description)
	change.Support = omitUnchanged(change.Support, c.Video.Support)
	if b.ChannelID != nil && *b.ChannelID != c.Video.Channel.ID {
		if err := c.checkCanMove(*b.ChannelID); err != nil {
			return None{}, err
		}
		change.ChannelID = b.ChannelID
	}
	hashes, err := c.hashPasswords(b.VideoPasswords, c.Video.Privacy, valueOr(change.Privacy, c.Video.Privacy))
	if err != nil {
		return None{}, err
	}
	if hashes != nil {
		change.PasswordHashes = &hashes
	}
	if err := c.addThumbnailChange(&change, &b.VideoText, c.Video.UUID); err != nil {
		return None{}, err
	}
	if change.Privacy != nil {
		if err := c.moderatePrivacy(*change.Privacy); err != nil {
			return None{}, err
		}
	}
	// If a running stream becomes more public, hide what it has broadcast so far (its "earlier
	// part") from the new viewers, unless the request opens that part to them.
	if err := c.protectEarlierPart(change.Privacy, valueOr(b.OpenEarlierPart, false)); err != nil {
		return None{}, err
	}
	if change.ChannelID != nil {
		return None{}, c.moveVideo(change)
	}
	_, err = a.catalog.UpdateVideo(c.Context(), c.Video.UUID, change)
	return None{}, err
}

// omitUnchanged returns nil (no change) if a non-empty text equals the current one. Edit forms send
// all their fields, including those that the user has not touched. A node that is cut off from its
// cluster queues the edit and applies it later. If the untouched text were part of the edit, it
// would then restore a text that someone had meanwhile removed on another node.
func omitUnchanged(text *string, current string) *string {
	if text != nil && *text != "" && *text == current {
		return nil
	}
	return text
}

// videoChange converts a request's metadata, except for passwords and images.
func videoChange(metadata *shape.VideoText) catalog.VideoChange {
	change := catalog.VideoChange{
		Description: metadata.Description.Pointer(),
		Support:     metadata.Support.Pointer(),
		Category:    metadata.Category.Pointer(),
		Licence:     metadata.Licence.Pointer(),
		Language:    metadata.Language.Pointer(),
		Tags:        metadata.Tags.Pointer(),
		NSFW:        metadata.NSFW,
		Download:    metadata.DownloadEnabled,
		Original:    metadata.OriginallyAt.Pointer(),
	}
	change.Privacy = optionalEnum[catalog.Privacy](metadata.Privacy)
	if policy := commentPolicyOf(metadata); policy != 0 {
		change.Comments = &policy
	}
	return change
}

// commentPolicyOf returns the comment policy from PeerTube's current or legacy field, or 0 if
// neither is set.
func commentPolicyOf(metadata *shape.VideoText) int {
	switch {
	case metadata.CommentsPolicy != nil:
		return int(*metadata.CommentsPolicy)
	case metadata.CommentsEnabled == nil:
		return 0
	case *metadata.CommentsEnabled:
		return commentsOn
	}
	return commentsOff
}

// checkCanPublish returns an error if the caller is not allowed to publish in the channel. The
// check matters because a channel's videos count toward the channel owner's quota.
func (c *call) checkCanPublish(id int64) error {
	ch, err := c.channelForID(id)
	if err == nil && !auth.CanPublish(c.Caller(), &ch) {
		err = api.Invalid("channelId", "belongs to another user")
	}
	return err
}

// checkCanMove rejects moving a video to another account's channel, so that a moderator can neither
// take over a video nor charge it to a third party's quota. The caller must also be a moderator,
// the destination channel's owner, or a member of its crew (the users who run its streams).
func (c *call) checkCanMove(id int64) error {
	ch, err := c.channelForID(id)
	if err != nil {
		return err
	}
	mayUse := auth.CanStream(*c.User, &ch) || auth.CanModerate(*c.User)
	if ch.Account.ID != c.Video.Channel.Account.ID || !mayUse {
		err = api.Invalid("channelId", "belongs to another user")
	}
	return err
}

// channelForID returns the channel that the channelId field of a request body names.
func (c *call) channelForID(id int64) (catalog.Channel, error) {
	ch, err := c.api.catalog.ChannelByID(c.Context(), id)
	if errors.Is(err, catalog.ErrNotFound) {
		err = api.Invalid("channelId", "does not match a local channel")
	}
	return ch, err
}

// hashPasswords hashes the given passwords if a video is or becomes password protected. The last
// two arguments are the video's privacy before and after the request. The result is nil if the
// passwords do not change. A video that becomes protected needs at least one password.
func (c *call) hashPasswords(passwords *[]string, previous, next catalog.Privacy) ([]string, error) {
	if next != catalog.PasswordProtected {
		return nil, nil
	}
	if passwords == nil || len(*passwords) == 0 {
		if previous != catalog.PasswordProtected {
			return nil, api.Invalid("videoPasswords", "is required for a password-protected video (privacy 5)")
		}
		return nil, nil
	}
	release, err := c.api.passwordHashSlots.Acquire(c.Context(), c.User.ID)
	if err != nil {
		return nil, err
	}
	defer release()
	return c.api.auth.HashAll(c.Context(), *passwords)
}

// detachedTimeout is the timeout of detachedContext. It allows for a deletion that must first end
// the broadcast.
const detachedTimeout = 20 * time.Second

// detachedContext returns a context that outlives a client's disconnect, for work that must not
// stop halfway. For example, a video deleted from the catalog must also be deleted from disk.
func (c *call) detachedContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(c.Context()), detachedTimeout)
}

func (a *API) deleteVideo(c *call, _ *None, _ *None) (None, error) {
	if c.Video.Live != nil && c.Video.Live.Declared {
		return None{}, catalog.ErrDeclared
	}
	ctx, cancel := c.detachedContext()
	defer cancel()
	return None{}, a.endAndDelete(ctx, &c.Video)
}

// endAndDelete ends a video's broadcast, if any, and deletes the video and its files.
func (a *API) endAndDelete(ctx context.Context, v *catalog.Video) error {
	// Make a running stream private first. Ending it creates a replay, which must not be published,
	// even if the deletion fails.
	if v.Live != nil && v.State == catalog.Published {
		_, err := a.catalog.UpdateVideo(ctx, v.UUID, catalog.VideoChange{Privacy: new(catalog.Private)})
		if err != nil {
			return err
		}
	}
	if v.IsLive {
		if err := a.endLive(ctx, v.LiveID()); err != nil {
			return err
		}
	}
	recordings, err := a.catalog.DeleteVideo(ctx, v.UUID)
	// EndOverdue is true if the broadcast has ended on this node, but the cluster has not saved that.
	if errors.Is(err, catalog.ErrLiveRunning) && a.Broadcasts != nil && a.Broadcasts.EndOverdue(v.LiveID()) {
		return api.CodeErrorf(http.StatusServiceUnavailable, codeEndNotSaved,
			"The stream has ended and is now private. It can be deleted once the cluster has saved its end.")
	}
	if err != nil {
		return err
	}
	a.removeFiles(catalog.Removed{Videos: []string{v.UUID}, Recordings: recordings})
	return nil
}

func (a *API) postVideoToken(c *call, _ *None, b *shape.TokenRequest) (shape.VideoToken, error) {
	// CheckVideo reads the password from the header, so copy one from the body there.
	if b.Password != nil && c.Request.Header.Get(api.HeaderVideoPassword) == "" {
		c.Request.Header.Set(api.HeaderVideoPassword, *b.Password)
	}
	if err := c.CheckVideo(&c.Video, c.Request.PathValue("id")); err != nil {
		return shape.VideoToken{}, err
	}
	t, err := c.tokenReply()
	return shape.VideoToken{Files: t}, err
}

// tokenReply issues a media token for c.Video to the caller.
func (c *call) tokenReply() (shape.Token, error) {
	token, expires, err := c.MediaToken(&c.Video)
	return shape.Token{Token: token, Expires: expires}, err
}

// postView records a player's heartbeat, from which views and current viewers
// are counted.
func (a *API) postView(c *call, _ *None, b *shape.View) (None, error) {
	heartbeat := audience.Heartbeat{
		Video: c.Video.UUID, Duration: c.Video.Duration, From: a.audience.Address(api.RemoteAddr(c.Request)),
		Position: time.Duration(b.CurrentTime * float64(time.Second)),
	}
	if b.Transport != nil {
		heartbeat.Transport = audience.ParseTransport(*b.Transport)
	}
	// Viewers who manage the video do not count against the limits on a venue's audience.
	heartbeat.Crew = c.CanManage(&c.Video)
	heartbeat.Freezing = valueOr(b.Freezing, false)
	heartbeat.Counted, heartbeat.Session = valueOr(b.Counted, false), valueOr(b.SessionID, "")
	switch {
	case valueOr(b.ViewEvent, "") == "leave":
		a.audience.Leave(heartbeat)
	case c.Video.Remote == nil:
		a.audience.Watch(heartbeat, c.Now)
	case a.Views != nil:
		a.Views.Watch(heartbeat) // a remote video's origin instance counts the view
	}
	return None{}, nil
}

func (a *API) getLiveSession(c *call, _ *None, _ *None) (shape.LiveSession, error) {
	if c.Video.IsLive {
		return shape.LiveSession{}, api.Errorf(http.StatusNotFound, "No live replay found")
	}
	s, err := a.catalog.SessionOf(c.Context(), c.Video.UUID)
	if err != nil {
		return shape.LiveSession{}, api.ConvertNotFound(err, "No live replay found")
	}
	id := videoID(&c.Video)
	return sessionOf(&s, &id), nil
}
