// Package peer implements a peer of the viewer mesh in Go, using the pion WebRTC library. A swarm
// is a group of peers that share the parts of one live stream. This peer joins the same swarms as
// browsers do, either as a viewer (Run) or as a volunteer's relay (RunRelay).
package peer

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gorilla/websocket"
	"github.com/pion/webrtc/v4"

	"shoal/relay/mesh"
	"shoal/relay/mesh/scheduler"
	"shoal/relay/mesh/wire"
)

const (
	nodeTimeout = 5 * time.Second
	maxUpdate   = 1 << 20 // bytes
	// maxFetching limits the list peer.fetching. It exceeds the number of parts that a node keeps
	// available, so the list covers every request that can still be canceled.
	maxFetching = 32
)

// Options configures a peer.
type Options struct {
	// Playlist is the URL of a rendition's LL-HLS media playlist on a node.
	Playlist string
	// Upload allows sending parts to other peers.
	Upload bool
	// SpareNode is for a node with a slow uplink. The peer skips the parts that are announced before
	// its parents can supply them, and lets the node limit the rate of the parts that it fetches.
	SpareNode bool
	// IsListener is for a stream without video. The peer asks for no playlist, and offers more slots
	// from the start.
	IsListener bool
	// OnPart receives each verified part once, not necessarily in order. The sender's ID is zero if
	// the part came from the node. OnPart must not block or modify data.
	OnPart func(part wire.Part, data []byte, from wire.PeerID)
	// WebRTC, if set, creates the peer connections.
	WebRTC *webrtc.API
	// Dial, if set, opens connections to the node.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Intercept, if set, wraps the scheduler's I/O, to observe it or to inject faults.
	Intercept func(scheduler.Host) scheduler.Host
}

// upstream is a peer's connection to its node.
type upstream interface {
	receive() (message, error)
	send(wire.Request) error
	fetch(context.Context, wire.Part) ([]byte, error)
	// close makes receive fail.
	close()
}

// message is an Update, or a part that the node has sent over the socket.
type message struct {
	wire.Update
	seq  uint32
	data []byte
}

// peer implements scheduler.Host. The goroutine that calls Run owns its state.
type peer struct {
	opts      Options
	node      upstream     // the connection to the server
	relay     RelayOptions // zero unless the peer is a relay
	usedSlots int          // children in the current route; a slot is room for one child in one tree
	scheduler *scheduler.Scheduler
	welcome   wire.Welcome
	links     map[wire.PeerID]*link
	started   time.Time
	fetching  []uint32 // the latest parts that were requested over the socket

	ctx     context.Context
	stop    context.CancelCauseFunc
	tasks   chan func()
	workers sync.WaitGroup
}

// Run takes part in a mesh until ctx ends or the node closes the connection, and returns the cause.
func Run(ctx context.Context, o Options) error {
	playlist, err := url.Parse(o.Playlist)
	if err != nil {
		return fmt.Errorf("parse playlist URL: %w", err)
	}
	dialer := websocket.Dialer{NetDialContext: o.Dial, Subprotocols: []string{wire.Subprotocol}}
	address := socketURL(playlist)
	if o.IsListener {
		address += "?" + wire.NoPlaylist
	}
	socket, _, err := dialer.DialContext(ctx, address, nil)
	if err != nil {
		return fmt.Errorf("join mesh: %w", err)
	}
	socket.SetReadLimit(maxUpdate + wire.MaxPartSize)
	client := &http.Client{Transport: &http.Transport{DialContext: o.Dial}, Timeout: nodeTimeout}
	defer client.CloseIdleConnections()
	return run(ctx, webNode{socket: socket, http: client, playlist: playlist}, o, RelayOptions{})
}

func run(ctx context.Context, node upstream, o Options, relay RelayOptions) error {
	o.WebRTC = cmp.Or(o.WebRTC, webrtc.NewAPI())
	p := &peer{opts: o, node: node, relay: relay, links: map[wire.PeerID]*link{}, started: time.Now(), tasks: make(chan func())}
	p.ctx, p.stop = context.WithCancelCause(ctx)
	var host scheduler.Host = p
	if o.Intercept != nil {
		host = o.Intercept(p)
	}
	p.scheduler = scheduler.New(host)
	p.scheduler.AllowUpload(o.Upload)
	if o.SpareNode {
		p.scheduler.AwaitParents(p.now())
	}
	if o.IsListener {
		p.scheduler.ExpectAudio()
	}
	p.workers.Go(p.read)
	p.loop()

	node.close()
	for id := range p.links {
		host.Disconnect(id)
	}
	p.workers.Wait()
	return context.Cause(p.ctx)
}

// socketURL derives the URL of a rendition's mesh WebSocket from the URL of its playlist.
func socketURL(playlist *url.URL) string {
	dir, file := path.Split(playlist.Path)
	scheme := strings.Replace(playlist.Scheme, "http", "ws", 1)
	return scheme + "://" + playlist.Host + mesh.Prefix + path.Base(dir) + "/" + strings.TrimSuffix(file, ".m3u8")
}

func (p *peer) loop() {
	tick := time.Tick(scheduler.TickInterval)
	for {
		select {
		case task := <-p.tasks:
			task()
		case <-tick:
			if p.relay.Slots != nil {
				// Offer no more slots than the node accepts. That is at least wire.MaxRelaySlots, and the
				// node's welcome message may raise it.
				p.scheduler.LimitSlots(min(p.relay.Slots(), max(p.welcome.MaxSlots, wire.MaxRelaySlots)))
			}
			p.scheduler.Tick(p.now())
		case <-p.ctx.Done():
			return
		}
	}
}

func (p *peer) now() time.Duration { return time.Since(p.started) }

// do runs a task on the peer's goroutine. It must be called from another goroutine.
func (p *peer) do(task func()) {
	select {
	case p.tasks <- task:
	case <-p.ctx.Done():
	}
}

func (p *peer) read() {
	for {
		m, err := p.node.receive()
		if err != nil {
			p.stop(fmt.Errorf("read from node: %w", err))
			return
		}
		if m.data != nil {
			p.do(func() { p.scheduler.Fetched(p.now(), m.seq, m.data) })
		} else {
			p.do(func() { p.update(m.Update) })
		}
	}
}

func (p *peer) update(u wire.Update) {
	if u.Welcome != nil {
		p.welcome = *u.Welcome
	}
	if u.Route != nil {
		p.scheduler.SetRoute(p.now(), *u.Route)
		p.usedSlots = 0
		for _, position := range u.Route {
			p.usedSlots += len(position.Children)
		}
	}
	for _, part := range u.Parts {
		p.scheduler.Announce(p.now(), part)
	}
	if u.Signal != nil && p.links[u.Signal.Peer] != nil {
		select {
		case p.links[u.Signal.Peer].remoteSDP <- u.Signal.SDP:
		default: // a description is already waiting, and a link uses only one
		}
	}
}

// Request implements scheduler.Host.
func (p *peer) Request(r wire.Request) {
	// A relay reports no more slots (places for children) than its Admit callback allows.
	if r.Report != nil && p.relay.Admit != nil {
		r.Report.Slots = min(r.Report.Slots, p.relay.Admit(p.usedSlots))
	}
	if err := p.node.send(r); err != nil {
		p.stop(fmt.Errorf("write to node: %w", err))
	}
}

// Deliver implements scheduler.Host. If the part came from a peer after it was also requested from
// the node, Deliver cancels that request.
func (p *peer) Deliver(part wire.Part, data []byte, from wire.PeerID) {
	isFromPeer := from != 0 // 0 stands for the node
	if isFromPeer && slices.Contains(p.fetching, part.Seq) {
		p.Request(wire.Request{Fetch: &wire.Fetch{Seq: part.Seq, Cancel: true}})
	}
	p.opts.OnPart(part, data, from)
}

// Fetch implements scheduler.Host. With SpareNode, it requests the part over the socket if the node
// supports that, so that the node can limit the rate. Otherwise it downloads the part in the
// background. A failure is ignored, because the part can still arrive from a peer.
func (p *peer) Fetch(part wire.Part) {
	if p.opts.SpareNode && p.welcome.Fetch {
		p.fetching = append(p.fetching[max(0, len(p.fetching)-maxFetching):], part.Seq)
		p.Request(wire.Request{Fetch: &wire.Fetch{Seq: part.Seq}})
		return
	}
	p.workers.Go(func() {
		if data, err := p.node.fetch(p.ctx, part); err == nil {
			p.do(func() { p.scheduler.Fetched(p.now(), part.Seq, data) })
		}
	})
}

// webNode is a viewer's connection to the node, over WebSocket and HTTP.
type webNode struct {
	socket   *websocket.Conn
	http     *http.Client
	playlist *url.URL
}

func (n webNode) receive() (m message, err error) {
	const headerSize = 5 // a zero and the sequence number
	kind, data, err := n.socket.ReadMessage()
	if err != nil {
		return m, err
	}
	if kind == websocket.BinaryMessage && len(data) > headerSize {
		return message{seq: binary.BigEndian.Uint32(data[1:]), data: data[headerSize:]}, nil
	}
	err = json.Unmarshal(data, &m.Update)
	return m, err
}

func (n webNode) close() { _ = n.socket.Close() }

func (n webNode) send(r wire.Request) error {
	_ = n.socket.SetWriteDeadline(time.Now().Add(nodeTimeout))
	return n.socket.WriteJSON(r)
}

func (n webNode) fetch(ctx context.Context, part wire.Part) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, n.playlist.JoinPath("..", part.Name).String(), nil)
	if err != nil {
		return nil, err
	}
	res, err := n.http.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	return io.ReadAll(io.LimitReader(res.Body, wire.MaxPartSize))
}
