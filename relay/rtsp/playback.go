package rtsp

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/bluenviron/gortsplib/v4"
	"github.com/bluenviron/gortsplib/v4/pkg/base"
	"github.com/bluenviron/gortsplib/v4/pkg/description"
	"github.com/bluenviron/gortsplib/v4/pkg/headers"
	"github.com/bluenviron/gortsplib/v4/pkg/liberrors"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/sys/retry"
	"shoal/relay"
)

const (
	// maxLag and maxQueueBytes let a player stay a keyframe interval of 10 s behind.
	maxLag         = 12 * time.Second
	maxQueueBytes  = 16 << 20
	reportInterval = 2 * time.Second
	// GStreamer revises each track's clock during its first seconds, and realigns the tracks only
	// when it receives a sender report. Reports are therefore sent more often during startPeriod.
	startReportInterval = 100 * time.Millisecond
	startPeriod         = 3 * time.Second
	// restartGap separates the timestamps before and after a discontinuity.
	restartGap = 40 * time.Millisecond
	// queueRetryDelay is the delay before retrying a write when gortsplib's queue is full. That
	// library has no blocking write.
	queueRetryDelay = 5 * time.Millisecond
	// ntpEpoch is the offset from the NTP epoch (1900) to the Unix epoch (1970), in seconds.
	ntpEpoch = 2208988800
)

var errTracksChanged = errors.New("the stream's codecs changed") // RTSP cannot renegotiate

// Playback sends one stream to one player. Its timeline is the clock of the RTP timestamps. It starts
// at 0 and continues across encoder reconnects, at which the stream's own clock may jump.
type Playback struct {
	output *Output
	viewer relay.Request
	stream *gortsplib.ServerStream
	tracks []*track

	origin       time.Time     // wall clock at time 0 of the timeline; zero before the first chunk
	offset       time.Duration // offset from the stream's clock to the timeline
	end          time.Duration // end time of the newest chunk
	lastChunkAt  time.Time     // when the newest chunk was sent
	lastReportAt time.Time
}

// track is the RTP state of one track of a Playback.
type track struct {
	media     *description.Media
	codec     media.Codec
	id        uint32
	packetize packetizer

	ssrc, baseTimestamp uint32 // baseTimestamp is the RTP timestamp at time 0
	sequence            uint16
	packets, octets     uint32
}

func (t *track) timestamp(at time.Duration) uint32 {
	rate := int64(t.media.Formats[0].ClockRate())
	// Convert the whole seconds separately to avoid an overflow, and round the rest to the nearest tick.
	wholeTicks := int64(at/time.Second) * rate
	fractionTicks := (int64(at%time.Second)*rate + int64(time.Second/2)) / int64(time.Second)
	return t.baseTimestamp + uint32(wholeTicks+fractionTicks)
}

func newPlayback(o *Output, server *gortsplib.Server, viewer relay.Request, init *media.Init) (*Playback, error) {
	p := &Playback{output: o, viewer: viewer, stream: &gortsplib.ServerStream{Server: server, Desc: &description.Session{}}}
	for _, kind := range []media.Kind{media.Video, media.Audio} {
		source := init.Track(kind)
		if source == nil {
			continue
		}
		f, _, err := formatOf(source.Codec)
		if err != nil {
			return nil, err
		}
		m := &description.Media{Type: description.MediaType(kind.String())}
		m.Formats = append(m.Formats, f)
		p.stream.Desc.Medias = append(p.stream.Desc.Medias, m)
		// The random starting values are in the lower half of their ranges, so they do not wrap soon.
		p.tracks = append(p.tracks, &track{
			media:         m,
			codec:         source.Codec,
			baseTimestamp: rand.Uint32() >> 1,
			sequence:      uint16(rand.Uint32() >> 17),
		})
	}
	if err := p.stream.Initialize(); err != nil {
		return nil, err
	}
	for _, t := range p.tracks {
		t.ssrc = p.stream.Stats().Medias[t.media].Formats[t.media.Formats[0]].LocalSSRC
	}
	return p, nil
}

// Stream describes the tracks to the RTSP server.
func (p *Playback) Stream() *gortsplib.ServerStream { return p.stream }

// Header returns the RTP-Info field for the first response to PLAY. Players use it to align the
// tracks. Header returns nil once playback has started.
func (p *Playback) Header(s *gortsplib.ServerSession, u *base.URL) base.Header {
	if !p.origin.IsZero() {
		return nil
	}
	var info headers.RTPInfo
	for i, t := range p.tracks {
		if slices.Contains(s.SetuppedMedias(), t.media) {
			control := base.URL{Scheme: u.Scheme, Host: u.Host, Path: fmt.Sprintf("%s/trackID=%d", s.SetuppedPath(), i)}
			info = append(info, &headers.RTPInfoEntry{
				URL:            control.String(),
				SequenceNumber: new(t.sequence),
				Timestamp:      new(t.baseTimestamp),
			})
		}
	}
	return base.Header{"RTP-Info": info.Marshal()}
}

// Run sends media until ctx ends, the broadcast ends or the player loses access.
func (p *Playback) Run(ctx context.Context, s *gortsplib.ServerSession) error {
	sub, err := p.output.source.Subscribe(ctx, p.viewer, live.ViewerOptions{MaxLag: maxLag, MaxBytes: maxQueueBytes})
	if err != nil {
		return err
	}
	defer sub.Close()
	tracks := slices.DeleteFunc(slices.Clone(p.tracks), func(t *track) bool { return !slices.Contains(s.SetuppedMedias(), t.media) })
	defer sendGoodbyes(ctx, s, tracks)
	paced := pacer{sub: sub}
	if len(p.tracks) > 1 {
		paced.startBuffer = maxTrackLag // one track may arrive behind the other
	}
	for {
		item, err := paced.next(ctx)
		if err == nil && item.Restart {
			err = p.restart(item)
		}
		if err != nil {
			return err
		}
		c := item.Chunk
		at := p.offset + c.Start()
		p.end = max(p.end, at+c.Length())
		p.lastChunkAt = time.Now()
		p.report(s, tracks, at)
		if i := slices.IndexFunc(tracks, func(t *track) bool { return t.id == c.Track }); i >= 0 {
			if err := p.send(ctx, s, tracks[i], c); err != nil {
				return err
			}
		}
	}
}

// sendGoodbyes ends each track, unless ctx has ended. Without a BYE packet, UDP players wait for a
// timeout.
func sendGoodbyes(ctx context.Context, s *gortsplib.ServerSession, tracks []*track) {
	for _, t := range tracks {
		if ctx.Err() == nil {
			_ = s.WritePacketRTCP(t.media, &rtcp.Goodbye{Sources: []uint32{t.ssrc}})
		}
	}
}

// canContinueWith reports whether the track can carry the media of source, which may be nil. Every
// track must keep its codec. Audio must also keep its configuration, which the player learns only
// from the session description.
func (t *track) canContinueWith(source *media.Track) bool {
	if source == nil || source.Codec.Name() != t.codec.Name() {
		return false
	}
	return source.Kind() != media.Audio || bytes.Equal(source.Codec.Config(), t.codec.Config())
}

// restart maps the stream's clock and tracks onto the session. It is called for the first chunk,
// after a gap, and for each new Init.
func (p *Playback) restart(item live.Item) (err error) {
	for _, t := range p.tracks {
		source := item.Init.Track(t.codec.Kind())
		if !t.canContinueWith(source) {
			return errTracksChanged
		}
		t.id = source.ID
		if _, t.packetize, err = formatOf(source.Codec); err != nil {
			return err
		}
	}
	// The first chunk starts the timeline at 0. Later ones follow after a gap as long as the real
	// pause.
	start := time.Duration(0)
	if p.origin.IsZero() {
		p.origin = time.Now()
	} else {
		start = p.end + max(restartGap, time.Since(p.lastChunkAt))
	}
	p.offset = start - item.Chunk.Start()
	return nil
}

// report sends RTCP sender reports when they are due. The library would not send its first report
// until 10 s have passed.
func (p *Playback) report(s *gortsplib.ServerSession, tracks []*track, at time.Duration) {
	interval := reportInterval
	if at < startPeriod {
		interval = startReportInterval
	}
	if time.Since(p.lastReportAt) < interval {
		return
	}
	p.lastReportAt = time.Now()
	wall := p.origin.Add(at)
	// An NTP timestamp has 32 bits of seconds, followed by 32 bits for the fraction of a second.
	ntp := uint64(wall.Unix()+ntpEpoch)<<32 | uint64(wall.Nanosecond())<<32/1e9
	for _, t := range tracks {
		// A report that does not fit in the queue is dropped, and the next report replaces it.
		_ = s.WritePacketRTCP(t.media, &rtcp.CompoundPacket{
			&rtcp.SenderReport{SSRC: t.ssrc, NTPTime: ntp, RTPTime: t.timestamp(at), PacketCount: t.packets, OctetCount: t.octets},
			// GStreamer aligns only tracks with the same name.
			rtcp.NewCNAMESourceDescription(t.ssrc, "shoal"),
		})
	}
}

func (p *Playback) send(ctx context.Context, s *gortsplib.ServerSession, t *track, c *media.Chunk) error {
	for sample := range c.Samples() {
		packets, err := t.packetize(sample.Payload, c.Independent)
		if err != nil {
			continue // a damaged frame
		}
		for _, packet := range packets {
			packet.Header = rtp.Header{
				Version:        2,
				Marker:         packet.Marker,
				PayloadType:    t.media.Formats[0].PayloadType(),
				SequenceNumber: t.sequence,
				Timestamp:      t.timestamp(p.offset + media.TicksToDuration(sample.PTS, c.Timescale)),
			}
			if err := write(ctx, s, t.media, packet); err != nil {
				return err
			}
			p.output.source.Capacity.CountSentTo(p.viewer.From, len(packet.Payload))
			t.sequence++
			t.packets++
			t.octets += uint32(len(packet.Payload))
		}
	}
	return nil
}

// write sends an RTP packet, waiting for room in the session's queue if necessary. The server
// closes a player that stops reading.
func write(ctx context.Context, s *gortsplib.ServerSession, m *description.Media, packet *rtp.Packet) error {
	for {
		err := s.WritePacketRTP(m, packet)
		if _, full := errors.AsType[liberrors.ErrServerWriteQueueFull](err); !full {
			return err
		}
		if err := retry.Sleep(ctx, queueRetryDelay); err != nil {
			return err
		}
	}
}

// Close frees the player's slot. It must be called once, after Run has returned.
func (p *Playback) Close() {
	p.stream.Close()
	<-p.output.slots
}
