package rtmp

import (
	"errors"

	"shoal/ingest/flv"
	"shoal/ingest/guard"
	"shoal/internal/live"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
)

// rejectionOf explains to the stream's owner why a connection ended. The code is empty if the
// server did not reject the encoder.
func rejectionOf(cause error) (r vitals.Rejection) {
	unsupported, _ := errors.AsType[*flv.UnsupportedError](cause)
	parameters, _ := errors.AsType[*flv.ParametersError](cause)
	violation, _ := errors.AsType[*guard.Error](cause)
	switch {
	// The encoder left by itself, or was disconnected through no fault of its own.
	case reasonOf(cause) == "", errors.Is(cause, errSuperseded), errors.Is(cause, live.ErrStaleEpoch),
		errors.Is(cause, broadcast.ErrExpelled), errors.Is(cause, broadcast.ErrStopping):
	case unsupported != nil && unsupported.Multitrack():
		r.Code = vitals.RejectedMultitrack
	case unsupported != nil && unsupported.Kind == media.Video:
		r.Code, r.Format = vitals.RejectedVideoCodec, unsupported.Name()
	case unsupported != nil:
		r.Code, r.Format = vitals.RejectedAudioCodec, unsupported.Name()
	case parameters != nil && parameters.Kind == media.Video:
		r.Code = vitals.RejectedVideoConfig
	case parameters != nil:
		r.Code = vitals.RejectedAudioConfig
	case errors.Is(cause, errBitRate), errors.Is(cause, broadcast.ErrBitRate):
		r.Code = vitals.RejectedBitRate
	case errors.Is(cause, broadcast.ErrTooManyDiscontinuities):
		r.Code = vitals.RejectedTimestamps
	case errors.Is(cause, live.ErrTooLarge), violation != nil && violation.Reason == guard.ReasonMessage:
		r.Code = vitals.RejectedFrameSize
	case errors.Is(cause, errMalformed), violation != nil:
		r.Code = vitals.RejectedMalformed
	default:
		r.Code = vitals.RejectedInternal
	}
	return r
}
