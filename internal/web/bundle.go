package web

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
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

// bundle indexes the embedded files.
type bundle struct {
	languages []string         // available languages, the default first
	pages     map[string]*file // by language and name: "fr/watch"
	assets    map[string]*file // by name with hash: "watch-4F2A91CC.js"
	plugins   []*file          // the output of plugins.mjs
	// bootSource is the hash that allows the pages' inline boot script in the
	// Content-Security-Policy.
	bootSource string
	rendered   memo.Cache[pageKey, *renderedPage] // pages with the instance's customization applied
}

// file is an asset, a page in one language, or a file of the plugin runtime.
type file struct {
	*entry                                       // the file as the archive stores it
	assetNames map[string]string                 // hashed names of all assets, by the ID that placeholders use
	texts      func() (map[string]string, error) // nil unless the file is a page

	once    sync.Once // guards the fields below
	encoded encodedFile
	err     error
}

// encodedFile is a file that is ready to be sent.
type encodedFile struct {
	contentType string
	gzipped     []byte
	etag        string // only for pages
}

// pageNames are the pages that the bundle must have.
var pageNames = []string{
	"home", "watch", "embed", "channel", "search", "about", "notfound", "login", "setup",
	"searchindex",
	"crew", "monitor", "publishing",
	"studio", "live", "videos", "video", "upload", "account",
	"register", "mutes", "myreports", "reports", "blocks", "registrations", "log",
	"users", "limits", "storage", "nodes", "internet", "instance",
}

// contentTypes maps file extensions to content types. Any other extension is a build error.
var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".json": "application/json",
	".png":  "image/png",
	".mp4":  "video/mp4",
	".svg":  "image/svg+xml",
	".txt":  "text/plain; charset=utf-8",
}

// openBundle indexes an archive. It leaves all work on a file's content to the file's first use.
func openBundle(archive []byte) (*bundle, error) {
	b, err := indexBundle(archive)
	if err != nil {
		return nil, fmt.Errorf("read web UI bundle (run \"make web\"): %w", err)
	}
	return b, nil
}

func indexBundle(archive []byte) (*bundle, error) {
	entries, err := readArchive(archive)
	if err != nil {
		return nil, err
	}
	b := &bundle{
		languages: []string{"en"},
		pages:     map[string]*file{},
		assets:    map[string]*file{},
		rendered:  memo.New[pageKey, *renderedPage](cachedPages),
	}
	assetNames := map[string]string{}
	templates := map[string]*entry{}
	texts := map[string]func() (map[string]string, error){}
	for i := range entries {
		e := &entries[i]
		dir, name, _ := strings.Cut(e.path, "/")
		switch {
		case dir == "assets" && contentTypes[path.Ext(name)] != "":
			assetNames[e.id] = name
			b.assets[name] = &file{entry: e, assetNames: assetNames}
		case dir == "pages":
			templates[strings.TrimSuffix(name, ".html")] = e
		case dir == "texts":
			texts[strings.TrimSuffix(name, ".json")] = sync.OnceValues(e.parseTexts)
		case dir == "plugins":
			b.plugins = append(b.plugins, &file{entry: e})
		default:
			return nil, fmt.Errorf("unexpected file %s", e.path)
		}
	}
	for _, lang := range slices.Sorted(maps.Keys(texts)) {
		if !slices.Contains(b.languages, lang) {
			b.languages = append(b.languages, lang)
		}
		for name, template := range templates {
			b.pages[lang+"/"+name] = &file{entry: template, assetNames: assetNames, texts: texts[lang]}
		}
	}
	for _, name := range pageNames {
		if b.pages["en/"+name] == nil {
			return nil, fmt.Errorf("missing page %s", name)
		}
	}
	// Every page has the same inline boot script, so one page supplies its hash for the
	// Content-Security-Policy.
	b.bootSource = bootSource(templates["home"].data)
	return b, nil
}

// ThirdPartyNotices returns the licences of the libraries that the web UI includes.
func ThirdPartyNotices() ([]byte, error) {
	b, err := openBundle(dist)
	if err != nil {
		return nil, err
	}
	for name, f := range b.assets {
		if strings.HasPrefix(name, "third-party-") {
			return f.plain()
		}
	}
	return nil, errors.New("web UI bundle has no third-party notices")
}

func (e *entry) parseTexts() (map[string]string, error) {
	var texts map[string]string
	err := json.Unmarshal(e.data, &texts)
	return texts, err
}

// plain returns the file's uncompressed content in a new slice. A file that is not stored
// compressed is a template. Its placeholders are replaced with the hashed names of assets and, in a
// page, with the texts in the page's language.
func (f *file) plain() ([]byte, error) {
	if f.gzipped {
		return decompress(f.data)
	}
	if f.texts == nil {
		return expand(f.data, f.assetNames)
	}
	texts, err := f.texts()
	if err != nil {
		return nil, err
	}
	return expand(f.data, texts, f.assetNames)
}

// encode compresses the file on its first call. Concurrent calls wait for that result.
func (f *file) encode() (*encodedFile, error) {
	f.once.Do(func() {
		f.encoded.contentType = contentTypes[path.Ext(f.path)]
		if f.gzipped {
			f.encoded.gzipped = f.data
			return
		}
		var plain []byte
		plain, f.err = f.plain()
		f.encoded.gzipped = compress(plain)
		isPage := f.texts != nil
		if isPage {
			f.encoded.etag = fmt.Sprintf(`W/"%.12x"`, sha256.Sum256(plain)) // weak: the same for both encodings
		}
	})
	return &f.encoded, f.err
}

// send writes the file as the response. The file stays compressed if the client accepts gzip, as
// all browsers do. Otherwise send decompresses it.
func (f *encodedFile) send(w http.ResponseWriter, r *http.Request, status int) error {
	header := w.Header()
	header.Add("Vary", "Accept-Encoding")
	header.Set("Content-Type", f.contentType)
	if acceptsGzip(r.Header.Get("Accept-Encoding")) {
		header.Set("Content-Encoding", "gzip")
		return writeResponse(w, r, status, net.Buffers{f.gzipped})
	}
	unpacked, err := gzip.NewReader(bytes.NewReader(f.gzipped))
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
