package web

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"

	"shoal/internal/api"
	"shoal/internal/catalog/auth"
	"shoal/internal/sys/memo"
)

// Hall tells a watch page about other ways in which its viewer can reach the node at a venue (the
// "board"), such as over the venue's local network (the "hall").
type Hall struct {
	Origin  string `json:"origin,omitempty"`  // the board's origin; set on the pages of its server on the Internet
	Near    bool   `json:"near,omitempty"`    // the viewer uses the same Internet connection as the board
	Trusted bool   `json:"trusted,omitempty"` // this node also has a name with a public certificate
}

// pageState is the JSON that is embedded in a player's page, and matches PageState in ui/state.ts.
// Status is the video's playback details, which is the API's reply for StatusPath. If Site or
// Status is missing, the page's script requests it from the API.
type pageState struct {
	Path string     `json:"path"` // differs from the browser's after a short link
	Site *siteState `json:"site,omitempty"`
	// Status is never cached. The API checks access, and its reply depends on the caller's network
	// and on the node's load.
	Status     json.RawMessage `json:"status,omitempty"`
	StatusPath string          `json:"statusPath"`
	Hall       Hall            `json:"hall,omitzero"`
}

// siteState has the fields of /api/v1/config and /api/v1/shoal/node that a player's page needs.
// They are public and depend only on the replicated state and the origin.
type siteState struct {
	Host   string `json:"host,omitempty"`
	Signup struct {
		Allowed bool `json:"allowed"`
	} `json:"signup"`
}

// stateSource gets a page's state from the API, so that the rules of access stay in one place.
type stateSource struct {
	api    http.Handler
	index  func() uint64
	origin func(*http.Request) (string, error)
	sites  memo.Cache[string, *siteState] // by origin

	hall func(*http.Request) Hall // may be nil
}

// newStateSource returns nil if o has no API.
func newStateSource(o Options) *stateSource {
	if o.API == nil {
		return nil
	}
	const cachedOrigins = 8
	return &stateSource{api: o.API, index: o.Index, origin: o.API.Origin, sites: memo.New[string, *siteState](cachedOrigins), hall: o.Hall}
}

// element returns the HTML element with the state of a video's page, and the status in it, if any.
func (s *stateSource) element(r *http.Request, ref string) (element []byte, status json.RawMessage) {
	state := pageState{Path: r.URL.EscapedPath(), StatusPath: "/api/v1/shoal/lives/" + url.PathEscape(ref)}
	// After an error, the page makes the request itself and reports the result.
	state.Site, _ = s.site(r)
	// Include the status only for a guest. A logged-in user may see more, so that user's page
	// requests the status itself.
	isGuest := auth.AccessTokenFromRequest(r) == ""
	if isGuest {
		state.Status, _ = s.getAsGuest(r, state.StatusPath)
	}
	if s.hall != nil {
		state.Hall = s.hall(r)
	}
	text, err := json.Marshal(state) // escapes "<", so that no text can end the element
	if err != nil {
		return nil, nil
	}
	return fmt.Appendf(nil, `<script id="state" type="application/json">%s</script>`, text), state.Status
}

func (s *stateSource) site(r *http.Request) (*siteState, error) {
	origin, err := s.origin(r)
	if err != nil {
		return nil, err
	}
	return memo.Load(s.sites, s.index(), origin, func() (*siteState, error) {
		site := &siteState{}
		for _, path := range []string{"/api/v1/config", "/api/v1/shoal/node"} {
			reply, err := s.getAsGuest(r, path)
			if err != nil {
				return nil, err
			}
			// Each of the two replies fills in its own fields of site.
			if err := json.Unmarshal(reply, site); err != nil {
				return nil, err
			}
		}
		return site, nil
	})
}

// getAsGuest calls the API for the client that requested a page. It leaves out all credentials, so
// a page never contains a token or a restricted video's details.
func (s *stateSource) getAsGuest(page *http.Request, path string) ([]byte, error) {
	target, err := url.ParseRequestURI(path)
	if err != nil {
		return nil, err
	}
	r := page.Clone(page.Context())
	r.Method = http.MethodGet
	r.URL = target
	for _, name := range []string{"Authorization", "Cookie", api.HeaderVideoPassword, "If-None-Match"} {
		r.Header.Del(name)
	}
	reply := &bufferedResponse{header: http.Header{}, status: http.StatusOK}
	s.api.ServeHTTP(reply, r)
	if reply.status != http.StatusOK {
		return nil, fmt.Errorf("GET %s: status %d", path, reply.status)
	}
	return reply.Bytes(), nil
}

// bufferedResponse is an http.ResponseWriter that keeps the response in memory.
type bufferedResponse struct {
	bytes.Buffer
	header http.Header
	status int
}

func (b *bufferedResponse) Header() http.Header    { return b.header }
func (b *bufferedResponse) WriteHeader(status int) { b.status = status }
