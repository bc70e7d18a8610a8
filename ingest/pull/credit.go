package pull

import (
	"cmp"
	"net/url"
	"strings"

	"shoal/ingest"
	"shoal/ingest/internal/remote"
	"shoal/internal/api"
	"shoal/internal/network/fetch"
	"shoal/internal/network/listen"
)

// setCredit sets what viewers are told about the origin, from the owner's optional name and link.
func (s *Setting) setCredit(name, link string) error {
	s.CreditName, s.CreditURL = strings.TrimSpace(name), ingest.TrimKey(link)
	page := publicPage(s.url())
	if s.CreditURL != "" {
		var err error
		page, err = url.Parse(s.CreditURL)
		isWebPage := err == nil && page.Host != "" && (page.Scheme == "http" || page.Scheme == "https")
		if !isWebPage || page.User != nil {
			return api.Invalid("creditUrl", "must be an http:// or https:// URL without a password")
		}
	}
	s.Credit.Name, s.Credit.URL = cmp.Or(s.CreditName, page.Hostname()), page.String()
	return nil
}

// publicPage returns the part of a source's URL that viewers may see, which can be empty. Only a
// watch link keeps its path, because other paths can hold secrets.
func publicPage(u *url.URL) *url.URL {
	switch host := u.Hostname(); {
	case remote.IsWatchLink(u):
		return &url.URL{Scheme: u.Scheme, Host: u.Host, Path: strings.Replace(u.Path, "/videos/embed/", "/w/", 1)}
	case strings.HasPrefix(u.Scheme, "http") && fetch.CheckHost(host) == nil && !listen.IsLocalName(host):
		return &url.URL{Scheme: u.Scheme, Host: u.Host, Path: "/"}
	}
	return &url.URL{}
}
