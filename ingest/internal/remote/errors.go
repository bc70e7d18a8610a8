package remote

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"shoal/internal/live/jobs"
	"shoal/internal/network/fetch"
)

// Errors returned by Source.Run.
var (
	// ErrOffline means that the stream has not started, or has stopped sending media.
	ErrOffline = errors.New("the stream is not live")
	// ErrEnded means that the origin has announced the end of the broadcast.
	ErrEnded = errors.New("the stream has ended")
	// ErrNotPublic means that the video of a watch link is deleted or is not public.
	ErrNotPublic = fail("not_public", "the video is not public, or does not exist")
)

// Reasons that several errors share.
const (
	reasonUnreachable = "source_unreachable"
	reasonDenied      = "source_denied"
	reasonForbidden   = "source_forbidden"
	reasonFull        = "source_full"
	reasonPlaylist    = "source_playlist"
	reasonSegments    = "source_segments"
	reasonAudio       = "source_audio"
	reasonVariables   = "variables"
	reasonFormat      = "format"
	reasonTooLarge    = "too_large"
)

var (
	errEncrypted = fail("encrypted", "the stream is encrypted")
	errWebPage   = fail("web_page", "the URL leads to a web page instead of a stream")
	errOwn       = fail("own_stream", "the URL leads to one of this server's own streams")
	errRecording = fail("recording", "the URL leads to a file or a recording instead of a live stream")
	errRedirect  = fail(reasonFormat, "the server redirects too often")
	errForbidden = fail(reasonForbidden, "the server refused access (status 403): the link may have expired, or the server may be full")
	errFull      = fail(reasonFull, "the radio server refuses new listeners, and may be full")
	errClosed    = fail(reasonUnreachable, "the server closed the connection")
)

// fail returns an error with a reason, which is the code that jobs.Reason reports.
func fail(reason, format string, args ...any) error {
	return jobs.NewError(reason, fmt.Errorf(format, args...))
}

// isTemporary reports whether an error is likely to pass while the buffer lasts.
func isTemporary(err error) bool {
	return err == ErrOffline || hasReason(err, reasonUnreachable, reasonFull) || namesPart(err)
}

// isDenied reports whether the origin does not allow access to the stream.
func isDenied(err error) bool {
	return err == ErrNotPublic || hasReason(err, reasonDenied, reasonForbidden)
}

// isRetryable reports whether an HLS request is worth repeating, if need be with a new token.
func isRetryable(err error) bool { return isTemporary(err) || isDenied(err) }

// namesPart reports whether err already says which part of the stream failed; see partError.
func namesPart(err error) bool { return hasReason(err, reasonPlaylist, reasonSegments, reasonAudio) }

func hasReason(err error, reasons ...string) bool { return slices.Contains(reasons, jobs.Reason(err)) }

// partError names the part of a stream for which a request failed. Otherwise the error would seem
// to be about the entered URL or its password.
func partError(reason, part string, cause error) error {
	switch {
	case !isRetryable(cause), namesPart(cause):
		return cause
	case cause == ErrOffline:
		return fail(reason, "cannot load %s: not found on the server", part)
	}
	return fail(reason, "cannot load %s: %v", part, cause)
}

// statusError returns nil for a successful response.
func statusError(r *http.Response) error {
	isShoutcast := r.Proto == icyProtocol
	switch r.StatusCode {
	case http.StatusOK, http.StatusPartialContent:
		return nil
	case http.StatusNotFound, http.StatusGone, http.StatusNoContent:
		return ErrOffline
	case http.StatusBadRequest:
		if isShoutcast { // "ICY 400 Server Full"
			return errFull
		}
	case http.StatusUnauthorized:
		if isShoutcast && r.Header.Get("WWW-Authenticate") == "" { // "ICY 401 Service Unavailable"
			return ErrOffline
		}
		return fail(reasonDenied, "the server refused access (status 401)")
	case http.StatusForbidden:
		if strings.HasPrefix(strings.ToLower(r.Header.Get("Server")), "icecast") {
			return errFull
		}
		return errForbidden
	case http.StatusUnavailableForLegalReasons:
		return fail(reasonForbidden, "the server refused access for legal reasons (status 451)")
	}
	return fail(reasonUnreachable, "the server answered with status %d", r.StatusCode)
}

// networkError describes a failed request. It drops the text of net/http, which can quote the URL.
func networkError(err error) error {
	if outer, ok := errors.AsType[*url.Error](err); ok {
		err = outer.Err
	}
	op, _ := errors.AsType[*net.OpError](err)
	network, _ := errors.AsType[net.Error](err)
	certificate, _ := errors.AsType[*tls.CertificateVerificationError](err)
	_, notTLS := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case errors.Is(err, fetch.ErrForbidden):
		return fmt.Errorf("%w: the stream is on a private network", fetch.ErrForbidden)
	case jobs.Reason(err) != "":
		return err
	case certificate != nil:
		return jobs.NewError(reasonUnreachable, certificate)
	case notTLS, errors.Is(err, http.ErrSchemeMismatch):
		return fail(reasonUnreachable, "the server does not use TLS on this port: try http:// instead of https://")
	case network != nil && network.Timeout():
		return fail(reasonUnreachable, "the server did not answer in time")
	case op != nil:
		return jobs.NewError(reasonUnreachable, op) // names only the host
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return errClosed
	}
	return fail(reasonUnreachable, "the server's response is not valid HTTP")
}

// formatError gives a demuxer's error a reason, unless it has one.
func formatError(err error) error {
	if err == nil || jobs.Reason(err) != "" {
		return err
	}
	return jobs.NewError(reasonFormat, err)
}
