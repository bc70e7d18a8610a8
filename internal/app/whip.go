package app

import (
	"slices"

	"shoal/federation/rest"
	"shoal/ingest/whip"
)

// attachWHIP accepts encoders and browsers over WebRTC.
func attachWHIP(n *site) error {
	server := whip.New(whip.Options{
		Endpoint: n.webrtc, MaxBitRate: n.cfg.Ingest.MaxBitRate,
		Limiter: n.limiter("whip"),
	})
	n.mux.Handle(whip.Path, n.webrtc.WhileOn(server))
	n.mux.Handle(whip.Path+"/", n.webrtc.WhileOn(server))
	n.advertise("whip", "", rest.Field{Name: "url", Value: "{origin}" + whip.Path}, rest.Field{Name: "token", Value: "{key}"})
	n.serve(onStop("whip", server.Close))
	return nil
}

// openEndpoints returns the advertised connection details, without those of WHIP while WebRTC is off.
func (n *sockets) openEndpoints() []rest.Endpoint {
	if n.webrtc.IsOn() {
		return n.endpoints
	}
	return slices.DeleteFunc(slices.Clone(n.endpoints), func(e rest.Endpoint) bool { return e.Protocol == "whip" })
}
