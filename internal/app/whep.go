package app

import (
	"shoal/internal/media"
	"shoal/relay/whep"
)

// attachWHEP serves live streams over WebRTC.
func attachWHEP(n *Node) (err error) {
	if n.webrtc == nil || n.cfg.WHEP.MaxConnections == 0 {
		return nil
	}
	n.whep, err = whep.New(whep.Options{
		Config: n.cfg.WHEP, Source: &n.source, Endpoint: n.webrtc, Sandbox: n.sandbox, Log: n.log, Metrics: n.metrics,
	})
	if err != nil {
		return err
	}
	n.mux.Handle(whep.Prefix, n.whep)
	n.serve(onStop("whep", n.whep.Close))
	return nil
}

// whepEndpoint implements rest.Options.WHEP.
func (n *Node) whepEndpoint(id media.LiveID) (path, unavailable string) {
	if n.whep == nil {
		return "", "disabled"
	}
	stream, _ := n.hub.Stream(id) // n.source would keep a stream from another node arriving
	if reason := n.whep.Unavailable(stream); reason != "" {
		return "", string(reason)
	}
	return whep.Prefix + string(id), ""
}
