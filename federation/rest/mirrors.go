package rest

import (
	"cmp"
	"slices"

	"shoal/federation/follows"
	"shoal/federation/mirrors"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
)

// redundancyOperations lists the routes for mirroring videos between instances, which PeerTube
// calls "redundancy".
func (a *API) redundancyOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:      "updateRedundancy",
			Method:  "PUT",
			Path:    "/server/redundancy/{id}",
			Subject: followSubject,
			Access:  api.Admin,
			Summary: "Enable or disable mirroring of a followed instance's live streams and newest videos.",
		}, a.putRedundancy),
		handle(api.Operation{
			ID:      "getMirroredVideos",
			Method:  "GET",
			Path:    "/server/redundancy/videos",
			Access:  api.Admin,
			Summary: "List the local videos that other instances mirror, or the remote ones that this instance mirrors.",
		}, a.getMirroredVideos),
	}
}

// mirroredQuery is PeerTube's query for listing mirrored videos.
type mirroredQuery struct {
	page
	Target string `json:"target" rule:"required" enum:"my-videos,remote-videos"`
	Sort   string `json:"sort" enum:"name,-name" default:"name"`
}

func (a *API) getMirroredVideos(c *call, q *mirroredQuery, _ *None) (shape.Page[shape.MirroredVideo], error) {
	var all []mirrors.MirroredVideo
	var err error
	switch {
	case a.Mirrors == nil:
	case q.Target == "my-videos":
		all, err = a.Mirrors.ListLocal(c.Context())
	default:
		all, err = a.Mirrors.ListRemote(c.Context())
	}
	if q.Sort == "-name" {
		slices.Reverse(all)
	}
	shown := sliceRange(all, q.Start, q.Count)
	return pageReply(&q.page, withTotal, len(all), shown, c.mirroredVideo), err
}

// mirroredVideo converts a video and its mirrors to their API form. Only a remote video has a URL;
// its mirror is this instance.
func (c *call) mirroredVideo(v *mirrors.MirroredVideo) shape.MirroredVideo {
	out := shape.MirroredVideo{ID: v.ID, UUID: v.UUID, Name: v.Name, URL: cmp.Or(v.URL, c.absolute("/videos/watch/"+v.UUID))}
	out.Redundancies.Files = []shape.Mirror{}
	for _, m := range v.Mirrors {
		mirror := shape.Mirror{FileURL: m.Base, ExpiresOn: shape.Time(m.Expires)}
		if v.URL != "" {
			mirror.FileURL, mirror.Strategy = c.absolute("/static/redundancy/hls/"+v.UUID), shape.Text("manual")
		}
		out.Redundancies.StreamingPlaylists = append(out.Redundancies.StreamingPlaylists, mirror)
	}
	return out
}

func (a *API) putRedundancy(c *call, _ *None, b *shape.RedundancyChange) (None, error) {
	if a.Mirrors == nil {
		return None{}, api.ErrNotFederated
	}
	all, err := c.followsFromPath(func(f follows.Filter) ([]follows.Follow, int, error) { return a.Follows.Following(c.Context(), f) })
	if err != nil {
		return None{}, err
	}
	if b.Allowed == nil {
		return None{}, api.Invalid("redundancyAllowed", "is required")
	}
	// followsFromPath returns at least one follow, and all of them have the same host. The two
	// phrases below mean "mirroring enabled" and "mirroring disabled". The audit log stores them as
	// they are, and logEntryText translates them for display.
	host, auditText := all[0].Remote.Host, "its videos are carried here"
	if !*b.Allowed {
		auditText = "its videos are carried here no more"
	}
	c.Audit("instance "+host, auditText)
	return None{}, a.Mirrors.SetMirroring(c.Context(), host, *b.Allowed)
}

// markMirrored sets HostRedundancyAllowed in each outgoing follow whose host is mirrored by this
// instance.
func (c *call) markMirrored(list []shape.Follow) error {
	if c.api.Mirrors == nil || len(list) == 0 {
		return nil
	}
	hosts, err := c.api.Mirrors.Helped(c.Context()) // the mirrored hosts
	for i := range list {
		remote := &list[i].Following
		remote.HostRedundancyAllowed = slices.Contains(hosts, remote.Host)
	}
	return err
}

// addMirrors adds a video's mirrors to its streaming playlist.
func (c *call) addMirrors(v *catalog.Video, hls []shape.StreamingPlaylist) error {
	if c.api.Mirrors == nil || len(hls) == 0 {
		return nil
	}
	all, err := c.api.Mirrors.Of(c.Context(), v.UUID)
	for _, base := range all {
		hls[0].Redundancies = append(hls[0].Redundancies, shape.Redundancy{BaseURL: base})
	}
	return err
}
