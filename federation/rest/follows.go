package rest

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog/auth"
)

// This file serves the ActivityPub follows between this instance and remote actors. API.Follows
// stores the follows. API.Flows changes a follow and notifies the remote actor. Both are nil if
// federation is disabled. A "refusal" is an expected error with a code and a message for the user.

func (a *API) followOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:      "listFollowing",
			Method:  "GET",
			Path:    "/server/following",
			Summary: "List the actors this instance follows, excluding channels followed only for user subscriptions.",
		}, a.getFollowing),
		handle(api.Operation{
			ID:      "followInstances",
			Method:  "POST",
			Path:    "/server/following",
			Access:  api.Admin,
			Summary: "Follow instances, accounts or channels. If some fail, the rest are still followed.",
		}, a.postFollowing),
		handle(api.Operation{
			ID:      "unfollowInstance",
			Method:  "DELETE",
			Path:    "/server/following/{id}",
			Subject: followSubject,
			Access:  api.Admin,
			Summary: "Unfollow an instance and remove its videos from this one.",
		}, a.deleteFollowing),
		handle(api.Operation{
			ID:      "listFollowers",
			Method:  "GET",
			Path:    "/server/followers",
			Summary: "List this instance's followers. Administrators also see followers of its accounts and channels.",
		}, a.getFollowers),
		handle(api.Operation{
			ID:      "acceptFollower",
			Method:  "POST",
			Path:    "/server/followers/{id}/accept",
			Subject: followSubject,
			Access:  api.Admin,
			Summary: "Accept a follower.",
		}, a.postAccept),
		handle(api.Operation{
			ID:      "rejectFollower",
			Method:  "POST",
			Path:    "/server/followers/{id}/reject",
			Subject: followSubject,
			Access:  api.Admin,
			Summary: "Reject a follower, including future requests.",
		}, a.postReject),
		handle(api.Operation{
			ID:      "removeFollower",
			Method:  "DELETE",
			Path:    "/server/followers/{id}",
			Subject: followSubject,
			Access:  api.Admin,
			Summary: "Remove a follower. They can send a new follow request.",
		}, a.deleteFollower),
	}
}

// followsQuery is PeerTube's query for listing follows
// (packages/models/src/actors/follow.model.ts).
type followsQuery struct {
	page
	Sort      string `json:"sort" rule:"line,max=40" default:"-createdAt" doc:"Any value sorts by creation time. Prefix with - for newest first."`
	Search    string `json:"search" rule:"line,max=255" doc:"A substring of name@host."`
	State     string `json:"state" enum:",pending,accepted,rejected"`
	ActorType string `json:"actorType" enum:",Person,Application,Group,Service,Organization"`
}

// followStates maps follow states to PeerTube's names.
var followStates = map[follows.State]string{follows.Pending: "pending", follows.Accepted: "accepted", follows.Rejected: "rejected"}

// followFilter converts a query to a filter. The boolean result is true if no follow can match.
// Callers other than admins see only the accepted follows of the actor that represents the instance
// itself.
func (c *call) followFilter(q *followsQuery) (f follows.Filter, matchesNothing bool) {
	// Old sorts the oldest follow first.
	f = follows.Filter{Search: q.Search, Type: q.ActorType, Old: !strings.HasPrefix(q.Sort, "-")}
	f.Start, f.Count = q.bounds()
	for s, name := range followStates {
		if name == q.State {
			f.State = &s
		}
	}
	if auth.CanAdminister(c.Caller()) {
		return f, false
	}
	accepted := follows.Accepted
	matchesNothing = f.State != nil && *f.State != accepted
	f.Local, f.State = activitypub.InstanceName, &accepted
	return f, matchesNothing
}

// listFollows returns a page of outgoing follows if outgoing is set, and of followers otherwise.
func (c *call) listFollows(q *followsQuery, outgoing bool) (reply shape.Page[shape.Follow], err error) {
	var list []follows.Follow
	var total int
	f, matchesNothing := c.followFilter(q)
	switch {
	case matchesNothing || c.api.Follows == nil: // the list stays empty
	case outgoing:
		// Omit the "quiet" follows, which are private and exist only for users' subscriptions.
		f.Quiet = new(false)
		list, total, err = c.api.Follows.Following(c.Context(), f)
	default:
		list, total, err = c.api.Follows.Followers(c.Context(), f)
	}
	return pageReply(&q.page, withTotal, total, list, func(f *follows.Follow) shape.Follow { return c.followOf(f, outgoing) }), err
}

func (a *API) getFollowing(c *call, q *followsQuery, _ *None) (shape.Page[shape.Follow], error) {
	const outgoing = true
	reply, err := c.listFollows(q, outgoing)
	if err != nil {
		return reply, err
	}
	return reply, c.markMirrored(reply.Data)
}

func (a *API) getFollowers(c *call, q *followsQuery, _ *None) (shape.Page[shape.Follow], error) {
	const outgoing = false
	return c.listFollows(q, outgoing)
}

// maxScore is PeerTube's score for a follow without delivery failures.
const maxScore = 10_000

// followOf converts a follow to its API form. outgoing is true if the follower is local.
func (c *call) followOf(f *follows.Follow, outgoing bool) shape.Follow {
	actor := f.Remote
	remote := shape.FollowActor{
		ID:        f.ID,
		URL:       actor.URL,
		Name:      actor.Name,
		Host:      actor.Host,
		Avatars:   []shape.Image{},
		CreatedAt: f.Created,
		UpdatedAt: f.Created,
	}
	local := shape.FollowActor{
		URL:       c.Origin.String() + "/accounts/" + f.Local,
		Name:      f.Local,
		Host:      c.Origin.Host,
		Avatars:   []shape.Image{},
		CreatedAt: f.Created,
		UpdatedAt: f.Created,
	}
	if f.Local == activitypub.InstanceName {
		local.Avatars, _ = c.instanceImages()
	}
	s := shape.Follow{
		ID:        f.ID,
		Follower:  remote,
		Following: local,
		Score:     maxScore,
		State:     followStates[f.State],
		CreatedAt: f.Created,
		UpdatedAt: f.Created,
	}
	if outgoing {
		s.Follower, s.Following = local, remote
	}
	return s
}

// postFollowing follows each host and handle in the request. It continues after a refusal, and
// reports all refusals together.
func (a *API) postFollowing(c *call, _ *None, b *shape.NewFollows) (None, error) {
	switch {
	case a.Flows == nil:
		return None{}, api.ErrNotFederated
	case len(b.Hosts)+len(b.Handles) == 0:
		return None{}, api.Invalid("hosts", "must list at least one instance when handles is empty")
	}
	c.Audit("instance "+strings.Join(slices.Concat(b.Hosts, b.Handles), ", "), "")
	var refusalTexts []string
	var lastRefusal *state.Refusal
	follow := func(all []string, send func(context.Context, string) (follows.Follow, error)) error {
		for _, item := range all {
			_, err := send(c.Context(), item)
			if err == nil {
				continue
			}
			if !errors.As(err, &lastRefusal) {
				return err
			}
			refusalTexts = append(refusalTexts, lastRefusal.Text)
		}
		return nil
	}
	if err := errors.Join(follow(b.Hosts, a.Flows.FollowHost), follow(b.Handles, a.Flows.FollowActor)); err != nil {
		return None{}, err
	}
	if len(refusalTexts) > 0 {
		return None{}, api.CodeErrorf(http.StatusBadRequest, lastRefusal.Code, strings.Join(refusalTexts, " "))
	}
	return None{}, nil
}

// maxFollowsPerRequest limits the follows that one request changes.
const maxFollowsPerRequest = 100

// followsFromPath returns the follows of the remote actor in the path, given as "name@host". If the
// path has only a host, it returns the follows of all actors on that host. The list function
// selects between outgoing follows and followers.
func (c *call) followsFromPath(list func(follows.Filter) ([]follows.Follow, int, error)) ([]follows.Follow, error) {
	f := follows.Filter{Host: c.Request.PathValue("id"), Count: maxFollowsPerRequest}
	if name, host, ok := strings.Cut(f.Host, "@"); ok {
		f.Name, f.Host = name, host
	}
	all, _, err := list(f)
	if err == nil && len(all) == 0 {
		err = follows.ErrNotFound
	}
	return all, err
}

func (a *API) deleteFollowing(c *call, _ *None, _ *None) (None, error) {
	if a.Flows == nil {
		return None{}, api.ErrNotFederated
	}
	all, err := c.followsFromPath(func(f follows.Filter) ([]follows.Follow, int, error) {
		f.Quiet = new(false) // keep the follows that users' subscriptions need
		return a.Follows.Following(c.Context(), f)
	})
	for i := range all {
		err = errors.Join(err, a.Flows.Unfollow(c.Context(), all[i].ID))
	}
	return None{}, err
}

// forEachFollow calls action for each follow by the remote actor that the path names as name@host.
// One actor may follow several local actors. It continues after an error, and returns all errors.
func (a *API) forEachFollow(c *call, action func(*follows.Follow) error) (None, error) {
	if a.Flows == nil {
		return None{}, api.ErrNotFederated
	}
	if !strings.Contains(c.Request.PathValue("id"), "@") {
		return None{}, follows.ErrNotFound // a bare host is ambiguous
	}
	all, err := c.followsFromPath(func(f follows.Filter) ([]follows.Follow, int, error) { return a.Follows.Followers(c.Context(), f) })
	for i := range all {
		err = errors.Join(err, action(&all[i]))
	}
	return None{}, err
}

func (a *API) postAccept(c *call, _ *None, _ *None) (None, error) {
	return a.forEachFollow(c, func(f *follows.Follow) error { return a.Flows.Accept(c.Context(), f.ID) })
}

func (a *API) postReject(c *call, _ *None, _ *None) (None, error) {
	return a.forEachFollow(c, func(f *follows.Follow) error { return a.Flows.Reject(c.Context(), f.ID) })
}

func (a *API) deleteFollower(c *call, _ *None, _ *None) (None, error) {
	return a.forEachFollow(c, func(f *follows.Follow) error {
		// Reject the follow first, which notifies the follower that it has ended.
		if f.State != follows.Rejected {
			if err := a.Flows.Reject(c.Context(), f.ID); err != nil {
				return err
			}
		}
		// Delete the record, so that the follower can send a new request. The last argument is the
		// ID of the Follow activity, which is optional.
		return a.Follows.Unfollowed(c.Context(), f.Remote.URL, f.Local, "")
	})
}
