package normalize

import (
	"shoal/ingest"
	"shoal/internal/media"
	"shoal/internal/media/codec"
)

// reframe converts a packet at time t, in milliseconds, to the MP4 sample format and passes it on.
// A track without declared parameters is assumed to be H.264 or AAC that carries them in band.
func (n *Normalizer) reframe(p ingest.Packet, t int64) error {
	declared := n.declaredCodec(p.Kind)
	_, isH264 := declared.(*codec.H264)
	_, isAAC := declared.(*codec.AAC)
	_, isH265 := declared.(*codec.H265)
	_, isMP3 := declared.(*codec.MP3)
	switch {
	case p.Kind == media.Audio && isMP3 && len(p.Data) > 0:
		return n.splitMP3(p, t)
	case p.Kind == media.Video && isH265:
		p.Data = n.framer265.Reframe(p.Data)
	case p.Kind == media.Audio && (isAAC || declared == nil) && codec.IsADTS(p.Data):
		return n.splitADTS(p, t)
	case p.Kind == media.Video && isH264:
		p.Data = n.framer.Reframe(p.Data)
	case p.Kind == media.Video && declared == nil:
		p.Data = n.framer.Reframe(p.Data)
		if c := n.framer.Parameters(p.Data); c != nil {
			if err := n.setCodec(c); err != nil {
				return err
			}
		} else if n.video.awaitingKeySince.IsZero() {
			// Delay the start until a keyframe brings parameters.
			n.video.awaitingKeySince = p.Arrival
		}
	}
	return n.handleAccessUnit(p, t)
}

// splitADTS passes on each frame of a packet without its ADTS header.
func (n *Normalizer) splitADTS(p ingest.Packet, millis int64) error {
	current, _ := n.audio.codec.(*codec.AAC)
	c, err := codec.ADTSParameters(p.Data, current)
	if err != nil {
		n.drop(media.Audio, DropDamaged)
		return nil
	}
	var offsetMicros int64 // of the frame within the packet
	for rest := p.Data; len(rest) > 0; {
		p.Data, rest, err = codec.CutADTS(rest)
		if err != nil {
			n.drop(media.Audio, DropDamaged)
			return nil
		}
		if err := n.setCodec(c); err != nil {
			return err
		}
		if err := n.handleAccessUnit(p, millis+roundToMillis(offsetMicros)); err != nil {
			return err
		}
		offsetMicros += c.FrameTicks(microsPerSecond)
	}
	return nil
}

// The frames within a packet are timed in microseconds, so that the errors of rounding each to
// milliseconds do not add up.
const microsPerSecond = 1e6

func roundToMillis(micros int64) int64 { return (micros + 500) / 1000 }

// splitMP3 passes on each frame of a packet.
func (n *Normalizer) splitMP3(p ingest.Packet, millis int64) error {
	var offsetMicros int64 // of the frame within the packet
	for rest := p.Data; len(rest) > 0; {
		size, err := codec.MP3FrameSize(rest)
		if err != nil {
			n.drop(media.Audio, DropDamaged)
			break
		}
		if size > len(rest) {
			n.drop(media.Audio, DropDamaged)
			break
		}
		p.Data, rest = rest[:size:size], rest[size:]
		if err := n.handleAccessUnit(p, millis+roundToMillis(offsetMicros)); err != nil {
			return err
		}
		offsetMicros += n.audio.codec.FrameTicks(microsPerSecond)
	}
	return nil
}
