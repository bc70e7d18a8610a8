package plugins

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strings"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/network/cachecontrol"
)

// FilePattern is the route of ServeFile.
const FilePattern = "GET /plugins/{name}/{revision}/{path...}"

// ServeFile serves a file of an enabled plugin. No file can run code in the site's origin. Modules
// are sent as plain text, and the sandbox directive disables scripts in SVG images that are opened
// directly.
func (s *Store) ServeFile(w http.ResponseWriter, r *http.Request) {
	name := cleanPath(r.PathValue("path"))
	p, err := s.Get(r.Context(), r.PathValue("name"))
	var content []byte
	var found bool
	if err == nil && p.Enabled {
		content, found, err = s.readValue(r.Context(), `SELECT content FROM plugin_file WHERE plugin = ? AND path = ?`, p.Name, name)
	}
	h := w.Header()
	h.Set("Cache-Control", "no-cache")
	if err != nil && !errors.Is(err, catalog.ErrNotFound) {
		http.Error(w, "The plugin cannot be read right now.", http.StatusServiceUnavailable)
		return
	} else if !found {
		http.NotFound(w, r)
		return
	}
	// The theme's main style sheet also carries the administrator's settings, as CSS variables.
	if name == p.Theme {
		content = append(content, p.customProperties()...)
	}
	// Allow caching only if the URL names the current revision. The revisions can differ if the
	// page came from a node whose replicated state is newer or older than this node's.
	if r.PathValue("revision") == p.Revision {
		h.Set("Cache-Control", cachecontrol.Program)
	}
	h.Set("Content-Type", cmp.Or(assetTypes[strings.ToLower(path.Ext(name))], "text/plain; charset=utf-8"))
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Access-Control-Allow-Origin", "*") // for the modules and fonts of a player in a sandboxed frame
	h.Set("Content-Security-Policy", "sandbox; default-src 'none'; style-src 'unsafe-inline'")
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
}

// customProperties returns a theme's settings as CSS. Text becomes a string, and a boolean becomes
// 0 or 1.
func (p *Plugin) customProperties() string {
	var css strings.Builder
	for _, s := range p.Settings {
		value := p.Values[s.Key]
		switch s.Type {
		case "boolean":
			value = map[any]int{true: 1}[value] // false is not in the map, and gives 0
		case "text":
			value = cssString(fmt.Sprint(value))
		}
		fmt.Fprintf(&css, "\n:root { --setting-%s: %v; }", s.Key, value)
	}
	return css.String()
}

// cssString quotes text as a CSS string.
func cssString(text string) string {
	var b strings.Builder
	for _, r := range text {
		if r < ' ' || r == '"' || r == '\\' {
			fmt.Fprintf(&b, `\%06x `, r)
		} else {
			b.WriteRune(r)
		}
	}
	return `"` + b.String() + `"`
}
