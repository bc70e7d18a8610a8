package peer

import (
	"crypto/sha256"
	"encoding/binary"
	"math"

	"shoal/internal/live"
	"shoal/internal/media"
)

// A group is a rendition's segments from one keyframe to the next. Playlists without parts list
// each group as one merged segment.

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
		b = appendGroup(b, g)
		for i := range snap.Renditions {
			b = appendBytes(b, mergedHash(g, snap.Renditions[i].Segments))
		}
	}
	return b
}

func appendGroup(b []byte, g live.Group) []byte {
	b = binary.AppendUvarint(b, g.Sequence)
	b = binary.AppendUvarint(b, g.First)
	b = binary.AppendUvarint(b, uint64(g.Count))
	b = binary.AppendUvarint(b, uint64(g.Target))
	b = binary.AppendUvarint(b, uint64(g.InitIndex))
	b = appendEpoch(b, g.Epoch)
	b = appendEpoch(b, g.InitEpoch)
	b = appendFlag(b, g.Extensible)
	b = appendFlag(b, g.Seamless)
	return binary.AppendUvarint(b, g.Omitted)
}

// mergedHash returns the hash of a group's merged segment in one rendition. It returns nil if the
// hash is unknown, or if the group has only one segment.
func mergedHash(g live.Group, segments []*media.Segment) []byte {
	merged := g.Merge(segments)
	if merged == nil || g.Count <= 1 {
		return nil
	}
	sum, ok := merged.SHA256()
	if !ok {
		return nil
	}
	return sum[:]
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
		g := r.group()
		if g.Count == 0 || g.First < previousEnd {
			r.fail()
			break
		}
		for i := range snap.Renditions {
			sum := r.bytes(sha256.Size)
			if len(sum) != sha256.Size {
				continue
			}
			if m := g.Merge(snap.Renditions[i].Segments); m != nil {
				m.SetSHA256([sha256.Size]byte(sum))
			}
		}
		snap.Groups = append(snap.Groups, g)
		previousEnd = g.End()
	}
	return r.end("segment groups")
}

// group decodes the output of appendGroup.
func (r *reader) group() live.Group {
	return live.Group{
		Sequence:   r.number(math.MaxInt64),
		First:      r.number(math.MaxInt64),
		Count:      uint32(r.number(live.MaxGroupSegments)),
		Target:     r.duration(live.MaxGroupSegments * maxSegmentDuration),
		InitIndex:  uint32(r.number(math.MaxUint32)),
		Epoch:      r.epoch(),
		InitEpoch:  r.epoch(),
		Extensible: r.flag(),
		Seamless:   r.flag(),
		Omitted:    r.number(math.MaxInt64),
	}
}
