package nodes

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"time"
)

// Values in a Connectivity are rounded, because every change may move streams to other nodes.
const (
	rttStep    = 5 * time.Millisecond
	ingestStep = 500_000 // bit/s

	keyLength    = 8 // length of the ID prefix that identifies a neighbor
	maxNeighbors = 64
	maxRTTSteps  = 2000
	maxBitRate   = 1 << 40
)

// Connectivity is what a node reports about its links, so that all nodes compute the same trees for
// relaying streams.
type Connectivity struct {
	Uplink    int64 // budget in bit/s; 0 if there is none
	Ingest    int64 // sum of the peak bit rates of the streams that it ingests
	Neighbors []Neighbor
}

// Neighbor is a working link to another media node.
type Neighbor struct {
	Key string        // a prefix of the node's ID
	RTT time.Duration // the shortest round-trip time seen, which excludes queueing delay
	// BehindNAT reports that the node is on a private network, and the reporting node is outside
	// it.
	BehindNAT bool
}

// Neighbor returns the link to a node, if there is one. c may be nil.
func (c *Connectivity) Neighbor(id string) (Neighbor, bool) {
	if c != nil {
		for _, n := range c.Neighbors {
			if len(id) >= keyLength && n.Key == id[:keyLength] {
				return n, true
			}
		}
	}
	return Neighbor{}, false
}

// Vertex is a media node in the graph of links.
type Vertex struct {
	ID, Site string
	Draining bool
	// Connectivity is nil unless the node is reachable from this node and has reported its status.
	*Connectivity
}

// Topology returns the media nodes, sorted by ID. It does no I/O. It returns false while a
// reachable node runs a release that does not report its links.
func (b *Board) Topology() (all []Vertex, ok bool) {
	for _, m := range b.withSelf(*b.members.Load()) {
		if m.Role == Witness {
			continue
		}
		v := Vertex{ID: m.ID, Site: m.Site, Draining: m.Draining}
		if s, ok := b.statusOf(m.ID); ok && b.alive(m.ID) {
			v.Connectivity = s.Connectivity
			if v.Connectivity == nil {
				return nil, false
			}
		}
		all = append(all, v)
	}
	return all, true
}

// sampleConnectivity measures this node's bandwidth and links. It returns nil on a standalone node.
func (b *Board) sampleConnectivity() *Connectivity {
	if b.o.Links == nil {
		return nil
	}
	c := &Connectivity{}
	if b.o.Bandwidth != nil {
		c.Uplink, c.Ingest = b.o.Bandwidth()
		c.Ingest = (c.Ingest + ingestStep - 1) / ingestStep * ingestStep // round up
	}
	members := map[string]Member{}
	for _, m := range *b.members.Load() {
		members[m.ID] = m
	}
	for _, l := range b.o.Links() {
		if m := members[l.ID]; l.Alive && m.Role == Media && len(m.ID) >= keyLength {
			c.Neighbors = append(c.Neighbors, Neighbor{
				Key: m.ID[:keyLength], RTT: min(l.MinRTT.Round(rttStep), maxRTTSteps*rttStep),
				BehindNAT: behindNAT(m.Addresses, l.Address, members[b.o.Self].Addresses),
			})
		}
	}
	return c
}

// behindNAT reports whether a peer is on a private network and this node is outside that network.
// The arguments are the peer's announced addresses, the source address of its packets, and this
// node's addresses. It returns false if the peer announces a host name or a public IPv4 address.
func behindNAT(announced []string, sourceAddr string, ownAddrs []string) bool {
	remote, err := netip.ParseAddrPort(sourceAddr)
	if err != nil {
		return false
	}
	source := remote.Addr().Unmap().WithZone("")
	// The peer's address is translated if its packets come from an address that it has not
	// announced.
	hasPrivateIPv4, translated := false, true
	for _, text := range announced {
		a, err := netip.ParseAddrPort(text)
		if err != nil {
			return false
		}
		addr := a.Addr().Unmap()
		if addr.Is4() && scopeOf(addr) != localScope {
			return false
		}
		hasPrivateIPv4 = hasPrivateIPv4 || addr.Is4() // a public IPv4 address has returned above
		translated = translated && addr != source
	}
	if source.Is4() {
		// Packets from a loopback address come from this machine, so they have passed no router.
		return hasPrivateIPv4 && translated && !source.IsLoopback()
	}
	// IPv6 addresses are not translated. A peer with private IPv4 addresses is still behind its
	// router's firewall, unless this node shares its IPv6 subnet.
	subnet := netip.PrefixFrom(source, 64)
	return hasPrivateIPv4 && scopeOf(source) == publicScope && !slices.ContainsFunc(ownAddrs, func(text string) bool {
		a, _ := netip.ParseAddrPort(text)
		return subnet.Contains(a.Addr())
	})
}

// connectivity writes c, unless it is nil or does not fit in the available bytes.
func (e *encoder) connectivity(c *Connectivity, availableBytes int) {
	if c == nil {
		return
	}
	e.field = binary.AppendUvarint(e.field[:0], clamp(float64(c.Uplink), maxBitRate))
	e.field = binary.AppendUvarint(e.field, clamp(float64(c.Ingest), maxBitRate))
	neighbors := c.Neighbors[:min(len(c.Neighbors), maxNeighbors)]
	e.field = binary.AppendUvarint(e.field, uint64(len(neighbors)))
	for _, n := range neighbors {
		// The lowest bit is BehindNAT, and the others are the round-trip time in units of rttStep.
		value := clamp(float64(n.RTT/rttStep), maxRTTSteps) << 1
		if n.BehindNAT {
			value |= 1
		}
		e.field = binary.AppendUvarint(append(e.field, n.Key...), value)
	}
	const header = 3 // bytes for the field's number and length
	if header+len(e.field) <= availableBytes {
		e.bytes(fieldConnectivity, e.field)
	}
}

func (d *decoder) connectivity() *Connectivity {
	c := &Connectivity{Uplink: int64(d.number(maxBitRate)), Ingest: int64(d.number(maxBitRate))}
	for range d.number(maxNeighbors) {
		if len(d.rest) < keyLength {
			d.failed = true
			break
		}
		key := string(d.rest[:keyLength])
		d.rest = d.rest[keyLength:]
		value := d.number(maxRTTSteps<<1 | 1)
		c.Neighbors = append(c.Neighbors, Neighbor{key, time.Duration(value>>1) * rttStep, value&1 != 0})
	}
	return c
}
