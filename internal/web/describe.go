package web

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"github.com/klauspost/compress/gzip"
)

// UseMetadata sets the function that supplies a page's metadata for clients that run no scripts.
// The function returns HTML elements for the page's head, title first, or "" to keep the default.
// It must escape user content. It is called for every request of such a page, so it must be cheap.
// Call UseMetadata before the first request.
func (h *Handler) UseMetadata(head func(r *http.Request, kind Kind, ref string) string) {
	h.describeHead = head
}

// sendCustomized sends a page with the customization c applied. The ETag depends on the page and on
// c. It also depends on the Content-Security-Policy, because a browser keeps its old policy after a
// 304.
func (h *Handler) sendCustomized(w http.ResponseWriter, r *http.Request, f *file, c customization, status int) {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %#v %s", f.etag, c, w.Header().Get("Content-Security-Policy")))
	etag := `W/"` + hex.EncodeToString(sum[:12]) + `"`
	if status == http.StatusOK {
		w.Header().Set("ETag", etag)
		if etagMatches(r.Header.Get("If-None-Match"), etag) {
			w.Header().Add("Vary", "Accept-Encoding")
			w.WriteHeader(http.StatusNotModified)
			return
		}
	}
	compress := acceptsGzip(r.Header.Get("Accept-Encoding"))
	page, err := h.render(f, c, etag, compress)
	if err != nil {
		h.log.ErrorContext(r.Context(), "failed to add page metadata", "page", f.name, "error", err)
		w.Header().Del("ETag")
		h.send(w, r, f, status)
		return
	}
	header := w.Header()
	header.Add("Vary", "Accept-Encoding")
	header.Set("Content-Type", f.contentType)
	if compress {
		header.Set("Content-Encoding", "gzip")
	}
	header.Set("Content-Length", strconv.Itoa(len(page)))
	w.WriteHeader(status)
	if r.Method != http.MethodHead {
		_, _ = w.Write(page) // fails only if the client is gone
	}
}

// compressedPage is a customized page. The latest one is kept, because a crowd opens the same page.
type compressedPage struct {
	etag string
	data []byte
}

// render applies a customization to a page. The ETag identifies the result.
func (h *Handler) render(f *file, c customization, etag string, compress bool) ([]byte, error) {
	if last := h.lastPage.Load(); compress && last != nil && last.etag == etag {
		return last.data, nil
	}
	page, err := f.decompress()
	if err != nil {
		return nil, err
	}
	page = c.apply(page)
	if compress {
		page = compressPage(page)
		h.lastPage.Store(&compressedPage{etag: etag, data: page})
	}
	return page, nil
}

// decompress returns a file's content.
func (f *file) decompress() ([]byte, error) {
	src, err := f.fsys.Open(f.name)
	if err != nil {
		return nil, err
	}
	defer src.Close()
	unpacked, err := gzip.NewReader(src)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(unpacked)
}

// compressPage compresses a page with gzip's stateless mode, which needs little memory. Pages have
// only a few kilobytes, so better compression is not worth the extra memory.
func compressPage(page []byte) []byte {
	var b bytes.Buffer
	z, _ := gzip.NewWriterLevel(&b, gzip.StatelessCompression) // the level is valid
	_, _ = z.Write(page)                                       // a buffer cannot fail
	_ = z.Close()
	return b.Bytes()
}
