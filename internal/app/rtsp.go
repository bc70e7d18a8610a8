package app

import (
	"context"
	"net/netip"

	"github.com/bluenviron/gortsplib/v4"
	"github.com/bluenviron/gortsplib/v4/pkg/base"

	"shoal/federation/rest"
	"shoal/ingest/rtsp"
	"shoal/internal/media"
	"shoal/internal/network/listen"
	"shoal/relay"
	"shoal/relay/lookup"
	rtspout "shoal/relay/rtsp"
)

// listenRTSP is the protocol function for RTSP ingest and playback. It opens the RTSP port and the
// two adjacent UDP ports for RTP and RTCP.
func listenRTSP(ctx context.Context, n *core) (attachFunc, error) {
	if n.cfg.RTSP == "" {
		return nil, nil
	}
	listener, err := n.listenTCP(ctx, "rtsp", n.cfg.RTSP, 2*n.cfg.Ingest.MaxConnections+n.cfg.RTSPPlayback.MaxConnections)
	if err != nil {
		return nil, err
	}
	rtp, rtcp, err := listen.ListenRTP(n.cfg.RTSP)
	if err != nil {
		return nil, listenError{"rtsp", err}
	}
	n.onClose(func() { _, _ = rtp.Close(), rtcp.Close() })
	return func(n *site) error {
		output := rtspout.New(n.cfg.RTSPPlayback, &n.source, lookup.Passwords{Library: n.library, Auth: n.auth}.Unlock, n.metrics)
		server := rtsp.New(rtsp.Options{
			Listener: listener, RTP: rtp, RTCP: rtcp, Converter: n.converter,
			Limiter: n.limiter("rtsp"),
			Play: func(
				ctx context.Context,
				s *gortsplib.Server,
				r *base.Request,
				stream, query string,
				from netip.Addr,
			) (rtsp.Playback, *base.Response) {
				return output.Open(ctx, s, r, relay.Request{Stream: media.LiveID(stream), Query: query, From: from})
			},
		})
		n.serve(actor{"rtsp", server.Serve, func(context.Context) error { server.Stop(); return nil }})
		fields := []rest.Field{{Name: "url", Value: "rtsp://{addr}/live/{key}"}}
		if n.cfg.RTSPPlayback.MaxConnections > 0 {
			fields = append(fields, rest.Field{Name: "play", Value: "rtsp://{addr}/play/{uuid}"})
		}
		n.advertise("rtsp", "rtsp", fields...)
		return nil
	}, nil
}
