package mesh

import "shoal/internal/media"

// Census counts the viewers in a node's swarms.
type Census struct {
	Viewers      int
	CannotUpload int // those of the viewers who offer no slots
	Relays       int
}

// Census counts the peers of a stream, or of all streams if id is "". It lags by up to a second.
func (s *Server) Census(id media.LiveID) (total Census) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, sw := range s.swarms {
		c := sw.census.Load()
		if c != nil && (id == "" || key.stream.ID() == id) {
			total.Viewers += c.Viewers
			total.CannotUpload += c.CannotUpload
			total.Relays += c.Relays
		}
	}
	return total
}

func (sw *swarm) takeCensus() {
	var census Census
	for _, c := range sw.clients {
		switch {
		case c.isRelay:
			census.Relays++
		case c.cannotUpload:
			census.CannotUpload++
			fallthrough
		default:
			census.Viewers++
		}
	}
	sw.census.Store(&census)
}
