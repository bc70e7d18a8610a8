package rest

import (
	"shoal/federation/rest/shape"
	"shoal/internal/media"
)

// addTransports adds the URLs of the low-latency alternatives to HLS: WHEP (WebRTC) and moq-lite
// (Media over QUIC). It adds them only for a running stream that this node can serve in those ways.
// The query string holds any media token.
func (c *call) addTransports(l *shape.Live, query string) {
	if l.State != "live" {
		return
	}
	if c.api.WHEP != nil {
		if path, _ := c.api.WHEP(media.LiveID(l.UUID)); path != "" {
			l.WHEPURL = path + query
		}
	}
	if c.api.MoQ != nil && !c.shared {
		l.MoQ = c.moqEndpoint(media.LiveID(l.UUID), query)
	}
}

// moqEndpoint returns the caller's moq-lite URLs, or nil.
//
// A node that is full refuses new viewers, except users who manage the stream. It recognizes those
// users by their login, but browsers send no login over WebTransport. Their WebTransport URL
// therefore gets resume=1, which marks a viewer who is already watching. A full node admits such
// viewers too.
func (c *call) moqEndpoint(id media.LiveID, query string) *shape.MoQ {
	endpoint := c.api.MoQ(c.Request, id, query)
	if endpoint == nil || endpoint.WebTransportURL == "" || c.User == nil {
		return endpoint
	}
	if c.Video.LiveID() != id || !c.CanManage(&c.Video) {
		return endpoint
	}
	separator := "?"
	if query != "" {
		separator = "&"
	}
	marked := *endpoint
	marked.WebTransportURL += separator + "resume=1"
	return &marked
}

// viewersByTransport counts a stream's viewers by transport. All viewers that the other transports
// do not account for are counted as HLS viewers.
func (c *call) viewersByTransport(l *shape.Live) (d shape.Delivery) {
	id := media.LiveID(l.UUID)
	if c.api.Delivery != nil {
		all := c.api.Delivery(id)
		d.WHEP, d.Mesh, d.SavedBitRate = all.WHEP, all.Mesh, all.SavedBitrate
		d.WebTransport, d.WebSocket = all.WebTransport, all.WebSocket
		d.Icecast, d.RTSP, d.Freezing = all.Icecast, all.RTSP, all.Freezing
	}
	d.HLS = max(0, l.Viewers-d.WHEP-d.Mesh-d.WebTransport-d.WebSocket-d.Icecast-d.RTSP)
	if c.api.WHEP != nil {
		_, d.WHEPUnavailable = c.api.WHEP(id)
	}
	return d
}
