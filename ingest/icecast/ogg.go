package icecast

import (
	"bytes"
	"context"
	"errors"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"

	"shoal/ingest"
	"shoal/ingest/convert"
	"shoal/internal/live/vitals"
	"shoal/internal/media/charset"
	"shoal/internal/media/codec"
	"shoal/internal/media/ogg"
	"shoal/internal/sys/ffmpeg"
)

// Signatures of header packets (RFC 7845, section 5; Vorbis I, section 4.2).
var (
	opusHead       = []byte("OpusHead")
	opusTags       = []byte("OpusTags")
	vorbisHead     = []byte("\x01vorbis")
	vorbisComments = []byte("\x03vorbis")
)

// A Vorbis stream starts with three header packets, and its audio on a new page
// (Vorbis I, appendix A).
const (
	vorbisHeaders = 3
	opusHeaders   = 2
	// maxHeaderSize bounds the header pages that are kept, which may contain cover art.
	maxHeaderSize = 1 << 20
)

// oggChain follows a chained Ogg stream: a sequence of logical streams, called links. Sources start
// a new link, with new headers, for each title.
type oggChain struct {
	*demuxer
	started     bool   // a link with audio has begun
	serial      uint32 // serial number of the current link
	packets     ogg.Assembler
	packetCount int64 // packets read from the current link
	// vorbis converts Vorbis to AAC, and is nil for other links. It keeps running from one Vorbis
	// link to the next, because restarting ffmpeg would leave a gap.
	vorbis           *convert.Stream
	commentSignature []byte // signature of the current link's comment header
	emitErr          error  // first error from emitting the converter's packets
}

func (d *demuxer) readOgg(ctx context.Context, pages *ogg.Reader) error {
	c := &oggChain{demuxer: d}
	defer c.stopConverter()
	for {
		page, err := pages.Next()
		if err == nil && page.Flags()&ogg.First != 0 {
			err = c.startLink(ctx, page)
		}
		if err == nil && c.started && page.Serial() == c.serial {
			err = c.readPage(page)
		}
		if err != nil {
			return err
		}
	}
}

// startLink begins a link at its first page. It ignores links of unknown type, such as Ogg
// Skeleton. It also chooses how the link's audio is handled. For a radio station with a fixed
// format, c.transcoder converts it to that format. Otherwise Opus is passed on unchanged, and
// c.vorbis converts Vorbis to AAC.
func (c *oggChain) startLink(ctx context.Context, page ogg.Page) error {
	header := page.Body()
	isOpus, commentSignature := bytes.HasPrefix(header, opusHead), vorbisComments
	if isOpus {
		commentSignature = opusTags
	}
	switch {
	case !isOpus && !bytes.HasPrefix(header, vorbisHead): // reject a known format, and ignore others
		return checkSignature(header)
	case c.canTranscode():
		c.startTranscoder(ctx, "ogg") // restart for each link: ffmpeg fails on some chains
	case isOpus:
		c.stopConverter()
		parameters, err := codec.ParseOpus(header)
		if err != nil {
			return reject(vitals.RejectedAudioConfig, err)
		}
		if err := c.declare(parameters, parameters.SampleRate()); err != nil {
			return err
		}
	case c.vorbis == nil:
		var err error
		if c.vorbis, err = c.converter.Start(ctx, convert.Input{Format: "ogg"}, c.emitConverted); err != nil {
			return conversionFailed(err)
		}
	}
	c.started = true
	c.serial = page.Serial()
	c.commentSignature = commentSignature
	c.packets, c.packetCount = ogg.Assembler{}, 0
	if c.vorbis != nil {
		c.vorbis.Header = nil // convertPage collects the header pages of the new link
	}
	return nil
}

// readPage handles a page of the current link. It sets the title from the comment header, and
// either sends the Opus packets or passes the page to ffmpeg.
func (c *oggChain) readPage(page ogg.Page) error {
	isVorbisHeader := c.packetCount < vorbisHeaders
	packets := c.packets.Packets(page)
	// Opus has one header fewer than Vorbis, so its audio starts one packet earlier.
	isOpus := bytes.Equal(c.commentSignature, opusTags)
	isAudio := !isVorbisHeader || (isOpus && c.packetCount == opusHeaders)
	if isAudio && c.skip != nil && c.skip(page) {
		return nil
	}
	if err := c.readPackets(page, packets); err != nil {
		return err
	}
	return c.convertPage(page, isVorbisHeader)
}

// readPackets handles the packets that end on a page: a comment header, or Opus audio that needs no
// conversion.
func (c *oggChain) readPackets(page ogg.Page, packets [][]byte) error {
	for _, packet := range packets {
		c.packetCount++
		if comments, ok := bytes.CutPrefix(packet, c.commentSignature); ok {
			title := joinTitle(ogg.Comment(comments, "artist"), ogg.Comment(comments, "title"))
			c.setTitle(charset.Decode([]byte(title)))
		} else if c.vorbis == nil && c.transcoder == nil && page.Flags()&ogg.First == 0 {
			// This is Opus audio that needs no conversion. The first page has only a header.
			if err := c.send(packet, opus.PacketDuration2(packet)); err != nil {
				return err
			}
		}
	}
	return nil
}

// convertPage passes a page to ffmpeg, if the link is being converted.
func (c *oggChain) convertPage(page ogg.Page, isVorbisHeader bool) error {
	if c.transcoder != nil {
		return c.transcoder.write(bytes.Clone(page))
	}
	if c.vorbis != nil {
		if _, err := c.vorbis.Write(page); err != nil {
			return conversionFailed(err)
		}
		// Keep the header pages, which ffmpeg must read again if it is restarted.
		if isVorbisHeader && len(c.vorbis.Header) < maxHeaderSize {
			c.vorbis.Header = append(c.vorbis.Header, page...)
		}
	}
	return c.emitErr
}

func (c *oggChain) emitConverted(p ingest.Packet) {
	switch {
	case c.emitErr != nil:
	case p.Codec != nil:
		c.emitErr = c.declare(p.Codec, convert.OutputRate)
	default:
		c.emitErr = c.send(p.Data, mpeg4audio.SamplesPerAccessUnit)
	}
}

func (c *oggChain) stopConverter() {
	if c.vorbis != nil {
		_ = c.vorbis.Close() // a failure loses only the end of the last link
		c.vorbis = nil
	}
}

// conversionFailed turns a converter's error into the rejection that the stream's owner sees.
func conversionFailed(err error) error {
	switch {
	case errors.Is(err, context.Canceled):
		return err
	case errors.Is(err, ffmpeg.ErrNotInstalled):
		r := unsupported("Vorbis")
		r.cause = err
		return r
	}
	return reject(vitals.RejectedMalformed, err)
}
