package hls

import (
	"net/http"
	"net/netip"

	"shoal/internal/network/httpd"
)

// ServeHTTP serves requests under Prefix from memory, or passes them to the archive.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	req := Request{
		Method: r.Method, Path: r.URL.Path, Query: r.URL.RawQuery,
		AcceptEncoding: headerValue(r.Header, "Accept-Encoding"), Secure: r.TLS != nil, From: from.Addr(),
		Sender: httpd.SenderOf(r),
	}
	// Responses have no validators, so an If-Range condition never matches and Range is ignored.
	if len(r.Header["If-Range"]) == 0 {
		req.Range = headerValue(r.Header, "Range")
	}
	a := s.Answer(r.Context(), &req)
	if a.tryArchive {
		s.archive.ServeHTTP(w, r)
		return
	}
	s.countPlayer(r, &a)
	h := w.Header()
	for _, f := range a.Fields.List() {
		h[f.Name] = f.Values
	}
	if a.ContentLength != nil {
		h["Content-Length"] = a.ContentLength
	}
	if a.ContentRange != nil {
		h["Content-Range"] = a.ContentRange
	}
	w.WriteHeader(a.Status)
	if r.Method == http.MethodHead {
		return
	}
	pieces := a.Body.Append(make([][]byte, 0, 12)) // enough for a typical part, which has about 8 chunks
	// An error only means that the viewer has left.
	n, _ := httpd.WriteBody(w, r, pieces)
	s.metrics.sent(a.kind, n)
}

// headerValue returns a header's values joined into one list (RFC 9110, section 5.3). The usual
// case does not allocate.
func headerValue(h http.Header, name string) string {
	v := h[name]
	switch len(v) {
	case 0:
		return ""
	case 1:
		return v[0]
	}
	all := v[0]
	for _, more := range v[1:] {
		all += "," + more
	}
	return all
}
