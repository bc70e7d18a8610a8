package flv

import (
	"bytes"
	"cmp"
	"time"

	"shoal/ingest"
	"shoal/internal/media"
	"shoal/internal/media/codec"
)

// Parser reads the tags of one encoder, in order. The zero value is ready to use. A Parser is not
// safe for concurrent use.
type Parser struct {
	video, audio trackList
	tags         []tag // reused for each message
}

// AppendVideo reads the body of a video tag (FLV, E.4.3; E-RTMP, "Enhanced Video") and appends its
// packets, which share memory with body. A multitrack tag can produce several packets. A command or
// an empty frame produces none. Frames are passed on even without a sequence header, because they
// may carry their parameters in band. The error wraps ErrMalformed, or is an *UnsupportedError or a
// *ParametersError. Packets that were parsed before the error are returned too.
func (p *Parser) AppendVideo(packets []ingest.Packet, body []byte, time uint32, arrival time.Time) (_ []ingest.Packet, err error) {
	if p.tags, err = readVideo(p.tags[:0], body); err != nil {
		return packets, err
	}
	defer clear(p.tags)
	for _, t := range p.tags {
		if t.packetType == exMetadata { // colour information, which the parameter sets repeat
			continue
		}
		if !t.codec.supported(media.Video) {
			return packets, &UnsupportedError{media.Video, t.codec.name(enhancedVideoNames)}
		}
		index, state, err := p.video.find(media.Video, t)
		if err != nil {
			return packets, err
		}
		base := ingest.Packet{Kind: media.Video, Track: index, Time: time, Arrival: arrival}
		if packets, err = state.appendVideo(packets, base, t); err != nil {
			return packets, err
		}
	}
	return packets, nil
}

// AppendAudio is like AppendVideo for an audio tag (FLV, E.4.2; E-RTMP, "Enhanced Audio"). It
// ignores all tracks but the first. See G711 for audio that needs conversion.
func (p *Parser) AppendAudio(packets []ingest.Packet, body []byte, time uint32, arrival time.Time) (_ []ingest.Packet, err error) {
	if p.tags, err = readAudio(p.tags[:0], body); err != nil {
		return packets, err
	}
	defer clear(p.tags)
	for _, t := range p.tags {
		if len(p.audio) > 0 && p.audio[0].id != t.trackID {
			continue
		}
		if !t.codec.supported(media.Audio) {
			return packets, &UnsupportedError{media.Audio, t.codec.name(enhancedAudioNames)}
		}
		_, state, err := p.audio.find(media.Audio, t)
		if err != nil {
			return packets, err
		}
		if packets, err = state.appendAudio(packets, ingest.Packet{Kind: media.Audio, Time: time, Arrival: arrival}, t); err != nil {
			return packets, err
		}
	}
	return packets, nil
}

// Video returns the first packet of AppendVideo that belongs to track 0, and whether there is one.
// That is enough for a single track with a sequence header.
func (p *Parser) Video(body []byte, time uint32, arrival time.Time) (ingest.Packet, bool, error) {
	var buf [2]ingest.Packet
	return firstPrimary(p.AppendVideo(buf[:0], body, time, arrival))
}

// Audio is like Video for an audio tag.
func (p *Parser) Audio(body []byte, time uint32, arrival time.Time) (ingest.Packet, bool, error) {
	var buf [2]ingest.Packet
	return firstPrimary(p.AppendAudio(buf[:0], body, time, arrival))
}

// firstPrimary returns the first packet of track 0, and whether there is one.
func firstPrimary(packets []ingest.Packet, err error) (ingest.Packet, bool, error) {
	for _, p := range packets {
		if err == nil && p.Track == 0 {
			return p, true, nil
		}
	}
	return ingest.Packet{}, false, err
}

// appendVideo appends the packets for one video tag of this track. Each packet starts as a copy of
// p. The tag's codec is a FourCC, as is tr.format, whereas tr.codec holds the parsed parameters.
func (tr *track) appendVideo(packets []ingest.Packet, p ingest.Packet, t tag) ([]ingest.Packet, error) {
	switch t.packetType {
	case exSequenceStart:
		return tr.appendVideoHeader(packets, p, t)
	case exCodedFrames, exFramesX:
		return tr.appendVideoFrame(packets, p, t)
	case exSequenceEnd:
		p.End = p.Track > 0 // track 0 lasts until the encoder disconnects
		if p.End {
			tr.codec = nil
			packets = append(packets, p)
		}
		return packets, nil
	case exMPEG2TS: // an AV1 descriptor; not needed, because keyframes repeat the sequence header
		return packets, nil
	}
	return packets, malformed("unknown enhanced video packet type")
}

// appendVideoHeader appends a packet that declares the codec of a sequence header, if it has one.
func (tr *track) appendVideoHeader(packets []ingest.Packet, p ingest.Packet, t tag) ([]ingest.Packet, error) {
	if t.codec != fourCCAV1 && codec.HasStartCode(t.data) {
		// The tag holds bare parameter sets instead of a configuration record.
		return tr.appendFrame(packets, p, t.data), nil
	}
	if isPlaceholder(t.data) {
		return packets, nil
	}
	if err := tr.parseVideoHeader(t.data); err != nil {
		return packets, err
	}
	if tr.codec == nil { // the record has no parameter sets
		return packets, nil
	}
	p.Codec = tr.codec
	return append(packets, p), nil
}

func (tr *track) appendVideoFrame(packets []ingest.Packet, p ingest.Packet, t tag) ([]ingest.Packet, error) {
	// An exCodedFrames packet starts with a 3-byte composition time offset, except for AV1. An
	// exFramesX packet has no offset.
	if t.packetType == exCodedFrames && t.codec != fourCCAV1 {
		if len(t.data) < 3 {
			return packets, malformed("truncated composition time in enhanced video tag")
		}
		t.offset, t.data = int24(t.data), t.data[3:]
	}
	p.Offset = t.offset
	if len(t.data) == 0 {
		return packets, nil
	}
	frame, err := widenNALLengths(t.data, cmp.Or(tr.nalLengthSize, 4))
	if err != nil {
		return packets, err
	}
	return tr.appendFrame(packets, p, frame), nil
}

// appendAudio is like appendVideo for an audio tag.
func (tr *track) appendAudio(packets []ingest.Packet, p ingest.Packet, t tag) ([]ingest.Packet, error) {
	switch t.packetType {
	case exSequenceStart:
		if isPlaceholder(t.data) || t.codec == fourCCMP3 {
			return packets, nil
		}
		if err := tr.parseAudioHeader(t.data); err != nil {
			return packets, err
		}
		p.Codec = tr.codec
		return append(packets, p), nil
	case exCodedFrames:
		if len(t.data) == 0 {
			return packets, nil
		}
		return tr.appendFrame(packets, p, t.data), nil
	case exSequenceEnd, exMultichannel:
		return packets, nil
	}
	return packets, malformed("unknown enhanced audio packet type")
}

// appendFrame appends a packet with the frame. If the track has had no sequence header and the
// frame identifies its codec, a packet that declares the codec goes first. For H.264 and AAC,
// package normalize does that instead.
func (tr *track) appendFrame(packets []ingest.Packet, p ingest.Packet, data []byte) []ingest.Packet {
	if tr.codec == nil {
		if c, err := inBandCodec(tr.format, data); c != nil && err == nil {
			tr.codec, tr.header = c, nil
			packets = append(packets, ingest.Packet{Kind: p.Kind, Track: p.Track, Codec: c, Time: p.Time, Arrival: p.Arrival})
		}
	}
	p.Data = data
	return append(packets, p)
}

// inBandCodec derives a codec's parameters from a frame. It returns nil for H.264 and AAC.
func inBandCodec(format fourCC, frame []byte) (media.Codec, error) {
	switch format {
	case fourCCHEVC:
		return codec.H265FromAccessUnit(frame)
	case fourCCAV1:
		return codec.NewAV1(frame)
	case fourCCMP3:
		return codec.NewMP3(frame)
	case fourCCOpus:
		return codec.NewOpus(2) // a stereo decoder plays mono packets too
	}
	return nil, nil
}

// isPlaceholder reports whether a sequence header is empty or all zeros. ffmpeg sends an empty
// header when it has not seen the stream's parameters yet.
func isPlaceholder(header []byte) bool { return len(bytes.TrimLeft(header, "\x00")) == 0 }

// parseVideoHeader reads a decoder configuration record. Encoders repeat the record, so identical
// bytes keep the existing codec value. A record without parameter sets leaves the track without a
// codec.
func (tr *track) parseVideoHeader(record []byte) error {
	if tr.codec != nil && bytes.Equal(record, tr.header) {
		return nil
	}
	// In a record of H.264 or H.265, the low two bits of the byte at lengthSizeOffset are the size
	// of a NAL unit's length prefix, minus 1. The bits of countMask in the next byte count the
	// parameter sets (H.264) or their arrays (H.265).
	lengthSizeOffset, countMask := 4, byte(31)
	if tr.format == fourCCHEVC {
		lengthSizeOffset, countMask = 21, 255
	}
	clone := bytes.Clone(record)
	// An AV1 record without a sequence header has 4 bytes. A record of H.264 or H.265 is empty if
	// it has version 1 and a count of 0.
	empty := len(record) == 4
	if tr.format != fourCCAV1 {
		if len(record) <= lengthSizeOffset {
			return malformed("truncated video sequence header")
		}
		tr.nalLengthSize = int(record[lengthSizeOffset]&3) + 1
		clone[lengthSizeOffset] |= 3 // length prefixes are always converted to 4 bytes
		countOffset := lengthSizeOffset + 1
		empty = len(record) > countOffset && record[0] == 1 && record[countOffset]&countMask == 0
	}
	if empty {
		tr.codec = nil
		return nil
	}
	format, _ := codec.Lookup(string(tr.format[:]))
	c, err := format.Parse(clone)
	if err != nil {
		return &ParametersError{media.Video, err}
	}
	tr.header, tr.codec = bytes.Clone(record), c
	return nil
}

// parseAudioHeader reads an AudioSpecificConfig (ISO/IEC 14496-3, section 1.6.2.1) or an Opus
// header.
func (tr *track) parseAudioHeader(config []byte) error {
	if tr.codec != nil && bytes.Equal(config, tr.header) {
		return nil
	}
	clone := bytes.Clone(config)
	format, _ := codec.Lookup(string(tr.format[:]))
	c, err := format.Parse(clone)
	// If the header holds ADTS instead of an AudioSpecificConfig, discard the result above and read
	// the parameters from the ADTS header.
	if tr.format == fourCCAAC && codec.IsADTS(clone) {
		c, err = codec.ADTSParameters(clone, nil)
	}
	if err != nil {
		return &ParametersError{media.Audio, err}
	}
	tr.header, tr.codec = clone, c
	return nil
}
