package internet

import (
	"net/http"

	"shoal/internal/api"
)

type nodeQuery struct {
	Node string `json:"node" rule:"max=64" doc:"The ID of a node of the cluster. This node if omitted."`
}

type trustedOriginReply struct {
	Origin string `json:"origin" doc:"Empty if there is none."`
	Boot   string `json:"boot" doc:"The origin leads to this node if it returns the same value."`
}

// Operations implements api.Routes.
func (s *Service) Operations() []api.Operation {
	op := func(id, method, path, summary string) api.Operation {
		return api.Operation{ID: id, Method: method, Path: "/network/internet" + path, Summary: summary, Access: api.Admin}
	}
	return []api.Operation{
		api.Handle(op("getInternet", "GET", "", "Get the state of a node's DNS name, port forwarding and certificates."),
			func(*api.Call, *nodeQuery, *api.None) (State, error) { return s.state(), nil }),
		api.Handle(op("checkInternetLine", "GET", "/line", "Ask the router for its outer address. This opens nothing."),
			func(c *api.Call, _ *nodeQuery, _ *api.None) (State, error) {
				s.checkLine(c.Context())
				return s.state(), nil
			}),
		api.Handle(op("changeInternet", "PUT", "", "Set the DNS name, open or close the node, or certify the hall's name."),
			func(c *api.Call, _ *nodeQuery, change *Change) (api.None, error) {
				if s.node.LockedBy != "" {
					return api.None{}, api.CodeErrorf(http.StatusConflict, "setting_locked",
						"These settings are locked by %s.", s.node.LockedBy)
				}
				return api.None{}, s.change(c, change)
			}),
		api.Handle(api.Operation{
			ID: "getLinkOrigins", Method: "GET", Path: "/link-origins", Access: api.User,
			Summary: "Get the origins for links that are used in the hall and on the Internet, if this node's line is open.",
		}, func(c *api.Call, _ *api.None, _ *api.None) (linkOrigins, error) { return s.linkOrigins(c), nil }),
		api.Handle(api.Operation{
			ID: "getTrustedOrigin", Method: "GET", Path: "/trusted-origin", SkipAuth: true, CORS: true, Cache: "no-store",
			Summary: "Get an origin with a public certificate that may lead to this node from its local network.",
		}, func(*api.Call, *api.None, *api.None) (trustedOriginReply, error) {
			return trustedOriginReply{Origin: s.TrustedOrigin(), Boot: s.node.BootID}, nil
		}),
	}
}
