// Package wire defines the messages of the viewer mesh: JSON between a peer and its node, and
// binary frames between peers. docs/design/mesh.md describes the protocol.
package wire

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"slices"
	"strings"
)

// Protocol constants.
const (
	Subprotocol = "shoal-mesh-1" // subprotocol of the WebSocket
	Trees       = 3              // a part travels down tree Seq % Trees
	MaxDepth    = 6              // hops between a root and its furthest descendant
	MaxSlots    = 4 * Trees      // a slot is one child in one tree
	MaxPartSize = 2 << 20        // bytes; larger parts are not shared
	MaxRequest  = 8 << 10        // bytes
)

// MaxRelaySlots replaces MaxSlots for a relay, which is a volunteer's server with a fast uplink.
// Every node accepts this many. A node may allow more with Welcome.MaxSlots.
const MaxRelaySlots = 64 * Trees

// MaxSwarmSlots lets one relay serve all the peers that a node accepts.
const MaxSwarmSlots = 5000 * Trees

// NoPlaylist is a query parameter of the WebSocket's URL, for a peer that plays parts in the order of
// their announcement. The node then sends an Init in place of the playlist.
const NoPlaylist = "noplaylist"

// PeerID identifies a peer within its swarm. Zero stands for the node.
type PeerID uint32

// Update is a message from the node. Any combination of fields may be set.
type Update struct {
	Welcome  *Welcome `json:"welcome,omitempty"`
	Parts    []Part   `json:"parts,omitempty"`
	Playlist Patch    `json:"playlist,omitempty"`
	Route    *Route   `json:"route,omitempty"`
	Signal   *Signal  `json:"signal,omitempty"`
}

// Welcome is part of the first Update.
type Welcome struct {
	ID    PeerID `json:"id"`
	STUN  string `json:"stun,omitempty"`  // URI of the node's STUN server (RFC 7064)
	Push  bool   `json:"push,omitempty"`  // the node accepts Push requests from this peer
	Fetch bool   `json:"fetch,omitempty"` // the node accepts Fetch requests from this peer
	// MaxSlots, if set, is the most slots that a relay may report.
	MaxSlots int `json:"maxSlots,omitempty"`
	// Init applies to the next parts. See NoPlaylist.
	Init *Init `json:"init,omitempty"`
}

// Init describes how to play parts.
type Init struct {
	Codecs     string `json:"codecs"`     // RFC 6381
	Data       []byte `json:"data"`       // the init segment
	PartTarget int64  `json:"partTarget"` // in ms
}

// Part announces an LL-HLS part.
type Part struct {
	Seq  uint32 `json:"seq"`  // consecutive within a swarm
	Name string `json:"name"` // URI in the playlist
	Hash string `json:"hash"`
	Init *Init  `json:"init,omitempty"` // set if it changes with this part; see NoPlaylist
}

// Hash returns the first 144 bits of the SHA-256 of the concatenated pieces, in base64.
func Hash(chunks ...[]byte) string {
	h := sha256.New()
	for _, p := range chunks {
		h.Write(p)
	}
	return base64.StdEncoding.EncodeToString(h.Sum(nil)[:18])
}

// Route is a peer's position in each tree.
type Route [Trees]Position

// Position is a place in one tree. A root has no parent and fetches from the node.
type Position struct {
	Parent   PeerID   `json:"parent,omitempty"`
	Depth    int      `json:"depth,omitempty"`
	Children []PeerID `json:"children,omitempty"`
}

// Neighbors returns all parents and children, in ascending order.
func (r *Route) Neighbors() []PeerID {
	var all []PeerID
	for _, p := range r {
		if p.Parent != 0 {
			all = append(all, p.Parent)
		}
		all = append(all, p.Children...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Signal carries a session description with all its ICE candidates. The peer with the higher ID
// sends the offer. Peer is the recipient in a Request and the sender in an Update.
type Signal struct {
	Peer PeerID `json:"peer"`
	SDP  string `json:"sdp"`
}

// Request is a message to the node. Exactly one field is set.
type Request struct {
	Report *Report `json:"report,omitempty"`
	Drop   *Drop   `json:"drop,omitempty"`
	Signal *Signal `json:"signal,omitempty"`
	Push   *Push   `json:"push,omitempty"`
	Fetch  *Fetch  `json:"fetch,omitempty"`
}

// Fetch asks the node to send an announced part over the WebSocket. If its uplink is full, the node
// serves more important requests first, and may never answer.
type Fetch struct {
	Seq uint32 `json:"seq"`
	// Cancel withdraws the request, because the part has arrived from a peer.
	Cancel bool `json:"cancel,omitempty"`
}

// Push asks the node to send the parts of some trees over the WebSocket, up to sequence number
// Until. It replaces the previous Push.
type Push struct {
	Trees [Trees]bool `json:"trees"`
	Until uint32      `json:"until"` // exclusive
}

// Report is a peer's periodic status.
type Report struct {
	Slots    int `json:"slots"`    // how many slots the peer's upload can serve
	Received int `json:"received"` // verified bytes from peers since the last report
}

// Drop reports that a peer has closed a link.
type Drop struct {
	Peer   PeerID `json:"peer"`
	Reason Reason `json:"reason"`
}

// Reason explains a Drop.
type Reason string

// The reasons for closing a link.
const (
	Unreachable Reason = "unreachable"
	Stalled     Reason = "stalled"
	Corrupt     Reason = "corrupt"
	Malformed   Reason = "malformed"
	Flood       Reason = "flood"
)

// Reasons lists every Reason.
var Reasons = []Reason{Unreachable, Stalled, Corrupt, Malformed, Flood}

// ParseRequest decodes and validates a Request. Its errors fit in a WebSocket close frame.
func ParseRequest(data []byte) (Request, error) { return parseRequest(data, MaxSlots) }

// ParseRelayRequest is like ParseRequest for a relay's messages.
func ParseRelayRequest(data []byte) (Request, error) { return parseRequest(data, MaxSwarmSlots) }

func parseRequest(data []byte, maxSlots int) (Request, error) {
	var r Request
	if len(data) > MaxRequest {
		return Request{}, errors.New("message is too large")
	}
	if json.Unmarshal(data, &r) != nil {
		return Request{}, errors.New("message is not a valid JSON request")
	}
	// A case such as Request{Report: r.Report} matches if that field is the only one that is set.
	switch r {
	case Request{}:
		return Request{}, errors.New("message has no report, drop or signal")
	case Request{Report: r.Report}:
		if r.Report.Slots < 0 || r.Report.Slots > maxSlots || r.Report.Received < 0 {
			return Request{}, errors.New("report is out of range")
		}
	case Request{Push: r.Push}, Request{Fetch: r.Fetch}:
	case Request{Drop: r.Drop}:
		if !slices.Contains(Reasons, r.Drop.Reason) {
			return Request{}, errors.New("unknown drop reason")
		}
	case Request{Signal: r.Signal}:
		if !describesOnlyDataChannel(r.Signal.SDP) {
			return Request{}, errors.New("SDP must describe a data channel and no media")
		}
	default:
		return Request{}, errors.New("message has more than one request")
	}
	return r, nil
}

// describesOnlyDataChannel reports whether an SDP text has one media section, for a data channel.
func describesOnlyDataChannel(sdp string) bool {
	return strings.HasPrefix(sdp, "v=0") && strings.Count(sdp, "\nm=") == 1 && strings.Contains(sdp, "\nm=application ")
}
