package capture

import (
	"context"
	"io"
	"time"

	"shoal/ingest"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/simulate/encoder"
)

// At a constant bit rate all Opus packets have the same size, so the output needs no container,
// which would add latency.
const (
	speechArgs = "-map 0:a -ac 1 -c:a libopus -b:a 48k -vbr off -application lowdelay -frame_duration 20 " +
		"-compression_level 3 -flush_packets 1 -f data pipe:1"
	speechPacketMillis = 20
	speechPacketSize   = 48 * speechPacketMillis / 8 // in bytes, at 48 kbit/s
)

// RunSpeech publishes a sound card as mono Opus, which WebRTC plays without conversion. For
// channels, see Setting.Channels.
func (svc *Service) RunSpeech(ctx context.Context, job *jobs.Job, key, device, channels string) error {
	return svc.publish(ctx, job, key, Setting{Audio: device, Channels: channels, speech: true})
}

// readSpeech splits the output of speechArgs into packets, and emits each as a tag, as
// encoder.ReadFLV does for FLV. Before the first packet it emits an empty tag, which parseSpeech
// turns into the declaration of the codec.
func readSpeech(r io.Reader, emit func(encoder.Tag) error) error {
	for tag := (encoder.Tag{Type: encoder.Audio}); ; tag.Time += speechPacketMillis {
		packet := make([]byte, speechPacketSize)
		_, err := io.ReadFull(r, packet)
		if err == io.EOF {
			return nil
		}
		isFirstPacket := tag.Data == nil
		if err == nil && isFirstPacket {
			err = emit(tag) // the tag is still empty
		}
		tag.Data = packet
		if err == nil {
			err = emit(tag)
		}
		if err != nil {
			return err
		}
	}
}

// parseSpeech is like flv.Parser.Audio for the tags of readSpeech.
func parseSpeech(data []byte, millis uint32, arrival time.Time) (p ingest.Packet, ok bool, err error) {
	p = ingest.Packet{Kind: media.Audio, Time: millis, Data: data, Arrival: arrival}
	if data == nil { // the empty first tag declares the codec
		const channels = 1
		p.Codec, err = codec.NewOpus(channels)
	}
	return p, true, err
}
