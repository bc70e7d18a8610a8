package pull

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"

	"github.com/bluenviron/gortsplib/v4/pkg/base"
	"github.com/bluenviron/gortsplib/v4/pkg/liberrors"

	"shoal/ingest/rtsp"
	"shoal/internal/live/jobs"
	"shoal/internal/network/fetch"
)

// statusKeyManagement is defined in RFC 4567. Axis cameras use it to ask for client-managed keys.
const statusKeyManagement base.StatusCode = 463

var (
	errRedirect = errors.New("the camera redirects too often, or to a URL that is invalid or less secure")
	errNoMedia  = errors.New("the camera sends no media")
)

func statusOf(err error) base.StatusCode {
	e, _ := errors.AsType[liberrors.ErrClientBadStatusCode](err)
	return e.Code
}

// userError converts an error of the RTSP client into an error that is safe for the web UI and the
// log. It never passes on the library's text or the camera's, because both can quote the URL.
func userError(err error) error {
	fail := func(reason, text string) error { return jobs.NewError(reason, errors.New(text)) }
	certificate, _ := errors.AsType[*certificateError](err)
	network, _ := errors.AsType[*net.OpError](err)
	switch status := statusOf(err); {
	case errors.Is(err, fetch.ErrForbidden):
		return fmt.Errorf("%w: the camera is on a private network", fetch.ErrForbidden)
	case certificate != nil:
		return jobs.NewError("certificate", certificate)
	case status == base.StatusUnauthorized, status == base.StatusForbidden:
		return fail("unauthorized", fmt.Sprintf("the camera refused the username or password (status %d)", status))
	case status == base.StatusNotFound:
		return fail("not_found", "the camera has no stream at this path (status 404)")
	case status == base.StatusUnsupportedTransport:
		return fail("protocol", "the camera does not offer RTSP over TCP (status 461)")
	case status == statusKeyManagement:
		return fail("protocol", "the camera's SRTP key exchange is not supported (status 463): try rtsp:// instead of rtsps://")
	case status != 0:
		return fail("protocol", fmt.Sprintf("the camera answered with status %d", status))
	case isError[liberrors.ErrClientServerRequestedUDP](err):
		return fail("protocol", "the camera offers only UDP, but RTSP over TCP is required")
	case isError[liberrors.ErrClientAuthSetup](err):
		return fail("protocol", "the camera asks for an authentication method other than Basic or Digest")
	case isError[liberrors.ErrClientContentTypeMissing](err), isError[liberrors.ErrClientContentTypeUnsupported](err):
		return fail("protocol", "the camera's response is not a session description (SDP)")
	case isError[liberrors.ErrClientTransportHeaderInterleavedIDsInUse](err):
		return fail("protocol", "the camera assigns the same channel to video and audio")
	case isError[tls.RecordHeaderError](err):
		return fail("protocol", "the camera does not use TLS on this port: try rtsp:// instead of rtsps://")
	case errors.Is(err, rtsp.ErrHTTP):
		return fail("protocol", "this port answers with HTTP instead of RTSP: use the camera's RTSP port, usually 554")
	case errors.Is(err, errRedirect):
		return jobs.NewError("protocol", errRedirect)
	case errors.Is(err, rtsp.ErrSDP):
		return jobs.NewError("protocol", rtsp.ErrSDP)
	case network != nil && network.Op == "dial":
		return jobs.NewError("unreachable", network) // names only the host
	case errors.Is(err, liberrors.ErrClientRequestTimedOut{}), errors.Is(err, os.ErrDeadlineExceeded):
		return fail("unreachable", "the camera did not answer within 10 seconds")
	case errors.Is(err, errNoMedia), errors.Is(err, liberrors.ErrClientTCPTimeout{}):
		return jobs.NewError("disconnected", errNoMedia)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return fail("disconnected", "the camera closed the connection")
	}
	return fail("protocol", "the camera's response is not valid RTSP")
}

func isError[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}
