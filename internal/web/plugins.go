package web

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// AllowsTheme reports whether the page at a path may load a theme. The admin, login, setup and
// welcome pages never load a theme, so that an administrator can always remove a broken theme.
func AllowsTheme(path string) bool {
	section, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return !slices.Contains([]string{"admin", "login", "setup", "welcome"}, section)
}

// pluginFile is a generated file under /plugins/. policy is its Content-Security-Policy, or "".
type pluginFile struct {
	contentType, policy string
	content             []byte
}

// mountPlugins serves the plugin runtime and the bundled plugin. Each file is built on first use.
func (h *Handler) mountPlugins() {
	for name, build := range map[string]func() (pluginFile, error){
		"frame":           h.files.buildFrame,
		"host.css":        h.files.buildHostStyle,
		"annotations.zip": h.files.buildAnnotations,
	} {
		load := sync.OnceValues(build)
		h.mux.HandleFunc("GET /plugins/"+name, func(w http.ResponseWriter, r *http.Request) {
			f, err := load()
			if err != nil {
				h.bundleError(w, r, err)
				return
			}
			if f.policy != "" {
				w.Header().Set("Content-Security-Policy", f.policy)
			}
			w.Header().Set("Content-Type", f.contentType)
			w.Header().Set("Cache-Control", "no-cache")
			w.Header().Set("ETag", fmt.Sprintf(`"%.12x"`, sha256.Sum256(f.content)))
			http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(f.content))
		})
	}
}

// buildFrame returns the document that runs one plugin. Its policy gives it an opaque origin and no
// network access, and the plugin's worker inherits both. The script is inline, because allowing
// 'self' would let a plugin send requests to the node.
func (b *bundle) buildFrame() (pluginFile, error) {
	script, err := b.readPlugin("frame.js")
	sum := sha256.Sum256(script)
	return pluginFile{
		contentType: contentTypes[".html"],
		policy: "sandbox allow-scripts; default-src 'none'; base-uri 'none'; form-action 'none'; worker-src blob: data:; " +
			"script-src data: 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'",
		content: fmt.Appendf(nil, "<!doctype html><script>%s</script>", script),
	}, err
}

func (b *bundle) buildHostStyle() (pluginFile, error) {
	css, err := b.readPlugin("host.css")
	return pluginFile{contentType: contentTypes[".css"], content: css}, err
}

// buildAnnotations zips the bundled annotations plugin, which is then installed like any other
// archive.
func (b *bundle) buildAnnotations() (pluginFile, error) {
	var archive bytes.Buffer
	z := zip.NewWriter(&archive)
	for _, f := range b.plugins {
		name := strings.TrimPrefix(f.path, "plugins/")
		if !strings.HasPrefix(name, "annotations/") {
			continue
		}
		content, err := f.plain()
		if err != nil {
			return pluginFile{}, err
		}
		w, err := z.Create(name)
		if err != nil {
			return pluginFile{}, err
		}
		if _, err := w.Write(content); err != nil {
			return pluginFile{}, err
		}
	}
	err := z.Close()
	return pluginFile{contentType: "application/zip", content: archive.Bytes()}, err
}

// readPlugin returns the content of a file that plugins.mjs has built.
func (b *bundle) readPlugin(name string) ([]byte, error) {
	for _, f := range b.plugins {
		if f.path == "plugins/"+name {
			return f.plain()
		}
	}
	return nil, fmt.Errorf("missing file plugins/%s", name)
}
