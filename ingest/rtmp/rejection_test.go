package rtmp

import (
	"io"
	"testing"

	"shoal/ingest/flv"
	"shoal/ingest/guard"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
)

func TestRejectionOf(t *testing.T) {
	video := func(name string) error { return mediaRefusal(&flv.UnsupportedError{Kind: media.Video, Codec: name}) }
	for cause, want := range map[error]vitals.Rejection{
		nil:                                    {},
		io.EOF:                                 {},
		&guard.Error{Reason: guard.ReasonIdle}: {},
		packetRefusal(broadcast.ErrExpelled):   {},
		video("H.265"):                         {Code: vitals.RejectedVideoCodec, Format: "H.265"},
		video("an unknown codec"):              {Code: vitals.RejectedVideoCodec},
		video("multiple tracks"):               {Code: vitals.RejectedMultitrack},
		mediaRefusal(&flv.ParametersError{Kind: media.Audio}): {Code: vitals.RejectedAudioConfig},
		packetRefusal(broadcast.ErrBitRate):                   {Code: vitals.RejectedBitRate},
		packetRefusal(broadcast.ErrTooManyDiscontinuities):    {Code: vitals.RejectedTimestamps},
		&guard.Error{Reason: guard.ReasonMessage}:             {Code: vitals.RejectedFrameSize},
		&guard.Error{Reason: guard.ReasonChunk}:               {Code: vitals.RejectedMalformed},
		packetRefusal(io.ErrShortWrite):                       {Code: vitals.RejectedInternal},
	} {
		if got := rejectionOf(cause); got != want {
			t.Errorf("%v: got %+v, want %+v", cause, got, want)
		}
	}
}

func TestStreamKeyIgnoresWhitespace(t *testing.T) {
	for _, name := range []string{" key ", "key\r\n", "\tkey", "%20key%0A", "\u00a0key\u200b", "key ?a=b", "key/ "} {
		if got, _ := streamKey("live ", name); got != "key" {
			t.Errorf("streamKey(%q) = %q", name, got)
		}
	}
}
