package rest

import (
	"shoal/federation/moderation"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/comments"
	"shoal/internal/catalog/playlists"
)

// call is one API request in progress. It extends api.Call with the state of this package's
// handlers.
type call struct {
	*api.Call
	api *API

	// The resource that {id} names in the path. At most one is set, depending on the route's
	// Subject.
	playlist     playlists.Playlist
	report       moderation.Report
	registration moderation.Request

	// shared is true while API.SharedStatus builds one reply for all anonymous viewers. Such a reply
	// must contain no token.
	shared bool

	muted catalog.Muted // the caller's mutes, for listing streams

	avatars map[avatars.Slot]avatars.Image // all local avatars and banners; nil until loadAvatars runs

	// tallies holds the comment and rating counts of the videos in the reply; see loadTallies.
	tallies map[string]comments.Tally
	// followerCounts holds the follower counts of the channels in the reply, by name; see
	// loadFollowerCounts.
	followerCounts map[string]int
}

// callOf returns this package's state for a request. New sets up that state for every request.
func callOf(c *api.Call) *call { return c.State.(*call) }

// handle is api.Handle for a handler that takes a call.
func handle[Q, B, R any](o api.Operation, f func(*call, *Q, *B) (R, error)) api.Operation {
	return api.Handle(o, func(c *api.Call, q *Q, b *B) (R, error) { return f(callOf(c), q, b) })
}

// rawHandler adapts a handler that reads the request and writes the response itself.
func rawHandler(f func(*call) error) func(*api.Call) error {
	return func(c *api.Call) error { return f(callOf(c)) }
}

// peertube places operations under /api/v1 and allows cross-origin requests.
func peertube(all ...api.Operation) []api.Operation {
	for i := range all {
		all[i].CORS = true
		all[i].Path = "/api/v1" + all[i].Path
	}
	return all
}

// A subject is the kind of resource that {id} names in an operation's path. These subjects are in
// addition to those of package api. If a subject has no Load function, the handler looks up the
// resource itself.
var (
	playlistSubject     = &api.Subject{Load: func(c *api.Call, id string) error { return callOf(c).findPlaylist(id) }}
	reportSubject       = &api.Subject{Description: "Report ID.", Load: loadReport}
	registrationSubject = &api.Subject{Description: "Registration request ID.", Load: loadRegistration}
	followSubject       = &api.Subject{Description: "Remote actor handle (name@host), or the hostname of a followed instance."}
	blockedSubject      = &api.Subject{Description: api.AccountSubject.Description}
	subscriptionSubject = &api.Subject{Description: api.ChannelSubject.Description}
	hostSubject         = &api.Subject{Description: "Instance hostname."}
)
