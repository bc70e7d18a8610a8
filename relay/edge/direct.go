package edge

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"shoal/internal/network/httpd"
	"shoal/relay/hls"
)

// directTimeout limits how long AnswerDirect waits for a block. It is short, because after a
// timeout the request goes to ServeHTTP, which waits for the block again.
const directTimeout = time.Second

// AnswerDirect implements httpd.Direct, the fast path that bypasses net/http. It serves what live
// viewers request: whole files that fit in one cache block. It leaves everything else, including
// all failures, to ServeHTTP.
func (p *Proxy) AnswerDirect(ctx context.Context, h *httpd.Head, r *httpd.RawResponse) bool {
	hasOtherQuery := h.Query != "" && h.Query != checkedQuery
	if h.Method != http.MethodGet || hasOtherQuery || h.Range != "" {
		return false
	}
	t, f := p.resolve(ctx, h.Path)
	// Charging 0 bytes only checks that the bandwidth budget is not exhausted.
	if f != nil || t.paused || !p.charge(t.budgetBitRate, 0) {
		return false
	}
	e, f := p.getWithin(ctx, t.upstream, block{Name: t.name}, directTimeout)
	if f != nil {
		return false
	}
	set := func(name, value string) {
		r.Fields = append(append(append(append(r.Fields, name...), ": "...), value...), "\r\n"...)
	}
	body, gzipped := e.data, e.gzipped != nil && hls.AcceptsGzip(h.AcceptEncoding)
	if gzipped {
		body = e.gzipped
	}
	// e is the file's first block, and size is that of the whole file.
	size := t.setHeaders(e, gzipped, set)
	isWholeFile := size == int64(len(body))
	if !isWholeFile || !p.charge(t.budgetBitRate, size) {
		e.release()
		return false
	}
	allowCrossOrigin(set)
	set("Accept-Ranges", "bytes")
	set("Content-Length", strconv.FormatInt(size, 10))
	r.Status, r.Body, r.Size, r.Done = http.StatusOK, append(r.Body, body), size, e.release
	t.sent.Add(size)
	t.noteRequest(h.Query)
	return true
}
