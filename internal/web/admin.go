package web

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"net/http"
)

// adminSections lists the admin pages. admin.mjs builds the navigation from the same file.
//
//go:embed ui/admin/sections.json
var adminSections []byte

// mountAdmin serves each admin page at /admin/NAME. It also serves the page at the URLs of the
// pages from earlier releases that it replaces, so that old links work. ui/admin/page.ts then
// corrects the browser's address. /admin redirects to the first page.
func (h *Handler) mountAdmin() error {
	var sections []struct {
		Pages []struct {
			Name string
			// Replaces maps the name of each former page to the ID of its place on this one.
			Replaces map[string]string
		}
	}
	if err := json.Unmarshal(adminSections, &sections); err != nil {
		return fmt.Errorf("read the list of admin pages: %w", err)
	}
	for _, section := range sections {
		for _, p := range section.Pages {
			page := h.page(p.Name, http.StatusOK)
			h.mux.HandleFunc("GET /admin/"+p.Name, page)
			for former := range p.Replaces {
				h.mux.HandleFunc("GET /admin/"+former, page)
			}
		}
	}
	h.mux.Handle("GET /admin", http.RedirectHandler("/admin/"+sections[0].Pages[0].Name, http.StatusFound))
	return nil
}
