package rest

import (
	"slices"
	"strings"

	"shoal/federation/follows"
	"shoal/federation/mirrors"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
)

func (a *API) mirrorCalls() []operation {
	return []operation{
		answered(operation{id: "getMirrorRules", method: "GET", path: "/federation/mirrors", access: admin, summary: "Get the policy for which instances can mirror local videos."}, a.getMirrorRules),
		answered(operation{id: "setMirrorRules", method: "PUT", path: "/federation/mirrors", access: admin, summary: "Set which instances can mirror local videos. Mirrors on any other instance are no longer used."}, a.putMirrorRules),
	}
}

func (a *API) helpCalls() []operation {
	return []operation{
		answered(operation{id: "updateRedundancy", method: "PUT", path: "/server/redundancy/{id}", of: ofFollow, access: admin, summary: "Enable or disable mirroring of a followed instance's live streams and newest videos."}, a.putRedundancy),
	}
}

func (a *API) putRedundancy(c *call, _ *none, b *shape.RedundancyChange) (none, error) {
	if a.Mirrors == nil {
		return none{}, errNotFederated
	}
	all, err := c.followsNamed(func(f follows.Filter) ([]follows.Follow, int, error) { return a.Follows.Following(c.ctx(), f) })
	if err != nil {
		return none{}, err
	}
	if b.Allowed == nil {
		return none{}, mistake("redundancyAllowed", "is required")
	}
	host, what := all[0].Remote.Host, "its videos are carried here"
	if !*b.Allowed {
		what = "its videos are carried here no more"
	}
	c.tells("instance "+host, what)
	return none{}, a.Mirrors.Help(c.ctx(), host, *b.Allowed)
}

// helped marks the hosts that this instance mirrors in a list of outgoing follows.
func (c *call) helped(list []shape.Follow) error {
	if c.api.Mirrors == nil || len(list) == 0 {
		return nil
	}
	hosts, err := c.api.Mirrors.Helped(c.ctx())
	for i := range list {
		there := &list[i].Following
		there.HostRedundancyAllowed = slices.Contains(hosts, there.Host)
	}
	return err
}

func (a *API) getMirrorRules(c *call, _ *none, _ *none) (shape.MirrorRules, error) {
	if a.Mirrors == nil {
		return shape.MirrorRules{Accept: string(mirrors.Nobody), Hosts: []string{}}, nil
	}
	r, err := a.Mirrors.Rules(c.ctx())
	return shape.MirrorRules{Accept: string(r.Accept), Hosts: notNil(r.Hosts)}, err
}

func (a *API) putMirrorRules(c *call, _ *none, b *shape.MirrorRules) (none, error) {
	if a.Mirrors == nil {
		return none{}, errNotFederated
	}
	c.tells("", "copies are taken from "+b.Accept+" "+strings.Join(b.Hosts, ", "))
	return none{}, a.Mirrors.SetRules(c.ctx(), mirrors.Rules{Accept: mirrors.Accept(b.Accept), Hosts: b.Hosts})
}

// addMirrors adds a video's mirrors to its streaming playlist.
func (c *call) addMirrors(v *catalog.Video, to []shape.StreamingPlaylist) error {
	if c.api.Mirrors == nil || len(to) == 0 {
		return nil
	}
	all, err := c.api.Mirrors.Of(c.ctx(), v.UUID)
	for _, base := range all {
		to[0].Redundancies = append(to[0].Redundancies, shape.Redundancy{BaseURL: base})
	}
	return err
}
