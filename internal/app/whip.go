package app

import (
	"shoal/federation/rest"
	"shoal/ingest/whip"
)

// attachWHIP accepts encoders and browsers over WebRTC.
func attachWHIP(n *site) error {
	if n.webrtc == nil {
		return nil
	}
	server := whip.New(whip.Options{
		Endpoint: n.webrtc, MaxBitRate: n.cfg.Ingest.MaxBitRate,
		Limiter: n.limiter("whip"),
	})
	n.mux.Handle(whip.Path, server)
	n.mux.Handle(whip.Path+"/", server)
	n.advertise("whip", "", rest.Field{Name: "url", Value: "{origin}" + whip.Path}, rest.Field{Name: "token", Value: "{key}"})
	n.serve(onStop("whip", server.Close))
	return nil
}
