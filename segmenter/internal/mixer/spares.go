package mixer

import (
	"slices"

	"shoal/internal/live"
	"shoal/internal/media"
)

const (
	// maxSegments is how many of a language's latest segments stay in memory. They last longer than
	// maxWait, and than the interval at which a standby copies the ingest node's languages.
	maxSegments = 48
	// maxSpareEpochs is for how many of other nodes' epochs that is so.
	maxSpareEpochs = 8
)

// spareEpoch holds the end of what this node has mixed of another node's epoch.
type spareEpoch struct {
	epoch    media.Epoch
	node     string
	segments map[media.RenditionID][]*media.Segment
}

// addSpare keeps a segment that is for another node to record.
func (m *Mixer) addSpare(id media.RenditionID, s *media.Segment) {
	spares := m.spareEpochs()
	i := slices.IndexFunc(spares, func(e spareEpoch) bool { return e.epoch == s.Init.Epoch })
	if i < 0 {
		added := spareEpoch{epoch: s.Init.Epoch, node: m.opts.IngestNode(), segments: map[media.RenditionID][]*media.Segment{}}
		spares = appendBounded(spares, added, maxSpareEpochs)
		i = len(spares) - 1
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.spares = spares
	spares[i].segments[id] = appendBounded(spares[i].segments[id], s, maxSegments)
}

// appendBounded returns a new slice with the last elements of all, and then e.
func appendBounded[E any](all []E, e E, limit int) []E {
	return slices.Concat(all[max(0, len(all)+1-limit):], []E{e})
}

// Spares returns this node's version of the segments that another node may have recorded without
// passing them on: the end of each epoch that was replaced, or whose node is offline.
func (m *Mixer) Spares() map[media.RenditionID][]*media.Segment {
	w := m.opts.Parent.Window(media.Main)
	if w == nil {
		return nil
	}
	all := map[media.RenditionID][]*media.Segment{}
	for _, e := range m.spareEpochs() {
		if e.epoch == w.Last().Init.Epoch && m.opts.IsOnline(e.node) {
			continue
		}
		m.flush(epochEnd(w, e.epoch))
		m.mu.Lock()
		for id, segments := range e.segments {
			all[id] = append(all[id], segments...)
		}
		m.mu.Unlock()
	}
	return all
}

// epochEnd returns the number after an epoch's last complete segment in a window, or 0.
func epochEnd(w *live.Window, e media.Epoch) uint64 {
	for _, s := range slices.Backward(w.Retained()) {
		if s.Complete && s.Init.Epoch == e {
			return s.Number + 1
		}
	}
	return 0
}

func (m *Mixer) spareEpochs() []spareEpoch {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.spares
}
