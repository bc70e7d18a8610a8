package rest

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/live/audience"
)

// forAnHour is the Cache-Control value for lists of constants.
const forAnHour = "public, max-age=3600"

func (a *API) videoCalls() []operation {
	return []operation{
		answered(operation{id: "listVideos", method: "GET", path: "/videos", summary: "List videos."}, a.getVideos),
		answered(operation{id: "listCategories", method: "GET", path: "/videos/categories", summary: "List video categories.", cache: forAnHour}, labels(shape.Categories)),
		answered(operation{id: "listLicences", method: "GET", path: "/videos/licences", summary: "List video licences.", cache: forAnHour}, labels(shape.Licences)),
		answered(operation{id: "listPrivacies", method: "GET", path: "/videos/privacies", summary: "List video privacy levels.", cache: forAnHour}, labels(shape.Privacies)),
		answered(operation{id: "listLanguages", method: "GET", path: "/videos/languages", summary: "List video languages.", cache: forAnHour}, a.getLanguages),
		answered(operation{id: "getVideo", method: "GET", path: "/videos/{id}", of: ofVideo, summary: "Get a video, live stream or replay."}, a.getVideo),
		answered(operation{id: "updateVideo", method: "PUT", path: "/videos/{id}", of: ofVideo, access: owner, images: true, summary: "Update a video."}, a.putVideo),
		answered(operation{id: "deleteVideo", method: "DELETE", path: "/videos/{id}", of: ofVideo, access: owner, summary: "Delete a video, ending its broadcast if it is live."}, a.deleteVideo),
		answered(operation{id: "getVideoDescription", method: "GET", path: "/videos/{id}/description", of: ofVideo, summary: "Get a video's full description."}, a.getDescription),
		answered(operation{id: "listChapters", method: "GET", path: "/videos/{id}/chapters", of: ofVideo, summary: "List the chapters defined in a video's description."}, a.getChapters),
		answered(operation{id: "listStoryboards", method: "GET", path: "/videos/{id}/storyboards", of: ofVideo, summary: "List a video's storyboards (always empty)."}, a.getStoryboards),
		answered(operation{id: "createVideoToken", method: "POST", path: "/videos/{id}/token", of: ofVideo, unlocks: true, summary: "Get a token that grants access to a video's media."}, a.postVideoToken),
		answered(operation{id: "addView", method: "POST", path: "/videos/{id}/views", of: ofVideo, summary: "Report that a viewer is watching. Send every 5 seconds."}, a.postView),
		answered(operation{id: "getReplaySession", method: "GET", path: "/videos/{id}/live-session", of: ofVideo, summary: "Get the live session that a replay was recorded from."}, a.getLiveSession),
	}
}

func (a *API) getVideos(c *call, q *videosQuery, _ *none) (shape.Page[shape.Video], error) {
	return c.listVideos(q, func(*catalog.VideoFilter) {})
}

// labels returns a handler that lists labels by ID.
func labels(all map[int64]string) func(*call, *none, *none) (map[string]string, error) {
	texts := make(map[string]string, len(all))
	for id, label := range all {
		texts[strconv.FormatInt(id, 10)] = label
	}
	return func(*call, *none, *none) (map[string]string, error) { return texts, nil }
}

func (a *API) getLanguages(*call, *none, *none) (map[string]string, error) {
	return shape.Languages, nil
}

func (a *API) getVideo(c *call, _ *none, _ *none) (shape.VideoDetails, error) {
	c.look()
	if err := errors.Join(c.count([]catalog.Video{c.video}), c.countFollowers(c.video.Channel)); err != nil {
		return shape.VideoDetails{}, err
	}
	return c.details(&c.video)
}

func (a *API) getChapters(c *call, _ *none, _ *none) (shape.Chapters, error) {
	all := shape.Chapters{Chapters: []shape.Chapter{}}
	for _, part := range c.video.Chapters() {
		all.Chapters = append(all.Chapters, shape.Chapter{Timecode: int64(part.Start.Seconds()), Title: part.Title})
	}
	return all, nil
}

func (a *API) getStoryboards(*call, *none, *none) (shape.Storyboards, error) {
	return shape.Storyboards{Storyboards: []struct{}{}}, nil
}

func (a *API) getDescription(c *call, _ *none, _ *none) (shape.Description, error) {
	return shape.Description{Description: shape.Text(c.video.Description)}, nil
}

func (a *API) putVideo(c *call, _ *none, b *shape.VideoChange) (none, error) {
	change := videoChange(&b.VideoText)
	change.Name = b.Name
	if b.ChannelID != nil && *b.ChannelID != c.video.Channel.ID {
		if err := c.mayMove(*b.ChannelID); err != nil {
			return none{}, err
		}
		change.ChannelID = b.ChannelID
	}
	if err := c.passwords(&change, b.VideoPasswords, c.video.Privacy); err != nil {
		return none{}, err
	}
	if err := c.poster(&change, &b.VideoText, c.video.UUID); err != nil {
		return none{}, err
	}
	if err := c.endBeforeLoosening(change.Privacy); err != nil {
		return none{}, err
	}
	_, err := a.catalog.UpdateVideo(c.ctx(), c.video.UUID, change)
	return none{}, err
}

// videoChange converts a request's metadata, except for passwords and images.
func videoChange(t *shape.VideoText) catalog.VideoChange {
	ch := catalog.VideoChange{
		Description: t.Description.Pointer(), Support: t.Support.Pointer(), Category: t.Category.Pointer(), Licence: t.Licence.Pointer(),
		Language: t.Language.Pointer(), Tags: t.Tags.Pointer(), NSFW: t.NSFW, Download: t.DownloadEnabled, Original: t.OriginallyAt.Pointer(),
	}
	if t.Privacy != nil {
		p := catalog.Privacy(*t.Privacy)
		ch.Privacy = &p
	}
	if policy := commentsOf(t); policy != 0 {
		ch.Comments = &policy
	}
	return ch
}

// commentsOf returns the comment policy from PeerTube's current or legacy field, or 0 if neither is
// set.
func commentsOf(t *shape.VideoText) int {
	switch {
	case t.CommentsPolicy != nil:
		return int(*t.CommentsPolicy)
	case t.CommentsEnabled == nil:
		return 0
	case *t.CommentsEnabled:
		return commentsOn
	}
	return commentsOff
}

// mayPublish rejects a channel that the caller may not publish to, since its videos count toward
// its owner's quota.
func (c *call) mayPublish(id int64) error {
	ch, err := c.channelNamed(id)
	if err == nil && !auth.CanPublish(c.who(), &ch) {
		err = mistake("channelId", "belongs to another user")
	}
	return err
}

// mayMove rejects moving a video to another account's channel, so that a moderator can neither take
// over a video nor charge it to a third party's quota.
func (c *call) mayMove(id int64) error {
	ch, err := c.channelNamed(id)
	if err == nil && ch.Account.ID != c.video.Channel.Account.ID {
		err = mistake("channelId", "belongs to another user")
	}
	return err
}

// channelNamed returns the channel for a body's channelId.
func (c *call) channelNamed(id int64) (catalog.Channel, error) {
	ch, err := c.api.catalog.ChannelByID(c.ctx(), id)
	if errors.Is(err, catalog.ErrNotFound) {
		err = mistake("channelId", "does not match a local channel")
	}
	return ch, err
}

// passwords hashes the given passwords into change if the video is or becomes password protected. A
// video that becomes protected needs at least one.
func (c *call) passwords(change *catalog.VideoChange, given *[]string, was catalog.Privacy) error {
	becomes := was
	if change.Privacy != nil {
		becomes = *change.Privacy
	}
	if becomes != catalog.Protected {
		return nil
	}
	if given == nil || len(*given) == 0 {
		if was != catalog.Protected {
			return mistake("videoPasswords", "is required for a password-protected video (privacy 5)")
		}
		return nil
	}
	done, err := c.api.passwords.take(c.ctx(), c.user.ID)
	if err != nil {
		return err
	}
	defer done()
	hashes, err := c.api.auth.HashAll(c.ctx(), *given)
	if err != nil {
		return err
	}
	change.PasswordHashes = &hashes
	return nil
}

// deletePatience is the timeout of a deletion, including ending the broadcast.
const deletePatience = 20 * time.Second

// toTheEnd returns a context that outlives a client's disconnect, for work that must not stop
// halfway. For example, a video deleted from the catalog must also be deleted from disk.
func (c *call) toTheEnd() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(c.ctx()), deletePatience)
}

func (a *API) deleteVideo(c *call, _ *none, _ *none) (none, error) {
	if c.video.Live != nil && c.video.Live.Declared {
		return none{}, catalog.ErrDeclared
	}
	ctx, cancel := c.toTheEnd()
	defer cancel()
	return none{}, a.destroy(ctx, &c.video)
}

// destroy ends a video's broadcast, if any, and deletes the video and its files.
func (a *API) destroy(ctx context.Context, v *catalog.Video) error {
	if v.IsLive {
		if err := a.endLive(ctx, v.LiveID()); err != nil {
			return err
		}
	}
	recordings, err := a.catalog.DeleteVideo(ctx, v.UUID)
	if err != nil {
		return err
	}
	a.remove(catalog.Removed{Videos: []string{v.UUID}, Recordings: recordings})
	return nil
}

func (a *API) postVideoToken(c *call, _ *none, b *shape.TokenRequest) (shape.VideoToken, error) {
	if b.Password != nil && c.r.Header.Get(headerVideoPassword) == "" {
		c.r.Header.Set(headerVideoPassword, *b.Password)
	}
	if err := c.maySee(&c.video, c.r.PathValue("id")); err != nil {
		return shape.VideoToken{}, err
	}
	t, err := c.tokenReply()
	return shape.VideoToken{Files: t}, err
}

func (c *call) tokenReply() (shape.Token, error) {
	token, expires, err := c.mediaToken(&c.video)
	return shape.Token{Token: token, Expires: expires}, err
}

func (a *API) postView(c *call, _ *none, b *shape.View) (none, error) {
	s := audience.Sign{
		Video: c.video.UUID, Duration: c.video.Duration, From: a.audience.Address(remoteAddr(c.r)),
		Position: time.Duration(b.CurrentTime * float64(time.Second)),
	}
	if b.Transport != nil {
		s.Transport = audience.ParseTransport(*b.Transport)
	}
	s.Counted = b.Counted != nil && *b.Counted
	if b.SessionID != nil {
		s.Session = *b.SessionID
	}
	switch {
	case c.video.Remote == nil:
		a.audience.Watch(s, c.now)
	case a.Views != nil:
		a.Views.Watch(s) // its origin counts the view
	}
	return none{}, nil
}

func (a *API) getLiveSession(c *call, _ *none, _ *none) (shape.LiveSession, error) {
	if c.video.IsLive {
		return shape.LiveSession{}, refuse(http.StatusNotFound, "No live replay found")
	}
	s, err := a.catalog.SessionOf(c.ctx(), c.video.UUID)
	if err != nil {
		return shape.LiveSession{}, missing(err, "No live replay found")
	}
	id := videoID(&c.video)
	return sessionOf(&s, &id), nil
}
