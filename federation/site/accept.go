package site

import (
	"net/http"
	"strconv"
	"strings"

	"shoal/federation/activitypub"
	"shoal/federation/links"
	"shoal/internal/catalog"
)

// wantsObject reports whether a request prefers ActivityPub to HTML. The type with the higher
// weight in the Accept header wins. At equal weight, the type that is listed first wins (RFC 9110,
// section 12.5.1). "*/*" alone means HTML.
func wantsObject(header http.Header) bool {
	bestWeight, prefersObject := 0.0, false
	for entry := range strings.SplitSeq(strings.Join(header.Values("Accept"), ","), ",") {
		mediaType, params, _ := strings.Cut(entry, ";")
		q := weight(params)
		if q <= bestWeight {
			continue
		}
		switch strings.ToLower(strings.TrimSpace(mediaType)) {
		case "application/activity+json", "application/ld+json":
			bestWeight, prefersObject = q, true
		case "text/html", "application/xhtml+xml":
			bestWeight, prefersObject = q, false
		}
	}
	return prefersObject
}

// weight returns the q parameter of a media range: 1 if it is absent and 0 if it is invalid.
func weight(params string) float64 {
	for p := range strings.SplitSeq(params, ";") {
		name, value, _ := strings.Cut(strings.TrimSpace(p), "=")
		if !strings.EqualFold(name, "q") {
			continue
		}
		q, err := strconv.ParseFloat(value, 64)
		if err != nil {
			return 0
		}
		if !(q >= 0 && q <= 1) { // this form also rejects NaN
			return 0
		}
		return q
	}
	return 1
}

// redirect sends a browser to the web page for an object.
func redirect(w http.ResponseWriter, r *http.Request, p activitypub.Place) error {
	var target string
	switch p.Kind {
	case activitypub.AccountPlace:
		target = "/a/" + p.Name
		if strings.EqualFold(p.Name, activitypub.InstanceName) {
			target = "/about"
		}
	case activitypub.ChannelPlace:
		target = "/c/" + p.Name
	case activitypub.VideoPlace:
		v := catalog.Video{UUID: strings.ToLower(p.Name)}
		target = links.Page(&v)
		if catalog.ShortUUID(v.UUID) == "" { // the name is not a full UUID, so pass it on unchanged
			target = "/w/" + p.Name
		}
	case activitypub.PlaylistPlace:
		target = "/w/p/" + p.Name
	default:
		return errNotFound
	}
	w.Header().Set("Cache-Control", "no-cache")
	http.Redirect(w, r, target, http.StatusFound)
	return nil
}
