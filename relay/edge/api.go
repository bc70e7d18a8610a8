package edge

import (
	"context"

	"shoal/internal/api"
)

// SettingName is the name of the instance-wide Setting.
const SettingName = "edge"

// Operations returns the API routes for edge mode's setting and status.
func (p *Proxy) Operations() []api.Operation {
	setting := api.SiteSetting[Setting, Setting, Setting]{
		Name: SettingName, Summary: "origins and budget of edge mode", Grant: api.NoGrant,
		Save: func(_ context.Context, in Setting, _ *Setting) (Setting, error) {
			// An origin may use plain HTTP if the node is configured to reach private networks.
			allowHTTP := len(p.opts.Fetch.Private) > 0
			s, invalid := in.Normalize(allowHTTP)
			// Return a literal nil on success: a nil *SettingError would be a non-nil error.
			if invalid != nil {
				return s, invalid
			}
			return s, nil
		},
	}
	return append(setting.Operations(), api.Handle(api.Operation{
		ID: "getEdgeStatus", Method: "GET", Path: "/edge", Access: api.Admin,
		Summary: "Get the traffic, problems and nginx lines of each edge origin.",
	}, func(c *api.Call, _, _ *api.None) (Status, error) { return p.Status(c.Context(), c.Origin.String()) }))
}
