package restream

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"

	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/network/rtmp"
)

// Failure reasons. The studio (the web UI) translates them.
const (
	reasonUnreachable = "unreachable"
	reasonCertificate = "certificate"
	reasonRejected    = "rejected"
	reasonCodec       = "codec"
	reasonSlow        = "slow"
	reasonLost        = "lost"

	// Only for Icecast targets.
	reasonPassword = "password"
	reasonMount    = "mount"
	reasonAudio    = "audio"
	reasonTitles   = "titles"
)

// dialError explains why publishing did not start.
func dialError(err error) error {
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return jobs.NewError(reasonCertificate, err)
	}
	op, _ := errors.AsType[*net.OpError](err)
	failedToConnect := op != nil && op.Op == "dial"
	if failedToConnect || errors.Is(err, rtmp.ErrHandshake) || errors.Is(err, os.ErrDeadlineExceeded) {
		return jobs.NewError(reasonUnreachable, err)
	}
	// Many servers answer a wrong key by closing the connection.
	return jobs.NewError(reasonRejected, err)
}

// sendError explains why publishing stopped. RTMP has no standard error for an unsupported codec,
// so an early disconnect is attributed to the codec if that codec is not widely supported.
// isEarly means that the connection ended within earlyPeriod of its start.
func sendError(err error, init *media.Init, isEarly bool) error {
	var unusual []string
	for _, t := range mainTracks(init) {
		if !flvFormats[t.Codec.Name()].widelySupported {
			unusual = append(unusual, t.Codec.Name())
		}
	}
	_, refused := errors.AsType[*rtmp.RefusedError](err)
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return jobs.NewError(reasonSlow, err)
	case isEarly && len(unusual) > 0:
		return jobs.NewError(reasonCodec, fmt.Errorf("the target disconnected after receiving %s: %w", strings.Join(unusual, " and "), err))
	case isEarly || refused:
		return jobs.NewError(reasonRejected, err)
	}
	return jobs.NewError(reasonLost, err)
}

// redact removes the key from an error, because servers quote it in their replies.
func redact(err error, key string) error {
	const minSecretLength = 4 // shorter parts would match ordinary words
	text := err.Error()
	hide := func(secret string) {
		quoted := strconv.Quote(secret) // as in rtmp.RefusedError
		text = strings.NewReplacer(quoted[1:len(quoted)-1], "***", secret, "***").Replace(text)
	}
	hide(key)
	// A key may have a query, as in NAME?token=VALUE. Hide the name and each value by themselves too.
	for part := range strings.FieldsFuncSeq(key, func(r rune) bool { return r == '?' || r == '&' }) {
		if _, value, ok := strings.Cut(part, "="); ok && len(value) >= minSecretLength {
			part = value
		}
		if len(part) >= minSecretLength {
			hide(part)
		}
	}
	return jobs.NewError(jobs.Reason(err), errors.New(text))
}
