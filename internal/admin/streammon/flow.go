package streammon

import "shoal/internal/media"

// localFlow sums up how this node sends a stream to another. It returns nil if it sends none.
func (m *Monitor) localFlow(id media.LiveID, node string) *Flow {
	for _, line := range m.o.Uplink.Status() {
		if line.Node != node {
			continue
		}
		flow := Flow{Capacity: int64(line.Capacity), Stalled: line.Rate == 0}
		found := false
		for _, f := range line.Flows {
			if f.Stream != id {
				continue
			}
			// The main rendition supplies the figures. Any other rendition is a lower quality. A
			// rendition is withheld while its video is not being sent.
			if f.Rendition == media.Main {
				flow.Withheld, flow.DroppedGroups, flow.Backlog = f.Withheld, f.DroppedGroups, f.Backlog
				found = true
			} else if !f.Withheld {
				flow.LowerQuality = true
			}
		}
		if found {
			return &flow
		}
	}
	return nil
}
