package site

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"shoal/federation/activitypub"
	"shoal/federation/publish"
	"shoal/internal/catalog"
	"shoal/internal/catalog/playlists"
	"shoal/internal/network/httpd"
)

const (
	// perPage is the page size of collections, as in PeerTube.
	perPage = 10
	// maxPage is the highest page number accepted.
	maxPage = 1 << 20
)

// serveObject serves the object that a parsed local URL identifies. p.Kind and p.Name identify an
// actor, video or playlist. p.Below holds the path segments after the name, such as {"posts", "ID",
// "activity"}, and p.At(i) returns one of them.
func (h *Handler) serveObject(w http.ResponseWriter, r *http.Request, p activitypub.Place) error {
	// A path that ends in /authorizations/ID is looked up by its whole URL, whatever its kind.
	if n := len(p.Below); n >= 2 && p.Below[n-2] == publish.AuthorizationSegment {
		authorization, err := h.Publisher.Authorization(r.Context(), h.addrs.Base()+r.URL.EscapedPath())
		if err != nil {
			return err
		}
		return sendObject(w, r, authorization)
	}
	switch p.Kind {
	case activitypub.AccountPlace, activitypub.ChannelPlace:
		return h.serveActor(w, r, p)
	case activitypub.VideoPlace:
		return h.serveVideo(w, r, p)
	case activitypub.PlaylistPlace:
		return h.servePlaylist(w, r, p)
	}
	return errNotFound
}

// servePlaylist serves a playlist, a page of its elements or one element.
func (h *Handler) servePlaylist(w http.ResponseWriter, r *http.Request, p activitypub.Place) error {
	ctx, uuid := r.Context(), strings.ToLower(p.Name)
	if long, err := catalog.ParseShortUUID(p.Name); err == nil { // the short form from a page URL
		uuid = long
	}
	if len(p.Below) == 2 && p.At(0) == "videos" {
		e, err := h.Publisher.PlaylistElement(ctx, uuid, p.At(1))
		if err != nil {
			return err
		}
		return sendObject(w, r, e)
	}
	if len(p.Below) > 0 {
		return errNotFound
	}
	if r.URL.Query().Has("page") {
		return h.serveCollection(w, r, h.addrs.Playlist(uuid), idItems(func(start, count int) ([]string, int, error) {
			return h.Publisher.PlaylistVideos(ctx, uuid, start, count)
		}))
	}
	o, err := h.Publisher.Playlist(ctx, uuid)
	if errors.Is(err, catalog.ErrNotFound) {
		// A playlist that was once public gets a Tombstone instead of a 404. The prefix tells
		// Withdrawn that the UUID is a playlist's, not a video's.
		isWithdrawn, err := h.Facts.Withdrawn(ctx, playlists.ChangeKeyPrefix+uuid)
		if err != nil {
			return err
		}
		if !isWithdrawn {
			return errNotFound
		}
		return h.serveTombstone(w, h.build.Tombstone(h.addrs.Playlist(uuid)))
	}
	if err != nil {
		return err
	}
	return sendObject(w, r, o)
}

// idItems adapts a function that lists IDs to one that lists collection items.
func idItems(list func(start, count int) ([]string, int, error)) func(start, count int) ([]activitypub.Item, int, error) {
	return func(start, count int) ([]activitypub.Item, int, error) {
		ids, total, err := list(start, count)
		items := make([]activitypub.Item, len(ids))
		for i, id := range ids {
			items[i].ID = id
		}
		return items, total, err
	}
}

// serveActor serves an actor or one of its collections.
func (h *Handler) serveActor(w http.ResponseWriter, r *http.Request, p activitypub.Place) error {
	find := h.Publisher.Account
	if p.Kind == activitypub.ChannelPlace {
		find = h.Publisher.Channel
	}
	actor, err := find(r.Context(), p.Name)
	if errors.Is(err, catalog.ErrNotFound) {
		return h.serveMissingActor(w, r, p)
	}
	if err != nil {
		return err
	}
	if len(p.Below) == 0 {
		return sendObject(w, r, actor)
	}
	if len(p.Below) > 1 {
		return errNotFound
	}
	switch p.At(0) {
	case "followers", "following":
		followers, following, err := h.Follows.Count(r.Context(), actor.PreferredUsername)
		if err != nil {
			return err
		}
		total := followers
		if p.At(0) == "following" {
			total = following
		}
		return h.serveTotal(w, r, actor.ID+"/"+p.At(0), total)
	case "outbox":
		return h.serveOutbox(w, r, actor)
	case "playlists":
		return h.serveCollection(w, r, activitypub.Playlists(actor.ID), idItems(func(start, count int) ([]string, int, error) {
			return h.Publisher.PlaylistsOf(r.Context(), actor.PreferredUsername, start, count)
		}))
	case "inbox":
		w.Header().Set("Allow", "POST")
		return &httpd.Error{Status: http.StatusMethodNotAllowed, Message: "method not allowed: use POST"}
	}
	return errNotFound
}

// serveMissingActor responds for a missing account or channel, with a Tombstone if it once existed
// and with 404 otherwise.
func (h *Handler) serveMissingActor(w http.ResponseWriter, r *http.Request, p activitypub.Place) error {
	deleted, err := h.Facts.HasDeparted(r.Context(), p.Name)
	if err != nil {
		return err
	}
	if !deleted {
		return errNotFound
	}
	id := h.addrs.Account(p.Name)
	if p.Kind == activitypub.ChannelPlace {
		id = h.addrs.Channel(p.Name)
	}
	requestedURL := strings.Join(append([]string{id}, p.Below...), "/")
	return h.serveTombstone(w, h.build.Tombstone(requestedURL))
}

// serveOutbox serves an actor's outbox, newest first. The outboxes of the instance and of channels
// contain Announce activities, and an account's outbox contains Create activities. New followers
// crawl the outbox.
func (h *Handler) serveOutbox(w http.ResponseWriter, r *http.Request, actor *activitypub.Actor) error {
	filter := catalog.VideoFilter{
		Privacies: []catalog.Privacy{catalog.Public},
		States:    []catalog.VideoState{catalog.Published, catalog.WaitingForLive, catalog.LiveEnded},
		Sort:      "-createdAt",
	}
	activityOf := func(_ context.Context, v *catalog.Video) (*activitypub.Activity, error) {
		return h.Publisher.Announce(v, actor.PreferredUsername)
	}
	switch actor.Type {
	case activitypub.TypePerson:
		filter.Account, activityOf = actor.PreferredUsername, h.Publisher.Create
	case activitypub.TypeGroup:
		filter.Channel = actor.PreferredUsername
	}
	return h.serveCollection(w, r, actor.Outbox, func(start, count int) ([]activitypub.Item, int, error) {
		filter.Start, filter.Count = start, count
		videos, total, err := h.Facts.Videos(r.Context(), filter)
		if err != nil {
			return nil, 0, err
		}
		items := make([]activitypub.Item, 0, len(videos))
		for i := range videos {
			activity, err := activityOf(r.Context(), &videos[i])
			if err != nil {
				return nil, 0, err
			}
			items = append(items, activitypub.Item{ID: activity.ID, Object: activity})
		}
		return items, total, nil
	})
}

// serveVideo serves a video or a resource below it. A "post" is the Note that tells followers on
// servers such as Mastodon about a broadcast.
func (h *Handler) serveVideo(w http.ResponseWriter, r *http.Request, p activitypub.Place) error {
	if p.At(0) == "comments" && len(p.Below) > 1 {
		return h.serveComment(w, r, p)
	}
	v, err := h.findVideo(r.Context(), p.Name)
	var object *activitypub.Video
	switch {
	case err == nil && v.Remote != nil: // its origin serves the object
		http.Redirect(w, r, v.Remote.URL, http.StatusFound)
		return nil
	case err == nil:
		object, err = h.Publisher.Video(r.Context(), &v) // fails for a video that is not federated
	}
	if errors.Is(err, catalog.ErrNotFound) {
		return h.serveMissingVideo(w, r, p)
	}
	if err != nil {
		return err
	}
	switch {
	case len(p.Below) == 0:
		return sendObject(w, r, object)
	case len(p.Below) == 1:
		return h.serveVideoResource(w, r, &v, object, p.At(0))
	case len(p.Below) == 2 && p.At(0) == "announces":
		// sendActivity returns a function that takes an activity and an error, and sends the
		// activity unless the error is set.
		return sendActivity(w, r)(h.Publisher.Announce(&v, p.At(1)))
	case len(p.Below) == 2 && p.At(0) == "posts":
		note, err := h.Publisher.Post(r.Context(), &v, p.At(1))
		if err != nil {
			return err
		}
		return sendObject(w, r, note)
	case len(p.Below) == 3 && p.At(0) == "posts" && p.At(2) == "activity":
		return sendActivity(w, r)(h.Publisher.CreatePost(r.Context(), &v, p.At(1)))
	}
	return errNotFound
}

// serveVideoResource serves a video's collections, chapters or Create activity.
func (h *Handler) serveVideoResource(
	w http.ResponseWriter,
	r *http.Request,
	v *catalog.Video,
	object *activitypub.Video,
	resource string,
) error {
	switch resource {
	case "likes", "dislikes":
		return h.serveRatings(w, r, object.ID+"/"+resource, v.UUID, resource)
	case "comments":
		return h.serveCollection(w, r, object.Comments, func(start, count int) ([]activitypub.Item, int, error) {
			return h.commentItems(r.Context(), v.UUID, start, count)
		})
	case "chapters":
		return send(w, r, activitypub.MediaActivity, cacheRevalidate, chaptersOf(v, object.HasParts))
	case "announces":
		return h.serveCollection(w, r, object.Shares, func(start, count int) ([]activitypub.Item, int, error) {
			all, err := h.shares(v)
			from, to := min(start, len(all)), min(start+count, len(all))
			return all[from:to], len(all), err
		})
	case "activity":
		return sendActivity(w, r)(h.Publisher.Create(r.Context(), v))
	}
	return errNotFound
}

// serveMissingVideo responds for a missing video, with a Tombstone if it was once federated.
func (h *Handler) serveMissingVideo(w http.ResponseWriter, r *http.Request, p activitypub.Place) error {
	uuid := strings.ToLower(p.Name)
	isWithdrawn, err := h.Facts.Withdrawn(r.Context(), uuid)
	if err != nil {
		return err
	}
	if !isWithdrawn {
		return errNotFound
	}
	id := strings.Join(append([]string{h.addrs.Video(uuid)}, p.Below...), "/")
	return h.serveTombstone(w, h.build.Tombstone(id))
}

// serveTombstone responds with 410 and a Tombstone, ActivityPub's stand-in for a deleted object.
func (h *Handler) serveTombstone(w http.ResponseWriter, o *activitypub.Tombstone) error {
	text, err := activitypub.Encode(o)
	if err != nil {
		return err
	}
	header := w.Header()
	header.Set("Content-Type", activitypub.MediaActivity)
	header.Set("Cache-Control", cacheRevalidate)
	w.WriteHeader(http.StatusGone)
	_, _ = w.Write(text) // fails only if the client has gone
	return nil
}

// chapters is PeerTube's VideoChaptersObject.
type chapters struct {
	ID    string    `json:"id"`
	Parts []chapter `json:"hasPart"`
}

// chapter is one chapter, with offsets in seconds.
type chapter struct {
	Name  string `json:"name"`
	Start int64  `json:"startOffset"`
	End   int64  `json:"endOffset"`
}

func chaptersOf(v *catalog.Video, id string) chapters {
	result := chapters{ID: id, Parts: []chapter{}}
	for _, c := range v.Chapters() {
		result.Parts = append(result.Parts, chapter{c.Title, int64(c.Start.Seconds()), int64(c.End.Seconds())})
	}
	return result
}

// findVideo looks up a video by the reference in a URL. A non-public video requires its full or
// short UUID, because other references can be guessed.
func (h *Handler) findVideo(ctx context.Context, ref string) (catalog.Video, error) {
	v, err := h.Facts.Video(ctx, ref)
	if err == nil && v.Privacy != catalog.Public && !strings.EqualFold(ref, v.UUID) && ref != catalog.ShortUUID(v.UUID) {
		return catalog.Video{}, catalog.ErrNotFound
	}
	return v, err
}

// shares lists a video's Announces. An unlisted video has none.
func (h *Handler) shares(v *catalog.Video) ([]activitypub.Item, error) {
	if v.Privacy != catalog.Public {
		return nil, nil
	}
	var all []activitypub.Item
	for _, actorName := range []string{v.Channel.Name, activitypub.InstanceName} {
		a, err := h.Publisher.Announce(v, actorName)
		if err != nil {
			return nil, err
		}
		all = append(all, activitypub.Item{ID: a.ID})
	}
	return all, nil
}

// serveTotal serves a collection that has only a total.
func (h *Handler) serveTotal(w http.ResponseWriter, r *http.Request, id string, total int) error {
	const hasPages = false
	return sendObject(w, r, h.build.Collection(id, int64(total), hasPages))
}

// serveCollection serves a collection, or the requested page of it.
func (h *Handler) serveCollection(
	w http.ResponseWriter,
	r *http.Request,
	id string,
	list func(start, count int) ([]activitypub.Item, int, error),
) error {
	query := r.URL.Query()
	if !query.Has("page") {
		_, total, err := list(0, 1) // only the total is needed
		if err != nil {
			return err
		}
		return sendObject(w, r, h.build.Collection(id, int64(total), total > 0))
	}
	pageNumber, err := strconv.Atoi(query.Get("page"))
	if err != nil {
		return errPage
	}
	if pageNumber < 1 || pageNumber > maxPage {
		return errPage
	}
	items, total, err := list((pageNumber-1)*perPage, perPage)
	if err != nil {
		return err
	}
	hasNext := pageNumber*perPage < total
	page := h.build.Page(id, pageNumber, int64(total), items, hasNext)
	if len(items) > 0 {
		if a, ok := items[0].Object.(*activitypub.Activity); ok {
			page.Context = a.Context // all items use the same context
		}
	}
	return sendObject(w, r, page)
}
