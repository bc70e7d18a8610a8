package web

import (
	"bytes"
	"context"
	"net/http"

	"shoal/internal/event/collections"
)

// UseSections lets the header link to the program and the archive while they have anything for a guest.
// The function is called for every page. Call UseSections before the first request.
func (h *Handler) UseSections(sections func(context.Context) (collections.Sections, error)) {
	h.sections = sections
}

// sectionsFor returns the same for all visitors, so that they share one cached page.
func (h *Handler) sectionsFor(r *http.Request) collections.Sections {
	if h.sections == nil {
		return collections.Sections{}
	}
	sections, err := h.sections(r.Context())
	if err != nil {
		h.log.DebugContext(r.Context(), "failed to read the header's links", "error", err)
	}
	return sections
}

// revealSections shows the header's links. No script does that, so they cost no request and move nothing.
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
