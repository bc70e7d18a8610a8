// Package cdn lets a caching proxy or CDN deliver public HLS.
//
// The proxy fetches from Prefix, which serves the same files as the HLS routes. Under Prefix, the
// node refuses restricted videos even if the request has credentials. It also keeps cache lifetimes
// short, so that the proxy soon drops a video that has been made private.
package cdn

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"shoal/internal/api"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/network/httpd"
	"shoal/internal/network/nodes"
)

// Prefix is the prefix of the paths that the proxy fetches. The full path is /cdn/UUID/FILE.
const Prefix = "/cdn/"

const settingName = "cdn"

// Setting is the instance-wide setting that holds the proxy's URL.
type Setting struct {
	URL string `json:"url" narrow:"grant,remove" rule:"required,max=300" doc:"The proxy's origin, such as https://cdn.example.org."`
}

// Routes are the API routes that read and change the Setting.
var Routes api.Routes = api.SiteSetting[Setting, storedSetting, Setting]{
	Name: settingName, Summary: "caching proxy or CDN for public HLS", Grant: Grants.Name,
	Show: func(s storedSetting) Setting { return s.Setting },
	Save: func(ctx context.Context, in Setting, _ *storedSetting) (storedSetting, error) {
		s, err := validateSetting(ctx, in, nil)
		return storedSetting{Setting: s, AddedBy: auth.UserOf(ctx)}, err
	},
}

// validateSetting validates the proxy's URL and returns it in canonical form.
func validateSetting(_ context.Context, in Setting, _ *Setting) (Setting, error) {
	text := strings.TrimSuffix(strings.TrimSpace(in.URL), "/")
	invalid := api.Invalid("url", "must be an http or https URL without a path, such as https://cdn.example.org")
	u, err := url.Parse(text)
	if err != nil {
		return Setting{}, invalid
	}
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	// IPv6 addresses are rejected, because a Content-Security-Policy cannot name them.
	isIPv6 := strings.Contains(u.Hostname(), ":")
	isOnlyOrigin := strings.EqualFold(text, u.Scheme+"://"+u.Host) // no path, query or credentials
	if !isHTTP || !httpd.IsHost(u.Host) || isIPv6 || !isOnlyOrigin {
		return Setting{}, invalid
	}
	return Setting{strings.ToLower(text)}, nil
}

// CDN serves the configured proxy and decides which viewers use it. It is safe for concurrent use.
type CDN struct {
	setting func(context.Context) (*Setting, error)
}

// New returns the CDN whose setting is in store.
func New(store *siteconfig.Store) *CDN {
	return &CDN{siteconfig.Cached[Setting](store, settingName)}
}

// ReachableURL returns the proxy's URL (Setting.URL), or "" if there is no proxy or the client that
// sent r cannot reach it.
func (c *CDN) ReachableURL(r *http.Request) string {
	// A setting that cannot be read counts as no proxy.
	if s, _ := c.setting(r.Context()); s != nil {
		// Apply the rule that decides whether a viewer can reach a node's URL.
		return nodes.ViewerOf(r).URL(&nodes.Route{URL: s.URL})
	}
	return ""
}

// URLFor returns the URL of Prefix at the proxy, or "" if the sender of r should not use the proxy.
// Viewers on the node's own network do not use a proxy on the Internet, and viewers on the Internet
// do not use a local proxy.
func (c *CDN) URLFor(r *http.Request) string {
	s, _ := c.setting(r.Context())
	if s == nil || !nodes.ViewerOf(r).InSameScope(s.URL) {
		return ""
	}
	return s.URL + Prefix
}
