package web

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"path"
	"sync"
)

// manualID identifies the asset that manual.mjs renders from the docs directory.
const manualID = "docs/manual.json"

// manual is the content of that asset.
type manual struct {
	Pages  map[string]struct{ Title, HTML string } // by name
	Topics map[string]string                       // the URLs of sections, by path.Match pattern
}

func (b *bundle) readManual() (*manual, error) {
	for _, f := range b.assets {
		if f.id != manualID {
			continue
		}
		data, err := f.plain()
		if err != nil {
			return nil, err
		}
		m := new(manual)
		return m, json.Unmarshal(data, m)
	}
	return nil, errors.New("missing manual")
}

// sectionURL returns the URL of the section whose pattern is the longest that matches a topic, or
// else the URL of the table of contents.
func (m *manual) sectionURL(topic string) string {
	longest := ""
	for pattern := range m.Topics {
		matches, _ := path.Match(pattern, topic) // a malformed pattern matches nothing
		if matches && len(pattern) > len(longest) {
			longest = pattern
		}
	}
	return cmp.Or(m.Topics[longest], "/help")
}

// mountManual serves the manual at /help. It needs no login, because it explains how to recover one.
func (h *Handler) mountManual() {
	load := sync.OnceValues(h.files.readManual)
	serve := func(w http.ResponseWriter, r *http.Request) {
		m, err := load()
		if err != nil {
			h.bundleError(w, r, err)
			return
		}
		if topic := r.URL.Query().Get("topic"); topic != "" {
			http.Redirect(w, r, m.sectionURL(topic), http.StatusFound)
			return
		}
		page, ok := m.Pages[cmp.Or(r.PathValue("page"), "index")]
		if !ok {
			h.servePage(w, r, "notfound", http.StatusNotFound)
			return
		}
		c := h.customize(r, htmlLine("<title>%s</title>", page.Title))
		c.article = page.HTML
		h.sendCustomized(w, r, h.localizedPage(w, r, "help"), c, nil, http.StatusOK)
	}
	h.mux.HandleFunc("GET /help", serve)
	h.mux.HandleFunc("GET /help/{page...}", serve)
}
