// Package playback decides which low-latency outputs a viewer is offered, and builds the state that is
// pushed to players beside the media.
package playback

import (
	"context"
	"net/http"

	"shoal/federation/rest/shape"
	"shoal/internal/admin/netconfig/internet"
	"shoal/internal/catalog"
	"shoal/internal/live"
	"shoal/internal/live/capacity"
	"shoal/internal/media"
	"shoal/internal/network/webrtc"
	"shoal/relay"
	"shoal/relay/moq"
	"shoal/relay/webtransport"
	"shoal/relay/whep"
)

// Endpoints finds the URLs at which a stream can be played now.
type Endpoints struct {
	Catalog  *catalog.Catalog
	Hub      *live.Hub
	Source   *relay.Source
	Capacity *capacity.Limiter
	Internet *internet.Service
	WebRTC   *webrtc.Endpoint

	// Each of these is nil if its output is off.
	WHEP         *whep.Server
	MoQ          *moq.Server
	WebTransport *webtransport.Server
}

// WHEPPath returns the path for playing a stream over WebRTC. If WebRTC playback is
// unavailable, it returns the reason instead.
func (e Endpoints) WHEPPath(id media.LiveID) (path, unavailable string) {
	if e.WHEP == nil || !e.WebRTC.IsOn() {
		return "", "disabled"
	}
	stream, _ := e.Hub.Stream(id) // unlike Source, does not pull the stream from another node
	if reason := e.WHEP.Unavailable(stream); reason != "" {
		return "", string(reason)
	}
	if !e.Capacity.HasSpareCPU() {
		return "", string(whep.Full)
	}
	return whep.Prefix + string(id), ""
}

// PushURLs returns the URLs for push playback (Media over QUIC), or nil if it is off or full.
func (e Endpoints) PushURLs(r *http.Request, id media.LiveID, query string) *shape.MoQ {
	if e.MoQ == nil || e.MoQ.Full() {
		return nil
	}
	urls := &shape.MoQ{URL: moq.Prefix + string(id) + query}
	// A viewer who has come through the router cannot reach the WebTransport port, which is not
	// forwarded.
	if e.WebTransport != nil && e.Capacity.HasSpareCPU() && !e.Internet.IsForwarded(r) {
		urls.WebTransportURL, urls.CertificateHash = e.WebTransport.Origin(r)+urls.URL, e.WebTransport.Hash(r)
	}
	return urls
}

// PushPath returns the path at which a watch page can play a video over Media over QUIC. It returns
// "" unless the video is running on this node and can be watched without a token.
func (e Endpoints) PushPath(ctx context.Context, ref string) string {
	if e.MoQ == nil || e.MoQ.Full() {
		return ""
	}
	v, err := e.Catalog.Video(ctx, ref)
	if err != nil {
		return ""
	}
	// The returned path contains the video's UUID, which is a secret unless the video is public.
	// ref may also be the video's number, which can be guessed, so require that ref is the UUID.
	knowsUUID := ref == v.UUID || ref == catalog.ShortUUID(v.UUID)
	if v.Privacy != catalog.Public && !knowsUUID {
		return ""
	}
	stream, ok := e.Hub.Stream(v.LiveID())
	// The request has no token, so Authorize succeeds only if anyone may watch the stream.
	if !ok || e.Source.Authorize(relay.Request{Stream: v.LiveID()}) != nil {
		return ""
	}
	if info := stream.Info(); info.Ended || info.Init == nil {
		return ""
	}
	return moq.Prefix + v.UUID
}
