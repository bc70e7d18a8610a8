package link

import (
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"time"

	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/relay/fanout"
	"shoal/relay/mesh/wire"
)

// Messages are lines of JSON. They may gain fields, which older releases ignore.

// Limits of the protocol.
const (
	ReportInterval = 2 * time.Second

	MaxReportSize    = 8 << 10   // bytes
	MaxDirectiveSize = 512 << 10 // bytes
	MaxNodes         = 64        // entries in Directive.Nodes
	MaxStreams       = 256       // entries in Directive.Streams
	MaxSwarms        = 8         // swarms that a relay may be in at once
	MaxPlaces        = 32        // entries in Report.Places
	MaxFailed        = 32        // entries in Report.Failed
	MaxChildren      = 8         // children per relay and stream; each level of a tree adds latency

	MinUploadLimit int64 = 1e6 // bit/s
	MaxUploadLimit int64 = 1e10
)

// Report is a relay's status. It is the first message on the control stream, and is repeated every
// ReportInterval. Nodes cannot verify it.
type Report struct {
	Version     string `json:"version"`
	UploadLimit int64  `json:"uploadLimit"` // bit/s
	// Dialed is the address at which the relay reached the node.
	Dialed string `json:"dialed"`
	// Primary is true in the reports to the relay's primary node. That is the first node to which
	// the relay connected, and the relay obeys only that node's Directive.
	Primary bool `json:"primary,omitempty"`
	// Places lists the streams that the relay receives, each with the number of children that it
	// can feed.
	Places []Place `json:"places,omitempty"`
	// Failed lists the IDs of parent relays that have recently failed to supply the sender.
	Failed []string `json:"failed,omitempty"`
	Usage
	Reachability
}

// The results of testing a relay's port.
const (
	PortOpen    = "open"    // an unsolicited packet from the Internet has arrived
	PortClosed  = "closed"  // only replies arrive
	PortAbsent  = "absent"  // the relay has no public IPv6 address
	PortUnknown = "unknown" // no node could run the test
)

// Reachability tells whether viewers on the Internet can reach a relay's UDP port.
type Reachability struct {
	Port int    `json:"port"` // 0 if each viewer gets a port of its own
	IPv4 string `json:"ipv4"`
	IPv6 string `json:"ipv6"`
	// RandomPort means that no port is configured, or that the configured port is taken.
	RandomPort bool `json:"randomPort,omitempty"`
}

// Place is a placement request: it asks the node to include the relay in a stream's tree of relays.
type Place struct {
	Stream media.LiveID `json:"stream"`
	Slots  int          `json:"slots"` // how many relays the sender can feed
}

// Usage counts a relay's viewers and traffic. The byte counts are totals since the relay started.
type Usage struct {
	Swarms        int   `json:"swarms"`        // swarms that the relay is in
	RemoteViewers int   `json:"remoteViewers"` // served through the viewer mesh
	LocalViewers  int   `json:"localViewers"`  // watching at the relay's own address
	RemoteBytes   int64 `json:"remoteBytes"`   // sent to mesh viewers and child relays
	LocalBytes    int64 `json:"localBytes"`    // sent by the relay's HTTP server
	// CPULimited means that the relay's CPU is too busy for more viewers.
	CPULimited bool `json:"cpuLimited,omitempty"`
}

// Directive holds a node's instructions for a relay. It is sent on the control stream whenever it
// changes.
type Directive struct {
	Node    string   `json:"node"`  // ID of the sender
	Nodes   []Peer   `json:"nodes"` // all nodes that carry media
	Streams []Stream `json:"streams"`
	// Lossy asks the relay to request media over TCP, because packet loss limits QUIC.
	Lossy bool `json:"lossy,omitempty"`
	// STUN is the URI of the sender's STUN server, if that can test the relay's port.
	STUN string `json:"stun,omitempty"`
}

// Peer is a machine that a relay can connect to.
type Peer struct {
	ID        string   `json:"id"`
	Addresses []string `json:"addresses"`
}

// Stream is a public or unlisted stream that a relay may request.
type Stream struct {
	ID       media.LiveID `json:"id"`
	Title    string       `json:"title"`
	State    string       `json:"state"` // live, interrupted or ended
	Unlisted bool         `json:"unlisted,omitempty"`
	// First is the lowest media sequence number that may be served.
	First uint64 `json:"first,omitempty"`
	// FirstKept is the first segment after the last talk that must not be recorded. No filler may
	// repeat a frame of an earlier one.
	FirstKept uint64 `json:"firstKept,omitempty"`
	// Captions lists the languages of the live captions. If it is empty, they must not be requested.
	Captions []string `json:"captions,omitempty"`
	// EmbeddedLanguage is the language of the CEA-608 captions, or "" if the video has none.
	EmbeddedLanguage string `json:"embeddedLanguage,omitempty"`
	// Held means that the sender has the stream in memory.
	Held bool `json:"held,omitempty"`
	// Parent, if set, is the relay that supplies the stream's chunks. Digests still come from a
	// node.
	Parent *Peer `json:"parent,omitempty"`
	// Depth is the number of hops from the node to this relay.
	Depth int `json:"depth,omitempty"`
	// Children are the relays that may receive the stream's chunks from this relay.
	Children []Peer `json:"children,omitempty"`
}

// Join asks a relay to join a swarm of viewers. It is the first line on a QUIC stream that a node
// opens. The rest of that stream carries mesh messages (see relay/mesh/wire).
type Join struct {
	Stream    media.LiveID      `json:"stream"`
	Rendition media.RenditionID `json:"rendition"`
}

var wordPattern = regexp.MustCompile(`^[!-~]{1,64}$`)

// ParseReport decodes and validates a Report. Its error messages never quote the untrusted input.
func ParseReport(line []byte) (Report, error) {
	var r Report
	switch {
	case json.Unmarshal(line, &r) != nil:
		return Report{}, errors.New("report is not valid JSON")
	case !wordPattern.MatchString(r.Version):
		return Report{}, errors.New("report has an invalid version")
	case !IsAddress(r.Dialed):
		return Report{}, errors.New("report has an invalid address")
	case r.UploadLimit < MinUploadLimit, r.UploadLimit > MaxUploadLimit, !r.Usage.valid(), r.Port < 0, r.Port > 65535:
		return Report{}, errors.New("report is out of range")
	}
	invalidPlace := func(p Place) bool { return !isStreamID(p.Stream) || p.Slots < 0 || p.Slots > MaxChildren }
	if len(r.Places) > MaxPlaces || slices.ContainsFunc(r.Places, invalidPlace) {
		return Report{}, errors.New("report has an invalid stream")
	}
	for _, state := range []*string{&r.IPv4, &r.IPv6} {
		if *state != PortOpen && *state != PortClosed && *state != PortAbsent {
			*state = PortUnknown // the relay runs another release
		}
	}
	slices.Sort(r.Failed)
	r.Failed = slices.Compact(r.Failed) // a relay's complaint about a parent must count only once
	if len(r.Failed) > MaxFailed {
		return Report{}, errors.New("report has too many failed relays")
	}
	return r, nil
}

// valid reports whether no count is negative or implausibly large.
func (u Usage) valid() bool {
	hasValidSwarms := u.Swarms >= 0 && u.Swarms <= MaxSwarms
	hasValidViewers := min(u.RemoteViewers, u.LocalViewers) >= 0 && max(u.RemoteViewers, u.LocalViewers) <= 1e6
	hasValidBytes := min(u.RemoteBytes, u.LocalBytes) >= 0 && max(u.RemoteBytes, u.LocalBytes) < 1<<60
	return hasValidSwarms && hasValidViewers && hasValidBytes
}

// ParseDirective decodes and validates a Directive.
func ParseDirective(line []byte) (Directive, error) {
	var d Directive
	switch {
	case json.Unmarshal(line, &d) != nil:
		return Directive{}, errors.New("directive is not valid JSON")
	case !wordPattern.MatchString(d.Node) || len(d.Nodes) > MaxNodes || slices.ContainsFunc(d.Nodes, invalidPeer):
		return Directive{}, errors.New("directive has an invalid node")
	case len(d.Streams) > MaxStreams || slices.ContainsFunc(d.Streams, invalidStream):
		return Directive{}, errors.New("directive has an invalid stream")
	}
	return d, nil
}

func invalidPeer(p Peer) bool { return !wordPattern.MatchString(p.ID) || !validAddresses(p.Addresses) }

func invalidStream(s Stream) bool {
	if !isStreamID(s.ID) || s.Depth < 0 || s.Depth > fanout.MaxDepth {
		return true
	}
	if s.Parent != nil && invalidPeer(*s.Parent) {
		return true
	}
	return slices.ContainsFunc(s.Children, invalidPeer)
}

// ParseJoin decodes and validates a Join.
func ParseJoin(line []byte) (Join, error) {
	var j Join
	if json.Unmarshal(line, &j) != nil || !isStreamID(j.Stream) || !m3u8.IsRendition(string(j.Rendition)) {
		return Join{}, errors.New("invalid request to join a swarm")
	}
	return j, nil
}

func isStreamID(id media.LiveID) bool {
	parsed, err := media.ParseLiveID(string(id))
	return err == nil && parsed == id
}

// ChildSlots returns how many child relays an upload budget can feed at a stream's bit rate. Both
// arguments are in bit/s, and the bit rate must be positive.
func ChildSlots(budget, bitRate int64) int { return int(min(budget/bitRate, MaxChildren)) }

// overhead is the factor by which WebRTC and retransmissions increase a stream's bit rate.
const overhead = 1.15

// Slots returns how many mesh slots an upload budget can serve at a stream's bit rate. Both
// arguments are in bit/s. A slot is one viewer in one of the mesh's trees, and each tree carries
// 1/wire.Trees of the stream.
func Slots(budget int64, bitRate int) int {
	if bitRate <= 0 {
		return 0
	}
	return int(min(float64(budget)*wire.Trees/(float64(bitRate)*overhead), wire.MaxSwarmSlots))
}
