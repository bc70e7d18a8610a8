package web

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/klauspost/compress/gzip"

	"shoal/internal/network/httpd"
	"shoal/internal/sys/memo"
)

//go:embed dist
var dist embed.FS

// bundle indexes the embedded files.
type bundle struct {
	languages  []string         // available languages, the default first
	pages      map[string]*file // by language and name: "fr/watch"
	assets     map[string]*file // by name with hash: "watch-4F2A91CC.js"
	bootSource string
	rendered   memo.Cache[pageKey, *renderedPage]
}

// file is one embedded file, gzip-compressed.
type file struct {
	name        string // path in the bundle
	contentType string // Content-Type
	etag        string
	// content returns the compressed bytes. They are copied from the binary on first use.
	content func() ([]byte, error)
}

// pageNames are the pages that each language must have.
var pageNames = []string{
	"home", "watch", "embed", "channel", "search", "about", "notfound", "login", "setup",
	"searchindex", "searchadmin",
	"crew", "monitor", "publishing",
	"studio", "live", "videos", "video", "upload", "account",
	"register", "mutes", "myreports", "reports", "blocks", "registrations", "log",
	"users", "limits", "storage", "nodes", "federation", "instance",
}

// contentTypes maps file extensions to content types. Any other extension is a build error.
var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".mp4":  "video/mp4",
	".svg":  "image/svg+xml",
	".txt":  "text/plain; charset=utf-8",
}

func openBundle(fsys fs.FS) (*bundle, error) {
	b := &bundle{languages: []string{"en"}, pages: map[string]*file{}, assets: map[string]*file{}}
	b.rendered = memo.New[pageKey, *renderedPage](cachedPages)
	buf := make([]byte, 32<<10) // shared by hundreds of files
	err := fs.WalkDir(fsys, "dist", func(name string, d fs.DirEntry, err error) error {
		if name == pluginDir {
			return fs.SkipDir
		}
		if err != nil || d.IsDir() {
			return err
		}
		f, err := openFile(fsys, name, buf)
		if err != nil {
			return err
		}
		dir, base := path.Split(strings.TrimSuffix(strings.TrimPrefix(name, "dist/"), ".gz"))
		if dir == "assets/" {
			b.assets[base] = f
		} else {
			b.pages[dir+strings.TrimSuffix(base, ".html")] = f
			if lang := strings.TrimSuffix(dir, "/"); !slices.Contains(b.languages, lang) {
				b.languages = append(b.languages, lang)
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read web UI bundle: %w", err)
	}
	for _, lang := range b.languages {
		for _, p := range pageNames {
			if b.pages[lang+"/"+p] == nil {
				return nil, fmt.Errorf("web UI bundle is missing %s/%s.html: run \"npm ci && npm run build\" in internal/web", lang, p)
			}
		}
	}
	b.bootSource, err = bootSource(b.pages["en/home"])
	return b, err
}

func openFile(fsys fs.FS, name string, buf []byte) (*file, error) {
	plain, ok := strings.CutSuffix(name, ".gz")
	contentType := contentTypes[path.Ext(plain)]
	if !ok || contentType == "" {
		return nil, fmt.Errorf("unexpected file %s in web UI bundle: run \"npm ci && npm run build\" in internal/web", name)
	}
	src, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	defer src.Close()
	sum := sha256.New()
	if _, err := io.CopyBuffer(sum, src, buf); err != nil {
		return nil, err
	}
	etag := `W/"` + hex.EncodeToString(sum.Sum(nil)[:12]) + `"` // weak: the same for both encodings
	content := sync.OnceValues(func() ([]byte, error) { return fs.ReadFile(fsys, name) })
	return &file{name: name, contentType: contentType, etag: etag, content: content}, nil
}

// send writes the file as the response. The file stays compressed if the client accepts gzip, as
// all browsers do. Otherwise send decompresses it.
func (f *file) send(w http.ResponseWriter, r *http.Request, status int) error {
	content, err := f.content()
	if err != nil {
		return err
	}
	header := w.Header()
	header.Add("Vary", "Accept-Encoding")
	header.Set("Content-Type", f.contentType)
	if acceptsGzip(r.Header.Get("Accept-Encoding")) {
		header.Set("Content-Encoding", "gzip")
		return writeResponse(w, r, status, net.Buffers{content})
	}
	unpacked, err := gzip.NewReader(bytes.NewReader(content))
	if err != nil {
		return err
	}
	w.WriteHeader(status)
	if r.Method == http.MethodHead {
		return nil
	}
	_, err = io.Copy(w, unpacked)
	return err
}

// writeResponse sends a whole body with few writes.
func writeResponse(w http.ResponseWriter, r *http.Request, status int, body net.Buffers) error {
	size := 0
	for _, part := range body {
		size += len(part)
	}
	w.Header().Set("Content-Length", strconv.Itoa(size))
	w.WriteHeader(status)
	if r.Method == http.MethodHead {
		return nil
	}
	_, err := httpd.WriteBody(w, r, body)
	return err
}

// etagMatches reports whether an If-None-Match header matches etag (RFC 9110, section 13.1.2, weak
// comparison).
func etagMatches(header, etag string) bool {
	return slices.ContainsFunc(strings.Split(header, ","), func(s string) bool {
		s = strings.TrimSpace(s)
		return s == "*" || strings.TrimPrefix(s, "W/") == strings.TrimPrefix(etag, "W/")
	})
}
