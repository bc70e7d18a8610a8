package internet

import (
	"net"
	"net/http"
	"strconv"
	"strings"

	"shoal/internal/api"
	"shoal/internal/catalog/auth"
)

// linkOrigins are the two forms of a link to an open node. Many routers do not let the hall use the
// public name, and the Internet cannot use the private address.
type linkOrigins struct {
	Outside string `json:"outside" doc:"The origin for the Internet. Empty unless the node is open and has its certificate."`
	Hall    string `json:"hall" doc:"The origin for the local network, if the request used the other one. On the Internet, only administrators get it."`
}

// linkOrigins returns the origins for the caller's links. A caller who has come through the router
// learns the node's private address only if they are an administrator.
func (s *Service) linkOrigins(c *api.Call) (origins linkOrigins) {
	name, _ := s.Names()
	if name == "" || !s.public.hasCertificate(name) {
		return origins
	}
	origins.Outside = "https://" + name
	mayKnowAddress := !s.IsForwarded(c.Request) || auth.CanAdminister(*c.User)
	if local := localAddress(); local.IsValid() && s.usesPublicName(c.Request) && mayKnowAddress {
		host := net.JoinHostPort(local.String(), strconv.Itoa(int(s.node.HTTPPort)))
		origins.Hall = "http://" + strings.TrimSuffix(host, ":80")
	}
	return origins
}

func (s *Service) usesPublicName(r *http.Request) bool {
	name := s.settings.Load().Account.Name
	return name != "" && r.TLS != nil && strings.EqualFold(r.TLS.ServerName, name)
}

// WasReached reports whether url is the open node's, and the Internet has reached it at its current
// address.
func (s *Service) WasReached(url string) bool {
	name, _ := s.Names()
	return url == "https://"+name && s.public.hasCertificate(name) && !s.settings.Load().Reached.IsZero()
}
