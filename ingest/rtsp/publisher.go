package rtsp

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/bluenviron/gortsplib/v4"
	"github.com/bluenviron/gortsplib/v4/pkg/base"
	"github.com/bluenviron/gortsplib/v4/pkg/description"
	"github.com/bluenviron/gortsplib/v4/pkg/headers"
	"github.com/pion/rtcp"
	pion "github.com/pion/rtp"

	"shoal/ingest/limit"
	"shoal/ingest/rtp"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

const (
	maxEncoderName = 200
	// lingerDelay postpones a disconnect, so that the response to TEARDOWN is sent and late UDP
	// packets can still arrive.
	lingerDelay = 100 * time.Millisecond
)

var errPath = errors.New("the URL must be rtsp://HOST/live/KEY")

// publisher is a client that has announced a stream with a valid key.
type publisher struct {
	client *client
	feed   *Feed
	tracks []rtp.Selection
	queue  chan datagram // RTP packets received over UDP

	// Used only while a request is handled.
	setupTrack int         // index in tracks for the SETUP request being answered, or -1
	channels   map[int]int // interleaved TCP channel of each track
}

// announce handles ANNOUNCE by opening the ingest session. It returns a response that refuses the
// request, or nil on success.
func (c *client) announce(r *gortsplib.ServerHandlerOnAnnounceCtx) *base.Response {
	if publisher, player := c.roles(); publisher != nil || player != nil {
		return statusResponse(base.StatusMethodNotValidInThisState, "")
	}
	key, found := strings.CutPrefix(r.Path, "/live/")
	if !found {
		c.peer.Refuse("application", errPath)
		return statusResponse(base.StatusNotFound, errPath.Error())
	}
	agent := strings.Join(r.Request.Header["User-Agent"], " ")
	session, err := c.peer.Open(c.ctx, broadcast.Request{
		Key: key, Encoder: strings.ToValidUTF8(agent[:min(len(agent), maxEncoderName)], ""),
	})
	if err != nil {
		return refuseKey(err)
	}
	p := &publisher{client: c, queue: make(chan datagram, udpQueueSize), setupTrack: -1, channels: map[int]int{}}
	if p.tracks, err = rtp.Select(r.Description, media.Video, media.Audio); err == nil && len(p.tracks) == 0 {
		err = ErrNoTracks
	}
	if err != nil {
		reject(session, err)
		session.Close(broadcast.Expelled)
		return statusResponse(base.StatusUnsupportedMediaType, err.Error())
	}
	lost := c.server.opts.Limiter.Metrics.Dropped.WithLabelValues("lost_packet")
	// The converter outlives the connection, so that Close can flush it.
	p.feed, err = NewFeed(context.WithoutCancel(c.ctx), session, p.tracks, rtp.Options{
		Converter: c.server.opts.Converter, ReorderDelay: reorderDelay, OnLoss: func(n int) { lost.Add(float64(n)) },
	})
	if err != nil {
		return statusResponse(base.StatusUnsupportedMediaType, err.Error())
	}
	c.authenticated.Store(true)
	c.mu.Lock()
	c.publisher = p
	c.mu.Unlock()
	c.server.workers.Go(p.run)
	return nil
}

func refuseKey(err error) *base.Response {
	label, text := limit.Reason(err)
	switch label {
	case "failed":
		return statusResponse(base.StatusInternalServerError, text)
	case "stopping":
		return statusResponse(base.StatusServiceUnavailable, text)
	}
	return statusResponse(base.StatusForbidden, text)
}

// run ends the ingest session when the connection ends, and closes the connection when the session
// ends. Meanwhile it forwards UDP packets.
func (p *publisher) run() {
	c := p.client
	c.server.workers.Go(func() {
		_ = p.feed.Wait(c.ctx) // the session logs and reports the cause
		c.disconnect()
	})
	for c.ctx.Err() == nil {
		select {
		case d := <-p.queue:
			p.feed.WriteRTP(d.track, d.packet, d.at)
			p.drain()
			sleepUntilNextRead() // lets packets collect, so that they are handled in batches
		case <-c.ctx.Done():
		}
	}
	// The connection has ended. Wait for the UDP packets that are still on their way.
	time.Sleep(lingerDelay)
	c.server.udp.remove(p.queue)
	p.drain()
	departure := broadcast.Lost
	if c.tornDown.Load() {
		departure = broadcast.CleanStop
	} else if c.server.ctx.Err() != nil {
		departure = broadcast.Expelled
	}
	p.feed.Close(departure)
}

func (p *publisher) drain() {
	for len(p.queue) > 0 {
		d := <-p.queue
		p.feed.WriteRTP(d.track, d.packet, d.at)
	}
}

// stop disconnects the publisher after lingerDelay.
func (p *publisher) stop() { time.AfterFunc(lingerDelay, p.client.disconnect) }

// setUp handles a publisher's SETUP request. If the track uses UDP, it adds a route for the track's
// packets. It returns a response that refuses the request, or nil on success.
func (p *publisher) setUp(r *gortsplib.ServerHandlerOnSetupCtx) *base.Response {
	target := r.Request.URL.String()
	track := slices.IndexFunc(p.tracks, func(t rtp.Selection) bool { return matchesControlURL(t.Media, target) })
	p.setupTrack = track
	var transports headers.Transports
	if r.Transport != gortsplib.TransportUDP || transports.Unmarshal(r.Request.Header["Transport"]) != nil {
		return nil
	}
	chosen := slices.IndexFunc(transports, func(t headers.Transport) bool { return t.ClientPorts != nil && !t.Secure })
	// No UDP route is needed for a track that is not ingested, and none is added without an
	// unencrypted client port. The library still answers the request.
	if track < 0 || chosen < 0 {
		return nil
	}
	c := p.client
	from := netip.AddrPortFrom(c.remote.Addr().Unmap(), uint16(transports[chosen].ClientPorts[0]))
	if !c.server.udp.add(from, udpRoute{track, p.queue}) {
		return statusResponse(base.StatusUnsupportedTransport, "the UDP port is in use by another encoder")
	}
	if c.ctx.Err() != nil { // run may have removed the routes already
		c.server.udp.remove(p.queue)
	}
	return nil
}

// recordChannel remembers the channel that a response to SETUP assigns.
func (p *publisher) recordChannel(r *base.Response) {
	var t headers.Transport
	if p.setupTrack >= 0 && t.Unmarshal(r.Header["Transport"]) == nil && t.InterleavedIDs != nil {
		p.channels[p.setupTrack] = t.InterleavedIDs[0]
	}
	p.setupTrack = -1
}

// matchesControlURL reports whether a SETUP request's URL names the media.
func matchesControlURL(m *description.Media, target string) bool {
	return m.Control == target || strings.HasSuffix(target, "/"+m.Control)
}

// startReceiving routes each track's packets to the feed. It is called for RECORD.
func (p *publisher) startReceiving(s *gortsplib.ServerSession) {
	for i, t := range p.tracks {
		onRTP := func(packet *pion.Packet) { p.feed.WriteRTP(i, packet, time.Now()) }
		onRTCP := func(packet rtcp.Packet) { p.feed.WriteRTCP(i, packet) }
		// Packets over TCP bypass the library. Its callbacks get whatever still passes through it.
		if channel, ok := p.channels[i]; ok {
			p.client.reader.Divert(channel, onRTP, onRTCP)
		}
		s.OnPacketRTP(t.Media, t.Format, onRTP)
		s.OnPacketRTCP(t.Media, onRTCP)
	}
	p.client.StartBatching()
}
