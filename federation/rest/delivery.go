package rest

import (
	"shoal/federation/rest/shape"
	"shoal/internal/media"
)

// showWHEP offers WebRTC playback of a running stream, if this node can serve it.
func (c *call) showWHEP(l *shape.Live, query string) {
	if c.api.WHEP == nil || l.State != "live" {
		return
	}
	path, _ := c.api.WHEP(media.LiveID(l.UUID))
	if path == "" {
		return
	}
	l.WHEPURL = path + query
	if c.api.Ways != nil {
		for _, w := range c.api.Ways() {
			if !w.Self && w.URL != "" {
				l.FailoverURLs = append(l.FailoverURLs, w.URL)
			}
		}
	}
}

func (c *call) showDelivery(l *shape.Live) (d shape.Delivery) {
	id := media.LiveID(l.UUID)
	if c.api.Delivery != nil {
		all := c.api.Delivery(id)
		d.WHEP, d.Mesh, d.SavedBitRate = all.WHEP, all.Mesh, all.SavedBitrate
	}
	d.HLS = max(0, l.Viewers-d.WHEP-d.Mesh)
	if c.api.WHEP != nil {
		_, d.WHEPUnavailable = c.api.WHEP(id)
	}
	return d
}
