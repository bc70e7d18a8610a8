package pipeline

import (
	"shoal/ingest"
	"shoal/internal/media"
	"shoal/internal/media/codec"
)

// spareHeader supplies the AAC parameters of the previous connection to an encoder that reconnects
// without sending them again. Other codecs describe themselves in their frames.
type spareHeader struct {
	aac *codec.AAC // nil if there is none, or once the audio has parameters
}

func newSpareHeader(previous media.Codec) *spareHeader {
	aac, _ := previous.(*codec.AAC)
	return &spareHeader{aac: aac}
}

// before returns a packet with the previous connection's parameters, which the caller must send
// before p. It does so at most once, for the first raw AAC frame that fits those parameters. It
// never does so once the encoder has sent parameters itself, in a packet or in an ADTS header.
func (h *spareHeader) before(p ingest.Packet) (header ingest.Packet, ok bool) {
	if h.aac == nil || p.Kind != media.Audio || p.Track != 0 {
		return header, false
	}
	if p.Codec != nil || codec.IsADTS(p.Data) {
		h.aac = nil
		return header, false
	}
	if !h.aac.Fits(p.Data) {
		return header, false
	}
	header = p
	header.Codec, header.Data = h.aac, nil
	h.aac = nil
	return header, true
}
