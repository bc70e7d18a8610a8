package mirrors

import (
	"strings"

	"shoal/federation/rest/shape"
	"shoal/internal/api"
)

// Operations returns the routes of the mirror policy. The receiver is nil if federation is
// disabled.
func (m *Mirrors) Operations() []api.Operation {
	return []api.Operation{
		api.Handle(api.Operation{
			ID:      "getMirrorRules",
			Method:  "GET",
			Path:    "/federation/mirrors",
			Access:  api.Admin,
			Summary: "Get the policy for which instances can mirror local videos.",
		}, m.getMirrorRules),
		api.Handle(api.Operation{
			ID:       "setMirrorRules",
			Method:   "PUT",
			Path:     "/federation/mirrors",
			Access:   api.Admin,
			Resource: api.Table("mirror_rules", "accept hosts"),
			Summary:  "Set which instances can mirror local videos. Mirrors on any other instance are no longer used.",
		}, m.putMirrorRules),
	}
}

func (m *Mirrors) getMirrorRules(c *api.Call, _ *api.None, _ *api.None) (shape.MirrorRules, error) {
	if m == nil {
		return shape.MirrorRules{Accept: string(Nobody), Hosts: []string{}}, nil
	}
	r, err := m.Rules(c.Context())
	return shape.MirrorRules{Accept: string(r.Accept), Hosts: api.EmptyIfNil(r.Hosts)}, err
}

func (m *Mirrors) putMirrorRules(c *api.Call, _ *api.None, b *shape.MirrorRules) (api.None, error) {
	if m == nil {
		return api.None{}, api.ErrNotFederated
	}
	c.Audit("", "copies are taken from "+b.Accept+" "+strings.Join(b.Hosts, ", "))
	return api.None{}, m.SetRules(c.Context(), Rules{Accept: Accept(b.Accept), Hosts: b.Hosts})
}
