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

// DescribeWith lets pages about something say in their heads what that is, to whoever runs no script: the function gives elements
// of HTML for the head, the title first, or "" for what the page says by itself. It must be set before the first request, escape
// what people wrote, and be as cheap as Pages.
func (h *Handler) DescribeWith(head func(r *http.Request, kind Kind, ref string) string) {
	h.describe = head
}

// sendDescribed sends a built page with another title, and what else is to be in its head. Everything else in it is the same for
// all, and so is this for the same head: its entity tag is made of both.
func (h *Handler) sendDescribed(w http.ResponseWriter, r *http.Request, f *file, head string) {
	sum := sha256.Sum256([]byte(f.etag + head))
	etag := `W/"` + hex.EncodeToString(sum[:12]) + `"`
	w.Header().Set("ETag", etag)
	if matches(r.Header.Get("If-None-Match"), etag) {
		w.Header().Add("Vary", "Accept-Encoding")
		w.WriteHeader(http.StatusNotModified)
		return
	}
	page, err := f.described(head)
	if err != nil {
		h.log.ErrorContext(r.Context(), "failed to add page metadata", "page", f.name, "error", err)
		w.Header().Del("ETag")
		h.send(w, r, f, http.StatusOK)
		return
	}
	out := w.Header()
	out.Add("Vary", "Accept-Encoding")
	out.Set("Content-Type", f.kind)
	if acceptsGzip(r.Header.Get("Accept-Encoding")) {
		out.Set("Content-Encoding", "gzip")
		page = packed(page)
	}
	out.Set("Content-Length", strconv.Itoa(len(page)))
	w.WriteHeader(http.StatusOK)
	if r.Method != http.MethodHead {
		_, _ = w.Write(page) // an error here is a browser that went away
	}
}

// described gives a page's HTML with a head's elements in the place of its title.
func (f *file) described(head string) ([]byte, error) {
	src, err := f.fsys.Open(f.name)
	if err != nil {
		return nil, err
	}
	defer src.Close()
	unpacked, err := gzip.NewReader(src)
	if err != nil {
		return nil, err
	}
	page, err := io.ReadAll(unpacked)
	if err != nil {
		return nil, err
	}
	before, rest, ok := bytes.Cut(page, []byte("<title"))
	_, after, closed := bytes.Cut(rest, []byte("</title>\n"))
	if !ok || !closed {
		return nil, fmt.Errorf("%s has no <title> element", f.name)
	}
	return bytes.Join([][]byte{before, []byte(head), after}, nil), nil
}

// packed compresses a page without keeping the memory that better compression takes: it is some kilobytes.
func packed(page []byte) []byte {
	var b bytes.Buffer
	z, _ := gzip.NewWriterLevel(&b, gzip.StatelessCompression) // a level that there is
	_, _ = z.Write(page)                                       // a buffer takes everything
	_ = z.Close()
	return b.Bytes()
}
