package hls

import (
	"context"
	"net/http"

	"shoal/internal/network/httpd"
)

// AnswerDirect implements httpd.Direct, which bypasses net/http. It declines requests that the
// archive must handle, and those whose sender the PlayerCounter needs to know.
func (s *Server) AnswerDirect(ctx context.Context, h *httpd.Head, r *httpd.RawResponse) bool {
	if _, ok := s.countedStream(h.Path); ok {
		return false
	}
	a := s.Answer(ctx, &Request{
		Method: h.Method, Path: h.Path, Query: h.Query, AcceptEncoding: h.AcceptEncoding, Range: h.Range, From: h.From,
		Sender: h.Sender,
	})
	if a.tryArchive {
		return false
	}
	r.Status = a.Status
	r.Fields = a.Fields.Append(r.Fields)
	r.Fields = appendField(r.Fields, "Content-Length", a.ContentLength)
	r.Fields = appendField(r.Fields, "Content-Range", a.ContentRange)
	r.Body = a.Body.Append(r.Body)
	r.Size = a.Body.Len()
	if h.Method == http.MethodGet {
		s.metrics.sent(a.kind, r.Size)
	}
	return true
}

func appendField(dst []byte, name string, values []string) []byte {
	for _, v := range values {
		dst = append(append(append(append(dst, name...), ": "...), v...), "\r\n"...)
	}
	return dst
}
