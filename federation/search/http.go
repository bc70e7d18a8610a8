package search

import (
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"

	"shoal/federation/search/index"
	"shoal/federation/search/sepia"
	"shoal/internal/api/schema"
	"shoal/internal/network/httpd"
)

// Prefix is the path under which the index is served. Other instances append the usual API paths,
// such as /api/v1/search/videos, to an index's URL. The index needs a prefix because at the root
// those paths search this instance's own videos.
const Prefix = "/search-index"

// Patterns lists the URL patterns at which the caller must mount Handler. Prefix itself is a web
// page.
var Patterns = []string{Prefix + "/api/", Prefix + "/opensearch.xml"}

// maxBodyBytes limits a request body, in bytes. It leaves room for the block lists that PeerTube
// sends with each search.
const maxBodyBytes = 256 << 10

// Site is this instance's name and its origin (scheme://host) as a client sees it.
type Site struct{ Name, Origin string }

// handler serves the index's public routes.
type handler struct {
	service *Service
	site    func(*http.Request) (Site, error)
}

// Handler serves the index's public API and OpenSearch description. It reads
// no cookie or credential, so the results are the same for everyone.
func (s *Service) Handler(site func(*http.Request) (Site, error)) http.Handler {
	h := handler{s, site}
	mux := http.NewServeMux()
	for _, kind := range sepia.Kinds {
		search := httpd.HandlerFunc(func(w http.ResponseWriter, r *http.Request) error { return h.search(w, r, kind) })
		mux.Handle("GET "+Prefix+kind.SearchPath(), search)
		mux.Handle("POST "+Prefix+kind.SearchPath(), search)
	}
	mux.Handle("GET "+Prefix+"/api/v1/config", httpd.HandlerFunc(h.config))
	mux.Handle("GET "+Prefix+"/api/v1/instances/hosts", httpd.HandlerFunc(h.hosts))
	mux.Handle("GET "+Prefix+"/opensearch.xml", httpd.HandlerFunc(h.openSearch))
	return httpd.HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("Access-Control-Allow-Origin", "*")
		w.Header().Set("Cache-Control", "no-store")
		switch settings, err := s.settings(r.Context()); {
		case err != nil:
			return err
		case settings.Mode != ModeIndex:
			return &httpd.Error{Status: http.StatusNotFound, Message: "This instance does not host a search index."}
		case r.Method == http.MethodOptions:
			w.Header().Set("Access-Control-Allow-Headers", "Content-Type")
			w.WriteHeader(http.StatusNoContent)
		default:
			mux.ServeHTTP(w, r)
		}
		return nil
	})
}

func (h handler) search(w http.ResponseWriter, r *http.Request, kind sepia.Kind) error {
	q, err := readQuery(w, r)
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return &httpd.Error{
			Status:  http.StatusRequestEntityTooLarge,
			Message: fmt.Sprintf("The request body is too large. The limit is %d bytes.", maxBodyBytes),
		}
	} else if err != nil {
		return &httpd.Error{Status: http.StatusBadRequest, Message: "Incorrect request parameters: " + err.Error() + "."}
	}
	reply, err := h.service.call(r.Context(), request{Kind: kind, Query: q})
	if err != nil {
		return unavailable(w, err)
	}
	return writeJSON(w, reply.Page)
}

// readQuery reads the query string and, for a POST, the JSON body, which takes precedence.
func readQuery(w http.ResponseWriter, r *http.Request) (*sepia.Query, error) {
	values, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, errors.New("the query string is malformed")
	}
	tree, err := schema.FromValues(values)
	if err != nil {
		return nil, err
	}
	fields, _ := tree.(map[string]any)
	if r.Method == http.MethodPost && r.ContentLength != 0 {
		var body map[string]any
		decoder := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxBodyBytes))
		decoder.UseNumber()
		if err := decoder.Decode(&body); err != nil {
			return nil, fmt.Errorf("the body must be a JSON object: %w", err)
		}
		maps.Copy(fields, body)
	}
	// Treat empty and null parameters as absent.
	maps.DeleteFunc(fields, func(_ string, value any) bool { return value == "" || value == nil })
	// Query.NSFW is a string, because it may also be "both". Accept a JSON boolean too.
	if nsfw, ok := fields["nsfw"].(bool); ok {
		fields["nsfw"] = strconv.FormatBool(nsfw)
	}
	q := new(sepia.Query)
	if err := schema.Decode(fields, q, schema.Mode{Lenient: true}); err != nil {
		return nil, err
	}
	if !index.ValidSort(q.Sort) {
		return nil, index.ErrSort
	}
	return q, nil
}

// listings returns the indexed instances. Instances that opt out through robots.txt are not listed.
func (h handler) listings(r *http.Request) ([]Listing, error) {
	reply, err := h.service.call(r.Context(), request{}) // an empty request asks for the status
	listings := []Listing{}
	for _, instance := range reply.Status.Instances {
		if instance.State != "disallowed" {
			listings = append(listings, instance.Listing)
		}
	}
	return listings, err
}

// hosts returns the whole list in the format of PeerTube's instance directory, so that another
// index can use this route as its list URL.
func (h handler) hosts(w http.ResponseWriter, r *http.Request) error {
	listings, err := h.listings(r)
	if err != nil {
		return unavailable(w, err)
	}
	return writeJSON(w, map[string]any{"total": len(listings), "data": listings})
}

func (h handler) config(w http.ResponseWriter, r *http.Request) error {
	site, err := h.site(r)
	if err != nil {
		return err
	}
	settings, err := h.service.settings(r.Context())
	if err != nil {
		return err
	}
	listings, err := h.listings(r)
	if err != nil {
		return unavailable(w, err)
	}
	return writeJSON(w, map[string]any{
		"searchInstanceName": site.Name, "indexedHostsCount": len(listings),
		"indexedInstancesUrl": site.Origin + Prefix, "legalNoticesUrl": site.Origin + Prefix,
		"policy": settings.Policy, "intervalHours": settings.IntervalHours,
	})
}

// openSearch serves an OpenSearch 1.1 description, with which browsers add a search engine.
func (h handler) openSearch(w http.ResponseWriter, r *http.Request) error {
	site, err := h.site(r)
	if err != nil {
		return err
	}
	type template struct {
		Type     string `xml:"type,attr"`
		Template string `xml:"template,attr"`
	}
	body, err := xml.MarshalIndent(struct {
		XMLName                               xml.Name `xml:"http://a9.com/-/spec/opensearch/1.1/ OpenSearchDescription"`
		ShortName, Description, InputEncoding string
		URL                                   template `xml:"Url"`
	}{
		// OpenSearch limits the short name to 16 characters.
		ShortName: fmt.Sprintf("%.16s", site.Name), Description: "Search fediverse videos with " + site.Name, InputEncoding: "UTF-8",
		URL: template{"text/html", site.Origin + "/search?searchTarget=search-index&search={searchTerms}"},
	}, "", "  ")
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/opensearchdescription+xml; charset=utf-8")
	_, _ = w.Write(append([]byte(xml.Header), body...))
	return nil
}

func unavailable(w http.ResponseWriter, cause error) error {
	w.Header().Set("Retry-After", "10")
	return &httpd.Error{
		Status:  http.StatusServiceUnavailable,
		Message: "The search index is unavailable. Try again in a moment.",
		Cause:   cause,
	}
}

func writeJSON(w http.ResponseWriter, v any) error {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v) // fails only if the client has gone
	return nil
}
