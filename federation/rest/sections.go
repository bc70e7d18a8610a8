package rest

import (
	"slices"

	"shoal/federation/moderation"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/playlists"
)

// sectionsInUse lists the optional sections of the web UI's navigation that have content for the
// caller. A section whose content cannot be read is listed too. That way logging in still works,
// and the section's own page reports the error.
func (c *call) sectionsInUse() (names []string) {
	add := func(name string, hasContent func() (bool, error)) {
		found, err := hasContent()
		if err != nil {
			names = append(names, name)
			return
		}
		if found {
			names = append(names, name)
		}
	}
	add("rooms", c.hasSeveralStreams)
	add("subscriptions", c.hasSubscriptions)
	add("playlists", c.hasPlaylists)
	add("moderation", c.hasModerationCases)
	return names
}

func (c *call) hasSeveralStreams() (bool, error) {
	_, total, err := c.api.catalog.Videos(c.Context(), catalog.VideoFilter{
		Viewer:  c.Viewer(),
		OwnedBy: c.User.ID,
		OrCrew:  c.User.Crew,
		States:  allStates(),
		IsLive:  new(true),
		Count:   1,
	})
	return total > 1, err
}

func (c *call) hasSubscriptions() (bool, error) {
	names, err := c.api.Subscriptions.Names(c.Context(), c.User.ID)
	return len(names) > 0, err
}

// hasPlaylists reports whether the caller has a playlist. It ignores an empty "Watch later", which
// the user did not create. Reading two playlists is enough, because only one can be "Watch later".
func (c *call) hasPlaylists() (bool, error) {
	all, _, err := c.api.Playlists.List(c.Context(), playlists.Filter{Account: c.User.Account.ID, Hidden: true, Count: 2})
	return slices.ContainsFunc(all, func(p playlists.Playlist) bool { return !p.Later || p.Videos > 0 }), err
}

func (c *call) hasModerationCases() (bool, error) {
	store := c.api.Moderator.Moderation
	if store == nil || !auth.CanModerate(*c.User) {
		return false, nil
	}
	stats, err := store.Stats(c.Context())
	if err != nil {
		return false, err
	}
	hosts, err := store.Hosts(c.Context(), moderation.Pending)
	return stats.Reports+stats.Requests+len(hosts) > 0, err
}
