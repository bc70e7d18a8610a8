package capacity

import (
	"slices"
	"time"
)

// arrivalTimeout is how long an admitted viewer holds a place without being counted as watching.
const arrivalTimeout = 15 * time.Second

// hallPlaces limits the number of local viewers. Their traffic alone would not, because it is low
// during a still slide, and each phone costs CPU and airtime at any bit rate.
type hallPlaces struct {
	limit    int // 0 for none
	watching int
	arriving []time.Time // when those who are not yet counted were admitted, oldest first
}

// sample lets each newly counted viewer replace one who was arriving.
func (h *hallPlaces) sample(limit, watching int, now time.Time) {
	arrived := min(max(0, watching-h.watching), len(h.arriving))
	h.arriving = slices.DeleteFunc(h.arriving[arrived:], func(admitted time.Time) bool {
		return now.Sub(admitted) > arrivalTimeout
	})
	h.limit, h.watching = limit, watching
}

// needsPlace is false without a bit rate, as when a viewer waits for a broadcast to start.
func (h *hallPlaces) needsPlace(v Viewer) bool { return h.limit > 0 && !v.Outside && v.BitRate > 0 }

func (h *hallPlaces) fits(v Viewer) bool {
	return !h.needsPlace(v) || h.watching+len(h.arriving) < h.limit
}

func (h *hallPlaces) reserve(v Viewer) {
	if h.needsPlace(v) {
		h.arriving = append(h.arriving, time.Now())
	}
}
