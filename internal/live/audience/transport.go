package audience

import (
	"crypto/rand"
	"net/netip"
	"sync"
	"time"

	"shoal/internal/network/nodes"
)

// Transport is how a viewer receives a stream.
type Transport uint8

// The transports.
const (
	HLS Transport = iota
	WHEP
	Mesh
	WebTransport
	WebSocket
	Icecast
	RTSP
)

// ParseTransport returns HLS for an unknown name.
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
func (a *Audience) Delivery(video string, at time.Time) nodes.Delivery {
	count := func(t Transport) int { return a.CountUsing(video, t, at) }
	return nodes.Delivery{
		WHEP: count(WHEP), Mesh: count(Mesh), WebTransport: count(WebTransport), WebSocket: count(WebSocket),
		Icecast: count(Icecast), RTSP: count(RTSP),
	}
}

// CountUsing returns the number of a video's viewers who use a transport.
func (a *Audience) CountUsing(video string, t Transport, at time.Time) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.advance(at)
	return a.viewers.perTransport[videoTransport{video, t}]
}

// Join counts a viewer whose player sends no heartbeats, until release is called.
func (a *Audience) Join(video string, t Transport, from netip.Addr) (release func()) {
	heartbeat, joined := Sign{Video: video, Session: rand.Text(), From: a.Address(from), Transport: t}, time.Now()
	a.Watch(heartbeat, joined)
	stop := make(chan struct{})
	var beats sync.WaitGroup
	beats.Go(func() {
		for {
			select {
			case now := <-time.After(HeartbeatInterval):
				heartbeat.Position = now.Sub(joined)
				a.Watch(heartbeat, now)
			case <-stop:
				return
			}
		}
	})
	return func() {
		close(stop)
		beats.Wait()
		a.mu.Lock()
		defer a.mu.Unlock()
		if v := a.viewers.find(a.key(heartbeat)); v != nil {
			a.viewers.remove(v)
		}
	}
}

type videoTransport struct {
	video     string
	transport Transport
}

func (s *viewerList) countTransport(v *viewer, delta int) {
	key := videoTransport{v.video, v.transport}
	if s.perTransport[key] += delta; s.perTransport[key] == 0 {
		delete(s.perTransport, key)
	}
}

func (s *viewerList) setTransport(v *viewer, t Transport) {
	if v.transport != t {
		s.countTransport(v, -1)
		v.transport = t
		s.countTransport(v, 1)
	}
}
