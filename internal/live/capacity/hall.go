package capacity

// hall limits the number of guests on the local network. The hall also has a budget in bit/s
// (Options.Hall). That budget alone would not be enough, because traffic is low during a still
// slide, while each phone costs CPU and Wi-Fi airtime at any bit rate.
type hall struct {
	guests
	limit int // the most guests, or 0 for no limit
}

// hallRate returns the traffic on the local network, in bit/s: all committed traffic, less the
// steady traffic to viewers on the Internet line. The caller holds mu.
func (l *Limiter) hallRate() int64 {
	return max(0, l.committedRate()-l.line.sustained.expectedRate())
}

// fitsHall reports whether the hall has room for a viewer. The first guest always fits. The caller
// holds mu.
func (l *Limiter) fitsHall(v Viewer) bool {
	budget := l.o.Hall()
	switch {
	case budget == 0, l.hall.isEmpty():
		return true
	case v.BitRate == 0: // the viewer waits for a broadcast to start, and needs no place yet
		return l.hallRate() <= budget
	}
	return l.hallPlacesLeft(budget, v.BitRate) > 0
}

// hallPlacesLeft returns how many more guests with the given bit rate fit within both the budget
// and the limit on their number. The caller holds mu.
func (l *Limiter) hallPlacesLeft(budget, bitRate int64) int64 {
	places := (budget - l.hallRate()) / bitRate
	if l.hall.limit > 0 {
		places = min(places, int64(l.hall.limit-l.hall.places()))
	}
	return max(0, places)
}
