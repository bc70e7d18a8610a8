package hls

import (
	"net/http"
	"strconv"

	"shoal/internal/network/httpd"
)

// refusal is a prebuilt error response. Its text is safe to show and tells the client what to do.
type refusal struct {
	status        int
	fields        *Fields
	contentLength []string
	body          []byte
}

// newRefusal returns a plain-text refusal. The optional arguments are alternating names and values
// of extra header fields.
func newRefusal(status int, text string, pairs ...string) *refusal {
	pairs = append([]string{"Content-Type", "text/plain; charset=utf-8", "Cache-Control", cacheBriefly}, pairs...)
	return bodyRefusal(status, []byte(text+"\n"), pairs)
}

// newProblem returns an uncacheable refusal with a problem details body (RFC 9457).
func newProblem(status int, text string) *refusal {
	pairs := []string{"Content-Type", "application/problem+json", "Cache-Control", cachePrivatePlaylist}
	return bodyRefusal(status, httpd.Problem(status, text), pairs)
}

func bodyRefusal(status int, body []byte, pairs []string) *refusal {
	return &refusal{status, newFields(pairs...), []string{strconv.Itoa(len(body))}, body}
}

func (r *refusal) answer(k kind) Answer {
	return Answer{Status: r.status, Fields: r.fields, ContentLength: r.contentLength, Body: bytesBody(r.body), kind: k}
}

var (
	badMethod = newRefusal(http.StatusMethodNotAllowed, "Method not allowed: use GET, HEAD or OPTIONS.", "Allow", methods)

	noFile           = newRefusal(http.StatusNotFound, "File not found: start from the stream's master.m3u8.")
	noStream         = newRefusal(http.StatusNotFound, "Stream not found or offline: check the URL on the stream's page.")
	noMediaYet       = newRefusal(http.StatusNotFound, "The stream has no media yet: try again in a second.")
	renditionDropped = newRefusal(http.StatusNotFound, "This quality is no longer available: reload the stream's master.m3u8.")
	notOnNode        = newRefusal(http.StatusNotFound, "File not found, expired or replaced: reload the playlist.")
	badNumber        = newRefusal(http.StatusBadRequest, "_HLS_msn and _HLS_part must be non-negative integers.")
	partWithoutMSN   = newRefusal(http.StatusBadRequest, "_HLS_part requires _HLS_msn.")
	tooFarAhead      = newRefusal(http.StatusBadRequest,
		"_HLS_msn is more than two segments ahead of the live edge: reload the playlist without it.")
	outOfRange = newRefusal(http.StatusRequestedRangeNotSatisfiable,
		"Range not satisfiable: request a byte range within the file.", "Accept-Ranges", "bytes")
	holderUnreachable = newRefusal(http.StatusServiceUnavailable,
		"The server that stores this file is unreachable: try again in a second or use another server.", "Retry-After", "1")
	waitTimedOut = newRefusal(http.StatusServiceUnavailable,
		"The stream is interrupted (no new media for six seconds): try again.", "Retry-After", "1")
	tooManyBlocked = newRefusal(http.StatusServiceUnavailable,
		"Too many pending requests: try again in a second or use another server.", "Retry-After", "1")
	shuttingDown = newRefusal(http.StatusServiceUnavailable,
		"The server is shutting down: try again in a second or use another server.", "Retry-After", "1")
	preflightAnswer = Answer{Status: http.StatusNoContent, Fields: preflightFields, kind: otherKind}
)
