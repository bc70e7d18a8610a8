package hallcheck

import (
	"net/http"
	"slices"

	"shoal/internal/api"
)

// UnconnectedPath is where a phone reports that its socket does not open. It takes a POST with the
// query parameters of SocketPath.
const UnconnectedPath = "/phone-test/unconnected"

// UnconnectedPhone is a phone that loaded the volunteer's page, but could not open its socket.
type UnconnectedPhone struct {
	Name      string `json:"name" doc:"Entered by the volunteer."`
	Browser   string `json:"browser" doc:"The User-Agent header."`
	Recovered bool   `json:"recovered" doc:"The phone has connected since."`
}

// ServeUnconnected records a phone's report. It replies with 403 to a phone outside the hall, and
// with 410 if the link no longer works.
func (s *Service) ServeUnconnected(w http.ResponseWriter, r *http.Request) {
	if s.o.IsOutside(api.RemoteAddr(r)) {
		w.WriteHeader(http.StatusForbidden)
		return
	}
	c := s.checkWithKey(r.URL.Query().Get("key"))
	if c == nil {
		w.WriteHeader(http.StatusGone)
		return
	}
	s.recordUnconnected(c, spotOf(r))
	w.WriteHeader(http.StatusNoContent)
}

// recordUnconnected lists a phone once, although it reports each attempt.
func (s *Service) recordUnconnected(c *check, spot Spot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if known := c.findUnconnected(spot); known != nil {
		known.Recovered = false
	} else if len(c.unconnected) < maxPhones {
		c.unconnected = append(c.unconnected, UnconnectedPhone{Name: spot.Name, Browser: spot.Browser})
	}
}

// findUnconnected returns a phone's entry, or nil. It goes by the spot and the browser, which outlast
// a reload of the page. The caller holds mu.
func (c *check) findUnconnected(spot Spot) *UnconnectedPhone {
	i := slices.IndexFunc(c.unconnected, func(p UnconnectedPhone) bool {
		return sameName(p.Name, spot.Name) && p.Browser == spot.Browser
	})
	if i < 0 {
		return nil
	}
	return &c.unconnected[i]
}
