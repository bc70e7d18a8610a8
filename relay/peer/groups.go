package peer

import (
	"crypto/sha256"
	"encoding/binary"
	"math"

	"shoal/internal/live"
)

// snapshot writes a snapshot. The snapshot's segment groups (see live.Group) are sent first, in the
// body of a heartbeat frame. This keeps the first release compatible: it ignores the body of a
// heartbeat, but rejects unknown frame kinds and snapshots with extra fields.
func (w *writer) snapshot(snap *live.Snapshot) error {
	w.announceSnapshot(snap)
	if err := w.frame(heartbeatFrame, func(b []byte) []byte { return appendGroups(b, snap) }, nil); err != nil {
		return err
	}
	return w.frame(snapshotFrame, func(b []byte) []byte { return appendSnapshot(b, snap) }, nil)
}

// appendGroups appends a snapshot's segment groups. Each group is followed by one SHA-256 per
// rendition. A hash is empty if it is unknown or if the group has only one segment.
func appendGroups(b []byte, snap *live.Snapshot) []byte {
	b = binary.AppendUvarint(b, snap.Position.Omitted.Segments)
	b = binary.AppendUvarint(b, snap.Position.Omitted.Discontinuities)
	b = binary.AppendUvarint(b, uint64(len(snap.Groups)))
	for _, g := range snap.Groups {
		for _, v := range [...]uint64{g.Sequence, g.First, uint64(g.Count), uint64(g.Target), uint64(g.InitIndex)} {
			b = binary.AppendUvarint(b, v)
		}
		b = appendFlag(appendEpoch(appendEpoch(b, g.Epoch), g.InitEpoch), g.Extensible)
		b = binary.AppendUvarint(appendFlag(b, g.Seamless), g.Omitted)
		for i := range snap.Renditions {
			var hash []byte
			if m := g.Merge(snap.Renditions[i].Segments); m != nil && g.Count > 1 {
				if sum, ok := m.SHA256(); ok {
					hash = sum[:]
				}
			}
			b = appendBytes(b, hash)
		}
	}
	return b
}

// readGroups adds the groups encoded by appendGroups to a snapshot. The input is empty if the
// source sent no groups.
func readGroups(snap *live.Snapshot, b []byte) error {
	if len(b) == 0 {
		snap.Ungrouped = true
		return nil
	}
	r := &reader{b: b}
	snap.Position.Omitted.Segments = r.number(math.MaxInt64)
	snap.Position.Omitted.Discontinuities = r.number(math.MaxInt64)
	var previousEnd uint64
	for range r.count(maxSegments) {
		g := live.Group{
			Sequence: r.number(math.MaxInt64), First: r.number(math.MaxInt64), Count: uint32(r.number(live.MaxGroupSegments)),
			Target: r.duration(live.MaxGroupSegments * maxSegmentDuration), InitIndex: uint32(r.number(math.MaxUint32)),
			Epoch: r.epoch(), InitEpoch: r.epoch(), Extensible: r.flag(),
			Seamless: r.flag(), Omitted: r.number(math.MaxInt64),
		}
		if g.Count == 0 || g.First < previousEnd {
			r.fail()
			break
		}
		for i := range snap.Renditions {
			if sum := r.bytes(sha256.Size); len(sum) == sha256.Size {
				if m := g.Merge(snap.Renditions[i].Segments); m != nil {
					m.SetSHA256([sha256.Size]byte(sum))
				}
			}
		}
		snap.Groups, previousEnd = append(snap.Groups, g), g.End()
	}
	return r.end("segment groups")
}
