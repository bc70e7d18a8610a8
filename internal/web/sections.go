package web

import (
	"bytes"
	"net/http"

	"shoal/internal/event/collections"
)

// sectionsFor returns which of the header's links (program and archive) to show. The result is the
// same for all visitors, so that they share one cached page.
func (h *Handler) sectionsFor(r *http.Request) collections.Sections {
	if h.opts.Listings == nil {
		return collections.Sections{}
	}
	sections, err := h.opts.Listings.Sections(r.Context())
	if err != nil {
		h.opts.Log.DebugContext(r.Context(), "failed to read the header's links", "error", err)
	}
	return sections
}

// revealSections shows the header's links by removing their "hidden" attribute from the HTML. A
// script would need a request for that, and would shift the page's layout.
func revealSections(page []byte, s collections.Sections) []byte {
	for _, element := range []struct {
		start   string
		isShown bool
	}{
		{start: `<nav class="sections"`, isShown: s.Program || s.Archive},
		{start: `<a href="/program"`, isShown: s.Program},
		{start: `<a href="/archive"`, isShown: s.Archive},
	} {
		if element.isShown {
			page = bytes.Replace(page, []byte(element.start+" hidden"), []byte(element.start), 1)
		}
	}
	return page
}
