package audience

import (
	"time"

	"shoal/internal/network/nodes"
)

// Transport is how a viewer receives a stream.
type Transport uint8

// The transports. Mesh is peer-to-peer delivery between viewers.
const (
	HLS Transport = iota
	WHEP
	Mesh
	WebTransport
	WebSocket
	Icecast
	RTSP
)

// ParseTransport returns the Transport with the given name, or HLS if the name is unknown.
func ParseTransport(name string) Transport {
	switch name {
	case "whep":
		return WHEP
	case "mesh":
		return Mesh
	case "webtransport":
		return WebTransport
	case "websocket":
		return WebSocket
	case "icecast":
		return Icecast
	case "rtsp":
		return RTSP
	}
	return HLS
}

// Delivery returns a video's viewer counts by transport.
// HLS viewers are not listed. The result also counts the viewers whose playback is freezing.
func (a *Audience) Delivery(video string, at time.Time) nodes.Delivery {
	count := func(t Transport) int { return a.CountUsing(video, t, at) }
	return nodes.Delivery{
		WHEP: count(WHEP), Mesh: count(Mesh), WebTransport: count(WebTransport), WebSocket: count(WebSocket),
		Icecast: count(Icecast), RTSP: count(RTSP), Freezing: a.countFreezing(video, at),
	}
}

func (a *Audience) countFreezing(video string, at time.Time) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.advance(at)
	return a.viewers.freezing[video]
}

// CountUsing returns the number of a video's viewers who use a transport.
func (a *Audience) CountUsing(video string, t Transport, at time.Time) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.advance(at)
	return a.viewers.perTransport[videoTransport{video, t}]
}

type videoTransport struct {
	video     string
	transport Transport
}

// countPlayback adds a viewer to the counts by transport, location, role and freezing if delta is
// 1, and removes the viewer from them if delta is -1.
func (l *viewerList) countPlayback(v *viewer, delta int) {
	key := videoTransport{v.video, v.transport}
	if l.perTransport[key] += delta; l.perTransport[key] == 0 {
		delete(l.perTransport, key)
	}
	if v.local {
		l.local += delta
	}
	if v.crew {
		l.crew += delta
	}
	if v.freezing {
		l.freezing[v.video] += delta
		if l.freezing[v.video] == 0 {
			delete(l.freezing, v.video)
		}
	}
}

// setPlayback updates a viewer's transport, location and freezing from a heartbeat, together with
// the counts.
func (l *viewerList) setPlayback(v *viewer, h Heartbeat) {
	isLocal := h.From.isLocal() && !v.crew
	if v.transport != h.Transport || v.freezing != h.Freezing || v.local != isLocal {
		l.countPlayback(v, -1)
		v.transport, v.freezing, v.local = h.Transport, h.Freezing, isLocal
		l.countPlayback(v, 1)
	}
}
