package recording

import (
	"crypto/sha256"
	"fmt"
)

// Fingerprint returns a hash that identifies the download's bytes, without reading them. Replicas
// of a rendition that produce the same bytes have the same fingerprint, even if they split their
// segments into runs differently.
func (m *MP4) Fingerprint() string {
	h := sha256.New()
	h.Write(m.head)
	if p := m.progressive; p != nil {
		// The tables have the fingerprint of the fragmented MP4, which determines everything else.
		fmt.Fprintln(h, p.tables.fingerprint, m.size, string(p.userData))
		for _, l := range p.languages {
			fmt.Fprintln(h, l.code, l.name, l.mp4.Fingerprint())
		}
		return fmt.Sprintf("%x", h.Sum(nil)[:12])
	}
	for i := range m.pieces {
		p := &m.pieces[i]
		// Hash a run boundary only if it affects the download's bytes. That is the case at a
		// discontinuity and where silence is inserted. It is also the case if sidx references cover
		// several segments, because a reference never spans two runs.
		isSeamless := i > 0 && p.silence.frames == 0 && p.continues(&m.pieces[i-1])
		if isSeamless && p.segmentsPerRef <= 1 {
			continue
		}
		fmt.Fprintln(h, p.run.Epoch, p.run.Index, p.run.First, p.offset, p.shift, p.begin, p.segmentsPerRef)
		if audio := p.audio(); audio != nil && (audio.offset != 0 || p.silence.frames > 0) {
			fmt.Fprintln(h, audio.offset, p.silence.frames, p.silence.segments)
		}
	}
	last := &m.pieces[len(m.pieces)-1].last
	fmt.Fprintln(h, m.size, m.duration, last.Number, last.SHA256)
	return fmt.Sprintf("%x", h.Sum(nil)[:12])
}

// continues reports whether p and the preceding downloadPiece could have been stored as one run.
func (p *downloadPiece) continues(previous *downloadPiece) bool {
	isContinuous := !p.run.Discontinuity || previous.last.endsAt(p.start)
	hasSameInit := p.run.Epoch == previous.run.Epoch && p.run.Index == previous.run.Index
	return isContinuous && hasSameInit && p.run.First == previous.last.Number+1
}
