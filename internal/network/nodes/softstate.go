package nodes

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// MaxSoftStateSize is the maximum size of an encoded SoftState in bytes. Heartbeats carry it.
const MaxSoftStateSize = 8 << 10

// MaxHeldStreams limits the streams in a SoftState. The streams that the node ingests have
// priority, followed by the streams with the most viewers. An entry takes at most 22 bytes plus 3
// for its upstream node, which leaves room in MaxSoftStateSize for the other fields.
const MaxHeldStreams = 300

// maxSources limits the upstream nodes in a SoftState. A node is unlikely to have more.
const maxSources = 16

// maxVersionBytes is the maximum length of a version string in bytes.
const maxVersionBytes = 64

// ErrInvalidSoftState reports that a node's status cannot be decoded.
var ErrInvalidSoftState = errors.New("cannot decode node status: the nodes may be running incompatible versions")

// SoftState is a node's soft state: the status that it reports in heartbeats, at most twice a
// second, outside the replicated state. Unknown values are zero, except for Temperature.
type SoftState struct {
	Load        float64 // one-minute load average per CPU; 1 is fully busy
	Cores       int
	Temperature float64 // of the hottest sensor, in degrees Celsius; NaN if there is none
	Memory      Space
	Disk        Space // space for recordings
	DiskLow     bool  // recording is suspended
	Full        bool  // new viewers are refused
	Started     time.Time
	Version     string
	// Ports where the node listens; 0 for none.
	RTMPPort, HTTPPort, HTTPSPort uint16
	// HTTPAddr is the address that HTTP is bound to; it is the zero Addr if HTTP listens on all
	// addresses.
	HTTPAddr netip.Addr
	// Viewers is this node's viewer count over all streams and replays.
	Viewers int
	// Held lists up to MaxHeldStreams streams in this node's memory.
	Held []HeldStream
	// RemoteViewers lists the remote viewer counts, which other instances have reported to this
	// node. The encoding omits the counts that do not fit.
	RemoteViewers []RemoteViewerCount
	// Connectivity is nil if the node's release does not report it.
	Connectivity *Connectivity
	// Traffic is nil if the node's release does not report it.
	Traffic *Traffic
}

// Space is memory or a disk, in bytes.
type Space struct{ Free, Total int64 }

// HeldStream is a stream in one node's memory.
type HeldStream struct {
	Live     string // its UUID, in the canonical form
	Owned    bool   // its encoder sends to this node
	Followed bool   // it is relayed from another node
	Viewers  int    // viewers on this node
	From     string // UUID of the upstream node; "" if none or unknown
	Delivery Delivery
}

// RemoteViewerCount is the number of a video's viewers that remote instances have
// reported to this node.
type RemoteViewerCount struct {
	Video   string // its UUID, in the canonical form
	Viewers int
	// Until is set if Viewers is a total from the video's origin instance, and is the time at which
	// that total expires. Such a total already includes the viewers on this instance. Of two
	// totals, the one that expires later is newer. Counts with a zero Until are summed instead,
	// because each node receives reports about different viewers.
	Until time.Time
}

// An encoded SoftState is a version byte followed by fields, each with a number, a length and a
// value. Unknown fields are skipped, so that later versions can add more. A field number never
// changes its meaning. Integers are encoding/binary's unsigned varints.
const (
	softVersion = 1

	fieldLoad        = 1 // hundredths
	fieldCores       = 2
	fieldTemperature = 3  // tenths of a degree above -273
	fieldMemory      = 4  // free, total, in MiB
	fieldDisk        = 5  // free, total, in MiB
	fieldDiskLow     = 6  // present if true
	fieldHTTPAddr    = 20 // 4 or 16 bytes
	fieldFull        = 24 // present if true
	fieldStarted     = 7  // Unix seconds
	fieldVersion     = 8  // text
	fieldPorts       = 9  // RTMP, HTTP, HTTPS
	fieldViewers     = 10
	fieldHeld        = 11 // per stream: UUID, flags, viewers
	// after fieldHeld: node count, node UUIDs, then (stream index, node index) pairs
	fieldSources       = 12
	fieldRemoteViewers = 13 // per video: UUID, viewers, Unix seconds or 0
	// fieldDelivery holds, per stream, the index in fieldHeld and then the fields of Delivery.
	// Field 14 is retired.
	fieldDelivery = 15
	fieldPlayers  = 16 // like fieldDelivery, for Icecast and RTSP
	fieldFreezing = 17 // like fieldDelivery, for Freezing
	// fieldConnectivity holds uplink, ingest and count, then per neighbor: key, 2 × RTT steps + 1
	// if behind NAT.
	fieldConnectivity = 30
	fieldTraffic      = 31 // ingest, sent, then per feed: UUID, bit rate
)

const (
	flagOwned    = 1
	flagFollowed = 2

	absoluteZero = -273
	mib          = 1 << 20
	// Limits on decoded values.
	maxCores   = 4096
	maxLoad    = 10_000  // hundredths
	maxTenths  = 10_000  // tenths of a degree above absolute zero
	maxMiB     = 1 << 40 // an exbibyte
	maxViewers = 1 << 30 // also fits into an int of 32 bits
	maxSeconds = 1 << 36 // Unix time in the year 4147
)

// Append appends the encoding of s, at most MaxSoftStateSize bytes, to dst. Values are rounded, so
// that small fluctuations do not cause the status to be resent.
func (s *SoftState) Append(dst []byte) []byte {
	e := encoder{dst: append(dst, softVersion)}
	e.numbers(fieldLoad, clamp(math.Round(s.Load*100), maxLoad))
	e.numbers(fieldCores, clamp(float64(s.Cores), maxCores))
	if !math.IsNaN(s.Temperature) {
		e.numbers(fieldTemperature, clamp(math.Round((s.Temperature-absoluteZero)*10), maxTenths))
	}
	e.space(fieldMemory, s.Memory)
	e.space(fieldDisk, s.Disk)
	if s.DiskLow {
		e.numbers(fieldDiskLow)
	}
	if s.Full {
		e.numbers(fieldFull)
	}
	if !s.Started.IsZero() {
		e.numbers(fieldStarted, clamp(float64(s.Started.Unix()), maxSeconds))
	}
	e.bytes(fieldVersion, []byte(truncateVersion(s.Version)))
	e.numbers(fieldPorts, uint64(s.RTMPPort), uint64(s.HTTPPort), uint64(s.HTTPSPort))
	if s.HTTPAddr.IsValid() {
		e.bytes(fieldHTTPAddr, s.HTTPAddr.AsSlice())
	}
	e.numbers(fieldViewers, clamp(float64(s.Viewers), maxViewers))
	held := e.held(s.Held)
	// The remaining fields get whatever room is left, in this order.
	room := func() int { return MaxSoftStateSize - (len(e.dst) - len(dst)) }
	e.connectivity(s.Connectivity, room())
	e.remoteViewers(s.RemoteViewers, room())
	e.deliveries(fieldDelivery, held, room())
	e.deliveries(fieldPlayers, held, room())
	e.deliveries(fieldFreezing, held, room())
	e.traffic(s.Traffic, room())
	return e.dst
}

// clamp limits n to [0, limit]. NaN becomes 0.
func clamp(n float64, limit uint64) uint64 {
	switch {
	case !(n > 0):
		return 0
	case n >= float64(limit):
		return limit
	}
	return uint64(n)
}

// truncateVersion truncates a version string to maxVersionBytes bytes at a rune boundary.
func truncateVersion(s string) string {
	if len(s) <= maxVersionBytes {
		return s
	}
	s = s[:maxVersionBytes]
	for !utf8.ValidString(s) && s != "" {
		s = s[:len(s)-1]
	}
	return s
}

// encoder encodes the fields of a SoftState. dst is the output, and field is a buffer for one
// value.
type encoder struct{ dst, field []byte }

func (e *encoder) bytes(number uint64, b []byte) {
	e.dst = binary.AppendUvarint(e.dst, number)
	e.dst = binary.AppendUvarint(e.dst, uint64(len(b)))
	e.dst = append(e.dst, b...)
}

func (e *encoder) numbers(number uint64, values ...uint64) {
	e.field = e.field[:0]
	for _, v := range values {
		e.field = binary.AppendUvarint(e.field, v)
	}
	e.bytes(number, e.field)
}

func (e *encoder) space(number uint64, s Space) {
	e.numbers(number, clamp(float64(s.Free/mib), maxMiB), clamp(float64(s.Total/mib), maxMiB))
}

// held writes the streams in the node's memory, and returns those that it wrote. It keeps the
// MaxHeldStreams streams with the highest priority, and omits streams with an invalid UUID.
func (e *encoder) held(all []HeldStream) (written []HeldStream) {
	all = slices.DeleteFunc(slices.Clone(all), func(h HeldStream) bool { _, ok := parseUUID(h.Live); return !ok })
	if len(all) > MaxHeldStreams {
		// Put the streams that this node ingests first, and then those with the most viewers.
		slices.SortFunc(all, func(a, b HeldStream) int {
			return cmp.Or(
				-cmp.Compare(streamFlags(a)&flagOwned, streamFlags(b)&flagOwned),
				-cmp.Compare(a.Viewers, b.Viewers),
				cmp.Compare(a.Live, b.Live),
			)
		})
		all = all[:MaxHeldStreams]
	}
	slices.SortFunc(all, func(a, b HeldStream) int { return cmp.Compare(a.Live, b.Live) })
	e.field = e.field[:0]
	for _, h := range all {
		id, _ := parseUUID(h.Live)
		e.field = append(append(e.field, id[:]...), streamFlags(h))
		e.field = binary.AppendUvarint(e.field, clamp(float64(h.Viewers), maxViewers))
	}
	e.bytes(fieldHeld, e.field)
	e.sources(all)
	return all
}

// sources writes fieldSources, which names the upstream node of each relayed stream. The field has
// the number of distinct nodes, their UUIDs, and then one pair of indexes per stream: into all, and
// into those UUIDs. Nodes beyond maxSources are omitted.
func (e *encoder) sources(all []HeldStream) {
	var nodes, pairs []byte
	indexes := map[string]uint64{}
	for i := range all {
		id, ok := parseUUID(all[i].From)
		if !ok {
			continue
		}
		nodeIndex, known := indexes[all[i].From]
		if !known {
			if len(indexes) == maxSources {
				continue
			}
			nodeIndex = uint64(len(indexes))
			indexes[all[i].From] = nodeIndex
			nodes = append(nodes, id[:]...)
		}
		pairs = binary.AppendUvarint(binary.AppendUvarint(pairs, uint64(i)), nodeIndex)
	}
	if len(indexes) > 0 {
		e.bytes(fieldSources, append(append([]byte{byte(len(indexes))}, nodes...), pairs...))
	}
}

// maxRemoteCountSize is the maximum size of an encoded remote viewer count: a UUID, and varints for
// the viewers and the expiry time. remoteCountHeaderSize is the size of the field's number and
// length. Both are in bytes.
const maxRemoteCountSize, remoteCountHeaderSize = 16 + 5 + 6, 1 + 2

// remoteViewers writes the remote viewer counts that fit in the available bytes, largest first.
func (e *encoder) remoteViewers(all []RemoteViewerCount, availableBytes int) {
	all = slices.DeleteFunc(slices.Clone(all), func(t RemoteViewerCount) bool { _, ok := parseUUID(t.Video); return !ok })
	slices.SortFunc(all, func(a, b RemoteViewerCount) int {
		return cmp.Or(-cmp.Compare(a.Viewers, b.Viewers), cmp.Compare(a.Video, b.Video))
	})
	all = all[:min(len(all), max(availableBytes-remoteCountHeaderSize, 0)/maxRemoteCountSize)]
	if len(all) == 0 {
		return
	}
	e.field = e.field[:0]
	for _, t := range all {
		id, _ := parseUUID(t.Video)
		until := uint64(0)
		if !t.Until.IsZero() {
			until = clamp(float64(t.Until.Unix()), maxSeconds)
		}
		e.field = append(e.field, id[:]...)
		e.field = binary.AppendUvarint(e.field, clamp(float64(t.Viewers), maxViewers))
		e.field = binary.AppendUvarint(e.field, until)
	}
	e.bytes(fieldRemoteViewers, e.field)
}

func streamFlags(h HeldStream) (b byte) {
	if h.Owned {
		b |= flagOwned
	}
	if h.Followed {
		b |= flagFollowed
	}
	return b
}

// ParseSoftState decodes the output of Append from this or a later release. The data comes from
// another node, so all values are range-checked. It returns ErrInvalidSoftState for invalid input.
func ParseSoftState(b []byte) (s SoftState, err error) {
	s.Temperature = math.NaN()
	if len(b) == 0 || len(b) > MaxSoftStateSize || b[0] != softVersion {
		return SoftState{}, ErrInvalidSoftState
	}
	d := decoder{rest: b[1:]}
	for len(d.rest) > 0 && !d.failed {
		number, length := d.number(math.MaxUint64), d.number(MaxSoftStateSize)
		if d.failed || length > uint64(len(d.rest)) {
			return SoftState{}, ErrInvalidSoftState
		}
		field := decoder{rest: d.rest[:length]}
		d.rest = d.rest[length:]
		s.decodeField(number, &field)
		d.failed = field.failed
	}
	if d.failed {
		return SoftState{}, ErrInvalidSoftState
	}
	return s, nil
}

// decodeField decodes one field. It ignores trailing data, which later releases may add.
func (s *SoftState) decodeField(number uint64, d *decoder) {
	switch number {
	case fieldLoad:
		s.Load = float64(d.number(maxLoad)) / 100
	case fieldCores:
		s.Cores = int(d.number(maxCores))
	case fieldTemperature:
		s.Temperature = float64(int64(d.number(maxTenths))+10*absoluteZero) / 10
	case fieldMemory:
		s.Memory = d.space()
	case fieldDisk:
		s.Disk = d.space()
	case fieldDiskLow:
		s.DiskLow = true
	case fieldFull:
		s.Full = true
	case fieldStarted:
		s.Started = time.Unix(int64(d.number(maxSeconds)), 0).UTC()
	case fieldVersion:
		s.Version = printable(d.rest)
	case fieldPorts:
		s.RTMPPort, s.HTTPPort, s.HTTPSPort = d.port(), d.port(), d.port()
	case fieldHTTPAddr:
		s.HTTPAddr, _ = netip.AddrFromSlice(d.rest)
	case fieldViewers:
		s.Viewers = int(d.number(maxViewers))
	case fieldHeld:
		s.Held = d.held()
	case fieldSources:
		d.sources(s.Held)
	case fieldDelivery, fieldPlayers, fieldFreezing:
		d.deliveries(number, s.Held)
	case fieldConnectivity:
		s.Connectivity = d.connectivity()
	case fieldTraffic:
		s.Traffic = d.traffic()
	case fieldRemoteViewers:
		s.RemoteViewers = d.remoteViewers()
	}
}

// decoder decodes varints and sets failed if one is invalid.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) number(limit uint64) uint64 {
	v, n := binary.Uvarint(d.rest)
	if n <= 0 || v > limit {
		d.failed = true
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

func (d *decoder) port() uint16 { return uint16(d.number(math.MaxUint16)) }

func (d *decoder) space() Space {
	free, total := d.number(maxMiB), d.number(maxMiB)
	return Space{int64(free) * mib, int64(total) * mib}
}

// held decodes the streams of fieldHeld. Each has a 16-byte UUID, a byte of flags and a viewer
// count.
func (d *decoder) held() []HeldStream {
	var all []HeldStream
	for len(d.rest) > 0 && !d.failed {
		if len(d.rest) < 17 || len(all) == MaxHeldStreams {
			d.failed = true
			break
		}
		id, flags := [16]byte(d.rest), d.rest[16]
		h := HeldStream{Live: formatUUID(id), Owned: flags&flagOwned != 0, Followed: flags&flagFollowed != 0}
		d.rest = d.rest[17:]
		h.Viewers = int(d.number(maxViewers))
		all = append(all, h)
	}
	return all
}

// sources decodes each stream's upstream node into its From field.
func (d *decoder) sources(all []HeldStream) {
	n := int(d.number(maxSources))
	if d.failed || len(d.rest) < 16*n {
		d.failed = true
		return
	}
	nodes := d.rest[:16*n]
	d.rest = d.rest[16*n:]
	for len(d.rest) > 0 && !d.failed {
		streamIndex, node := d.number(math.MaxInt32), d.number(math.MaxInt32)
		if d.failed || streamIndex >= uint64(len(all)) || node >= uint64(n) {
			d.failed = true
			return
		}
		all[streamIndex].From = formatUUID([16]byte(nodes[16*node:]))
	}
}

func (d *decoder) remoteViewers() (all []RemoteViewerCount) {
	for len(d.rest) > 0 && !d.failed {
		if len(d.rest) < 16 {
			d.failed = true
			break
		}
		t := RemoteViewerCount{Video: formatUUID([16]byte(d.rest))}
		d.rest = d.rest[16:]
		t.Viewers = int(d.number(maxViewers))
		if until := d.number(maxSeconds); until > 0 {
			t.Until = time.Unix(int64(until), 0).UTC()
		}
		all = append(all, t)
	}
	return all
}

// printable returns b as valid UTF-8, truncated and without control characters.
func printable(b []byte) string {
	return strings.Map(func(c rune) rune {
		if c < ' ' || c == 0x7f || c == utf8.RuneError {
			return -1
		}
		return c
	}, truncateVersion(strings.ToValidUTF8(string(b), "")))
}

// parseUUID reads the canonical form (RFC 9562, section 4).
func parseUUID(s string) (id [16]byte, ok bool) {
	if len(s) != 36 || s[8] != '-' || s[13] != '-' || s[18] != '-' || s[23] != '-' {
		return id, false
	}
	digits := s[:8] + s[9:13] + s[14:18] + s[19:23] + s[24:]
	_, err := hex.Decode(id[:], []byte(digits))
	return id, err == nil && formatUUID(id) == s
}

func formatUUID(id [16]byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
}
