package rtmp

import (
	"context"
	"errors"
	"fmt"

	"shoal/ingest/flv"
	"shoal/ingest/guard"
	"shoal/ingest/limit"
	"shoal/internal/live/broadcast"
)

// Status codes that encoders recognize. OBS and others do not retry after BadName, Denied or
// Rejected.
const (
	codeInvalidApp = "NetConnection.Connect.InvalidApp"
	codeBadName    = "NetStream.Publish.BadName"
	codeDenied     = "NetStream.Publish.Denied"
	codeRejected   = "NetStream.Publish.Rejected"
	codeFailed     = "NetStream.Publish.Failed"
)

// refusal is the reason why the server disconnects an encoder, as reported to the encoder, the log
// and the metrics. rejectionOf converts it for the stream's owner.
type refusal struct {
	reason string // metric label
	code   string // RTMP status code
	err    error  // for the log
}

func (r *refusal) Error() string { return r.err.Error() }
func (r *refusal) Unwrap() error { return r.err }

// description returns the message for the encoder's user. It hides internal errors.
func (r *refusal) description() string {
	isExpected := errors.Is(r.err, broadcast.ErrStopping) || errors.Is(r.err, errSuperseded) || errors.Is(r.err, limit.ErrThrottled)
	if r.code == codeFailed && !isExpected {
		return "internal server error; see the server log"
	}
	return r.Error()
}

// Causes of refusals that originate in this package.
var (
	errApplication = errors.New("the URL must be rtmp://HOST/live/KEY")
	errBitRate     = errors.New("bit rate limit exceeded: lower the encoder's bit rate")
	errSuperseded  = errors.New("session ended: another encoder took over or the stream was stopped on the server")
	errMalformed   = errors.New("too many consecutive malformed FLV tags")
	errPanic       = errors.New("internal server error")
)

// errProtocol is the cause when no other was recorded: the library hit a protocol or write
// error. Its log has the details.
var errProtocol = errors.New("RTMP protocol error")

// keyRefusal returns the refusal for an error from limit.Peer.Authorize, which checks the key.
func keyRefusal(err error) *refusal {
	reason, text := limit.Reason(err)
	code := codeDenied
	switch throttled := errors.Is(err, limit.ErrThrottled); {
	case reason == "stopping", throttled && errors.Is(err, context.Canceled):
		return &refusal{"stopping", codeFailed, broadcast.ErrStopping}
	case throttled: // the key was not checked, so the encoder should retry
		return &refusal{"unknown_key", codeFailed, limit.ErrThrottled}
	case reason == "failed":
		return &refusal{reason, codeFailed, err}
	case reason == "key_in_use":
		code = codeBadName
	}
	return &refusal{reason, code, errors.New(text)}
}

// mediaRefusal returns the refusal for a parse error, or nil if the tag should only be dropped.
func mediaRefusal(err error) *refusal {
	var unsupported *flv.UnsupportedError
	var parameters *flv.ParametersError
	switch {
	case errors.As(err, &unsupported):
		return &refusal{"codec", codeRejected, err}
	case errors.As(err, &parameters):
		return &refusal{"parameters", codeRejected, err}
	}
	return nil
}

// packetRefusal returns the refusal for an error from Session.Packet.
func packetRefusal(err error) *refusal {
	switch {
	case errors.Is(err, broadcast.ErrExpelled):
		return &refusal{reason: "superseded", code: codeFailed, err: errSuperseded}
	case errors.Is(err, broadcast.ErrBitRate):
		return &refusal{"live_bit_rate", codeRejected, broadcast.ErrBitRate}
	case errors.Is(err, broadcast.ErrTooManyDiscontinuities):
		return &refusal{"live_restless", codeRejected, broadcast.ErrTooManyDiscontinuities}
	}
	return &refusal{"session", codeFailed, fmt.Errorf("process packet: %w", err)}
}

// reasonOf returns the metric label for a connection that the server ended, or "" if the client
// closed it or went idle.
func reasonOf(err error) string {
	if r, ok := errors.AsType[*refusal](err); ok {
		return r.reason
	}
	var g *guard.Error
	if errors.As(err, &g) && g.Reason != guard.ReasonIdle {
		return string(g.Reason)
	}
	return ""
}
