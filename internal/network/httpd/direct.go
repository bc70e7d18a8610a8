package httpd

import (
	"context"
	"net"
	"net/netip"
)

// Direct answers the most frequent requests, those for live playlists and parts, on a Server's fast
// path. The fast path bypasses net/http, which would roughly double the cost of such a request.
//
// A Server's fast path reads each request head (the request line and header fields), and passes a
// simple GET or HEAD request to the Direct if the path starts with Options.DirectPrefix. For any
// other request, or anything unusual in the head, it permanently hands the connection to net/http
// along with all bytes read. The fast path thus never answers a request that it does not fully
// understand.
type Direct interface {
	// AnswerDirect writes the response to r. It runs in the connection's goroutine and may block,
	// but only briefly, because it is not notified if the client disconnects. If it returns false,
	// r is discarded and net/http gets the connection with the original request.
	AnswerDirect(ctx context.Context, h *Head, r *RawResponse) bool
}

// Head is the part of a request that a Direct sees. Path needs no decoding, because requests with a
// "%" go to net/http.
type Head struct {
	Method         string // GET or HEAD
	Path           string
	Query          string
	AcceptEncoding string
	Range          string     // empty if the request has an If-Range header
	From           netip.Addr // the client; see Options.Proxies
	Sender         Sender
}

// RawResponse is a response in wire format.
type RawResponse struct {
	Status int
	// Fields holds the header lines, each ending in CRLF. It must include Content-Length. The
	// Server adds Date, Connection and X-Content-Type-Options.
	Fields []byte
	// Body holds the content's buffers in order. It is set for HEAD as well as GET, and the Server
	// omits it for HEAD. The Server does not modify the buffers.
	Body net.Buffers
	// Size is the length of Body in bytes.
	Size int64
	// Done, if set, is called when Body is no longer needed. A Direct must not set Done if it
	// returns false.
	Done func()
}
